//! The database: tables, transactions and durable writes on Linux. A commit is written to a redo
//! file and served from memory. Commits are later moved into sled in batches, which is called
//! settling.
//!
//! **Invariants**: only the store thread writes. sled's `flush()` only calls `sync_file_range`, so
//! [`Database::sync`] also calls fdatasync on its own descriptor of the data file. Directory
//! entries are synced once, on opening.

pub(crate) mod ballast;
pub(crate) mod blobs;
pub(crate) mod checkpoint;
pub(crate) mod compaction;
pub(crate) mod disk;
pub(crate) mod free_segments;
pub(crate) mod inspection;
pub(crate) mod layer;
pub(crate) mod lock;
pub(crate) mod open;
pub(crate) mod redo;
pub(crate) mod replay_limit;
pub(crate) mod rows;
pub(crate) mod sled_files;
pub(crate) mod tables;

use std::any::Any;
use std::ops::Bound;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;

use parking_lot::Mutex;
use supervision::panic_text;

use crate::backup::changes::Changes;
use crate::database::checkpoint::Commit;
use crate::database::disk::Disk;
use crate::database::redo::Redo;
use crate::database::replay_limit::ReplayLimit;
use crate::database::rows::{Chunk, Found, catching_panics};
use crate::database::tables::{Table, Writes};
use crate::schema::codec::{Record, decode};
use crate::schema::keys;
use crate::schema::layouts::AppliedRecord;
use crate::{Shared, StoreError};

/// Commits block when the backlog for sled reaches this multiple of the batch size.
const BEHIND: u64 = 4;

/// An open database.
pub(crate) struct Database {
    disk: Arc<Disk>,
    redo: Mutex<Redo>,
    /// The thread that moves the previous redo round into sled.
    settler: Mutex<Option<JoinHandle<Result<(), StoreError>>>>,
    replay_limit: Mutex<ReplayLimit>,
    /// Receives a copy of each commit while an export runs.
    export: Mutex<Weak<Changes>>,
    /// The same for a compaction.
    mirror: Mutex<Weak<Changes>>,
}

impl Database {
    /// Opens or creates the database in `dir`. The caller holds the lock of the data directory.
    pub(crate) fn open(dir: &Path, cache_bytes: u64) -> Result<Self, StoreError> {
        let (disk, redo) = open::open(dir, cache_bytes)?;
        Ok(Self {
            disk: Arc::new(disk),
            redo: Mutex::new(redo),
            settler: Mutex::default(),
            replay_limit: Mutex::default(),
            export: Mutex::default(),
            mirror: Mutex::default(),
        })
    }

    pub(crate) fn get(&self, table: Table, key: &[u8]) -> Result<Option<sled::IVec>, StoreError> {
        self.get_full(&table.key(key))
    }

    /// Reads a row by its prefixed key.
    pub(crate) fn get_full(&self, key: &[u8]) -> Result<Option<sled::IVec>, StoreError> {
        self.disk.rows.get(key)
    }

