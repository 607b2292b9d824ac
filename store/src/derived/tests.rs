//! Every reader of derived rows agrees with the original rows: before they are built, after each
//! step of building, and while the originals change.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::mpsc;

use contests::TeamCounts;
use contests::decisions::PENALTY_RECORDS;
use contests::records::{parse_team_record, split_key};
use futures_util::FutureExt;
use judging::amendments::{Action, Amendment};
use judging::events::Event;
use judging::ids::{ContestId, Timestamp};
use judging::records::{ACCOUNT, CONTEST, DECISION, RIGHTS, RecordSet, RecordType};
use judging::verdicts::Verdict;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::database::Database;
use crate::database::tables::Writes;
use crate::event_log::EventLog;
use crate::records::{RecordLookupField, Records};
use crate::samples::{judged_event, nth_submission_id, submission};
use crate::schema::codec::decode;
use crate::schema::golden;
use crate::tests::{open, temporary};
use crate::{
    AttemptGroup, AttemptSummary, DecisionSubject, SubmissionFilter, SubmissionHead, UnjudgedCounts,
};

const ACCOUNTS: RecordType<Value, 1> = RecordType::new(ACCOUNT, "{key}");
const CHANGED_RIGHTS: RecordType<Value, 1> = RecordType::new(RIGHTS, "{id}");
const USERS: [&str; 2] = ["ada", "bob"];

#[derive(Clone, Debug)]
enum Step {
    /// Writes or deletes the records with a number, with values from another.
    Write(Vec<(u8, Option<u8>)>),
    /// Accepts submissions that were received at these times.
    Accept(Vec<i64>),
    /// Judges all waiting submissions but the one with this index.
    Judge(usize),
    /// Judges the waiting submission with this index.
    JudgeOne(usize),
    Override(u64),
    DeleteBefore(i64),
    Build,
    /// Continues without derived rows, as after an upgrade or a snapshot.
    Discard,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let write = (0..12u8, prop::option::weighted(0.8, 0..6u8));
    let step = prop_oneof![
        3 => prop::collection::vec(write, 1..6).prop_map(Step::Write),
        3 => prop::collection::vec(0..100i64, 1..24).prop_map(Step::Accept),
        3 => (0..24usize).prop_map(Step::Judge),
        3 => (0..24usize).prop_map(Step::JudgeOne),
        2 => (0..40u64).prop_map(Step::Override),
        1 => (0..30i64).prop_map(Step::DeleteBefore),
        8 => Just(Step::Build),
        1 => Just(Step::Discard),
    ];
    prop::collection::vec(step, 20..50)
}

fn records_with(number: u8, value: Option<u8>, revision: u64) -> Vec<RecordSet> {
    let rights = |value: u8| json!({"team": (value < 3).then(|| format!("t{value}"))});
    let account = |value: u8| {
        json!({"id": format!("i{number}"), "tenant": format!("a{}", value % 2),
            "rights": rights(value)})
    };
    let team = |value: u8| {
        json!({"position": 0, "id": format!("t{number}"), "name": "T", "organization": null,
            "status": if value < 4 { "ranked" } else { "hidden" },
            "extraTime": format!("0:0{value}:00.000")})
    };
    let penalty = |value: u8| {
        json!({"effect": {"type": "penalty", "team": "t0", "minutes": 5},
            "made": {"by": "jury", "at": value, "reason": "r"}})
    };
    let contest = number % 2;
    let member = format!("c{contest}/member/i{}", number % 3);
    let all = [
        (ACCOUNT, format!("u{number}"), value.map(account)),
        (RIGHTS, format!("i{number}"), value.map(rights)),
        (
            CONTEST,
            format!("c{contest}/team/t{number}"),
            value.map(team),
        ),
        (
            DECISION,
            format!("penalty/c{contest}/p{number}"),
            value.map(penalty),
        ),
        (CONTEST, member, value.map(|_| json!("t0"))),
    ];
    let to_set = |(kind, key, value): (&str, String, Option<Value>)| RecordSet {
        kind: kind.to_owned(),
        key,
        value: value.map(|json| json.to_string()).unwrap_or_default(),
        revision,
    };
    all.map(to_set).into()
}

