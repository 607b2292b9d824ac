//! Tests which events a replica accepts, without a broker.

use judging::evidence::{Evidence, Exit};
use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::judgements::{RunReport, VerdictReport};
use judging::submissions::{Priority, SourceFile};
use judging::verdicts::Verdict;
use store::{Position, Replicated, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};
use uuid::Uuid;

use super::meaning::Contents;
use super::reader::Received;
use super::*;
use crate::broker::BrokerConfig;

fn submission(number: u128, key: &str) -> Submission {
    Submission {
        id: SubmissionId(Uuid::from_u128(number)),
        problem: "hello".into(),
        language: "c".into(),
        entry_point: None,
        files: vec![SourceFile {
            name: "main.c".to_owned(),
            content: b"int main() {}".to_vec(),
        }],
        tenant: "tenant".into(),
        user: "user".into(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: Timestamp(1),
        idempotency_key: Some(key.to_owned()),
        extras: Default::default(),
    }
}

/// Creates a log whose broker is unreachable.
fn log(dir: &std::path::Path) -> StreamLog {
    let supervision = Supervision::new(Faults::off(), |_| {});
    let clock = SystemClock::shared();
    let store = Store::open(StoreConfig::new(dir), &supervision, clock.clone()).unwrap();
    let nowhere = ["amqp://nobody:nothing@127.0.0.1:1/".to_owned()];
    let broker = Broker::new(BrokerConfig::new(&nowhere, "a test").unwrap());
    let topology = Topology::default();
    StreamLog::new(LogParts {
        publisher: Publisher::start(&broker, &topology),
        broker,
        topology,
        store,
        clock,
        route: Arc::new(|_| Destination {
            pool: PoolKind::Container,
            package: None,
        }),
        name: "g1".to_owned(),
    })
}

/// Otherwise the journal would republish such an event every five seconds, until it was full of
/// them.
#[tokio::test]
async fn what_only_repeated_an_idempotency_key_is_known() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    let (first, second) = (submission(1, "once"), submission(2, "once"));
    let entries = [&first, &second].into_iter().zip(0..);
    let entries = entries.map(|(submission, offset)| Replicated {
        position: Position {
            offset,
            anchor: offset.to_string(),
        },
        at: Timestamp(1),
        events: vec![Event::SubmissionAccepted(Box::new(submission.clone()))],
        deferral: None,
        aside: None,
        restored: false,
        decides: false,
    });
    let folded = log.shared.store.replicate(entries.collect()).await.unwrap();
    assert!(!folded[1].applied, "it never was");
    let has = |submission: Submission| {
        let (envelope, _) = Envelope::pack(submission);
        log.shared.has(&StreamMessage::Accepted(Box::new(envelope)))
    };
    assert!(has(first));
    assert!(has(second));
    assert!(!has(submission(3, "another")));
}

/// Messages that arrive during a repair must be tracked too. Otherwise a repeated idempotency key
/// would create two submissions here and one on other replicas.
#[tokio::test]
async fn a_repair_knows_what_the_stream_shows_until_its_end() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    let mut repair = repair::Repair::new(Some(0));
    repair.saw(&accepted(1, "key", false), 0);
    assert!(repair.go_on(&log.shared).await.unwrap());
    repair.saw(&accepted(2, "another", false), 1);
    repair.saw(&accepted(3, "key", false), 2);
    let lacks = |number| repair.lacks(SubmissionId(Uuid::from_u128(number)));
    assert_eq!([1, 2, 3, 4].map(lacks), [false, false, true, true]);
}

fn accepted(number: u128, key: &str, restored: bool) -> StreamMessage {
    let (mut envelope, _) = Envelope::pack(submission(number, key));
    envelope.restored = restored;
    StreamMessage::Accepted(Box::new(envelope))
}

