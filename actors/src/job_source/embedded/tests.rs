//! Tests the job queue over a real store.

use judging::ids::{TenantId, Timestamp};
use judging::submissions::Priority;
use judging::verdicts::Verdict;
use store::StoreConfig;
use store::samples::{
    first_judgement_id, judged_event, judging_started_event, nth_submission_id, submission,
    submission_accepted_event,
};
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::super::weighted::CLASSES;
use super::*;

fn open(dir: &std::path::Path) -> Store {
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(9_000_000)));
    Store::open(StoreConfig::new(dir), &tree, clock).expect("it opens")
}

const ALL: [PoolKind; 3] = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted];

/// Sends submissions of the user `vm` to the microVM pool and all others to the container pool.
fn classify() -> PoolSelector {
    Arc::new(|submission| match submission.user.0.as_str() {
        "vm" => PoolKind::Microvm,
        _ => PoolKind::Container,
    })
}

fn source(store: &Store) -> EmbeddedJobSource {
    EmbeddedJobSource::open(store, Weights::default(), classify(), |_| 3).expect("it opens")
}

fn taken(source: &EmbeddedJobSource) -> Vec<(JudgementId, u32)> {
    std::iter::from_fn(|| source.take(&ALL))
        .map(|job| (job.judgement, job.attempt))
        .collect()
}

#[tokio::test]
async fn jobs_are_delivered_once_in_order_and_wake_the_consumer() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    assert!(source.take(&ALL).is_none());
    let wake = source.wake();
    let woken = wake.notified();
    store
        .event_log()
        .append(vec![
            submission_accepted_event(1),
            submission_accepted_event(2),
            submission_accepted_event(3),
        ])
        .await
        .expect("it appends");
    woken.await;
    assert_eq!(
        source.depth(),
        QueueDepth {
            normal: 3,
            ..QueueDepth::default()
        }
    );
    let job = source.take(&ALL).expect("a job");
    assert_eq!(
        (job.judgement, job.attempt, job.submission.as_ref()),
        (first_judgement_id(1), 1, &submission(1, "user"))
    );
    source.requeue_job(Job { attempt: 2, ..job });
    assert_eq!(
        taken(&source),
        [
            (first_judgement_id(1), 2),
            (first_judgement_id(2), 1),
            (first_judgement_id(3), 1)
        ]
    );
    assert_eq!(source.depth().total(), 0);
}

#[tokio::test]
async fn tenants_are_served_in_turn() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let early = source(&store);
    let events = (1..=8).map(|n| {
        let mut one = submission(n, "user");
        one.tenant = TenantId::from(if n <= 6 { "flood" } else { "victim" });
        Event::SubmissionAccepted(Box::new(one))
    });
    store
        .event_log()
        .append(events.collect())
        .await
        .expect("it appends");
    // Check both a queue that followed the log and one that is rebuilt as after a restart.
    for source in [early, source(&store)] {
        let order: Vec<_> = taken(&source).into_iter().map(|(id, _)| id).collect();
        assert_eq!(order, [1, 7, 2, 8, 3, 4, 5, 6].map(first_judgement_id));
    }
}

#[tokio::test]
async fn jobs_of_one_pool_do_not_block_another_pool() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let early = source(&store);
    let events = (1..=4).map(|n| {
        let user = if n % 2 == 1 { "vm" } else { "user" };
        Event::SubmissionAccepted(Box::new(submission(n, user)))
    });
    store
        .event_log()
        .append(events.collect())
        .await
        .expect("it appends");
    let vm = [PoolKind::Microvm];
    let container = [PoolKind::Container];
    let take = |source: &EmbeddedJobSource, pools: &[PoolKind]| {
        source.take(pools).map(|job| job.judgement)
    };
    // Check both a queue that followed the log and one that is rebuilt as after a restart.
    for source in [early, source(&store)] {
        assert_eq!((source.waiting(&vm), source.waiting(&container)), (2, 2));
        assert_eq!(take(&source, &[PoolKind::Trusted]), None);
        assert_eq!(take(&source, &container), Some(first_judgement_id(2)));
        assert_eq!(
            take(&source, &ALL),
            Some(first_judgement_id(1)),
            "the oldest of all"
        );
        assert_eq!(take(&source, &ALL), Some(first_judgement_id(3)));
        assert_eq!(take(&source, &vm), None);
        assert_eq!(take(&source, &ALL), Some(first_judgement_id(4)));
        assert_eq!(source.depth().total(), 0);
    }
}

