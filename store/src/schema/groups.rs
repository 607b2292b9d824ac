//! Packs the consecutive events and the queued judgements of one group commit into shared rows.
//! sled copies a leaf for every row it inserts, so separate rows would account for most of the cost
//! of accepting a submission and half the cost of replaying.
//!
//! **Invariants**: the sequence numbers in a row are consecutive and the rows of a table do not
//! overlap, so each number can only be in one row. Values stay near 4 kB.

use judging::ids::{JudgementId, SubmissionId};

use crate::StoreError;
use crate::database::tables::{ROW_BYTES, Table};
use crate::schema::keys;
use crate::schema::layouts::{
    EventBody, EventEntry, EventRecord, GroupedEvent, PendingRecord, QueuedEntry, QueuedRecord,
    SubmissionRecord, begun,
};
use crate::writer::fold::Batch;

/// Number of events that fit into a row.
const ROW_EVENTS: usize = ROW_BYTES / 24;

impl Batch<'_> {
    /// Buffers an acceptance or verdict event with the current sequence number.
    pub(crate) fn grouped_event(&mut self, submission: SubmissionId, event: EventBody) {
        self.grouped_events.push(EventEntry {
            at: self.now.0,
            submission: *submission.0.as_bytes(),
            event,
        });
    }

    /// Writes the buffered events. The newest has the sequence number `last`.
    pub(crate) fn write_grouped_events(&mut self, last: u64) -> Result<(), StoreError> {
        let grouped_events = std::mem::take(&mut self.grouped_events);
        let mut seq = last.saturating_sub(grouped_events.len() as u64);
        for row in grouped_events.chunks(ROW_EVENTS) {
            let Some((entry, before)) = row.split_last() else {
                continue;
            };
            seq += row.len() as u64;
            let before = before.iter().map(|grouped_event| GroupedEvent {
                submission: grouped_event.submission,
                earlier: entry.at.saturating_sub(grouped_event.at),
                generation: match grouped_event.event {
                    EventBody::Judged { generation } => Some(generation),
                    _ => None,
                },
            });
            let record = EventRecord {
                entry: entry.clone(),
                before: before.collect(),
            };
            self.put(Table::Events, keys::event(seq), &record)?;
        }
        Ok(())
    }

    /// Writes the judgements that this batch has queued.
    pub(crate) fn write_queued(&mut self) -> Result<(), StoreError> {
        let mut entries = Vec::with_capacity(self.queued.len());
        let mut bytes = 0;
        for entry in std::mem::take(&mut self.queued) {
            let size = 32 + entry.tenant.len() + entry.user.len();
            if bytes + size > ROW_BYTES && !entries.is_empty() {
                self.put_queued(std::mem::take(&mut entries))?;
                bytes = 0;
            }
            bytes += size;
            entries.push(entry);
        }
        self.put_queued(entries)
    }

    fn put_queued(&mut self, entries: Vec<QueuedEntry>) -> Result<(), StoreError> {
        match entries.first() {
            Some(first) => {
                let key = keys::event(first.seq);
                self.put(Table::Queued, key, &QueuedRecord { entries })
            }
            None => Ok(()),
        }
    }

    /// Whether a judgement is queued and has not started.
    pub(crate) fn is_queued(&self, judgement: JudgementId) -> Result<bool, StoreError> {
        Ok(self.open_queued(judgement).is_some() || self.stored_queued(judgement)?.is_some())
    }

    /// Removes a judgement from the queued ones. Returns `None` if it is not queued.
    pub(crate) fn take_queued(
        &mut self,
        judgement: JudgementId,
    ) -> Result<Option<PendingRecord>, StoreError> {
        if let Some(at) = self.open_queued(judgement) {
            return Ok(Some(begun(self.queued.remove(at))));
        }
        let Some(mut row) = self.stored_queued(judgement)? else {
            return Ok(None);
        };
        let entry = row.record.entries.remove(row.at);
        if row.record.entries.is_empty() {
            self.remove(Table::Queued, row.key);
        } else {
            self.put(Table::Queued, row.key, &row.record)?;
        }
        Ok(Some(begun(entry)))
    }

    fn open_queued(&self, judgement: JudgementId) -> Option<usize> {
        let id = judgement.submission.0.as_bytes();
        let mut open = self.queued.iter();
        open.position(|entry| entry.submission == *id && judgement.generation == FIRST)
    }

    fn stored_queued(&self, judgement: JudgementId) -> Result<Option<QueuedRow>, StoreError> {
        let id = judgement.submission;
        if judgement.generation != FIRST {
            return Ok(None);
        }
        let stored = self.read::<SubmissionRecord>(Table::Submissions, &keys::submission(id));
        match readable(stored, "submissions")? {
            Some(submission) => self.queued_row(id, submission.seq),
            None => Ok(None),
        }
    }

    /// Finds the row of a queued submission that was accepted with this sequence number.
    pub(crate) fn queued_row(
        &self,
        id: SubmissionId,
        seq: u64,
    ) -> Result<Option<QueuedRow>, StoreError> {
        let mut rows = self.database.up_to(Table::Queued, &keys::event(seq));
        let Some((key, _)) = rows.next_back().transpose()? else {
            return Ok(None);
        };
        let stored = self.read::<QueuedRecord>(Table::Queued, &key);
        Ok(readable(stored, "owed")?.and_then(|record| {
            let mut entries = record.entries.iter();
            let at = entries.position(|entry| entry.submission == *id.0.as_bytes())?;
            Some(QueuedRow { key, record, at })
        }))
    }
}

/// The generation of a first judgement.
const FIRST: u32 = 1;

/// A row of queued judgements and the index of the requested one.
pub(crate) struct QueuedRow {
    key: Vec<u8>,
    record: QueuedRecord,
    at: usize,
}

