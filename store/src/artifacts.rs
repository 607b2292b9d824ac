//! Artifacts: content over a few kilobytes, stored as content-addressed files next to the database.
//! A file is made durable before the transaction that refers to it.
//!
//! With an object store, old sources and outputs are *evicted*: uploaded and removed from the disk.
//! No row records that. A referenced artifact without a file is looked for in the object store.
//!
//! **Invariants**: a file's name is the hash of its content. Content is deleted only after the
//! transaction that drops the last reference. The store thread never waits for the object store.

mod erased;
mod files;
mod queue;
mod reading;
mod remote;
mod sweeping;
mod tiering;
mod uploading;

use std::collections::HashSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use judging::ids::ContentHash;
use parking_lot::Mutex;

use self::files::Files;
pub(crate) use self::files::Found;
pub use self::files::artifact_path;
use self::queue::Queue;
pub use self::remote::ObjectStoreTier;
use self::remote::Remote;
use crate::StoreError;
use crate::bucket::CONCURRENCY;
use crate::recovery::damage;
use crate::replica::previous;

/// A listing of the directory that the next pass continues.
type Listing = Box<dyn Iterator<Item = Found> + Send>;

/// The artifacts of a store, on disk and in the object store.
pub(crate) struct Artifacts {
    files: Files,
    remote: Remote,
    /// The files that are being uploaded and that nothing has claimed since.
    evictable: Mutex<HashSet<ContentHash>>,
    /// Files that lost their last reference when they could not be removed.
    postponed: Queue,
    /// Objects that have lost their last reference.
    unused_objects: Queue,
    listing: Mutex<Option<Listing>>,
    /// Removals are paused while this has other owners.
    pause: Arc<()>,
    /// Whether another database that may refer to any artifact is in the data directory.
    is_protected: AtomicBool,
}

impl Artifacts {
    /// The artifacts of a data directory, which need not exist.
    pub(crate) fn at(data: &Path, tier: Option<ObjectStoreTier>) -> Result<Self, StoreError> {
        let files = Files::at(data);
        Ok(Self {
            remote: Remote::open(&files.dir, tier)?,
            files,
            evictable: Mutex::default(),
            postponed: Queue::at(data, "files"),
            unused_objects: Queue::at(data, "objects"),
            listing: Mutex::default(),
            pause: Arc::default(),
            is_protected: AtomicBool::new(false),
        })
    }

    /// The artifacts of a data directory. Creates their directory if it is missing.
    pub(crate) fn create(data: &Path, tier: Option<ObjectStoreTier>) -> Result<Self, StoreError> {
        let path = data.join(files::DIRECTORY);
        fs::create_dir_all(&path)
            .and_then(|()| File::open(&path)?.sync_all())
            .and_then(|()| File::open(data)?.sync_all())
            .map_err(|source| StoreError::Directory { path, source })?;
        tiering::register_metrics();
        Self::at(data, tier)
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.files.dir
    }

    /// Keeps all artifacts until the result is dropped. The janitor removes unused ones later.
    pub(crate) fn pause_removals(&self) -> Arc<()> {
        Arc::clone(&self.pause)
    }

    /// Keeps all artifacts, until the next call, if a damaged or replaced database remains.
    pub(crate) fn protect_for_other_databases(&self) {
        let aside = self.directory().parent().and_then(damage::moved_aside);
        let is_needed = aside.is_some() || self.directory().parent().is_some_and(previous::exists);
        let was_protected = self.is_protected.swap(is_needed, Ordering::Relaxed);
        metrics::gauge!("gavel_store_cleanup_suspended").set(u8::from(is_needed));
        if let Some(aside) = aside.filter(|_| !was_protected) {
            tracing::warn!(
                damaged = %aside.display(),
                "no stored file is deleted until you remove this damaged database"
            );
        }
    }

    pub(crate) fn may_remove(&self) -> bool {
        Arc::strong_count(&self.pause) == 1 && !self.is_protected.load(Ordering::Relaxed)
    }

