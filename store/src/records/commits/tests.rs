//! Commits in real stores.

use std::assert_matches;

use judging::records::commits::{AGGREGATE_REVISION_RECORDS, Condition};
use judging::records::{CONTEST, RecordSet, RecordType};
use uuid::Uuid;

use super::*;
use crate::records::{RecordError, Records};
use crate::tests::temporary;
use crate::{Position, Removal, ReplicatedEntry, UnsequencedData};

const NUMBERS: RecordType<u64, 1> = RecordType::new(CONTEST, "{name}");

/// Builds the commit `number`, which follows the commit `after` and writes two records.
fn commit(number: u64, name: &str, after: Option<u64>) -> Commit {
    let id = |number: u64| CommitId(Uuid::from_u128(number.into()));
    let aggregate = Aggregate::contest(name);
    let writes = [
        AGGREGATE_REVISION_RECORDS
            .key([&aggregate])
            .to_write(&id(number)),
        NUMBERS.key([&name]).to_write(&number),
        NUMBERS.key([&number]).to_write(&number),
    ];
    let writes = writes.map(|write| RecordSet {
        kind: write.kind.to_owned(),
        key: write.key,
        value: write.value,
        revision: number,
    });
    Commit {
        id: id(number),
        conditions: vec![Condition {
            aggregate,
            revision: after.map(id),
            changes: true,
        }],
        writes: writes.map(RecordSet::marked_as_committed).into(),
        amendments: Vec::new(),
        restored: false,
    }
}

/// Reads commits from the offset `first` on, and returns which of them are in effect.
async fn read(store: &Store, first: u64, commits: &[Commit]) -> Vec<bool> {
    let entries = (first..)
        .zip(commits)
        .map(|(offset, commit)| ReplicatedEntry {
            position: Position {
                offset,
                anchor: offset.to_string(),
            },
            at: Timestamp(1),
            events: Vec::new(),
            deferral: None,
            aside: Some(UnsequencedData::Commit(commit.clone())),
            restored: false,
            key_free_at: None,
        });
    let folded = store
        .apply_replicated_entries(entries.collect())
        .await
        .unwrap();
    folded.iter().map(|result| result.applied).collect()
}

#[tokio::test]
async fn a_commit_fails_whole_if_an_aggregate_has_changed() {
    let (_dir, store) = temporary();
    let [here, there] = [(); 2].map(|()| Records::new(&store, store.clone()));
    let cup = || Aggregate::contest("cup");
    let mut writer = here.begin([cup()]).await.unwrap();
    let mut reader = here.begin([]).await.unwrap();
    reader.add_read_dependency(cup()).unwrap();
    let mut unrelated = here
        .begin([Aggregate::shared_by_all_tenants()])
        .await
        .unwrap();
    let mut winner = there.begin([cup()]).await.unwrap();
    for (number, it) in (0..).zip([&mut writer, &mut reader, &mut unrelated, &mut winner]) {
        it.delete(&NUMBERS.key([&number]));
        it.set(&NUMBERS.key([&number]), &number);
    }
    winner.commit().await.unwrap();
    unrelated.commit().await.unwrap();
    for loser in [writer, reader] {
        assert_matches!(loser.commit().await, Err(RecordError::Conflict));
    }
    assert_eq!(
        here.all_with_prefix(&NUMBERS.all()).unwrap(),
        [("2".into(), 2), ("3".into(), 3)]
    );
}

#[tokio::test]
async fn a_reader_never_sees_a_part_of_a_commit() {
    let (_dir, store) = temporary();
    let records = Records::new(&store, store.clone());
    let reading = records.clone();
    let reader = std::thread::spawn(move || {
        loop {
            let all = reading.all_with_prefix(&NUMBERS.all()).unwrap();
            assert!(
                all.iter()
                    .all(|entry| entry.1 == all[0].1 && all.len() == 500)
            );
            if all.first().is_some_and(|entry| entry.1 == 20) {
                break;
            }
        }
    });
    for round in 0..=20 {
        let mut transaction = records
            .begin([Aggregate::shared_by_all_tenants()])
            .await
            .unwrap();
        transaction.write_all((0..500).map(|key| NUMBERS.key([&key]).to_write(&round)));
        transaction.commit().await.unwrap();
    }
    reader.join().unwrap();
}

#[tokio::test]
async fn a_write_of_an_older_gateway_does_not_replace_a_commit() {
    let (_dir, store) = temporary();
    read(&store, 0, &[commit(1, "a", None)]).await;
    let committed = store.record(CONTEST, "a").unwrap().unwrap();
    let later = RecordSet {
        revision: RecordSet::next_revision(None, Timestamp(1 << 45)),
        ..committed.clone()
    };
    store.write_local_records(vec![later]).await.unwrap();
    assert_eq!(store.record(CONTEST, "a").unwrap(), Some(committed));
}

#[tokio::test]
async fn old_commits_are_forgotten_and_are_still_not_applied_twice() {
    let (_dir, store) = temporary();
    let log = Vec::from_iter((0..1025).map(|number| commit(number, "a", number.checked_sub(1))));
    read(&store, 0, &log).await;
    let known = || [0, 1, 1024].map(|at| store.has_commit(log[at].id).unwrap());
    assert_eq!(known(), [false, true, true]);
    store.expire(vec![Removal::Commits(Timestamp(2))]).await;
    assert_eq!(known(), [false; 3]);
    assert_eq!(read(&store, 2000, &log[..2]).await, [false; 2]);
}

#[tokio::test]
async fn standalone_replica_keeps_all_commits_in_order_beyond_the_ring_capacity() {
    let (_dir, store) = temporary();
    let log = Vec::from_iter((0..1100).map(|number| commit(number, "a", number.checked_sub(1))));
    read(&store, 0, &log[..2]).await;
    store.mark_diverged_from_history().await.unwrap();
    let alone = log[2..1098].iter().cloned();
    let applied = Vec::from_iter(alone.map(|commit| store.apply_commit(commit)));
    futures_util::future::try_join_all(applied).await.unwrap();
    read(&store, 2, &log[1098..]).await;

    let kept = store.retained_commits().unwrap().into_iter();
    let kept = Vec::from_iter(kept.map(|(id, _)| store.retained_commit(id).unwrap().unwrap()));
    assert!(kept == log);
    let everything = Removal::Commits(Timestamp(i64::MAX));
    store.expire(vec![everything]).await;
    assert_eq!(store.retained_commits().unwrap(), []);
}
