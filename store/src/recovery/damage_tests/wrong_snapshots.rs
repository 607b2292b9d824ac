//! Snapshots that match their checksum, but not the log.

use std::assert_matches;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use judging::ids::Timestamp;

use super::Discard;
use super::fixture::{Fixture, SUBMISSIONS, append, listing, open, try_open};
use crate::database::checkpoint::{Checkpoint, CheckpointFile};
use crate::database::inspection::WRONG_SNAPSHOT;
use crate::database::sled_files::{Log, SEGMENT_BYTES, Snapshot, advance_snapshot};
use crate::event_log::EventLog;
use crate::{Losses, StoppedStore, StoreError};

fn snapshot_file(data: &Path) -> PathBuf {
    let mut files = listing(&data.join("store")).into_keys();
    let snapshot = files.find(|path| path.to_string_lossy().contains("/snap."));
    snapshot.unwrap()
}

/// Replaces the content of the snapshot, and gives it a matching checksum.
fn edit_snapshot(data: &Path, edit: impl FnOnce(&mut Vec<u8>)) {
    let path = snapshot_file(data);
    let mut bytes = fs::read(&path).unwrap();
    bytes.truncate(bytes.len() - 12);
    edit(&mut bytes);
    let checksum = crc32fast::hash(&bytes);
    bytes.extend((bytes.len() as u64).to_le_bytes());
    bytes.extend(checksum.to_le_bytes());
    fs::write(path, bytes).unwrap();
}

/// Makes the snapshot claim the log up to the start of its last segment. Returns that position.
fn omit_messages(data: &Path) -> u64 {
    let store = data.join("store");
    let (last, _) = Log::open(&store).unwrap().segments.pop_last().unwrap();
    let position = last * SEGMENT_BYTES;
    assert!(position > Snapshot::newest(&store).unwrap().unwrap().position);
    edit_snapshot(data, |bytes| {
        bytes[..8].copy_from_slice(&(position + 1).to_le_bytes());
    });
    position
}

fn edit_checkpoint(data: &Path, edit: impl FnOnce(&mut Checkpoint)) {
    let store = data.join("store");
    let mut checkpoint = Checkpoint::read(&store).unwrap().unwrap().unwrap();
    edit(&mut checkpoint);
    let file = CheckpointFile::open(&store, checkpoint).unwrap();
    file.write().unwrap();
}

/// A store as a writer without verification leaves it, whose checkpoint names the wrong snapshot.
fn with_unverified_omission(fixture: &Fixture) -> PathBuf {
    let data = fixture.stopped();
    let position = omit_messages(&data);
    edit_checkpoint(&data, |checkpoint| {
        checkpoint.snapshot = position;
        checkpoint.doubts_snapshot = true;
    });
    data
}

fn assert_starts_complete(fixture: &Fixture, data: &Path) {
    let store = open(data);
    assert!(fixture.is_complete(&store).unwrap());
    assert_eq!(store.event_log().read(0, 100_000).unwrap(), fixture.events);
    store.close();
    let report = StoppedStore::lock(data).unwrap().check(&()).unwrap();
    assert_eq!(report.damage, Vec::<String>::new());
}

#[tokio::test]
async fn a_start_repairs_a_wrong_snapshot_from_the_log() {
    let fixture = Fixture::new().await;
    let unverified = with_unverified_omission(&fixture);
    let after_a_panic = with_unverified_omission(&fixture);
    fs::write(after_a_panic.join("store/damaged"), "sled panicked").unwrap();
    let after_the_checkpoint = fixture.killed();
    omit_messages(&after_the_checkpoint);
    let missing = fixture.stopped();
    fs::remove_file(snapshot_file(&missing)).unwrap();
    for data in [unverified, after_a_panic, after_the_checkpoint, missing] {
        assert_starts_complete(&fixture, &data);
        assert!(!data.join("store.replaced").exists());
    }
}

