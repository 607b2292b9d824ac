//! Gateways that have moved their sources to an object store.

use super::streams::{keep_little, submit_long};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::get;
use crate::common::seaweed::{Seaweed, local_artifacts};
use crate::common::waiting::within;

fn gateway(fixture: &Fixture, s3: &Seaweed, name: &str) -> Member {
    let mut start = fixture.member("gateway", name);
    start.env.extend(s3.env());
    let gateway = fixture.start(start);
    gateway.ready();
    gateway
}

fn wait_for_eviction(gateway: &Member) {
    let is_empty = || local_artifacts(&gateway.start.data) == 0;
    within("all files are moved", WAIT_TIMEOUT, is_empty);
}

fn assert_has_source(gateway: &Member, id: &str) {
    let response = get(gateway.url(), &format!("/api/v1/submissions/{id}/source"));
    assert_eq!(
        response.text.matches("padding").count(),
        700,
        "{response:?}"
    );
}

#[test]
fn a_repair_republishes_evicted_sources_and_an_outage_stops_no_judging() {
    let (fixture, mut s3) = (Fixture::new(), Seaweed::start());
    let (mut first, _host) = (gateway(&fixture, &s3, "g1"), fixture.judgehost("j1"));
    let taken = submit_long(&fixture, "early", 3);
    fixture.all_agree(&[&first], &taken);
    wait_for_eviction(&first);
    first.kill();
    fixture.wire().delete_queue(&fixture.topology.events());
    first.start_again();
    first.logs("the stream has everything again", WAIT_TIMEOUT);
    let second = fixture.gateway("g2");
    for one in &taken {
        assert_eq!(verdict(&second, &one.id, WAIT_TIMEOUT), "AC");
        assert_has_source(&second, &one.id);
    }

    // This source is large enough to travel in a message of its own.
    let large = Program::right(&"x".repeat(40_000));
    verdict(&first, &fixture.submit(&large).id, WAIT_TIMEOUT);
    wait_for_eviction(&first);
    s3.kill();
    assert_eq!(
        verdict(&first, &fixture.submit(&large).id, WAIT_TIMEOUT),
        "AC"
    );
    let path = format!("/api/v1/submissions/{}/source", taken[0].id);
    get(first.url(), &path).refused(503, "object_store_unavailable");
}

#[test]
fn a_snapshot_includes_evicted_sources_and_each_gateway_has_its_own_objects() {
    let (fixture, s3) = (Fixture::new(), Seaweed::start());
    let policy = keep_little(&fixture);
    let (first, _host) = (gateway(&fixture, &s3, "g1"), fixture.judgehost("j1"));
    let taken = submit_long(&fixture, "early", 30);
    fixture.all_agree(&[&first], &taken);
    wait_for_eviction(&first);
    let second = gateway(&fixture, &s3, "g2");
    fixture.all_agree(&[&first, &second], &taken);
    assert!(second.log().contains("a peer's snapshot"));
    wait_for_eviction(&second);
    taken
        .iter()
        .for_each(|it| assert_has_source(&second, &it.id));
    assert_eq!(s3.keys("site").len(), 2 * taken.len());
    fixture.broker.ctl(1, &["clear_policy", &policy]);
}
