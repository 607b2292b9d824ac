//! Describes a workspace in the formats of proc(5), as if it were a machine of its own.
//!
//! **Invariant:** the figures come from the workspace's own cgroup and from clocks, never from the
//! machine's counters.

use std::sync::LazyLock;
use std::time::{Duration, Instant, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};

use super::WorkspaceResourceUsage;

/// The constant lines about the machine's first CPU.
static CPU_MODEL: LazyLock<String> = LazyLock::new(|| {
    let all = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let keys = ["vendor_id", "cpu family", "model", "flags"];
    all.split_inclusive('\n')
        .take_while(|line| *line != "\n")
        .filter(|line| keys.iter().any(|key| line.starts_with(key)))
        .collect()
});

/// The source of a workspace's substitutes for `/proc/meminfo` and similar files.
pub struct ProcFiles {
    memory_bytes: u64,
    cpus: usize,
    /// The time of the last update, and the CPU time until then.
    last: (Instant, Duration),
    /// The CPUs in use, averaged over 1, 5 and 15 minutes.
    load: [f64; 3],
}

impl ProcFiles {
    /// How often the files should be updated.
    pub const UPDATE_INTERVAL: Duration = Duration::from_secs(1);

    /// Describes a workspace with these limits.
    #[must_use]
    pub fn new(memory_bytes: u64, cpus: usize) -> Self {
        Self {
            memory_bytes,
            cpus: cpus.max(1),
            last: (Instant::now(), Duration::ZERO),
            load: [0.0; 3],
        }
    }

    /// Returns the contents for a run, which has one CPU and has used nothing yet.
    pub(crate) fn of_run(memory_bytes: u64) -> Vec<String> {
        Self::new(memory_bytes, 1)
            .render(WorkspaceResourceUsage::default())
            .into()
    }

    /// Returns the contents in the order of [`runner::workspace::PROC_FILES`].
    pub(super) fn render(&mut self, usage: WorkspaceResourceUsage) -> [String; 5] {
        let uptime = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap_or_default();
        // `ps` subtracts start times from the uptime, so it must not lag behind.
        let ahead = (uptime + Self::UPDATE_INTERVAL).as_secs_f64();
        let cpu = |number| format!("processor\t: {number}\n{}\n", *CPU_MODEL);
        [
            (0..self.cpus).map(cpu).collect(),
            self.loadavg(usage.cpu),
            self.meminfo(usage.current_memory_bytes),
            self.stat(uptime, usage.cpu),
            format!("{ahead:.2} 0.00\n"),
        ]
    }

    fn loadavg(&mut self, cpu: Duration) -> String {
        let (at, before) = std::mem::replace(&mut self.last, (Instant::now(), cpu));
        let seconds = at.elapsed().as_secs_f64().max(1e-3);
        let busy = cpu.saturating_sub(before).as_secs_f64() / seconds;
        for (load, period) in self.load.iter_mut().zip([60.0, 300.0, 900.0]) {
            *load = busy + (*load - busy) * f64::exp(-seconds / period);
        }
        let [one, five, fifteen] = self.load;
        format!("{one:.2} {five:.2} {fifteen:.2} 1/1 1\n")
    }

    fn meminfo(&self, used_bytes: u64) -> String {
        let free = self.memory_bytes.saturating_sub(used_bytes);
        let zero = "Buffers Cached Active Inactive SwapTotal SwapFree Shmem SReclaimable";
        let line = |(name, bytes): (&str, u64)| format!("{name}: {:12} kB\n", bytes >> 10);
        [
            ("MemTotal", self.memory_bytes),
            ("MemFree", free),
            ("MemAvailable", free),
        ]
        .into_iter()
        .chain(zero.split(' ').map(|name| (name, 0)))
        .map(line)
        .collect()
    }

    fn stat(&self, uptime: Duration, cpu: Duration) -> String {
        let cpus = self.cpus as u128;
        let busy = cpu.as_millis() / 10 / cpus;
        let idle = (uptime.as_millis() / 10).saturating_sub(busy);
        let ticks = |count: u128| format!("{} 0 0 {} 0 0 0 0 0 0\n", busy * count, idle * count);
        let each = String::from_iter((0..cpus).map(|number| format!("cpu{number} {}", ticks(1))));
        let boot = UNIX_EPOCH
            .elapsed()
            .unwrap_or_default()
            .saturating_sub(uptime)
            .as_secs();
        format!("cpu  {}{each}intr 0\nctxt 0\nbtime {boot}\n", ticks(cpus))
    }
}
