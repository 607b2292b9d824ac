//! A replica's record of deferred submissions, which are accepted but get no job until it is their
//! tenant's turn.

use bincode::{Decode, Encode};
use judging::ids::SubmissionId;

use crate::database::tables::Table;
use crate::schema::codec::{Record, decode_among};
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::writer::requests::DeferralChange;
use crate::{Store, StoreError};

impl DeferralChange {
    /// Applies the change. `is_new` says whether the log entry added a new submission.
    pub(crate) fn fold(self, batch: &mut Batch<'_>, is_new: bool) -> Result<(), StoreError> {
        match self {
            Self::Deferred { submission, note } if is_new => {
                let record = DeferredRecord { note };
                batch.put(Table::Deferred, keys::submission(submission), &record)
            }
            Self::Deferred { .. } => Ok(()),
            Self::Released(submissions) => submissions
                .into_iter()
                .try_for_each(|submission| has_turn(batch, submission)),
        }
    }
}

/// `deferred/<submission>`: a deferred submission. The row is removed when it gets a job or a
/// verdict.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct DeferredRecord {
    pub(crate) note: Vec<u8>,
}

impl Record for DeferredRecord {
    const VERSION: u8 = 1;
}

/// Removes a submission from the deferred set.
pub(crate) fn has_turn(batch: &mut Batch<'_>, submission: SubmissionId) -> Result<(), StoreError> {
    let key = keys::submission(submission);
    if batch.has(Table::Deferred, &key)? {
        batch.remove(Table::Deferred, key);
    }
    Ok(())
}

impl Store {
    /// Returns the deferred submissions with their notes, oldest first.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn deferred_submissions(&self) -> Result<Vec<(SubmissionId, Vec<u8>)>, StoreError> {
        self.shared.with(|database| {
            let mut all = Vec::new();
            for item in database.prefix(Table::Deferred, &[]) {
                let (key, value) = item?;
                let record = decode_among::<DeferredRecord>("deferred", &value);
                all.extend(keys::last_id(&key).zip(record.map(|record| record.note)));
            }
            Ok(all)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use judging::events::Event;
    use judging::ids::Timestamp;
    use judging::verdicts::Verdict;

    use super::*;
    use crate::samples::{judged_event, nth_submission_id, submission_accepted_event};
    use crate::{Position, ReplicatedEntry, StoreConfig};
    use supervision::clock::ManualClock;
    use supervision::{Faults, Supervision};

    fn open(dir: &std::path::Path) -> Store {
        let tree = Supervision::new(Faults::off(), |_| {});
        let clock = Arc::new(ManualClock::new(Timestamp(9)));
        Store::open(StoreConfig::new(dir), &tree, clock).expect("it opens")
    }

    fn entry(offset: u64, events: Vec<Event>) -> ReplicatedEntry {
        let anchor = format!("m{offset}");
        ReplicatedEntry {
            position: Position { offset, anchor },
            at: Timestamp(1),
            events,
            deferral: None,
            aside: None,
            restored: false,
            key_free_at: None,
        }
    }

    #[tokio::test]
    async fn deferred_submission_is_stored_until_it_is_released_or_judged() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let deferred = |offset, n| ReplicatedEntry {
            deferral: Some(DeferralChange::Deferred {
                submission: nth_submission_id(n),
                note: vec![u8::try_from(n).expect("small")],
            }),
            ..entry(offset, vec![submission_accepted_event(n)])
        };
        let ids = |store: &Store| {
            let all = store.deferred_submissions().expect("it reads");
            all.into_iter().map(|(id, _)| id).collect::<Vec<_>>()
        };
        let entries = vec![
            deferred(0, 1),
            deferred(1, 2),
            deferred(2, 3),
            entry(3, vec![submission_accepted_event(4)]),
        ];
        store
            .apply_replicated_entries(entries)
            .await
            .expect("it folds");
        store.close();
        let store = open(dir.path());
        assert_eq!(ids(&store), [1, 2, 3].map(nth_submission_id));
        assert_eq!(store.deferred_submissions().expect("it reads")[2].1, [3]);
        let released = ReplicatedEntry {
            deferral: Some(DeferralChange::Released(vec![
                nth_submission_id(2),
                nth_submission_id(4),
                nth_submission_id(9),
            ])),
            ..entry(4, Vec::new())
        };
        let verdict = entry(5, vec![judged_event(3, Verdict::Ac)]);
        // A deferral that arrives after the submission got its job is ignored.
        let late = vec![released, verdict, deferred(6, 2), deferred(7, 4)];
        store
            .apply_replicated_entries(late)
            .await
            .expect("it folds");
        assert_eq!(ids(&store), [nth_submission_id(1)]);
    }
}
