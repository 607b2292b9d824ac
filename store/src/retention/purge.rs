//! Removes rows that are no longer needed and that retention does not reach by itself: obsolete
//! records, the markers of amendments, and repetitions. Each gateway does this in its own store.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use judging::amendments::HEAD;
use judging::ids::{SubmissionId, Timestamp};
use judging::records::{REJUDGING, RecordSet, WITHDRAWN};

use crate::amendments::marker;
use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::records::record_sets;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{AmendmentRecord, SubmissionRecord};
use crate::writer::fold::Batch;
use crate::writer::requests::{Purge, Replication};
use crate::{Store, StoreError};

/// Repetitions read per commit.
const CHUNK: usize = 256;

impl Batch<'_> {
    pub(crate) fn purge(&mut self, purge: Purge) -> Result<(), StoreError> {
        match purge {
            Purge::Records(sets) => {
                for set in sets {
                    if record_sets::remove_if(self, &set.kind, &set.key, |it| *it == set)?
                        && let (REJUDGING, Some(id)) = (&*set.kind, set.key.strip_prefix(HEAD))
                    {
                        self.remove(Table::Meta, marker(id));
                    }
                }
            }
            Purge::Commits(before) => self.purge_commits(before)?,
            Purge::Repetitions(keys) => {
                for key in keys {
                    match self.value(Table::Repetitions, &key)?.as_deref() {
                        Some([]) => self.put_repetition(&key),
                        _ => self.remove(Table::Repetitions, key),
                    }
                }
            }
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
            if let Some(Ok(amendment)) = row.map(|it| it.amendment())
                && let head = keys::record(REJUDGING, &[HEAD, &amendment.id].concat())
                && !self.has(Table::Records, &head)?
            {
                self.remove(Table::Meta, marker(&amendment.id));
            }
        }
        Ok(())
    }
}

impl Store {
    /// Removes records from this store and leaves no deletion row. A replayed write brings such a
    /// record back, so this is only for records that are harmless then.
    pub fn purge_records(&self, sets: Vec<RecordSet>) -> BoxFuture<'static, Result<(), LogError>> {
        let purged = self.replication(Replication::Purge(Purge::Records(sets)), 0, |_| {});
        purged.map(|purged| purged.map(drop)).boxed()
    }

    /// Forgets the [repetitions](Store::is_repetition) that were noted before this time.
    ///
    /// # Errors
    /// [`LogError`] when the store cannot be read or written.
    pub async fn purge_repetitions(&self, before: Timestamp) -> Result<(), LogError> {
        let mut from = Vec::new();
        loop {
            let rows = self
                .shared
                .with(|db| db.from(Table::Repetitions, &from).take(CHUNK).collect());
            let mut rows: Vec<_> = rows.map_err(|error| LogError::Failed(error.to_string()))?;
            let Some((last, _)) = rows.last() else {
                return Ok(());
            };
            from = [&last[..], &[0]].concat();
            rows.retain(|(_, time)| {
                time.first_chunk()
                    .is_none_or(|it| i64::from_be_bytes(*it) < before.0)
            });
            let due = Purge::Repetitions(rows.into_iter().map(|(key, _)| key).collect());
            self.replication(Replication::Purge(due), 0, |_| {}).await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use judging::events::Event;
    use judging::verdicts::Verdict;

    use super::*;
    use crate::event_log::EventLog;
    use crate::records::Records;
    use crate::samples::{id, judged, submission};
    use crate::tests::temporary;

    #[tokio::test]
    async fn a_withdrawal_goes_with_its_run_and_a_repetition_with_age() {
        let (_dir, store) = temporary();
        let run = |n| {
            let mut one = submission(n, "user");
            (one.problem, one.idempotency_key) = ("".into(), Some("same".to_owned()));
            Event::SubmissionAccepted(Box::new(one))
        };
        store
            .log()
            .append(vec![run(1), run(2), judged(1, Verdict::Ac)])
            .await
            .unwrap();
        let records = Records::new(&store, store.clone());
        records
            .set(
                &judging::records::RecordType::new(WITHDRAWN, "{id}").key([&id(1)]),
                &true,
            )
            .await
            .unwrap();
        assert_eq!(store.delete_before(Timestamp(i64::MAX), 1).await, 1);
        assert_eq!(store.records(None).unwrap(), []);
        for (before, is_kept) in [(0, true), (i64::MAX, false)] {
            store.purge_repetitions(Timestamp(before)).await.unwrap();
            assert_eq!(store.is_repetition(id(2)).unwrap(), is_kept);
        }
    }
}