/// Builds a verdict. A later `ended_at` gives fewer runs, so that verdicts differ.
fn judged(number: u128, key: &str, ended_at: i64) -> StreamMessage {
    let (of, _) = Envelope::pack(submission(number, key));
    let judgement = JudgementId {
        submission: of.id(),
        generation: 1,
    };
    let run = |ordinal| RunReport {
        ordinal,
        testcase: format!("secret/{ordinal}"),
        verdict: Verdict::Ac,
        message: String::new(),
        judge_message: Some("x".repeat(5000)),
        score: None,
        evidence: Evidence {
            exit: Exit::Code(0),
            stop: None,
            cpu: Duration::ZERO,
            wall: Duration::ZERO,
            memory_bytes: 0,
            oom_kills: 0,
            output_bytes: 0,
        },
        attachments: Vec::new(),
    };
    let runs = (1..=4).take_while(|ordinal| i64::from(*ordinal) + ended_at <= 4);
    let report = VerdictReport {
        runs: runs.map(run).collect(),
        ..VerdictReport::unjudged(judgement, String::new(), Timestamp(ended_at))
    };
    StreamMessage::Judged(Box::new(Judged { report, of }))
}

/// Folds messages from an offset on.
async fn read(
    log: &StreamLog,
    from: u64,
    stream: &[StreamMessage],
    mut repair: Option<&mut repair::Repair>,
) {
    let mut contents = Contents::default();
    let received = (from..).zip(stream);
    let mut received = received.map(|(offset, message)| Received::at(offset, message.clone()));
    loop {
        let group: Vec<Received> = received.by_ref().take(7).collect();
        if group.is_empty() {
            return;
        }
        let prepared = contents.prepare(&log.shared, group, repair.as_deref_mut());
        let entries = prepared.await.unwrap().entries(&log.shared).unwrap();
        log.shared.store.replicate(entries).await.unwrap();
    }
}

/// Returns the messages that a repair would publish, in reverse order. Events are republished
/// concurrently, so a verdict may come first.
fn republished(log: &StreamLog, repair: &repair::Repair) -> Vec<StreamMessage> {
    let events = log
        .shared
        .store
        .log()
        .read(repair.horizon.seq(), usize::MAX)
        .unwrap();
    let lacking = |event: &Arc<Sequenced>| {
        let lacking = repair.lacking(&log.shared, &event.event);
        FutureExt::now_or_never(lacking).unwrap().unwrap()
    };
    let lacking = events.iter().rev().filter_map(lacking);
    lacking.flat_map(|(_, messages)| messages).collect()
}

/// A power cut removes a submission with an idempotency key from the stream. The one replica that
/// has it is down while others arrive with that key or the journal republishes some. The replicas
/// must agree afterwards, whichever submission each read first.
#[tokio::test]
async fn replicas_of_a_repaired_stream_count_the_same() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [holder, other] = [&dirs[0], &dirs[1]].map(|dir| log(dir.path()));
    // Each key has three submissions. The keys cover every sequence of three messages about them.
    let (mut lost, mut stream, keys) = (Vec::new(), Vec::new(), 2 * 6u128.pow(3));
    for key in 0..keys {
        let name = key.to_string();
        let says = |(ended_at, what)| match what % 6 {
            what @ 0..3 => accepted(key * 3 + what, &name, false),
            what => judged(key * 3 + what - 3, &name, ended_at),
        };
        lost.push(says((0, 0)));
        lost.extend((key % 2 == 0).then(|| says((1, 3))));
        stream.extend([(2, key / 2), (3, key / 12), (4, key / 72)].map(says));
    }
    read(&holder, 0, &lost, None).await;
    holder.shared.store.forget_position().await.unwrap();
    let mut repair = repair::Repair::new(None);
    read(&holder, 0, &stream, Some(&mut repair)).await;
    read(&other, 0, &stream, None).await;
    let missing = republished(&holder, &repair);
    assert!(!missing.is_empty());
    let end = stream.len() as u64;
    read(&holder, end, &missing, Some(&mut repair)).await;
    read(&other, end, &missing, None).await;
    assert!(republished(&holder, &repair).is_empty());
    for number in 0..keys * 3 {
        let submission = SubmissionId(Uuid::from_u128(number));
        let judgement = JudgementId {
            submission,
            generation: 1,
        };
        let has = |log: &StreamLog| {
            let store = &log.shared.store;
            let report = store.judgement(judgement).unwrap();
            (store.has_submission(submission).unwrap(), report)
        };
        let part = &stream[(number / 3 * 3) as usize..][..3];
        assert_eq!(has(&holder), has(&other), "{submission} of {part:?}");
    }
}

