//! Lists when each submission was received, in the order of the log.
//!
//! The times are not in order, because clocks differ and a submission can wait in a queue. So each
//! row also has the latest time up to its end, which tells a search where it can stop. The rows are
//! keyed like those of the index.

use std::ops::Range;

use bincode::{Decode, Encode};
use judging::ids::Timestamp;

use super::Section;
use super::state::State;
use crate::StoreError;
use crate::database::Database;
use crate::database::tables::Table;
use crate::schema::codec::{Record, decode, decode_among};
use crate::schema::keys;
use crate::schema::layouts::{EventBody, EventRecord, SubmissionRecord};
use crate::writer::fold::Batch;

/// The submissions in a full row.
const ROW_ENTRIES: usize = if cfg!(test) { 16 } else { 128 };
/// One step of building reads this many submissions, or this many rows of events.
const STEP_SUBMISSIONS: usize = if cfg!(test) { 7 } else { 256 };
const STEP_EVENT_ROWS: usize = 8 * STEP_SUBMISSIONS;

/// A sequence number with its time of receipt.
type Entry = (u64, i64);

#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(crate) struct TimesRecord {
    /// No submission in this row or an earlier one was received after this time.
    latest: i64,
    /// The entries, each as its distance from the one before.
    distances: Vec<Entry>,
}

impl Record for TimesRecord {
    const VERSION: u8 = 1;
}

impl TimesRecord {
    fn entries(&self) -> Vec<Entry> {
        let sums = self
            .distances
            .iter()
            .scan((0_u64, 0_i64), |sum, (seq, at)| {
                *sum = (sum.0.wrapping_add(*seq), sum.1.wrapping_add(*at));
                Some(*sum)
            });
        sums.collect()
    }
}

/// Returns the beginning of the keys of the rows, or `None` while they are being built.
pub(crate) fn list(database: &Database) -> Result<Option<Vec<u8>>, StoreError> {
    let is_built = State::read(database)?.has_times();
    Ok(is_built.then(|| Section::Times.key(&[])))
}

/// Returns the numbers in a row that were received within a range, or `None` if neither this row
/// nor an earlier one has any.
pub(crate) fn numbers_within(
    row: &[u8],
    received: &Range<Timestamp>,
) -> Result<Option<Vec<u64>>, StoreError> {
    let record = decode::<TimesRecord>(row)?;
    let entries = record.entries().into_iter();
    let within = entries.filter(|(_, at)| received.contains(&Timestamp(*at)));
    Ok((record.latest >= received.start.0).then(|| within.map(|(seq, _)| seq).collect()))
}

fn row_key(bound: u64) -> Vec<u8> {
    keys::in_list(&Section::Times.key(&[]), bound)
}

impl Batch<'_> {
    /// Adds the next stored submissions.
    pub(super) fn build_times(&mut self, state: &mut State) -> Result<(), StoreError> {
        let Some(reached) = state.times_through.take() else {
            return Ok(());
        };
        let mut entries = Vec::new();
        let rows = self.database.from(Table::Events, &keys::event(reached + 1));
        for (count, row) in rows.enumerate() {
            let (key, value) = row?;
            let record = decode_among::<EventRecord>("events", &value);
            let Some((last, record)) = keys::last_u64(&key).zip(record) else {
                continue;
            };
            for (seq, entry) in record.entries(last) {
                if seq > reached && entry.event == EventBody::Accepted {
                    let stored = self.value(Table::Submissions, &entry.submission)?;
                    let stored = stored.and_then(|row| decode_among("submissions", &row));
                    entries.extend(stored.map(|found: SubmissionRecord| (seq, found.received_at)));
                }
            }
            if entries.len() >= STEP_SUBMISSIONS || count >= STEP_EVENT_ROWS {
                state.times_through = Some(last);
                break;
            }
        }
        self.add_times(state, &entries)
    }

    /// Appends submissions that are newer than all listed ones.
    pub(super) fn add_times(&mut self, state: &mut State, new: &[Entry]) -> Result<(), StoreError> {
        if new.is_empty() {
            return Ok(());
        }
        let newest = self.read::<TimesRecord>(Table::Derived, &row_key(u64::MAX))?;
        let mut entries = newest.unwrap_or_default().entries();
        for &(seq, at) in new {
            entries.push((seq, at));
            state.latest_time = state.latest_time.max(at);
            if entries.len() >= ROW_ENTRIES {
                let full = std::mem::take(&mut entries);
                self.put_times(row_key(seq), state.latest_time, &full)?;
            }
        }
        self.put_times(row_key(u64::MAX), state.latest_time, &entries)
    }

    /// Removes submissions. It must precede the batch's other changes of the times.
    pub(super) fn remove_times(&mut self, deleted: &[u64]) -> Result<(), StoreError> {
        let end = [row_key(u64::MAX), vec![0]].concat();
        for &seq in deleted {
            let row = self
                .database
                .range(Table::Derived, &row_key(seq), &end)
                .next();
            let Some((key, _)) = row.transpose()? else {
                continue;
            };
            if let Some(record) = self.read::<TimesRecord>(Table::Derived, &key)? {
                let mut entries = record.entries();
                entries.retain(|(listed, _)| *listed != seq);
                self.put_times(key, record.latest, &entries)?;
            }
        }
        Ok(())
    }

    fn put_times(
        &mut self,
        key: Vec<u8>,
        latest: i64,
        entries: &[Entry],
    ) -> Result<(), StoreError> {
        if entries.is_empty() {
            self.remove(Table::Derived, key);
            return Ok(());
        }
        let previous = std::iter::once(&(0, 0)).chain(entries);
        let distances = previous
            .zip(entries)
            .map(|(before, (seq, at))| (seq.wrapping_sub(before.0), at.wrapping_sub(before.1)))
            .collect();
        self.put(Table::Derived, key, &TimesRecord { latest, distances })
    }
}
