//! Uploads end to end: what is kept, what is refused, and what a judgement under way sees.

use std::assert_matches;
use std::fs;
use std::time::Duration;

use futures_util::FutureExt;
use judging::ids::{ContentHash, Timestamp};
use judging::records::commits::{AGGREGATE_REVISION_RECORDS, CommitId, Condition};
use judging::records::{Aggregate, Commit, RecordSet, Write};
use store::records::Records;
use store::{Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use super::*;
use crate::problems::VersionState::{self, Deleted, Uploaded};
use crate::problems::{PackageUnavailable, VersionRecord};

/// Writes the package `sum` with this answer to its only testcase.
fn write(dir: &Path, answer: &str) {
    let root = dir.join("sum");
    for sub in ["data/sample", "data/secret", "submissions/accepted"] {
        fs::create_dir_all(root.join(sub)).unwrap();
    }
    fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
    fs::write(root.join(".timelimit"), "1\n").unwrap();
    fs::write(root.join("data/secret/1.in"), "1 2\n").unwrap();
    fs::write(root.join("data/secret/1.ans"), answer).unwrap();
}

struct Fixture {
    records: Records,
    library: ProblemLibrary,
    id: ProblemId,
    dir: tempfile::TempDir,
}

/// Opens a library in which `sum` is also a configured problem.
fn open(dir: &Path, store: &Store) -> ProblemLibrary {
    write(&dir.join("problems"), "0\n");
    let library = ProblemLibrary::load(vec![dir.join("problems")], dir);
    library.enable_uploads(&dir.join("packages")).unwrap();
    library.follow_records(store, true);
    library
}

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let tree = Supervision::new(Faults::off(), |_| {});
        let store = Store::open(
            StoreConfig::new(dir.path().join("data")),
            &tree,
            SystemClock::shared(),
        )
        .unwrap();
        Self {
            records: Records::new(&store, store.clone()),
            library: open(dir.path(), &store),
            id: "sum".into(),
            dir,
        }
    }

    fn restart(&mut self) {
        self.library = open(self.dir.path(), self.records.store());
    }

    fn incoming(&self, answer: &str) -> StagingDir {
        let incoming = self.library.create_staging_dir().unwrap();
        write(incoming.path(), answer);
        incoming
    }

    fn hold(&self, answer: &str) -> ContentHash {
        let incoming = self.incoming(answer);
        let hash = StagedPackage::read(&incoming, &self.id)
            .unwrap()
            .package
            .hash;
        self.library
            .store_and_hold(&incoming, &(self.id.clone(), hash))
            .unwrap()
            .hash
    }

    /// Writes a record. The clock stands still.
    async fn record(&self, hash: ContentHash, fate: VersionState) -> Write {
        let entry = self
            .library
            .next_inventory_entry((self.id.clone(), hash), fate, Timestamp(1));
        let write = VersionRecord::from(entry).to_write();
        self.apply(write.clone()).await;
        write
    }

    async fn apply(&self, write: Write) {
        self.records.write_all(vec![write]).await.unwrap();
        self.library.reconcile_versions().unwrap();
    }

    /// Applies the upload of a version as the first commit of a stream.
    async fn commit_first(&self, hash: ContentHash) {
        let id = CommitId(uuid::Uuid::now_v7());
        let aggregate = Aggregate::problem(&self.id);
        let entry =
            self.library
                .next_inventory_entry((self.id.clone(), hash), Uploaded, Timestamp(1));
        let writes = [
            AGGREGATE_REVISION_RECORDS.key([&aggregate]).to_write(&id),
            VersionRecord::from(entry).to_write(),
        ];
        let sets = writes.map(|it| RecordSet {
            kind: it.kind.to_owned(),
            key: it.key,
            value: it.value,
            revision: 1,
        });
        let commit = Commit {
            id,
            conditions: vec![Condition {
                aggregate,
                revision: None,
                changes: true,
            }],
            writes: sets.map(RecordSet::marked_as_committed).into(),
            amendments: Vec::new(),
            restored: false,
        };
        assert!(self.records.store().apply_commit(commit).await.unwrap());
    }

    fn active(&self) -> ContentHash {
        self.library.get(&self.id).unwrap().hash
    }

    fn on_disk(&self) -> usize {
        self.library.reconcile_versions().unwrap();
        fs::read_dir(self.dir.path().join("packages/sum")).map_or(0, Iterator::count)
    }
}

