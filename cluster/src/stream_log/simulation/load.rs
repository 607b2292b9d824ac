//! The clients of the simulation, what was acknowledged to them, and the checks.
//!
//! An increment leaves a trace beside its counter. A lost update or a partial commit therefore
//! makes a counter differ from its number of traces.

use std::collections::BTreeSet;

use judging::amendments::{Action, Amendment};
use judging::erasures::{ERASURES, Erasure};
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::records::commits::{CommitId, Condition, REVISIONS};
use judging::records::{
    AUDIT, Aggregate, CONTEST, Commit, DELIVERY, KEY, RecordSet, RecordType, Write,
};
use judging::submissions::Submission;
use judging::verdicts::Verdict;
use store::event_log::EventLog;
use store::records::Records;
use store::{Store, VerdictCursor, samples};
use supervision::clock::Clock;
use uuid::Uuid;

use super::World;
use super::gateway::Mode;
use crate::cursor::Cursor;
use crate::messages::{CommitMessage, Envelope, Judged, StreamMessage};

const COUNTERS: RecordType<usize, 1> = RecordType::new(CONTEST, "counter/{name}");
const TRACES: RecordType<bool, 2> = RecordType::new(CONTEST, "trace/{name}/{number}");
const KEYS: RecordType<bool, 1> = RecordType::new(KEY, "{number}");
const AUDITS: RecordType<CommitId, 1> = RecordType::new(AUDIT, "{commit}");
const CURSOR: RecordType<Cursor, 0> = RecordType::new(DELIVERY, "");
const NAMES: usize = 3;

#[derive(Clone, Default)]
pub(super) struct Ledger {
    /// Whether a gateway may rightly differ at the moment.
    pub(super) has_missed: bool,
    submissions: Vec<Submission>,
    /// The generations that clients have seen.
    judgements: BTreeSet<JudgementId>,
    commits: Vec<CommitId>,
    revoked: Vec<String>,
    erased: Vec<Submission>,
    /// Older submissions may be deleted anywhere.
    expired_before: i64,
    /// The reports of all stores that were set aside.
    reports: String,

    /// The verdicts that the consumer has read.
    consumed: BTreeSet<SubmissionId>,
    /// The cursor of a client that reads the list of verdicts at any gateway, and what it has read.
    cursor: VerdictCursor,
    listed: BTreeSet<JudgementId>,
}

impl Ledger {
    /// Forgets what a restore undoes, and returns those submissions.
    pub(super) fn go_back_to(&mut self, then: Self) -> Vec<SubmissionId> {
        (self.judgements, self.commits) = (then.judgements, then.commits);
        let later = self.submissions.split_off(then.submissions.len());
        later.iter().map(|it| it.id).collect()
    }

    fn list(&mut self, store: &Store, most: usize) {
        self.cursor = store.resume_verdicts(&self.cursor).unwrap();
        for verdict in store.verdicts_after(self.cursor.seq(), most).unwrap() {
            self.listed.insert(verdict.judgement);
            self.cursor.pass(&verdict);
        }
    }

    /// Reads on from the stored cursor, and returns the next one.
    fn consume(&mut self, store: &Store, most: usize) -> Cursor {
        let stored = Records::new(store, store.clone())
            .get(&CURSOR.key([]))
            .unwrap();
        let mut cursor = stored.unwrap_or_default().fit_to(store).unwrap();
        for event in store.log().read(cursor.least(), most).unwrap() {
            self.consumed
                .extend(matches!(event.event, Event::Judged(_)).then(|| event.event.submission()));
            cursor.note_read(&event);
            cursor = cursor.advanced(event.seq, std::iter::empty());
        }
        cursor
    }
}

