//! Reads an artifact by its hash.

use std::io;

use judging::ids::ContentHash;

use crate::database::tables::Table;
use crate::{Shared, Store, StoreError};

impl Store {
    /// The content of an artifact, checked against its name; `None` when there is no such artifact.
    /// Blocks.
    ///
    /// # Errors
    /// [`StoreError::Artifact`] when it cannot be read, [`StoreError::ArtifactContent`] when it was
    /// changed on disk, and [`StoreError::ObjectStore`] during an outage.
    pub fn artifact(&self, hash: ContentHash) -> Result<Option<Vec<u8>>, StoreError> {
        let shared = &self.shared;
        if shared.artifacts.is_evicted(&hash)
            && !shared.kept.was_noted(&hash)
            && !shared.refers_to(&hash)?
        {
            return Ok(None);
        }
        match shared.artifacts.read(&hash) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(StoreError::Artifact { source, .. })
                if source.kind() == io::ErrorKind::NotFound =>
            {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}

impl Shared {
    pub(super) fn refers_to(&self, hash: &ContentHash) -> Result<bool, StoreError> {
        self.with(|db| Ok(db.get(Table::Artifacts, &hash.0)?.is_some()))
    }
}
