//! Rows that have their facts in messages, attachments and subtasks read like rows with fields, and
//! no text of a new row is taken for such a fact.

use std::path::Path;
use std::time::Duration;

use bincode::{Decode, Encode};
use contests::scoreboards::Outcome;
use judging::events::Event;
use judging::ids::{ContestId, Timestamp};
use judging::judgements::{Attachment, Cancellation, Decider, RunDetails, VerdictReport};
use judging::legacy_reports;
use judging::outputs::{STDOUT, output_attachment};
use judging::submissions::Submission;
use judging::verdicts::Verdict;

use crate::database::Database;
use crate::database::tables::{Table, Writes};
use crate::event_log::EventLog;
use crate::samples::{self, first_judgement_id, nth_submission_id, submission_accepted_event};
use crate::schema::codec::{Record, decode, encode};
use crate::schema::layouts::{EventBody, EventRecord, JudgementRecord, ResultRecord, RunEntry};
use crate::tests::{open, temporary};
use crate::{
    Deletion, HistoryOrigin, Position, Removal, ReplicaHistory, ReplicatedEntry, Store,
    SubmissionState,
};

/// Encodes a tuple of fields as a row of the version `V`.
#[derive(Encode, Decode)]
struct Row<T, const V: u8>(T);

impl<T: Encode + Decode<()>, const V: u8> Record for Row<T, V> {
    const VERSION: u8 = V;
}

fn position(offset: u64) -> Position {
    let anchor = format!("m{offset}");
    Position { offset, anchor }
}

/// Opens a replica that has applied a submission, its runs and its verdict.
async fn replica(dir: &Path, report: &VerdictReport) -> Store {
    let store = open(dir);
    let origin = HistoryOrigin::Log { compared_after: 0 };
    let history = store.start_following_history(ReplicaHistory::default(), origin, position(0));
    history.await.unwrap();
    let mut events = vec![submission_accepted_event(1)];
    for mut run in report.runs.clone() {
        run.attachments.clear();
        run.details = run.details.without_measurements();
        events.push(Event::RunJudged {
            judgement: report.judgement,
            run: Box::new(run),
        });
    }
    events.push(Event::Judged(Box::new(report.clone())));
    let entry = ReplicatedEntry {
        position: position(1),
        at: Timestamp(1),
        events,
        deferral: None,
        aside: None,
        restored: false,
        key_free_at: None,
    };
    store.apply_replicated_entries(vec![entry]).await.unwrap();
    store
}

/// Reopens a store with its verdicts, runs and events in the layouts without the fields.
fn downgrade(dir: &Path, store: Store) -> Store {
    store.close();
    let database = Database::open(&dir.join("store"), 1 << 20).unwrap();
    let mut writes = Writes::new();
    for table in [Table::Judgements, Table::Runs, Table::Events] {
        for row in database.prefix(table, &[]) {
            let (key, value) = row.unwrap();
            writes.insert(table.key(&key), Some(old_row(table, &value)));
        }
    }
    database.load(writes).unwrap();
    drop(database);
    open(dir)
}

fn old_row(table: Table, value: &[u8]) -> Vec<u8> {
    let row = match table {
        Table::Judgements => {
            let record: JudgementRecord = decode(value).unwrap();
            encode(&Row::<_, 2>((record.body, record.place)))
        }
        Table::Runs => {
            let entry: RunEntry = decode(value).unwrap();
            encode(&Row::<_, 2>((entry.run, entry.attachments)))
        }
        _ => {
            let mut record: EventRecord = decode(value).unwrap();
            if let EventBody::Run {
                generation, run, ..
            } = record.entry.event
            {
                record.entry.event = EventBody::LegacyRun { generation, run };
            }
            encode(&record)
        }
    };
    row.unwrap()
}

fn events(store: &Store) -> Vec<Event> {
    store.shared.recent.clear();
    let all = store.event_log().read(0, 100).unwrap();
    all.iter().map(|one| one.event.clone()).collect()
}

/// Compares a replica that has `old` in old rows with one that applies its message now. Returns the
/// report that both read.
async fn read_from_both(old: &VerdictReport) -> VerdictReport {
    let mut upgraded = old.clone();
    upgraded.decided_by = legacy_reports::decider(old);
    for run in &mut upgraded.runs {
        run.details = legacy_reports::run_details(run);
    }
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let stores = [
        downgrade(dirs[0].path(), replica(dirs[0].path(), old).await),
        replica(dirs[1].path(), &upgraded).await,
    ];
    for store in &stores {
        let report = store.judgement(old.judgement).unwrap();
        assert_eq!(report.as_ref(), Some(&upgraded));
        let summary = store.submission_view(nth_submission_id(1)).unwrap();
        let SubmissionState::Judged(summary) = summary.unwrap().state else {
            panic!("it has a verdict");
        };
        assert_eq!(summary.cancelled, upgraded.cancellation());
        let outputs = Removal::Outputs((&samples::submission(1, "user")).into());
        store.expire(vec![outputs]).await;
    }
    assert_eq!(events(&stores[0]), events(&stores[1]));
    let digests = stores.map(|store| store.replica_state().unwrap().snapshot);
    assert_eq!(digests[0], digests[1]);
    upgraded
}