#[tokio::test]
async fn a_check_and_a_backup_report_a_wrong_snapshot_and_a_recovery_loses_nothing() {
    let fixture = Fixture::new().await;
    let omitting = with_unverified_omission(&fixture);
    let with_extra_page = fixture.stopped();
    // A free page whose message is at a place where the log has none.
    edit_snapshot(&with_extra_page, |bytes| bytes.extend([0; 11].repeat(500)));
    for data in [omitting, with_extra_page] {
        let stopped = StoppedStore::lock(&data).unwrap();
        assert_eq!(stopped.check(&()).unwrap().damage, [WRONG_SNAPSHOT]);
        let exported = stopped.export(&mut Discard, &());
        assert_matches!(exported, Err(StoreError::Damaged { .. }));
        let (report, _) = stopped.recover(Timestamp(1), |_| None, &()).unwrap();
        assert_eq!(report.lost, Losses::default());
        drop(stopped);
        assert_starts_complete(&fixture, &data);
    }
}

#[tokio::test]
async fn a_backup_of_a_running_store_finds_a_wrong_snapshot_and_the_next_start_repairs_it() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    append(&store, 0..SUBMISSIONS).await;
    store.shared.with(|database| database.settle()).unwrap();
    store.close();
    let store = open(dir.path());
    append(&store, SUBMISSIONS..2 * SUBMISSIONS).await;
    store.shared.with(|database| database.settle()).unwrap();
    let events = store.event_log().read(0, 100_000).unwrap();
    store.export_all(&mut Discard).unwrap();

    let position = omit_messages(dir.path());
    let vouch = |database: &crate::database::Database| {
        database.disk().checkpoint.lock().checkpoint.snapshot = position;
        Ok(())
    };
    store.shared.with(vouch).unwrap();
    let exported = store.export_all(&mut Discard);
    assert_matches!(exported, Err(StoreError::Damaged { .. }));
    store.close();
    let store = open(dir.path());
    assert_eq!(store.event_log().read(0, 100_000).unwrap(), events);
}

/// When it opens a database, sled blanks the segments that its snapshot does not name.
#[tokio::test]
async fn a_wrong_snapshot_whose_omitted_segment_is_gone_is_reported_as_damage() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    let store = open(&data);
    append(&store, SUBMISSIONS..3 * SUBMISSIONS).await;
    store.close();
    let position = omit_messages(&data);
    let path = data.join("store");
    let omitted = Log::open(&path).unwrap().segments[&(position / SEGMENT_BYTES - 1)];
    let file = fs::File::options().write(true).open(path.join("db"));
    let blank = vec![0; SEGMENT_BYTES as usize];
    file.unwrap().write_all_at(&blank, omitted.offset).unwrap();
    edit_checkpoint(&data, |checkpoint| {
        checkpoint.snapshot = position;
        checkpoint.doubts_snapshot = true;
    });
    let before = listing(&path);
    assert!(matches!(try_open(&data), Err(StoreError::Damaged { .. })));
    assert!(listing(&path) == before, "the files are unchanged");
    let report = StoppedStore::lock(&data).unwrap().check(&()).unwrap();
    assert_ne!(report.lost, Losses::default());
}

#[tokio::test]
async fn a_snapshot_that_omits_a_segment_does_not_replace_the_old_one() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    let store = data.join("store");
    let before = listing(&store);
    let mut log = Log::open(&store).unwrap();
    let (last, _) = log.segments.pop_last().unwrap();
    log.segments.pop_last();
    let error = advance_snapshot(&store, &log, last * SEGMENT_BYTES, &|| false).unwrap_err();
    assert_eq!(error.to_string(), "the new snapshot differs from the log");
    assert!(listing(&store) == before);
}

/// The log is intact, and only sled's own assertion shows that the entry is another page's.
#[tokio::test]
async fn a_panic_of_sled_in_a_read_is_damage_and_the_next_start_repairs_it() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    open(&data).close();
    let snapshot = Snapshot::newest(&data.join("store")).unwrap().unwrap();
    let entries = snapshot.entries_with_two_pages_swapped();
    edit_snapshot(&data, |bytes| {
        bytes.truncate(bytes.len() - entries.len());
        bytes.extend(entries);
    });
    let store = open(&data);
    let no_writes = crate::database::tables::Writes::new();
    let chunks = store.shared.settled_chunks(&no_writes, 1 << 20);
    let error = chunks.filter_map(Result::err).next().unwrap();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error}");
    assert!(error.to_string().contains("expected pid"), "{error}");
    store.close();
    assert_starts_complete(&fixture, &data);
}
