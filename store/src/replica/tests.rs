//! Tests of a store that replicates an external log.

use std::assert_matches;

use judging::amendments::{Action, Amendment};
use judging::ids::Timestamp;
use judging::verdicts::Verdict;
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::*;
use crate::event_log::EventLog;
use crate::samples::{
    first_judgement_id, judged_event, nth_submission_id, submission_accepted_event,
};
use crate::{HistoryOrigin, ReplicaHistory, StoreConfig, SubmissionState};

fn open(dir: &std::path::Path) -> Store {
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(9)));
    Store::open(StoreConfig::new(dir), &tree, clock).expect("it opens")
}

fn entry(offset: u64, events: Vec<Event>) -> ReplicatedEntry {
    let anchor = format!("m{offset}");
    ReplicatedEntry {
        position: Position { offset, anchor },
        at: Timestamp(i64::try_from(offset).unwrap()),
        events,
        deferral: None,
        aside: None,
        restored: false,
        key_free_at: None,
    }
}

#[tokio::test]
async fn entries_are_applied_once_and_the_position_survives_a_restart() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    assert_eq!(store.replica_position().expect("it reads"), None);
    let entries = vec![
        entry(0, vec![submission_accepted_event(1)]),
        entry(7, vec![submission_accepted_event(1)]),
    ];
    let folded = store
        .apply_replicated_entries(entries)
        .await
        .expect("it folds");
    let seen: Vec<_> = folded.iter().map(|one| (one.seq, one.applied)).collect();
    assert_eq!(seen, [(1, true), (1, false)]);
    store.close();
    let store = open(dir.path());
    let at = store
        .replica_position()
        .expect("it reads")
        .expect("it was read");
    assert_eq!((at.offset, at.anchor.as_str()), (7, "m7"));
    // Rereading from an earlier offset applies nothing twice.
    let again = vec![
        entry(7, vec![submission_accepted_event(2)]),
        entry(9, vec![judged_event(1, Verdict::Ac)]),
    ];
    let folded = store
        .apply_replicated_entries(again)
        .await
        .expect("it folds");
    assert_eq!(
        folded.iter().map(|one| one.applied).collect::<Vec<_>>(),
        [false, true]
    );
    assert!(store.has_verdict(first_judgement_id(1)).expect("it reads"));
    assert!(
        !store
            .has_submission(nth_submission_id(2))
            .expect("it reads")
    );
    assert_eq!(store.event_log().last_seq(), 2);

    let before = store.replica_state().unwrap();
    store.mark_diverged_from_history().await.unwrap();
    store.close();
    assert!(!before.is_changed && open(dir.path()).replica_state().unwrap().is_changed);
}

#[tokio::test]
async fn the_time_of_a_purge_changes_neither_numbers_nor_the_digest() {
    let with_key = |n| {
        let mut one = crate::samples::submission(n, "user");
        one.idempotency_key = Some("once".to_owned());
        Event::SubmissionAccepted(Box::new(one))
    };
    let ignore = Event::Amended(Box::new(Amendment {
        id: "1".to_owned(),
        submission: nth_submission_id(1),
        action: Action::Ignore,
        at: Timestamp(5),
        by: "jury".into(),
        reason: None,
    }));
    let mut results = Vec::new();
    for purged in [0, 1] {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        let origin = HistoryOrigin::Log { compared_after: 0 };
        store
            .start_following_history(
                ReplicaHistory::default(),
                origin,
                entry(0, Vec::new()).position,
            )
            .await
            .unwrap();
        let whole = vec![with_key(1), judged_event(1, Verdict::Ac)];
        store
            .apply_replicated_entries(vec![entry(1, whole.clone())])
            .await
            .unwrap();
        assert_eq!(
            store.delete_before(Timestamp(i64::MAX), purged).await,
            purged
        );
        let reuse = ReplicatedEntry {
            key_free_at: Some(2),
            ..entry(4, vec![with_key(2)])
        };
        let later = vec![entry(2, whole), entry(3, vec![ignore.clone()]), reuse];
        results.push(store.apply_replicated_entries(later).await.unwrap()[2]);
        assert_eq!(
            store.has_submission(nth_submission_id(1)).unwrap(),
            purged == 0
        );
    }
    assert_eq!((results[0].seq, results[0].applied), (4, true));
    assert_eq!(results[0], results[1]);
}