#[tokio::test]
async fn latest_record_selects_the_version_and_files_in_use_are_kept() {
    let mut fixture = Fixture::new();
    let configured = fixture.active();
    let first = fixture.hold("3");
    let second = fixture.hold("4");
    for hash in [first, second, first] {
        fixture.record(hash, Uploaded).await;
        assert_eq!(fixture.active(), hash);
    }
    fixture.restart();
    assert_eq!(fixture.library.entries_without_record(9), []);
    for hash in [configured, first, second] {
        assert_eq!(
            fixture.library.find_by_hash(hash).unwrap().unwrap().hash,
            hash
        );
    }
    let judged = fixture.library.get(&fixture.id).unwrap();
    fixture.record(first, Deleted).await;
    assert_eq!((fixture.active(), fixture.on_disk()), (second, 2));
    drop(judged);
    fixture.record(second, Deleted).await;
    assert_eq!((fixture.active(), fixture.on_disk()), (configured, 0));
}

#[tokio::test]
async fn a_crash_after_an_undone_upload_does_not_bring_it_back() {
    let mut fixture = Fixture::new();
    let [undone, winner] = ["3", "4"].map(|it| fixture.hold(it));
    fixture.commit_first(undone).await;
    fixture.library.reconcile_versions().unwrap();
    assert_eq!(fixture.active(), undone);
    let store = fixture.records.store().clone();
    let sets = store.records(None).unwrap();
    let removals = sets.iter().cloned().map(|set| store::Removal::Record {
        kind: set.kind,
        key: set.key,
        revision: set.revision,
    });
    store.expire(removals.collect()).await;
    store.note_undone_package_records(sets).await.unwrap();
    fixture.commit_first(winner).await;
    fixture.restart();
    assert_eq!(fixture.library.entries_without_record(9), []);
    assert_eq!(
        fixture
            .library
            .with_inventory(|it| it.versions(&fixture.id)),
        [winner]
    );
}

#[tokio::test]
async fn an_uncommitted_or_undone_version_is_not_used_and_is_removed_later() {
    let mut fixture = Fixture::new();
    let [first, second, never] = ["3", "4", "5"].map(|it| fixture.hold(it));
    assert!(fixture.library.find_by_hash(never).unwrap().is_some());
    assert!(
        fixture
            .library
            .version(&fixture.id, never)
            .unwrap()
            .is_none()
    );
    let earlier = fixture.record(first, Uploaded).await;
    let mut undone = fixture.record(second, Uploaded).await;
    fixture.record(first, Uploaded).await;
    fixture.apply(earlier).await;
    assert_eq!(fixture.active(), second);
    undone.value.clear();
    fixture.apply(undone).await;
    assert_eq!(fixture.active(), first);
    let interrupted = std::mem::ManuallyDrop::new(fixture.incoming("6"));
    fixture.restart();
    assert!(!interrupted.path().exists());
    for (later_ms, left) in [(0, 3), (3_600_000, 1)] {
        fixture
            .library
            .release_expired_version_holds(Timestamp(wall_now().0 + later_ms));
        assert_eq!((fixture.active(), fixture.on_disk()), (first, left));
    }
}

