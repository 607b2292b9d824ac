//! Records in a real store.

use std::assert_matches;

use judging::ids::Timestamp;
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::*;
use crate::StoreConfig;
use crate::event_log::EventLog;

const NUMBERS: RecordType<u8, 1> = RecordType::new(judging::records::WORKSPACE, "{id}");

fn future<V>() -> RecordType<V, 1> {
    RecordType::new("future", "{id}")
}

fn open(dir: &std::path::Path) -> Store {
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(9)));
    Store::open(StoreConfig::new(dir), &tree, clock).unwrap()
}

fn set(key: &str, value: &str, revision: u64) -> RecordSet {
    RecordSet {
        kind: "future".to_owned(),
        key: key.to_owned(),
        value: value.to_owned(),
        revision,
    }
}

#[tokio::test]
async fn records_survive_a_restart_and_use_no_sequence_number() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let records = Records::new(&store, store.clone());
    let long = "x".repeat(MAX_RECORD_TOTAL_BYTES - 100);
    for (key, value) in [("a", "2"), ("a", "1"), ("b", "3"), ("c", &long)] {
        records.set(&future().key([&key]), &value).await.unwrap();
    }
    records
        .delete(&future::<String>().key([&"b"]))
        .await
        .unwrap();
    let refused = records.set(&future().key([&"d"]), &long.repeat(2)).await;
    assert_matches!(refused, Err(RecordError::TooLarge));
    store.close();

    let store = open(dir.path());
    let all = Records::new(&store, store.clone()).all_with_prefix::<String>(&future().all());
    assert_eq!(all.unwrap(), [("a".into(), "1".into()), ("c".into(), long)]);
    assert_eq!(store.event_log().last_seq(), 0);
}

#[tokio::test]
async fn writes_that_come_again_or_in_another_order_change_nothing() {
    let mut writes = vec![
        set("a", "1", 1),
        set("a", "", 2),
        set("b", "1", 5),
        set("b", "2", 5),
    ];
    let mut digests = Vec::new();
    for _ in 0..writes.len() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        let empty = store.records_digest().unwrap();
        writes.rotate_left(1);
        for _ in 0..2 {
            store.write_local_records(writes.clone()).await.unwrap();
        }
        assert_eq!(
            store.records(None).unwrap(),
            [set("a", "", 2), set("b", "2", 5)]
        );
        digests.push(store.records_digest().unwrap());
        assert!(!digests.contains(&empty));
    }
    digests.dedup();
    assert_eq!(digests.len(), 1);
}

/// A log with an earlier write from a gateway whose clock is ahead, which this replica has not read
/// yet.
struct Behind(Store);

impl RecordLog for Behind {
    fn append(&self, own: RecordSet) -> BoxFuture<'_, Result<(), RecordError>> {
        let kept = self
            .0
            .write_local_records(vec![set("a", "1", 1_000_000), own]);
        kept.map_err(RecordError::Write).boxed()
    }

    fn commit(&self, commit: Commit) -> BoxFuture<'_, Result<bool, RecordError>> {
        self.0.commit(commit)
    }
}

#[tokio::test]
async fn the_last_in_the_log_wins_whatever_the_clocks_say() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let records = Records::new(&store, Behind(store.clone()));
    records.set(&future().key([&"a"]), &2).await.unwrap();
    assert_eq!(records.get(&future().key([&"a"])).unwrap(), Some(2));
}

#[tokio::test]
async fn a_sweep_reads_only_the_workspaces_that_changed() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let records = Records::new(&store, store.clone());
    let mut cursor = None;
    for number in 0..3_u8 {
        records.set(&NUMBERS.key([&number]), &number).await.unwrap();
        let (changed, _, next) = records.changed_workspaces(&NUMBERS, cursor).unwrap();
        assert_eq!(changed, [number]);
        cursor = Some(next);
    }
    assert_eq!(
        records.changed_workspaces(&NUMBERS, None).unwrap().0,
        [0, 1, 2]
    );
}
