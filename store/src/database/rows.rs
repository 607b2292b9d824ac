//! The current view of all rows: in-memory layers with the commits that sled does not have yet, on
//! top of sled.

use std::cmp::Ordering;
use std::ops::{Bound, Range};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};

use parking_lot::RwLock;
use supervision::panic_text;

use crate::StoreError;
use crate::database::checkpoint::Commit;
use crate::database::layer::Layer;
use crate::database::tables::{Table, Writes};
use crate::schema::bundles::{Bundle, Write, read_row, write_row};
use crate::schema::compression::{to_plain, to_stored};
use crate::schema::packs::{self, expanded};

/// Bytes written to sled between flushes. sled can hang permanently on a deep queue of unflushed
/// writes.
const STEP: usize = 128 * 1024;
/// The number of rows that a sled leaf holds, and the number it keeps after a split.
const LEAF: usize = 16;
const SPLIT_LEAF: usize = 9;
/// A scan looks a row up once for this many of its bytes; see [`Rows::promote_eviction`].
const BYTES_PER_LOOKUP: usize = 256;
/// This many lookups of each row make 64 for a leaf that is half full.
const MAX_LOOKUPS: usize = 8;

/// Consecutive rows of sled, decompressed and expanded.
#[derive(Default)]
pub(crate) struct Chunk {
    pub(crate) rows: Vec<(sled::IVec, sled::IVec)>,
    /// The size of their keys and values in sled.
    pub(crate) stored_bytes: usize,
    /// The key after which more rows follow.
    pub(crate) last: Option<sled::IVec>,
}

static ROWS_READ: AtomicU64 = AtomicU64::new(0);

/// Returns how often this process has looked up a row or moved to the next one.
#[must_use]
pub fn rows_read() -> u64 {
    ROWS_READ.load(Relaxed)
}

static DELETIONS: AtomicU64 = AtomicU64::new(0);

/// Returns how many commits of this process have deleted a submission or a file. A reader that has
/// seen such a commit also sees it counted.
pub(crate) fn deletions() -> u64 {
    DELETIONS.load(SeqCst)
}

/// Runs code that reads sled's pages. sled panics on some damaged ones.
pub(crate) fn catching_panics<T>(
    read: impl FnOnce() -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    catch_unwind(AssertUnwindSafe(read))
        .unwrap_or_else(|panic| Err(StoreError::SledPanic(panic_text(&*panic))))
}

/// The rows that sled does not have yet.
#[derive(Default)]
struct Fresh {
    /// The most recent commits.
    newest: Layer,
    /// The rows being moved into sled.
    leaving: Arc<Layer>,
    /// A range in which sled has no rows other than those in `leaving`. Lookups of new submission
    /// ids in it skip sled.
    vacant: Option<Range<Bundle>>,
}

/// All rows.
///
/// **Invariant**: rows are written to sled before they are dropped from memory. Every read checks
/// the newest layer first, then the older one, then sled.
pub(crate) struct Rows {
    stored: sled::Tree,
    fresh: RwLock<Fresh>,
}

impl Rows {
    pub(crate) fn new(stored: sled::Tree) -> Self {
        Self {
            stored,
            fresh: RwLock::default(),
        }
    }

    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<sled::IVec>, StoreError> {
        catching_panics(|| self.look_up(key))
    }

    fn look_up(&self, key: &[u8]) -> Result<Option<sled::IVec>, StoreError> {
        ROWS_READ.fetch_add(1, Relaxed);
        let fresh = self.fresh.read();
        if let Some(row) = fresh.newest.get(key).or_else(|| fresh.leaving.get(key)) {
            return Ok(row.clone());
        }
        if let Some(pack) = packs::pack_of(key) {
            // The lock keeps the row from moving into or out of its pack.
            return packs::get(&self.stored, &pack, key);
        }
        let bundle = Bundle::of(key);
        if Option::zip(bundle, fresh.vacant.as_ref())
            .is_some_and(|(bundle, all)| bundle.is_among(all))
        {
            return Ok(None);
        }
        drop(fresh);
        if let Some(bundle) = bundle
            && let Some(value) = bundle.get(&self.stored, key)?
        {
            return Ok(Some(value));
        }
        read_row(&self.stored, key)
    }

