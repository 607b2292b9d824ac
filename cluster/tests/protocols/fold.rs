//! Compares the model's fold with the real store's. Given the same stream entries, order and
//! crashes, both must change at the same entries and end in the same state. The simulation's
//! results for the model therefore also hold for the store.
//!
//! Different content with the same id is tested elsewhere, because it is resolved before the store
//! sees it.

use std::time::Duration;

use judging::amendments::rejudging_copy_id;
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::judgements::VerdictReport;
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use proptest::prelude::*;
use store::event_log::EventLog;
use store::{Position, ReplicatedEntry, Store, StoreConfig, SubmissionState as StoreState};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};
use uuid::Uuid;

use crate::model::{Folded, State, StreamEvent, rejudging};

const VERDICTS: [Verdict; 4] = [Verdict::Ac, Verdict::Wa, Verdict::Tle, Verdict::Je];

/// The model's payload. A constant suffices, because each submission always has the same content.
const PAYLOAD: u64 = 7;

/// The submissions 3 to 5 are the copies of 0 to 2.
fn id(number: u8) -> SubmissionId {
    match number.checked_sub(3) {
        Some(original) => rejudging_copy_id("1", id(original)),
        None => SubmissionId(Uuid::from_u128(u128::from(number) + 1)),
    }
}

fn first(number: u8) -> JudgementId {
    JudgementId {
        submission: id(number),
        generation: 1,
    }
}

fn accepted(number: u8) -> Event {
    Event::SubmissionAccepted(Box::new(Submission {
        id: id(number),
        problem: "hello".into(),
        language: "cpp".into(),
        entry_point: None,
        files: vec![SourceFile {
            name: "a.cpp".to_owned(),
            content: vec![number; 20],
        }],
        tenant: "tenant".into(),
        user: "user".into(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: Timestamp(1_000_000),
        idempotency_key: None,
        extras: Default::default(),
    }))
}

fn judged(number: u8, verdict: Verdict) -> Event {
    Event::Judged(Box::new(VerdictReport {
        judgement: first(number),
        verdict,
        decided_by: Default::default(),
        score: None,
        compile: None,
        runs: Vec::new(),
        testcase_count: 0,
        time_limit: Duration::from_secs(1),
        memory_limit_bytes: 1 << 20,
        message: String::new(),
        staff_message: None,
        provenance: None,
        started_at: Timestamp(2_000_000),
        ended_at: Timestamp(2_000_100),
    }))
}

/// A step of a test case: a stream entry, or something that happens to the replica.
#[derive(Clone, Copy, Debug)]
enum Step {
    Accepted(u8),
    Judged(u8, Verdict),
    /// The rejudging is applied to this submission.
    Amended(u8),
    /// The process restarts.
    Reopen,
    /// The first entries are read again, as after the start of a history.
    ReadAgain,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => (0u8..6).prop_map(Step::Accepted),
        6 => (0u8..6, 0usize..4).prop_map(|(number, verdict)| Step::Judged(number, VERDICTS[verdict])),
        4 => (0u8..3).prop_map(Step::Amended),
        1 => Just(Step::Reopen),
        1 => Just(Step::ReadAgain),
    ];
    prop::collection::vec(step, 1..40)
}

fn open(dir: &std::path::Path) -> Store {
    let supervision = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(dir), &supervision, SystemClock::shared());
    store.expect("the store opens")
}

/// Both replicas, and the stream they read.
struct Pair {
    dir: tempfile::TempDir,
    store: Store,
    model: State<Verdict>,
    stream: Vec<Step>,
    /// The number of events that changed the model.
    applied: u64,
}

