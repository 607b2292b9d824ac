//! The event stream is truncated or deleted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::stand::client::{self, Acknowledged, Program};
use crate::stand::load::Load;
use crate::stand::member::Member;
use crate::stand::replica::Replica;
use crate::stand::rows::row;
use crate::stand::{PATIENCE, Stand, verdict};

/// Returns a program so long that a few dozen of them fill stream segments.
fn long(mark: &str) -> Program {
    let padding = "# padding padding padding padding padding padding padding\n".repeat(100);
    let program = Program::right(mark);
    Program {
        source: format!("{padding}{}", program.source),
        ..program
    }
}

pub(super) fn submit_long(stand: &Stand, what: &str, many: u32) -> Vec<Acknowledged> {
    let one = |at| stand.submit(&long(&format!("{what} {at}")));
    (0..many).map(one).collect()
}

/// Limits the stream to 100 kB and returns the name of the policy.
pub(super) fn keep_little(stand: &Stand) -> String {
    // The broker only drops whole segments. Production segments have 50 MB, too much for a test to
    // fill.
    let pattern = format!("^{}$", stand.topology.events());
    let policy = r#"{"max-length-bytes":100000,"stream-max-segment-size-bytes":20000}"#;
    let prefix = stand.topology.prefix().to_owned();
    let command = [
        "set_policy",
        "--apply-to",
        "queues",
        &prefix,
        &pattern,
        policy,
    ];
    stand.broker.ctl(1, &command);
    prefix
}

#[test]
fn row_20_a_gap_is_bridged_by_a_peer() {
    let _row = row(
        20,
        "retention took what a gateway has not read: a peer's snapshot bridges it",
    );
    let stand = Stand::new();

    let prefix = keep_little(&stand);
    let (first, mut second) = (stand.gateway("g1"), stand.gateway("g2"));
    let _host = stand.judgehost("j1");
    let mut taken = submit_long(&stand, "early", 4);
    stand.all_agree(&[&first, &second], &taken);
    second.kill();
    taken.extend(submit_long(&stand, "unseen", 40));
    stand.all_agree(&[&first], &taken);
    second.start_again();
    second.ready();
    stand.all_agree(&[&first, &second], &taken);
    assert!(second.log().contains("a peer's snapshot was taken over"));
    let mut third = stand.gateway("g3");
    taken.push(stand.submit(&Program::right("late")));
    stand.all_agree(&[&first, &second, &third], &taken);
    assert!(third.log().contains("a peer's snapshot was taken over"));
    // From there, it continues like any other gateway.
    third.kill();
    taken.push(stand.submit(&Program::right("later")));
    third.start_again();
    third.ready();
    stand.all_agree(&[&first, &second, &third], &taken);
    for gateway in [&first, &second, &third] {
        assert_eq!(gateway.metric("gavel_stream_gaps_total"), 0.0);
    }
    // If no peer knows more, a gateway logs the gap and still serves.
    for gateway in [first, second, third] {
        drop(gateway);
    }
    let lonely = stand.gateway("g4");
    assert_eq!(lonely.metric("gavel_stream_gaps_total"), 1.0);
    lonely.logs("older submissions are unknown here", PATIENCE);
    let last = stand.submit(&Program::right("last"));
    assert_eq!(verdict(&lonely, &last.id, PATIENCE), "AC");
    stand.broker.ctl(1, &["clear_policy", &prefix]);
}

#[test]
fn an_empty_replica_reads_a_long_stream_in_chunks() {
    reads_in_chunks(&Stand::new());
}

#[test]
fn an_empty_replica_reads_a_long_stream_in_chunks_over_tls() {
    reads_in_chunks(&Stand::with_broker("tls", &["--tls"]));
}

/// Over AMQP, the broker sends each message of a long stream separately.
fn reads_in_chunks(stand: &Stand) {
    let first = stand.gateway("g1");
    let _host = stand.judgehost("j1");
    let (wire, copies) = (stand.wire(), format!("{}.copies", stand.topology.prefix()));
    wire.declare(&copies, lapin::types::FieldTable::default());
    wire.bind(&copies, &stand.topology.exchange(), "ev.judged");
    let judged = stand.submit(&Program::right("judged once"));
    assert_eq!(verdict(&first, &judged.id, PATIENCE), "AC");
    let (properties, fact) = wire.take(&copies).expect("a verdict is a fact");
    wire.delete_queue(&copies);
    let fact = String::from_utf8(fact).unwrap();
    let ids: Vec<String> = (0..10_100)
        .map(|_| uuid::Uuid::now_v7().to_string())
        .collect();
    let facts = ids
        .iter()
        .map(|id| fact.replace(&judged.id, id).into_bytes());
    wire.flood(&stand.topology.repair_exchange(), &properties, facts);

    let second = stand.gateway("g2");
    assert!(
        second.log().contains("caught up with the stream"),
        "{}",
        second.log()
    );
    for id in [&judged.id, &ids[0], &ids[5_000], &ids[10_099]] {
        for gateway in [&first, &second] {
            assert_eq!(verdict(gateway, id, PATIENCE), "AC");
        }
    }
    let read = |gateway: &Member| {
        let system = client::get(gateway.url(), "/api/v1/system").unwrap();
        system.json()["store"]["lastSeq"].clone()
    };
    assert_eq!(read(&first), read(&second));
    // New events arrive over AMQP.
    let last = stand.submit(&Program::wrong("after the chunks"));
    for gateway in [&first, &second] {
        assert_eq!(verdict(gateway, &last.id, PATIENCE), last.verdict);
    }
}

