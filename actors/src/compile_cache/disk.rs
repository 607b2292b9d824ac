//! Stores compiled programs on disk, keyed by a hash of their inputs. Each entry is a directory in
//! one of 256 shards. Files are read-only and belong to the daemon's user, so a program can be
//! executed by file descriptor but cannot be modified through one.
//!
//! **Invariants**: an entry appears complete, by a single `rename`. An entry that does not match
//! its manifest is removed and reported as absent. An insert evicts no more than it adds, and
//! [`DiskCache::trim`] does the rest. The index is never locked during I/O, because the scheduler's
//! thread reads it.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use parking_lot::{Mutex, MutexGuard};
use sandboxes::languages::{Artifact, ArtifactError, CompiledProgram};
use store::disk_space;
use store::disk_space::FreeSpace;

use super::index::{Index, Key, Open, Stamp};
use crate::descriptors::DescriptorLimit;

/// Bounds the memory of the index to about 60 MiB, and the time of a start.
const MAX_ENTRIES: usize = 250_000;
/// Each file and directory counts as at least one block, so that the bound limits inodes too.
const BLOCK_BYTES: u64 = 4096;
/// The most entries that one trim removes, so that it delays neither a start nor a shutdown.
const TRIM_ENTRIES: usize = 1000;

/// The cache on disk. [`DiskCache::get_open`] costs a `stat`; everything else may block for long.
#[derive(Debug)]
pub(crate) struct DiskCache {
    root: PathBuf,
    bound_bytes: u64,
    max_open: usize,
    index: Mutex<Index>,
    /// One of these is held while the files of an entry are opened, written or deleted.
    file_locks: [Mutex<()>; 32],
}

impl DiskCache {
    /// Opens or creates the cache in `root`, which may take `bound_bytes` of disk space.
    pub(crate) fn open(root: &Path, bound_bytes: u64) -> io::Result<Self> {
        fs::create_dir_all(root)?;
        let cache = Self {
            root: root.to_owned(),
            bound_bytes,
            max_open: DescriptorLimit::of_process().programs(),
            index: Mutex::new(scan(root)?),
            file_locks: Default::default(),
        };
        cache.trim(None);
        Ok(cache)
    }

    /// Returns the entry if it is already open and has not been modified since.
    pub(crate) fn get_open(&self, key: &str) -> Option<Artifact> {
        let open = self.index.lock().use_open(key)?;
        (stamp_of(&open.artifact).ok() == Some(open.stamp)).then_some(open.artifact)
    }

    /// Opens the entry and verifies its hashes. A damaged entry is removed. Blocks.
    pub(crate) fn get(&self, key: &str) -> Option<Artifact> {
        if let Some(artifact) = self.get_open(key) {
            return Some(artifact);
        }
        if !self.index.lock().touch(key) {
            return None;
        }
        let files = self.lock_files(key);
        let dir = self.entry_dir(key);
        match open_verified(&dir) {
            Ok(opened) => {
                // Without this, the entry is only evicted sooner after a restart.
                let _ = File::open(dir).and_then(|dir| dir.set_modified(SystemTime::now()));
                Some(self.keep_open(key, opened))
            }
            Err(error) => {
                tracing::warn!(key, %error, "removed a damaged entry of the compile cache");
                drop(files);
                self.evict(key);
                None
            }
        }
    }

    /// Stores a program and returns it opened. Blocks.
    pub(crate) fn insert(
        &self,
        key: &str,
        compiled: &CompiledProgram,
    ) -> Result<Artifact, ArtifactError> {
        let files = self.lock_files(key);
        let place = self.entry_dir(key);
        let failed = |source| ArtifactError::Io {
            step: "create",
            path: place.clone(),
            source,
        };
        self.remove(key, &files).map_err(failed)?;
        let opened = Artifact::write(&place, compiled).and_then(|_| open_verified(&place));
        // Whatever a failure has left must be found by eviction and retention too.
        let bytes = disk_usage(&place).map_or(BLOCK_BYTES, |it| it.1);
        self.index.lock().add(key.into(), SystemTime::now(), bytes);
        let artifact = self.keep_open(key, opened?);
        drop(files);
        let mut freed = 0;
        while freed < bytes
            && let Some(more) = self.surplus(key).and_then(|it| self.evict(&it))
        {
            freed += more;
        }
        Ok(artifact)
    }

    /// Evicts entries while the cache exceeds its bound or the disk lacks its reserve, and
    /// submitted programs that were not used since `expiry`. Returns whether more may be left to
    /// evict.
    pub(crate) fn trim(&self, expiry: Option<SystemTime>) -> bool {
        (0..TRIM_ENTRIES).all(|_| {
            let expired = expiry.and_then(|it| self.index.lock().unused_since(it));
            let victim = expired.or_else(|| self.surplus(""));
            victim.and_then(|it| self.evict(&it)).is_some()
        })
    }

