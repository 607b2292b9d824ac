//! Reading, at one gateway, a submission that another gateway has acknowledged.

use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::looks::get;
use super::socket::Socket;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};

#[test]
fn read_with_min_offset_sees_writes_of_another_gateway_or_must_wait() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    for round in 0..20 {
        let program = Program::right(&format!("round {round}"));
        let reply = client::submit(first.url(), &program, None).unwrap();
        let id = reply.id();
        let seq = reply.json()["seq"].as_u64().unwrap();
        let path = format!("/api/v1/submissions/{id}?min_offset={seq}");
        let read = get(&second, &path);
        assert_eq!(read.status, 200, "{read:?}");
        assert_eq!(read.json()["id"], id);
    }
    // Ask for an offset that the stream has not reached yet.
    let reply = client::submit(first.url(), &Program::right("last"), None).unwrap();
    let seq = reply.json()["seq"].as_u64().unwrap();
    let path = format!("/api/v1/submissions/{}?min_offset={}", reply.id(), seq + 1);
    let began = Instant::now();
    let read = get(&second, &path);
    assert_eq!(read.status, 503, "{read:?}");
    assert_eq!(read.json()["code"], "replica_behind");
    assert_eq!(read.retry_after.as_deref(), Some("1"));
    let waited = began.elapsed();
    assert!(waited >= Duration::from_secs(5), "{waited:?}");
    let asked = {
        let (url, path) = (second.url().to_owned(), path);
        std::thread::spawn(move || client::get(&url, &path).unwrap())
    };
    std::thread::sleep(Duration::from_secs(1));
    client::submit(first.url(), &Program::right("one more"), None).unwrap();
    assert_eq!(asked.join().unwrap().status, 200, "it waited for it");
    let strange = get(&second, "/api/v1/submissions/x?min_offset=-1");
    assert_eq!(strange.status, 400, "{strange:?}");
    // A gateway that resumes has to catch up first.
    second.signal(Signal::STOP);
    let reply = client::submit(first.url(), &Program::right("while it slept"), None).unwrap();
    let seq = reply.json()["seq"].as_u64().unwrap();
    let path = format!("/api/v1/submissions/{}?min_offset={seq}", reply.id());
    second.signal(Signal::CONT);
    assert_eq!(get(&second, &path).status, 200);
    second.becomes_ready(WAIT_TIMEOUT);
}

/// After a restore, a client's last sequence number may not exist any more.
#[test]
fn watcher_with_an_unknown_cursor_gets_its_verdict() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let taken = fixture.submit(&Program::right("watched"));
    let mut early = Socket::connect(gateway.url());
    early.follow(&[&taken.id], 1_000_000);
    let _host = fixture.judgehost("j1");
    early.until_verdicts(1);
    let mut late = Socket::connect(gateway.url());
    late.follow(&[&taken.id], 1_000_000);
    late.until_verdicts(1);
}
