//! Tests which events a replica accepts, without a broker.

use std::assert_matches;

use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::judgements::VerdictReport;
use judging::submissions::{Priority, SourceFile};

use store::{Position, ReplicatedEntry, StoreConfig};
use supervision::clock::{ManualClock, SystemClock};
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
    named_log(dir, "g1", SystemClock::shared())
}

pub(super) fn named_log(dir: &std::path::Path, name: &str, clock: Arc<dyn Clock>) -> StreamLog {
    let supervision = Supervision::new(Faults::off(), |_| {});

    let store = Store::open(
        StoreConfig {
            reserve_bytes: 0,
            ..StoreConfig::new(dir)
        },
        &supervision,
        clock.clone(),
    )
    .unwrap();
    let nowhere = ["amqp://nobody:nothing@127.0.0.1:1/".to_owned()];
    let broker = Broker::new(BrokerConfig::new(&nowhere, "a test").unwrap());
    let topology = Topology::default();
    StreamLog::new(StreamLogDependencies {
        publisher: Publisher::start(&broker, &topology),
        broker,
        topology,
        store,
        clock,
        route: Arc::new(|_| JobAssignment {
            pool: PoolKind::Container,
            package: None,
            trial: TrialState::Passed,
        }),
        request_trial: Arc::new(|_| false),
        name: name.to_owned(),
    })
}

/// Otherwise the journal would republish such an event every five seconds, until it was full of
/// them.
#[tokio::test]
async fn submission_that_repeats_an_idempotency_key_counts_as_applied() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(dir.path());
    let first = submission(1, "once");
    let second = submission(2, "once");
    let entries = [&first, &second].into_iter().zip(0..);
    let entries = entries.map(|(submission, offset)| ReplicatedEntry {
        position: Position {
            offset,
            anchor: offset.to_string(),
        },
        at: Timestamp(1),
        events: vec![Event::SubmissionAccepted(Box::new(submission.clone()))],
        deferral: None,
        aside: None,
        restored: false,
        key_free_at: None,
    });
    let folded = log
        .shared
        .store
        .apply_replicated_entries(entries.collect())
        .await
        .unwrap();
    assert!(!folded[1].applied, "it never was");
    let has = |submission: Submission| {
        let (envelope, _) = Envelope::pack(submission);
        log.shared.has(&StreamMessage::Accepted(Box::new(envelope)))
    };
    assert!(has(first));
    assert!(has(second));
    assert!(!has(submission(3, "another")));
}

/// The next group is prepared while the store is still writing the previous one, which may not be
/// visible yet.
#[tokio::test]
async fn verdict_is_matched_to_its_submission_in_the_previous_batch() {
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
        let report = VerdictReport::judge_error(judgement, String::new(), Timestamp(2));
        StreamMessage::Judged(Box::new(VerdictMessage { report, of }))
    };
    let mut contents = Contents::default();
    let groups = [
        vec![StreamMessage::Accepted(Box::new(envelope("first")))],
        // The second verdict waits until the store has decided on the submission.
        vec![judged("first"), judged("other")],
        // By now the store would have the submission.
        vec![judged("first")],
    ];
    let mut events = Vec::new();
    for group in groups {
        let received = (0..).zip(group);
        let received = received.map(|(offset, message)| Received::at(offset, message));
        let prepared = contents.prepare(&log.shared, received.collect());
        let mut prepared = prepared.await.unwrap();
        let entries = prepared.entries(&log.shared).unwrap();
        let numbers: Vec<_> = entries.iter().map(|entry| entry.events.len()).collect();
        // A retry after a store failure gets the same entries.
        let again = prepared.entries(&log.shared).unwrap();
        let again = again.iter().map(|entry| entry.events.len());
        assert!(again.eq(numbers.iter().copied()));
        events.push((numbers, prepared.rest.len()));
    }
    assert_eq!(events, [(vec![1], 0), (vec![1], 1), (vec![2], 0)]);
}