impl Pair {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        Self {
            store: open(dir.path()),
            dir,
            model: State::default(),
            stream: Vec::new(),
            applied: 0,
        }
    }

    async fn step(&mut self, step: Step) {
        match step {
            Step::Reopen => {
                self.store.close();
                self.store = open(self.dir.path());
                let position = self.store.replica_position().expect("it reads");
                let expected = self.stream.len().checked_sub(1).map(|last| last as u64);
                assert_eq!(
                    position.map(|at| at.offset),
                    expected,
                    "the position survives"
                );
            }
            Step::ReadAgain => {
                for step in self.stream.clone().into_iter().take(40) {
                    self.entry(self.stream.len() as u64, step).await;
                    self.stream.push(step);
                }
            }
            entry => {
                let offset = self.stream.len() as u64;
                self.stream.push(entry);
                self.entry(offset, entry).await;
            }
        }
    }

    /// Folds one entry into both replicas and compares the effects.
    async fn entry(&mut self, offset: u64, step: Step) {
        let (model_events, events) = match step {
            Step::Accepted(number) => (vec![accepted_event(number)], vec![accepted(number)]),
            // A verdict includes its submission.
            Step::Judged(number, verdict) => (
                vec![
                    accepted_event(number),
                    StreamEvent::Judged {
                        judgement: first(number),
                        payload: PAYLOAD,
                        verdict,
                    },
                ],
                vec![accepted(number), judged(number, verdict)],
            ),
            Step::Amended(number) => (
                vec![StreamEvent::Amended(rejudging(id(number), 1))],
                vec![Event::Amended(Box::new(rejudging(id(number), 1)))],
            ),
            Step::Reopen | Step::ReadAgain => return,
        };
        let folded: Vec<Folded> = model_events
            .iter()
            .map(|stream_event| self.model.fold(stream_event))
            .collect();
        let changes = folded.iter().filter(|folded| **folded == Folded::Applied);
        self.applied += changes.count() as u64;
        let entry = ReplicatedEntry {
            deferral: None,
            aside: None,
            restored: false,
            key_free_at: None,
            position: Position {
                offset,
                anchor: format!("m{offset}"),
            },
            at: Timestamp(3_000_000),
            events,
        };
        let by_store = self
            .store
            .apply_replicated_entries(vec![entry])
            .await
            .expect("it folds");
        let last = folded.last() == Some(&Folded::Applied);
        assert_eq!(
            (by_store[0].seq, by_store[0].applied),
            (self.applied, last),
            "{step:?}"
        );
    }

    fn compare(&self) {
        for number in 0..6 {
            let view = self.store.submission_view(id(number)).expect("it reads");
            let entry = self.model.submissions.get(&id(number));
            let verdict = view.as_ref().map(|view| match &view.state {
                StoreState::Judged(summary) => {
                    Some((summary.judgement.generation, &summary.verdict))
                }
                StoreState::Queued | StoreState::Judging { .. } => None,
            });
            let expected = entry.map(|_| self.model.current(id(number)));
            assert_eq!(verdict, expected, "submission {number}");
            assert_eq!(
                self.store.has_verdict(first(number)).expect("it reads"),
                self.model.verdict(first(number)).is_some()
            );
        }
        let mut due: Vec<JudgementId> = self
            .store
            .pending_judgements()
            .expect("it reads")
            .into_iter()
            .map(|pending| pending.judgement)
            .collect();
        due.sort_unstable();
        assert_eq!(due, self.model.pending().collect::<Vec<_>>());
        assert_eq!(self.store.event_log().last_seq(), self.applied);
    }
}

fn accepted_event(number: u8) -> StreamEvent<Verdict> {
    StreamEvent::Accepted {
        submission: id(number),
        payload: PAYLOAD,
    }
}

fn check(steps: Vec<Step>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    runtime.block_on(async {
        let mut pair = Pair::new();
        for step in steps {
            pair.step(step).await;
        }
        pair.compare();
        pair.store.close();
    });
}

#[test]
fn verdict_before_its_submission_survives_a_replay() {
    check(vec![
        Step::Judged(1, Verdict::Wa),
        Step::Accepted(1),
        Step::Judged(1, Verdict::Ac),
        Step::Accepted(2),
        Step::Reopen,
        Step::ReadAgain,
        Step::Judged(2, Verdict::Ac),
        Step::Reopen,
    ]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn store_applies_events_like_the_reference_model(steps in steps()) {
        check(steps);
    }
}
