//! Measures the time that the host withholds from a running program.
//!
//! All threads of a program share one CPU with the worker. Elapsed time in which neither has run is
//! a *gap*. Either the program was blocked then, or the host gave it no CPU. The worker takes
//! samples, and [`Interval::withheld`] divides each gap.
//!
//! **Invariant:** time counts as withheld only on evidence that a program cannot produce on a
//! healthy host.

mod stolen;
mod yielding;

use std::os::fd::OwnedFd;

use runner::protocol::RunRequest;

use self::stolen::{Reading, StolenTime};
use self::yielding::Yielding;
use crate::processes::read_proc;
use crate::runnable::{self, Runnable};
use crate::sys;

/// The interval between samples. It grows while a program with a long limit sleeps.
const MIN_INTERVAL_NS: u64 = 20_000_000;
const MAX_INTERVAL_NS: u64 = 1_000_000_000;
/// A smaller gap is left for the next sample, so an undisturbed program costs no reads of `/proc`.
const MIN_GAP_NS: u64 = 1_000_000;
/// A worker that is this late was paused. A CPU quota usually stops it for less than 100 ms.
const PAUSE_NS: u64 = 250_000_000;
/// The unit of `/proc/stat`.
const TICK_NS: u64 = 10_000_000;

/// Whether a program wanted the CPU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Demand {
    /// All threads were blocked at the sample.
    Blocked,
    /// A thread was runnable at the sample.
    Runnable,
    /// One thread has been runnable ever since the previous sample.
    Constant,
    /// A thread was runnable, but gave the CPU away itself.
    Yielding,
}

/// The time between two samples, in nanoseconds.
#[derive(Clone, Copy, Debug)]
struct Interval {
    planned: u64,
    elapsed: u64,
    gap: u64,
    /// The part of the gap in which the CPU did other work, waited for a disk or was stolen.
    busy: u64,
    /// How long threads have waited for the CPU, beyond what earlier samples have counted.
    waited: u64,
    demand: Demand,
}

impl Interval {
    fn withheld(&self) -> u64 {
        // A quota or a pause leaves the CPU idle, but stops the worker too.
        let stalled = self.gap.saturating_sub(self.planned);
        let late = self.elapsed.saturating_sub(self.planned);
        match self.demand {
            Demand::Constant => self.gap,
            Demand::Runnable if stalled > self.planned / 2 => self.gap,
            Demand::Runnable => self.busy.max(late).min(self.gap),
            Demand::Blocked | Demand::Yielding if stalled > PAUSE_NS => stalled,
            // The worker often gets the CPU right after a starved thread has had it and blocked.
            Demand::Blocked => self.waited.min(self.busy),
            Demand::Yielding => 0,
        }
    }
}

/// The counters at a sample, in nanoseconds.
#[derive(Clone, Copy)]
struct Sample {
    at: u64,
    program_cpu: u64,
    worker_cpu: u64,
}

/// The clock of one run, which stands still while the host withholds the CPU.
pub(crate) struct RunClock {
    began: u64,
    /// The slot's CPU, or `None` if the kernel does not show what else runs there.
    cpu: Option<u32>,
    interval: u64,
    max_interval: u64,
    sampled: Sample,
    /// The gap that is not yet divided. Coarse counters can make it negative.
    gap: i64,
    /// How much of the CPU's idle time has been accounted for.
    idle: Option<u64>,
    /// How much of the threads' waiting time has been accounted for.
    waited: u64,
    runnable: Option<Runnable>,
    yielding: Yielding,
    stolen: StolenTime,
    withheld: u64,
    /// The part of `withheld` that the kernel has charged to the program as CPU time.
    overcharged: u64,
}

impl RunClock {
    pub(crate) fn new(run: &RunRequest, began: u64, cpu: Option<u32>) -> Self {
        let max_interval = match run.stdout.is_interactive() {
            true => MIN_INTERVAL_NS,
            false => run.wall_us.saturating_mul(1000) / 100,
        };
        Self::start(began, cpu, max_interval, run.cpu_us.min(run.wall_us))
    }

