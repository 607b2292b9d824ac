//! Gateways find out that they differ, and join while others are busy.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::looks::system;
use super::staleness::{create, name, relayed};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::Client;
use crate::common::people::gavel;
use crate::common::waiting::within;

/// Waits until `count` gateways have agreed with the others since the call.
pub(super) fn compare_equal(gateway: &Member, count: usize) {
    let since = supervision::clock::wall_now().0;
    within("the gateways agree", WAIT_TIMEOUT, || {
        let members = system(gateway)["cluster"]["members"].take();
        let times = members
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["status"]["agreement"]["agreedAt"].as_i64());
        times.filter(|it| *it > Some(since)).count() == count
    });
}

#[test]
fn a_gateway_that_misses_a_commit_under_load_is_found_and_heals() {
    let fixture = Fixture::new();
    // It leads, and is the older process, so only the missed message speaks against it.
    let (mut first, relay) = relayed(&fixture, fixture.member("gateway", "g1"));
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(200));
    compare_equal(&second, 2);
    first.may_differ = true;
    relay.garble_next_commit();
    create(&second, "missed");
    let began = Instant::now();
    first.logs("this gateway differs", Duration::from_secs(30));
    eprintln!("found after {:?}", began.elapsed());
    load.take(10);
    first.ready();
    assert_eq!(name(&first, "missed"), "Old");
    compare_equal(&second, 2);
    fixture.nothing_lost(&[&first, &second], &load.stop());
    assert_eq!(first.metric("gavel_gateway_differences_total"), 1.0);
    assert_eq!(first.metric("gavel_stores_set_aside"), 0.0);
    let status = gavel(&format!("cluster status --url {}", first.url()))
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&status.stdout).contains("last agreed at 2"),
        "{status:?}"
    );
}

#[test]
fn a_gateway_joins_while_reads_leave_no_pause_in_the_stream() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let has_joined = AtomicBool::new(false);
    let began = Instant::now();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let client = Client::new(first.url());
            while !has_joined.load(Ordering::Relaxed) && began.elapsed() < WAIT_TIMEOUT {
                client.get("/readyz");
                std::thread::sleep(Duration::from_millis(12));
            }
        });
        let second = fixture.gateway("g2");
        has_joined.store(true, Ordering::Relaxed);
        assert!(!second.log().contains("the stream has gone silent"));
    });
}
