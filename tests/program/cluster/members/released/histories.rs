//! A rolling upgrade from 0.3.0, the last version that does not compare gateways.

use std::time::Duration;

use super::super::agreement::compare_equal;
use super::super::layouts::without_cluster;
use super::super::staleness::{create, name};
use super::upgrade;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};

fn older(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    let mut start = fixture.member(role, name);
    if role == "serve" {
        start.arguments = without_cluster(&start.arguments);
    }
    let program = std::env::var_os("GAVEL_TEST_0_3_0");
    start.program = program
        .expect("GAVEL_TEST_0_3_0 is what deploy/released 83e43fd prints")
        .into();
    let member = fixture.start(start.set(&format!(
        "languages.only={}",
        crate::common::languages::DEFAULT
    )));
    member.ready();
    member
}

#[test]
fn an_upgrade_under_load_loses_nothing_and_needs_no_snapshot() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|it| older(&fixture, "gateway", it));
    let mut host = older(&fixture, "judgehost", "j1");
    let load = Load::start(&fixture.directory, Duration::from_millis(300));
    create(&first, "before");
    load.take(10);
    upgrade(&mut first);
    create(&last, "mixed");
    load.take(20);
    assert!(!first.log().contains("a history has started"));
    upgrade(&mut last);
    compare_equal(&first, 2);
    load.take(10);
    upgrade(&mut host);
    let fresh = fixture.gateway("g3");
    compare_equal(&first, 3);
    fixture.nothing_lost(&[&first, &last, &fresh], &load.stop());
    for gateway in [&first, &last, &fresh] {
        assert_eq!(
            [name(gateway, "before"), name(gateway, "mixed")],
            ["Old"; 2]
        );
        assert!(!gateway.log().contains("snapshot"));
    }
}

#[test]
fn gateways_that_differed_before_are_merged_and_survive_a_lost_stream_meanwhile() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|it| older(&fixture, "gateway", it));
    let _host = older(&fixture, "judgehost", "j1");
    let mut taken = vec![fixture.submit(&Program::right("shared"))];
    upgrade(&mut first);
    fixture.wire().delete_queue(&fixture.topology.events());
    first.logs("has the cluster's history again", WAIT_TIMEOUT);
    first.kill();
    last.kill();
    let alone = older(&fixture, "serve", "g2");
    taken.push(fixture.submit(&Program::wrong("alone")));
    verdict(&alone, &taken[1].id, WAIT_TIMEOUT);
    drop(alone);
    last.start.program.clone_from(&first.start.program);
    for gateway in [&mut first, &mut last] {
        gateway.may_differ = true;
        gateway.start_again();
        gateway.ready();
    }
    first.logs("this gateway differs", WAIT_TIMEOUT);
    first.ready();
    compare_equal(&last, 2);
    fixture.all_agree(&[&first, &last], &taken);
}
