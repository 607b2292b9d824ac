//! A judgehost's disk cache of problem packages, keyed by content hash.
//!
//! `packages/<hash>/files` holds the package. `packages/<hash>/ids/<problem>` is a symbolic link to
//! it, because a package takes its name from its directory. `entry.json` next to them records the
//! size. `incoming/` holds packages that are being fetched or removed.
//!
//! **Invariants**:
//!
//! - An entry appears through a single rename after its hash was verified. A later process verifies
//!   it again before first use, so nothing needs to be synced.
//! - The total size, including downloads in progress, stays within the limit.
//! - A pinned entry is never evicted.

use std::collections::HashMap;
use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use judging::ids::{ContentHash, ProblemId};
use judging::packages;
use judging::packages::MeasuredLimits;
use parking_lot::Mutex;

use super::entry::{self, Entry, PinnedPackage};
use super::error::TransferError;

/// A package cache with least-recently-used eviction.
#[derive(Debug)]
pub(super) struct Cache {
    root: PathBuf,
    limit: u64,
    index: Mutex<Index>,
    /// The counter for names in `incoming/`.
    serial: AtomicU64,
    /// Held while the process lives.
    _lock: File,
}

#[derive(Debug, Default)]
struct Index {
    entries: HashMap<ContentHash, Arc<Entry>>,
    /// Bytes of all entries and of downloads in progress.
    total: u64,
    clock: u64,
}

impl Cache {
    /// Opens the cache in `root`, limited to `limit` bytes, and removes the leftovers of a crash.
    /// Blocks.
    pub(super) fn open(root: &Path, limit: u64) -> Result<Self, TransferError> {
        let root = std::path::absolute(root).map_err(TransferError::disk("find", root))?;
        let (packages, incoming) = (root.join("packages"), root.join("incoming"));
        fs::create_dir_all(&packages).map_err(TransferError::disk("make", &packages))?;
        let lock = lock(&root)?;
        if incoming.exists() {
            fs::remove_dir_all(&incoming).map_err(TransferError::disk("empty", &incoming))?;
        }
        fs::create_dir(&incoming).map_err(TransferError::disk("make", &incoming))?;
        let cache = Self {
            index: Mutex::default(),
            serial: AtomicU64::new(0),
            _lock: lock,
            root,
            limit,
        };
        cache.read_all(&packages)?;
        cache.make_room(0)?;
        Ok(cache)
    }

    fn read_all(&self, packages: &Path) -> Result<(), TransferError> {
        let failed = || TransferError::disk("list", packages);
        let mut found = Vec::new();
        for member in fs::read_dir(packages).map_err(failed())? {
            let path = member.map_err(failed())?.path();
            match Entry::read(&path) {
                Ok(entry) => found.push(entry),
                Err(error) => {
                    tracing::warn!(path = %path.display(), %error, "removing an invalid entry from the package cache");
                    self.discard(&path);
                }
            }
        }
        found.sort_by_key(|entry| *entry.touched.lock());
        let mut index = self.index.lock();
        for entry in found {
            index.insert(Arc::new(entry));
        }
        Ok(())
    }

    pub(super) fn limit(&self) -> u64 {
        self.limit
    }

    pub(super) fn has(&self, hash: ContentHash) -> bool {
        self.index.lock().entries.contains_key(&hash)
    }

    /// Returns the entry if it is already verified.
    pub(super) fn get(&self, hash: ContentHash) -> Option<Arc<Entry>> {
        let entry = self.index.lock().used(hash)?;
        entry.checked.load(Ordering::Acquire).then_some(entry)
    }

    /// Returns the entry if it exists and its files match the hash. Blocks, because it may read
    /// every byte.
    pub(super) fn get_checked(&self, hash: ContentHash) -> Option<Arc<Entry>> {
        let entry = self.index.lock().used(hash)?;
        if entry.checked.load(Ordering::Acquire) {
            return Some(entry);
        }
        let found = packages::content_hash(&entry.dir.join("files"));
        if found.as_ref().is_ok_and(|found| *found == hash) {
            entry.checked.store(true, Ordering::Release);
            return Some(entry);
        }
        tracing::warn!(%hash, ?found, "a package in the cache was damaged; fetching it again");
        let mut index = self.index.lock();
        index.remove(hash);
        drop(index);
        self.discard(&entry.dir);
        None
    }

