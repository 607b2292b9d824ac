//! Removes rows that are no longer needed and that retention does not reach by itself: obsolete
//! records, the markers of amendments, and repetitions.

use judging::amendments::REJUDGING_HEAD_KEY_PREFIX;
use judging::ids::{SubmissionId, Timestamp};
use judging::records::{REJUDGING, WITHDRAWN};

use crate::amendments::marker;
use crate::database::tables::Table;
use crate::records::record_sets;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{AmendmentRecord, SubmissionRecord};
use crate::writer::fold::Batch;
use crate::{Store, StoreError};

/// Repetitions per read.
const CHUNK: usize = 256;

impl Batch<'_> {
    /// Removes a record and leaves no deletion row. A replayed write brings it back, so this is
    /// only for records that are harmless then.
    pub(crate) fn purge_record(
        &mut self,
        kind: &str,
        key: &str,
        revision: u64,
    ) -> Result<(), StoreError> {
        if !record_sets::remove_if(self, kind, key, |known| known.revision == revision)? {
            return Ok(());
        }
        metrics::counter!("gavel_records_purged_total").increment(1);
        self.note_effect(&keys::record(kind, key));
        if let (REJUDGING, Some(id)) = (kind, key.strip_prefix(REJUDGING_HEAD_KEY_PREFIX)) {
            self.remove(Table::Meta, marker(id));
        }
        Ok(())
    }

    /// Notes that a submission was discarded now, because it repeated an idempotency key.
    pub(crate) fn put_repetition(&mut self, key: &[u8]) {
        let time = self.now.0.to_be_bytes().to_vec();
        self.writes.insert(Table::Repetitions.key(key), Some(time));
    }

    /// Removes what only said something about a submission that is being deleted.
    pub(crate) fn purge_dependents(
        &mut self,
        id: SubmissionId,
        record: &SubmissionRecord,
    ) -> Result<(), StoreError> {
        if record.problem.is_empty() {
            return record_sets::remove_if(self, WITHDRAWN, &id.to_string(), |_| true).map(drop);
        }
        for row in self
            .database
            .prefix(Table::Amendments, &keys::submission(id))
        {
            let row = decode_among::<AmendmentRecord>("amendments", &row?.1);
            // The marker of a rejudging goes with its head.
            if let Some(Ok(amendment)) = row.map(|row| row.amendment())
                && let head = keys::record(
                    REJUDGING,
                    &[REJUDGING_HEAD_KEY_PREFIX, &amendment.id].concat(),
                )
                && !self.has(Table::Records, &head)?
            {
                self.remove(Table::Meta, marker(&amendment.id));
            }
        }
        Ok(())
    }
}

impl Store {
    /// Returns the next [repetitions](Store::is_duplicate_or_deleted) after an id, each with the
    /// time at which it was noted. A row of version 1 has no time.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn duplicates_and_deletions_after(
        &self,
        after: Option<SubmissionId>,
    ) -> Result<Vec<(SubmissionId, Option<Timestamp>)>, StoreError> {
        let from = after.map_or_else(Vec::new, |id| [keys::submission(id), vec![0]].concat());
        self.shared.with(|db| {
            let mut found = Vec::new();
            for row in db.from(Table::Repetitions, &from).take(CHUNK) {
                let (key, value) = row?;
                let millis = value.first_chunk().copied().map(i64::from_be_bytes);
                found.extend(keys::last_id(&key).map(|id| (id, millis.map(Timestamp))));
            }
            Ok(found)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use judging::events::Event;
    use judging::verdicts::Verdict;

    use super::*;
    use crate::Removal;
    use crate::event_log::EventLog;
    use crate::records::Records;
    use crate::samples::{judged_event, nth_submission_id, submission};
    use crate::tests::temporary;

    #[tokio::test]
    async fn withdrawals_are_purged_with_their_run_and_repetitions_by_age() {
        let (_dir, store) = temporary();
        let run = |n| {
            let mut one = submission(n, "user");
            (one.problem, one.idempotency_key) = ("".into(), Some("same".to_owned()));
            Event::SubmissionAccepted(Box::new(one))
        };
        store
            .event_log()
            .append(vec![run(1), run(2), judged_event(1, Verdict::Ac)])
            .await
            .unwrap();
        let records = Records::new(&store, store.clone());
        records
            .set(
                &judging::records::RecordType::new(WITHDRAWN, "{id}").key([&nth_submission_id(1)]),
                &true,
            )
            .await
            .unwrap();
        assert_eq!(store.delete_before(Timestamp(i64::MAX), 1).await, 1);
        assert_eq!(store.records(None).unwrap(), []);
        let noted = store.duplicates_and_deletions_after(None).unwrap();
        assert_matches!(noted[..], [(repeated, Some(_))] if repeated == nth_submission_id(2));
        store
            .expire(vec![Removal::Repetition(nth_submission_id(2))])
            .await;
        assert!(!store.is_duplicate_or_deleted(nth_submission_id(2)).unwrap());
    }
}
