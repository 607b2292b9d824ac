//! Damage, power cuts, recovery and export, on stores whose complete content is known.

mod fixture;
mod reader;
mod replay;
mod segment_ends;
mod trials;
mod wrong_snapshots;

use std::assert_matches;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

use judging::ids::{ContentHash, Timestamp};
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use self::fixture::{Fixture, SUBMISSIONS, append, copy, flip, key, listing, open, try_open};
use crate::event_log::EventLog;
use crate::samples::nth_submission_id;
use crate::{
    DatabaseLoader, ExportSink, RestoreGuard, StoppedStore, Store, StoreConfig, StoreError,
};

async fn delete_everything(store: &Store) {
    store.delete_before(Timestamp(i64::MAX), 1000).await;
    store.sweep_artifacts().await.unwrap();
}

fn artifacts(store: &Store) -> usize {
    store.shared.artifacts.names().unwrap().count()
}

#[tokio::test]
async fn store_with_a_flipped_bit_refuses_to_open_and_recovers_without_loss() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    flip(
        &data.join("store/db"),
        fixture::marker(SUBMISSIONS - 31).as_bytes(),
    );
    let before = listing(&data);
    let refusal = try_open(&data).err().unwrap().to_string();
    assert!(refusal.contains("gavel admin recover --data"), "{refusal}");
    assert!(listing(&data) == before, "the files are unchanged");

    let stopped = StoppedStore::lock(&data).unwrap();
    let (report, aside) = stopped.recover(Timestamp(1), |_| None, &()).unwrap();
    assert_eq!(report.lost, crate::Losses::default());
    assert!(stopped.check(&()).unwrap().damage.is_empty());
    drop(stopped);
    let store = open(&data);
    assert!(fixture.is_complete(&store).unwrap());
    assert_eq!(store.event_log().read(0, 100_000).unwrap(), fixture.events);

    let files = artifacts(&store);
    delete_everything(&store).await;
    assert_eq!(
        artifacts(&store),
        files,
        "the damaged database may refer to them"
    );
    fs::remove_dir_all(aside.unwrap()).unwrap();
    delete_everything(&store).await;
    assert!(
        artifacts(&store) <= 1,
        "only a waiting submission keeps its file"
    );
}

#[tokio::test]
async fn an_older_copy_of_the_database_is_refused() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    let store = open(&data);
    let older = fixture.scratch();
    copy(&data.join("store"), &older);
    store
        .write_local_records(vec![key("valid", "", 9)])
        .await
        .unwrap();
    store.close();
    fs::remove_dir_all(data.join("store")).unwrap();
    copy(&older, &data.join("store"));
    assert!(matches!(try_open(&data), Err(StoreError::Damaged { .. })));
    let report = StoppedStore::lock(&data).unwrap().check(&()).unwrap();
    assert!(report.lost.records, "{report:?}");
}

#[tokio::test]
async fn files_without_a_database_are_refused_and_a_replica_starts_empty() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    fs::write(data.join("store/db"), "").unwrap();
    fs::remove_file(data.join("store.checkpoint")).unwrap();
    assert!(matches!(try_open(&data), Err(StoreError::Damaged { .. })));
    let config = StoreConfig {
        is_replica: true,
        ..StoreConfig::new(&data)
    };
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(77)));
    let store = Store::open(config, &tree, clock).unwrap();
    assert_eq!(store.event_log().last_seq(), 0);
    assert!(data.join("store.corrupt-77/conf").exists());
    let files = artifacts(&store);
    delete_everything(&store).await;
    assert!(files > 0 && artifacts(&store) == files);
}

/// Otherwise the janitor would panic on the damaged page in every pass.
#[tokio::test]
async fn damaged_page_found_at_run_time_escalates_and_fails_the_next_open() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    let escalated = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&escalated);
    let tree = Supervision::new(Faults::off(), move |_| flag.store(true, Ordering::SeqCst));
    let store = Store::open(
        StoreConfig::new(&data),
        &tree,
        Arc::new(ManualClock::default()),
    );
    let store = store.unwrap();
    flip(&data.join("store/db"), fixture::marker(41).as_bytes());
    assert_matches!(
        store.submission(nth_submission_id(41)),
        Err(StoreError::Damaged { .. })
    );
    assert!(escalated.load(Ordering::SeqCst));
    store.close();
    assert!(matches!(try_open(&data), Err(StoreError::Damaged { .. })));
}

