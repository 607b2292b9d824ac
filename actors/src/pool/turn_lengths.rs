//! Chooses how long the first turn of a run is. Pure.
//!
//! A stopped run starts from the beginning, so a fixed turn would nearly double the work of a
//! tenant whose runs all take a little longer, such as test suites on a JVM.

use std::num::NonZeroUsize;
use std::time::Duration;

use judging::ids::{LanguageId, TenantId};
use judging::submissions::Submission;
use lru::LruCache;

/// The shortest turn. It is several times what an interpreter needs to start.
const MIN_TURN: Duration = Duration::from_millis(500);
/// How many times the duration of a quick run fits into a turn.
const MARGIN: u32 = 3;
/// How many durations are kept for each tenant and language.
const RECENT_RUNS: usize = 32;
/// The most pairs of a tenant and a language that are kept.
const MAX_HISTORIES: NonZeroUsize = NonZeroUsize::new(1024).expect("it is not zero");

/// The durations of recent runs, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct TurnLengths(LruCache<(TenantId, LanguageId), [Duration; RECENT_RUNS]>);

impl Default for TurnLengths {
    fn default() -> Self {
        Self(LruCache::sparse(MAX_HISTORIES))
    }
}

impl TurnLengths {
    /// Returns the length of a run's first turn. It grows only if three quarters of the tenant's
    /// recent runs in that language were slow.
    pub(crate) fn of(&self, run: &Submission) -> Duration {
        let mut recent = self.0.peek(&key(run)).copied().unwrap_or_default();
        let (_, lower_quartile, _) = recent.select_nth_unstable(RECENT_RUNS / 4);
        MIN_TURN.max(*lower_quartile * MARGIN)
    }

    /// Records how long a run took, or `None` if it exceeded its time limit. Such a run counts as a
    /// quick one, because runs that hang are the reason for short turns.
    pub(crate) fn record(&mut self, run: &Submission, took: Option<Duration>) {
        let recent = self.0.get_or_insert_mut(key(run), Default::default);
        recent.rotate_left(1);
        recent[RECENT_RUNS - 1] = took.unwrap_or_default();
    }
}

fn key(run: &Submission) -> (TenantId, LanguageId) {
    (run.tenant.clone(), run.language.clone())
}

#[cfg(test)]
mod tests {
    use store::samples::submission;

    use super::*;

    /// Records series of runs, each with their number and their duration in milliseconds.
    fn check(series: &[(usize, Option<u64>)], expected_ms: u64) {
        let run = submission(1, "ada");
        let mut lengths = TurnLengths::default();
        for (count, took_ms) in series {
            for _ in 0..*count {
                lengths.record(&run, took_ms.map(Duration::from_millis));
            }
        }
        assert_eq!(lengths.of(&run), Duration::from_millis(expected_ms));
        let of_other_tenant = Submission {
            tenant: "other".into(),
            ..run
        };
        assert_eq!(lengths.of(&of_other_tenant), MIN_TURN);
    }

    #[test]
    fn turn_length_grows_only_if_most_runs_are_slow() {
        check(&[], 500);
        check(&[(100, Some(20)), (23, Some(3000))], 500);
        check(&[(24, Some(700))], 2100);
    }

    #[test]
    fn timeouts_reset_the_time_slice_to_its_minimum() {
        check(&[(100, None)], 500);
        check(&[(100, Some(3000)), (9, None)], 500);
    }
}
