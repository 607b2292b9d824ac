//! Replicas with different clocks, settings, contest files and restarts apply one random stream,
//! and must end with the same rows.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::contests::LoadedContestFiles;
use actors::janitor::Cleaner;
use judging::amendments::{Action, Amendment};
use judging::erasures::{ERASURES, Erasure};
use judging::ids::{JudgementId, TenantId, Timestamp};
use judging::records::{Aggregate, REQUEST, RecordType, WORKSPACE};
use judging::submissions::Submission;
use judging::verdicts::Verdict;
use store::retention::policy::RetentionConfig;
use store::samples;
use supervision::clock::{Clock, ManualClock};

use super::process::{Process, Setup};
use super::random::Random;
use super::stream::Stream;
use super::{DAY, seeds};
use crate::messages::{Amendments, Envelope, StreamMessage, VerdictMessage};
use crate::stream_log::comparing::first_marker;

const STEPS: u64 = 150;
const DAY_MS: i64 = 86_400_000;
const START: Timestamp = Timestamp(1000 * DAY_MS);
/// Both kinds become obsolete, the second one after its deletion.
const REQUESTS: RecordType<u64, 1> = RecordType::new(REQUEST, "claim/{number}");
const WORKSPACES: RecordType<u64, 1> = RecordType::new(WORKSPACE, "{number}");

struct Replica {
    process: Option<Process>,
    dir: tempfile::TempDir,
    setup: Setup,
    /// The planted fault: it ignores the leader's deletions, because its own period is longer.
    decides_locally: bool,
}

impl Replica {
    fn new(
        stream: &Arc<Stream>,
        ahead_days: i64,
        keep_days: u32,
        contest_files: LoadedContestFiles,
    ) -> Self {
        let setup = Setup {
            name: format!("ahead-{ahead_days}"),
            clock: Arc::new(ManualClock::new(Timestamp(START.0 + ahead_days * DAY_MS))),
            retention: RetentionConfig {
                keep_days,
                keep_contest_days: keep_days,
                max_clock_jump_days: 0,
                ..RetentionConfig::default()
            },
            contest_files,
            stream: Arc::clone(stream),
        };
        let mut replica = Self {
            process: None,
            dir: tempfile::tempdir().unwrap(),
            setup,
            decides_locally: false,
        };
        replica.restart();
        replica
    }

    fn restart(&mut self) {
        self.process = None;
        let process = Process::start(self.dir.path(), &self.setup, false);
        let own = process.link.shared.load_summary().unwrap();
        *process.link.next.lock() = Some(own.position.map_or(0, |position| position.offset));
        self.process = Some(process);
    }

    fn process(&self) -> &Process {
        self.process.as_ref().unwrap()
    }

    async fn read(&self, max: usize) {
        let link = &self.process().link;
        if !self.decides_locally {
            link.read(max, false).await.unwrap();
            return;
        }
        let next = link.next.lock().unwrap();
        for received in self.setup.stream.read(next, max) {
            let is_deletion = matches!(received.message, Some(StreamMessage::Expiry(_)));
            link.read(1, is_deletion).await.unwrap();
        }
    }
}

/// The leader, and the clients that write through it.
struct Writer {
    leader: Replica,
    random: Random,
    submissions: Vec<Submission>,
}

impl Writer {
    async fn step(&mut self, number: u64) {
        let process = self.leader.process();
        let earlier = self.random.below(self.submissions.len().max(1));
        let recent = self.submissions.iter().nth_back(self.random.below(3));
        match (self.random.below(16), self.submissions.get(earlier), recent) {
            (0..4, _, Some(recent)) | (4, Some(recent), _) => self.judge(recent.clone()),
            (5, Some(earlier), _) => self.amend(earlier, number),
            (6, Some(earlier), _) if number.is_multiple_of(3) => self.erase(earlier).await,
            (7, ..) => {
                // A journal publishes a message again, possibly long after its first copy.
                let stream = &self.leader.setup.stream;
                let offset = self.random.below(stream.len()) as u64;
                let repeated = stream.read(offset, 1).pop().unwrap().message.unwrap();
                process.link.publish_only(repeated);
            }
            (8, ..) => {
                let key = REQUESTS.key([&self.random.below(3)]);
                process.records.set(&key, &number).await.unwrap();
                let key = WORKSPACES.key([&self.random.below(3)]);
                process.records.set(&key, &number).await.unwrap();
                process.records.delete(&key).await.unwrap();
            }
            (9 | 10, ..) => {
                self.leader.setup.clock.advance(DAY);
                process.clean().await;
            }
            _ => self.submit(number),
        }
        self.leader.setup.clock.advance(Duration::from_secs(1));
        self.leader.read(usize::MAX).await;
    }

