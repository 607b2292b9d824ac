//! Finds the verdicts and amendments in the log without loading their reports.

use judging::ids::{JudgementId, SubmissionId, Timestamp};
use uuid::Uuid;

use crate::database::tables::Table;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{EventBody, EventEntry, EventRecord};
use crate::{Store, StoreError};

/// The event that began a generation of a submission.
#[derive(Clone, Copy, Debug)]
pub struct LoggedVerdict {
    /// The sequence number of the event.
    pub seq: u64,
    /// When it was logged.
    pub at: Timestamp,
    /// The submission and the generation.
    pub judgement: JudgementId,
}

impl LoggedVerdict {
    pub(crate) fn of(seq: u64, entry: &EventEntry) -> Option<Self> {
        let EventBody::Judged { generation } = entry.event else {
            return None;
        };
        let submission = SubmissionId(Uuid::from_bytes(entry.submission));
        Some(Self {
            seq,
            at: Timestamp(entry.at),
            judgement: JudgementId {
                submission,
                generation,
            },
        })
    }
}

impl Store {
    /// Returns up to `limit` verdicts and amendments that follow the event `since`.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdicts_after(
        &self,
        since: u64,
        limit: usize,
    ) -> Result<Vec<LoggedVerdict>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|database| {
            let mut found = Vec::new();
            for row in database.from(Table::Events, &keys::event(since.saturating_add(1))) {
                let (key, value) = row?;
                let Some((last, record)) =
                    keys::last_u64(&key).zip(decode_among::<EventRecord>("events", &value))
                else {
                    continue;
                };
                for (seq, entry) in record.entries(last).filter(|entry| entry.0 > since) {
                    if seq > newest || found.len() == limit {
                        return Ok(found);
                    }
                    found.extend(LoggedVerdict::of(seq, &entry));
                }
            }
            Ok(found)
        })
    }
}
