//! Finds the submissions and outputs that may have expired.
//!
//! A cursor visits each submission once, when it is as old as the shortest retention period. What
//! is kept longer gets a row in the *expiry index*, which is ordered by kind, tenant and time. The
//! index contains no periods, so it stays valid when they change.
//!
//! **Invariant**: the cursor never passes a submission before it is deleted or indexed.

use std::ops::Range;

use judging::ids::{SubmissionId, Timestamp};
use judging::outputs::OutputCompleteness;

use crate::database::read;
use crate::database::tables::Table;
use crate::index::arrivals::oldest_first;
use crate::queries::heads::SubmissionHead;
use crate::schema::codec::{decode_among, encode};
use crate::schema::expiry_keys::{CleanupTarget, RetentionCategory, index_key};
use crate::schema::keys;
use crate::schema::layouts::{AppliedRecord, Body, RunEntry};
use crate::writer::fold::{Batch, rows};
use crate::{Store, StoreError};

/// Submissions per read. A repaired log or a wrong clock can put old submissions behind newer
/// ones, and this is how far the cursor looks for them.
const CHUNK: usize = 256;

/// The unread part of a range of the index.
#[derive(Debug)]
pub struct ExpiryIndexRange(Range<Vec<u8>>);

impl ExpiryIndexRange {
    /// Selects an owner's entries of one kind within a range of times.
    pub fn new(kind: RetentionCategory, owner: &str, times: Range<Timestamp>) -> Self {
        Self(index_key(kind, owner, times.start)..index_key(kind, owner, times.end))
    }
}

impl Store {
    /// Returns the sequence number of the last submission that the cursor has passed.
    pub fn expiry_cursor(&self, target: CleanupTarget) -> Result<u64, StoreError> {
        let key = target.cursor();
        let row = self
            .shared
            .with(|db| read::<AppliedRecord>(db, Table::Meta, &key))?;
        Ok(row.map_or(0, |row| row.seq))
    }

    /// Returns the next submissions of all tenants after a sequence number.
    pub fn submission_heads_after(&self, after: u64) -> Result<Vec<SubmissionHead>, StoreError> {
        self.heads_in(&keys::everybody(), after)
    }

    /// Returns the next submissions of a list. The result is empty only at its end.
    pub(crate) fn heads_in(
        &self,
        list: &[u8],
        after: u64,
    ) -> Result<Vec<SubmissionHead>, StoreError> {
        self.shared.with(|db| {
            let all =
                oldest_first(db, list, after).map(|id| crate::queries::heads::readable(db, id?));
            all.filter_map(Result::transpose)
                .filter(|head| !head.as_ref().is_ok_and(|head| head.seq <= after))
                .take(CHUNK)
                .collect()
        })
    }

    /// Returns the tenants that have rows of this kind in the index.
    pub fn tenants_in_expiry_index(
        &self,
        kind: RetentionCategory,
    ) -> Result<Vec<String>, StoreError> {
        self.shared.with(|db| {
            let mut owners = Vec::new();
            let mut from = vec![kind as u8];
            while let Some(row) = db.range(Table::Expiry, &from, &[kind as u8 + 1]).next() {
                let key = row?.0;
                let owner = key[1..].split(|byte| *byte == 0).next().unwrap_or_default();
                from = [&key[..1], owner, &[1]].concat();
                owners.push(String::from_utf8_lossy(owner).into_owned());
            }
            Ok(owners)
        })
    }

    /// Takes the next submissions from a range of the index. The result is empty only at its end.
    pub fn next_submissions_in_expiry_index(
        &self,
        range: &mut ExpiryIndexRange,
    ) -> Result<Vec<SubmissionHead>, StoreError> {
        let mut heads = Vec::new();
        if range.0.is_empty() {
            return Ok(heads);
        }
        self.shared.with(|db| {
            for row in db.range(Table::Expiry, &range.0.start, &range.0.end) {
                let key = row?.0;
                range.0.start = [&key[..], &[0]].concat();
                if let Some(id) = keys::last_id(&key) {
                    heads.extend(crate::queries::heads::readable(db, id)?);
                }
                if heads.len() == CHUNK {
                    break;
                }
            }
            Ok(heads)
        })
    }

    /// Counts the outputs of a submission that can expire before it.
    pub fn large_output_count(&self, id: SubmissionId) -> Result<usize, StoreError> {
        self.shared.with(|db| {
            let mut count = 0;
            for row in db.prefix(Table::Runs, &keys::submission(id)) {
                let entry = decode_among::<RunEntry>("runs", &row?.1);
                count += entry.map_or(0, |mut entry| take_outputs(&mut entry).len());
            }
            Ok(count)
        })
    }
}

/// Deletes the outputs of a submission that are stored as artifacts.
pub(crate) fn drop_outputs(batch: &mut Batch<'_>, id: SubmissionId) -> Result<(), StoreError> {
    for (key, value) in rows(batch, Table::Runs, &keys::submission(id))? {
        let Some(mut entry) = decode_among::<RunEntry>("runs", &value) else {
            continue;
        };
        let dropped = take_outputs(&mut entry);
        if !dropped.is_empty() {
            batch.release(&dropped)?;
            batch.writes.insert(key, Some(encode(&entry)?));
        }
    }
    Ok(())
}

fn take_outputs(entry: &mut RunEntry) -> Vec<Body> {
    let mut taken = Vec::new();
    for (name, body) in &mut entry.attachments {
        if let (Some((_, output)), Body::Artifact { .. }) =
            (OutputCompleteness::parse_attachment_name(name), &body)
        {
            *name = OutputCompleteness::Expired.attachment_name(output);
            taken.push(std::mem::replace(body, Body::Inline(Vec::new())));
        }
    }
    taken
}
