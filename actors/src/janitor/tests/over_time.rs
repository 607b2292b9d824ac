//! Holds, periods of tenants, replays and erasures, with a manual clock.

use contests::{Schedule, Settings};
use judging::amendments::OriginalSubmission;
use judging::erasures::Erasure;
use judging::ids::{ContentHash, TenantId};
use judging::judgements::Attachment;
use judging::outputs::OutputCompleteness;
use judging::records::{CONTEST, ERASURE, RETENTION, RecordType};
use judging::submissions::Submission;
use serde::Serialize;
use store::records::Records;
use store::retention::guard::GUARD_FILE;
use store::retention::policy::Policy;
use store::{CleanupTarget, ErasureStage, Position, ReplicatedEntry, RetentionCategory};

use super::*;
use crate::contests::Registry;
use crate::janitor::scan::Scan;
use crate::progress::ProgressReader;
use crate::scoreboard::Boards;

fn start(
    dir: &tempfile::TempDir,
    day: i64,
    config: &RetentionConfig,
) -> (Cleaner, Arc<ManualClock>) {
    let clock = Arc::new(ManualClock::new(Timestamp(day * DAY_MS)));
    let tree = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&clock) as _).unwrap();
    (cleaner(&store, config, Arc::clone(&clock)), clock)
}

fn days(count: u64) -> Duration {
    Duration::from_secs(count * 86_400)
}

/// Returns the events of a solved problem by `a/ada` on day 0.
fn solved(n: u64, change: impl FnOnce(&mut Submission)) -> Vec<Event> {
    let mut one = Submission {
        tenant: TenantId::named("a"),
        ..submission(n, "ada")
    };
    change(&mut one);
    vec![
        Event::SubmissionAccepted(Box::new(one)),
        judged_event(n, Verdict::Ac),
    ]
}

impl Cleaner {
    async fn append(&self, events: Vec<Event>) {
        self.store.event_log().append(events).await.unwrap();
    }

    async fn deletes(&self) -> usize {
        clean_up(self).await.unwrap().submissions
    }

    async fn set(&self, kind: &'static str, key: &str, value: impl Serialize) {
        Records::new(&self.store, self.store.clone())
            .set(&RecordType::new(kind, "{key}").key([&key]), &value)
            .await
            .unwrap();
    }

    fn attempts(&self) -> u64 {
        let registry = Registry::open(&self.store, Default::default()).unwrap();
        let clock = Arc::new(ManualClock::new(Timestamp(0)));
        let boards = Boards::new(clock, registry, &self.store, self.problems.clone());
        let mut reader = ProgressReader::new(
            &self.store,
            &self.problems,
            &boards,
            Arc::default(),
            Timestamp(0)..Timestamp(0),
        );
        let progress = reader
            .read((&"ada".into(), Default::default()), &[TenantId::named("a")])
            .unwrap();
        progress.problems.iter().map(|it| it.attempts).sum()
    }
}

#[actix::test]
async fn a_clock_far_ahead_deletes_nothing_until_it_is_right_or_confirmed() {
    let dir = tempfile::tempdir().unwrap();
    let config = chosen_periods();
    for (day, is_held) in [(1, false), (9, true), (9, true), (2, false), (400, true)] {
        let (cleaner, _) = start(&dir, day, &config);
        cleaner.append(solved(1, |_| {})).await;
        assert_eq!(cleaner.deletes().await, 0);
        assert_eq!(cleaner.store.is_retention_held(), is_held, "day {day}");
        cleaner.store.close();
    }
    std::fs::write(dir.path().join(GUARD_FILE), "damaged").unwrap();
    let (cleaner, clock) = start(&dir, 400, &config);
    clock.advance(days(5));
    assert_eq!(cleaner.deletes().await, 0);
    cleaner.guard.confirm_clock();
    assert_eq!(cleaner.deletes().await, 1);
}

#[actix::test]
async fn a_jump_holds_deletion_only_where_a_period_would_delete_more() {
    let dir = tempfile::tempdir().unwrap();
    let config = RetentionConfig::default();
    let (cleaner, _) = start(&dir, 0, &config);
    let run = solved(2, |run| run.extras.is_unfetchable = true);
    cleaner.append([solved(1, |_| {}), run].concat()).await;
    cleaner.store.close();
    drop(cleaner);

    let (cleaner, clock) = start(&dir, 14, &config);
    assert_eq!(cleaner.deletes().await, 1, "the unfetchable run");
    assert!(!cleaner.store.is_retention_held());
    for (period, is_held) in [("30d", false), ("7d", true), ("30d", false)] {
        cleaner.set(RETENTION, "a/practice", period).await;
        // A deletion that begins before the next check of the clock is protected too.
        assert_eq!(cleaner.delete_expired().await.unwrap(), 0);
        assert_eq!(cleaner.deletes().await, 0);
        assert_eq!(cleaner.store.is_retention_held(), is_held, "{period}");
    }
    clock.advance(days(20));
    assert_eq!(cleaner.deletes().await, 0);
    assert!(cleaner.store.is_retention_held());
    // The period is over whether or not the jump was real.
    clock.advance(days(11));
    assert_eq!(cleaner.deletes().await, 1);
    assert!(!cleaner.store.is_retention_held());
}