    pub(crate) fn between(&self, first: Bound<Vec<u8>>, last: Bound<Vec<u8>>) -> Found<'_> {
        Found {
            rows: self,
            first,
            last,
        }
    }

    /// Iterates over sled's rows, with prefixed keys. If a key occurs twice, the later row wins.
    #[cfg(test)]
    pub(crate) fn stored(
        &self,
    ) -> impl Iterator<Item = Result<(sled::IVec, sled::IVec), StoreError>> {
        self.stored.iter().flat_map(|row| match row {
            Ok(row) => expanded(row).into_iter().map(Ok).collect(),
            Err(error) => vec![Err(StoreError::Read(error))],
        })
    }

    /// About `bytes` of the rows that sled has, from `start` on.
    pub(crate) fn stored_chunk(
        &self,
        start: Bound<sled::IVec>,
        bytes: usize,
    ) -> Result<Chunk, StoreError> {
        let mut chunk = Chunk::default();
        let mut plain_bytes = 0;
        for row in self.stored.range((start, Bound::Unbounded)) {
            let (key, value) = row.map_err(StoreError::Read)?;
            let stored_bytes = key.len() + value.len();
            self.promote_eviction(&key, stored_bytes)?;
            chunk.stored_bytes += stored_bytes;
            for (key, value) in expanded((key.clone(), value)) {
                plain_bytes += key.len() + value.len();
                chunk.rows.push((key, value));
            }
            if plain_bytes >= bytes {
                chunk.last = Some(key);
                break;
            }
        }
        Ok(chunk)
    }

    /// Keeps a scan from filling memory. Each of the 256 shards of sled's cache evicts pages only
    /// after every 64th access, and a scan accesses a leaf once. So 16,384 leaves would stay in
    /// memory, whatever the size of the cache. With these lookups it is about one in each shard.
    fn promote_eviction(&self, key: &[u8], row_bytes: usize) -> Result<(), StoreError> {
        for _ in 0..row_bytes.div_ceil(BYTES_PER_LOOKUP).min(MAX_LOOKUPS) {
            self.stored.get(key).map_err(StoreError::Read)?;
        }
        Ok(())
    }

    /// The rows that sled may not have yet.
    pub(crate) fn unsettled(&self) -> Writes {
        let fresh = self.fresh.read();
        let mut writes = Writes::new();
        for layer in [&*fresh.leaving, &fresh.newest] {
            let submissions = layer
                .submissions()
                .map(|(key, value)| (key.to_vec(), value));
            let others = layer
                .others
                .iter()
                .map(|(key, value)| (key.clone(), value.as_ref()));
            let rows = submissions.chain(others);
            writes.extend(rows.map(|(key, value)| (key, value.map(|value| value.to_vec()))));
        }
        writes
    }

    /// Makes committed writes visible to readers.
    pub(crate) fn put(&self, writes: Writes) {
        let removes_from = |table: Table| {
            let mut rows = writes.range(table.key(&[])..table.end());
            rows.any(|(_, value)| value.is_none())
        };
        let is_deletion = removes_from(Table::Submissions) || removes_from(Table::Artifacts);
        let rows = writes
            .into_iter()
            .map(|(key, value)| (key, value.map(sled::IVec::from)));
        let rows: Vec<_> = rows.collect();
        let newest = &mut self.fresh.write().newest;
        DELETIONS.fetch_add(u64::from(is_deletion), SeqCst);
        for (key, value) in rows {
            newest.insert(key, value);
        }
    }

    /// Marks the committed rows as outgoing. [`Rows::store`] must be called before this is called
    /// again.
    pub(crate) fn send(&self) {
        let mut fresh = self.fresh.write();
        fresh.leaving = Arc::new(std::mem::take(&mut fresh.newest));
    }

    /// Whether the outgoing rows include a commit number.
    pub(crate) fn is_sending_commit(&self) -> bool {
        self.fresh.read().leaving.get(&Commit::key()).is_some()
    }

    /// Writes the outgoing rows into sled, calling `flush` after each step.
    pub(crate) fn store(
        &self,
        flush: impl Fn() -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let leaving = Arc::clone(&self.fresh.read().leaving);
        let mut bytes = 0;
        let mut count = |writes: &[Write]| {
            for (key, value) in writes {
                bytes += key.len() + value.map_or(0, |value| value.len());
            }
            if bytes < STEP {
                return Ok(());
            }
            bytes = 0;
            flush()
        };
        // Write rows individually, because a sled batch blocks all readers, including the store
        // thread. After a crash, the redo files complete a partial write.
        let submissions = Vec::from_iter(leaving.submissions());
        let submissions = submissions.iter().map(|(key, value)| (&key[..], *value));
        let submissions = Vec::from_iter(submissions);
        for writes in filling(submissions.chunk_by(|a, b| Bundle::of(a.0) == Bundle::of(b.0))) {
            let bundle = Bundle::of(writes[0].0).expect("the layer keeps others apart");
            bundle.write(&self.stored, writes)?;
            count(writes)?;
        }
        let others = leaving
            .others
            .iter()
            .map(|(key, value)| (&key[..], value.as_ref()));
        let (packed, others) = packs::sort_out(others);
        for (pack, writes) in filling(packed.into_iter()) {
            packs::write(&self.stored, &pack, &writes, &mut count)?;
        }
        // The commit number goes last: a log that has it also has all rows of that commit.
        let commit = Commit::key();
        let (last, others): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|write| write.0 == commit);
        for write in filling(others.into_iter()).chain(last) {
            write_row(&self.stored, write)?;
            count(&[write])?;
        }
        Ok(())
    }

    /// Writes atomically into sled, without bundling. None of the keys may already be in a bundle.
    /// Rows that belong in packs are written before the others, and not atomically.
    pub(crate) fn apply(&self, writes: Writes) -> Result<(), StoreError> {
        self.fresh.write().vacant = None;
        let mut batch = sled::Batch::default();
        let writes = writes
            .into_iter()
            .map(|(key, value)| (key, value.map(sled::IVec::from)));
        let writes = Vec::from_iter(writes);
        let (packed, others) =
            packs::sort_out(writes.iter().map(|write| (&write.0[..], write.1.as_ref())));
        for (pack, writes) in packed {
            packs::write(&self.stored, &pack, &writes, |_| Ok(()))?;
        }
        for (key, value) in others {
            match value {
                Some(value) => batch.insert(key, to_stored(key, value)),
                None => batch.remove(key),
            }
        }
        self.stored.apply_batch(batch).map_err(StoreError::Write)
    }

    /// Drops the outgoing rows from memory once they are durable in sled.
    pub(crate) fn forget(&self) -> Result<(), StoreError> {
        let leaving = Arc::clone(&self.fresh.read().leaving);
        let newest = leaving.submissions().next_back();
        let newest = newest.and_then(|(key, _)| Bundle::of(&key));
        let vacant = newest.map(|newest| newest.vacant_behind(&self.stored));
        let vacant = vacant.transpose()?;
        let mut fresh = self.fresh.write();
        fresh.leaving = Arc::default();
        fresh.vacant = vacant.or(fresh.vacant.take());
        Ok(())
    }
}

