//! Remembers which records changed last, so that readers need not load all of them.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// A reader that is further behind loads everything.
const CAPACITY: usize = 4096;
/// A batch counts as at most this many changes, so that importing a large contest does not make the
/// readers of all others load everything.
const MAX_WEIGHT: usize = CAPACITY / 4;

/// The kind and key of a record.
pub type RecordKey = (&'static str, String);

#[derive(Default)]
pub(crate) struct Journal {
    /// The number of changes so far. It is written under the lock of `newest`.
    count: AtomicU64,
    newest: Mutex<Batches>,
}

#[derive(Default)]
struct Batches {
    keys: VecDeque<Box<[RecordKey]>>,
    weight: usize,
}

impl Journal {
    pub(crate) fn add(&self, keys: Vec<RecordKey>) {
        if keys.is_empty() {
            return;
        }
        let mut newest = self.newest.lock();
        self.count.fetch_add(keys.len() as u64, Ordering::Release);
        newest.weight += keys.len().min(MAX_WEIGHT);
        newest.keys.push_back(keys.into_boxed_slice());
        while newest.weight > CAPACITY
            && let Some(oldest) = newest.keys.pop_front()
        {
            newest.weight -= oldest.len().min(MAX_WEIGHT);
        }
    }

    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    pub(crate) fn since(&self, since: u64) -> (u64, Option<Vec<RecordKey>>) {
        let newest = self.newest.lock();
        let count = self.count.load(Ordering::Acquire);
        let missed = usize::try_from(count.saturating_sub(since)).unwrap_or(usize::MAX);
        let backwards = newest.keys.iter().rev().flat_map(|keys| keys.iter().rev());
        let keys = Vec::from_iter(backwards.take(missed));
        let is_complete = keys.len() == missed;
        (
            count,
            is_complete.then(|| keys.into_iter().rev().cloned().collect()),
        )
    }

    /// Notes that any record may have changed.
    pub(crate) fn reset(&self) {
        let mut newest = self.newest.lock();
        self.count.fetch_add(1, Ordering::Release);
        *newest = Batches::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(numbers: std::ops::Range<u64>) -> Vec<RecordKey> {
        numbers.map(|number| ("kind", number.to_string())).collect()
    }

    #[test]
    fn a_large_batch_displaces_few_changes() {
        let journal = Journal::default();
        for numbers in [0..2, 2..10_000, 10_000..10_001] {
            journal.add(keys(numbers));
        }
        assert_eq!(journal.since(1), (10_001, Some(keys(1..10_001))));
        for number in 10_001..14_000 {
            journal.add(keys(number..number + 1));
        }
        assert_eq!(journal.since(9_999).1, None);
        assert_eq!(journal.since(10_000).1, Some(keys(10_000..14_000)));
        journal.reset();
        assert_eq!(journal.since(14_000), (14_001, None));
        assert_eq!(journal.since(14_001).1, Some(Vec::new()));
    }
}
