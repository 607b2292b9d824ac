//! Tracks whether the database's files may hold text that was erased or withdrawn. A deleted row
//! stays in sled's log and in the redo files until a compaction replaces them.
//!
//! **Invariant**: the commit that deletes such text also notes it. Only a compaction that has begun
//! after that commit removes the note.

use bincode::{Decode, Encode};
use judging::ids::Timestamp;
use judging::records::ERASURE;

use crate::database::Database;
use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::schema::codec::{Record, decode_among, encode};
use crate::writer::fold::Batch;
use crate::writer::requests::CleanupStep;
use crate::{Store, StoreError};

const DAY_MS: i64 = 86_400_000;
/// The time within which erased text leaves the files.
pub const ERASED_TEXT_DEADLINE_MS: i64 = 30 * DAY_MS;
/// The age at which it causes a compaction. The rest of the deadline is for retries.
const DUE_MS: i64 = 25 * DAY_MS;
/// The longest time for which a gateway keeps copies of its commits. They may contain erased text,
/// so they must be gone before the compaction is due.
pub const MAX_KEPT_COMMIT_MS: i64 = 21 * DAY_MS;

/// The key of the note in [`Table::Cursors`].
const KEY: &[u8] = b"erased-text";

/// `cursors/erased-text`: the deletions whose text may be in the files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct ErasedTextRecord {
    /// The time of the first one, in Unix milliseconds.
    first_at: i64,
    /// The time of the last one.
    last_at: i64,
    /// Their number, which tells two within one millisecond apart.
    count: u64,
}

impl Record for ErasedTextRecord {
    const VERSION: u8 = 1;
}

impl ErasedTextRecord {
    fn read(database: &Database) -> Result<Option<Self>, StoreError> {
        let row = database.get(Table::Cursors, KEY)?;
        Ok(row.and_then(|row| decode_among("cursors", &row)))
    }
}

impl Batch<'_> {
    /// Notes that this commit deletes text that must leave the files.
    pub(crate) fn note_erased_text(&mut self) -> Result<(), StoreError> {
        let now = self.now.0;
        let row = self.value(Table::Cursors, KEY)?;
        let known = row.and_then(|row| decode_among::<ErasedTextRecord>("cursors", &row));
        let record = ErasedTextRecord {
            first_at: known.map_or(now, |known| known.first_at.min(now)),
            last_at: now,
            count: known.map_or(1, |known| known.count + 1),
        };
        self.put(Table::Cursors, KEY.to_vec(), &record)
    }
}

/// What a compaction knows about erased text when it begins.
pub(crate) struct ErasedTextAtStart {
    now: Timestamp,
    noted: Option<ErasedTextRecord>,
    oldest_commit: Option<Timestamp>,
}

impl ErasedTextAtStart {
    pub(crate) fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            now: store.clock().now(),
            noted: store.shared.with(ErasedTextRecord::read)?,
            oldest_commit: store.retained_commits()?.first().map(|(_, at)| *at),
        })
    }

    /// Returns the prefixed key and the value that the note must have in the complete copy.
    pub(crate) fn row_in(&self, copy: &Database) -> Result<(Vec<u8>, Option<Vec<u8>>), StoreError> {
        let left = ErasedTextRecord::read(copy)?.and_then(|current| self.left_of(current));
        let value = left.as_ref().map(encode).transpose()?;
        Ok((Table::Cursors.key(KEY), value))
    }

    /// Text is copied if it is deleted during the compaction, or if a kept commit has it.
    fn left_of(&self, current: ErasedTextRecord) -> Option<ErasedTextRecord> {
        let oldest_commit = self.oldest_commit.filter(|at| at.0 <= current.last_at);
        if self.noted == Some(current) && oldest_commit.is_none() {
            return None;
        }
        let now = self.now.0;
        // A hold keeps commits for longer, and must not cause a compaction in every pass.
        let earliest = now.saturating_sub(MAX_KEPT_COMMIT_MS);
        let copied_since = oldest_commit.map_or(now, |at| at.0.max(earliest));
        Some(ErasedTextRecord {
            first_at: current.first_at.max(copied_since).min(now),
            ..current
        })
    }
}

impl Store {
    /// Whether a compaction is needed to keep [`ERASED_TEXT_DEADLINE_MS`].
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_erased_text_due(&self) -> Result<bool, StoreError> {
        let noted = self.shared.with(ErasedTextRecord::read)?;
        let now = self.clock().now().0;
        // A time in the future is from a wrong clock, and says nothing about the age.
        let is_due =
            |noted: ErasedTextRecord| now.abs_diff(noted.first_at) >= DUE_MS.unsigned_abs();
        Ok(noted.is_some_and(is_due))
    }

    /// Notes the text of the stored erasures, if there are any.
    ///
    /// # Errors
    /// [`LogError`] when the store cannot be read or written.
    pub async fn note_text_of_stored_erasures(&self) -> Result<(), LogError> {
        let first = self.records_after(Some(ERASURE), None, 1);
        let first = first.map_err(|error| LogError::Failed(error.to_string()))?;
        if !first.is_empty() {
            self.apply_cleanup(vec![CleanupStep::NoteErasedText])
                .await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn noted(first_day: i64, last_day: i64, count: u64) -> ErasedTextRecord {
        ErasedTextRecord {
            first_at: first_day * DAY_MS,
            last_at: last_day * DAY_MS,
            count,
        }
    }

    /// The compaction begins on day 100, with deletions from the days 70 to 90.
    fn check(current: ErasedTextRecord, oldest_commit_day: Option<i64>, first_day: Option<i64>) {
        let start = ErasedTextAtStart {
            now: Timestamp(100 * DAY_MS),
            noted: Some(noted(70, 90, 2)),
            oldest_commit: oldest_commit_day.map(|day| Timestamp(day * DAY_MS)),
        };
        let left = start.left_of(current);
        assert_eq!(left.map(|left| left.first_at / DAY_MS), first_day);
    }

    #[test]
    fn a_compaction_leaves_a_note_for_the_text_that_it_may_have_copied() {
        let unchanged = noted(70, 90, 2);
        check(unchanged, None, None);
        check(unchanged, Some(99), None);
        check(unchanged, Some(85), Some(85));
        check(unchanged, Some(10), Some(79));
        check(noted(70, 100, 3), None, Some(100));
        check(noted(70, 100, 3), Some(99), Some(99));
    }
}
