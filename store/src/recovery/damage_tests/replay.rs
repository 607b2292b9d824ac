//! The snapshots that limit a start's replay: against sled's own, and after crashes and damage.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::fixture::{Random, append, copy, flip, listing, open, submission};
use super::reader::{Rows, assert_readable, churn};
use crate::database::Database;
use crate::database::checkpoint::Checkpoint;
use crate::database::inspection::Inspection;
use crate::database::replay_limit::advance;
use crate::database::sled_files::{Log, SEGMENT_BYTES, Snapshot, advance_snapshot};
use crate::database::tables::{Table, Writes};
use crate::samples::nth_submission_id;
use crate::{Store, StoreConfig, StoreError};

/// A database in `store` below a directory, and the rows that it must have.
struct Site {
    dir: tempfile::TempDir,
    database: Database,
    expected: Rows,
    random: Random,
}

impl Site {
    fn new(seed: u64) -> Self {
        let dir = tempfile::tempdir().unwrap();
        Self {
            database: Database::open(&dir.path().join("store"), 1 << 20).unwrap(),
            dir,
            expected: Rows::new(),
            random: Random(seed),
        }
    }

    fn path(&self) -> PathBuf {
        self.dir.path().join("store")
    }

    /// Makes and settles commits. Returns a position for a snapshot.
    fn churn(&mut self, commits: usize, value_bytes: usize) -> u64 {
        for _ in 0..commits {
            let random = &mut self.random;
            churn(&self.database, &mut self.expected, random, value_bytes);
            self.database.settle().unwrap();
        }
        let disk = self.database.disk();
        disk.before_last_commit.load(Ordering::Acquire) / SEGMENT_BYTES * SEGMENT_BYTES
    }

    /// The files as `kill -9` leaves them.
    fn killed(&self) -> tempfile::TempDir {
        let killed = tempfile::tempdir().unwrap();
        copy(self.dir.path(), killed.path());
        killed
    }
}

fn snapshots(store: &Path) -> Vec<(String, Vec<u8>)> {
    let name = |path: PathBuf| path.file_name().unwrap().to_string_lossy().into_owned();
    let files = listing(store).into_iter();
    let files = files.map(|(path, bytes)| (name(path), bytes));
    files.filter(|file| file.0.starts_with("snap.")).collect()
}

fn snapshot_position(store: &Path) -> u64 {
    Snapshot::newest(store).unwrap().unwrap().position
}

/// The snapshot that sled writes when it opens a copy of the files.
fn snapshots_after_a_start(site: &Site) -> Vec<(String, Vec<u8>)> {
    let copy = site.killed();
    let store = copy.path().join("store");
    drop(sled::Config::new().path(&store).open().unwrap());
    snapshots(&store)
}

fn lacks_segments(store: &Path, start: u64, end: u64) -> bool {
    let segments = Log::open(store).unwrap().segments;
    (start / SEGMENT_BYTES..end / SEGMENT_BYTES).any(|number| !segments.contains_key(&number))
}

#[test]
fn sled_gets_the_same_pages_with_the_advanced_snapshot() {
    let mut site = Site::new(1);
    let path = site.path();
    let mut has_blob = false;
    let mut has_reused_segment = false;
    for round in 0..6_u8 {
        site.churn(30, 3000);
        site.churn(3, 40_000);
        let batch = (0..50).map(|number| (Table::Cursors.key(&[number]), Some(vec![round])));
        site.database.commit(batch.collect()).unwrap();
        site.database.sync().unwrap();
        let start = snapshot_position(&path);
        let end = site.database.disk().log_position();
        has_blob |= fs::read_dir(path.join("blobs")).unwrap().next().is_some();
        has_reused_segment |= lacks_segments(&path, start, end);

        let reference = snapshots_after_a_start(&site);
        let position = advance_snapshot(&path, &Log::open(&path).unwrap(), end, &|| false);
        assert!(position.unwrap() > start);
        assert!(snapshots_after_a_start(&site) == reference, "round {round}");
    }
    assert!(has_blob && has_reused_segment);
}

/// This happens when sled writes faster than the snapshot's thread reads.
#[test]
fn segments_may_be_reused_before_or_while_they_are_read() {
    for seed in 0..4 {
        let mut site = Site::new(seed);
        let path = site.path();
        for round in 0..2 {
            let start = snapshot_position(&path);
            let end = site.churn(25, 3000);
            let outdated = Log::open(&path).unwrap();
            site.churn(70, 3000);
            assert!(lacks_segments(&path, start, end));
            match seed % 2 {
                0 => advance(site.database.disk(), end, &|| false).unwrap(),
                _ => drop(advance_snapshot(&path, &outdated, end, &|| false).unwrap()),
            }
            assert_eq!(snapshot_position(&path), end);
            let killed = site.killed();
            let context = format!("seed {seed}, round {round}");
            assert_readable(&killed.path().join("store"), &site.expected, &context);
        }
    }
}

