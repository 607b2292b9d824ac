//! Measures and stops runs in a gVisor container. gVisor's kernel has no cgroups.
//!
//! Every process in the namespace except the worker belongs to a program.
//!
//! **CPU time** is the host's count for the whole container, so it includes the work that gVisor
//! does for the programs. If the host's counter is not mounted, gVisor's per-process times are used
//! instead. They have a resolution of 10 ms and are capped at the run's wall time, because a
//! container has one CPU.
//!
//! **Memory** is the total use that gVisor reports, minus the use before the run. It covers process
//! pages, shared memory and in-memory files. It is sampled often while programs use the CPU,
//! because allocating memory takes CPU time.

use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use crate::ended_run::Counters;
use crate::processes::{cpu_ns, kill_everything, parse_stat, peak, read_proc};
use crate::sys;

/// The sampling interval while a program uses the CPU, and the longest interval while it is idle.
const SAMPLE_INTERVAL_NS: u64 = 10_000_000;
const MAX_SAMPLE_INTERVAL_NS: u64 = 80_000_000;

/// A run counts as active if it used more than `1 / COMPUTES_PART` of the time since the last
/// sample.
const COMPUTES_PART: u64 = 4;

/// An upper bound on the allocation rate. Page faults reach half a byte per nanosecond, and large
/// reads somewhat more.
const BYTES_PER_NS: u64 = 2;

/// The counters of one sandbox.
pub(crate) struct Gvisor<'a> {
    proc: &'a OwnedFd,
    /// The host's CPU time counter for the container.
    counter: Option<OwnedFd>,
    memory: OwnedFd,
    memory_limit: u64,
    began_ns: u64,
    cpu_before: u64,
    memory_before: u64,
    memory_peak: u64,
    over: bool,
    /// The time of the last sample, the CPU time at that point and the longest gap between samples.
    looked_ns: u64,
    cpu_then: u64,
    gap_ns: u64,
    interval_ns: u64,
    /// The usage of orphans that ended during the run.
    reaped: Reaped,
}

/// The resource usage of reaped processes.
#[derive(Clone, Copy, Default)]
struct Reaped {
    cpu_ns: u64,
    /// The peak of the largest process. gVisor allocates and counts memory in blocks of 2 MiB.
    memory_bytes: u64,
}

impl Reaped {
    fn add(&mut self, usage: &libc::rusage) {
        self.cpu_ns += cpu_ns(usage);
        self.memory_bytes = self.memory_bytes.max(peak(usage));
    }
}

impl<'a> Gvisor<'a> {
    /// `counter` is the path at which the host's CPU time counter is mounted.
    pub(crate) fn new(proc: &'a OwnedFd, counter: Option<&str>) -> Result<Self> {
        let open = |path: &str| sys::open(path, libc::O_RDONLY);
        let made = Self {
            proc,
            counter: counter.map(open).transpose()?,
            memory: sys::openat(proc.as_raw_fd(), c"meminfo", libc::O_RDONLY, 0)?,
            memory_limit: u64::MAX,
            began_ns: 0,
            cpu_before: 0,
            memory_before: 0,
            memory_peak: 0,
            over: false,
            looked_ns: 0,
            cpu_then: 0,
            gap_ns: 0,
            interval_ns: SAMPLE_INTERVAL_NS,
            reaped: Reaped::default(),
        };
        // A count of zero means that the engine put the container into a different cgroup.
        if made.counted()? == Some(0) {
            return Err(Error::from_raw_os_error(libc::ENODATA));
        }
        Ok(made)
    }

    pub(crate) fn begin(&mut self, memory_limit: u64) -> Result<()> {
        self.memory_limit = memory_limit;
        (self.memory_peak, self.over) = (0, false);
        self.reaped = Reaped::default();
        self.memory_before = self.held()?;
        self.began_ns = sys::now_ns();
        (self.looked_ns, self.gap_ns) = (self.began_ns, 0);
        (self.interval_ns, self.cpu_then) = (SAMPLE_INTERVAL_NS, 0);
        self.cpu_before = self.counted()?.unwrap_or(0);
        Ok(())
    }

