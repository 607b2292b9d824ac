//! Remembers which records changed last, so that readers need not load all of them.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// A reader that is further behind loads everything.
const CAPACITY: usize = 4096;

/// The kind and key of a record.
pub type RecordKey = (&'static str, String);

#[derive(Default)]
pub(crate) struct Journal {
    /// The number of changes so far. It is written under the lock of `newest`.
    count: AtomicU64,
    newest: Mutex<VecDeque<RecordKey>>,
}

impl Journal {
    pub(crate) fn add(&self, keys: Vec<RecordKey>) {
        let mut newest = self.newest.lock();
        self.count.fetch_add(keys.len() as u64, Ordering::Release);
        newest.extend(keys);
        let excess = newest.len().saturating_sub(CAPACITY);
        newest.drain(..excess);
    }

    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    pub(crate) fn since(&self, since: u64) -> (u64, Option<Vec<RecordKey>>) {
        let newest = self.newest.lock();
        let count = self.count.load(Ordering::Acquire);
        let missed = usize::try_from(count.saturating_sub(since)).ok();
        let first = missed.and_then(|missed| newest.len().checked_sub(missed));
        (count, first.map(|it| newest.range(it..).cloned().collect()))
    }

    /// Notes that any record may have changed.
    pub(crate) fn reset(&self) {
        let mut newest = self.newest.lock();
        self.count.fetch_add(1, Ordering::Release);
        newest.clear();
    }
}
