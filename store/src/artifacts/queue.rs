//! A set of artifacts that wait for deletion, stored as empty files. It is not synced, because the
//! sweeps eventually find whatever it loses.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;

/// The directory of the queues and the upload cursor, in the data directory.
pub(super) const DIRECTORY: &str = "artifact-queues";

pub(super) struct Queue(PathBuf);

impl Queue {
    pub(super) fn at(data: &Path, name: &str) -> Self {
        Self(data.join(DIRECTORY).join(name))
    }

    pub(super) fn add(&self, hash: &ContentHash) {
        let create = || File::create(self.0.join(hash.to_string()));
        if let Err(error) = fs::create_dir_all(&self.0).and_then(|()| create()) {
            tracing::warn!(%error, %hash, "failed to queue a deletion; a later sweep will do it");
        }
    }

    /// An entry that cannot be removed is handled again, which is harmless.
    pub(super) fn remove(&self, hash: &ContentHash) {
        let _ = fs::remove_file(self.0.join(hash.to_string()));
    }

    pub(super) fn hashes(&self) -> impl Iterator<Item = ContentHash> + Send + use<> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
    }
}