impl World {
    /// Sends a random request. Returns false if the server refuses it.
    pub(super) async fn request(&mut self, at: usize) -> bool {
        if self.gateways[at].mode != Mode::Alone {
            if !self.gateways[at].is_serving() {
                return false;
            }
            self.publish(at, StreamMessage::Released(Vec::new()));
            if !self.read(at, usize::MAX).await {
                return false;
            }
        }
        let (store, now) = (self.gateways[at].store().clone(), self.clock.now());
        let heads = store.heads_after(0).unwrap();
        let recent = heads.iter().nth_back(self.random.below(3));
        match (self.random.below(12), recent) {
            (0..3, Some(head)) => {
                self.judge(at, store.submission(head.submission.id).unwrap().unwrap())
                    .await
            }
            (3..7, _) => {
                self.commit(at, recent.map(|it| it.submission.clone()))
                    .await
            }
            (7, _) => self.consume(at).await,
            (8, _) => {
                self.ledger.expired_before = now.0 - 800;
                store
                    .delete_before(Timestamp(self.ledger.expired_before), 100)
                    .await;
                let ids = heads.iter().map(|it| it.submission.id);
                self.gateways[at]
                    .purged
                    .extend(ids.filter(|it| !store.has_submission(*it).unwrap()));
            }
            _ => {
                let submission = Submission {
                    received_at: now,
                    ..samples::submission(now.0 as u64, &now.0.to_string())
                };
                let message =
                    StreamMessage::Accepted(Box::new(Envelope::pack(submission.clone()).0));
                self.append(
                    at,
                    Event::SubmissionAccepted(Box::new(submission.clone())),
                    message,
                )
                .await;
                if store.has_submission(submission.id).unwrap() {
                    self.ledger.submissions.push(submission);
                }
            }
        }
        true
    }

    async fn consume(&mut self, at: usize) {
        let store = self.gateways[at].store().clone();
        let most = self.random.below(20);
        self.ledger.list(&store, most);
        let write = CURSOR.key([]).write(&self.ledger.consume(&store, most));
        if self.gateways[at].mode == Mode::Alone {
            Records::new(&store, store.clone())
                .write_all(vec![write])
                .await
                .unwrap();
        } else {
            self.publish(at, StreamMessage::Record(stamp(&store, write)));
        }
    }

    async fn append(&mut self, at: usize, event: Event, message: StreamMessage) {
        if self.gateways[at].mode == Mode::Alone {
            self.gateways[at]
                .store()
                .log()
                .append(vec![event])
                .await
                .unwrap();
        } else {
            self.publish(at, message);
            self.read(at, usize::MAX).await;
        }
    }

    /// The submission may have a verdict already.
    async fn judge(&mut self, at: usize, submission: Submission) {
        let (id, mut report) = (submission.id, samples::report(0, Verdict::Ac));
        (report.judgement, report.ended_at) = (JudgementId::first(id), self.clock.now());
        let judged = Judged {
            report: report.clone(),
            of: Envelope::pack(submission).0,
        };
        self.append(
            at,
            Event::Judged(Box::new(report)),
            StreamMessage::Judged(Box::new(judged)),
        )
        .await;
        self.see(at, id);
    }

    fn see(&mut self, at: usize, id: SubmissionId) {
        let head = self.gateways[at].store().head(id).unwrap();
        self.ledger
            .judgements
            .extend(head.and_then(|it| it.result).map(|it| it.judgement));
    }

    async fn commit(&mut self, at: usize, recent: Option<Submission>) {
        let (store, now) = (self.gateways[at].store().clone(), self.clock.now());
        let (records, name) = (
            Records::new(&store, store.clone()),
            self.random.below(NAMES),
        );
        let (mut revoked, mut erased, mut amendments) = (None, None, Vec::new());
        let (aggregate, writes) = match (
            self.random.below(8),
            &recent,
            records.all(&KEYS.all()).unwrap().pop(),
        ) {
            (0 | 1, ..) => (Aggregate::site(), vec![KEYS.key([&now.0]).write(&true)]),
            (2, _, Some((key, _))) => (
                Aggregate::site(),
                vec![KEYS.key([revoked.insert(key)]).deletion()],
            ),
            (3, Some(it), _) => {
                erased = Some(it.clone());
                let erasure = Erasure::new(&(Timestamp(0)..now), now, None);
                (
                    Aggregate::site(),
                    vec![
                        ERASURES
                            .stored_key(Erasure::key(&it.tenant, &it.user))
                            .write(&erasure),
                    ],
                )
            }
            (4, Some(it), _) => {
                amendments.push(Amendment {
                    id: now.0.to_string(),
                    submission: it.id,
                    action: Action::Ignore,
                    at: now,
                    by: "jury".into(),
                    reason: None,
                });
                (Aggregate::contest(name), Vec::new())
            }
            _ => {
                let counter = COUNTERS.key([&name]);
                let next = records.get(&counter).unwrap().unwrap_or(0) + 1;
                (
                    Aggregate::contest(name),
                    vec![
                        counter.write(&next),
                        TRACES.key([&name, &now.0]).write(&true),
                    ],
                )
            }
        };
        let commit = Commit {
            amendments,
            ..build(&records, aggregate, writes)
        };
        let id = commit.id;
        if self.gateways[at].mode == Mode::Alone {
            store.apply_commit(commit).await.unwrap();
        } else {
            self.publish(at, StreamMessage::Commit(CommitMessage::Whole(commit)));
            self.read(at, usize::MAX).await;
        }
        if store.record(AUDIT, &id.0.to_string()).unwrap().is_some() {
            self.ledger.commits.push(id);
            self.ledger.revoked.extend(revoked);
            self.ledger.erased.extend(erased);
            recent.iter().for_each(|it| self.see(at, it.id));
        }
    }