/// Restores an export, and changes the store whenever the export passes on a file.
struct Disturbing<'a> {
    store: &'a Store,
    loader: DatabaseLoader,
    target: &'a std::path::Path,
    next: u64,
}

impl ExportSink for Disturbing<'_> {
    fn rows(&mut self, rows: &[u8]) -> io::Result<()> {
        self.loader
            .add_exported_rows(rows)
            .map_err(io::Error::other)
    }

    fn artifact(&mut self, hash: &ContentHash, content: &[u8]) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        if self.next < SUBMISSIONS + 10 {
            let mut other = Discard;
            let second = self.store.export_all(&mut other);
            assert_matches!(second, Err(StoreError::ExportRunning));
            runtime.block_on(delete_everything(self.store));
            runtime.block_on(append(self.store, self.next..self.next + 1));
            self.next += 1;
        }
        fs::write(
            self.target.join("artifacts").join(hash.to_string()),
            content,
        )
    }
}

struct Discard;

impl ExportSink for Discard {
    fn rows(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn artifact(&mut self, _: &ContentHash, _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn an_export_is_consistent_while_submissions_are_added_and_deleted() {
    let fixture = Fixture::new().await;
    let store = open(&fixture.stopped());
    let target = fixture.scratch();
    let restoring = RestoreGuard::begin(&target, Vec::new(), "now", Faults::off());
    let restoring = restoring.unwrap();
    let building = restoring.directory();
    fs::create_dir(building.join("artifacts")).unwrap();
    let mut sink = Disturbing {
        store: &store,
        loader: DatabaseLoader::create(&building.join("store")).unwrap(),
        target: &building,
        next: SUBMISSIONS,
    };
    let exported = std::thread::scope(|scope| scope.spawn(|| store.export_all(&mut sink)).join());
    exported.unwrap().unwrap();
    sink.loader.finish().unwrap();
    assert_matches!(
        crate::ensure_no_interrupted_restore_or_recovery(&target),
        Err(StoreError::Interrupted { .. })
    );
    restoring.complete().unwrap();
    drop(restoring);
    let report = StoppedStore::lock(&target).unwrap().check(&()).unwrap();
    assert_eq!(report.damage, Vec::<String>::new());
    let restored = open(&target);
    assert_eq!(
        restored.event_log().read(0, 1000).unwrap(),
        store.event_log().read(0, 1000).unwrap()
    );
    assert!(
        restored
            .submission(nth_submission_id(SUBMISSIONS + 9))
            .unwrap()
            .is_some()
    );
    assert_eq!(
        restored.records_digest().unwrap(),
        store.records_digest().unwrap()
    );
}

#[tokio::test]
async fn missing_artifact_fails_exports_until_recovery_and_is_restored_by_resubmission() {
    let fixture = Fixture::new().await;
    let data = fixture.stopped();
    let mut large = fixture::submission(0);
    let hash = ContentHash::of(&large.files[0].content);
    fs::remove_file(crate::artifact_path(&data, &hash)).unwrap();
    let stopped = StoppedStore::lock(&data).unwrap();
    let exported = stopped.export(&mut Discard, &());
    assert_matches!(exported, Err(StoreError::Damaged { .. }));
    let (report, _) = stopped.recover(Timestamp(1), |_| None, &()).unwrap();
    assert_eq!(
        Vec::from_iter(report.lost.files),
        [(nth_submission_id(0), hash)]
    );
    drop(stopped);
    let store = open(&data);
    store.export_all(&mut Discard).unwrap();
    assert!(store.submission(nth_submission_id(0)).is_err());
    large.id = nth_submission_id(9999);
    large.idempotency_key = None;
    let again = judging::events::Event::SubmissionAccepted(Box::new(large));
    store.event_log().append(vec![again]).await.unwrap();
    assert_eq!(
        store.submission(nth_submission_id(0)).unwrap(),
        Some(fixture::submission(0))
    );
}