/// The next group is prepared while the store is still writing the previous one, which may not be
/// visible yet.
#[tokio::test]
async fn a_verdict_finds_its_submission_in_the_group_before() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    let envelope = |source: &str| {
        let mut one = submission(1, "key");
        one.files[0].content = source.into();
        Envelope::pack(one).0
    };
    let judged = |source| {
        let of = envelope(source);
        let judgement = JudgementId {
            submission: of.id(),
            generation: 1,
        };
        let report = VerdictReport::unjudged(judgement, String::new(), Timestamp(2));
        StreamMessage::Judged(Box::new(Judged { report, of }))
    };
    let mut contents = Contents::default();
    let groups = [
        vec![StreamMessage::Accepted(Box::new(envelope("first")))],
        vec![judged("other"), judged("first")],
        // By now the store would have the submission.
        vec![judged("first")],
    ];
    let mut events = Vec::new();
    for group in groups {
        let received = (0..).zip(group);
        let received = received.map(|(offset, message)| Received::at(offset, message));
        let prepared = contents.prepare(&log.shared, received.collect(), None);
        let mut prepared = prepared.await.unwrap();
        let entries = prepared.entries(&log.shared).unwrap();
        let numbers: Vec<_> = entries.iter().map(|entry| entry.events.len()).collect();
        // A retry after a store failure gets the same entries.
        let again = prepared.entries(&log.shared).unwrap();
        let again = again.iter().map(|entry| entry.events.len());
        assert!(again.eq(numbers.iter().copied()));
        events.push(numbers);
    }
    assert_eq!(events, [vec![1], vec![0, 1], vec![2]]);
}

/// The broker lacks the stream plugin, or a firewall blocks its port.
#[tokio::test]
async fn who_can_read_no_chunks_reads_over_amqp_and_does_not_ask_again_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    let shared = &log.shared;
    for last in [None, Some(9_999)] {
        assert!(!catching_up::catch_up(shared, last).await.unwrap());
        assert_eq!(shared.chunks_not_before.load(Ordering::Relaxed), 0);
    }
    assert!(!catching_up::catch_up(shared, Some(10_000)).await.unwrap());
    assert!(shared.chunks_not_before.load(Ordering::Relaxed) > shared.now());
}

/// A replica has ten judged submissions. Returns the submissions that it republishes to a stream
/// that starts at `first_offset` and has those in `kept`. The repair is interrupted once.
async fn republished_submissions(first_offset: u64, kept: std::ops::Range<u128>) -> Vec<u128> {
    let both = |it: u128| {
        [
            accepted(it, &it.to_string(), false),
            judged(it, &it.to_string(), 4),
        ]
    };
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    read(&log, 0, &Vec::from_iter((0..10).flat_map(both)), None).await;
    let stream = Vec::from_iter(kept.flat_map(both));
    let mut repair = repair::Repair::new(None);
    for _ in 0..2 {
        log.shared.store.forget_position().await.unwrap();
        repair = repair::Repair::new(None);
        read(&log, first_offset, &stream, Some(&mut repair)).await;
    }
    let number = |message| match message {
        StreamMessage::Accepted(envelope) => Some(envelope.id().0.as_u128()),
        _ => None,
    };
    republished(&log, &repair)
        .into_iter()
        .rev()
        .filter_map(number)
        .collect()
}

#[tokio::test]
async fn a_repair_leaves_out_what_retention_dropped() {
    assert_eq!(republished_submissions(6, 3..8).await, [8, 9]);
    // A stream that starts at its first offset claims to be complete.
    assert_eq!(republished_submissions(0, 3..8).await, [0, 1, 2, 8, 9]);
    // This stream never had the replica's events.
    assert_eq!(
        republished_submissions(6, 20..23).await,
        Vec::from_iter(0..10)
    );
}