#[test]
fn a_crash_at_any_step_of_a_snapshot_loses_nothing() {
    let mut site = Site::new(2);
    let path = site.path();
    let first = site.churn(20, 3000);
    advance(site.database.disk(), first, &|| false).unwrap();
    let second = site.churn(20, 3000);
    // Only the redo files have this commit.
    churn(&site.database, &mut site.expected, &mut site.random, 3000);
    let before = site.killed();
    let (old_name, _) = snapshots(&path).remove(0);
    advance(site.database.disk(), second, &|| false).unwrap();
    let [(name, content)] = &snapshots(&path)[..] else {
        panic!("the old snapshot is removed");
    };
    let temporary = format!("{name}.generating");
    let steps = [
        ("created", &temporary, &content[..0]),
        ("half written", &temporary, &content[..content.len() / 2]),
        ("written", &temporary, &content[..]),
        ("renamed", name, &content[..]),
        ("old one removed", name, &content[..]),
    ];
    for (step, file, bytes) in steps {
        let crashed = tempfile::tempdir().unwrap();
        copy(before.path(), crashed.path());
        let store = crashed.path().join("store");
        fs::write(store.join(file), bytes).unwrap();
        if step == "old one removed" {
            fs::remove_file(store.join(&old_name)).unwrap();
        }
        assert!(!Inspection::of(&store).unwrap().needs_full_check, "{step}");
        assert_readable(&store, &site.expected, step);
    }
    let killed = site.killed();
    let store = killed.path().join("store");
    let checkpoint = Checkpoint::read(&store).unwrap().unwrap().unwrap();
    assert_eq!(checkpoint.snapshot, second);
    assert_readable(&store, &site.expected, "complete");
}

/// A snapshot after the damage would keep the next start from finding it.
#[test]
fn a_damaged_log_or_a_stop_leaves_the_old_snapshot() {
    let mut site = Site::new(3);
    let path = site.path();
    let first = site.churn(20, 3000);
    advance(site.database.disk(), first, &|| false).unwrap();
    let before = snapshots(&path);
    let marker = b"a row that is damaged";
    // Its neighbours give it a leaf that later commits do not write again.
    let neighbour = |number: u8| (Table::Cursors.key(&[number]), Some(vec![number; 3000]));
    let mut writes: Writes = (0..=u8::MAX).map(neighbour).collect();
    writes.insert(Table::Cursors.key(b"row"), Some(marker.to_vec()));
    site.database.write(&mut writes).unwrap();
    site.database.publish(writes, || ()).unwrap();
    site.database.settle().unwrap();
    let damaged = site.database.disk().log_position();
    while site.churn(1, 3000) < damaged {}
    let end = site.database.disk().log_position();

    assert!(advance(site.database.disk(), end, &|| true).is_err());
    flip(&path.join("db"), marker);
    let error = advance(site.database.disk(), end, &|| false).unwrap_err();
    assert!(error.to_string().contains("checksums"), "{error}");
    assert!(snapshots(&path) == before);
    let killed = site.killed();
    let opened = Database::open(&killed.path().join("store"), 1 << 20);
    assert!(matches!(opened, Err(StoreError::Damaged { .. })));
}

#[tokio::test]
async fn a_running_store_keeps_the_log_after_its_snapshot_short() {
    const LIMIT: u64 = SEGMENT_BYTES / 2;
    let dir = tempfile::tempdir().unwrap();
    let config = StoreConfig {
        redo_bytes: 64 << 10,
        replay_bytes: LIMIT,
        ..StoreConfig::new(dir.path())
    };
    let tree = Supervision::new(Faults::off(), |escalation| panic!("{escalation:?}"));
    let store = Store::open(config, &tree, Arc::new(ManualClock::default())).unwrap();
    append(&store, 0..600).await;
    let unreplayed = |database: &Database| {
        database.await_replay_limit();
        let end = database.disk().log_position();
        assert!(end > 10 * LIMIT, "{end}");
        Ok(end - snapshot_position(&dir.path().join("store")))
    };
    let deadline = Instant::now() + Duration::from_secs(60);
    // The commits that sled has taken last are never in the snapshot.
    while store.shared.with(unreplayed).unwrap() > 3 * LIMIT + SEGMENT_BYTES {
        assert!(Instant::now() < deadline, "the snapshot does not advance");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    store.close();
    let store = open(dir.path());
    for number in 0..600 {
        let found = store.submission(nth_submission_id(number)).unwrap();
        assert!(found == Some(submission(number)), "{number}");
    }
}
