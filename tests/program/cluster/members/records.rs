//! Records that several gateways write concurrently converge, whatever happens to the stream.

use lapin::BasicProperties;
use rustix::process::Signal;
use serde_json::{Value, json};

use super::looks::system;
use super::streams::{keep_little, start_gateway, submit_long, without_history};
use super::uploads::{upload, versions};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::delete;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// The digest of no records.
const NONE: &str = "0000000000000000";
/// The number of records that two gateways have in common when one hands over the others.
const SHARED: u64 = 60;

pub(super) fn digest(gateway: &Member) -> Value {
    system(gateway)["store"]["records"].clone()
}

/// Makes all gateways upload and delete versions of one problem concurrently. Each leaves three
/// versions of its own, and they share one more.
pub(super) fn write_concurrently(fixture: &Fixture, gateways: &[&Member], problem: &str) {
    std::thread::scope(|scope| {
        for gateway in gateways {
            scope.spawn(move || {
                for round in 0..4 {
                    let own = format!("{}-{round}", gateway.start.name);
                    let hash = upload(fixture, gateway, problem, &own);
                    upload(fixture, gateway, problem, "shared");
                    if round == 1 {
                        let path = format!("/api/v1/problems/{problem}/versions/{hash}");
                        assert_eq!(delete(gateway.url(), &path).status, 204);
                    }
                }
            });
        }
    });
}

/// Waits until all gateways have the same records and `many` versions of the problem, in the same
/// order.
pub(super) fn agree(gateways: &[&Member], problem: &str, many: usize) {
    within("all have the same records", WAIT_TIMEOUT, || {
        let state = |one: &Member| (digest(one), versions(one, problem));
        let first = state(gateways[0]);
        let listed = system(gateways[0]);
        let members = listed["cluster"]["members"].as_array().unwrap().iter();
        let is_asked = |it: &&Value| gateways.iter().any(|one| it["name"] == one.start.name);
        let mut inventories: Vec<_> = members
            .filter(is_asked)
            .map(|it| &it["inventory"])
            .collect();
        inventories.dedup();
        let is_whole = first.0 != NONE && first.1.len() == many && inventories.len() == 1;
        is_whole && gateways.iter().all(|one| state(one) == first)
    });
}

/// Publishes a record of a kind that only a later version knows. No gateway could recreate it from
/// its packages.
pub(super) fn of_the_future(fixture: &Fixture, routing_key: &str) {
    publish_record(fixture, routing_key, "future", routing_key, 1);
}

fn publish_record(fixture: &Fixture, routing_key: &str, kind: &str, key: &str, revision: u64) {
    let set = json!({"kind": kind, "key": key, "value": "1", "revision": revision});
    let kind = BasicProperties::default().with_type("record.set.v1".into());
    let exchange = fixture.topology.exchange();
    let body = set.to_string();
    fixture
        .wire()
        .publish(&exchange, routing_key, kind, body.as_bytes());
}

#[test]
fn records_survive_a_lost_stream() {
    panic_after_start("stream-repair");
    let _row = row(
        30,
        "gateways write records at once and the stream is deleted: all end with the same",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    // Judgehosts may publish under the first key.
    of_the_future(&fixture, "ev.judged");
    of_the_future(&fixture, "ev.record");
    first.logs("a record of an unknown kind is kept", WAIT_TIMEOUT);
    write_concurrently(&fixture, &[&first, &second], "before");
    agree(&[&first, &second], "before", 7);
    assert_eq!(first.metric("gavel_records_unknown_total"), 1.0);

    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());
    for gateway in [&first, &second] {
        gateway.logs("has the cluster's history again", WAIT_TIMEOUT);
        gateway.ready();
    }
    write_concurrently(&fixture, &[&first, &second], "after");
    agree(&[&first, &second], "after", 7);
    let all = versions(&first, "after");
    let alone = fixture.gateway("g3");
    agree(&[&alone, &first], "after", 7);
    drop((first, second));
    assert_eq!(versions(&alone, "after"), all);
    assert_eq!(versions(&alone, "before").len(), 7);
}

#[test]
fn records_outlive_the_retention_of_the_stream() {
    let _row = row(
        30,
        "retention took records: they come by a snapshot, or from a peer that is back",
    );
    let fixture = Fixture::new();
    // In the end, this gateway hands over more than the stream holds.
    let mut first = start_gateway(&fixture, "g1", "amqp.stream_size=100KiB");
    first.ready();
    let second = fixture.gateway("g2");
    publish_record(&fixture, "ev.record", "sign-in", "early", 1);
    write_concurrently(&fixture, &[&first, &second], "early");
    agree(&[&first, &second], "early", 7);
    submit_long(&fixture, "filling", 60);
    let third = fixture.gateway("g3");
    assert!(third.log().contains("a peer's snapshot was taken over"));
    agree(&[&third, &first], "early", 7);

    first.kill();
    drop((second, third));
    let lonely = without_history(&fixture, "g4");
    assert!(versions(&lonely, "early").is_empty());
    // Both gateways read these from the stream.
    for hour in 1..=SHARED {
        publish_record(
            &fixture,
            "ev.record",
            "sign-in",
            &hour.to_string(),
            hour * 3_600_000,
        );
    }
    first.start_again();
    first.ready();
    agree(&[&lonely, &first], "early", 7);
    let republished = first.metric("gavel_records_republished_total");
    assert!((1.0..SHARED as f64).contains(&republished), "{republished}");
}

/// The broker moves such a consumer past the dropped messages without telling it.
#[test]
fn a_gateway_that_retention_overtakes_while_it_is_connected_takes_a_snapshot() {
    let fixture = Fixture::new();
    let policy = keep_little(&fixture);
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let wire = fixture.wire();
    let exchange = fixture.topology.stream_repair_exchange();
    let kind = BasicProperties::default().with_type("record.set.v1".into());
    second.signal(Signal::STOP);
    // The broker sends 1,000 messages in advance. Each step fits into the stream.
    for step in 0..20 {
        let sets = (step * 100..(step + 1) * 100).map(|key| {
            let key = format!("{key}");
            let value = "x".repeat(150);
            let set = json!({"kind": "future", "key": key, "value": value, "revision": 1});
            set.to_string().into_bytes()
        });
        wire.flood(&exchange, &kind, sets);
        first.ready();
    }
    second.signal(Signal::CONT);
    second.logs("a peer's snapshot was taken over", WAIT_TIMEOUT);
    second.ready();
    assert_ne!(digest(&first), NONE);
    assert_eq!(digest(&second), digest(&first));
    assert_eq!(second.metric("gavel_gateway_differences_total"), 0.0);
    fixture.broker.ctl(1, &["clear_policy", &policy]);
}