    /// Returns the rows whose keys start with `prefix`.
    pub(crate) fn prefix(&self, table: Table, prefix: &[u8]) -> Found<'_> {
        let first = table.key(prefix);
        let mut behind = first.clone();
        // No table's byte is 255, so at least that byte remains.
        while behind.pop_if(|byte| *byte == u8::MAX).is_some() {}
        if let Some(byte) = behind.last_mut() {
            *byte += 1;
        }
        let behind = Bound::Excluded(behind);
        self.disk.rows.between(Bound::Included(first), behind)
    }

    /// Returns the rows from `from` on.
    pub(crate) fn from(&self, table: Table, from: &[u8]) -> Found<'_> {
        let first = Bound::Included(table.key(from));
        self.disk.rows.between(first, Bound::Excluded(table.end()))
    }

    /// Returns the rows up to and including `last`.
    pub(crate) fn up_to(&self, table: Table, last: &[u8]) -> Found<'_> {
        let last = Bound::Included(table.key(last));
        self.disk
            .rows
            .between(Bound::Included(table.key(&[])), last)
    }

    /// Returns the rows in the range `from..below`.
    pub(crate) fn range(&self, table: Table, from: &[u8], below: &[u8]) -> Found<'_> {
        let first = Bound::Included(table.key(from));
        let below = Bound::Excluded(table.key(below));
        self.disk.rows.between(first, below)
    }

    /// Returns the settled rows of all tables, with prefixed keys.
    #[cfg(test)]
    pub(crate) fn everything(
        &self,
    ) -> impl Iterator<Item = Result<(sled::IVec, sled::IVec), StoreError>> {
        self.disk.rows.stored()
    }

    /// Copies all later commits to `changes`, until that is dropped. Returns the earlier writes
    /// that are not settled.
    pub(crate) fn copy_commits_to(&self, changes: &Arc<Changes>) -> Result<Writes, StoreError> {
        let mut export = self.export.lock();
        if export.strong_count() > 0 {
            return Err(StoreError::ExportRunning);
        }
        *export = Arc::downgrade(changes);
        Ok(self.disk.rows.unsettled())
    }

    pub(crate) fn copies_commits_to(&self, changes: &Arc<Changes>) -> bool {
        self.export.lock().ptr_eq(&Arc::downgrade(changes))
    }

    pub(crate) fn is_exporting(&self) -> bool {
        self.export.lock().strong_count() > 0
    }

    /// Like [`Database::copy_commits_to`], for a compaction.
    pub(crate) fn begin_mirror(&self, changes: &Arc<Changes>) -> Writes {
        let mut mirror = self.mirror.lock();
        *mirror = Arc::downgrade(changes);
        self.disk.rows.unsettled()
    }

    /// Copies later commits to `next`. Returns whether the earlier ones went to `previous`.
    pub(crate) fn continue_mirror(&self, previous: &Arc<Changes>, next: &Arc<Changes>) -> bool {
        let before = std::mem::replace(&mut *self.mirror.lock(), Arc::downgrade(next));
        before.ptr_eq(&Arc::downgrade(previous))
    }

    /// Adds the next commit number to `writes` and appends them atomically to a redo file. They are
    /// not visible until [`Database::publish`].
    pub(crate) fn write(&self, writes: &mut Writes) -> Result<(), StoreError> {
        let commit = self.disk.checkpoint.lock().checkpoint.commit.next();
        writes.insert(Commit::key(), Some(commit.to_bytes()));
        let written = self.redo.lock().append(writes);
        written.map_err(|error| StoreError::Write(error.into()))
    }

    /// Syncs the written commit, takes a lock, and makes the commit visible to readers. Returns the
    /// guard of the lock.
    pub(crate) fn publish<G>(
        &self,
        writes: Writes,
        lock: impl FnOnce() -> G,
    ) -> Result<G, StoreError> {
        self.redo.lock().sync().map_err(StoreError::Sync)?;
        let mut file = self.disk.checkpoint.lock();
        file.checkpoint.advance(&writes);
        file.write().map_err(StoreError::Sync)?;
        drop(file);
        let receivers = [self.export.lock(), self.mirror.lock()];
        for changes in receivers.iter().filter_map(|receiver| receiver.upgrade()) {
            changes.append(&writes);
        }
        let guard = lock();
        self.disk.rows.put(writes);
        Ok(guard)
    }

    /// Writes rows into sled durably but not atomically. Only for a database that is not in use.
    pub(crate) fn load(&self, writes: Writes) -> Result<(), StoreError> {
        self.disk.checkpoint.lock().checkpoint.advance(&writes);
        self.disk.rows.put(writes);
        self.disk.rows.send();
        self.disk.take_over()
    }

    /// Starts moving commits into sled in the background once the redo file holds `bytes`. New
    /// commits continue meanwhile.
    pub(crate) fn settle_when_due(&self, bytes: u64) -> Result<(), StoreError> {
        let fullness = self.redo.lock().bytes() / bytes.max(1);
        let is_busy = |settler: &JoinHandle<_>| !settler.is_finished();
        let is_busy = self.settler.lock().as_ref().is_some_and(is_busy);
        if fullness == 0 || (is_busy && fullness < BEHIND) {
            return Ok(());
        }
        self.await_settler()?;
        self.disk.rows.send();
        self.redo.lock().turn();
        let disk = Arc::clone(&self.disk);
        let settler = std::thread::Builder::new().name("store-settler".to_owned());
        let settler = settler.spawn(move || disk.take_over());
        *self.settler.lock() = Some(settler.map_err(StoreError::Thread)?);
        Ok(())
    }

    fn await_settler(&self) -> Result<(), StoreError> {
        let settler = self.settler.lock().take();
        settler.map_or(Ok(()), |settler| {
            let panicked =
                |panic: Box<dyn Any + Send>| Err(StoreError::Broken(panic_text(&*panic)));
            settler.join().unwrap_or_else(panicked)
        })
    }

    /// Moves all commits into sled, so that the next start has nothing to replay.
    pub(crate) fn settle(&self) -> Result<(), StoreError> {
        self.await_settler()?;
        let mut redo = self.redo.lock();
        if !redo.is_clear() {
            self.disk.rows.send();
            self.disk.take_over()?;
            redo.clear().map_err(StoreError::Sync)?;
        }
        Ok(())
    }

    /// Starts to shorten the log that the next start replays, if it is longer than `bytes`.
    pub(crate) fn limit_replay(&self, bytes: u64) {
        self.replay_limit.lock().enforce(&self.disk, bytes);
    }

    /// Makes the next start check the whole database.
    pub(crate) fn doubt_snapshot(&self) -> Result<(), StoreError> {
        self.disk.checkpoint.lock().checkpoint.doubts_snapshot = true;
        self.disk.sync_checkpoint()
    }

    /// Waits for what [`Database::limit_replay`] has started.
    #[cfg(test)]
    pub(crate) fn await_replay_limit(&self) {
        self.replay_limit.lock().join();
    }

    #[cfg(test)]
    pub(crate) fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Writes atomically into sled, bypassing the redo files. This is for bulk writes while
    /// everything is settled, and must not change an existing submission. The writes are not
    /// durable until [`Database::sync`].
    pub(crate) fn commit(&self, writes: Writes) -> Result<(), StoreError> {
        self.settle()?;
        self.disk.rows.apply(writes)
    }

    /// Makes all writes to sled durable.
    pub(crate) fn sync(&self) -> Result<(), StoreError> {
        self.disk.sync()
    }

    /// Bytes on disk, for metrics.
    pub(crate) fn bytes_on_disk(&self) -> u64 {
        self.disk.data.metadata().map_or(0, |data| data.len())
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // The thread keeps sled's files open, which would block reopening the database.
        if let Err(error) = self.await_settler() {
            tracing::warn!(%error, "the remaining redo entries will be applied at the next start");
        }
    }
}

