//! State that lets a follower of the log resume after a restart: its cursor, and notes that
//! accompany events.

use judging::ids::SubmissionId;

use super::reads::read;
use super::records::AppliedRecord;
use super::requests::Replication;
use super::tables::Table;
use super::{Store, StoreError, keys};
use crate::event_log::LogError;

impl Store {
    /// Returns the last sequence number that a follower has processed, or `None` for a new
    /// follower. Snapshots include cursors, so a follower that runs on every gateway should include
    /// the gateway's name in its own.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn cursor(&self, follower: &str) -> Result<Option<u64>, StoreError> {
        let key = follower.as_bytes();
        let row = self
            .shared
            .with(|db| read::<AppliedRecord>(db, Table::Cursors, key));
        Ok(row?.map(|row| row.seq))
    }

    /// Records that a follower has processed all events up to `seq`.
    ///
    /// # Errors
    /// [`LogError`] if the write fails. The follower then repeats some work after a restart.
    pub async fn move_cursor(&self, follower: &str, seq: u64) -> Result<(), LogError> {
        let moved = Replication::Cursor(follower.to_owned(), seq);
        self.replication(moved, 0, |_| {}).await.map(drop)
    }

    /// The [note](super::Aside::Note) that came with a submission's verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn note(&self, id: SubmissionId) -> Result<Option<Vec<u8>>, StoreError> {
        let note = self
            .shared
            .with(|db| db.get(Table::Notes, &keys::submission(id)));
        Ok(note?.map(|note| note.to_vec()))
    }
}
