//! Schedules the checks of a running program's time limits and decides when to stop it.

use runner::protocol::{RunRequest, StopReason};

/// The interval between checks of the output size, if `RLIMIT_FSIZE` does not enforce the limit.
const OUTPUT_CHECK_INTERVAL_NS: u64 = 50_000_000;
/// A program that uses almost no CPU time during this window is idle.
const IDLE_WINDOW_NS: u64 = 1_000_000_000;

/// The time limits of a run and the state of its idle detection.
/// Times count from its start, without what the host has withheld.
pub(crate) struct LimitWatch {
    cpu_limit: u64,
    wall_limit: u64,
    pub(crate) watches_output: bool,
    /// Whether idle detection is disabled.
    may_sleep: bool,
    /// The CPU time per window below which a program is idle.
    idle_cpu: u64,
    cpu: u64,
    /// When the current idle window began.
    window_start: u64,
    /// The CPU time at that point.
    cpu_at_window_start: u64,
}

impl LimitWatch {
    /// A program is idle if it uses less than `1 / asleep_part` of the CPU.
    pub(crate) fn new(run: &RunRequest, asleep_part: u64) -> Self {
        Self {
            cpu_limit: run.cpu_us.saturating_mul(1000),
            wall_limit: run.wall_us.saturating_mul(1000),
            // If files may be larger than the output, `RLIMIT_FSIZE` alone would stop the program
            // too late.
            watches_output: !run.stdout.is_interactive() && run.file_bytes > run.output_bytes,
            may_sleep: run.may_sleep || run.stdout.is_interactive(),
            idle_cpu: IDLE_WINDOW_NS / asleep_part,
            cpu: 0,
            window_start: 0,
            cpu_at_window_start: 0,
        }
    }

    /// Returns the nanoseconds until the next check. All processes share one CPU, so CPU time grows
    /// no faster than wall time.
    pub(crate) fn next_in(&self, now: u64) -> u64 {
        let wall_left = self.wall_limit.saturating_sub(now);
        let output = if self.watches_output {
            OUTPUT_CHECK_INTERVAL_NS
        } else {
            u64::MAX
        };
        self.cpu_limit
            .saturating_sub(self.cpu)
            .min(wall_left)
            .min(IDLE_WINDOW_NS)
            .min(output)
    }

    pub(crate) fn is_over(&self, now: u64) -> bool {
        now >= self.wall_limit
    }

    /// Whether the CPU time or the wall time has reached its limit.
    pub(crate) fn is_reached(&self, now: u64, cpu: u64) -> bool {
        cpu >= self.cpu_limit || self.is_over(now)
    }

    pub(crate) fn verdict(&mut self, now: u64, cpu: u64) -> Option<StopReason> {
        self.cpu = cpu;
        if cpu >= self.cpu_limit {
            return Some(StopReason::Cpu);
        }
        if self.is_over(now) {
            return Some(StopReason::Wall);
        }
        if self.may_sleep || now.saturating_sub(self.window_start) < IDLE_WINDOW_NS {
            return None;
        }
        let cpu_in_window = cpu.saturating_sub(self.cpu_at_window_start);
        // A program may be idle until the elapsed time reaches its CPU limit.
        let is_idle = cpu_in_window < self.idle_cpu && now >= self.cpu_limit;
        self.window_start = now;
        self.cpu_at_window_start = cpu;
        is_idle.then_some(StopReason::Idle)
    }
}
