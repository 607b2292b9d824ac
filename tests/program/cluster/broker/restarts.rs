//! A single-node broker that stops and restarts.

use std::time::{Duration, Instant};

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};

#[test]
fn a_broker_that_restarts_loses_nothing() {
    let _row = row(
        6,
        "a single broker stopped, then killed, and started again: all come back",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    fixture.broker.run("settle", &[]);
    let load = Load::start(&fixture.directory, Duration::from_millis(100));
    for end in ["halt", "kill"] {
        load.take(10);
        fixture.broker.run(end, &["1"]);
        fixture.broker.run("resume", &["1"]);
    }
    load.take(10);
    fixture.nothing_lost(&[&first, &second], &load.stop());
}

/// A load balancer only sends requests to gateways that are ready.
#[test]
fn gateways_are_ready_to_be_read_while_the_broker_is_away() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let taken = fixture.submit(&Program::right("before"));
    let path = format!("/api/v1/submissions/{}", taken.id);
    fixture.broker.run("halt", &["1"]);
    let away = Instant::now();
    let mut refused = false;
    while away.elapsed() < Duration::from_secs(10) {
        assert!(gateway.is_ready(), "after {:?}", away.elapsed());
        assert_eq!(client::get(gateway.url(), &path).unwrap().status, 200);
        let reply = client::submit(gateway.url(), &Program::right("late"), None).unwrap();
        refused |= reply.status == 503;
        std::thread::sleep(Duration::from_millis(200));
    }
    assert!(refused, "nobody takes submissions without a broker");
    fixture.broker.run("resume", &["1"]);
    let _host = fixture.judgehost("j1");
    let after = fixture.submit(&Program::right("after"));
    fixture.all_agree(&[&gateway], &[taken, after]);
    gateway.becomes_ready(WAIT_TIMEOUT);
}