    /// Reads and deletes the stores that were set aside, as an operator would.
    fn collect_reports(&mut self) {
        for at in 0..self.gateways.len() {
            for dir in self.gateways[at].store().stores_set_aside().unwrap() {
                self.note("conflict", at);
                self.ledger.reports +=
                    &std::fs::read_to_string(dir.join("not-handed-over.txt")).unwrap();
                std::fs::remove_dir_all(dir).unwrap();
            }
        }
    }

    /// Checks gateways that are all ready and at the end of the stream.
    pub(super) fn check(&mut self) {
        self.collect_reports();
        let (ledger, store) = (&mut self.ledger, self.gateways[0].store());
        ledger.consume(store, usize::MAX);
        ledger.list(store, usize::MAX);

        let is_erased = |it: &Submission| {
            store
                .is_erased(&it.tenant, &it.user, it.received_at)
                .unwrap()
        };
        let kept = Vec::from_iter(
            ledger
                .submissions
                .iter()
                .filter(|it| it.received_at.0 >= ledger.expired_before && !is_erased(it))
                .map(|it| it.id),
        );
        let content = |it: &Store| {
            // A missed submission that its verdict brings along differs only in the event's time.
            let events = kept.iter().flat_map(|id| it.events_of(*id, 0, 99).unwrap());
            let events = Vec::from_iter(events.map(|it| (it.seq, it.event.clone())));
            (it.log().last_seq(), it.records(None).unwrap(), events)
        };
        for other in &self.gateways[1..] {
            assert_eq!(content(other.store()), content(store));
        }
        let is_reported = |id: Uuid| ledger.reports.contains(&id.to_string());
        for id in kept.iter().filter(|it| !is_reported(it.0)) {
            let result = store
                .head(*id)
                .unwrap()
                .expect("a submission is lost")
                .result;
            let seen = ledger.judgements.iter().rfind(|it| it.submission == *id);
            assert!(
                result.map(|it| it.judgement) >= seen.copied(),
                "{seen:?} is lost"
            );
            assert!(
                result.is_none() || ledger.consumed.contains(id),
                "the consumer has skipped {id}"
            );
            assert!(
                result.is_none_or(|it| ledger.listed.contains(&it.judgement)),
                "the client has skipped {id}"
            );
        }
        let records = Records::new(store, store.clone());
        for id in ledger.commits.iter().filter(|it| !is_reported(it.0)) {
            assert!(
                records.get(&AUDITS.key([&id.0])).unwrap().is_some(),
                "{id:?} is lost"
            );
        }
        for key in &ledger.revoked {
            assert_eq!(
                records.get(&KEYS.key([key])).unwrap(),
                None,
                "key {key} works again"
            );
        }
        assert!(ledger.erased.iter().all(is_erased), "an erasure is undone");
        for name in 0..NAMES {
            assert_eq!(
                records.get(&COUNTERS.key([&name])).unwrap().unwrap_or(0),
                records.all(&TRACES.below([&name])).unwrap().len(),
                "counter {name}"
            );
        }
    }
}

fn stamp(store: &Store, Write { kind, key, value }: Write) -> RecordSet {
    let current = store.record(kind, &key).unwrap();
    RecordSet {
        revision: RecordSet::revision_after(current.as_ref(), store.clock().now()),
        kind: kind.to_owned(),
        key,
        value,
    }
}

fn build(records: &Records, aggregate: Aggregate, mut writes: Vec<Write>) -> Commit {
    let (store, key) = (records.store(), REVISIONS.key([&aggregate]));
    let now = store.clock().now();
    let id = CommitId(Uuid::from_u128(now.0 as u128));
    writes.extend([key.write(&id), AUDITS.key([&id.0]).write(&id)]);

    Commit {
        id,
        conditions: vec![Condition {
            revision: records.get(&key).unwrap(),
            aggregate,
            changes: true,
        }],
        writes: writes
            .into_iter()
            .map(|it| stamp(store, it).committed())
            .collect(),
        amendments: Vec::new(),
        restored: false,
    }
}
