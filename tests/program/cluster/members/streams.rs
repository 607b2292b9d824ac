//! The event stream is truncated or deleted.

use std::time::Duration;

use crate::cluster::fixture::client::{self, Acknowledged, Program};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;

use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::waiting::within;

/// Returns a program so long that a few dozen of them fill stream segments.
fn long(mark: &str) -> Program {
    let padding = "# padding padding padding padding padding padding padding\n".repeat(100);
    let program = Program::right(mark);
    Program {
        source: format!("{padding}{}", program.source),
        ..program
    }
}

pub(super) fn submit_long(fixture: &Fixture, what: &str, many: u32) -> Vec<Acknowledged> {
    let one = |at| fixture.submit(&long(&format!("{what} {at}")));
    (0..many).map(one).collect()
}

/// Limits the stream to 100 kB and returns the name of the policy.
pub(super) fn keep_little(fixture: &Fixture) -> String {
    // The broker only drops whole segments. Production segments have 50 MB, too much for a test to
    // fill.
    let pattern = format!("^{}$", fixture.topology.event_stream());
    let policy = r#"{"max-length-bytes":100000,"stream-max-segment-size-bytes":20000}"#;
    let prefix = fixture.topology.prefix().to_owned();
    let command = [
        "set_policy",
        "--apply-to",
        "queues",
        &prefix,
        &pattern,
        policy,
    ];
    fixture.broker.ctl(1, &command);
    prefix
}

pub(super) fn start_gateway(fixture: &Fixture, name: &str, setting: &str) -> Member {
    let mut start = fixture.member("gateway", name);
    start.arguments.extend(["--set", setting].map(String::from));
    fixture.start(start)
}

/// Starts a gateway that becomes ready even if it gets no snapshot.
pub(super) fn without_history(fixture: &Fixture, name: &str) -> Member {
    let gateway = start_gateway(fixture, name, "cluster.accept_missing_history=true");
    gateway.ready();
    gateway
}

#[test]
fn a_gateway_without_its_history_is_not_ready_until_a_peer_returns() {
    let fixture = Fixture::new();
    // The other members have the default size, and use the stream as it is.
    let mut first = start_gateway(&fixture, "g1", "amqp.stream_size=100KiB");
    first.ready();
    let _host = fixture.judgehost("j1");
    let mut taken = submit_long(&fixture, "early", 30);
    fixture.all_agree(&[&first], &taken);
    first.kill();

    let second = fixture.start(fixture.member("gateway", "g2"));
    second.logs("or set cluster.accept_missing_history", WAIT_TIMEOUT);
    assert!(second.log().contains("another amqp.stream_size"));
    let ready = client::get(second.url(), "/readyz").unwrap();
    assert_eq!(ready.status, 503);
    assert!(ready.text.contains("waiting for a snapshot"), "{ready:?}");
    let read = client::get(
        second.url(),
        &format!("/api/v1/submissions/{}", taken[0].id),
    );
    assert_eq!(
        read.unwrap().status,
        503,
        "it must not be reported as not found"
    );
    // It cannot know yet whether the cluster has accounts.
    for path in ["/api/v1/system", "/metrics"] {
        assert_eq!(client::get(second.url(), path).unwrap().status, 503);
    }
    assert!(!second.log().contains("there are no accounts"));
    let consumers = fixture.broker.ctl(1, &["list_consumers"]);
    for queue in [
        fixture.topology.intake_queue(),
        fixture.topology.leader_queue(),
        fixture.topology.journal_queue(),
    ] {
        assert!(!consumers.contains(&queue), "{consumers}");
    }

    first.start_again();
    second.ready();
    second.logs("there are no accounts", WAIT_TIMEOUT);
    taken.push(fixture.submit(&Program::right("late")));
    fixture.all_agree(&[&first, &second], &taken);
    // The gateway has resumed its duties.
    first.kill();
    within("the second gateway leads again", WAIT_TIMEOUT, || {
        let log = second.log();
        log.rfind("this gateway now leads") > log.rfind("a peer's snapshot was taken over")
    });
}

