//! State that lets a follower of the log resume after a restart: its cursor, and notes that
//! accompany events.

use judging::ids::SubmissionId;

use crate::database::tables::Table;
use crate::schema::codec::decode;
use crate::schema::keys;
use crate::schema::layouts::AppliedRecord;
use crate::{Store, StoreError};

impl Store {
    /// Returns the lowest position in the rows `replies/GATEWAY`, which only a store has that
    /// [`Migration::ReplyCursor`](crate::Migration::ReplyCursor) converts.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn reply_position_in_rows(&self) -> Result<Option<u64>, StoreError> {
        self.shared.with(|db| {
            let rows = db.prefix(Table::Cursors, b"replies/");
            let positions = rows.map(|row| Ok(decode::<AppliedRecord>(&row?.1)?.seq));
            let positions: Vec<u64> = positions.collect::<Result<_, StoreError>>()?;
            Ok(positions.into_iter().min())
        })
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