/// Logs and skips a record that cannot be decoded, so that it does not crash the store thread
/// repeatedly.
fn readable<R>(
    found: Result<Option<R>, StoreError>,
    table: &'static str,
) -> Result<Option<R>, StoreError> {
    match found {
        Err(StoreError::Codec(error)) => {
            tracing::error!(table, %error, "a record cannot be read; its judgements are not queued");
            Ok(None)
        }
        found => found,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use judging::events::Event;
    use judging::ids::Timestamp;
    use judging::verdicts::Verdict;

    use super::*;
    use crate::database::Database;
    use crate::database::tables::Writes;
    use crate::samples::{
        judged_event, judging_started_event, nth_submission_id, submission_accepted_event,
    };
    use crate::schema::codec::encode;
    use crate::schema::layouts::PendingRecord;

    fn database(dir: &Path) -> Database {
        Database::open(&dir.join("store"), 1 << 20).expect("it opens")
    }

    fn commit(database: &Database, seq: u64, events: &[Event]) -> u64 {
        let mut batch = Batch::new(database, seq, Timestamp(7));
        for event in events {
            batch.apply(event.clone()).expect("it folds");
        }
        batch.seal().expect("it seals");
        let seq = batch.seq;
        database.commit(batch.writes).expect("it commits");
        seq
    }

    /// Sequence numbers of the rows of a table.
    fn rows(database: &Database, table: Table) -> Vec<u64> {
        let keys = database
            .prefix(table, &[])
            .map(|row| row.expect("it reads"));
        keys.filter_map(|(key, _)| keys::last_u64(&key)).collect()
    }

    #[test]
    fn group_commit_writes_one_event_row_and_one_queue_row() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        let seq = commit(
            &database,
            0,
            &(1..=5).map(submission_accepted_event).collect::<Vec<_>>(),
        );
        assert_eq!(rows(&database, Table::Events), [5]);
        assert_eq!(rows(&database, Table::Queued), [1]);
        // A progress event between acceptances ends a row.
        let mixed = [
            submission_accepted_event(6),
            judging_started_event(2, 1),
            submission_accepted_event(7),
            submission_accepted_event(8),
        ];
        let seq = commit(&database, seq, &mixed);
        assert_eq!(seq, 9);
        assert_eq!(rows(&database, Table::Events), [5, 6, 7, 9]);
        assert_eq!(rows(&database, Table::Queued), [1, 6]);
        // A verdict does not.
        let grouped_events = [
            submission_accepted_event(9),
            judged_event(9, Verdict::Ac),
            judged_event(7, Verdict::Wa),
        ];
        assert_eq!(commit(&database, seq, &grouped_events), 12);
        assert_eq!(rows(&database, Table::Events), [5, 6, 7, 9, 12]);
    }

    #[test]
    fn queue_row_is_removed_when_its_last_submission_starts_or_ends() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        let mut seq = commit(
            &database,
            0,
            &[
                submission_accepted_event(1),
                submission_accepted_event(2),
                submission_accepted_event(3),
            ],
        );
        let is_queued = |n| {
            let batch = Batch::new(&database, 0, Timestamp(7));
            let judgement = JudgementId {
                submission: nth_submission_id(n),
                generation: 1,
            };
            batch.is_queued(judgement).expect("it reads")
        };
        seq = commit(
            &database,
            seq,
            &[judging_started_event(2, 1), judged_event(1, Verdict::Ac)],
        );
        assert_eq!([1, 2, 3].map(is_queued), [false, false, true]);
        assert_eq!(rows(&database, Table::Queued), [1]);
        commit(
            &database,
            seq,
            &[judging_started_event(3, 1), judged_event(2, Verdict::Ac)],
        );
        assert_eq!([1, 2, 3].map(is_queued), [false; 3]);
        assert!(rows(&database, Table::Queued).is_empty());
        assert_eq!(database.prefix(Table::Pending, &[]).count(), 1);
        // A submission accepted and started in the same commit never gets a queue row.
        commit(
            &database,
            8,
            &[submission_accepted_event(9), judging_started_event(9, 1)],
        );
        assert!(rows(&database, Table::Queued).is_empty());
    }

    #[test]
    fn submission_queued_by_an_older_version_can_be_judged() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        let seq = commit(&database, 0, &[submission_accepted_event(1)]);
        let pending = PendingRecord {
            attempts: 0,
            priority: 1,
            tenant: "tenant".to_owned(),
            user: "user".to_owned(),
            seq: 1,
        };
        let judgement = JudgementId {
            submission: nth_submission_id(1),
            generation: 1,
        };
        let mut writes = Writes::new();
        writes.insert(Table::Queued.key(&keys::event(1)), None);
        let key = Table::Pending.key(&keys::judgement(judgement));
        writes.insert(key, Some(encode(&pending).expect("it encodes")));
        database.commit(writes).expect("it commits");
        let seq = commit(
            &database,
            seq,
            &[judging_started_event(1, 1), judged_event(1, Verdict::Ac)],
        );
        assert_eq!(seq, 3);
        assert_eq!(database.prefix(Table::Pending, &[]).count(), 0);
    }

    #[test]
    fn large_group_commit_is_split_into_rows_under_4_kib() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        commit(
            &database,
            0,
            &(1..=450).map(submission_accepted_event).collect::<Vec<_>>(),
        );
        for table in [Table::Events, Table::Queued, Table::Arrivals] {
            let rows = database
                .prefix(table, &[])
                .map(|row| row.expect("it reads"));
            let sizes: Vec<usize> = rows.map(|(_, value)| value.len()).collect();
            assert!(
                sizes.len() > 2 && sizes.iter().all(|size| *size < 4096),
                "{table:?}: {sizes:?}"
            );
        }
    }
}
