//! State that lets a follower of the log resume after a restart: its cursor, and notes that
//! accompany events.

use judging::ids::SubmissionId;

use crate::database::read;
use crate::database::tables::Table;
use crate::schema::keys;
use crate::schema::layouts::AppliedRecord;
use crate::{Store, StoreError};

impl Store {
    /// Returns the last sequence number that a follower of an older version has processed. This
    /// version keeps cursors in records, where every gateway finds them.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn legacy_follower_cursor(&self, follower: &str) -> Result<Option<u64>, StoreError> {
        let key = follower.as_bytes();
        let row = self
            .shared
            .with(|db| read::<AppliedRecord>(db, Table::Cursors, key));
        Ok(row?.map(|row| row.seq))
    }

    /// The [note](crate::UnsequencedData::Note) that came with a submission.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_note(&self, id: SubmissionId) -> Result<Option<Vec<u8>>, StoreError> {
        let note = self
            .shared
            .with(|db| db.get(Table::Notes, &keys::submission(id)));
        Ok(note?.map(|note| note.to_vec()))
    }
}