    fn start(began: u64, cpu: Option<u32>, max_interval: u64, time_limit_us: u64) -> Self {
        let interval = cpu.map_or(PAUSE_NS, |_| MIN_INTERVAL_NS);
        Self {
            began,
            cpu,
            interval,
            max_interval: max_interval.clamp(interval, MAX_INTERVAL_NS),
            sampled: Sample {
                at: began,
                program_cpu: 0,
                worker_cpu: sys::own_cpu_ns(),
            },
            gap: 0,
            idle: None,
            waited: 0,
            runnable: None,
            yielding: Yielding::new(time_limit_us.saturating_mul(1000)),
            stolen: StolenTime::default(),
            withheld: 0,
            overcharged: 0,
        }
    }

    pub(crate) fn withheld_ns(&self) -> u64 {
        self.withheld
    }

    /// Estimates the time that a hypervisor stole while the program ran. Some kernels count it as
    /// the program's CPU time.
    pub(crate) fn stolen_ns(&self) -> u64 {
        self.stolen.from_program_ns
    }

    /// Whether the kernel has charged the program for time that it cannot have had.
    pub(crate) fn is_overcharged(&self) -> bool {
        self.overcharged > 0
    }

    /// Whether it can tell other work on the CPU from sleep. Pauses are always noticed.
    pub(crate) fn sees_contention(&self) -> bool {
        self.cpu.is_some()
    }

    /// Returns the elapsed time that counts for the program.
    pub(crate) fn counted_ns(&self, now: u64) -> u64 {
        (now - self.began).saturating_sub(self.withheld)
    }

    /// Returns how much of the CPU time that the kernel has charged counts for the program.
    pub(crate) fn used_ns(&self, charged_ns: u64) -> u64 {
        charged_ns.saturating_sub(self.overcharged)
    }

    /// Counts charged CPU time above `max_ns` as withheld.
    pub(crate) fn cap_cpu(&mut self, charged_ns: u64, max_ns: u64) {
        let excess = self.used_ns(charged_ns).saturating_sub(max_ns);
        self.overcharged += excess;
        self.withheld += excess;
    }

    /// Returns the nanoseconds until the next sample.
    pub(crate) fn next_in(&self, now: u64) -> u64 {
        (self.sampled.at + self.interval).saturating_sub(now)
    }

    /// Takes stolen time out of the program's CPU time, as far as it is certain. Does nothing if a
    /// reading is not due, unless a verdict depends on it. `now` must have been read after
    /// `charged_ns`, so that a delay between the two does not look like theft.
    pub(crate) fn check_theft(&mut self, proc: &OwnedFd, now: u64, charged_ns: u64, decides: bool) {
        let elapsed = now.saturating_sub(self.began);
        let is_due = elapsed >= MIN_INTERVAL_NS && self.stolen.is_due(elapsed);
        if !is_due && !decides {
            return;
        }
        let Some(cpu) = self.cpu.and_then(|cpu| CpuReading::take(proc, cpu)) else {
            return;
        };
        let reading = Reading {
            elapsed,
            charged: charged_ns,
            stolen: cpu.stolen_ns,
        };
        let late = elapsed.saturating_sub(MIN_INTERVAL_NS);
        self.stolen.add(reading, late);
        if let Some(max_ns) = self.stolen.max_cpu_ns(elapsed) {
            self.cap_cpu(charged_ns, max_ns);
        }
    }

    /// Takes a sample. `now` must have been read before `cpu_ns`, so that a delay between the two
    /// readings does not look like a gap.
    pub(crate) fn sample(
        &mut self,
        proc: &OwnedFd,
        now: u64,
        cpu_ns: u64,
        members: impl FnOnce() -> Vec<libc::pid_t>,
    ) {
        let sample = Sample {
            at: now,
            program_cpu: cpu_ns.max(self.sampled.program_cpu),
            worker_cpu: sys::own_cpu_ns(),
        };
        let last = std::mem::replace(&mut self.sampled, sample);
        let elapsed = now.saturating_sub(last.at);
        let used = sample.program_cpu - last.program_cpu;
        let worker = sample.worker_cpu.saturating_sub(last.worker_cpu);
        self.gap += elapsed.cast_signed() - (used + worker).cast_signed();
        self.gap = self.gap.max(-TICK_NS.cast_signed());
        if self.gap < MIN_GAP_NS.cast_signed() {
            self.yielding.observe(None, used);
            return;
        }
        let gap = std::mem::take(&mut self.gap).cast_unsigned();
        let members = self.cpu.map(|_| members()).unwrap_or_default();
        let demand = self.demand(proc, &members, used, gap);
        let total_waited = runnable::waited_ns(proc, &members);
        let interval = Interval {
            planned: self.interval,
            elapsed,
            gap,
            demand,
            busy: gap - self.idle_part(proc, gap),
            waited: total_waited.saturating_sub(self.waited),
        };
        let withheld = interval.withheld();
        // The kernel reports a wait when it ends, so what was counted during it is carried over.
        self.waited = (self.waited + withheld).clamp(total_waited, total_waited + PAUSE_NS);
        // The longer a run waits, the more samples the worker takes.
        let overhead = worker.saturating_mul(withheld) / elapsed.max(withheld).max(1);
        self.withheld += withheld + overhead;
        let is_quiet = interval.demand == Demand::Blocked && used < elapsed / 100;
        self.interval = match is_quiet || self.cpu.is_none() {
            true => (2 * self.interval).min(self.max_interval),
            false => MIN_INTERVAL_NS,
        };
    }