#[actix::test]
async fn by_default_only_unfetchable_runs_are_deleted_after_a_day() {
    let dir = tempfile::tempdir().unwrap();
    let config = RetentionConfig {
        max_clock_jump_days: 0,
        ..RetentionConfig::default()
    };
    let (cleaner, clock) = start(&dir, 0, &config);
    let practice = solved(1, |_| {});
    let in_contest = solved(2, |it| it.contest = Some("final".into()));
    let run = solved(3, |it| it.extras.is_unfetchable = true);
    cleaner.append([practice, in_contest, run].concat()).await;
    clock.advance(days(1) / 2);
    assert_eq!(cleaner.deletes().await, 0);
    clock.advance(days(1));
    assert_eq!(cleaner.deletes().await, 1);
    clock.advance(days(3653));
    assert_eq!(cleaner.deletes().await, 0);
    let is_stored = |n| cleaner.store.has_submission(nth_submission_id(n)).unwrap();
    assert_eq!([1, 2, 3].map(is_stored), [true, true, false]);
}

#[actix::test]
async fn contest_submissions_and_their_copies_are_not_read_again_until_they_expire() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, clock) = start(&dir, 8, &chosen_periods());
    let in_contest = |n| solved(n, |it| it.contest = Some("final".into()));
    cleaner
        .append((1..=300).flat_map(in_contest).collect())
        .await;
    let copy = solved(301, |it| {
        it.tenant = it.tenant.for_reruns();
        it.extras.original = Some(Box::new(OriginalSubmission {
            submission: nth_submission_id(1),
            version: ContentHash::of(b""),
            in_contest: true,
        }));
    });
    cleaner.append([copy, solved(302, |_| {})].concat()).await;
    assert_eq!(cleaner.deletes().await, 1);
    let store = &cleaner.store;
    let periods = cleaner.guard.periods();
    for target in [CleanupTarget::Submissions, CleanupTarget::Outputs] {
        let scan = Scan::new(
            store,
            &Policy::read(store, periods).unwrap(),
            target,
            store.clock().now(),
        );
        assert!(scan.unwrap().next_chunk().unwrap().is_none());
    }
    clock.advance(days(358));
    assert_eq!(cleaner.deletes().await + cleaner.deletes().await, 301);
    for kind in [
        RetentionCategory::Practice,
        RetentionCategory::Contest,
        RetentionCategory::Outputs,
    ] {
        assert!(store.tenants_in_expiry_index(kind).unwrap().is_empty());
    }
    assert_eq!(cleaner.attempts(), 301);
}

#[actix::test]
async fn retention_period_of_a_contest_starts_at_its_end() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, clock) = start(&dir, 2, &chosen_periods());
    cleaner.set(RETENTION, "a/contests", "2d").await;
    for (n, id, paused_at) in [(1, "course", None), (2, "paused", Some(Timestamp(DAY_MS)))] {
        let schedule = Schedule {
            end: Timestamp(5 * DAY_MS),
            paused_at,
            ..Schedule::default()
        };
        cleaner
            .set(CONTEST, &format!("{id}/schedule"), schedule)
            .await;
        cleaner
            .set(CONTEST, &format!("{id}/settings"), Settings::default())
            .await;
        cleaner
            .set(CONTEST, id, serde_json::json!({"tenant": "a"}))
            .await;
        cleaner
            .append(solved(n, |it| it.contest = Some(id.into())))
            .await;
    }
    for (day, expired) in [(4, 0), (6, 0), (8, 1)] {
        clock.advance(days(2));
        let policy = Policy::read(&cleaner.store, cleaner.guard.periods()).unwrap();
        let found = dry_run(&cleaner.store, &policy).unwrap();
        assert_eq!(
            [found.tenants.len(), cleaner.deletes().await],
            [expired; 2],
            "day {day}"
        );
    }
}

