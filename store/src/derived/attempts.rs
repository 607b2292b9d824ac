//! Summarises the stored submissions of each user, so that their progress need not read each.
//!
//! A reader that has had to read several submissions has them summarised, so judging writes nothing
//! and an older store needs no migration.
//!
//! **Invariants**: a summary covers all of a user's submissions in a range of the log, and each of
//! them has its verdict. The ranges do not overlap. The commit that amends or deletes a submission
//! removes its summary.

mod groups;

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use judging::ids::{SubmissionId, TenantId, UserId};
use uuid::Uuid;

pub use self::groups::{AttemptGroup, AttemptResult, TimestampRange};
use super::state::State;
use super::{Derive, Section};
use crate::database::Database;
use crate::database::tables::{ROW_BYTES, Table};
use crate::queries::heads::readable;
use crate::schema::codec::{Record, decode_among};
use crate::schema::keys;
use crate::schema::layouts::ArrivalsRecord;
use crate::writer::fold::Batch;
use crate::writer::requests::Replication;
use crate::{Store, StoreError};

/// The most submissions in a summary. They are read again after a change of one of them.
const MAX_SUMMARISED: usize = 256;
/// Fewer submissions than this are not worth a write.
const MIN_SUMMARISED: usize = 8;

/// A user's submissions in a range of the log.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct AttemptSummary {
    /// The range begins behind this sequence number.
    after: u64,
    /// The sequence number of the last submission.
    through: u64,
    /// The id of that submission.
    last_id: [u8; 16],
    /// The number of submissions and runs, including those that are no attempts.
    submissions: usize,
    /// The attempts among them.
    pub attempts: Vec<AttemptGroup>,
}

impl Record for AttemptSummary {
    const VERSION: u8 = 1;
}

/// The stored submissions of a user.
#[derive(Debug, Default)]
pub struct UserAttempts {
    /// Oldest first. A submission that was read singly has a summary of its own.
    pub summaries: Vec<AttemptSummary>,
    /// The number of submissions that were read singly.
    pub single_reads: usize,
    /// Whether some were left out because of the limit.
    pub is_incomplete: bool,
}

/// Summaries that replace those which they overlap.
pub(crate) struct NewSummaries {
    /// The user's list.
    pub(super) list: Vec<u8>,
    /// The [`State::epoch`] before their submissions were read.
    epoch: u64,
    summaries: Vec<AttemptSummary>,
}

impl AttemptSummary {
    fn is_pending(&self) -> bool {
        let mut results = self.attempts.iter().map(|group| group.result);
        results.any(|result| result == AttemptResult::Pending)
    }

    /// Adds the summary that follows this one. Returns false if the two cannot share a row.
    fn append(&mut self, next: &Self) -> bool {
        let all = self.attempts.iter().chain(&next.attempts);
        let fits = all.map(AttemptGroup::max_bytes).sum::<usize>() <= ROW_BYTES
            && self.submissions + next.submissions <= MAX_SUMMARISED;
        if !fits || self.through != next.after {
            return false;
        }
        for group in &next.attempts {
            match self.attempts.iter_mut().find(|known| known.is_like(group)) {
                Some(known) => known.add(group),
                None => self.attempts.push(group.clone()),
            }
        }
        self.through = next.through;
        self.last_id = next.last_id;
        self.submissions += next.submissions;
        true
    }
}

impl Store {
    /// Returns the attempts among a user's stored submissions. It reads at most `limit` of them
    /// singly, and the next call continues behind those that have a verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn attempts_of(
        &self,
        tenant: &TenantId,
        user: &UserId,
        limit: usize,
    ) -> Result<UserAttempts, StoreError> {
        let list = keys::of_user(tenant.as_str(), user.as_str());
        let epoch = self.shared.with(State::read)?.epoch;
        let stored = self.shared.with(|db| stored_summaries(db, &list))?;
        let mut reader = ListReader::new(self, &list, 0, limit);
        for summary in stored.values() {
            reader.take(summary.clone())?;
        }
        reader.read_through(u64::MAX)?;
        if reader.judged_reads >= MIN_SUMMARISED && self.has_disk_space() {
            let mut summaries = joined(&reader.found.summaries);
            summaries.retain(|summary| stored.get(&summary.through) != Some(summary));
            let new = NewSummaries {
                list: list.clone(),
                epoch,
                summaries,
            };
            // The response does not wait. If this fails, the next reader repeats it.
            drop(self.replication(Replication::Derive(Derive::Summaries(new)), 0, |_| {}));
        }
        Ok(reader.found)
    }

    /// Returns each attempt of a user's summary by itself, as it is stored now.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn ungrouped_attempts(
        &self,
        tenant: &TenantId,
        user: &UserId,
        summary: &AttemptSummary,
    ) -> Result<Vec<AttemptGroup>, StoreError> {
        let list = keys::of_user(tenant.as_str(), user.as_str());
        let mut reader = ListReader::new(self, &list, summary.after, usize::MAX);
        reader.read_through(summary.through)?;
        let singles = reader.found.summaries.into_iter();
        Ok(singles.flat_map(|single| single.attempts).collect())
    }
}

/// Goes through a user's list in the order of the log.
struct ListReader<'a> {
    store: &'a Store,
    list: &'a [u8],
    /// The sequence number up to which `found` goes.
    reached: u64,
    limit: usize,
    /// The single reads that a summary would save.
    judged_reads: usize,
    found: UserAttempts,
}

