//! Keeps the order of lists whose records are stored in another one. A list is read whole at its
//! first use, and then follows the store's journal.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::Arc;

use judging::records::TypedKeyPrefix;
use lru::LruCache;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use super::{RecordError, Records, value};

/// The most lists that are kept.
const MAX_LISTS: NonZeroUsize = NonZeroUsize::new(64).expect("it is not zero");

/// Sort keys in ascending order, each with the key of its record.
type Sorted<K> = Arc<Vec<(K, String)>>;

/// The order of API keys or of deliveries by a sort key `K`. Other kinds lack the journal for this.
pub struct SortedKeys<K>(Mutex<LruCache<String, (u64, Sorted<K>)>>);

impl<K> Default for SortedKeys<K> {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_LISTS)))
    }
}

impl<K: Clone + Ord> SortedKeys<K> {
    /// Returns the order of the records that a prefix selects. Some may be gone when they are read.
    ///
    /// # Errors
    /// [`RecordError::Read`] or [`RecordError::Value`].
    pub fn keys_with_prefix<T: DeserializeOwned>(
        &self,
        records: &Records,
        prefix: &TypedKeyPrefix<T>,
        sort_key: impl Fn(T) -> K,
    ) -> Result<Sorted<K>, RecordError> {
        let known = self.0.lock().get(&prefix.text).cloned();
        let since = known.as_ref().map_or(u64::MAX, |known| known.0);
        let (count, changed) = records.store.shared.list_journal.since(since);
        let sorted = if let Some(((_, mut sorted), mut changed)) = known.zip(changed) {
            changed.retain(|change| change.0 == prefix.kind && change.1.starts_with(&prefix.text));
            let changed: BTreeSet<String> = changed.into_iter().map(|change| change.1).collect();
            if !changed.is_empty() {
                let list = Arc::make_mut(&mut sorted);
                list.retain(|entry| !changed.contains(&entry.1));
                for key in changed {
                    let set = records.known(prefix.kind, &key)?;
                    if let Some(set) = set.filter(|set| !set.value.is_empty()) {
                        list.push((sort_key(value(&set)?), key));
                    }
                }
                list.sort();
            }
            sorted
        } else {
            let all = records.all_with_prefix(prefix)?.into_iter();
            let mut list: Vec<_> = all.map(|(key, value)| (sort_key(value), key)).collect();
            list.sort();
            Arc::new(list)
        };
        self.0
            .lock()
            .put(prefix.text.clone(), (count, Arc::clone(&sorted)));
        Ok(sorted)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use judging::records::{DELIVERY, KEY, RecordType};

    use super::*;
    use crate::tests::temporary;

    #[tokio::test]
    async fn only_changed_records_are_read_again() {
        let (_dir, store) = temporary();
        let records = Records::new(&store, store.clone());
        for kind in [KEY, DELIVERY] {
            let numbers = RecordType::<u64, 2>::new(kind, "{list}/{name}");
            let order = SortedKeys::<u64>::default();
            let reads = Cell::new(0);
            let read = || {
                let sorted =
                    order.keys_with_prefix(&records, &numbers.with_prefix([&"a"]), |value| {
                        reads.set(reads.get() + 1);
                        value
                    });
                (
                    Vec::from_iter(sorted.unwrap().iter().map(|entry| entry.0)),
                    reads.take(),
                )
            };
            let [x, y, z, other] =
                ["a/x", "a/y", "a/z", "b/x"].map(|key| numbers.key_from_stored(key));
            let writes = vec![x.to_write(&3), y.to_write(&1), z.to_write(&2)];
            records.write_all(writes).await.unwrap();
            assert_eq!(read(), (vec![1, 2, 3], 3));
            assert_eq!(read(), (vec![1, 2, 3], 0));
            let writes = vec![y.to_write(&4), z.to_deletion(), other.to_write(&0)];
            records.write_all(writes).await.unwrap();
            assert_eq!(read(), (vec![3, 4], 1));
        }
    }
}