fn accepted_at(number: u64, at: i64) -> Event {
    let mut one = submission(number, USERS[usize::from(number.is_multiple_of(5))]);
    one.problem = ["hello", "bells"][usize::from(number.is_multiple_of(3))].into();
    one.received_at = Timestamp(at);
    Event::SubmissionAccepted(Box::new(one))
}

fn overridden(number: u64, name: String) -> Event {
    Event::Amended(Box::new(Amendment {
        id: name,
        submission: nth_submission_id(number),
        action: Action::Override {
            verdict: Verdict::Ac,
            score: None,
            subtasks: None,
        },
        at: Timestamp(5),
        by: "jury".into(),
        reason: None,
    }))
}

pub(super) fn derived_rows(store: &Store) -> Writes {
    let rows = store.shared.with(|db| {
        let rows = db.prefix(Table::Derived, &[]).map(Result::unwrap);
        let prefixed = rows.map(|(key, value)| (Table::Derived.key(&key), Some(value.to_vec())));
        Ok(prefixed.collect())
    });
    rows.unwrap()
}

/// Restarts a store with other derived rows.
pub(super) fn with_derived_rows(store: &Store, dir: &Path, rows: Writes) -> Store {
    // A summary that is on its way is written first.
    store.close();
    let database = Database::open(&dir.join("store"), 1 << 20).unwrap();
    let stored = database.prefix(Table::Derived, &[]).map(Result::unwrap);
    let removed = stored.map(|(key, _)| (Table::Derived.key(&key), None));
    database.commit(removed.chain(rows).collect()).unwrap();
    database.sync().unwrap();
    drop(database);
    open(dir)
}

pub(super) fn all_heads(store: &Store) -> Vec<SubmissionHead> {
    let mut heads: Vec<SubmissionHead> = Vec::new();
    loop {
        let next = store
            .submission_heads_after(heads.last().map_or(0, |head| head.seq))
            .unwrap();
        if next.is_empty() {
            return heads;
        }
        heads.extend(next);
    }
}

fn check_decisions(store: &Store, records: &Records, contest: &ContestId) {
    let until = Timestamp(4);
    let penalties = records.all_with_prefix(&PENALTY_RECORDS.with_prefix([contest]));
    let mut expected = Vec::new();
    for (key, penalty) in penalties.unwrap() {
        let token = key.rsplit('/').next().unwrap();
        let key = PENALTY_RECORDS.key([contest, &token]).text;
        expected.extend((penalty.made.at <= until).then_some((penalty.made.at, key)));
    }
    expected.sort();
    let mut found = Vec::new();
    let visited = store.for_each_recorded_decision(contest, until, |at, subject| {
        let DecisionSubject::Contest(key) = subject else {
            panic!("{subject:?} is no penalty");
        };
        found.insert(0, (at, key));
        Ok(ControlFlow::Continue(()))
    });
    visited.unwrap();
    assert_eq!(found, expected);
}

