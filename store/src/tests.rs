//! Tests of the store's public interface: appending, reading, reopening and recovering from
//! failures.

use std::assert_matches;
use std::path::Path;
use std::sync::Arc;

use judging::events::Event;
use judging::ids::{ContentHash, SubmissionId, Timestamp};
use judging::verdicts::Verdict;
use parking_lot::Mutex;
use supervision::clock::{Clock, ManualClock};
use supervision::{Faults, Supervision};
use uuid::Uuid;

use crate::event_log::{EventLog, LogError};
use crate::samples::{
    first_judgement_id, judged_event, judging_started_event, nth_submission_id, report, run,
    sample_compile_report, submission, submission_accepted_event,
};
use crate::{Store, StoreConfig, StoreError, SubmissionFilter, SubmissionPhase, SubmissionState};

fn clock() -> Arc<dyn Clock> {
    Arc::new(ManualClock::new(Timestamp(5_000_000)))
}

pub(crate) fn open(dir: &Path) -> Store {
    let tree = Supervision::new(Faults::off(), |_| {});
    Store::open(StoreConfig::new(dir), &tree, clock()).expect("it opens")
}

/// A temporary directory that closes its first store when it is dropped. An open store keeps seven
/// descriptors, and all tests of the crate often share a limit of 1,024.
pub(crate) struct StoreDir(tempfile::TempDir, Store);