impl Shared {
    /// Returns the settled rows in chunks of about `bytes`, except those that `newer` deletes or
    /// replaces. The database is not locked between chunks.
    pub(crate) fn settled_chunks(
        &self,
        newer: &Writes,
        bytes: usize,
    ) -> impl Iterator<Item = Result<Vec<(sled::IVec, sled::IVec)>, StoreError>> {
        self.chunks(bytes).map(|chunk| {
            let mut rows = chunk?.rows;
            rows.retain(|(key, _)| !newer.contains_key(&**key));
            Ok(rows)
        })
    }

    /// Returns all rows of sled in chunks of about `bytes`.
    fn chunks(&self, bytes: usize) -> impl Iterator<Item = Result<Chunk, StoreError>> {
        let mut next = Some(Bound::Unbounded);
        std::iter::from_fn(move || {
            let start = next.take()?;
            let chunk = self
                .with(|database| catching_panics(|| database.disk.rows.stored_chunk(start, bytes)));
            Some(chunk.inspect(|chunk| next = chunk.last.clone().map(Bound::Excluded)))
        })
    }
}

pub(crate) fn read<R: Record>(
    database: &Database,
    table: Table,
    key: &[u8],
) -> Result<Option<R>, StoreError> {
    Ok(database
        .get(table, key)?
        .as_deref()
        .map(decode)
        .transpose()?)
}

