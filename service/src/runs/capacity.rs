//! Tells the operator how many slots are needed when runs miss the deadlines of their clients.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// The time that a run holds a slot in addition to its limit: its short first turn, and two starts.
const OVERHEAD: Duration = Duration::from_secs(1);

static LAST_WARNING: Mutex<Option<Instant>> = Mutex::new(None);

/// Warns that a run with `time_limit` was not finished by its `deadline`, while its tenant had
/// about `unfinished` runs. Logs at most once a minute.
pub(super) fn warn_of_missed_deadline(unfinished: usize, time_limit: Duration, deadline: Duration) {
    let mut last = LAST_WARNING.lock();
    if last.is_some_and(|last| last.elapsed() < WARNING_INTERVAL) {
        return;
    }
    *last = Some(Instant::now());
    tracing::warn!(
        unfinished,
        slots_needed = slots_needed(unfinished, time_limit, deadline),
        "a run missed its client's deadline; add slots, or let the client send fewer runs at once"
    );
}

/// Returns how many slots finish `runs` by the deadline, even if each uses its whole time limit.
fn slots_needed(runs: usize, time_limit: Duration, deadline: Duration) -> usize {
    let runs_per_slot = deadline.div_duration_f64(time_limit + OVERHEAD) as usize;
    runs.div_ceil(runs_per_slot.max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(runs: usize, limit_seconds: u64, deadline_seconds: u64, expected: usize) {
        let time_limit = Duration::from_secs(limit_seconds);
        let deadline = Duration::from_secs(deadline_seconds);
        assert_eq!(slots_needed(runs, time_limit, deadline), expected);
    }

    #[test]
    fn slots_suffice_for_runs_that_use_their_whole_limit() {
        // The defaults of verl, which the guide quotes.
        check(64, 10, 28, 32);
        check(64, 2, 12, 16);
        check(5, 10, 28, 3);
        check(5, 60, 50, 5);
    }
}