impl StoreDir {
    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for StoreDir {
    fn drop(&mut self) {
        self.1.close();
    }
}

pub(crate) fn temporary() -> (StoreDir, Store) {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    (StoreDir(dir, store.clone()), store)
}

#[tokio::test]
async fn what_was_appended_is_read_back_after_reopening() {
    let (dir, store) = temporary();
    let events = vec![
        submission_accepted_event(1),
        judging_started_event(1, 1),
        Event::Compiled {
            judgement: first_judgement_id(1),
            compile: sample_compile_report("warning: x"),
        },
        Event::RunJudged {
            judgement: first_judgement_id(1),
            run: Box::new(run(1, Verdict::Ac)),
        },
        Event::RunJudged {
            judgement: first_judgement_id(1),
            run: Box::new(run(2, Verdict::Wa)),
        },
        judged_event(1, Verdict::Wa),
    ];
    assert_eq!(store.event_log().append(events.clone()).await, Ok(6));
    let check = |store: &Store| {
        let log = store.event_log().read(0, 100).expect("it reads");
        assert_eq!(
            log.iter()
                .map(|event| event.event.clone())
                .collect::<Vec<_>>(),
            events
        );
        assert_eq!(
            log.iter().map(|event| event.seq).collect::<Vec<_>>(),
            [1, 2, 3, 4, 5, 6]
        );
        assert_eq!(
            store
                .events_of(nth_submission_id(1), 2, 2)
                .expect("it reads"),
            log[2..4]
        );
        assert_eq!(
            store.submission(nth_submission_id(1)).expect("it reads"),
            Some(submission(1, "user"))
        );
        assert_eq!(
            store.judgement(first_judgement_id(1)).expect("it reads"),
            Some(report(1, Verdict::Wa))
        );
        assert_eq!(
            store
                .latest_judgement(nth_submission_id(1))
                .expect("it reads"),
            Some(report(1, Verdict::Wa))
        );
        assert!(store.pending_judgements().expect("it reads").is_empty());
    };
    check(&store);
    store.close();
    assert_matches!(
        store.submission(nth_submission_id(1)),
        Err(StoreError::NotOpen)
    );
    assert_eq!(
        store
            .event_log()
            .append(vec![submission_accepted_event(2)])
            .await,
        Err(LogError::Busy)
    );
    let again = open(dir.path());
    check(&again);
    assert_eq!(
        again
            .event_log()
            .append(vec![submission_accepted_event(2)])
            .await,
        Ok(7),
        "numbers go on"
    );
}

#[tokio::test]
async fn the_first_verdict_wins_and_late_progress_is_ignored() {
    let (_dir, store) = temporary();
    let log = store.event_log();
    assert_eq!(
        log.append(vec![
            submission_accepted_event(1),
            judged_event(1, Verdict::Ac)
        ])
        .await,
        Ok(2)
    );
    assert_eq!(
        log.append(vec![
            judged_event(1, Verdict::Wa),
            judging_started_event(1, 2)
        ])
        .await,
        Ok(2)
    );
    assert_eq!(
        log.append(vec![judged_event(9, Verdict::Ac)]).await,
        Ok(2),
        "an unknown submission has no pending judgement"
    );
    assert_eq!(
        store
            .judgement(first_judgement_id(1))
            .expect("it reads")
            .map(|report| report.verdict),
        Some(Verdict::Ac)
    );
    assert_eq!(log.read(0, 10).expect("it reads").len(), 2);
}

#[tokio::test]
async fn large_bodies_become_artifacts_and_come_back() {
    let (dir, store) = temporary();
    let mut large = submission(1, "user");
    large.files[0].content = vec![b'x'; 60_000];
    let mut verdict = report(1, Verdict::Ce);
    verdict.compile = Some(sample_compile_report(&"error\n".repeat(8000)));
    verdict.runs[1].attachments[0].content = vec![b'<'; 20_000];
    let events = vec![
        Event::SubmissionAccepted(Box::new(large.clone())),
        Event::Judged(Box::new(verdict.clone())),
    ];
    store.event_log().append(events).await.expect("it appends");
    assert_eq!(crate::samples::artifact_count(dir.path()), 3);
    store.close();
    let store = open(dir.path());
    let content = large.files[0].content.clone();
    assert_eq!(
        store.submission(nth_submission_id(1)).expect("it reads"),
        Some(large)
    );
    assert_eq!(
        store.judgement(first_judgement_id(1)).expect("it reads"),
        Some(verdict)
    );
    let artifact = |hash| store.artifact(hash).expect("it reads");
    assert_eq!(artifact(ContentHash::of(&content)), Some(content));
    assert_eq!(artifact(ContentHash::of(b"another")), None);
}

/// Creates thirty submissions. Every third is by carol, every second is in the contest `final`, and
/// every fifth is for another problem. Twenty are judged, and every fourth of those is accepted.
fn thirty() -> Vec<Event> {
    let mut events = Vec::new();
    for n in 1..=30 {
        let mut one = submission(n, if n % 3 == 0 { "carol" } else { "bob" });
        one.contest = (n % 2 == 0).then(|| "final".into());
        one.problem = if n % 5 == 0 {
            "adding".into()
        } else {
            "hello".into()
        };
        events.push(Event::SubmissionAccepted(Box::new(one)));
        if n <= 20 {
            let verdict = if n % 4 == 0 { Verdict::Ac } else { Verdict::Wa };
            events.push(judged_event(n, verdict));
        }
    }
    events
}

/// Pages through a list in steps of four.
fn all(store: &Store, filter: &SubmissionFilter) -> Vec<u64> {
    let mut found = Vec::new();
    let mut before = None;
    loop {
        let page = store.list_submissions(filter, before, 4).expect("it lists");
        let number = |id_| {
            (1..=30)
                .find(|n| nth_submission_id(*n) == id_)
                .expect("known")
        };
        found.extend(page.items.iter().map(|view| number(view.submission.id)));
        before = page.next;
        if before.is_none() {
            return found;
        }
    }
}

#[tokio::test]
async fn lists_filter_and_page_newest_first() {
    let (_dir, store) = temporary();
    store
        .event_log()
        .append(thirty())
        .await
        .expect("it appends");
    let check = |filter: SubmissionFilter, expected: &dyn Fn(u64) -> bool| {
        let expected: Vec<u64> = (1..=30).rev().filter(|n| expected(*n)).collect();
        assert_eq!(all(&store, &filter), expected);
    };
    let any = SubmissionFilter::default;
    check(any(), &|_| true);
    let tenant = Some("tenant".into());
    check(
        SubmissionFilter {
            tenant,
            user: Some("carol".into()),
            ..any()
        },
        &|n| n % 3 == 0,
    );
    check(
        SubmissionFilter {
            user: Some("carol".into()),
            ..any()
        },
        &|n| n % 3 == 0,
    );
    let contest = Some("final".into());
    check(
        SubmissionFilter {
            contest,
            user: Some("bob".into()),
            ..any()
        },
        &|n| n % 2 == 0 && n % 3 != 0,
    );
    check(
        SubmissionFilter {
            problem: Some("adding".into()),
            ..any()
        },
        &|n| n % 5 == 0,
    );
    check(
        SubmissionFilter {
            verdict: Some(Verdict::Ac),
            ..any()
        },
        &|n| n <= 20 && n % 4 == 0,
    );
    check(
        SubmissionFilter {
            phase: Some(SubmissionPhase::Judged),
            ..any()
        },
        &|n| n <= 20,
    );
    check(
        SubmissionFilter {
            team: Some("nobody".into()),
            ..any()
        },
        &|_| false,
    );
    check(
        SubmissionFilter {
            language: Some("java".into()),
            ..any()
        },
        &|_| false,
    );
}

/// The id of a submission from another service is derived from its external name.
#[tokio::test]
async fn submissions_with_ids_without_a_timestamp_are_listed_and_expired() {
    let (_dir, store) = temporary();
    let named = |n: u64| SubmissionId(Uuid::new_v5(&Uuid::NAMESPACE_OID, &n.to_be_bytes()));
    let accepted = |n: u64| {
        let mut one = submission(n, "user");
        one.id = named(n);
        // A few recent submissions are mixed in with the old ones.
        one.received_at = Timestamp(if n % 10 == 3 { 9_000 } else { 10 });
        Event::SubmissionAccepted(Box::new(one))
    };
    let judged = |n: u64| {
        let mut verdict = report(n, Verdict::Ac);
        verdict.judgement.submission = named(n);
        Event::Judged(Box::new(verdict))
    };
    let events = (1..=40).flat_map(|n| [accepted(n), judged(n)]).collect();
    store.event_log().append(events).await.expect("it appends");
    let mut listed = Vec::new();
    let mut before = None;
    for late in 41.. {
        let page = store
            .list_submissions(&SubmissionFilter::default(), before, 7)
            .expect("it lists");
        listed.extend(page.items.into_iter().map(|view| view.submission.id));
        before = page.next;
        if before.is_none() {
            break;
        }
        // New submissions do not shift the pages.
        let event = vec![accepted(late)];
        store.event_log().append(event).await.expect("it appends");
    }
    assert_eq!(listed, (1..=40).rev().map(named).collect::<Vec<_>>());

    let deleted = store.delete_before(Timestamp(1_000), 100).await;
    assert_eq!(deleted, 36, "every old one that was judged");
    for n in 1..=40 {
        let found = store.submission(named(n)).expect("it reads");
        assert_eq!(found.is_some(), n % 10 == 3, "{n}");
    }
}

#[tokio::test]
async fn view_shows_each_state_of_a_judgement() {
    let (_dir, store) = temporary();
    let state = || {
        store
            .submission_view(nth_submission_id(1))
            .expect("it reads")
            .expect("it is there")
            .state
    };
    store
        .event_log()
        .append(vec![submission_accepted_event(1)])
        .await
        .expect("it appends");
    assert_eq!(state(), SubmissionState::Queued);
    store
        .event_log()
        .append(vec![judging_started_event(1, 2)])
        .await
        .expect("it appends");
    assert_eq!(state(), SubmissionState::Judging { attempt: 2 });
    assert_eq!(store.pending_judgements().expect("it reads")[0].attempts, 2);
    store
        .event_log()
        .append(vec![judged_event(1, Verdict::Tle)])
        .await
        .expect("it appends");
    assert_matches!(state(), SubmissionState::Judged(summary)
            if summary.verdict == Verdict::Tle && summary.run_count == 2);
    assert_eq!(
        store
            .submission_view(nth_submission_id(2))
            .expect("it reads"),
        None
    );
}

#[tokio::test]
async fn an_idempotency_key_is_used_once_per_tenant() {
    let (_dir, store) = temporary();
    let keyed = |n: u64, tenant: &str| {
        let mut keyed = submission(n, "user");
        keyed.idempotency_key = Some("once".to_owned());
        keyed.tenant = tenant.into();
        Event::SubmissionAccepted(Box::new(keyed))
    };
    store
        .event_log()
        .append(vec![keyed(1, "a"), keyed(2, "a"), keyed(3, "b")])
        .await
        .expect("it appends");
    assert_eq!(
        store
            .idempotency_entry(&"a".into(), "once")
            .expect("it reads")
            .map(|known| known.submission),
        Some(nth_submission_id(1))
    );
    assert_eq!(
        store
            .idempotency_entry(&"b".into(), "once")
            .expect("it reads")
            .map(|known| known.submission),
        Some(nth_submission_id(3))
    );
    assert_eq!(
        store.submission(nth_submission_id(2)).expect("it reads"),
        None
    );
}

#[tokio::test]
async fn events_of_one_group_commit_are_read_and_deleted_one_by_one() {
    let (dir, store) = temporary();
    let log = store.event_log();
    log.append((1..=6).map(submission_accepted_event).collect())
        .await
        .expect("it appends");
    log.append([2, 3, 6].map(|n| judged_event(n, Verdict::Ac)).to_vec())
        .await
        .expect("it appends");
    assert_eq!(store.delete_before(Timestamp(i64::MAX), 2).await, 2);
    store.close();
    let store = open(dir.path());
    let seqs = |since, limit| -> Vec<u64> {
        let events = store.event_log().read(since, limit).expect("it reads");
        events.iter().map(|event| event.seq).collect()
    };
    assert_eq!(seqs(0, 10), [1, 4, 5, 6, 9]);
    assert_eq!(seqs(1, 2), [4, 5], "from within a row, and no more of it");
    assert_eq!(seqs(5, 10), [6, 9]);
    let first_of = |n| {
        store
            .events_of(nth_submission_id(n), 0, 1)
            .expect("it reads")
    };
    assert_eq!(first_of(4)[0].event, submission_accepted_event(4));
    assert_eq!(first_of(4)[0].seq, 4);
    assert!(first_of(3).is_empty());
    let pending = store.pending_judgements().expect("it reads");
    assert_eq!(
        pending.iter().map(|one| one.seq).collect::<Vec<_>>(),
        [1, 4, 5]
    );
}

#[test]
fn a_second_process_is_refused() {
    let (dir, store) = temporary();
    let tree = Supervision::new(Faults::off(), |_| {});
    let second = Store::open(StoreConfig::new(dir.path()), &tree, clock());
    assert!(matches!(second, Err(StoreError::InUse { .. })));
    store.close();
    open(dir.path()).close();
}

/// Injects a failure at `point` and checks that the store continues, loses nothing acknowledged and
/// reuses no sequence number.
async fn survives(point: &str) {
    let dir = tempfile::tempdir().expect("a directory");
    let escalations = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&escalations);
    let tree = Supervision::new(Faults::on(), move |escalation| seen.lock().push(escalation));
    let store = Store::open(StoreConfig::new(dir.path()), &tree, clock()).expect("it opens");
    let log = store.event_log();
    log.append(vec![submission_accepted_event(1)])
        .await
        .expect("it appends");
    assert!(tree.faults().arm_panic_point(point, 1));
    let mut large = submission(2, "user");
    large.files[0].content = vec![b'y'; 10_000];
    let failed = log
        .append(vec![Event::SubmissionAccepted(Box::new(large))])
        .await;
    assert!(
        matches!(failed, Err(LogError::Failed(_))),
        "{point}: {failed:?}"
    );
    let mut follower = log.watch();
    log.append(vec![submission_accepted_event(3)])
        .await
        .expect("the store goes on");
    assert!(follower.borrow_and_update().to_owned() >= 2);
    let events = log.read(0, 10).expect("it reads");
    let seqs: Vec<u64> = events.iter().map(|event| event.seq).collect();
    assert_eq!(seqs, (1..=seqs.len() as u64).collect::<Vec<_>>(), "{point}");
    assert!(
        store
            .submission(nth_submission_id(1))
            .expect("it reads")
            .is_some(),
        "{point}"
    );
    assert!(
        store
            .submission(nth_submission_id(3))
            .expect("it reads")
            .is_some(),
        "{point}"
    );
    let stored = store
        .submission(nth_submission_id(2))
        .expect("it reads")
        .is_some();
    assert_eq!(
        stored,
        events
            .iter()
            .any(|event| event.event.submission() == nth_submission_id(2)),
        "{point}: what is stored is published"
    );
    assert_eq!(
        tree.registry()
            .get("store")
            .map(|status| (status.alive, status.restarts)),
        Some((1, 1))
    );
    assert!(escalations.lock().is_empty());
    store.close();
}

#[tokio::test]
async fn the_store_thread_survives_a_panic_at_any_step() {
    for point in [
        "store.before_artifacts",
        "store.before_commit",
        "store.before_sync",
        "store.before_publish",
    ] {
        survives(point).await;
    }
}