#[test]
fn gateway_that_missed_expired_stream_entries_loads_a_peer_snapshot() {
    let _row = row(
        20,
        "retention took what a gateway has not read: a peer's snapshot bridges it",
    );
    let fixture = Fixture::new();

    let prefix = keep_little(&fixture);
    let first = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let mut taken = submit_long(&fixture, "early", 4);
    fixture.all_agree(&[&first, &second], &taken);
    second.kill();
    taken.extend(submit_long(&fixture, "unseen", 40));
    fixture.all_agree(&[&first], &taken);
    second.start_again();
    second.ready();
    fixture.all_agree(&[&first, &second], &taken);
    assert!(second.log().contains("a peer's snapshot was taken over"));
    let mut third = fixture.gateway("g3");
    taken.push(fixture.submit(&Program::right("late")));
    fixture.all_agree(&[&first, &second, &third], &taken);
    assert!(third.log().contains("a peer's snapshot was taken over"));
    // From there, it continues like any other gateway.
    third.kill();
    taken.push(fixture.submit(&Program::right("later")));
    third.start_again();
    third.ready();
    fixture.all_agree(&[&first, &second, &third], &taken);
    for gateway in [&first, &second, &third] {
        assert_eq!(gateway.metric("gavel_stream_gaps_total"), 0.0);
    }
    // If no peer knows more, the operator can let a gateway serve without its history.
    for gateway in [first, second, third] {
        drop(gateway);
    }
    let lonely = without_history(&fixture, "g4");
    lonely.logs("older submissions are unknown here", WAIT_TIMEOUT);
    lonely.logs("this gateway has the cluster's history again", WAIT_TIMEOUT);
    // The full stream may drop its oldest segment just as the gateway begins to read there, which
    // is a second gap.
    let gaps = match lonely.log().matches("a history has started").count() {
        1 => 1.0,
        2 => 2.0,
        _ => panic!("{}", lonely.log()),
    };
    assert_eq!(lonely.metric("gavel_stream_gaps_total"), gaps);
    let last = fixture.submit(&Program::right("last"));
    assert_eq!(verdict(&lonely, &last.id, WAIT_TIMEOUT), "AC");
    fixture.broker.ctl(1, &["clear_policy", &prefix]);
}

#[test]
fn an_empty_replica_reads_a_long_stream_in_chunks() {
    reads_in_chunks(&Fixture::new());
}

#[test]
fn an_empty_replica_reads_a_long_stream_in_chunks_over_tls() {
    reads_in_chunks(&Fixture::with_broker("tls", &["--tls"]));
}

/// Over AMQP, the broker sends each message of a long stream separately.
fn reads_in_chunks(fixture: &Fixture) {
    let first = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let wire = fixture.wire();
    let copies = format!("{}.copies", fixture.topology.prefix());
    wire.declare(&copies, lapin::types::FieldTable::default());
    wire.bind(&copies, &fixture.topology.exchange(), "ev.judged");
    let judged = fixture.submit(&Program::right("judged once"));
    assert_eq!(verdict(&first, &judged.id, WAIT_TIMEOUT), "AC");
    let (properties, event) = wire.take(&copies).expect("a verdict is a fact");
    wire.delete_queue(&copies);
    let event = String::from_utf8(event).unwrap();
    let ids: Vec<String> = (0..10_100)
        .map(|_| uuid::Uuid::now_v7().to_string())
        .collect();
    let events = ids
        .iter()
        .map(|id| event.replace(&judged.id, id).into_bytes());
    wire.flood(
        &fixture.topology.stream_repair_exchange(),
        &properties,
        events,
    );

    let second = fixture.gateway("g2");
    assert!(
        second.log().contains("caught up with the stream"),
        "{}",
        second.log()
    );
    for id in [&judged.id, &ids[0], &ids[5_000], &ids[10_099]] {
        for gateway in [&first, &second] {
            assert_eq!(verdict(gateway, id, WAIT_TIMEOUT), "AC");
        }
    }
    let read = |gateway: &Member| {
        let system = client::get(gateway.url(), "/api/v1/system").unwrap();
        system.json()["store"]["lastSeq"].clone()
    };
    assert_eq!(read(&first), read(&second));
    // New events arrive over AMQP.
    let last = fixture.submit(&Program::wrong("after the chunks"));
    for gateway in [&first, &second] {
        assert_eq!(verdict(gateway, &last.id, WAIT_TIMEOUT), last.verdict);
    }
}