#[actix::test]
async fn a_tenant_keeps_large_outputs_longer() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, clock) = start(&dir, 2, &chosen_periods());
    cleaner.set(RETENTION, "a/outputs", "3d").await;
    for (n, tenant) in [(1, "a"), (2, "b")] {
        let mut verdict = report(n, Verdict::Ac);
        verdict.runs[0].attachments.push(Attachment {
            name: OutputCompleteness::Whole.attachment_name("stdout"),
            content: vec![b'x'; 9000],
        });
        let accepted = solved(n, |it| it.tenant = TenantId::named(tenant)).remove(0);
        cleaner
            .append(vec![accepted, Event::Judged(Box::new(verdict))])
            .await;
    }
    for (tenant, left) in [("b", [1, 0]), ("a", [0, 0])] {
        let policy = Policy::read(&cleaner.store, cleaner.guard.periods()).unwrap();
        let found = dry_run(&cleaner.store, &policy).unwrap();
        assert_eq!(found.tenants, [(tenant.to_owned(), [0, 0, 1])].into());
        assert_eq!(cleaner.deletes().await, 0);
        assert_eq!(
            [1, 2].map(|n| cleaner
                .store
                .large_output_count(nth_submission_id(n))
                .unwrap()),
            left
        );
        clock.advance(days(2));
    }
}

#[actix::test]
async fn replayed_submissions_count_once() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, _) = start(&dir, 8, &chosen_periods());
    for _ in 0..2 {
        // Neighbours arrive in the wrong order.
        cleaner
            .append((2..102).flat_map(|n| solved(n ^ 1, |_| {})).collect())
            .await;
        assert_eq!(cleaner.attempts(), 100);
        assert_eq!(cleaner.deletes().await, 100);
        assert_eq!(cleaner.attempts(), 100);
    }
}

#[actix::test]
async fn an_erasure_waits_for_verdicts_and_survives_a_replay() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, _) = start(&dir, 8, &chosen_periods());
    let store = &cleaner.store;
    let mut waiting = solved(2, |_| {});
    let verdict = waiting.split_off(1);
    cleaner.append([solved(1, |_| {}), waiting].concat()).await;
    assert_eq!(cleaner.deletes().await, 1);
    cleaner
        .append(solved(3, |it| it.tenant = it.tenant.for_reruns()))
        .await;
    let erasure = Erasure::new(
        &(Timestamp(0)..Timestamp(i64::MAX)),
        store.clock().now(),
        None,
    );
    cleaner.set(ERASURE, "a/ada", erasure).await;
    assert_eq!(cleaner.attempts(), 0);
    cleaner.advance_erasures().await.unwrap();
    assert_eq!(
        store.erasures_in_stage(ErasureStage::Submissions).unwrap(),
        ["a/ada"]
    );
    cleaner.append(verdict).await;
    cleaner.advance_erasures().await.unwrap();
    assert_eq!(
        store.erasures_in_stage(ErasureStage::Files).unwrap(),
        ["a/ada"]
    );
    assert!(
        store
            .users(&[TenantId::named("a")], "", 9)
            .unwrap()
            .is_empty()
    );

    let later = solved(4, |it| it.received_at = Timestamp(9 * DAY_MS));
    let entry = ReplicatedEntry {
        position: Position {
            offset: 1,
            anchor: "m1".to_owned(),
        },
        at: Timestamp(0),
        events: [solved(1, |_| {}), solved(2, |_| {}), later].concat(),
        deferral: None,
        aside: None,
        restored: true,
        key_free_at: None,
    };
    store.apply_replicated_entries(vec![entry]).await.unwrap();
    assert_eq!(
        [1, 2, 3, 4].map(|n| store.has_submission(nth_submission_id(n)).unwrap()),
        [false, false, false, true]
    );
}

#[actix::test]
async fn users_are_listed_by_name_whatever_its_length() {
    let dir = tempfile::tempdir().unwrap();
    let (cleaner, _) = start(&dir, 8, &chosen_periods());
    let names = [
        "a", "aa", "aaz", "ab", "b", "ba", "baa", "bb", "c", "ccccc", "z",
    ];
    for (n, name) in (1..).zip(names) {
        cleaner
            .append(solved(n, |it| {
                it.user = name.into();
                it.contest = (n % 3 > 0).then(|| "final".into());
            }))
            .await;
    }
    assert_eq!(cleaner.deletes().await, 3);
    for after in names.into_iter().chain(["", "az", "bbbbbbb"]) {
        for limit in 1..5 {
            let found = cleaner
                .store
                .users(&[TenantId::named("a")], after, limit)
                .unwrap();
            let expected = names.into_iter().filter(|it| *it > after).take(limit);
            assert!(
                found.keys().map(|it| it.as_str()).eq(expected),
                "{after} {found:?}"
            );
        }
    }
}
