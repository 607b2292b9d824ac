//! Notices a program that gives the CPU away with `sched_yield`.
//!
//! Such a thread stays runnable like a starved one. But a starved thread uses each of its turns on
//! the CPU, and a yielding thread does not. The call itself must keep working, because threads that
//! share one CPU hand it to each other that way.

/// Schedulers give a thread at least 0.7 ms at a time, so one that uses its turns soon has an
/// interval with this much CPU time.
const USED_TURN_NS: u64 = 500_000;
/// A thread yields if it has left this many turns in a row unused.
const UNUSED_TURNS: u64 = 20;
/// Threads that yield to each other may lose this multiple of their time limit to other work.
const ALLOWANCE_FACTOR: u64 = 20;

/// What one run has shown of yielding.
pub(super) struct Yielding {
    unused_turns: u64,
    allowance_ns: u64,
}

impl Yielding {
    pub(super) fn new(time_limit_ns: u64) -> Self {
        Self {
            unused_turns: 0,
            allowance_ns: time_limit_ns.saturating_mul(ALLOWANCE_FACTOR),
        }
    }

    /// Records an interval, and returns whether the program yields. `turns` are those of a thread
    /// that never blocked in it, and `used_ns` is the CPU time of the whole program.
    pub(super) fn observe(&mut self, turns: Option<u64>, used_ns: u64) -> bool {
        self.unused_turns = match turns {
            Some(turns) if used_ns < USED_TURN_NS => self.unused_turns + turns,
            _ => 0,
        };
        self.unused_turns >= UNUSED_TURNS
    }

    /// Takes a gap from the allowance of threads that yield to each other, if it fits.
    ///
    /// Each handover between them lets other work run first, so a correct program needs the time.
    /// Nothing tells it from one that waits for ever, which gets `TLE` after the allowance.
    pub(super) fn allows(&mut self, gap_ns: u64) -> bool {
        self.allowance_ns = self.allowance_ns.saturating_sub(gap_ns);
        self.allowance_ns > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Repeats intervals, each with its turns and its CPU time in microseconds.
    fn ever_yields(intervals: &[(Option<u64>, u64)]) -> bool {
        let mut yielding = Yielding::new(0);
        let mut repeated = intervals.iter().cycle().take(1000);
        repeated.any(|(turns, used_us)| yielding.observe(*turns, used_us * 1000))
    }

    #[test]
    fn only_a_thread_that_leaves_its_turns_unused_yields() {
        let waits = (Some(0), 0);
        let yields = (Some(1), 5);
        assert!(ever_yields(&[(Some(6), 40)]));
        assert!(ever_yields(&[waits, waits, yields]));
        assert!(!ever_yields(&[waits]));
        // The worker can preempt a starved thread right at the start of its turn.
        assert!(!ever_yields(&[waits, yields, (Some(1), 700)]));
        // A partner that it wakes preempts it again and again.
        assert!(!ever_yields(&[waits, (Some(400), 1500)]));
        assert!(!ever_yields(&[yields, (None, 5)]));
    }

    #[test]
    fn yielding_allowance_is_exhausted_after_its_budget() {
        let mut yielding = Yielding::new(1000);
        assert!(yielding.allows(19_000));
        assert!(!yielding.allows(2_000));
        assert!(!yielding.allows(1));
    }
}