    /// Cancels the eviction of a file, if one is under way.
    fn claim(&self, hash: &ContentHash) {
        self.evictable.lock().remove(hash);
    }

    /// Keeps a file on disk for a new reference. Returns false if it must be written again.
    pub(crate) fn reuse(&self, hash: &ContentHash) -> bool {
        self.claim(hash);
        self.files.has(hash)
    }

    /// Writes the artifacts and makes them durable.
    pub(crate) fn write<'a>(
        &self,
        new: impl Iterator<Item = (&'a ContentHash, &'a Vec<u8>)>,
    ) -> Result<(), StoreError> {
        let new = Vec::from_iter(new);
        new.iter().for_each(|(hash, _)| self.claim(hash));
        self.files.write(&new)
    }

    /// Whether reading a referenced artifact needs the object store.
    pub(crate) fn is_evicted(&self, hash: &ContentHash) -> bool {
        self.remote.is_in_use() && !self.files.has(hash)
    }

    /// Like [`Artifacts::read`], but returns `None` instead of asking the object store.
    pub(crate) fn read_unless_evicted(
        &self,
        hash: &ContentHash,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        match self.files.read(hash)? {
            None if !self.remote.is_in_use() => Err(self.lost(hash)),
            content => Ok(content),
        }
    }

    /// Reads one artifact from the disk or the object store, and checks it against its name.
    pub(crate) fn read(&self, hash: &ContentHash) -> Result<Vec<u8>, StoreError> {
        let content = match self.read_unless_evicted(hash)? {
            None => self.remote.get(&[*hash])?.pop().flatten(),
            content => content,
        };
        content.ok_or_else(|| self.lost(hash))
    }

    /// Passes the result of reading each artifact to `visit`, in any order. Evicted ones are
    /// downloaded concurrently, and an outage ends the call.
    pub(crate) fn read_each(
        &self,
        hashes: &[ContentHash],
        mut visit: impl FnMut(&ContentHash, Result<Vec<u8>, StoreError>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut evicted = Vec::new();
        for hash in hashes {
            match self.read_unless_evicted(hash).transpose() {
                Some(result) => visit(hash, result)?,
                None => evicted.push(*hash),
            }
        }
        for hashes in evicted.chunks(CONCURRENCY) {
            for (hash, content) in hashes.iter().zip(self.remote.get(hashes)?) {
                visit(hash, content.ok_or_else(|| self.lost(hash)))?;
            }
        }
        Ok(())
    }

    fn lost(&self, hash: &ContentHash) -> StoreError {
        let reason = match self.remote.url() {
            Some(url) => format!("the file is missing, and {url} has no intact copy"),
            None => "the file is missing".to_owned(),
        };
        StoreError::Artifact {
            path: self.files.path(hash),
            source: io::Error::new(io::ErrorKind::NotFound, reason),
        }
    }

    /// Deletes an artifact that has lost its last reference, now or as soon as that is allowed.
    /// `is_awaited` says that an upcoming event may refer to it.
    pub(crate) fn release(&self, hash: &ContentHash, is_awaited: bool) -> Result<(), StoreError> {
        if self.remote.is_in_use() {
            self.unused_objects.add(hash);
        }
        if self.may_remove() && !is_awaited {
            return self.remove(hash);
        }
        if self.files.has(hash) {
            self.postponed.add(hash);
        }
        Ok(())
    }

    /// Removes the file of an unreferenced artifact. A missing file is not an error.
    pub(crate) fn remove(&self, hash: &ContentHash) -> Result<(), StoreError> {
        self.files.remove(hash)
    }

    /// Removes a temporary file left by a crash.
    pub(crate) fn remove_leftover(&self, path: PathBuf) -> Result<(), StoreError> {
        files::remove_file(path)
    }

    /// Iterates over the artifacts on disk and leftover temporary files.
    pub(crate) fn names(&self) -> Result<impl Iterator<Item = Found> + Send + use<>, StoreError> {
        self.files.names()
    }
}