fn check_records(store: &Store) {
    let records = Records::new(store, store.clone());
    for (all, field, pointer, value) in [
        (ACCOUNTS.all(), RecordLookupField::Tenant, "/tenant", "a1"),
        (ACCOUNTS.all(), RecordLookupField::Id, "/id", "i3"),
        (
            ACCOUNTS.all(),
            RecordLookupField::Team,
            "/rights/team",
            "t0",
        ),
        (CHANGED_RIGHTS.all(), RecordLookupField::Team, "/team", "t1"),
    ] {
        let mut expected = records.all_with_prefix(&all).unwrap();
        expected.retain(|(_, json)| json.pointer(pointer) == Some(&json!(value)));
        assert_eq!(
            records.find_by_field(&all, field, [value]).unwrap(),
            expected
        );
        let first = expected.first().map(|(key, _)| key.as_str());
        let rest = records
            .scan_by_field(&all, field, value, first)
            .map(Result::unwrap);
        assert_eq!(Vec::from_iter(rest), expected.get(1..).unwrap_or_default());
    }
    let mut with_member = Vec::new();
    for contest in ["c0", "c1"].map(ContestId::from) {
        check_decisions(store, &records, &contest);
        let mut expected = TeamCounts::default();
        for record in store.records(Some((CONTEST, contest.as_str()))).unwrap() {
            let part = split_key(&record.key).1;
            parse_team_record(part, &record.value)
                .inspect(|team| expected.adjust_counts(team, true));
            with_member
                .extend((part == "member/i0" && !record.value.is_empty()).then(|| contest.clone()));
        }
        assert_eq!(store.team_counts(&contest).unwrap(), expected);
        let named = store.teams_with_search_keys(&["t"].into(), |it| *it == contest);
        let prefix = format!("{contest}/team/");
        let mut teams = store.records(Some((CONTEST, &prefix))).unwrap();
        teams.retain(|record| !record.value.is_empty());
        assert_eq!(named.unwrap().len(), teams.len());
        let prefix = format!("{contest}/member/");
        let mut members = store.records(Some((CONTEST, &prefix))).unwrap();
        members.retain(|record| !record.value.is_empty());
        let members = members.iter().map(|record| &record.key[prefix.len()..]);
        let found = store.members_of_team(&contest, &"t0".into()).unwrap();
        assert_eq!(found, Vec::from_iter(members));
    }
    if let Some(found) = store.contests_with_member("i0").unwrap() {
        assert_eq!(found, with_member);
    }
}

/// Returns the number and the first and last time of the attempts with each problem and result.
fn totals(groups: impl Iterator<Item = AttemptGroup>) -> BTreeMap<String, (u64, i64, i64)> {
    let mut totals = BTreeMap::new();
    for group in groups {
        let name = format!("{} {:?}", group.problem, group.result);
        let (count, first, last) = totals.entry(name).or_insert((0, i64::MAX, i64::MIN));
        *count += group.count;
        *first = group.received.first.min(*first);
        *last = group.received.last.max(*last);
    }
    totals
}

fn check_submissions(store: &Store) {
    let heads = all_heads(store);
    for received in [0..20, 40..60, 95..200].map(|it| Timestamp(it.start)..Timestamp(it.end)) {
        let within = heads
            .iter()
            .filter(|head| received.contains(&head.submission.received_at));
        let expected = BTreeSet::from_iter(within.map(|head| head.seq));
        let filter = SubmissionFilter {
            received: Some(received),
            ..SubmissionFilter::default()
        };
        let found = store
            .list_submissions(&filter, None, usize::MAX)
            .unwrap()
            .items;
        assert_eq!(
            BTreeSet::from_iter(found.iter().map(|view| view.seq)),
            expected
        );
    }
    let mut unjudged = UnjudgedCounts::new();
    for head in heads.iter().filter(|head| head.result.is_none()) {
        let key = (
            head.submission.problem.clone(),
            head.submission.tenant.clone(),
        );
        *unjudged.entry(key).or_default() += 1;
    }
    assert_eq!(store.unjudged_counts(None).unwrap(), unjudged);
    let problem = "bells".into();
    unjudged.retain(|key, _| key.0 == problem);
    assert_eq!(store.unjudged_counts(Some(&problem)).unwrap(), unjudged);
    for user in USERS {
        let own = heads
            .iter()
            .filter(|head| head.submission.user.as_str() == user);
        let expected =
            own.filter_map(|head| AttemptGroup::from_submission(&head.submission, head.result));
        let found = store.attempts_of(&"tenant".into(), &user.into()).unwrap();
        let found = found
            .summaries
            .into_iter()
            .flat_map(|summary| summary.attempts);
        assert_eq!(totals(found), totals(expected), "{user}");
    }
}

