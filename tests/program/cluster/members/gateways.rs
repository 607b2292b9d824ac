//! Gateways that die, lose their replica or find it corrupt, and two gateways that receive
//! different submissions with the same idempotency key.

use std::path::Path;
use std::time::Duration;

use rustix::process::Signal;

use super::looks::{get, system};
use crate::cluster::fixture::client::{self, Program, random};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

#[test]
fn a_killed_gateway_resumes_where_it_was() {
    let _row = row(18, "kill -9 of a gateway: resumes at its anchor, identical");
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(50));
    for _ in 0..3 {
        load.take(8);
        first.kill();
        load.take(8);
        first.start_again();
        first.ready();
    }
    fixture.nothing_lost(&[&first, &second], &load.stop());
    assert_eq!(first.metric("gavel_stream_repaired_total"), 0.0);
    assert!(!first.log().contains("not the one this replica knows"));
}

#[test]
fn a_gateway_without_its_replica_builds_it_from_the_stream() {
    let _row = row(
        19,
        "the replica of a gateway is deleted: rebuilt, identical",
    );
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(50));
    for _ in 0..2 {
        load.take(10);
        first.kill();
        std::fs::remove_dir_all(&first.start.data).unwrap();
        load.take(5);
        first.start_again();
        first.ready();
    }
    fixture.nothing_lost(&[&first, &second], &load.stop());
}

#[test]
fn a_corrupt_replica_is_moved_aside_and_built_anew() {
    let _row = row(23, "a corrupt replica: moved aside, rebuilt, identical");
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(50));
    let store = first.start.data.join("store");
    for broken in ["conf", "db"] {
        load.take(10);
        first.kill();
        spoil(&store.join(broken));
        first.start_again();
        first.ready();
        let found = first.metric("gavel_store_corruptions_total");
        assert_eq!(found, 1.0, "{broken}");
    }
    load.take(5);
    fixture.nothing_lost(&[&first, &second], &load.stop());
    let aside = std::fs::read_dir(&first.start.data).unwrap();
    let names = aside.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(
        names.filter(|name| name.contains("corrupt")).count(),
        2,
        "the damaged databases are kept"
    );
}

/// Corrupts a database file.
fn spoil(file: &Path) {
    let bytes = std::fs::read(file).unwrap();
    assert!(!bytes.is_empty());
    let spoilt: Vec<u8> = bytes.iter().map(|byte| byte ^ 0xa5).collect();
    std::fs::write(file, spoilt).unwrap();
}

#[test]
fn same_idempotency_key_at_two_gateways_creates_one_submission() {
    let _row = row(
        24,
        "one key at two gateways: one submission; other content is refused everywhere",
    );
    let fixture = Fixture::new();
    let gateways = [fixture.gateway("g1"), fixture.gateway("g2")];
    let _host = fixture.judgehost("j1");
    let mut taken = Vec::new();
    for round in 0..12 {
        let key = random();
        let same = Program::right(&format!("round {round}"));
        let other = Program::wrong(&format!("round {round}"));
        // Submit to both concurrently, sometimes the same program and sometimes different ones.
        let programs = match round % 2 {
            0 => [&same, &same],
            _ => [&same, &other],
        };
        let replies = std::thread::scope(|scope| {
            let submit = |at: usize| {
                let gateway = gateways[at].url();
                let key = &key;
                let program = programs[at];
                scope.spawn(move || client::submit(gateway, program, Some(key)).unwrap())
            };
            [submit(0), submit(1)].map(|thread| thread.join().unwrap())
        });
        let statuses = [0, 1].map(|at: usize| replies[at].status);
        let winner = match (round % 2, statuses) {
            (0, [202, 202]) => {
                assert_eq!(replies[0].id(), replies[1].id(), "one key, two submissions");
                0
            }
            (1, [202, 409]) => 0,
            (1, [409, 202]) => 1,
            _ => panic!("{replies:?}"),
        };
        let id = replies[winner].id();
        for gateway in &gateways {
            let again = client::submit(gateway.url(), programs[winner], Some(&key)).unwrap();
            assert_eq!((again.status, again.id()), (202, id.clone()));
            let third = Program::right(&format!("another one than in round {round}"));
            let refused = client::submit(gateway.url(), &third, Some(&key)).unwrap();
            assert_eq!(refused.status, 409, "{refused:?}");
            assert_eq!(refused.json()["code"], "idempotency_conflict");
        }
        taken.push(client::Acknowledged {
            id,
            verdict: programs[winner].verdict,
            refused: 0,
        });
    }
    let all = fixture.all_agree(&gateways.each_ref(), &taken);
    assert_eq!(all.submissions.len(), taken.len());
    // The jobs of the losing submissions were judged too. Their verdicts are not needed and must
    // not circulate forever.
    let wire = fixture.wire();
    within("the journal is empty", WAIT_TIMEOUT, || {
        wire.ready(&fixture.topology.journal_queue()) == Some(0)
    });
    std::thread::sleep(Duration::from_secs(7));
    for gateway in &gateways {
        assert_eq!(gateway.metric("gavel_journal_repaired_total"), 0.0);
    }
}

#[test]
fn slow_gateway_reports_its_lag_and_catches_up() {
    let _row = row(
        26,
        "a slow gateway lags alone: nothing grows in the broker, /readyz says it, then it catches up",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    fixture.directory.lock().remove("g2");
    let load = Load::start(&fixture.directory, Duration::from_millis(20));
    load.take(5);
    second.signal(Signal::STOP);
    let frozen = std::time::Instant::now();
    let mut max = 0;
    while frozen.elapsed() < Duration::from_secs(12) {
        load.take(20);
        max = max.max(waiting_in_the_broker(&fixture));
    }
    assert!(first.is_ready(), "the other one does not wait for it");
    let behind = system(&first)["store"]["lastSeq"].as_u64().unwrap();
    // A request that arrives before the gateway has caught up gets a 503.
    let asked = {
        let url = second.url().to_owned();
        std::thread::spawn(move || client::get(&url, "/readyz").unwrap())
    };
    std::thread::sleep(Duration::from_millis(300));
    second.signal(Signal::CONT);
    let response = asked.join().unwrap();
    assert_eq!(response.status, 503, "{response:?}");
    second.becomes_ready(WAIT_TIMEOUT);
    let submitted = load.stop();
    fixture.nothing_lost(&[&first, &second], &submitted);
    assert!(system(&second)["store"]["lastSeq"].as_u64().unwrap() >= behind);
    eprintln!("at most {max} messages waited in the broker meanwhile");
    // One member may hold 256 unacknowledged messages of the journal and 1000 of the live exchange.
    assert!(max < 1500, "{max} messages waited");
    let lag = get(&second, "/metrics");
    assert!(
        lag.text.contains("gavel_replica_lag_seconds"),
        "no lag metric"
    );
}

/// Counts the ready and unacknowledged messages in all of this fixture's queues except the stream.
fn waiting_in_the_broker(fixture: &Fixture) -> u64 {
    let listed = fixture.broker.ctl(
        1,
        &[
            "list_queues",
            "--quiet",
            "--no-table-headers",
            "name",
            "messages",
        ],
    );
    let own = listed
        .lines()
        .filter(|line| line.starts_with(fixture.topology.prefix()));
    let of = |line: &str| {
        let (name, messages) = line.split_once('\t').unwrap();
        (name != fixture.topology.event_stream()).then(|| messages.trim().parse::<u64>().unwrap())
    };
    own.filter_map(of).sum()
}