#[tokio::test]
async fn idempotency_key_keeps_its_first_submission_after_a_restore() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let with_key = |n| {
        let mut one = crate::samples::submission(n, "user");
        one.idempotency_key = Some("once".to_owned());
        vec![Event::SubmissionAccepted(Box::new(one))]
    };
    let restored = ReplicatedEntry {
        restored: true,
        ..entry(2, with_key(3))
    };
    let entries = vec![entry(0, with_key(1)), entry(1, with_key(2)), restored];
    let folded = store
        .apply_replicated_entries(entries)
        .await
        .expect("it folds");
    let applied: Vec<bool> = folded.iter().map(|one| one.applied).collect();
    assert_eq!(applied, [true, false, true]);
    let there = |n| {
        store
            .has_submission(nth_submission_id(n))
            .expect("it reads")
    };
    assert_eq!([1, 2, 3].map(there), [true, false, true]);
    let repeats = |n| {
        store
            .is_duplicate_or_deleted(nth_submission_id(n))
            .expect("it reads")
    };
    assert_eq!([1, 2, 3].map(repeats), [false, true, false]);
    // Another replica republishes the submission after the log lost the original order.
    let restored = ReplicatedEntry {
        restored: true,
        ..entry(3, with_key(2))
    };
    let folded = store
        .apply_replicated_entries(vec![restored])
        .await
        .expect("it folds");
    assert!(folded[0].applied);
    assert_eq!([1, 2, 3].map(repeats), [false; 3]);

    let known = store
        .idempotency_entry(&crate::samples::submission(1, "user").tenant, "once")
        .expect("it reads")
        .expect("the key was used");
    assert_eq!(known.submission, nth_submission_id(1));
}

#[tokio::test]
async fn artifact_survives_a_restart_before_its_submission_arrives() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let content = store.put_artifact(vec![7; 9000]).expect("it keeps");
    let entries = vec![entry(0, Vec::new())];
    store
        .apply_replicated_entries(entries)
        .await
        .expect("it folds");
    store.close();
    let store = open(dir.path());
    let found = crate::artifacts::Found::Artifact(content);
    assert_eq!(store.sweep(vec![found]).await, Ok(0));
    assert!(store.artifact(content).expect("it reads").is_some());
}

#[tokio::test]
async fn locally_written_store_is_marked_as_changed() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    assert!(!store.replica_state().unwrap().is_changed);
    let appended = store
        .event_log()
        .append(vec![submission_accepted_event(1)])
        .await;
    appended.expect("it appends");
    assert!(store.replica_state().unwrap().is_changed);
}

#[tokio::test]
async fn verdict_stores_its_missing_submission() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let both = vec![submission_accepted_event(1), judged_event(1, Verdict::Wa)];
    let entries = vec![entry(3, both)];
    let folded = store
        .apply_replicated_entries(entries)
        .await
        .expect("it folds");
    assert_eq!((folded[0].seq, folded[0].applied), (2, true));
    // A late acceptance changes nothing.
    let late = entry(4, vec![submission_accepted_event(1)]);
    assert!(
        !store
            .apply_replicated_entries(vec![late])
            .await
            .expect("it folds")[0]
            .applied
    );
    assert!(store.pending_judgements().expect("it reads").is_empty());
}

#[tokio::test]
async fn judging_on_another_host_is_shown_until_the_verdict() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let state = |store: &Store| {
        store
            .submission_view(nth_submission_id(1))
            .expect("it reads")
            .expect("there")
            .state
    };
    let entries = vec![entry(0, vec![submission_accepted_event(1)])];
    store
        .apply_replicated_entries(entries)
        .await
        .expect("it folds");
    assert_eq!(state(&store), SubmissionState::Queued);
    let started = |attempt| {
        let event = Event::JudgingStarted {
            judgement: first_judgement_id(1),
            judgehost: "j1".to_owned(),
            attempt,
            testcase_count: 3,
        };
        let at = Timestamp(0);
        Arc::new(Sequenced { seq: 1, at, event })
    };
    assert!(store.record_remote_progress(&started(1)) && store.record_remote_progress(&started(2)));
    assert_eq!(store.remote_progress(nth_submission_id(1)), [started(2)]);
    assert_eq!(state(&store), SubmissionState::Judging { attempt: 2 });
    let verdict = entry(1, vec![judged_event(1, Verdict::Ac)]);
    store
        .apply_replicated_entries(vec![verdict])
        .await
        .expect("it folds");
    assert_matches!(state(&store), SubmissionState::Judged(_));
    assert!(!store.record_remote_progress(&started(2)), "it comes late");
    assert_eq!(store.remote_progress(nth_submission_id(1)), []);

    // A snapshot brings the verdict without an event, so the progress is still in memory.
    let in_memory = &store.shared.remote_progress;
    in_memory.add(first_judgement_id(1), started(2));
    assert_eq!(store.remote_progress(nth_submission_id(1)), []);
}
