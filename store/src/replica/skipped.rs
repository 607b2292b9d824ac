//! Knows whether a replica was filled by a reader that skipped some kinds of messages.

use bincode::{Decode, Encode};

use super::position::PositionRecord;
use crate::database::tables::{Table, Writes};
use crate::database::{Database, read};
use crate::event_log::LogError;
use crate::schema::codec::Record;
use crate::schema::keys;
use crate::writer::requests::Replication;
use crate::{Store, StoreError};

/// The first reader that has applied records, amendments and commits.
const COMPLETE_READER: u32 = 3;

/// `meta/understood`, in a store that is not migrated: how far which reader has come.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct UnderstoodRecord {
    pub(crate) position: PositionRecord,
    pub(crate) reader: u32,
}

impl Record for UnderstoodRecord {
    const VERSION: u8 = 1;
}

/// Returns the writes that replace `meta/understood` with `meta/skipped-entries`, or with nothing.
pub(crate) fn mark(database: &Database) -> Result<Writes, StoreError> {
    let position = read::<PositionRecord>(database, Table::Meta, keys::POSITION)?;
    let understood = read::<UnderstoodRecord>(database, Table::Meta, keys::UNDERSTOOD)?;
    let complete = understood.filter(|row| row.reader >= COMPLETE_READER);
    let has_skipped = position.is_some() && position != complete.map(|row| row.position);
    Ok(Writes::from([
        (Table::Meta.key(keys::UNDERSTOOD), None),
        (
            Table::Meta.key(keys::SKIPPED_ENTRIES),
            has_skipped.then(Vec::new),
        ),
    ]))
}

impl Store {
    /// Whether the log has entries before this replica's position that it has not applied.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_skipped_entries(&self) -> Result<bool, StoreError> {
        let row = |db: &Database| db.get(Table::Meta, keys::SKIPPED_ENTRIES);
        Ok(self.shared.with(row)?.is_some())
    }

    /// Records that the skipped entries have now been applied.
    ///
    /// # Errors
    /// [`LogError`] when the store cannot be written.
    pub async fn mark_skipped_entries_as_applied(&self) -> Result<(), LogError> {
        self.change(Replication::Reread).await
    }
}
