//! Deletes the artifacts of erased submissions and withdrawn runs. Unlike the queues of other
//! deletions, their list survives a crash, and says when they are gone.
//!
//! **Invariant**: the commit that drops the last reference lists the artifact. It stays listed
//! until it has neither a file nor an object, or has a new reference.

use std::time::Duration;

use judging::ids::ContentHash;

use super::Found;
use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::schema::keys;
use crate::writer::requests::CleanupStep;
use crate::{Store, StoreError};

/// Artifacts per step.
const BATCH_SIZE: usize = 256;
/// The longest time from the content of a large message to its event.
const EVENT_DELAY: Duration = Duration::from_secs(60);

impl Store {
    /// Whether [`Store::remove_erased_files`] has anything to do.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_erased_files(&self) -> Result<bool, StoreError> {
        Ok(!self.erased_files()?.is_empty())
    }

    /// Removes some files of erased submissions, and returns whether no file or object is left. A
    /// replica must have caught up, because an unread event may refer to the same content.
    ///
    /// # Errors
    /// [`LogError`] when the store cannot be read or written.
    pub async fn remove_erased_files(&self) -> Result<bool, LogError> {
        let failed = |error: StoreError| LogError::Failed(error.to_string());
        let mut hashes = self.erased_files().map_err(failed)?;
        if hashes.is_empty() {
            return Ok(true);
        }
        hashes.retain(|hash| !self.shared.kept.was_noted_within(hash, EVENT_DELAY));
        let names = hashes.iter().copied().map(Found::Artifact).collect();
        self.sweep_unprotected(names).await?;
        let mut done = Vec::new();
        for hash in hashes {
            let is_gone = !self.has_object_store() && !self.shared.artifacts.files.has(&hash);
            if is_gone || self.shared.refers_to(&hash).map_err(failed)? {
                done.push(hash);
            }
        }
        self.apply_cleanup(vec![CleanupStep::ForgetErasedFiles(done)])
            .await?;
        Ok(self.erased_files().map_err(failed)?.is_empty())
    }

    /// Deletes the objects of some erased artifacts whose files are gone. Blocks, and must not
    /// overlap with uploads.
    pub(super) fn delete_erased_objects(&self) -> Result<(), StoreError> {
        let artifacts = &self.shared.artifacts;
        let mut unused = Vec::new();
        for hash in self.erased_files()? {
            if !artifacts.files.has(&hash) && !self.shared.refers_to(&hash)? {
                unused.push(hash);
            }
        }
        if unused.is_empty() || !artifacts.may_remove() {
            return Ok(());
        }
        artifacts.remote.delete(&unused)?;
        for hash in &unused {
            artifacts.unused_objects.remove(hash);
        }
        let forgotten = self.apply_cleanup(vec![CleanupStep::ForgetErasedFiles(unused)]);
        let forgotten = tokio::runtime::Handle::current().block_on(forgotten);
        forgotten.map(drop).map_err(|_| StoreError::NotOpen)
    }

    fn erased_files(&self) -> Result<Vec<ContentHash>, StoreError> {
        self.shared.with(|db| {
            let mut hashes = Vec::new();
            for row in db
                .prefix(Table::Cursors, keys::ERASED_FILES)
                .take(BATCH_SIZE)
            {
                let (key, _) = row?;
                hashes.extend(key.last_chunk().copied().map(ContentHash));
            }
            Ok(hashes)
        })
    }
}