async fn run(steps: Vec<Step>) {
    let (dir, mut store) = temporary();
    let mut accepted = 0;
    let mut waiting = Vec::new();
    for (revision, step) in (1..).zip(steps) {
        // It shares a commit with the next step, or has one of its own.
        let building = (revision % 2 == 0)
            .then(|| store.replication(Replication::Derive(Derive::Build), 0, |_| {}));
        let mut events = Vec::new();
        match step {
            Step::Write(writes) => {
                let sets = writes
                    .iter()
                    .flat_map(|(number, value)| records_with(*number, *value, revision));
                store.write_local_records(sets.collect()).await.unwrap();
            }
            Step::Accept(times) => {
                for at in times {
                    events.push(accepted_at(accepted, at));
                    waiting.push(accepted);
                    accepted += 1;
                }
            }
            Step::Judge(left) => {
                let kept = (left < waiting.len()).then(|| waiting.remove(left));
                events.extend(
                    waiting
                        .drain(..)
                        .map(|number| judged_event(number, Verdict::Wa)),
                );
                waiting.extend(kept);
            }
            Step::JudgeOne(index) => {
                let number = (index < waiting.len()).then(|| waiting.remove(index));
                events.extend(number.map(|number| judged_event(number, Verdict::Ac)));
            }
            Step::Override(number) => events.push(overridden(number, format!("d{revision}"))),
            Step::DeleteBefore(at) => drop(store.delete_before(Timestamp(at), 10).await),
            Step::Build => store.build_step().await.unwrap(),
            Step::Discard => store = with_derived_rows(&store, dir.path(), Writes::new()),
        }
        if !events.is_empty() {
            store.event_log().append(events).await.unwrap();
        }
        drop(building);
        check_records(&store);
        check_submissions(&store);
    }
    store.build_missing_derived_rows().await.unwrap();
    check_records(&store);
    check_submissions(&store);
    store.close();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn reads_of_derived_rows_match_the_original_rows_at_every_step(steps in steps()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        runtime.unwrap().block_on(run(steps));
    }
}

async fn fill(store: &Store, numbers: std::ops::Range<u64>) {
    let accepted = numbers
        .clone()
        .map(|number| accepted_at(number, number.cast_signed()));
    store.event_log().append(accepted.collect()).await.unwrap();
    let verdicts = numbers.map(|number| judged_event(number, Verdict::Wa));
    store.event_log().append(verdicts.collect()).await.unwrap();
}

#[tokio::test]
async fn rows_that_another_version_has_not_updated_are_built_again() {
    for change in [
        Step::Write(vec![(3, None)]),
        Step::Override(1),
        Step::DeleteBefore(9),
    ] {
        let (dir, store) = temporary();
        fill(&store, 0..40).await;
        store
            .write_local_records(records_with(3, Some(1), 1))
            .await
            .unwrap();
        check_submissions(&store);
        store.build_step().await.unwrap();
        let outdated = derived_rows(&store);
        match change {
            Step::Override(number) => {
                store
                    .event_log()
                    .append(vec![overridden(number, "d".to_owned())])
                    .await
                    .unwrap();
            }
            Step::DeleteBefore(at) => assert_eq!(store.delete_before(Timestamp(at), 99).await, 9),
            _ => store
                .write_local_records(records_with(3, None, 2))
                .await
                .unwrap(),
        }
        let store = with_derived_rows(&store, dir.path(), outdated);
        assert_eq!(derived_rows(&store), Writes::new());
        store.build_missing_derived_rows().await.unwrap();
        check_records(&store);
        check_submissions(&store);
    }
}

#[tokio::test]
async fn a_snapshot_has_no_derived_rows_and_its_receiver_builds_them() {
    let (dir, store) = temporary();
    fill(&store, 0..40).await;
    store
        .write_local_records(records_with(0, Some(1), 1))
        .await
        .unwrap();
    let file = dir.path().join("snapshot");
    store
        .write_snapshot(&mut std::fs::File::create(&file).unwrap())
        .unwrap();
    let (_peer_dir, peer) = temporary();
    peer.write_local_records(records_with(1, Some(2), 1))
        .await
        .unwrap();
    peer.import_snapshot(&file).await.unwrap();
    assert_eq!(derived_rows(&peer), Writes::new());
    check_records(&peer);
    peer.clone().derived_rows_job().pass().await.unwrap();
    assert!(peer.shared.with(State::read).unwrap().has_times());
    assert_eq!(
        peer.contests_with_member("i0").unwrap(),
        Some(vec!["c0".into()])
    );
    check_records(&peer);
    check_submissions(&peer);
}