    /// Evicts some entries after a write has failed for lack of space, which a quota can cause on a
    /// disk that has enough.
    pub(crate) fn make_space(&self) {
        let oldest = std::iter::from_fn(|| self.index.lock().oldest(""));
        oldest
            .take(TRIM_ENTRIES)
            .try_for_each(|it| self.evict(&it).map(drop));
    }

    /// Removes all programs except the jury's. One that cannot be deleted stays in the index.
    pub(crate) fn remove_submitted(&self) -> io::Result<()> {
        let keys = self.index.lock().submitted();
        keys.iter()
            .try_for_each(|key| self.remove(key, &self.lock_files(key)).map(drop))
    }

    /// Returns the number of entries and their disk space in bytes.
    pub(crate) fn size(&self) -> (usize, u64) {
        self.index.lock().size()
    }

    fn keep_open(&self, key: &str, (artifact, stamp): (Artifact, Stamp)) -> Artifact {
        let open = Open {
            key: key.into(),
            artifact: artifact.clone(),
            stamp,
        };
        let _closed = self.index.lock().keep_open(open, self.max_open);
        artifact
    }

    /// Returns the next entry to evict, if the cache must shrink.
    fn surplus(&self, keep: &str) -> Option<Key> {
        let (count, bytes) = self.size();
        let must_shrink = count > MAX_ENTRIES
            || bytes > self.bound_bytes
            || disk_space::free_space(&self.root, disk_space::RESERVE_BYTES) < FreeSpace::Plenty;
        must_shrink.then(|| self.index.lock().oldest(keep))?
    }

    /// Returns the freed bytes. An entry that cannot be deleted is tried again after the others.
    fn evict(&self, key: &str) -> Option<u64> {
        let removed = self.remove(key, &self.lock_files(key));
        if let Err(error) = &removed {
            tracing::warn!(key, %error, "failed to delete an entry of the compile cache");
            self.index.lock().touch(key);
        }
        removed.ok()
    }

    /// Programs that run from the entry keep their open files.
    fn remove(&self, key: &str, _files: &MutexGuard<'_, ()>) -> io::Result<u64> {
        let _closed = self.index.lock().close(key);
        match fs::remove_dir_all(self.entry_dir(key)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(self.index.lock().remove(key).map_or(0, |it| it.1)),
        }
    }

    fn lock_files(&self, key: &str) -> MutexGuard<'_, ()> {
        let sum: usize = key.bytes().map(usize::from).sum();
        self.file_locks[sum % self.file_locks.len()].lock()
    }

    fn entry_dir(&self, key: &str) -> PathBuf {
        self.root.join(&key[..2.min(key.len())]).join(key)
    }
}

fn open_verified(dir: &Path) -> Result<(Artifact, Stamp), ArtifactError> {
    let artifact = Artifact::open(dir)?;
    // Take the stamp first, so that a change during verification is detected later.
    let stamp = stamp_of(&artifact).map_err(|source| ArtifactError::Io {
        step: "stat",
        path: dir.to_owned(),
        source,
    })?;
    artifact.verify()?;
    Ok((artifact, stamp))
}

fn stamp_of(artifact: &Artifact) -> io::Result<Stamp> {
    if !artifact.manifest().executable {
        return Ok(None);
    }
    let file = fs::metadata(artifact.directory().join("0"))?;
    Ok(Some((
        file.ino(),
        file.ctime(),
        file.ctime_nsec(),
        file.len(),
    )))
}

/// Indexes the entries in `root` by last use, and removes incomplete ones that a crash left.
fn scan(root: &Path) -> io::Result<Index> {
    let mut index = Index::default();
    for shard in fs::read_dir(root)?.flatten() {
        let Ok(entries) = fs::read_dir(shard.path()) else {
            continue;
        };
        for entry in entries.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.len() != 64 {
                let _ = fs::remove_dir_all(entry.path());
                continue;
            }
            let (used, bytes) = disk_usage(&entry.path())?;
            index.add(name.into(), used.min(SystemTime::now()), bytes);
        }
    }
    Ok(index)
}