impl<'a> ListReader<'a> {
    fn new(store: &'a Store, list: &'a [u8], after: u64, limit: usize) -> Self {
        Self {
            store,
            list,
            reached: after,
            limit,
            judged_reads: 0,
            found: UserAttempts::default(),
        }
    }

    /// Reads the submissions before a stored summary, and adds it.
    fn take(&mut self, mut summary: AttemptSummary) -> Result<(), StoreError> {
        // It may have replaced the previous one while the rows were being read.
        if summary.after < self.reached {
            return Ok(());
        }
        self.read_through(summary.after)?;
        if !self.found.is_incomplete {
            summary.after = self.reached;
        }
        self.reached = summary.through;
        self.found.summaries.push(summary);
        Ok(())
    }

    /// Reads the submissions up to a sequence number singly.
    fn read_through(&mut self, last: u64) -> Result<(), StoreError> {
        let store = self.store;
        let mut next = Some(self.reached + 1);
        while let Some(from) = next.filter(|from| *from <= last && !self.found.is_incomplete) {
            next = store.shared.with(|db| self.read_row(db, from, last))?;
        }
        Ok(())
    }

    /// Reads the row of the list that would have the number `from`. Returns where to go on.
    fn read_row(&mut self, db: &Database, from: u64, last: u64) -> Result<Option<u64>, StoreError> {
        let [from, end] = [from, u64::MAX].map(|seq| keys::in_list(self.list, seq));
        let Some((key, value)) = db.range(Table::Arrivals, &from, &end).next().transpose()? else {
            return Ok(None);
        };
        let row = decode_among::<ArrivalsRecord>("arrivals", &value);
        let ids = row.map(|row| row.ids).unwrap_or_default();
        let previous = self.found.summaries.last().map(|summary| summary.last_id);
        let known = ids.iter().position(|id| Some(*id) == previous);
        for id in ids
            .into_iter()
            .skip(known.map_or(0, |position| position + 1))
        {
            let head = readable(db, SubmissionId(Uuid::from_bytes(id)))?;
            let Some(head) = head.filter(|head| head.seq > self.reached) else {
                continue;
            };
            if head.seq > last {
                return Ok(None);
            }
            if self.found.single_reads == self.limit {
                self.found.is_incomplete = true;
                return Ok(None);
            }
            let single = AttemptSummary {
                after: std::mem::replace(&mut self.reached, head.seq),
                through: head.seq,
                last_id: id,
                submissions: 1,
                attempts: Vec::from_iter(AttemptGroup::from_submission(
                    &head.submission,
                    head.result,
                )),
            };
            self.found.single_reads += 1;
            self.judged_reads += usize::from(!single.is_pending());
            self.found.summaries.push(single);
        }
        Ok(keys::last_u64(&key).map(|newest| newest + 1))
    }
}

/// Joins neighbours into as few rows as possible, and leaves out submissions without a verdict.
fn joined(summaries: &[AttemptSummary]) -> Vec<AttemptSummary> {
    let mut rows: Vec<AttemptSummary> = Vec::new();
    for summary in summaries.iter().filter(|summary| !summary.is_pending()) {
        if !rows.last_mut().is_some_and(|last| last.append(summary)) {
            rows.push(summary.clone());
        }
    }
    rows
}

fn row_key(list: &[u8], through: u64) -> Vec<u8> {
    Section::Attempts.key(&[&keys::in_list(list, through)])
}

/// Returns a user's summaries by the end of their ranges.
fn stored_summaries(
    database: &Database,
    list: &[u8],
) -> Result<BTreeMap<u64, AttemptSummary>, StoreError> {
    let mut summaries = BTreeMap::new();
    for row in database.prefix(Table::Derived, &Section::Attempts.key(&[list])) {
        let summary = decode_among::<AttemptSummary>("derived", &row?.1);
        summaries.extend(summary.map(|summary| (summary.through, summary)));
    }
    Ok(summaries)
}

impl Batch<'_> {
    /// Removes the summaries of changed submissions, and refuses those that are being read now.
    pub(super) fn remove_summaries(
        &mut self,
        state: &mut State,
        changed: &[(Vec<u8>, u64)],
    ) -> Result<(), StoreError> {
        for (list, seq) in changed {
            self.remove_overlapping(list, seq.saturating_sub(1), *seq)?;
            state.epoch = state.epoch.wrapping_add(1);
        }
        Ok(())
    }

    pub(super) fn put_summaries(
        &mut self,
        state: &State,
        new: NewSummaries,
    ) -> Result<(), StoreError> {
        if new.epoch != state.epoch {
            return Ok(());
        }
        for summary in &new.summaries {
            self.remove_overlapping(&new.list, summary.after, summary.through)?;
        }
        for summary in &new.summaries {
            self.put(Table::Derived, row_key(&new.list, summary.through), summary)?;
        }
        Ok(())
    }

    fn remove_overlapping(
        &mut self,
        list: &[u8],
        after: u64,
        through: u64,
    ) -> Result<(), StoreError> {
        let [from, end] = [after + 1, u64::MAX].map(|seq| row_key(list, seq));
        let database = self.database;
        for row in database.range(Table::Derived, &from, &end) {
            let (key, value) = row?;
            let summary = decode_among::<AttemptSummary>("derived", &value);
            if summary.is_some_and(|summary| summary.after >= through) {
                break;
            }
            self.remove(Table::Derived, key);
        }
        Ok(())
    }
}