#[tokio::test]
async fn job_that_was_judged_while_queued_is_not_delivered() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    store
        .event_log()
        .append(vec![
            submission_accepted_event(1),
            submission_accepted_event(2),
        ])
        .await
        .expect("it appends");
    assert_eq!(source.depth().total(), 2);
    store
        .event_log()
        .append(vec![judged_event(1, Verdict::Ac)])
        .await
        .expect("it appends");
    assert_eq!(source.depth().total(), 1);
    assert_eq!(taken(&source), [(first_judgement_id(2), 1)]);
    source.settle(first_judgement_id(2));
    source.requeue_job(Job {
        judgement: first_judgement_id(2),
        submission: Arc::new(submission(2, "user")),
        package: None,
        attempt: 2,
    });
    assert!(source.take(&ALL).is_none(), "what is settled stays settled");
}

#[tokio::test]
async fn full_priority_queues_are_served_in_the_ratio_6_3_1() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    let events = (0..30).map(|n| {
        let mut one = submission(n, "user");
        one.priority = CLASSES[usize::try_from(n % 3).expect("small")];
        Event::SubmissionAccepted(Box::new(one))
    });
    store
        .event_log()
        .append(events.collect())
        .await
        .expect("it appends");
    let first_ten: Vec<Priority> = (0..10)
        .filter_map(|_| source.take(&ALL))
        .map(|job| job.submission.priority)
        .collect();
    let count = |class| {
        first_ten
            .iter()
            .filter(|priority| **priority == class)
            .count()
    };
    assert_eq!(CLASSES.map(count), [6, 3, 1]);
    assert_eq!(taken(&source).len(), 20);
}

#[tokio::test]
async fn graceful_shutdown_does_not_count_as_a_failed_attempt() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let begun = vec![
        submission_accepted_event(1),
        submission_accepted_event(2),
        judging_started_event(1, 2),
    ];
    store.event_log().append(begun).await.expect("it appends");
    store.record_shutdown();
    store.close();
    for _ in 0..2 {
        // Excused attempts stay excused, even if a startup fails later on.
        let store = open(dir.path());
        assert_eq!(
            taken(&source(&store)),
            [(first_judgement_id(2), 1), (first_judgement_id(1), 2)]
        );
        store.close();
    }
    let store = open(dir.path());
    let begun = vec![judging_started_event(1, 3), judging_started_event(2, 1)];
    store.event_log().append(begun).await.expect("it appends");
    store.close();
    let store = open(dir.path());
    store.record_shutdown();
    store.close();
    let store = open(dir.path());
    let again = taken(&source(&store));
    let blamed = [(first_judgement_id(1), 3), (first_judgement_id(2), 2)];
    assert_eq!(again, blamed, "only what was being judged is excused");
}

#[tokio::test]
async fn damaged_submission_gets_a_judge_error_and_blocks_no_other_job() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let mut large = submission(1, "user");
    large.files[0].content = vec![b'x'; 50_000];
    let events = vec![
        Event::SubmissionAccepted(Box::new(large)),
        submission_accepted_event(2),
    ];
    store.event_log().append(events).await.expect("it appends");
    store.close();
    std::fs::remove_dir_all(dir.path().join("artifacts")).expect("it is lost");
    let store = open(dir.path());
    assert_eq!(taken(&source(&store)), [(first_judgement_id(2), 1)]);
    store
        .event_log()
        .append(vec![submission_accepted_event(3)])
        .await
        .expect("it appends");
    let report = store
        .latest_judgement(nth_submission_id(1))
        .expect("it reads");
    assert_eq!(report.expect("it is judged").verdict, Verdict::Je);
}

#[tokio::test]
async fn a_poison_submission_ends_as_a_judge_error_and_its_neighbours_do_not() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    store
        .event_log()
        .append((1..=4).map(submission_accepted_event).collect())
        .await
        .expect("it appends");
    store
        .event_log()
        .append(vec![
            judging_started_event(1, 1),
            judging_started_event(2, 1),
        ])
        .await
        .expect("it appends");
    store.close();
    // The server crashes twice more while submission 1 is being judged.
    for attempt in 2..=3 {
        let store = open(dir.path());
        let source = source(&store);
        let mut jobs = taken(&source);
        assert_eq!(
            jobs[..2],
            [(first_judgement_id(3), 1), (first_judgement_id(4), 1)],
            "innocents come first"
        );
        jobs.sort();
        assert_eq!(jobs[0], (first_judgement_id(1), attempt));
        store
            .event_log()
            .append(vec![judging_started_event(1, attempt)])
            .await
            .expect("it appends");
        store.close();
    }
    let store = open(dir.path());
    let source = source(&store);
    assert_eq!(
        taken(&source),
        [
            (first_judgement_id(3), 1),
            (first_judgement_id(4), 1),
            (first_judgement_id(2), 2)
        ]
    );
    store
        .event_log()
        .append(vec![submission_accepted_event(5)])
        .await
        .expect("it appends");
    let report = store
        .latest_judgement(nth_submission_id(1))
        .expect("it reads")
        .expect("it is judged");
    assert_eq!(report.verdict, Verdict::Je);
    assert!(report.staff_message.is_some());
}

