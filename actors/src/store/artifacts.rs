//! Artifacts: content over a few kilobytes, stored as content-addressed files next to the database.
//! A file is made durable before the transaction that refers to it.
//!
//! **Invariants**: a file's name is the hash of its content. Files are written atomically
//! (temporary file, fdatasync, rename, fsync of the directory). Only the store thread removes them,
//! after the transaction that drops the last reference.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use judging::ids::ContentHash;

use super::{Store, StoreError, damage};

impl Store {
    /// The content of an artifact, checked against its name; `None` when there is no such artifact.
    /// Blocks.
    ///
    /// # Errors
    /// [`StoreError::Artifact`] when it cannot be read, [`StoreError::ArtifactContent`] when it was
    /// changed on disk.
    pub fn artifact(&self, hash: ContentHash) -> Result<Option<Vec<u8>>, StoreError> {
        match self.shared.artifacts.read(&hash) {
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

const TEMPORARY: &str = "tmp-";

/// The directory of artifacts.
pub(super) struct Artifacts {
    dir: PathBuf,
    /// Removals are paused while this has other owners.
    pause: Arc<()>,
    /// Whether a damaged database that may refer to any artifact is in the data directory.
    is_protected: AtomicBool,
}

impl Artifacts {
    /// The artifacts of a data directory, which need not exist.
    pub(super) fn at(data: &Path) -> Self {
        Self {
            dir: data.join("artifacts"),
            pause: Arc::default(),
            is_protected: AtomicBool::new(false),
        }
    }

    /// The artifacts of a data directory. Creates their directory if it is missing.
    pub(super) fn create(data: &Path) -> Result<Self, StoreError> {
        let artifacts = Self::at(data);
        fs::create_dir_all(&artifacts.dir)
            .and_then(|()| File::open(&artifacts.dir)?.sync_all())
            .and_then(|()| File::open(data)?.sync_all())
            .map_err(|source| StoreError::Directory {
                path: artifacts.dir.clone(),
                source,
            })?;
        Ok(artifacts)
    }

    pub(super) fn directory(&self) -> &Path {
        &self.dir
    }

    /// Keeps all artifacts until the result is dropped. The janitor removes unused ones later.
    pub(super) fn pause_removals(&self) -> Arc<()> {
        Arc::clone(&self.pause)
    }

    /// Keeps all artifacts, until the next call, if a damaged database was moved aside.
    pub(super) fn protect_for_damaged_database(&self) {
        let aside = self.dir.parent().and_then(damage::moved_aside);
        let was_protected = self.is_protected.swap(aside.is_some(), Ordering::Relaxed);
        metrics::gauge!("gavel_store_cleanup_suspended").set(u8::from(aside.is_some()));
        if let Some(aside) = aside.filter(|_| !was_protected) {
            tracing::warn!(
                damaged = %aside.display(),
                "no stored file is deleted until you remove this damaged database"
            );
        }
    }

    pub(super) fn may_remove(&self) -> bool {
        Arc::strong_count(&self.pause) == 1 && !self.is_protected.load(Ordering::Relaxed)
    }

    fn path(&self, hash: &ContentHash) -> PathBuf {
        self.dir.join(hash.to_string())
    }

    /// Writes the artifacts and makes them durable.
    pub(super) fn write<'a>(
        &self,
        new: impl Iterator<Item = (&'a ContentHash, &'a Vec<u8>)>,
    ) -> Result<(), StoreError> {
        let mut any = false;
        for (hash, bytes) in new {
            any = true;
            let path = self.path(hash);
            self.write_one(&path, bytes)
                .map_err(|source| StoreError::Artifact { path, source })?;
        }
        if any {
            let synced = File::open(&self.dir).and_then(|dir| dir.sync_all());
            synced.map_err(StoreError::Sync)?;
        }
        Ok(())
    }

    fn write_one(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let temporary = self.dir.join(format!("{TEMPORARY}{name}"));
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .open(&temporary)?;
        file.write_all(bytes)?;
        file.sync_data()?;
        fs::rename(&temporary, path)
    }

    /// Reads one artifact and checks it against its name.
    pub(super) fn read(&self, hash: &ContentHash) -> Result<Vec<u8>, StoreError> {
        let path = self.path(hash);
        let bytes = fs::read(&path).map_err(|source| StoreError::Artifact {
            path: path.clone(),
            source,
        })?;
        if ContentHash::of(&bytes) == *hash {
            Ok(bytes)
        } else {
            Err(StoreError::ArtifactContent { path })
        }
    }

    /// Removes an unreferenced artifact. A missing file is not an error.
    pub(super) fn remove(&self, hash: &ContentHash) -> Result<(), StoreError> {
        self.remove_leftover(self.path(hash))
    }

    /// Removes a temporary file left by a crash.
    pub(super) fn remove_leftover(&self, path: PathBuf) -> Result<(), StoreError> {
        match fs::remove_file(&path) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => {
                Err(StoreError::Artifact { path, source })
            }
            _ => Ok(()),
        }
    }

    /// Iterates over the directory's artifacts and leftover temporary files.
    pub(crate) fn names(&self) -> Result<impl Iterator<Item = Found> + Send + use<>, StoreError> {
        let entries = fs::read_dir(&self.dir);
        let entries = entries.map_err(|source| StoreError::Directory {
            path: self.dir.clone(),
            source,
        })?;
        Ok(entries.filter_map(Result::ok).filter_map(|entry| {
            let name = entry.file_name();
            let name = name.to_str()?;
            if name.starts_with(TEMPORARY) {
                return Some(Found::Leftover(entry.path()));
            }
            name.parse().ok().map(Found::Artifact)
        }))
    }
}

/// An entry of the artifact directory.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Found {
    Artifact(ContentHash),
    Leftover(PathBuf),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_artifact_is_written_whole_read_checked_and_removed() {
        let dir = tempfile::tempdir().expect("a directory");
        let artifacts = Artifacts::create(dir.path()).expect("it opens");
        let bytes = b"int main() {}".repeat(1000);
        let hash = ContentHash::of(&bytes);
        artifacts
            .write([(&hash, &bytes)].into_iter())
            .expect("it writes");
        assert_eq!(artifacts.read(&hash).expect("it reads"), bytes);
        let names: Vec<Found> = artifacts.names().expect("it lists").collect();
        assert_eq!(names, [Found::Artifact(hash)]);
        fs::write(artifacts.path(&hash), b"other").expect("it writes");
        assert!(matches!(
            artifacts.read(&hash),
            Err(StoreError::ArtifactContent { .. })
        ));
        artifacts.remove(&hash).expect("it removes");
        artifacts.remove(&hash).expect("twice is no error");
        assert!(artifacts.read(&hash).is_err());
    }
}