/// Returns how many of Ada's submissions a reader reads singly, once its summaries are stored.
async fn single_reads(store: &Store) -> usize {
    let found = store.attempts_of(&"tenant".into(), &"ada".into());
    // This commit follows that of the summaries.
    store.build_step().await.unwrap();
    found.unwrap().single_reads
}

#[tokio::test]
async fn a_backlog_is_summarised_and_a_verdict_removes_only_its_own_summary() {
    let (_dir, store) = temporary();
    let in_contest = |number| {
        let mut one = submission(number, "ada");
        one.contest = Some("round".into());
        one.team = Some("otters".into());
        Event::SubmissionAccepted(Box::new(one))
    };
    let log = store.event_log();
    log.append((0..200).map(in_contest).collect())
        .await
        .unwrap();
    assert_eq!(single_reads(&store).await, 200);
    assert_eq!(single_reads(&store).await, 0);
    let found = store.attempts_of(&"tenant".into(), &"ada".into()).unwrap();
    assert!(
        found
            .summaries
            .iter()
            .all(|summary| summary.attempts.len() == 1)
    );

    log.append(vec![judged_event(0, Verdict::Ac)])
        .await
        .unwrap();
    assert_eq!(single_reads(&store).await, 20);
    check_submissions(&store);
}

#[tokio::test]
async fn attempts_are_read_singly_only_until_they_are_summarised() {
    let (_dir, store) = temporary();
    fill(&store, 0..1000).await;
    assert_eq!(single_reads(&store).await, 800);
    assert_eq!(single_reads(&store).await, 0);
    store
        .event_log()
        .append(vec![overridden(501, "d".to_owned())])
        .await
        .unwrap();
    assert_eq!(single_reads(&store).await, 20);
    assert_eq!(single_reads(&store).await, 0);
    check_submissions(&store);

    while store.delete_before(Timestamp(i64::MAX), 200).await > 0 {}
    assert_eq!(
        derived_rows(&store).len(),
        4,
        "only the tenant, the usage of one day and of all days, and the state remain"
    );
}

#[tokio::test]
async fn a_summary_that_was_read_before_an_amendment_is_refused() {
    let (_dir, store) = temporary();
    fill(&store, 0..40).await;
    read_before_commit_of(&store, overridden(1, "d".to_owned())).await;
    assert_eq!(store.was_amendment_applied("d").unwrap(), Some(true));
    assert_eq!(single_reads(&store).await, 32, "no summary was stored");
    check_submissions(&store);
}

#[tokio::test]
async fn a_summary_that_was_read_before_a_verdict_is_refused() {
    // The first was read singly. The second is in a stored summary, to which later ones are added.
    for (number, reads) in [(21, 8), (1, 20)] {
        let (_dir, store) = temporary();
        for numbers in [0..15, 15..25] {
            single_reads(&store).await;
            let accepted = numbers.map(|number| accepted_at(number, 0));
            store.event_log().append(accepted.collect()).await.unwrap();
        }
        read_before_commit_of(&store, judged_event(number, Verdict::Ac)).await;
        assert_eq!(single_reads(&store).await, reads);
        check_submissions(&store);
    }
}

/// Reads the attempts while an event waits for its commit, so that their summaries follow it.
async fn read_before_commit_of(store: &Store, event: Event) {
    let (held_sender, held) = mpsc::channel();
    let (release, released) = mpsc::channel::<()>();
    // The store thread calls this after its commit, and takes no request until it returns.
    let hold = move |_: &[_]| {
        held_sender.send(()).unwrap();
        released.recv().unwrap_err();
    };
    drop(store.replication(Replication::Derive(Derive::Build), 0, hold));
    held.recv().unwrap();

    let log = store.event_log();
    let before = log.last_seq();
    assert!(log.append(vec![event]).now_or_never().is_none());
    check_submissions(store);
    assert_eq!(log.last_seq(), before);
    drop(release);
    store.build_step().await.unwrap();
}