fn of_team(n: u64, team: &str, user: &str) -> Event {
    let mut one = submission(n, user);
    (one.tenant, one.team) = ("school/".into(), Some(team.into()));
    Event::SubmissionAccepted(Box::new(one))
}

#[tokio::test]
async fn a_team_has_one_turn_however_many_accounts_submit_for_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let early = source(&store);
    let events = vec![
        of_team(1, "otters", "ada"),
        of_team(2, "otters", "bob"),
        of_team(3, "otters", "platform"),
        of_team(4, "newts", "platform"),
        of_team(5, "newts", "platform"),
    ];
    store.event_log().append(events).await.expect("it appends");
    for source in [early, source(&store)] {
        let order: Vec<_> = taken(&source).into_iter().map(|(id, _)| id).collect();
        assert_eq!(order, [1, 4, 2, 5, 3].map(first_judgement_id));
    }
}

#[tokio::test]
async fn the_trial_runs_of_a_team_leave_a_slot_free() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let early = source(&store);
    let events = (1..=5).map(|n| {
        let mut one = submission(n, if n % 2 == 0 { "ada" } else { "bob" });
        one.tenant = "school/".into();
        (one.extras.by_team, one.extras.leaves_slot) = (Some("otters".into()), true);
        Event::SubmissionAccepted(Box::new(one))
    });
    store
        .event_log()
        .append(events.collect())
        .await
        .expect("it appends");
    for source in [early, source(&store)] {
        assert_eq!(
            taken(&source),
            [(first_judgement_id(1), 1), (first_judgement_id(2), 1)]
        );
        assert_eq!((source.waiting(&ALL), source.depth().normal), (0, 3));
        // A held run is cancelled, which frees no slot.
        source.settle(first_judgement_id(3));
        assert_eq!(taken(&source), []);
        for (ended, next) in [(1, 4), (4, 5)] {
            source.settle(first_judgement_id(ended));
            assert_eq!(taken(&source), [(first_judgement_id(next), 1)]);
        }
        assert_eq!(source.depth().total(), 0);
    }
}

/// Accepts runs of one user.
async fn accept_runs(store: &Store, numbers: std::ops::RangeInclusive<u64>, user: &str) {
    let events = numbers.map(|number| {
        let mut run = submission(number, user);
        run.extras.snippet = Some(judging::run_spec::RunSummary::default());
        Event::SubmissionAccepted(Box::new(run))
    });
    let appended = store.event_log().append(events.collect());
    appended.await.expect("it appends");
}

/// Gives the next runs their first turn, which they all outlast.
fn stop_next(source: &EmbeddedJobSource, count: usize) {
    for _ in 0..count {
        let job = source.take(&ALL).expect("a job");
        assert!(source.should_stop(job.judgement));
        source.postpone(job);
    }
}

#[tokio::test]
async fn new_run_waits_for_one_stopped_run_on_each_slot() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    accept_runs(&store, 1..=6, "ada").await;
    stop_next(&source, 6);
    accept_runs(&store, 7..=7, "ada").await;
    assert_eq!((source.waiting(&ALL), source.depth().normal), (4, 7));
    assert_eq!(
        taken(&source),
        [1, 2, 3, 7].map(|run| (first_judgement_id(run), 1))
    );
    assert!(
        !source.should_stop(first_judgement_id(1)),
        "it has had its short turn"
    );

    // Neither a new run nor a held one makes room by ending.
    source.settle(first_judgement_id(7));
    source.settle(first_judgement_id(4));
    assert_eq!(taken(&source), []);
    for (ended, next) in [(2, 5), (5, 6)] {
        source.settle(first_judgement_id(ended));
        assert_eq!(taken(&source), [(first_judgement_id(next), 1)]);
    }
    assert_eq!(source.depth().total(), 0);
}

#[tokio::test]
async fn run_is_stopped_only_for_the_backlog_of_its_own_user() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    accept_runs(&store, 1..=3, "ada").await;
    accept_runs(&store, 4..=7, "bob").await;
    assert!(!source.should_stop(first_judgement_id(1)));
    assert!(source.should_stop(first_judgement_id(4)));
}

#[tokio::test]
async fn run_that_is_cancelled_while_it_stops_does_not_restart() {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    let source = source(&store);
    accept_runs(&store, 1..=4, "ada").await;
    let job = source.take(&ALL).expect("a job");
    source.settle(job.judgement);
    source.postpone(job);
    assert_eq!(
        taken(&source),
        [2, 3, 4].map(|run| (first_judgement_id(run), 1))
    );
}