    fn demand(&mut self, proc: &OwnedFd, members: &[libc::pid_t], used: u64, gap: u64) -> Demand {
        let mut runnables = runnable::all(proc, members);
        let first = runnables.next();
        let before = std::mem::replace(&mut self.runnable, first);
        let turns = first
            .zip(before)
            .and_then(|(now, before)| now.turns_since(before));
        if self.yielding.observe(turns, used) {
            let has_partner = runnables.next().is_some();
            if !(has_partner && self.yielding.allows(gap)) {
                return Demand::Yielding;
            }
        }
        match (first, turns) {
            (None, _) => Demand::Blocked,
            (Some(_), None) => Demand::Runnable,
            (Some(_), Some(_)) => Demand::Constant,
        }
    }

    /// Returns how much of a gap the CPU was idle. The first gap only sets the starting point.
    fn idle_part(&mut self, proc: &OwnedFd, gap: u64) -> u64 {
        let read = |cpu| Some(CpuReading::take(proc, cpu)?.idle_ns);
        let Some(total) = self.cpu.and_then(read) else {
            return gap;
        };
        let idle = self.idle.map_or(gap, |idle| total.saturating_sub(idle));
        // What rounding to ticks adds to this gap is carried over to the next.
        self.idle = Some(total - idle.saturating_sub(gap).min(TICK_NS));
        idle.min(gap)
    }
}

/// What `/proc/stat` says of one CPU at one time (proc_stat(5)).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CpuReading {
    pub(crate) at: u64,
    pub(crate) idle_ns: u64,
    /// The time in which the CPU waited for a disk.
    disk_ns: u64,
    stolen_ns: u64,
    /// How many processes and threads the whole host has created.
    pub(crate) forks: u64,
}

impl CpuReading {
    pub(crate) fn take(proc: &OwnedFd, cpu: u32) -> Option<Self> {
        Self::parse(&read_proc(proc, "stat").ok()?, cpu, sys::now_ns())
    }

    fn parse(stat: &str, cpu: u32, at: u64) -> Option<Self> {
        let number = |name: &str, index: usize| {
            let line = stat.lines().find_map(|line| line.strip_prefix(name))?;
            line.split_whitespace().nth(index)?.parse::<u64>().ok()
        };
        let name = format!("cpu{cpu} ");
        Some(Self {
            at,
            idle_ns: number(&name, 3)? * TICK_NS,
            disk_ns: number(&name, 4)? * TICK_NS,
            stolen_ns: number(&name, 7).unwrap_or(0) * TICK_NS,
            forks: number("processes ", 0).unwrap_or(0),
        })
    }

