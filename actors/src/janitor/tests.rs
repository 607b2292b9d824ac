//! A whole cleanup pass on a real store.

mod over_time;

use std::sync::Arc;

use judging::events::Event;
use judging::ids::Timestamp;
use judging::verdicts::Verdict;
use store::event_log::EventLog;
use store::retention::guard::RetentionGuard;
use store::samples::{judged_event, nth_submission_id, report, sample_compile_report, submission};
use store::{Store, StoreConfig, SubmissionFilter};
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::*;
use crate::contests::{LoadedContestFiles, Registry};
use crate::problems::ProblemLibrary;

const DAY_MS: i64 = 24 * 3600 * 1000;

/// Keeps outputs for a day, practice for a week and contests for a year.
fn chosen_periods() -> RetentionConfig {
    RetentionConfig {
        keep_days: 7,
        keep_contest_days: 365,
        keep_output_seconds: 86_400,
        ..RetentionConfig::default()
    }
}

pub(super) fn cleaner(store: &Store, config: &RetentionConfig, clock: Arc<ManualClock>) -> Cleaner {
    Cleaner {
        store: store.clone(),
        guard: RetentionGuard::install(store, config, clock).expect("it reads"),
        problems: ProblemLibrary::load(Vec::new(), store.directory()),
        contests: Registry::open(store, LoadedContestFiles::default()).expect("it reads"),
        records: store::records::Records::new(store, store.clone()),
        stream: None,
        followed: Arc::new(|| u64::MAX),
        awaits_webhook: Arc::new(|_, _| false),
    }
}

fn by_day(n: u64, day: i64, content: &[u8]) -> Event {
    let mut one = submission(n, "user");
    one.received_at = Timestamp(day * DAY_MS);
    one.files[0].content = content.to_vec();
    one.idempotency_key = Some(format!("key{n}"));
    Event::SubmissionAccepted(Box::new(one))
}

fn files(dir: &std::path::Path) -> usize {
    store::samples::artifact_count(dir)
}

#[actix::test]
async fn expired_submissions_are_deleted_with_their_dependent_data() {
    let dir = tempfile::tempdir().expect("a directory");
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(10 * DAY_MS)));
    let store = Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&clock) as _)
        .expect("it opens");
    let cleaner = cleaner(&store, &chosen_periods(), clock);
    let shared = vec![b's'; 9000];
    let own = vec![b'o'; 9000];
    let mut loud = report(2, Verdict::Ce);
    loud.compile = Some(sample_compile_report(&"error\n".repeat(2000)));
    let mut contest = submission(5, "user");
    contest.contest = Some("final".into());
    contest.received_at = Timestamp(0);
    let mut events = vec![
        by_day(1, 1, &shared),
        by_day(2, 2, &own),
        by_day(3, 2, b"pending"),
        by_day(4, 9, &shared),
    ];
    events.extend([
        Event::SubmissionAccepted(Box::new(contest)),
        judged_event(1, Verdict::Ac),
        Event::Judged(Box::new(loud)),
    ]);
    events.extend([judged_event(4, Verdict::Ac), judged_event(5, Verdict::Ac)]);
    store.event_log().append(events).await.expect("it appends");
    assert_eq!(files(dir.path()), 3);
    std::fs::write(dir.path().join("artifacts/tmp-abc"), b"half").expect("it writes");
    let orphan = judging::ids::ContentHash::of(b"nobody").to_string();
    std::fs::write(dir.path().join("artifacts").join(orphan), b"nobody").expect("it writes");

    let swept = clean_up(&cleaner).await.expect("it cleans");
    assert_eq!(
        swept,
        CleanupReport {
            submissions: 2,
            artifacts: 2
        }
    );
    let kept: Vec<bool> = (1..=5)
        .map(|n| {
            store
                .submission(nth_submission_id(n))
                .expect("it reads")
                .is_some()
        })
        .collect();
    assert_eq!(
        kept,
        [false, false, true, true, true],
        "pending, young and contest results stay"
    );
    assert_eq!(files(dir.path()), 1, "what another submission names stays");
    assert_eq!(
        store
            .submission(nth_submission_id(4))
            .expect("it reads")
            .expect("kept")
            .files[0]
            .content,
        shared
    );
    assert_eq!(
        store
            .idempotency_entry(&"tenant".into(), "key1")
            .expect("it reads"),
        None
    );
    assert_eq!(
        store
            .list_submissions(&SubmissionFilter::default(), None, 10)
            .expect("it lists")
            .items
            .len(),
        3
    );
    assert_eq!(clean_up(&cleaner).await, Ok(CleanupReport::default()));
    store.close();
    let tree = Supervision::new(Faults::off(), |_| {});
    let clock = Arc::new(ManualClock::default());
    let store = Store::open(StoreConfig::new(dir.path()), &tree, clock).expect("it opens");
    let left = store.event_log().read(0, 100).expect("it reads");
    let left: Vec<u64> = left.iter().map(|event| event.seq).collect();
    assert_eq!(left, [3, 4, 5, 8, 9]);
}