/// The newest sequence number in a database.
pub(crate) fn applied(database: &Database) -> Result<u64, StoreError> {
    let record = database.get(Table::Meta, keys::APPLIED)?;
    Ok(record
        .as_deref()
        .map(decode::<AppliedRecord>)
        .transpose()?
        .map_or(0, |record| record.seq))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scans_stay_within_their_table() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = Database::open(&dir.path().join("store"), 1 << 20).expect("it opens");
        let mut writes = Writes::new();
        for table in [Table::Pending, Table::Judgements, Table::Runs] {
            writes.insert(table.key(&[0]), Some(vec![table as u8]));
            writes.insert(table.key(&[255; 3]), Some(vec![table as u8]));
        }
        database.commit(writes).expect("it commits");
        let own = |item: Result<(Vec<u8>, sled::IVec), StoreError>| item.expect("it reads");
        let found: Vec<_> = database.from(Table::Judgements, &[]).map(own).collect();
        assert_eq!(
            found,
            [(vec![0], vec![3].into()), (vec![255; 3], vec![3].into())]
        );
        let backwards: Vec<_> = database
            .prefix(Table::Judgements, &[])
            .rev()
            .map(own)
            .collect();
        assert_eq!(backwards, found.into_iter().rev().collect::<Vec<_>>());
        assert_eq!(database.range(Table::Judgements, &[0], &[255]).count(), 1);
    }

    #[test]
    fn a_commit_spans_tables_and_survives_reopening() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).expect("it opens");
        let database = open();
        let mut writes = Writes::new();
        writes.insert(Table::Events.key(&[1]), Some(vec![10]));
        writes.insert(Table::Meta.key(&[2]), Some(vec![20]));
        writes.insert(Table::Submissions.key(&[3]), Some(vec![30]));
        database.commit(writes).expect("it commits");
        database.sync().expect("it syncs");
        drop(database);
        let database = open();
        for (table, key, value) in [
            (Table::Events, 1, 10),
            (Table::Meta, 2, 20),
            (Table::Submissions, 3, 30),
        ] {
            assert_eq!(
                database.get(table, &[key]).expect("it reads").as_deref(),
                Some(&[value][..])
            );
        }
    }

    #[test]
    fn commits_that_never_reached_sled_are_replayed_on_open() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).expect("it opens");
        let database = open();
        let row = |value: u8| [(Table::Events.key(&[1]), Some(vec![value]))].into();
        database.commit(row(1)).expect("it commits");
        database.sync().expect("it syncs");
        for value in [2, 3] {
            let mut writes = row(value);
            database.write(&mut writes).expect("it writes");
            database.publish(writes, || ()).expect("it is published");
        }
        let stored: Vec<_> = database.everything().map(Result::unwrap).collect();
        assert_eq!(stored[0].1, [1], "sled has the older row still");
        drop(database);
        let database = open();
        let found = database.get(Table::Events, &[1]).expect("it reads");
        assert_eq!(found.as_deref(), Some(&[3][..]));
        // Settled commits are not replayed from the redo file.
        database.commit(row(4)).expect("it commits");
        database.sync().expect("it syncs");
        drop(database);
        let found = open().get(Table::Events, &[1]).expect("it reads");
        assert_eq!(found.as_deref(), Some(&[4][..]));
    }

    #[test]
    fn commits_continue_while_earlier_ones_are_flushed_to_sled() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).expect("it opens");
        let database = open();
        let key = |n: u64| Table::Events.key(&n.to_be_bytes());
        for n in 0..1_000 {
            // Most rows are removed by the next commit.
            let mut writes: Writes = [(key(n), Some(vec![7; 3_000]))].into();
            if n % 100 > 0 {
                writes.insert(key(n - 1), None);
            }
            database.write(&mut writes).expect("it writes");
            database.publish(writes, || ()).expect("it is published");
            database
                .settle_when_due(256 << 10)
                .expect("sled takes over");
        }
        assert!(database.everything().next().is_some(), "sled has some");
        let numbers = |database: &Database| -> Vec<Vec<u8>> {
            let rows = database.prefix(Table::Events, &[]);
            rows.map(|row| row.expect("it reads").0).collect()
        };
        let expected: Vec<_> = (0..10u64)
            .map(|n| (n * 100 + 99).to_be_bytes().to_vec())
            .collect();
        assert_eq!(numbers(&database), expected);
        drop(database);
        assert_eq!(numbers(&open()), expected);
    }

    /// Losing such a page in a power cut would corrupt the database.
    #[test]
    fn blob_files_are_synced() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("store");
        let opened = Database::open(&path, 1 << 20).expect("it opens");
        let large = Some(vec![7; 300 << 10]);
        let writes = [(Table::Submissions.key(&[1]), large)];
        opened.commit(writes.into()).expect("it commits");
        opened.sync().expect("it syncs");
        let files = std::fs::read_dir(path.join("blobs")).expect("it lists");
        let files = files.count();
        assert!(files > 0, "sled keeps such a page in its log now");
        assert_eq!(opened.disk.blobs.synced(), files);
    }

    #[test]
    fn unfinished_sled_snapshot_loses_no_data() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("store");
        let opened = Database::open(&path, 1 << 20).expect("it opens");
        let mut writes = Writes::new();
        writes.insert(Table::Events.key(&[1]), Some(vec![10]));
        opened.commit(writes).expect("it commits");
        opened.sync().expect("it syncs");
        drop(opened);
        std::fs::write(path.join("snap.FFFFFFFFFFFFFFFF.generating"), b"half").expect("it writes");
        let opened = Database::open(&path, 1 << 20).expect("it opens again");
        let found = opened.get(Table::Events, &[1]).expect("it reads");
        assert_eq!(found.as_deref(), Some(&[10][..]));
    }
}