#[test]
fn deleting_the_event_stream_loses_no_submission() {
    let _row = row(
        21,
        "the stream is deleted under the gateways, and while they are down: nothing changes",
    );
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let wire = fixture.wire();
    let load = Load::start(&fixture.directory, Duration::from_millis(100));
    load.take(10);
    wire.delete_queue(&fixture.topology.event_stream());
    load.take(10);
    first.logs("has the cluster's history again", WAIT_TIMEOUT);
    second.logs("has the cluster's history again", WAIT_TIMEOUT);
    let submitted = load.stop();
    assert_eq!(submitted.given_up, 0);
    let mut taken = submitted.acknowledged;
    eprintln!("longest gap {:?}", submitted.longest_gap);
    let before = fixture.all_agree(&[&first, &second], &taken).submissions;

    first.kill();
    second.kill();
    wire.delete_queue(&fixture.topology.event_stream());
    first.start_again();
    second.start_again();
    first.ready();
    second.ready();
    taken.extend((0..3).map(|at| fixture.submit(&Program::right(&format!("after {at}")))));
    let after = fixture.all_agree(&[&first, &second], &taken).submissions;
    for (id, whole) in &before {
        assert_eq!(Some(whole), after.get(id), "nothing that was known changes");
    }

    let third = fixture.gateway("g3");
    assert_eq!(
        fixture
            .all_agree(&[&first, &second, &third], &taken)
            .submissions,
        after
    );
    assert_eq!(third.metric("gavel_stream_repaired_total"), 0.0);
}

/// Only one gateway's replica knows an idempotency key. The stream is then lost, and the key is
/// used again at the other gateway while the first is down.
#[test]
fn key_reused_after_a_lost_stream_loses_neither_submission() {
    let _row = row(
        21,
        "one key acknowledged twice because the stream was lost in between: both are judged, everywhere",
    );
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    let mut taken = Vec::new();
    // The verdicts arrive first after the other gateway is back, then before.
    for judge_early in [false, true] {
        let key = client::random();
        let program = Program::right(&format!("{judge_early}"));
        let submit = |gateway: &Member| {
            let reply = client::submit(gateway.url(), &program, Some(&key)).unwrap();
            assert_eq!(reply.status, 202, "{reply:?}");
            Acknowledged {
                id: reply.id(),
                verdict: program.verdict,
                refused: 0,
            }
        };
        // The first gateway will not wait for one that it has seen stop.
        assert!(second.terminate(WAIT_TIMEOUT).success());
        assert!(first.terminate(WAIT_TIMEOUT).success());
        second.start_again();
        second.ready();
        let known_to_second = submit(&second);
        second.kill();
        fixture
            .wire()
            .delete_queue(&fixture.topology.event_stream());
        first.start_again();
        first.ready();
        let known_to_first = submit(&first);
        assert_ne!(known_to_first.id, known_to_second.id, "it cannot know");
        let early = judge_early.then(|| {
            let host = fixture.judgehost("early");
            verdict(&first, &known_to_first.id, WAIT_TIMEOUT);
            verdict(&first, &known_to_second.id, WAIT_TIMEOUT);
            host
        });
        second.start_again();
        second.ready();
        taken.extend([known_to_first, known_to_second]);
        let host = early.unwrap_or_else(|| fixture.judgehost("late"));
        fixture.all_agree(&[&first, &second], &taken);
        drop(host);
        for gateway in [&first, &second] {
            let again = submit(gateway);
            assert!(taken.iter().any(|one| one.id == again.id), "a third one");
        }
    }
    let third = fixture.gateway("g3");
    assert_eq!(
        fixture
            .all_agree(&[&first, &second, &third], &taken)
            .submissions
            .len(),
        taken.len()
    );
}

#[test]
fn killing_the_gateway_while_it_refills_a_new_stream_loses_no_submission() {
    let _row = row(
        21,
        "the only gateway is killed while it starts a history in a new stream: it goes on",
    );
    let fixture = Fixture::new();
    let mut only = fixture.gateway("g1");
    let host = fixture.judgehost("j1");
    let mut taken: Vec<Acknowledged> = (0..40)
        .map(|at| fixture.submit(&Program::right(&format!("old {at}"))))
        .collect();
    let before = fixture.all_agree(&[&only], &taken).submissions;
    drop(host);
    for _ in 0..3 {
        only.kill();
        fixture
            .wire()
            .delete_queue(&fixture.topology.event_stream());
        only.start_again();
        only.logs("not the one this replica knows", WAIT_TIMEOUT);
        only.kill();
        only.start_again();
        only.ready();
        let mut fresh = fixture.gateway("g2");
        assert_eq!(
            fixture.all_agree(&[&only, &fresh], &taken).submissions,
            before
        );
        assert!(fresh.terminate(WAIT_TIMEOUT).success());
        only.ready();
    }
    let _host = fixture.judgehost("j2");
    taken.push(fixture.submit(&Program::right("after")));
    fixture.all_agree(&[&only], &taken);
}