/// Reorders sorted rows so that sled writes less. Inserting them in order would leave every leaf
/// half empty, and each split rewrites both halves and their parent. This order splits the leaves
/// first and fills them afterwards.
fn filling<T>(sorted: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    let (first, then): (Vec<_>, Vec<_>) = sorted
        .enumerate()
        .partition(|(at, _)| at % LEAF < SPLIT_LEAF);
    first.into_iter().chain(then).map(|(_, row)| row)
}

/// An iterator over rows in key order, without the table prefix. It is not a snapshot: each row is
/// read when it is reached.
pub(crate) struct Found<'a> {
    rows: &'a Rows,
    first: Bound<Vec<u8>>,
    last: Bound<Vec<u8>>,
}

#[derive(Clone, Copy)]
enum End {
    Front,
    Back,
}

impl End {
    fn of<T>(self, mut rows: impl DoubleEndedIterator<Item = T>) -> Option<T> {
        match self {
            Self::Front => rows.next(),
            Self::Back => rows.next_back(),
        }
    }

    /// Whether `key` is closer to this end than `than`.
    fn is_nearer(self, key: &[u8], than: &[u8]) -> bool {
        let nearer = match self {
            Self::Front => Ordering::Less,
            Self::Back => Ordering::Greater,
        };
        key.cmp(than) == nearer
    }
}

