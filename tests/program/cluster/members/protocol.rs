//! Members with another protocol number. Announcements and a leader queue stand in for them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use super::agreement::compare_equal;
use super::looks::system;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

const NAMED: &str = "gateway old runs Gavel 0.5.0 with protocol 1";

/// Runs `test` while a gateway without a protocol number announces itself.
fn beside_foreign_member(fixture: &Fixture, test: impl FnOnce()) {
    let wire = fixture.wire();
    let exchange = fixture.topology.live_progress_exchange();
    let member = json!({"role": "gateway", "name": "old", "version": "0.5.0"}).to_string();
    let is_done = AtomicBool::new(false);
    let ended = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let kind = BasicProperties::default().with_type("member.announced.v1".into());
                wire.publish(&exchange, "host.gateway.old", kind, member.as_bytes());
                std::thread::sleep(Duration::from_millis(500));
            }
        });
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(test));
        is_done.store(true, Ordering::Relaxed);
        ended
    });
    ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}

/// Replaces the leader queue with that of another protocol.
fn set_protocol_of_broker(fixture: &Fixture, protocol: u32) {
    let mut arguments = FieldTable::default();
    for (name, value) in [
        ("x-queue-type", AMQPValue::LongString("quorum".into())),
        ("x-delivery-limit", AMQPValue::LongLongInt(1_000_000)),
        ("x-single-active-consumer", AMQPValue::Boolean(true)),
        ("x-max-length", AMQPValue::LongLongInt(protocol.into())),
        ("x-overflow", AMQPValue::LongString("drop-head".into())),
        ("x-message-ttl", AMQPValue::LongLongInt(2000)),
    ] {
        arguments.insert(name.into(), value);
    }
    let wire = fixture.wire();
    wire.delete_queue(&fixture.topology.leader_queue());
    wire.declare(&fixture.topology.leader_queue(), arguments);
}

#[test]
fn a_running_member_with_another_protocol_ends_those_that_start_and_no_other() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let host = fixture.judgehost("j1");
    for member in [&gateway, &host] {
        member.logs("no member has another protocol", WAIT_TIMEOUT);
    }
    beside_foreign_member(&fixture, || {
        within("the status names it", WAIT_TIMEOUT, || {
            let warnings = system(&gateway)["cluster"]["warnings"].to_string();
            warnings.contains(NAMED)
        });
        for role in ["gateway", "judgehost"] {
            let log = fixture
                .member(role, &format!("new-{role}"))
                .expect_failure();
            assert!(log.contains(NAMED), "{log}");
        }
        let taken = fixture.submit(&Program::right("beside"));
        fixture.all_agree(&[&gateway], &[taken]);
    });
}

#[test]
fn the_protocol_of_the_broker_rises_once_its_members_are_silent_and_never_falls() {
    let fixture = Fixture::new();
    assert!(fixture.gateway("g1").terminate(WAIT_TIMEOUT).success());
    set_protocol_of_broker(&fixture, 1);
    beside_foreign_member(&fixture, || {
        let start = fixture.member("gateway", "g2");
        let log = start.expect_failure();
        assert!(log.contains(NAMED), "{log}");
        assert!(!start.data.join("store").exists());
    });
    let mut gateway = fixture.gateway("g1");
    gateway.logs("raised the cluster's protocol number", WAIT_TIMEOUT);
    gateway.logs("this gateway now leads", WAIT_TIMEOUT);
    assert!(gateway.terminate(WAIT_TIMEOUT).success());

    set_protocol_of_broker(&fixture, cluster::protocol::PROTOCOL + 1);
    let log = gateway.start.expect_failure();
    assert!(log.contains("created by another version"), "{log}");
}

#[test]
fn members_with_equal_protocols_restart_one_at_a_time_without_a_loss() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|name| fixture.gateway(name));
    let mut host = fixture.judgehost("j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(300));
    for member in [&mut first, &mut host, &mut last] {
        load.take(3);
        assert!(member.terminate(WAIT_TIMEOUT).success());
        load.take(3);
        member.start_again();
        member.ready();
    }
    fixture.nothing_lost(&[&first, &last], &load.stop());
    compare_equal(&first, 2);
}