/// Asserts that gateways agree on submissions and verdicts after the stream was recreated. Sequence
/// numbers may differ.
fn agree(gateways: &[&Member], taken: &[Acknowledged]) -> BTreeMap<String, Value> {
    for one in taken {
        for gateway in gateways {
            let found = verdict(gateway, &one.id, PATIENCE);
            assert_eq!(found, one.verdict, "{} at {}", one.id, gateway.start.name);
        }
    }
    let deadline = Instant::now() + PATIENCE;
    loop {
        let read = |gateway: &&Member| Replica::read(gateway.url()).submissions;
        let mut all: Vec<_> = gateways.iter().map(read).collect();
        if all.windows(2).all(|pair| pair[0] == pair[1]) {
            return all.remove(0);
        }
        assert!(Instant::now() < deadline, "replicas differ: {all:#?}");
        std::thread::sleep(Duration::from_millis(250));
    }
}

#[test]
fn row_21_a_stream_made_anew_gets_everything_back() {
    let _row = row(
        21,
        "the stream is deleted under the gateways, and while they are down: repaired, nothing changes",
    );
    let stand = Stand::new();
    let (mut first, mut second) = (stand.gateway("g1"), stand.gateway("g2"));
    let _host = stand.judgehost("j1");
    let wire = stand.wire();
    let load = Load::start(&stand.directory, Duration::from_millis(100));
    load.take(10);
    wire.delete_queue(&stand.topology.events());
    load.take(10);
    first.logs("the stream has everything again", PATIENCE);
    second.logs("the stream has everything again", PATIENCE);
    let submitted = load.stop();
    assert_eq!(submitted.given_up, 0);
    let mut taken = submitted.acknowledged;
    eprintln!("longest gap {:?}", submitted.longest_gap);
    let before = agree(&[&first, &second], &taken);

    first.kill();
    second.kill();
    wire.delete_queue(&stand.topology.events());
    first.start_again();
    second.start_again();
    first.ready();
    second.ready();
    taken.extend((0..3).map(|at| stand.submit(&Program::right(&format!("after {at}")))));
    let after = agree(&[&first, &second], &taken);
    for (id, whole) in &before {
        assert_eq!(Some(whole), after.get(id), "nothing that was known changes");
    }

    // The stream has everything, so any gateway can rebuild its replica from it alone.
    let third = stand.gateway("g3");
    assert_eq!(agree(&[&first, &second, &third], &taken), after);
    assert_eq!(third.metric("gavel_stream_repaired_total"), 0.0);
}

/// Only one gateway's replica knows an idempotency key. The stream is then lost, and the key is
/// used again at the other gateway while the first is down.
#[test]
fn row_21_who_forgot_that_a_key_was_used_loses_nothing() {
    let _row = row(
        21,
        "one key acknowledged twice because the stream was lost in between: both are judged, everywhere",
    );
    let stand = Stand::new();
    let (mut first, mut second) = (stand.gateway("g1"), stand.gateway("g2"));
    let mut taken = Vec::new();
    // The verdicts arrive first after the other gateway is back, then before.
    for judge_early in [false, true] {
        let (key, program) = (client::random(), Program::right(&format!("{judge_early}")));
        let submit = |gateway: &Member| {
            let reply = client::submit(gateway.url(), &program, Some(&key)).unwrap();
            assert_eq!(reply.status, 202, "{reply:?}");
            Acknowledged {
                id: reply.id(),
                verdict: program.verdict,
                refused: 0,
            }
        };
        first.kill();
        let known_to_second = submit(&second);
        second.kill();
        stand.wire().delete_queue(&stand.topology.events());
        first.start_again();
        first.ready();
        let known_to_first = submit(&first);
        assert_ne!(known_to_first.id, known_to_second.id, "it cannot know");
        let early = judge_early.then(|| {
            let host = stand.judgehost("early");
            verdict(&first, &known_to_first.id, PATIENCE);
            verdict(&first, &known_to_second.id, PATIENCE);
            host
        });
        second.start_again();
        second.ready();
        taken.extend([known_to_first, known_to_second]);
        let host = early.unwrap_or_else(|| stand.judgehost("late"));
        agree(&[&first, &second], &taken);
        drop(host);
        for gateway in [&first, &second] {
            let again = submit(gateway);
            assert!(taken.iter().any(|one| one.id == again.id), "a third one");
        }
    }
    let third = stand.gateway("g3");
    assert_eq!(agree(&[&first, &second, &third], &taken).len(), taken.len());
}

#[test]
fn row_21_a_repair_survives_the_death_of_its_gateway() {
    let _row = row(
        21,
        "the only gateway is killed while it repairs a stream made anew: it repairs on",
    );
    let stand = Stand::new();
    let mut only = stand.gateway("g1");
    let host = stand.judgehost("j1");
    let mut taken: Vec<Acknowledged> = (0..40)
        .map(|at| stand.submit(&Program::right(&format!("old {at}"))))
        .collect();
    let before = agree(&[&only], &taken);
    drop(host);
    for _ in 0..3 {
        only.kill();
        stand.wire().delete_queue(&stand.topology.events());
        only.start_again();
        only.logs("not the one this replica knows", PATIENCE);
        only.kill();
        only.start_again();
        only.ready();
        let fresh = stand.gateway("g2");
        assert_eq!(agree(&[&only, &fresh], &taken), before);
    }
    let _host = stand.judgehost("j2");
    taken.push(stand.submit(&Program::right("after")));
    agree(&[&only], &taken);
}
