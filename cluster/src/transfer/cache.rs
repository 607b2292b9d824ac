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
//! - The total size, including downloads in progress, stays within the limit. A file that entries
//!   share counts once.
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

use super::entry::{Entry, Inode, PinnedPackage};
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
    /// The number of entries and downloads that have each file.
    users: HashMap<Inode, usize>,
    /// Bytes of all entries and of downloads in progress.
    total: u64,
    clock: u64,
}

impl Cache {
    /// Opens the cache in `root`, limited to `limit` bytes, and removes the leftovers of a crash.
    /// Blocks.
    pub(super) fn open(root: &Path, limit: u64) -> Result<Self, TransferError> {
        let root = std::path::absolute(root).map_err(TransferError::disk("find", root))?;
        let packages = root.join("packages");
        let incoming = root.join("incoming");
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
        cache.make_space(0)?;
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

    /// Refuses a package that cannot fit, before any entry is evicted for it.
    pub(super) fn check_size(&self, bytes: u64) -> Result<(), TransferError> {
        if bytes <= self.limit {
            return Ok(());
        }
        Err(TransferError::Full {
            limit_bytes: self.limit,
            pinned_bytes: 0,
            wanted_bytes: bytes,
        })
    }

    /// Returns the directories of up to `max` versions of a problem, the last used first. They are
    /// neither verified nor pinned. Blocks.
    pub(super) fn versions_of(&self, id: &ProblemId, max: usize) -> Vec<PathBuf> {
        let used = |entry: &Arc<Entry>| (entry.used.load(Ordering::Relaxed), entry.dir.join("ids"));
        let mut all = Vec::from_iter(self.index.lock().entries.values().map(used));
        all.sort_unstable();
        let named = all.iter().rev().map(|(_, ids)| ids.join(id.as_str()));
        named.filter(|path| path.exists()).take(max).collect()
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
        // Another download may have replaced it meanwhile.
        index
            .entries
            .get(&hash)
            .filter(|current| Arc::ptr_eq(current, &entry))?;
        index.remove(hash);
        let aside = self.move_aside(&entry.dir);
        drop(index);
        remove(&aside?);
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
            shared: Vec::new(),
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
    fn make_space(&self, bytes: u64) -> Result<(), TransferError> {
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

    /// Evicts the older half of the entries that are not pinned. Returns whether there were any.
    pub(super) fn evict_unused(&self) -> bool {
        let mut gone = Vec::new();
        let mut index = self.index.lock();
        let unpinned = index.unpinned().count();
        for _ in 0..unpinned.div_ceil(2) {
            if let Some(entry) = index.oldest_unpinned().and_then(|hash| index.remove(hash)) {
                gone.extend(self.move_aside(&entry.dir));
                metrics::counter!("gavel_package_cache_evictions_total").increment(1);
            }
        }
        drop(index);
        gone.iter().for_each(|dir| remove(dir));
        unpinned > 0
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
        self.count(entry.overhead(), &entry.inodes);
        self.entries.insert(entry.hash, entry);
    }

    fn remove(&mut self, hash: ContentHash) -> Option<Arc<Entry>> {
        let entry = self.entries.remove(&hash)?;
        self.release(entry.overhead(), &entry.inodes);
        Some(entry)
    }

    /// Adds `bytes` to the total, and the files that had no user.
    fn count(&mut self, bytes: u64, inodes: &[Inode]) {
        self.total = self.total.saturating_add(bytes);
        for inode in inodes {
            let users = self.users.entry(*inode).or_default();
            *users += 1;
            if *users == 1 {
                self.total = self.total.saturating_add(inode.bytes());
            }
        }
        self.show();
    }

    /// Reverses [`Index::count`].
    fn release(&mut self, bytes: u64, inodes: &[Inode]) {
        self.total = self.total.saturating_sub(bytes);
        for inode in inodes {
            if let Some(users @ 2..) = self.users.remove(inode) {
                self.users.insert(*inode, users - 1);
            } else {
                self.total = self.total.saturating_sub(inode.bytes());
            }
        }
        self.show();
    }

    /// New references are created only under the lock that the caller holds, or by cloning an
    /// existing pin.
    fn unpinned(&self) -> impl Iterator<Item = &Arc<Entry>> {
        let all = self.entries.values();
        all.filter(|entry| Arc::strong_count(entry) == 1)
    }

    fn oldest_unpinned(&self) -> Option<ContentHash> {
        let free = self.unpinned();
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
    /// The files that were linked instead of written.
    shared: Vec<Inode>,
}

impl Reservation<'_> {
    /// Returns the directory to unpack the package into.
    pub(super) fn files(&self) -> PathBuf {
        self.dir.join("files")
    }

    /// Reserves `bytes` more.
    pub(super) fn take(&mut self, bytes: u64) -> Result<(), TransferError> {
        self.cache.make_space(bytes)?;
        self.bytes += bytes;
        Ok(())
    }

    /// Counts a file that was linked, unless the cache has it already.
    pub(super) fn share(&mut self, inode: Inode) {
        self.cache.index.lock().count(0, &[inode]);
        self.shared.push(inode);
    }

    /// Turns the package into a cache entry. The caller must have verified its hash.
    pub(super) fn commit(
        mut self,
        hash: ContentHash,
        measured: Option<MeasuredLimits>,
    ) -> Result<Arc<Entry>, TransferError> {
        let inodes =
            Inode::all_in(&self.files()).map_err(TransferError::disk("list", &self.dir))?;
        let bytes = self.bytes + self.shared.iter().map(Inode::bytes).sum::<u64>();
        let dir = self.cache.root.join("packages").join(hash.to_string());
        let entry = Arc::new(Entry::fetched(hash, dir, bytes, inodes, measured));
        entry.describe(&self.dir)?;
        let ids = self.dir.join("ids");
        fs::create_dir(&ids).map_err(TransferError::disk("make", &ids))?;
        let mut index = self.cache.index.lock();
        if let Some(downloaded_meanwhile) = index.used(hash) {
            return Ok(downloaded_meanwhile);
        }
        fs::rename(&self.dir, &entry.dir).map_err(TransferError::disk("rename", &self.dir))?;
        // These bytes were counted as a download, and now count as an entry.
        index.release(
            std::mem::take(&mut self.bytes),
            &std::mem::take(&mut self.shared),
        );
        index.insert(Arc::clone(&entry));
        Ok(entry)
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.cache.index.lock().release(self.bytes, &self.shared);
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