    /// Some submissions take the id or the idempotency key of an earlier one.
    fn submit(&mut self, number: u64) {
        let id = if self.random.permille(150) {
            number / 2
        } else {
            number
        };
        let is_in_contest = self.random.permille(400);
        let submission = Submission {
            id: samples::nth_submission_id(id),
            tenant: TenantId::named("acme"),
            received_at: self.leader.setup.clock.now(),
            contest: is_in_contest.then(|| "final".into()),
            team: is_in_contest.then(|| "otters".into()),
            idempotency_key: self
                .random
                .permille(400)
                .then(|| format!("key{}", number % 4)),
            ..samples::submission(number, &format!("user{}", number % 7))
        };
        let envelope = Envelope::pack(submission.clone()).0;
        self.publish(StreamMessage::Accepted(Box::new(envelope)));
        self.submissions.push(submission);
    }

    fn judge(&mut self, submission: Submission) {
        let mut report = samples::report(0, [Verdict::Ac, Verdict::Wa][self.random.below(2)]);
        report.judgement = JudgementId::first(submission.id);
        let of = Envelope::pack(submission).0;
        self.publish(StreamMessage::Judged(Box::new(VerdictMessage {
            report,
            of,
        })));
    }

    fn amend(&self, submission: &Submission, number: u64) {
        let amendment = Amendment {
            id: number.to_string(),
            submission: submission.id,
            action: Action::Ignore,
            at: self.leader.setup.clock.now(),
            by: "jury".into(),
            reason: None,
        };
        self.publish(StreamMessage::Amended(Amendments {
            amendments: vec![amendment],
            restored: false,
        }));
    }

    async fn erase(&self, submission: &Submission) {
        let records = &self.leader.process().records;
        let key = Erasure::key(&submission.tenant, &submission.user);
        let earlier = records.store().erasure(&key).unwrap();
        let now = self.leader.setup.clock.now();
        let erasure = Erasure::new(&(Timestamp(0)..Timestamp(i64::MAX)), now, earlier);
        let mut tx = records
            .begin([Aggregate::new("erasures", "")])
            .await
            .unwrap();
        tx.set(&ERASURES.key_from_stored(key), &erasure);
        tx.commit().await.unwrap();
    }

    fn publish(&self, message: StreamMessage) {
        self.leader.process().link.publish_only(message);
    }
}

/// Returns the rows of the leader and of each follower, each followed by its digest.
async fn replicate(seed: u64, decides_locally: bool) -> Vec<Vec<String>> {
    let stream = Arc::new(Stream::default());
    let mut writer = Writer {
        leader: Replica::new(&stream, 0, 3, LoadedContestFiles::default()),
        random: Random::new(seed),
        submissions: Vec::new(),
    };
    let without_contest = LoadedContestFiles {
        is_in_cluster: true,
        removed: ["final".into()].into(),
        ..LoadedContestFiles::default()
    };
    let mut followers = [
        Replica::new(&stream, 400, 1, without_contest),
        Replica::new(&stream, -400, 0, LoadedContestFiles::default()),
    ];
    followers[1].decides_locally = decides_locally;
    let leader = writer.leader.process();
    leader.link.is_leader.store(true, Ordering::Relaxed);
    // A gateway finds the end of the stream with such a message before it reads.
    writer.publish(StreamMessage::Released(Vec::new()));
    writer.publish(first_marker(leader.store()).unwrap());
    writer.leader.read(usize::MAX).await;
    leader.clean().await;
    let mut random = Random::new(!seed);
    for number in 1..=STEPS {
        writer.step(number).await;
        let follower = &mut followers[random.below(2)];
        match random.below(20) {
            0 => follower.restart(),
            1 | 2 => {
                follower.read(usize::MAX).await;
                follower.process().clean().await;
                writer.leader.read(usize::MAX).await;
            }
            3 if follower
                .process()
                .store()
                .expires_only_through_stream()
                .unwrap() =>
            {
                // The store must refuse this.
                let local = Cleaner {
                    stream: None,
                    ..follower.process().cleaner.clone()
                };
                local.delete_expired().await.unwrap();
            }
            4..10 => follower.read(1 + random.below(12)).await,
            _ => {}
        }
    }
    let leader = writer.leader.process().store();
    let is_deleted = |submission: &Submission| !leader.has_submission(submission.id).unwrap();
    assert!(
        writer.submissions.iter().any(is_deleted),
        "nothing has expired"
    );
    let mut rows = Vec::new();
    for replica in [&writer.leader].into_iter().chain(&followers) {
        replica.read(usize::MAX).await;
        let mut own = replica.process().store().replicated_rows();
        let checkpoint = replica
            .process()
            .link
            .shared
            .agreement()
            .standing
            .checkpoint;
        own.push(format!("{:?}", checkpoint.unwrap()));
        rows.push(own);
    }
    rows
}

#[tokio::test]
async fn replicas_of_one_stream_have_equal_rows() {
    for seed in seeds() {
        let rows = replicate(seed, false).await;
        for follower in &rows[1..] {
            let difference = rows[0]
                .iter()
                .zip(follower)
                .find(|(one, other)| one != other);
            assert_eq!(difference, None, "seed {seed}");
        }
    }
}

#[tokio::test]
async fn local_decision_makes_rows_and_digests_differ() {
    let mut rows = replicate(0, true).await;
    let digests = Vec::from_iter(rows.iter_mut().map(|rows| rows.pop()));
    assert!(rows[0] != rows[2], "the rows are equal");
    assert_ne!(digests[0], digests[2]);
}