    /// The host's count of the container's CPU time, nanoseconds.
    fn counted(&self) -> Result<Option<u64>> {
        let Some(counter) = &self.counter else {
            return Ok(None);
        };
        let mut buffer = [0_u8; 256];
        let text = sys::pread(counter.as_raw_fd(), &mut buffer, 0)?;
        parse_counter(&String::from_utf8_lossy(text))
            .map(Some)
            .ok_or_else(|| Error::from(ErrorKind::InvalidData))
    }

    /// Memory in use in the whole container, bytes.
    fn held(&self) -> Result<u64> {
        let mut buffer = [0_u8; 2048];
        let text = sys::pread(self.memory.as_raw_fd(), &mut buffer, 0)?;
        parse_held(&String::from_utf8_lossy(text))
            .ok_or_else(|| Error::from(ErrorKind::InvalidData))
    }

    /// CPU time of the run so far, nanoseconds.
    fn cpu_ns(&self) -> Result<u64> {
        Ok(match self.counted()? {
            Some(counted) => counted.saturating_sub(self.cpu_before),
            None => {
                let ticks = self.reaped.cpu_ns + self.living().map(|(_, cpu)| cpu).sum::<u64>();
                ticks.min(sys::now_ns().saturating_sub(self.began_ns))
            }
        })
    }

    /// Lists the programs' process ids with the CPU time of each.
    fn living(&self) -> impl Iterator<Item = (libc::pid_t, u64)> {
        let names = crate::files::names(self.proc.as_raw_fd(), usize::MAX).unwrap_or_default();
        let own = std::process::id().cast_signed();
        names
            .into_iter()
            .filter_map(|(name, _)| name.to_str().ok()?.parse::<libc::pid_t>().ok())
            .filter(move |pid| *pid != own)
            .filter_map(|pid| {
                let stat = read_proc(self.proc, &format!("{pid}/stat")).ok()?;
                parse_stat(pid, &stat).map(|member| (pid, member.cpu_ns))
            })
    }

    pub(crate) fn members(&self) -> Vec<libc::pid_t> {
        self.living().map(|(pid, _)| pid).collect()
    }

    pub(crate) fn peak(&self) -> u64 {
        self.memory_peak
    }

    /// Returns the time until the next sample.
    pub(crate) fn look_every_ns(&self) -> u64 {
        self.interval_ns
    }

    /// Samples the counters and kills the programs if they exceed the memory limit. Returns the CPU
    /// time so far in nanoseconds.
    pub(crate) fn look(&mut self) -> Result<u64> {
        let cpu = self.cpu_ns()?;
        self.note(self.held()?);
        let now = sys::now_ns();
        let since = now.saturating_sub(self.looked_ns);
        self.gap_ns = self.gap_ns.max(since);
        let computes = cpu.saturating_sub(self.cpu_then) > since / COMPUTES_PART;
        self.interval_ns = if computes {
            SAMPLE_INTERVAL_NS
        } else {
            (2 * self.interval_ns).min(MAX_SAMPLE_INTERVAL_NS)
        };
        (self.looked_ns, self.cpu_then) = (now, cpu);
        if self.memory_peak > self.memory_limit && !self.over {
            self.over = true;
            self.kill()?;
        }
        Ok(cpu)
    }

    fn note(&mut self, held: u64) {
        // The memory of an earlier run may only have been freed now.
        self.memory_before = self.memory_before.min(held);
        self.memory_peak = self.memory_peak.max(held - self.memory_before);
    }

    pub(crate) fn kill(&self) -> Result<()> {
        kill_everything()
    }

    /// Reaps orphans that have ended, but not the program itself.
    pub(crate) fn reap_orphans(&mut self, program: libc::pid_t) -> Result<()> {
        while let Some(dead) = sys::any_dead_child()? {
            if dead == program {
                break;
            }
            if let Some((_, _, usage)) = sys::wait(dead, libc::WNOHANG)? {
                self.reaped.add(&usage);
            }
        }
        Ok(())
    }

