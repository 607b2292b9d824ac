//! Finds the verdicts and amendments in the log without loading their reports.

use judging::ids::{JudgementId, SubmissionId, TenantId, Timestamp};
use uuid::Uuid;

use crate::codec::decode_among;
use crate::database::read;
use crate::layouts::{EventBody, EventRecord, SubmissionRecord};
use crate::tables::Table;
use crate::{Store, StoreError, keys};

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

impl Store {
    /// Returns the tenant of a submission, without reading its judgement.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn tenant_of(&self, id: SubmissionId) -> Result<Option<TenantId>, StoreError> {
        let record = self
            .shared
            .with(|db| read::<SubmissionRecord>(db, Table::Submissions, &keys::submission(id)))?;
        Ok(record.map(|it| TenantId(it.tenant)))
    }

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
                for (seq, entry) in record.entries(last).filter(|it| it.0 > since) {
                    if seq > newest || found.len() == limit {
                        return Ok(found);
                    }
                    if let EventBody::Judged { generation } = entry.event {
                        let submission = SubmissionId(Uuid::from_bytes(entry.submission));
                        found.push(LoggedVerdict {
                            seq,
                            at: Timestamp(entry.at),
                            judgement: JudgementId {
                                submission,
                                generation,
                            },
                        });
                    }
                }
            }
            Ok(found)
        })
    }
}