/// The store discards the first submission with the id, because its idempotency key is taken.
#[tokio::test]
async fn verdict_goes_to_the_stored_submission_with_its_id_regardless_of_batch_size() {
    let discarded = Envelope::pack(submission(2, "key")).0;
    let mut stored = submission(2, "another");
    stored.files[0].content = "other content".into();
    let stored = Envelope::pack(stored).0;
    let judgement = JudgementId::first(stored.id());
    let accepted = |envelope: &Envelope| StreamMessage::Accepted(Box::new(envelope.clone()));
    let judged = |of: &Envelope, ended_at| {
        let report = VerdictReport::judge_error(judgement, String::new(), Timestamp(ended_at));
        let of = of.clone();
        StreamMessage::Judged(Box::new(VerdictMessage { report, of }))
    };
    for group_size in [1, 5] {
        let dir = tempfile::tempdir().unwrap();
        let shared = log(dir.path()).shared;
        let messages = [
            accepted(&Envelope::pack(submission(1, "key")).0),
            accepted(&discarded),
            accepted(&stored),
            judged(&discarded, 7),
            judged(&stored, 8),
        ];
        let messages = (0..).zip(messages);
        let mut messages = Vec::from_iter(messages.map(|(at, message)| Received::at(at, message)));
        while !messages.is_empty() {
            let group = messages.drain(..group_size).collect();
            folding::fold(&shared, group).await.unwrap();
        }
        let report = shared.store.judgement(judgement).unwrap().unwrap();
        assert_eq!(report.ended_at, Timestamp(8), "{group_size}");
    }
}

/// The broker lacks the stream plugin, or a firewall blocks its port.
#[tokio::test]
async fn failed_chunk_reading_falls_back_to_amqp_and_backs_off() {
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

/// Gateways differed if one read the two messages together and the other did not.
#[tokio::test]
async fn verdict_restores_its_submission_regardless_of_batch_size() {
    for group_size in [1, 2] {
        let dir = tempfile::tempdir().unwrap();
        let shared = log(dir.path()).shared;
        let of = Envelope::pack(submission(1, "key")).0;
        let id = of.id();
        let report =
            VerdictReport::judge_error(JudgementId::first(id), String::new(), Timestamp(2));
        let mut messages = vec![
            Received::at(0, StreamMessage::Accepted(Box::new(of.clone()))),
            Received::at(
                1,
                StreamMessage::Judged(Box::new(VerdictMessage { report, of })),
            ),
        ];
        let origin = store::HistoryOrigin::Snapshot(store::Digest::default());
        let after = messages[0].position.clone();
        let started = shared.start_history(store::ReplicaHistory::default(), origin, after);
        started.await.unwrap();
        while !messages.is_empty() {
            let group = messages.drain(..group_size).collect();
            folding::fold(&shared, group).await.unwrap();
        }
        assert!(shared.store.has_submission(id).unwrap(), "{group_size}");
    }
}

/// Follows a stream that now begins at the offset `first`.
async fn follow(shared: &Arc<Shared>, reader: reader::Reader, first: u64) -> detached::Detached {
    let at_end = tokio::sync::Notify::new();
    let Err(ended) = apply::follow(shared, reader, 0, &at_end, || async { Ok(first) }).await;
    ended
}

#[tokio::test]
async fn a_replica_reads_past_a_jump_in_the_offsets_only_if_no_message_was_dropped() {
    for (group_size, first) in [(1, 0), (1, 2), (1, 3), (1, 7), (10, 0), (10, 7)] {
        let dir = tempfile::tempdir().unwrap();
        let shared = log(dir.path()).shared;
        let messages = [0, 1, 7].map(|offset| {
            let envelope = Envelope::pack(submission(offset.into(), &offset.to_string())).0;
            Ok(Received::at(
                offset,
                StreamMessage::Accepted(Box::new(envelope)),
            ))
        });
        let reader = reader::Reader::new(futures_util::stream::iter(messages), group_size);
        let ended = follow(&shared, reader, first).await;
        let is_lost = first > 2;
        let last = SubmissionId(Uuid::from_u128(7));
        assert_eq!(matches!(ended, detached::Detached::OtherHistory), is_lost);
        assert_eq!(shared.store.has_submission(last).unwrap(), !is_lost);
    }
}

/// The message's timestamp does not matter, because the writer's clock may be behind or ahead.
#[tokio::test]
async fn the_first_message_after_a_pause_does_not_end_the_lag() {
    let behind = Timestamp(0);
    let ahead = Timestamp(4_000_000_000_000);
    for (pause_ms, written_at, lag_ms) in [
        (300, behind, 0),
        (300, ahead, 0),
        (12_000, behind, 12_000),
        (12_000, ahead, 12_000),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let clock = Arc::new(ManualClock::default());
        let shared = named_log(dir.path(), "g1", clock.clone()).shared;
        clock.advance(Duration::from_secs(60));
        shared.mark_caught_up();
        clock.advance(Duration::from_millis(pause_ms));
        let envelope = Envelope::pack(submission(1, "key")).0;
        let mut message = Received::at(0, StreamMessage::Accepted(Box::new(envelope)));
        message.at = Some(written_at);
        let reader = reader::Reader::new(futures_util::stream::iter([Ok(message)]), 10);
        let ended = follow(&shared, reader, 0).await;
        assert_matches!(ended, detached::Detached::Cancelled);
        assert_eq!(shared.lag(), Some(Duration::from_millis(lag_ms)));
    }
}