#[tokio::test]
async fn a_search_by_time_stops_at_the_last_row_that_is_late_enough() {
    let (_dir, store) = temporary();
    fill(&store, 0..1000).await;
    let filter = SubmissionFilter {
        received: Some(Timestamp(998)..Timestamp(i64::MAX)),
        ..SubmissionFilter::default()
    };
    let page = store.list_submissions(&filter, None, 10).unwrap();
    assert_eq!(page.items.len(), 2);
    assert!(page.scanned < 8, "{}", page.scanned);
}

#[tokio::test]
async fn derived_rows_keep_their_layout() {
    let (_dir, store) = temporary();
    fill(&store, 0..12).await;
    store
        .event_log()
        .append(vec![overridden(1, "d".to_owned())])
        .await
        .unwrap();
    check_submissions(&store);
    store.build_step().await.unwrap();
    let rows = derived_rows(&store);
    let first_of = |section: Section| {
        let mut later = rows.range(Table::Derived.key(&section.key(&[]))..);
        later.next().and_then(|(_, value)| value.clone()).unwrap()
    };
    let state = State {
        basis: Basis::default(),
        epoch: 7,
        ..decode(&first_of(Section::State)).unwrap()
    };
    golden::check("derived-state", &state);
    golden::check(
        "times",
        &decode::<times::TimesRecord>(&first_of(Section::Times)).unwrap(),
    );
    golden::check(
        "attempts",
        &decode::<AttemptSummary>(&first_of(Section::Attempts)).unwrap(),
    );
}

/// Returns the attempts of each tally that a search finds.
fn deleted_attempts(store: &Store, problem: Option<&str>, since: i64) -> Vec<u64> {
    let problem = problem.map(judging::ids::ProblemId::from);
    let times = Timestamp(since)..Timestamp(i64::MAX);
    let mut found = Vec::new();
    let is_complete = store.for_each_deleted_attempts(problem.as_ref(), times.start, 99, |one| {
        found.push(one.tally.attempts_within(&times));
    });
    assert!(is_complete.unwrap());
    found.sort_unstable();
    found
}

#[tokio::test]
async fn tallies_are_found_by_problem_and_time_with_and_without_derived_rows() {
    let (dir, store) = temporary();
    let attempts = [
        ("a", "ada"),
        ("b", "ada"),
        ("a", "bob"),
        ("a", "ada"),
        ("a", "cy"),
    ];
    for (number, (problem, user)) in (0..).zip(attempts) {
        let mut one = submission(number, user);
        one.problem = problem.into();
        one.received_at = Timestamp(number.cast_signed());
        let tally = crate::AttemptTally::from_unsolved_attempt(&one);
        let deletion = crate::Deletion::new(&one, 1, None, Some(tally)).unwrap();
        let accepted = Event::SubmissionAccepted(Box::new(one));
        let events = vec![accepted, judged_event(number, Verdict::Wa)];
        store.event_log().append(events).await.unwrap();
        assert_eq!(
            store
                .expire(vec![crate::Removal::Submission(deletion)])
                .await,
            1
        );
    }
    let check = |store: &Store| {
        assert_eq!(deleted_attempts(store, None, i64::MIN), [1, 1, 1, 2]);
        assert_eq!(deleted_attempts(store, Some("a"), i64::MIN), [1, 1, 2]);
        assert_eq!(deleted_attempts(store, None, 3), [1, 1]);
        assert_eq!(deleted_attempts(store, Some("b"), 2), [0_u64; 0]);
    };
    check(&store);
    let store = with_derived_rows(&store, dir.path(), Writes::new());
    check(&store);
    store.build_missing_derived_rows().await.unwrap();
    check(&store);
}
