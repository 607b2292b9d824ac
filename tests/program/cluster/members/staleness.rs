//! A gateway gives no outdated answer when it is cut off, or when the stream has lost commits.

use serde_json::{Value, json};

use super::looks::system;
use super::records::digest;
use super::socket::Socket;
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::relay::Relay;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{ask, get};
use crate::common::waiting::within;

pub(super) fn create(at: &Member, id: &str) {
    let body =
        json!({"id": id, "name": "Old", "startTime": "2047-01-09T09:00:00Z", "duration": "5h"});
    let response = ask(at.url(), "POST /api/v1/contests", &[], &body);
    assert_eq!(response.status, 201, "{response:?}");
}

pub(super) fn edit(at: &Member, id: &str, body: &Value) {
    let response = ask(at.url(), &format!("PATCH /api/v1/contests/{id}"), &[], body);
    assert_eq!(response.status, 200, "{response:?}");
}

/// Returns the name of a contest, or the code of the error.
pub(super) fn name(at: &Member, id: &str) -> Value {
    let response = get(at.url(), &format!("/api/v1/contests/{id}"));
    response.json()[if response.status == 200 {
        "name"
    } else {
        "code"
    }]
    .clone()
}

pub(super) fn relayed(fixture: &Fixture, mut start: Start) -> (Member, Relay) {
    let relay = Relay::before(&mut start);
    let member = fixture.start(start);
    member.ready();
    (member, relay)
}

fn becomes_unready(gateway: &Member, reason: &str) {
    within(reason, WAIT_TIMEOUT, || {
        let response = get(gateway.url(), "/readyz");
        response.status == 503 && response.text.contains(reason)
    });
}

#[test]
fn without_the_broker_only_an_up_to_date_gateway_serves_reads() {
    let fixture = Fixture::new();
    let (first, first_relay) = relayed(&fixture, fixture.member("gateway", "g1"));
    let (second, second_relay) = relayed(&fixture, fixture.member("gateway", "g2"));
    let start = fixture
        .member("gateway", "g3")
        .set("cluster.stale_reads=true");
    let (mut lenient, lenient_relay) = relayed(&fixture, start);
    within("the first gateway can ask its peers", WAIT_TIMEOUT, || {
        let members = system(&first)["cluster"]["members"].take();
        (0..3).all(|at| members[at]["url"].is_string())
    });
    create(&first, "cup");
    assert_eq!([name(&second, "cup"), name(&lenient, "cup")], ["Old"; 2]);
    let socket = Socket::connect(second.url());

    second_relay.cut();
    lenient_relay.cut();
    edit(&first, "cup", &json!({"name": "New"}));
    assert_eq!(name(&second, "cup"), "broker_unavailable");
    becomes_unready(&second, "g1 still reaches it");
    let (_, code, reason) = socket.end();
    assert!(code == 1012 && reason.contains("behind"), "{code} {reason}");
    assert_eq!(name(&lenient, "cup"), "Old");
    assert!(lenient.is_ready());

    first_relay.cut();
    becomes_unready(&second, "g1 is ahead");
    assert_eq!(name(&first, "cup"), "New");
    assert!(first.is_ready());
    lenient.kill();
    becomes_unready(&first, "g3 does not answer");

    second_relay.restore();
    second.ready();
    assert_eq!(name(&second, "cup"), "New");
}

#[test]
fn a_lost_commit_is_restored_or_else_undone_whole_and_reported() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    create(&first, "kept");
    create(&first, "rival");
    assert_eq!(name(&second, "rival"), "Old");
    second.kill();
    for id in ["kept", "rival"] {
        edit(
            &first,
            id,
            &json!({"name": "First", "teams": [{"id": "t", "name": "T"}]}),
        );
    }
    first.kill();
    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());

    second.start = second
        .start
        .clone()
        .set("cluster.accept_missing_history=true");
    second.start_again();
    second.ready();
    edit(&second, "rival", &json!({"name": "Second"}));
    first.start_again();
    first.ready();
    let third = fixture.gateway("g3");
    for gateway in [&first, &second, &third] {
        for (id, name, teams) in [("kept", "First", 1), ("rival", "Second", 0)] {
            let contest = get(gateway.url(), &format!("/api/v1/contests/{id}")).json();
            assert_eq!(contest["name"], name, "{}", gateway.start.name);
            assert_eq!(contest["teams"].as_array().unwrap().len(), teams);
        }
        within("the records agree", WAIT_TIMEOUT, || {
            digest(gateway) == digest(&first)
        });
    }
    assert_eq!(first.metric("gavel_commits_undone_total"), 1.0);
    assert!(first.log().contains("a change was undone"));
    within("the status names the report", WAIT_TIMEOUT, || {
        system(&second)["cluster"]["warnings"]
            .to_string()
            .contains("not-handed-over.txt")
    });
}

#[test]
fn a_stopped_gateway_blocks_no_reads_until_it_starts_again() {
    let fixture = Fixture::new();
    let (first, relay) = relayed(&fixture, fixture.member("gateway", "g1"));
    let mut second = fixture.gateway("g2");
    create(&second, "cup");
    assert!(second.terminate(WAIT_TIMEOUT).success());
    assert_eq!(name(&first, "cup"), "Old");
    relay.cut();
    assert_eq!(name(&first, "cup"), "Old");
    assert!(first.is_ready());

    // It has another port now, so the first gateway cannot find it by asking.
    second.start_again();
    second.ready();
    edit(&second, "cup", &json!({"name": "New"}));
    assert_eq!(name(&first, "cup"), "broker_unavailable");
}
