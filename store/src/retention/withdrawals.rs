//! Runs that a client has deleted. A record hides such a run at once, the janitor deletes it, and
//! the record goes with it.

use judging::ids::SubmissionId;
use judging::records::WITHDRAWN;
use judging::submissions::Submission;

use crate::database::tables::Table;
use crate::records::record_sets;
use crate::writer::fold::Batch;
use crate::{Store, StoreError};

/// The key of a row in [`Table::Cursors`] that exists while the compiled program of such a run may
/// be cached. Its value is the id of the last one.
const CACHED_PROGRAMS: &[u8] = b"withdrawn-programs";

impl Batch<'_> {
    pub(crate) fn is_withdrawn(&self, submission: &Submission) -> Result<bool, StoreError> {
        if !submission.is_standalone_run() {
            return Ok(false);
        }
        Ok(record_sets::current(self, WITHDRAWN, &submission.id.to_string())?.is_some())
    }

    /// Notes that a withdrawn run is deleted, and its compiled program is not.
    pub(crate) fn note_withdrawn_program(&mut self, id: SubmissionId) {
        let key = Table::Cursors.key(CACHED_PROGRAMS);
        self.writes.insert(key, Some(id.0.as_bytes().to_vec()));
    }

    /// Removes that note, unless another run was deleted after `last`.
    pub(crate) fn forget_withdrawn_programs(
        &mut self,
        last: SubmissionId,
    ) -> Result<(), StoreError> {
        let noted = self.value(Table::Cursors, CACHED_PROGRAMS)?;
        if noted.is_some_and(|noted| noted == last.0.as_bytes()) {
            self.remove(Table::Cursors, CACHED_PROGRAMS.to_vec());
        }
        Ok(())
    }
}

impl Store {
    /// Returns the last withdrawn run, if the compiled program of any may still be cached.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn last_withdrawn_program(&self) -> Result<Option<SubmissionId>, StoreError> {
        let row = self
            .shared
            .with(|db| db.get(Table::Cursors, CACHED_PROGRAMS))?;
        Ok(row.and_then(|row| crate::schema::keys::first_id(&row)))
    }
}
