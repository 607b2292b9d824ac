//! The local files of artifacts. Each is in one of 256 shards, which are subdirectories named by
//! the first byte of the hash. Files directly in the directory are read and removed too, so that a
//! stopped store with that layout can be checked and backed up as it is.
//!
//! **Invariant**: a file is written atomically: temporary file, fdatasync, rename, fsync of its
//! directory.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::StoreError;

pub(super) const DIRECTORY: &str = "artifacts";
const TEMPORARY: &str = "tmp-";
/// How many files are synced at a time. The file system merges concurrent syncs, and a full group
/// commit of submissions has about this many files.
const WRITERS: usize = 32;

/// An entry of the artifact directory.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Found {
    Artifact(ContentHash),
    Leftover(PathBuf),
}

/// The directory of artifacts.
pub(super) struct Files {
    pub(super) dir: PathBuf,
    /// The shards whose own directory entries have been synced.
    durable_shards: Mutex<HashSet<u8>>,
}

/// Returns the path of an artifact's file in a data directory.
#[must_use]
pub fn artifact_path(data: &Path, hash: &ContentHash) -> PathBuf {
    shard(&data.join(DIRECTORY), hash.0[0]).join(hash.to_string())
}

fn shard(dir: &Path, number: u8) -> PathBuf {
    dir.join(format!("{number:02x}"))
}

impl Files {
    pub(super) fn at(data: &Path) -> Self {
        Self {
            dir: data.join(DIRECTORY),
            durable_shards: Mutex::default(),
        }
    }

    pub(super) fn path(&self, hash: &ContentHash) -> PathBuf {
        shard(&self.dir, hash.0[0]).join(hash.to_string())
    }

    fn paths(&self, hash: &ContentHash) -> [PathBuf; 2] {
        [self.path(hash), self.dir.join(hash.to_string())]
    }

    pub(super) fn has(&self, hash: &ContentHash) -> bool {
        self.paths(hash).iter().any(|path| path.exists())
    }

    /// Reads a file and checks it against its name. Returns `None` if there is none.
    pub(super) fn read(&self, hash: &ContentHash) -> Result<Option<Vec<u8>>, StoreError> {
        let mut failure = None;
        for path in self.paths(hash) {
            match fs::read(&path) {
                Ok(bytes) if ContentHash::of(&bytes) == *hash => return Ok(Some(bytes)),
                Ok(_) => failure = Some(StoreError::ArtifactContent { path }),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(source) => failure = Some(StoreError::Artifact { path, source }),
            }
        }
        failure.map_or(Ok(None), Err)
    }

    /// Writes files concurrently and makes them durable.
    pub(super) fn write(&self, new: &[(&ContentHash, &Vec<u8>)]) -> Result<(), StoreError> {
        let mut shares = new.chunks(new.len().div_ceil(WRITERS).max(1));
        let Some(own) = shares.next() else {
            return Ok(());
        };
        let created = self.create_shards(new.iter().map(|(hash, _)| hash.0[0]));
        created.map_err(StoreError::file(&self.dir))?;
        std::thread::scope(|scope| {
            let mut writers = Vec::new();
            for share in shares {
                match std::thread::Builder::new().spawn_scoped(scope, || self.write_each(share)) {
                    Ok(writer) => writers.push(writer),
                    Err(_) => self.write_each(share)?,
                }
            }
            self.write_each(own)?;
            writers.into_iter().try_for_each(|writer| {
                (writer.join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
        })
    }

    fn create_shards(&self, numbers: impl Iterator<Item = u8>) -> io::Result<()> {
        let mut durable = self.durable_shards.lock();
        let mut new = Vec::new();
        for number in numbers {
            let dir = shard(&self.dir, number);
            if !durable.contains(&number) || !dir.exists() {
                fs::create_dir_all(dir)?;
                new.push(number);
            }
        }
        if !new.is_empty() {
            File::open(&self.dir)?.sync_all()?;
            durable.extend(new);
        }
        Ok(())
    }

    fn write_each(&self, files: &[(&ContentHash, &Vec<u8>)]) -> Result<(), StoreError> {
        files.iter().try_for_each(|(hash, bytes)| {
            let path = self.path(hash);
            let temporary = path.with_file_name(format!("{TEMPORARY}{}", Uuid::new_v4()));
            write_durably(&path, &temporary, bytes)
                .map_err(|source| StoreError::Artifact { path, source })
        })
    }

    pub(super) fn remove(&self, hash: &ContentHash) -> Result<(), StoreError> {
        self.paths(hash).into_iter().try_for_each(remove_file)
    }

    /// Iterates over all files. It begins with a random shard, so that frequent restarts do not
    /// keep the sweep from the last ones.
    pub(super) fn names(&self) -> Result<impl Iterator<Item = Found> + Send + use<>, StoreError> {
        let unsharded = fs::read_dir(&self.dir).map_err(StoreError::file(&self.dir))?;
        let dir = self.dir.clone();
        let first = Uuid::new_v4().as_bytes()[0];
        let open = move |step| fs::read_dir(shard(&dir, first.wrapping_add(step))).ok();
        let entries = (0..=u8::MAX).filter_map(open).flatten().chain(unsharded);
        Ok(entries.flatten().filter_map(|entry| {
            let name = entry.file_name();
            let name = name.to_str()?;
            if name.starts_with(TEMPORARY) {
                return Some(Found::Leftover(entry.path()));
            }
            name.parse().ok().map(Found::Artifact)
        }))
    }
}

/// Creates or replaces a file atomically.
pub(super) fn write_durably(path: &Path, temporary: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create(temporary)?;
    let written = file.write_all(bytes).and_then(|()| file.sync_data());
    written.inspect_err(|_| drop(fs::remove_file(temporary)))?;
    fs::rename(temporary, path)?;
    File::open(path.parent().unwrap_or(path))?.sync_all()
}

/// Removes a file. A missing file is not an error.
pub(super) fn remove_file(path: PathBuf) -> Result<(), StoreError> {
    match fs::remove_file(&path) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            Err(StoreError::Artifact { path, source })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn files_are_written_checked_and_removed_in_both_layouts() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::at(dir.path());
        let contents = Vec::from_iter((0..100).map(|byte| vec![byte; 5000]));
        let hashes = Vec::from_iter(contents.iter().map(|content| ContentHash::of(content)));
        let all = Vec::from_iter(hashes.iter().zip(&contents));
        files.write(&all[1..]).unwrap();
        fs::write(files.dir.join(hashes[0].to_string()), &contents[0]).unwrap();
        assert_eq!(files.names().unwrap().count(), 100);
        for (hash, content) in all {
            assert_eq!(files.read(hash).unwrap().as_ref(), Some(content));
        }
        fs::write(artifact_path(dir.path(), &hashes[1]), b"other").unwrap();
        let changed = files.read(&hashes[1]);
        assert_matches!(changed, Err(StoreError::ArtifactContent { .. }));
        for hash in hashes.iter().chain(&hashes) {
            files.remove(hash).unwrap();
            assert_eq!(files.read(hash).unwrap(), None);
        }
    }
}
