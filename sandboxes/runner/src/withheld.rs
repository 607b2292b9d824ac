//! Measures the time that the host withholds from a running program.
//!
//! All threads of a program share one CPU with the worker. Elapsed time in which neither has run is
//! a *gap*. Either the program was blocked then, or the host gave it no CPU. The worker takes
//! samples, and [`Interval::withheld`] divides each gap.
//!
//! **Invariant:** time counts as withheld only on evidence that a program cannot produce on a
//! healthy host.

use std::os::fd::OwnedFd;

use runner::protocol::RunRequest;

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
}

/// The time between two samples, in nanoseconds.
#[derive(Clone, Copy, Debug)]
struct Interval {
    planned: u64,
    elapsed: u64,
    gap: u64,
    /// The part of the gap in which the CPU did other work, waited for a disk or was stolen.
    busy: u64,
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
            Demand::Blocked if stalled > PAUSE_NS => stalled,
            Demand::Blocked => 0,
        }
    }
}

/// The clock of one run, which stands still while the host withholds the CPU.
pub(crate) struct RunClock {
    began: u64,
    /// The slot's CPU, or `None` if the kernel does not show what else runs there.
    cpu: Option<u32>,
    interval: u64,
    max_interval: u64,
    /// The time of the last sample, and the CPU times of the program and the worker then.
    sampled: (u64, u64, u64),
    /// The gap that is not yet divided. Coarse counters can make it negative.
    gap: i64,
    /// How much of the CPU's idle time has been accounted for.
    idle: Option<u64>,
    runnable: Option<Runnable>,
    withheld: u64,
    /// The part of `withheld` that the kernel has charged to the program as CPU time.
    overcharged: u64,
}

impl RunClock {
    pub(crate) fn new(run: &RunRequest, began: u64, cpu: Option<u32>) -> Self {
        let max_interval = match run.stdout.is_dialogue() {
            true => MIN_INTERVAL_NS,
            false => run.wall_us.saturating_mul(1000) / 100,
        };
        let interval = cpu.map_or(PAUSE_NS, |_| MIN_INTERVAL_NS);
        Self {
            began,
            cpu,
            interval,
            max_interval: max_interval.clamp(interval, MAX_INTERVAL_NS),
            sampled: (began, 0, sys::own_cpu_ns()),
            gap: 0,
            idle: None,
            runnable: None,
            withheld: 0,
            overcharged: 0,
        }
    }

    pub(crate) fn withheld_ns(&self) -> u64 {
        self.withheld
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

    /// Counts charged CPU time above `most_ns` as withheld.
    pub(crate) fn cap_cpu(&mut self, charged_ns: u64, most_ns: u64) {
        let excess = self.used_ns(charged_ns).saturating_sub(most_ns);
        self.overcharged += excess;
        self.withheld += excess;
    }

    /// Returns the nanoseconds until the next sample.
    pub(crate) fn next_in(&self, now: u64) -> u64 {
        (self.sampled.0 + self.interval).saturating_sub(now)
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
        let sample = (now, cpu_ns.max(self.sampled.1), sys::own_cpu_ns());
        let last = std::mem::replace(&mut self.sampled, sample);
        let (elapsed, used) = (now.saturating_sub(last.0), sample.1 - last.1);
        let worker = sample.2.saturating_sub(last.2);
        self.gap += elapsed.cast_signed() - (used + worker).cast_signed();
        self.gap = self.gap.max(-TICK_NS.cast_signed());
        if self.gap < MIN_GAP_NS.cast_signed() {
            return;
        }
        let gap = std::mem::take(&mut self.gap).cast_unsigned();
        let interval = Interval {
            planned: self.interval,
            elapsed,
            gap,
            demand: self.demand(self.cpu.and_then(|_| runnable::find(proc, &members()))),
            busy: gap - self.idle_part(proc, gap),
        };
        let withheld = interval.withheld();
        // The longer a run waits, the more samples the worker takes.
        let overhead = worker.saturating_mul(withheld) / elapsed.max(withheld).max(1);
        self.withheld += withheld + overhead;
        let is_quiet = interval.demand == Demand::Blocked && used < elapsed / 100;
        self.interval = match is_quiet || self.cpu.is_none() {
            true => (2 * self.interval).min(self.max_interval),
            false => MIN_INTERVAL_NS,
        };
    }

    fn demand(&mut self, runnable: Option<Runnable>) -> Demand {
        let before = std::mem::replace(&mut self.runnable, runnable);
        match runnable {
            None => Demand::Blocked,
            Some(Runnable::Ready { .. }) if runnable == before => Demand::Constant,
            Some(_) => Demand::Runnable,
        }
    }

    /// Returns how much of a gap the CPU was idle. The first gap only sets the starting point.
    fn idle_part(&mut self, proc: &OwnedFd, gap: u64) -> u64 {
        let read = |cpu| Some(CpuReading::take(proc, cpu)?.idle_ns);
        let Some(total) = self.cpu.and_then(read) else {
            return gap;
        };
        let idle = self.idle.map_or(gap, |it| total.saturating_sub(it));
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
    /// The time in which the CPU waited for a disk or was stolen.
    waited_ns: u64,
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
            waited_ns: (number(&name, 4)? + number(&name, 7).unwrap_or(0)) * TICK_NS,
            forks: number("processes ", 0).unwrap_or(0),
        })
    }

    /// Returns the nanoseconds in which the CPU has computed.
    pub(crate) fn work_since(self, earlier: Self) -> u64 {
        let unused = |it: Self| it.idle_ns + it.waited_ns;
        (self.at - earlier.at).saturating_sub(unused(self).saturating_sub(unused(earlier)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_is_withheld_only_with_evidence() {
        const MS: u64 = 1_000_000;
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
        ] {
            let interval = Interval {
                planned: 20 * MS,
                elapsed: elapsed * MS,
                gap: gap * MS,
                busy: busy * MS,
                demand,
            };
            assert_eq!(interval.withheld(), expected * MS, "{case}");
        }
    }

    #[test]
    fn the_idle_time_is_that_of_one_cpu() {
        let stat = "cpu  9 9 9 9 9\ncpu10 1 2 3 4 5\ncpu1 1 2 3 7 5\n";
        let idle_ns = |cpu| Some(CpuReading::parse(stat, cpu, 0)?.idle_ns);
        assert_eq!(idle_ns(1), Some(7 * TICK_NS));
        assert_eq!(idle_ns(2), None);
    }
}
