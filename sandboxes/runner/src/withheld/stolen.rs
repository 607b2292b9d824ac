//! Follows the time that a hypervisor steals from the slot's CPU during a run.
//!
//! A kernel without `CONFIG_PARAVIRT_TIME_ACCOUNTING` reports that time in `/proc/stat`, but also
//! charges it to whichever thread was running. Nothing here depends on the kernel's configuration.

use super::TICK_NS;

/// Reading `/proc/stat` is slow on large machines, so it is not done at each sample.
const READING_INTERVAL_NS: u64 = 200_000_000;

/// The stolen time of one run. Times count from its start.
#[derive(Default)]
pub(super) struct StolenTime {
    last: Option<Reading>,
    /// The time that was stolen from the CPU since the first reading.
    from_cpu_ns: u64,
    /// An estimate of what was stolen while the program was running.
    pub(super) from_program_ns: u64,
}

/// The counters at one moment, in nanoseconds.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub(super) elapsed: u64,
    /// The CPU time that the kernel has charged to the program.
    pub(super) charged: u64,
    /// The time that was stolen from the CPU since the machine started.
    pub(super) stolen: u64,
}

impl StolenTime {
    pub(super) fn is_due(&self, elapsed_ns: u64) -> bool {
        self.last
            .is_none_or(|last| elapsed_ns >= last.elapsed + READING_INTERVAL_NS)
    }

    /// Adds a reading. `late_ns` is how much later than planned the worker came to take it.
    pub(super) fn add(&mut self, now: Reading, late_ns: u64) {
        let Some(last) = self.last.replace(now) else {
            // Short runs must not pay for a reading at their start. Theft before the first one
            // shows only in the worker's delay, which a program can cause too.
            self.from_program_ns = late_ns.min(now.stolen).min(now.charged);
            return;
        };
        let stolen = now.stolen.saturating_sub(last.stolen);
        let charged = now.charged.saturating_sub(last.charged);
        let elapsed = now.elapsed.saturating_sub(last.elapsed).max(1);
        let share = (charged as f64 / elapsed as f64).min(1.0);
        self.from_cpu_ns += stolen;
        self.from_program_ns += (stolen as f64 * share) as u64;
    }

    /// Returns the most CPU time that the program can really have had, if any time was stolen.
    pub(super) fn max_cpu_ns(&self, elapsed_ns: u64) -> Option<u64> {
        // Rounding to ticks can make the difference of two readings one tick too large.
        let certain = self.from_cpu_ns.saturating_sub(TICK_NS);
        (certain > 0).then(|| elapsed_ns.saturating_sub(certain))
    }
}