    /// Kills and reaps all remaining processes, and returns the run's resource usage. `usage` is
    /// that of the main process.
    pub(crate) fn settle(&mut self, usage: &libc::rusage) -> Result<Counters> {
        self.reaped.add(usage);
        let left_over = self.end_everybody()?;
        let gap = self
            .gap_ns
            .max(sys::now_ns().saturating_sub(self.looked_ns));
        let memory_bytes = estimate_peak_memory(self.memory_peak, self.reaped.memory_bytes, gap);
        Ok(Counters {
            cpu_ns: self.cpu_ns()?,
            memory_bytes,
            oom_kills: u64::from(self.over || memory_bytes > self.memory_limit),
            left_over,
        })
    }

    /// Kills and reaps until no other process is left. Returns how many there were.
    fn end_everybody(&mut self) -> Result<u32> {
        let mut ended = 0;
        let deadline = sys::now_ns() + 10_000_000_000;
        loop {
            self.kill()?;
            loop {
                match sys::wait(-1, libc::WNOHANG) {
                    Ok(Some((_, _, usage))) => {
                        self.reaped.add(&usage);
                        ended += 1;
                    }
                    // Some are still dying.
                    Ok(None) => break,
                    Err(error) if error.raw_os_error() == Some(libc::ECHILD) => return Ok(ended),
                    Err(error) => return Err(error),
                }
            }
            if sys::now_ns() > deadline {
                return Err(Error::from_raw_os_error(libc::ETIMEDOUT));
            }
            std::thread::sleep(std::time::Duration::from_micros(100));
        }
    }
}

/// Estimates the peak memory of a run. `seen` is exact, but only sampled. `largest`, the peak of
/// the largest process, misses no spike but counts whole blocks that may be mostly unused. It is
/// therefore capped by what could have been allocated in the longest gap between samples.
fn estimate_peak_memory(seen: u64, largest: u64, gap_ns: u64) -> u64 {
    seen.max(largest.min(seen.saturating_add(gap_ns.saturating_mul(BYTES_PER_NS))))
}

/// Parses `cpuacct.usage` (cgroup v1) or `cpu.stat` (cgroup v2) into nanoseconds.
fn parse_counter(text: &str) -> Option<u64> {
    let first = text.lines().next()?;
    match first.strip_prefix("usage_usec ") {
        Some(microseconds) => Some(microseconds.trim().parse::<u64>().ok()? * 1000),
        None => first.trim().parse().ok(),
    }
}

/// Parses `AnonPages` from `/proc/meminfo` into bytes. gVisor includes in-memory files and shared
/// memory in it.
fn parse_held(text: &str) -> Option<u64> {
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix("AnonPages:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_of_both_versions_are_read() {
        assert_eq!(parse_counter("22492471296\n"), Some(22_492_471_296));
        let version_2 = "usage_usec 7\nuser_usec 5\nsystem_usec 2\n";
        assert_eq!(parse_counter(version_2), Some(7000));
        assert_eq!(parse_counter(""), None);
        let meminfo = "MemTotal:       24684096 kB\nAnonPages:         65832 kB\nMapped: 1 kB\n";
        assert_eq!(parse_held(meminfo), Some(65832 << 10));
        assert_eq!(parse_held("MemTotal: 1 kB\n"), None);
    }

    #[test]
    fn memory_estimate_is_bounded_by_what_the_elapsed_time_allows() {
        // A program that ended before the first sample.
        assert_eq!(estimate_peak_memory(0, 1 << 20, 5_000_000), 1 << 20);
        // A program that touches one page per block: 300 MB in blocks, but 80 MB in use.
        assert_eq!(
            estimate_peak_memory(80 << 20, 300 << 20, 10_000_000),
            (80 << 20) + 20_000_000
        );
        // Several processes.
        assert_eq!(
            estimate_peak_memory(80 << 20, 50 << 20, 10_000_000),
            80 << 20
        );
    }
}