    /// Returns the nanoseconds in which the CPU has computed.
    pub(crate) fn work_since(self, earlier: Self) -> u64 {
        let unused = |reading: Self| reading.idle_ns + reading.disk_ns + reading.stolen_ns;
        (self.at - earlier.at).saturating_sub(unused(self).saturating_sub(unused(earlier)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn gap_counts_as_withheld_cpu_time_only_with_evidence_of_starvation() {
        for (case, elapsed, gap, busy, demand, expected) in [
            (
                "computing beside other work",
                20,
                18,
                18,
                Demand::Constant,
                18,
            ),
            (
                "computing under a short quota",
                20,
                18,
                0,
                Demand::Constant,
                18,
            ),
            (
                "taking turns beside other work",
                20,
                18,
                18,
                Demand::Runnable,
                18,
            ),
            (
                "taking turns under a quota",
                90,
                80,
                0,
                Demand::Runnable,
                80,
            ),
            ("waking up for each sample", 20, 19, 0, Demand::Runnable, 0),
            ("sleeping beside other work", 25, 25, 25, Demand::Blocked, 0),
            ("sleeping under a quota", 95, 95, 0, Demand::Blocked, 0),
            (
                "delaying the worker by computing",
                900,
                15,
                0,
                Demand::Blocked,
                0,
            ),
            ("paused", 8020, 8020, 0, Demand::Blocked, 8000),
            ("yielding to other work", 20, 20, 20, Demand::Yielding, 0),
            ("paused while yielding", 520, 520, 0, Demand::Yielding, 500),
        ] {
            let interval = Interval {
                planned: 20 * MS,
                elapsed: elapsed * MS,
                gap: gap * MS,
                busy: busy * MS,
                waited: 0,
                demand,
            };
            assert_eq!(interval.withheld(), expected * MS, "{case}");
        }
    }

    #[test]
    fn a_wait_that_ended_before_the_sample_is_withheld_only_on_a_busy_cpu() {
        let withheld = |busy: u64| {
            let interval = Interval {
                planned: 20 * MS,
                elapsed: 50 * MS,
                gap: 50 * MS,
                busy: busy * MS,
                waited: 45 * MS,
                demand: Demand::Blocked,
            };
            interval.withheld() / MS
        };
        assert_eq!(withheld(50), 45);
        // Its threads have waited for each other, and then slept.
        assert_eq!(withheld(0), 0);
    }

    /// Feeds a clock with made-up `/proc/stat` files. Each step has the elapsed time, the charged
    /// CPU time and the stolen time of the slot's CPU. Returns the CPU time that counts and the
    /// estimate of the stolen time. All are in milliseconds.
    fn with_theft(steps: &[[u64; 3]]) -> [u64; 2] {
        let thread = std::thread::current().id();
        let name = format!("gavel-stat-{}-{thread:?}", std::process::id());
        let directory = std::env::temp_dir().join(name);
        std::fs::create_dir(&directory).unwrap();
        let proc = OwnedFd::from(std::fs::File::open(&directory).unwrap());
        let mut clock = RunClock::start(0, Some(1), MIN_INTERVAL_NS, 1_000_000);
        let mut used = 0;
        for (index, [elapsed, charged, stolen]) in steps.iter().enumerate() {
            let ticks = stolen / 10;
            let other = 9000 * index;
            let stat = format!("cpu0 1 0 1 1 0 0 0 {other} 0 0\ncpu1 1 0 1 1 0 0 0 {ticks} 0 0\n");
            std::fs::write(directory.join("stat"), stat).unwrap();
            clock.check_theft(&proc, elapsed * MS, charged * MS, true);
            used = clock.used_ns(charged * MS);
        }
        std::fs::remove_dir_all(directory).unwrap();
        [used / MS, clock.stolen_ns() / MS]
    }

    #[test]
    fn stolen_time_is_noticed_and_taken_out_where_it_is_certain() {
        let start = [20, 20, 5000];
        for (case, steps, expected) in [
            ("no theft", vec![start, [1100, 1100, 5000]], [1100, 0]),
            (
                "the kernel charges it",
                vec![start, [1100, 1100, 5600]],
                [510, 600],
            ),
            (
                "the kernel leaves it out",
                vec![start, [2020, 1020, 6000]],
                [1020, 500],
            ),
            (
                "the program shares the CPU",
                vec![start, [4020, 1020, 7000]],
                [1020, 500],
            ),
            (
                "it is stolen while the program sleeps",
                vec![start, [1020, 20, 5900], [2020, 1020, 5900]],
                [1020, 0],
            ),
            (
                "before the first reading",
                vec![[3020, 3020, 5000]],
                [3020, 3000],
            ),
            (
                "a late worker on a machine without theft",
                vec![[3020, 3020, 0]],
                [3020, 0],
            ),
        ] {
            assert_eq!(with_theft(&steps), expected, "{case}");
        }
    }

    #[test]
    fn idle_time_is_parsed_for_the_requested_cpu() {
        let stat = "cpu  9 9 9 9 9\ncpu10 1 2 3 4 5\ncpu1 1 2 3 7 5\n";
        let idle_ns = |cpu| Some(CpuReading::parse(stat, cpu, 0)?.idle_ns);
        assert_eq!(idle_ns(1), Some(7 * TICK_NS));
        assert_eq!(idle_ns(2), None);
    }
}