#[tokio::test]
async fn damaged_version_is_unavailable_until_it_is_fetched_again() {
    let mut fixture = Fixture::new();
    let key = (fixture.id.clone(), fixture.hold("3"));
    fixture.record(key.1, Uploaded).await;
    let dir = fixture.library.version_dir(&key.0, key.1).unwrap();
    fs::write(dir.join("data/secret/1.ans"), "changed").unwrap();
    fixture.restart();
    let library = &fixture.library;
    let mut now = Duration::ZERO;
    for delay in [1, 2, 4, 8] {
        assert_eq!(
            library.active_package(&key.0).unwrap_err(),
            PackageUnavailable::Arriving
        );
        assert_eq!(
            (
                library.versions_to_fetch(now).len(),
                library.pending_at_startup_count()
            ),
            (1, 1)
        );
        library.fetch_failed(&key, now);
        now += Duration::from_secs(delay);
        assert_eq!(
            library.versions_to_fetch(now - Duration::from_millis(1)),
            []
        );
    }
    assert!(
        library
            .store_and_hold(&fixture.incoming("other"), &key)
            .is_err()
    );
    assert_matches!(
        library.active_package(&key.0),
        Err(PackageUnavailable::Lost(_))
    );
    assert_eq!(library.pending_at_startup_count(), 0);
    let changed = library.wait_for_version_change();
    fixture.hold("3");
    assert!(changed.now_or_never().is_some());
    assert_eq!(fixture.active(), key.1);
}

#[tokio::test]
async fn an_older_list_does_not_restore_a_deleted_version() {
    let fixture = Fixture::new();
    let hash = fixture.hold("3");
    fixture.record(hash, Uploaded).await;
    let older = fixture.library.with_inventory(Clone::clone);
    fixture.record(hash, Deleted).await;
    fixture.library.merge_newer_entries(&older);
    assert!(
        fixture
            .library
            .is_served_from_configured_directory(&fixture.id)
    );
}

/// Every program that reads the package later sees the same files, including older Gavel versions.
#[tokio::test]
async fn ignored_files_are_removed_from_new_uploads_but_kept_in_old_versions() {
    let mut fixture = Fixture::new();
    let [new, old] = ["3", "4"].map(|answer| {
        let incoming = fixture.incoming(answer);
        for end in ["in", "ans"] {
            fs::write(
                incoming.path().join(format!("sum/data/secret/a b.{end}")),
                "3\n",
            )
            .unwrap();
        }
        incoming
    });
    let waiver = "ignore_leftovers: true\n";
    fs::write(new.path().join("sum/gavel.yaml"), waiver).unwrap();
    let read = StagedPackage::read(&new, &fixture.id).unwrap();
    let messages = read.warnings.iter().map(ToString::to_string);
    assert_eq!(
        messages
            .filter(|it| it.contains("ignored because of its name"))
            .count(),
        2
    );
    assert_eq!(
        fs::read_dir(read.package.root.join("data/secret"))
            .unwrap()
            .count(),
        2
    );

    let hash = judging::packages::content_hash(&old.path().join("sum")).unwrap();
    fixture
        .library
        .store_and_hold(&old, &(fixture.id.clone(), hash))
        .unwrap();
    fixture.record(hash, Uploaded).await;
    fixture.restart();
    assert_eq!(fixture.library.get(&fixture.id).unwrap().testcases.len(), 2);
}

#[tokio::test]
async fn unusable_limit_is_refused() {
    let fixture = Fixture::new();
    let upload = |yaml: &str| {
        let incoming = fixture.incoming("3");
        fs::write(incoming.path().join("sum/problem.yaml"), yaml).unwrap();
        match StagedPackage::read(&incoming, &fixture.id) {
            Ok(uploaded) => Ok(uploaded.package.max_submission_bytes()),
            Err(UploadError::Package(broken)) => Err(broken.code),
            Err(other) => panic!("{other}"),
        }
    };
    assert_eq!(upload("name: Sum\n"), Ok(None));
    let code = |kib: u64| format!("name: Sum\nlimits: {{code: {kib}}}\n");
    assert_eq!(upload(&code(1024)), Ok(Some(1 << 20)));
    let answers = "name: Sum\nproblem_format_version: 2025-09\ntype: submit-answer\n";
    assert_eq!(upload(answers), Ok(Some(8 << 20)));
    assert_eq!(upload(&code(1 << 20)), Err("package_limits"));
}