impl Found<'_> {
    /// Takes the next row from one end, with its prefixed key.
    fn step(&mut self, end: End) -> Result<Option<(Vec<u8>, sled::IVec)>, StoreError> {
        ROWS_READ.fetch_add(1, Relaxed);
        // Hold the lock so that no row moves from memory to sled between the lookups.
        let fresh = self.rows.fresh.read();
        loop {
            let left = (borrowed(&self.first), borrowed(&self.last));
            if is_empty(left) {
                return Ok(None);
            }
            let stored = end.of(self.rows.stored.range::<&[u8], _>(left));
            let stored = stored.transpose().map_err(StoreError::Read)?;
            let stored = stored.map(|(key, value)| (key.to_vec(), to_plain(&key, value)));
            let packed = packs::outermost(&self.rows.stored, left, matches!(end, End::Back))?;
            let stored = match (stored, packed) {
                (Some(alone), Some(packed)) if end.is_nearer(&alone.0, &packed.0) => Some(alone),
                (alone, packed) => packed.or(alone),
            };
            let stored = stored.map(|(key, value)| (key, Some(value)));
            let layers = [&fresh.leaving.others, &fresh.newest.others];
            let nearest = layers.into_iter().fold(stored, |nearest, layer| {
                match (end.of(layer.range::<[u8], _>(left)), nearest) {
                    (Some((key, _)), Some(nearest)) if end.is_nearer(&nearest.0, key) => {
                        Some(nearest)
                    }
                    (Some((key, value)), _) => Some((key.clone(), value.clone())),
                    (None, nearest) => nearest,
                }
            });
            let Some((key, value)) = nearest else {
                return Ok(None);
            };
            match end {
                End::Front => self.first = Bound::Excluded(key.clone()),
                End::Back => self.last = Bound::Excluded(key.clone()),
            }
            if let Some(value) = value {
                return Ok(Some((key, value)));
            }
        }
    }

    fn stripped(&mut self, end: End) -> Option<Result<(Vec<u8>, sled::IVec), StoreError>> {
        let strip = |(mut key, value): (Vec<u8>, sled::IVec)| {
            key.remove(0);
            (key, value)
        };
        let row = catching_panics(|| self.step(end));
        row.map(|row| row.map(strip)).transpose()
    }
}

fn borrowed(bound: &Bound<Vec<u8>>) -> Bound<&[u8]> {
    match bound {
        Bound::Included(key) => Bound::Included(key),
        Bound::Excluded(key) => Bound::Excluded(key),
        Bound::Unbounded => Bound::Unbounded,
    }
}

/// Whether the range is empty. The standard library's maps panic on an inverted range.
fn is_empty(left: (Bound<&[u8]>, Bound<&[u8]>)) -> bool {
    use Bound::{Excluded, Included};
    match left {
        (Included(first), Included(last)) => first > last,
        (Included(first) | Excluded(first), Included(last) | Excluded(last)) => first >= last,
        _ => false,
    }
}

impl Iterator for Found<'_> {
    type Item = Result<(Vec<u8>, sled::IVec), StoreError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.stripped(End::Front)
    }
}