    /// Creates a directory to unpack into.
    pub(super) fn reserve(&self) -> Result<Reservation<'_>, TransferError> {
        let dir = self.aside();
        fs::create_dir(&dir).map_err(TransferError::disk("make", &dir))?;
        Ok(Reservation {
            cache: self,
            dir,
            bytes: 0,
        })
    }

    /// Pins an entry under a problem's name. Costs a `stat`, and creates a symbolic link the first
    /// time.
    pub(super) fn pin(
        &self,
        entry: Arc<Entry>,
        id: &ProblemId,
    ) -> Result<PinnedPackage, TransferError> {
        let path = entry.dir.join("ids").join(id.as_str());
        match symlink("../files", &path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                return Err(TransferError::disk("link", &path)(error));
            }
            _ => {}
        }
        entry.touch();
        Ok(PinnedPackage::new(entry, path))
    }

    /// Reserves `bytes` more, evicting the least recently used entries as needed.
    fn make_room(&self, bytes: u64) -> Result<(), TransferError> {
        let mut gone = Vec::new();
        let mut index = self.index.lock();
        while index.total.saturating_add(bytes) > self.limit {
            let Some(oldest) = index.oldest_unpinned() else {
                let pinned_bytes = index.total;
                drop(index);
                gone.iter().for_each(|dir: &PathBuf| remove(dir));
                return Err(TransferError::Full {
                    limit_bytes: self.limit,
                    pinned_bytes,
                    wanted_bytes: bytes,
                });
            };
            let Some(entry) = index.remove(oldest) else {
                break;
            };
            // Rename the directory while holding the lock, and delete it after releasing the lock.
            gone.extend(self.move_aside(&entry.dir));
            metrics::counter!("gavel_package_cache_evictions_total").increment(1);
        }
        index.total = index.total.saturating_add(bytes);
        index.show();
        drop(index);
        gone.iter().for_each(|dir| remove(dir));
        Ok(())
    }

    fn release(&self, bytes: u64) {
        let mut index = self.index.lock();
        index.total = index.total.saturating_sub(bytes);
        index.show();
    }

    fn aside(&self) -> PathBuf {
        let serial = self.serial.fetch_add(1, Ordering::Relaxed);
        self.root.join("incoming").join(serial.to_string())
    }

    fn move_aside(&self, dir: &Path) -> Option<PathBuf> {
        let aside = self.aside();
        match fs::rename(dir, &aside) {
            Ok(()) => Some(aside),
            Err(error) => {
                tracing::warn!(dir = %dir.display(), %error, "failed to remove a package from the cache");
                None
            }
        }
    }

    fn discard(&self, dir: &Path) {
        if let Some(aside) = self.move_aside(dir) {
            remove(&aside);
        }
    }
}

impl Index {
    fn used(&mut self, hash: ContentHash) -> Option<Arc<Entry>> {
        let entry = self.entries.get(&hash)?;
        self.clock += 1;
        entry.used.store(self.clock, Ordering::Relaxed);
        Some(Arc::clone(entry))
    }

    fn insert(&mut self, entry: Arc<Entry>) {
        self.clock += 1;
        entry.used.store(self.clock, Ordering::Relaxed);
        self.total = self.total.saturating_add(entry.bytes);
        self.entries.insert(entry.hash, entry);
        self.show();
    }

    fn remove(&mut self, hash: ContentHash) -> Option<Arc<Entry>> {
        let entry = self.entries.remove(&hash)?;
        self.total = self.total.saturating_sub(entry.bytes);
        self.show();
        Some(entry)
    }

    /// New references are created only under the lock that the caller holds, or by cloning an
    /// existing pin.
    fn oldest_unpinned(&self) -> Option<ContentHash> {
        let free = self.entries.values();
        let free = free.filter(|entry| Arc::strong_count(entry) == 1);
        let oldest = free.min_by_key(|entry| entry.used.load(Ordering::Relaxed));
        oldest.map(|entry| entry.hash)
    }

    fn show(&self) {
        metrics::gauge!("gavel_package_cache_bytes").set(self.total as f64);
    }
}

/// Cache space for a download in progress. It is released on drop unless it was committed.
#[derive(Debug)]
pub(super) struct Reservation<'a> {
    cache: &'a Cache,
    dir: PathBuf,
    bytes: u64,
}

impl Reservation<'_> {
    /// Returns the directory to unpack the package into.
    pub(super) fn files(&self) -> PathBuf {
        self.dir.join("files")
    }

    /// Reserves `bytes` more.
    pub(super) fn take(&mut self, bytes: u64) -> Result<(), TransferError> {
        self.cache.make_room(bytes)?;
        self.bytes += bytes;
        Ok(())
    }

    /// Turns the package into a cache entry. The caller must have verified its hash.
    pub(super) fn commit(
        mut self,
        hash: ContentHash,
        measured: Option<MeasuredLimits>,
    ) -> Result<Arc<Entry>, TransferError> {
        entry::describe(&self.dir, self.bytes, measured.clone())?;
        let ids = self.dir.join("ids");
        fs::create_dir(&ids).map_err(TransferError::disk("make", &ids))?;
        let dir = self.cache.root.join("packages").join(hash.to_string());
        fs::rename(&self.dir, &dir).map_err(TransferError::disk("rename", &self.dir))?;
        let bytes = std::mem::take(&mut self.bytes);
        let entry = Arc::new(Entry::fetched(hash, dir, bytes, measured));
        let mut index = self.cache.index.lock();
        // These bytes were counted as a download, and now count as an entry.
        index.total = index.total.saturating_sub(entry.bytes);
        index.insert(Arc::clone(&entry));
        Ok(entry)
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.cache.release(self.bytes);
        if self.dir.exists() {
            remove(&self.dir);
        }
    }
}

fn lock(root: &Path) -> Result<File, TransferError> {
    let path = root.join("lock");
    let failed = || TransferError::disk("lock", &path);
    let file = File::create(&path).map_err(failed())?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(TransferError::InUse {
            path: root.to_owned(),
        }),
        Err(TryLockError::Error(error)) => Err(failed()(error)),
    }
}

fn remove(dir: &Path) {
    let removed = match fs::symlink_metadata(dir) {
        Ok(metadata) if metadata.is_dir() => fs::remove_dir_all(dir),
        _ => fs::remove_file(dir),
    };
    if let Err(error) = removed {
        tracing::warn!(dir = %dir.display(), %error, "failed to remove a package that is not needed");
    }
}

#[cfg(test)]
#[path = "cache_tests.rs"]
mod tests;
