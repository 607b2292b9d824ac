//! A gateway's connections to the broker fall silent, but stay open.

use std::time::Duration;

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::relay::Relay;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

fn relayed(fixture: &Fixture, mut start: Start) -> (Member, Relay) {
    let relay = Relay::before(&mut start);
    let gateway = fixture.start(start);
    gateway.ready();
    (gateway, relay)
}

#[test]
fn the_breaker_closes_when_the_broker_confirms_again() {
    let fixture = Fixture::new();
    let start = fixture.member("gateway", "g1");
    let (gateway, relay) = relayed(&fixture, start.set("admission.breaker.open_seconds=600"));
    let submit = || client::submit(gateway.url(), &Program::right(&client::random()), None);
    assert_eq!(submit().unwrap().status, 202);

    relay.set_silent(true);
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| assert_eq!(submit().unwrap().status, 503));
        }
    });
    assert!(gateway.metric("gavel_breaker_changes_total") >= 1.0);

    relay.set_silent(false);
    fixture.submit(&Program::right("afterwards"));
    within("the breaker is closed", WAIT_TIMEOUT, || {
        let system = client::get(gateway.url(), "/api/v1/system").unwrap().json();
        system["admission"]["breakers"][0][1] == "closed"
    });
}

#[test]
fn an_idle_gateway_that_was_unplugged_fails_its_first_probe() {
    let fixture = Fixture::new();
    let connected = fixture.gateway("g1");
    let (unplugged, relay) = relayed(&fixture, fixture.member("gateway", "g2"));
    relay.set_silent(true);
    let id = client::submit(connected.url(), &Program::right("unseen"), None)
        .unwrap()
        .id();
    // A gateway may be five seconds behind. Any request meanwhile would reveal the fault to it.
    std::thread::sleep(Duration::from_secs(6));
    assert!(!unplugged.is_ready());

    relay.set_silent(false);
    unplugged.ready();
    within("it has the submission", WAIT_TIMEOUT, || {
        let path = format!("/api/v1/submissions/{id}");
        client::get(unplugged.url(), &path).unwrap().status == 200
    });
}
