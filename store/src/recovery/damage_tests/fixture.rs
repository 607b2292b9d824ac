//! A store of several segments, as a clean stop and a crash leave it.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use judging::events::{Event, Sequenced};
use judging::records::{KEY, RecordSet};
use judging::submissions::Submission;
use judging::verdicts::Verdict;
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use crate::database::{Database, replay_limit};
use crate::event_log::EventLog;
use crate::samples::{judged_event, judging_started_event, nth_submission_id, report};
use crate::{Store, StoreConfig, StoreError, samples};

pub(super) const SUBMISSIONS: u64 = 240;
/// This submission has no verdict.
pub(super) const WAITING: u64 = SUBMISSIONS - 1;

pub(super) struct Fixture {
    dir: tempfile::TempDir,
    copies: Cell<u32>,
    pub(super) events: Vec<Arc<Sequenced>>,
}

impl Fixture {
    /// Half of the submissions are before the snapshot, which a running store has written. The last
    /// commit revokes a key.
    pub(super) async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("stopped");
        let store = open(&data);
        let keys = vec![key("valid", "{}", 1), key("revoked", "{}", 1)];
        store.write_local_records(keys).await.unwrap();
        append(&store, 0..SUBMISSIONS / 4).await;
        store.close();
        let store = open(&data);
        append(&store, SUBMISSIONS / 4..SUBMISSIONS / 2 - 5).await;
        store.shared.with(Database::settle).unwrap();
        append(&store, SUBMISSIONS / 2 - 5..SUBMISSIONS / 2).await;
        advance_snapshot(store.shared.database.write().as_ref().unwrap());
        append(&store, SUBMISSIONS / 2..SUBMISSIONS - 10).await;
        store.shared.with(|database| database.settle()).unwrap();
        append(&store, SUBMISSIONS - 10..SUBMISSIONS).await;
        store
            .write_local_records(vec![key("revoked", "", 2)])
            .await
            .unwrap();
        // The store's thread cannot settle during the copy.
        let frozen = store.shared.database.write();
        copy(&data, &dir.path().join("killed"));
        drop(frozen);
        let events = store.event_log().read(0, 100_000).unwrap();
        store.close();
        Self {
            dir,
            copies: Cell::new(0),
            events,
        }
    }

    /// A path that does not exist yet.
    pub(super) fn scratch(&self) -> PathBuf {
        let number = self.copies.replace(self.copies.get() + 1);
        self.dir.path().join(number.to_string())
    }

    /// A copy of the data directory after a clean stop.
    pub(super) fn stopped(&self) -> PathBuf {
        self.copy_of("stopped")
    }

    /// A copy of the data directory after `kill -9`.
    pub(super) fn killed(&self) -> PathBuf {
        self.copy_of("killed")
    }

    fn copy_of(&self, name: &str) -> PathBuf {
        let data = self.scratch();
        copy(&self.dir.path().join(name), &data);
        data
    }

    /// Whether every submission, verdict and key is as it was written.
    pub(super) fn is_complete(&self, store: &Store) -> Result<bool, StoreError> {
        let mut is_complete = store.record(KEY, "valid")? == Some(key("valid", "{}", 1));
        is_complete &= store.record(KEY, "revoked")? == Some(key("revoked", "", 2));
        for n in 0..SUBMISSIONS {
            is_complete &= store.submission(nth_submission_id(n))? == Some(submission(n));
            let verdict = (n != WAITING).then(|| report(n, Verdict::Wa));
            is_complete &= store.latest_judgement(nth_submission_id(n))? == verdict;
        }
        Ok(is_complete && store.pending_judgements()?.len() == 1)
    }
}

/// Settles the commits, and advances sled's snapshot to just before them.
pub(super) fn advance_snapshot(database: &Database) {
    database.settle().unwrap();
    let end = database.disk().before_last_commit.load(Ordering::Acquire);
    replay_limit::advance(database.disk(), end, &|| false).unwrap();
}

/// Text that only the source of submission `n` has.
pub(super) fn marker(n: u64) -> String {
    format!("<source {n}>")
}

/// Every tenth has a source that is stored as a file. Those with odd numbers cannot be compressed,
/// so sled's file has their markers.
pub(super) fn submission(n: u64) -> Submission {
    let mut submission = samples::submission(n, "user");
    let length = if n.is_multiple_of(10) { 9000 } else { 2500 };
    let alphabet = if n.is_multiple_of(2) { 16 } else { 256 };
    let mut random = Random(n);
    let padding = (0..length).map(|_| random.below(alphabet) as u8);
    submission.files[0].content = marker(n).bytes().chain(padding).collect();
    submission.idempotency_key = Some(n.to_string());
    submission
}

pub(super) async fn append(store: &Store, numbers: Range<u64>) {
    for group in Vec::from_iter(numbers).chunks(5) {
        let accepted = |n: &u64| Event::SubmissionAccepted(Box::new(submission(*n)));
        let log = store.event_log();
        log.append(group.iter().map(accepted).collect())
            .await
            .unwrap();
        let ended = group.iter().filter(|n| **n != WAITING);
        let ended =
            ended.flat_map(|n| [judging_started_event(*n, 1), judged_event(*n, Verdict::Wa)]);
        log.append(ended.collect()).await.unwrap();
    }
}

pub(super) fn key(name: &str, value: &str, revision: u64) -> RecordSet {
    RecordSet {
        kind: KEY.to_owned(),
        key: name.to_owned(),
        value: value.to_owned(),
        revision,
    }
}

pub(super) fn try_open(data: &Path) -> Result<Store, StoreError> {
    let tree = Supervision::new(Faults::off(), |_| {});
    Store::open(
        StoreConfig::new(data),
        &tree,
        Arc::new(ManualClock::default()),
    )
}

pub(super) fn open(data: &Path) -> Store {
    try_open(data).unwrap()
}

/// All files below a directory, with their contents.
pub(super) fn listing(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(listing(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

pub(super) fn copy(from: &Path, to: &Path) {
    for (path, content) in listing(from) {
        let path = to.join(path.strip_prefix(from).unwrap());
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

/// Flips one bit in the last occurrence of `text`, in place.
pub(super) fn flip(path: &Path, text: &[u8]) {
    let bytes = fs::read(path).unwrap();
    let at = bytes
        .windows(text.len())
        .rposition(|window| window == text)
        .unwrap();
    let file = fs::File::options().write(true).open(path).unwrap();
    file.write_all_at(&[bytes[at] ^ 1], at as u64).unwrap();
}

/// A seeded generator of test cases (SplitMix64).
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        usize::try_from((mixed ^ (mixed >> 31)) % end.max(1) as u64).unwrap()
    }
}
