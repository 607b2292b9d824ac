//! Tracks submissions whose publish the broker has not confirmed. The stream may contain such a
//! submission while no queue has its job, so that it would never be judged.
//!
//! **Invariant**: a submission is in doubt from before its job is sent until the broker confirms
//! it, even if the request ends earlier.

use std::collections::HashMap;

use judging::ids::SubmissionId;
use parking_lot::Mutex;

use crate::rules::Millis;

/// Maximum submissions in doubt. This is more than a gateway publishes in the few seconds until
/// doubts are settled. The sweeper finds any others.
const MAX_UNCONFIRMED: usize = 20_000;

/// The submissions in doubt, each with the time of its first publish.
#[derive(Default)]
pub(crate) struct UnconfirmedSubmissions {
    open: Mutex<HashMap<SubmissionId, Millis>>,
}

impl UnconfirmedSubmissions {
    /// Records that a submission is about to be sent.
    pub(super) fn begin(&self, id: SubmissionId, now: Millis) {
        let mut open = self.open.lock();
        if open.len() < MAX_UNCONFIRMED {
            open.entry(id).or_insert(now);
        }
    }

    /// Removes a submission that the broker confirmed or that was never sent.
    pub(crate) fn settled(&self, id: SubmissionId) {
        self.open.lock().remove(&id);
    }

    /// Returns the submissions that have been in doubt for at least `age`, with their ages.
    pub(crate) fn older_than(&self, age: Millis, now: Millis) -> Vec<(SubmissionId, Millis)> {
        let open = self.open.lock();
        let aged = open
            .iter()
            .map(|(id, since)| (*id, now.saturating_sub(*since)));
        aged.filter(|(_, old)| *old >= age).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unconfirmed_submission_ages_from_its_first_attempt_until_settled() {
        let doubts = UnconfirmedSubmissions::default();
        let id = SubmissionId(uuid::Uuid::from_u128(7));
        doubts.begin(id, 1_000);
        doubts.begin(id, 5_000);
        assert_eq!(doubts.older_than(9_000, 9_999), []);
        assert_eq!(doubts.older_than(9_000, 10_000), [(id, 9_000)]);
        doubts.settled(id);
        assert_eq!(doubts.older_than(0, 10_000), []);
    }
}
