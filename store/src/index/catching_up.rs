//! Indexes the events that the index lacks, as after an upgrade, a restore or a recovery.

use judging::ids::{JudgementId, SubmissionId, Timestamp};
use uuid::Uuid;

use super::{IndexedRecord, judgement_in};
use crate::StoreError;
use crate::database::tables::Table;
use crate::database::{Database, applied};
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{AmendmentRecord, AppliedRecord, EventBody, EventEntry, EventRecord};
use crate::writer::fold::Batch;

/// Acceptances and verdicts per commit. An interrupted start continues after the last commit.
const CHUNK: usize = 1024;

/// Brings the index up to date with the log. The database must not be in use.
pub(crate) fn catch_up(database: &Database) -> Result<(), StoreError> {
    let indexed = IndexedRecord::read(database)?.seq;
    let end = applied(database)?;
    let listed = database.get(Table::Meta, keys::INDEXED_VERDICTS)?;
    let listed = listed.and_then(|row| decode_among::<AppliedRecord>("meta", &row));
    let mut reached = listed.map_or(0, |record| record.seq.min(indexed));
    if reached < end {
        tracing::info!("indexing the stored submissions; this is done once");
    }
    while reached < end {
        let mut batch = Batch::new(database, end, Timestamp(0));
        let mut count = 0;
        for row in database.from(Table::Events, &keys::event(reached + 1)) {
            let (key, value) = row?;
            let record = decode_among::<EventRecord>("events", &value);
            let Some((last, record)) = keys::last_u64(&key).zip(record) else {
                continue;
            };
            for (seq, entry) in record.entries(last).filter(|(seq, _)| *seq > reached) {
                // A verdict can be indexed twice, but an acceptance would be counted twice.
                if seq > indexed || !matches!(entry.event, EventBody::Accepted) {
                    count += usize::from(index(&mut batch, seq, &entry)?);
                }
            }
            if count >= CHUNK {
                batch.seq = last;
                break;
            }
        }
        batch.write_index()?;
        reached = batch.seq;
        if reached < indexed {
            batch.writes.remove(&Table::Meta.key(keys::INDEXED));
        }
        database.commit(batch.writes)?;
        database.sync()?;
    }
    Ok(())
}

/// Returns false for an event that does not concern the index.
fn index(batch: &mut Batch<'_>, seq: u64, entry: &EventEntry) -> Result<bool, StoreError> {
    let submission = SubmissionId(Uuid::from_bytes(entry.submission));
    let key = |generation| {
        keys::judgement(JudgementId {
            submission,
            generation,
        })
    };
    match entry.event {
        EventBody::Accepted => {
            if let Some(record) = batch.indexed_submission(submission)? {
                batch.index.accepted(&record);
            }
        }
        EventBody::Judged { generation: 1 } => {
            if let Some(body) = judgement_in(batch.value(Table::Judgements, &key(1))?.as_deref()) {
                batch.index_verdict(submission, &body)?;
            }
        }
        EventBody::Judged { generation } => {
            let row = batch.value(Table::Amendments, &key(generation))?;
            let row = row.and_then(|row| decode_among::<AmendmentRecord>("amendments", &row));
            if let Some(Ok(amendment)) = row.map(|row| row.amendment()) {
                batch.index_amendment(&amendment, seq)?;
            }
        }
        _ => return Ok(false),
    }
    Ok(true)
}