impl DoubleEndedIterator for Found<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.stripped(End::Back)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::database::Database;
    use crate::database::tables::Table;

    #[derive(Clone, Debug)]
    enum Step {
        Write(Vec<(u8, Option<u8>)>),
        Send,
        Forget,
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let row = (0..20u8, prop::option::of(any::<u8>()));
        let write = prop::collection::vec(row, 1..8).prop_map(Step::Write);
        prop::collection::vec(
            prop_oneof![3 => write, 1 => Just(Step::Send), 1 => Just(Step::Forget)],
            1..12,
        )
    }

    fn key(short: u8) -> Vec<u8> {
        vec![1, short]
    }

    /// Backups and snapshots consist of chunks, and have plain rows.
    #[test]
    fn compressed_rows_and_those_of_older_versions_are_read_and_exported_plain() {
        let db = sled::Config::new().temporary(true).open().unwrap();
        let tree = db.open_tree("rows").unwrap();
        let rows = Rows::new(tree.clone());
        let submission = |last: u8| {
            let mut id = [0x70; 16];
            id[15] = last;
            Table::Submissions.key(&id)
        };
        let event = |seq: u64| Table::Events.key(&seq.to_be_bytes());
        let older = (event(1), vec![1; 2000]);
        let bundled = [1, 2].map(|last| (submission(last), vec![last; 900]));
        let packed = [2, 3].map(|seq| (event(seq), vec![3; 900]));
        let alone = [submission(3), event(4)].map(|key| (key, vec![4; 3000]));
        let written = [bundled, packed, alone].concat();
        tree.insert(&older.0, &older.1[..]).unwrap();
        let writes = written.iter().cloned();
        rows.put(writes.map(|(key, value)| (key, Some(value))).collect());
        rows.send();
        rows.store(|| Ok(())).unwrap();
        rows.forget().unwrap();

        let expected = BTreeMap::from_iter(written.into_iter().chain([older]));
        for (key, value) in &expected {
            assert_eq!(rows.get(key).unwrap().unwrap(), value);
        }
        let events = rows.between(Bound::Included(event(0)), Bound::Excluded(event(9)));
        let lengths = events.map(|row| row.unwrap().1.len());
        assert_eq!(Vec::from_iter(lengths), [2000, 900, 900, 3000]);
        let chunk = rows.stored_chunk(Bound::Unbounded, usize::MAX).unwrap();
        assert!(chunk.stored_bytes < 2500, "{}", chunk.stored_bytes);
        let exported = chunk.rows.iter();
        let exported = exported.map(|(key, value)| (key.to_vec(), value.to_vec()));
        assert_eq!(BTreeMap::from_iter(exported), expected);
    }

    /// What the cache has dropped, a second scan must read from the file again.
    #[test]
    fn a_scan_leaves_few_pages_in_the_cache() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).unwrap();
        let row = |number: u32| (Table::Notes.key(&number.to_be_bytes()), Some(vec![1; 1000]));
        open().load((0..16_000).map(row).collect()).unwrap();
        let database = open();
        let bytes_read = || {
            let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
            let value = counters.split_whitespace().nth(1).unwrap();
            value.parse::<u64>().unwrap()
        };
        let [first, second] = [(); 2].map(|()| {
            let before = bytes_read();
            let rows = &database.disk().rows;
            rows.stored_chunk(Bound::Unbounded, usize::MAX).unwrap();
            bytes_read() - before
        });
        assert!(second > first / 2, "{first} and {second} bytes");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(60))]

        /// This holds wherever a row is stored, and in both directions of iteration.
        #[test]
        fn rows_are_the_same_in_memory_and_in_sled(
            steps in steps(),
            ends in prop::collection::vec(any::<bool>(), 24),
            first in 0..20u8,
            last in 0..20u8,
        ) {
            let db = sled::Config::new().temporary(true).open().expect("it opens");
            let rows = Rows::new(db.open_tree("rows").expect("it opens"));
            let mut expected = BTreeMap::new();
            for step in steps {
                match step {
                    Step::Write(writes) => {
                        expected.extend(writes.iter().copied());
                        let value = |value: Option<u8>| value.map(|value| vec![value]);
                        rows.put(writes.into_iter().map(|(at, content)| (key(at), value(content))).collect());
                    }
                    Step::Send => {
                        rows.store(|| Ok(())).expect("sled takes the ones before");
                        rows.send();
                    }
                    Step::Forget => {
                        rows.store(|| Ok(())).expect("sled takes them");
                        rows.forget().expect("sled is read");
                    }
                }
            }
            for short in 0..20 {
                let found = rows.get(&key(short)).expect("it reads").map(|value| value[0]);
                prop_assert_eq!(found, expected.get(&short).copied().flatten());
            }
            let mut left = expected.iter().filter_map(|(at, value)| Some((*at, (*value)?)));
            let mut left: std::collections::VecDeque<_> =
                left.by_ref().filter(|(at, _)| (first..last).contains(at)).collect();
            let mut found = rows.between(Bound::Included(key(first)), Bound::Excluded(key(last)));
            for from_front in ends {
                let (next, expected) = if from_front {
                    (found.next(), left.pop_front())
                } else {
                    (found.next_back(), left.pop_back())
                };
                let next = next.transpose().expect("it reads").map(|(key, value)| (key[0], value[0]));
                prop_assert_eq!(next, expected);
            }
        }
    }
}
