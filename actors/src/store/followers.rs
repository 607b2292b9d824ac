//! What a follower of the log needs to go on after a restart: its cursor, and notes that came with events and are no part of them.

use judging::ids::SubmissionId;

use super::database::Table;
use super::reads::read;
use super::records::AppliedRecord;
use super::replica::Replication;
use super::{Store, StoreError, keys};
use crate::event_log::LogError;

impl Store {
    /// The sequence number up to which a follower is done; `None` for one that is new here. Snapshots carry cursors, so the name of a
    /// follower that each gateway has should contain the gateway's.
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

    /// Stores that a follower is done up to `seq`.
    ///
    /// # Errors
    /// [`LogError`]; then it does some of its work again after a restart.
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
