//! Deletes program outputs stored as artifacts earlier than their verdicts. Each submission is
//! visited once, in log order. If it has no verdict by then, its outputs are kept as long as its
//! verdict.

use judging::ids::Timestamp;
use judging::outputs::Kept;

use super::arrivals::oldest_first;
use super::codec::{decode_among, encode};
use super::fold::Batch;
use super::records::{AppliedRecord, Body, RunEntry, SubmissionRecord};
use super::retention::rows;
use super::tables::Table;
use super::{StoreError, keys};

/// The name of the cursor.
const FOLLOWER: &[u8] = b"outputs";
/// Submissions per call. This bounds how long the store thread is busy.
const BATCH_SIZE: usize = 50;

/// Expires outputs of submissions received before `before`, resuming at the cursor. Returns whether
/// there may be more.
pub(super) fn expire(batch: &mut Batch<'_>, before: Timestamp) -> Result<bool, StoreError> {
    let cursor = batch.value(Table::Cursors, FOLLOWER)?;
    let after = cursor
        .and_then(|it| decode_among::<AppliedRecord>("cursors", &it))
        .map_or(0, |it| it.seq);
    let mut done = 0;
    for id in oldest_first(batch.database, &keys::everybody(), after) {
        let key = keys::submission(id?);
        let record = batch
            .value(Table::Submissions, &key)?
            .and_then(|it| decode_among::<SubmissionRecord>("submissions", &it));
        let Some(record) = record.filter(|record| record.seq > after) else {
            continue;
        };
        // A timestamp in the future, caused by a wrong clock, must not block all later submissions.
        if done == BATCH_SIZE
            || (before.0..batch.now.0.saturating_add(3_600_000)).contains(&record.received_at)
        {
            break;
        }
        drop_outputs(batch, &key)?;
        batch.put(
            Table::Cursors,
            FOLLOWER.to_vec(),
            &AppliedRecord { seq: record.seq },
        )?;
        done += 1;
    }
    Ok(done == BATCH_SIZE)
}

fn drop_outputs(batch: &mut Batch<'_>, submission: &[u8]) -> Result<(), StoreError> {
    for (key, value) in rows(batch, Table::Runs, submission)? {
        let Some(mut entry) = decode_among::<RunEntry>("runs", &value) else {
            continue;
        };
        let mut dropped = Vec::new();
        for (name, body) in &mut entry.attachments {
            if let (Some((_, output)), Body::Artifact { .. }) = (Kept::of(name), &body) {
                *name = Kept::Expired.name(output);
                dropped.push(std::mem::replace(body, Body::Inline(Vec::new())));
            }
        }
        if !dropped.is_empty() {
            batch.release(&dropped)?;
            batch.writes.insert(key, Some(encode(&entry)?));
        }
    }
    Ok(())
}