/// Returns a report without details whose texts are all the markers of runs. With a long `padding`,
/// its messages and attachments are artifacts.
fn report_with_markers(padding: &str) -> VerdictReport {
    let attachment = |name: &str, content: &str| Attachment {
        name: name.to_owned(),
        content: content.into(),
    };
    let first = serde_json::to_string(&samples::run(1, Verdict::Tle).evidence).unwrap();
    let mut report = samples::report(1, Verdict::Wa);
    report.message = format!("secret/02: {padding}");
    report.runs[0].message = format!("partially correct: {padding}");
    report.runs[0].attachments = vec![
        attachment("first-measurement.json", &first),
        attachment("withheld-ms.json", "250"),
        // It would be inline without the two before it.
        output_attachment(STDOUT, vec![b'x'; 3400], false),
    ];
    report.runs[1].message = "ended well".to_owned();
    report
}

fn cancellation() -> Cancellation {
    Cancellation {
        by: "ada".into(),
        at: Timestamp(7),
    }
}

/// Returns a judge error that only has the messages of a cancellation.
fn report_with_cancellation_texts() -> VerdictReport {
    let reason = "cancelled by ada".to_owned();
    VerdictReport {
        message: "cancelled".to_owned(),
        ..VerdictReport::judge_error(first_judgement_id(1), reason, Timestamp(7))
    }
}

#[tokio::test]
async fn old_runs_get_their_details_from_messages_and_attachments() {
    for padding in [0, 3480, 4000].map(|bytes| "x".repeat(bytes)) {
        let report = read_from_both(&report_with_markers(&padding)).await;
        assert_eq!(report.decided_by, Decider::Run(2));
        let partial = RunDetails {
            is_partial: true,
            is_unchecked: false,
            first_measurement: Some(report.runs[0].evidence.into()),
            withheld: Some(Duration::from_millis(250)),
        };
        let unchecked = RunDetails {
            is_unchecked: true,
            ..RunDetails::default()
        };
        assert_eq!(report.runs[0].details, partial);
        assert_eq!(report.runs[1].details, unchecked);
        assert_eq!(report.runs[0].staff_files().count(), 0);
    }
}

#[tokio::test]
async fn old_verdict_gets_its_cancellation_from_its_messages() {
    let mut old = report_with_cancellation_texts();
    let expected = cancellation().to_verdict_report(old.judgement);
    assert_eq!(read_from_both(&old).await, expected);
    old.verdict = Verdict::Wa;
    assert_eq!(read_from_both(&old).await.cancellation(), None);
}

#[tokio::test]
async fn texts_of_new_rows_are_no_markers() {
    for report in [report_with_markers(""), report_with_cancellation_texts()] {
        let dir = tempfile::tempdir().unwrap();
        let store = replica(dir.path(), &report).await;
        assert!(!store.is_cancelled(report.judgement));
        for event in events(&store) {
            match event {
                Event::RunJudged { run, .. } => assert_eq!(run.details, RunDetails::default()),
                Event::Judged(read) => assert_eq!(*read, report),
                _ => {}
            }
        }
    }
}

#[test]
fn old_kept_result_gets_its_fields_from_its_last_subtasks() {
    let upcast = |names: &[&str]| {
        let subtasks = Vec::from_iter(names.iter().map(|name| (name.to_string(), 0.0)));
        let text = || "text".to_owned();
        let fields = (
            text(),
            text(),
            5_i64,
            2_u32,
            0_u8,
            Some(3.0),
            Some(9.0),
            subtasks,
        );
        let record: ResultRecord = decode(&encode(&Row::<_, 1>(fields)).unwrap()).unwrap();
        assert_eq!(record.subtasks, [("a".to_owned(), 0.0)]);
        (record.is_overridden, record.scheme, record.earned)
    };
    assert_eq!(upcast(&["a"]), (false, None, vec![]));
    assert_eq!(upcast(&["a", ""]), (true, None, vec![]));
    assert_eq!(upcast(&["a", "[7,[]]"]), (false, Some(7), vec![]));
    assert_eq!(
        upcast(&["a", r#"[18446744073709551615,[["a",2.5]]]"#, ""]),
        (true, Some(u64::MAX), vec![("a".to_owned(), 2.5)])
    );
}

#[tokio::test]
async fn subtasks_of_new_kept_results_are_no_markers() {
    let (_dir, store) = temporary();
    let contest = ContestId::from("final");
    let named_like_markers = Outcome {
        subtasks: vec![("[7,[]]".to_owned(), 1.0), (String::new(), 0.0)],
        ..Verdict::Ac.into()
    };
    let overridden = Outcome {
        is_overridden: true,
        scheme: Some(7),
        earned: vec![("a".to_owned(), 0.1 + 0.2)],
        ..Verdict::Ac.into()
    };
    for (n, outcome) in [(1, named_like_markers), (2, overridden)] {
        let submission = Submission {
            contest: Some(contest.clone()),
            team: Some("otters".into()),
            ..samples::submission(n, "user")
        };
        let deletion = Deletion::new(&submission, 1, Some(outcome.clone()), None).unwrap();
        let accepted = Event::SubmissionAccepted(Box::new(submission));
        let events = vec![accepted, samples::judged_event(n, Verdict::Ac)];
        store.event_log().append(events).await.unwrap();
        assert_eq!(store.expire(vec![Removal::Submission(deletion)]).await, 1);
        let kept = store.results_of_deleted_submissions(&contest, Some(nth_submission_id(n)));
        assert_eq!(kept.unwrap()[0].outcome, outcome);
    }
}
