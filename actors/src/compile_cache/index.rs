//! Knows the entries of the compile cache in their order of use. It does no I/O.
//!
//! **Invariant**: no operation of a submission scans the entries. Only the few open ones are.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::SystemTime;

use sandboxes::languages::Artifact;

use super::JURY_SUFFIX;

/// The maximum size of open entries held in memory (class files, scripts). Executables only use a
/// file descriptor.
const OPEN_BYTES: u64 = 32 << 20;

pub(super) type Key = Arc<str>;
/// File metadata that changes when an executable is modified or replaced; `None` for entries held
/// in memory.
pub(super) type Stamp = Option<(u64, i64, i64, u64)>;

/// An open entry. Drop it outside of the lock, because closing a deleted file can wait for the
/// disk.
#[derive(Clone, Debug)]
pub(super) struct Open {
    pub(super) key: Key,
    pub(super) artifact: Artifact,
    pub(super) stamp: Stamp,
}

#[derive(Debug, Default)]
pub(super) struct Index {
    /// The last use and the disk space of each entry.
    entries: HashMap<Key, (SystemTime, u64)>,
    submitted: BTreeSet<(SystemTime, Key)>,
    of_jury: BTreeSet<(SystemTime, Key)>,
    total_bytes: u64,
    /// The most recently used comes first.
    open: VecDeque<Open>,
}

impl Index {
    pub(super) fn size(&self) -> (usize, u64) {
        (self.entries.len(), self.total_bytes)
    }

    /// Adds an entry that is not in the index.
    pub(super) fn add(&mut self, key: Key, used: SystemTime, bytes: u64) {
        self.order_of(&key).insert((used, Arc::clone(&key)));
        self.entries.insert(key, (used, bytes));
        self.total_bytes += bytes;
    }

    /// Removes an entry, and returns its key and its size.
    pub(super) fn remove(&mut self, key: &str) -> Option<(Key, u64)> {
        let (key, (used, bytes)) = self.entries.remove_entry(key)?;
        self.order_of(&key).remove(&(used, Arc::clone(&key)));
        self.total_bytes -= bytes;
        Some((key, bytes))
    }

    /// Notes a use. Returns whether the entry exists.
    pub(super) fn touch(&mut self, key: &str) -> bool {
        let Some((key, bytes)) = self.remove(key) else {
            return false;
        };
        self.add(key, SystemTime::now(), bytes);
        true
    }

    /// Returns the least recently used entry other than `keep`.
    pub(super) fn oldest(&self, keep: &str) -> Option<Key> {
        let firsts = [&self.submitted, &self.of_jury].map(|it| it.iter().find(|it| &*it.1 != keep));
        firsts
            .into_iter()
            .flatten()
            .min()
            .map(|it| Arc::clone(&it.1))
    }

    /// Returns a submitted program that was last used before `time`.
    pub(super) fn unused_since(&self, time: SystemTime) -> Option<Key> {
        self.submitted
            .first()
            .filter(|it| it.0 < time)
            .map(|it| Arc::clone(&it.1))
    }

    pub(super) fn submitted(&self) -> Vec<Key> {
        self.submitted.iter().map(|it| Arc::clone(&it.1)).collect()
    }

    /// Returns an open entry, and notes its use.
    pub(super) fn use_open(&mut self, key: &str) -> Option<Open> {
        let open = self.close(key)?;
        self.open.push_front(open.clone());
        self.touch(key);
        Some(open)
    }

    /// Keeps an entry open, and returns those that it displaces.
    pub(super) fn keep_open(&mut self, open: Open, max_open: usize) -> Vec<Open> {
        let mut closed = Vec::from_iter(self.close(&open.key));
        self.open.push_front(open);
        while self.open.len() > max_open || (self.open.len() > 1 && self.open_bytes() > OPEN_BYTES)
        {
            closed.extend(self.open.pop_back());
        }
        closed
    }

    pub(super) fn close(&mut self, key: &str) -> Option<Open> {
        let position = self.open.iter().position(|it| &*it.key == key)?;
        self.open.remove(position)
    }

    fn open_bytes(&self) -> u64 {
        let in_memory = self.open.iter().filter(|it| it.stamp.is_none());
        in_memory.map(|it| it.artifact.total_bytes()).sum()
    }

    fn order_of(&mut self, key: &str) -> &mut BTreeSet<(SystemTime, Key)> {
        match key.ends_with(JURY_SUFFIX) {
            true => &mut self.of_jury,
            false => &mut self.submitted,
        }
    }
}