/// Returns the modification time of an entry, and the disk space of its directory and files.
fn disk_usage(dir: &Path) -> io::Result<(SystemTime, u64)> {
    // Some file systems report the blocks of a file only once it is written out.
    let space =
        |it: &Metadata| (it.blocks() * 512).max(it.len().max(1).next_multiple_of(BLOCK_BYTES));
    let own = fs::metadata(dir)?;
    let mut bytes = space(&own);
    for file in fs::read_dir(dir)? {
        bytes += space(&file?.metadata()?);
    }
    Ok((own.modified()?, bytes))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use sandboxes::languages::{ArtifactRule, ProducedFile};
    use sandboxes::sandbox::Content;

    use super::*;

    fn compiled(content: &[u8]) -> CompiledProgram {
        CompiledProgram {
            language: "c".to_owned(),
            version: "cc 1".to_owned(),
            rule: ArtifactRule::Executable,
            entry: None,
            message: String::new(),
            cpu: Duration::ZERO,
            wall: Duration::ZERO,
            memory_bytes: 0,
            files: vec![ProducedFile {
                path: "program".to_owned(),
                content: Content::Bytes(content.to_vec()),
                executable: true,
            }],
        }
    }

    fn key(letter: &str) -> String {
        letter.repeat(64)
    }

    fn insert(cache: &DiskCache, letter: &str, content: &[u8]) {
        cache.insert(&key(letter), &compiled(content)).unwrap();
    }

    #[test]
    fn an_entry_survives_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        insert(&DiskCache::open(dir.path(), 1 << 20).unwrap(), "a", b"ELF");
        let cache = DiskCache::open(dir.path(), 1 << 20).unwrap();
        assert!(
            cache.get_open(&key("a")).is_none(),
            "not open after a restart"
        );
        let found = cache.get(&key("a")).unwrap();
        assert_eq!(fs::read(found.directory().join("0")).unwrap(), b"ELF");
        let mode = fs::metadata(found.directory().join("0")).unwrap().mode();
        assert_eq!(mode & 0o777, 0o555);
        assert!(
            cache.get_open(&key("a")).is_some(),
            "open after its first use"
        );
    }

    #[test]
    fn a_damaged_entry_is_removed_whether_it_is_open_or_not() {
        let dir = tempfile::tempdir().unwrap();
        let cache = DiskCache::open(dir.path(), 1 << 20).unwrap();
        let damage = || {
            let path = cache.entry_dir(&key("a")).join("0");
            // The file is read-only, which only root can ignore.
            let writable = std::os::unix::fs::PermissionsExt::from_mode(0o600);
            fs::set_permissions(&path, writable).unwrap();
            fs::write(path, b"evil").unwrap();
        };
        insert(&cache, "a", b"good");
        damage();
        assert!(cache.get(&key("a")).is_none());
        assert_eq!(cache.size(), (0, 0));
        insert(&cache, "a", b"good");
        damage();
        let again = DiskCache::open(dir.path(), 1 << 20).unwrap();
        assert!(again.get(&key("a")).is_none());
        assert!(!cache.entry_dir(&key("a")).exists());
    }

    #[test]
    fn least_recently_used_entry_is_evicted_first() {
        let dir = tempfile::tempdir().unwrap();
        let cache = DiskCache::open(dir.path(), 30_000).unwrap();
        insert(&cache, "a", &[1; 1000]);
        insert(&cache, "b", &[2; 1000]);
        assert!(cache.get(&key("a")).is_some());
        insert(&cache, "c", &[3; 1000]);
        assert!(cache.get(&key("b")).is_none());
        assert!(cache.get(&key("a")).is_some());
        assert!(cache.get(&key("c")).is_some());
        assert!(cache.size().1 <= 30_000);
        // A smaller bound applies immediately after a restart.
        assert_eq!(DiskCache::open(dir.path(), 100).unwrap().size(), (0, 0));
    }

    #[test]
    fn partial_entries_are_removed_on_open() {
        let dir = tempfile::tempdir().unwrap();
        let partial = dir.path().join("aa").join("aa.partial-1-1");
        fs::create_dir_all(&partial).unwrap();
        assert_eq!(DiskCache::open(dir.path(), 1 << 20).unwrap().size().0, 0);
        assert!(!partial.exists());
    }

    #[test]
    fn small_entries_count_with_their_blocks_before_and_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let cache = DiskCache::open(dir.path(), 10 * BLOCK_BYTES).unwrap();
        (0..10).for_each(|n| insert(&cache, &n.to_string(), b"x"));
        assert_eq!(cache.size(), (3, 9 * BLOCK_BYTES));
        assert_eq!(scan(dir.path()).unwrap().size(), cache.size());
    }

    #[test]
    fn insert_into_an_oversized_cache_evicts_only_as_much_as_it_adds() {
        let dir = tempfile::tempdir().unwrap();
        let mut cache = DiskCache::open(dir.path(), 1 << 20).unwrap();
        (0..10).for_each(|n| insert(&cache, &n.to_string(), b"x"));
        cache.bound_bytes = 3 * BLOCK_BYTES;
        insert(&cache, "a", b"x");
        assert_eq!(cache.size().0, 10);
        assert!(!cache.trim(None));
        assert_eq!(cache.size().0, 1);
        assert!(cache.get(&key("a")).is_some());
    }

    #[test]
    fn unused_programs_expire_except_jury_programs() {
        let dir = tempfile::tempdir().unwrap();
        let cache = DiskCache::open(dir.path(), 1 << 20).unwrap();
        let letters = ["j", "a", "b"];
        letters.iter().for_each(|it| insert(&cache, it, b"x"));
        let expiry = SystemTime::now();
        cache.get_open(&key("a")).unwrap();
        cache.trim(Some(expiry));
        assert_eq!(
            letters.map(|it| cache.entry_dir(&key(it)).exists()),
            [true, true, false]
        );
        assert!(cache.get_open(&key("b")).is_none());
    }
}
