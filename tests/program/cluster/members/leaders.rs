//! Leader election: another gateway takes over when the leader fails.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::json;

use super::looks::system;
use crate::cluster::fixture::client::{self, Acknowledged, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::disk::Disk;
use crate::common::http::{get, post};
use crate::common::waiting::within;

pub(super) fn leads(gateway: &Member) -> bool {
    system(gateway)["cluster"]["leads"] == true
}

/// Waits until one of the given gateways is the leader, and returns its index.
fn leader(gateways: &[Member], of: &[usize]) -> usize {
    let mut found = None;
    within("somebody leads", WAIT_TIMEOUT, || {
        found = of.iter().copied().find(|at| leads(&gateways[*at]));
        found.is_some()
    });
    found.unwrap()
}

/// Submits a program and removes its job from the queue. Only the leader republishes such a job.
fn lost_job(fixture: &Fixture, at: &Member, mark: &str) -> Acknowledged {
    let program = Program::right(mark);
    let reply = client::submit(at.url(), &program, None).unwrap();
    let queue = fixture.topology.job_queue("container", "normal");
    let wire = fixture.wire();
    within("its job waits", WAIT_TIMEOUT, || {
        wire.take(&queue).is_some()
    });
    Acknowledged {
        id: reply.id(),
        verdict: program.verdict,
        refused: 0,
    }
}

#[test]
fn another_gateway_leads_when_the_leader_dies_or_freezes() {
    let _row = row(
        27,
        "the leader dies, then one freezes: another leads, lost jobs are still handed out again",
    );
    let fixture = Fixture::new();
    let mut gateways: Vec<Member> = ["g1", "g2", "g3"]
        .map(|name| {
            let start = fixture.member("gateway", name);
            let gateway = fixture.start(start.set("debug.faults=true").set("debug.sweep_after=2s"));
            gateway.ready();
            gateway
        })
        .into();
    let mut taken = Vec::new();

    let dead = leader(&gateways, &[0, 1, 2]);
    let mut left: Vec<usize> = (0..3).filter(|at| *at != dead).collect();
    taken.push(lost_job(
        &fixture,
        &gateways[left[0]],
        "lost under the first",
    ));
    gateways[dead].kill();
    let began = Instant::now();
    let frozen = leader(&gateways, &left);
    let after = began.elapsed();
    eprintln!("the next one leads {after:?} after the death of the first");
    // Waiting for heartbeats would take ten seconds.
    assert!(after < Duration::from_secs(8), "{after:?}");

    left.retain(|at| *at != frozen);
    let last = left[0];
    taken.push(lost_job(&fixture, &gateways[last], "lost under the second"));
    gateways[frozen].signal(Signal::STOP);
    let began = Instant::now();
    within("the last one leads", WAIT_TIMEOUT, || {
        leads(&gateways[last])
    });
    let after = began.elapsed();
    eprintln!("the next one leads {after:?} after the freeze of the second");
    assert!(after < Duration::from_secs(20), "{after:?}");

    // A judgehost starts only now and gets the jobs from the current leader.
    let _host = fixture.judgehost("j1");
    fixture.all_agree(&[&gateways[last]], &taken);
    assert!(gateways[last].metric("gavel_jobs_resent_total") >= 2.0);
    gateways[frozen].signal(Signal::CONT);
    within("the zombie does not lead", Duration::from_secs(5), || {
        !leads(&gateways[frozen])
    });
    assert!(leads(&gateways[last]));
    gateways[frozen].becomes_ready(WAIT_TIMEOUT);
    gateways[dead].start_again();
    gateways[dead].ready();
    taken.push(fixture.submit(&Program::right("after all")));
    let all: Vec<&Member> = gateways.iter().collect();
    fixture.all_agree(&all, &taken);
}

#[test]
fn a_lost_backlog_is_queued_again_at_once_behind_newer_jobs() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let wire = fixture.wire();
    let queue = fixture.topology.job_queue("container", "normal");
    let lost = Vec::from_iter((0..12).map(|it| lost_job(&fixture, &gateway, &it.to_string())));
    let slow = |it: u32| fixture.submit(&Program::asleep(&it.to_string(), 18.0));
    let newer = Vec::from_iter((0..6).map(slow));
    let start = fixture.member("judgehost", "j1");
    let host = fixture.start(start.set("pools.container.max_concurrent=1"));
    host.ready();
    within("all are queued", Duration::from_secs(15), || {
        gateway.metric("gavel_jobs_resent_total") == 12.0 && wire.ready(&queue) > Some(12)
    });
    for one in newer {
        let path = format!("/api/v1/submissions/{}/cancel", one.id);
        assert_eq!(post(gateway.url(), &path, &json!({}), &[]).status, 200);
    }
    fixture.all_agree(&[&gateway], &lost);
    assert_eq!(gateway.metric("gavel_jobs_resent_total"), 12.0);
}

#[test]
fn a_leader_with_a_full_disk_resigns_and_says_why() {
    let fixture = Fixture::new();
    let disk = Disk::new(256);
    let mut start = fixture.member("gateway", "g1");
    start.data = disk.path().join("data");
    let full = fixture.start(start);
    within("it leads", WAIT_TIMEOUT, || leads(&full));
    let other = fixture.gateway("g2");
    let submit = || {
        disk.fill(0);
        let program = Program::right(&client::random().repeat(2000));
        client::submit(other.url(), &program, None);
    };
    within("the other one leads", WAIT_TIMEOUT, || {
        submit();
        leads(&other)
    });
    within("the cause is named", WAIT_TIMEOUT, || {
        submit();
        let warnings = system(&other)["cluster"]["warnings"].to_string();
        [get(full.url(), "/readyz").text, warnings]
            .iter()
            .all(|it| it.contains("disk is full"))
    });
    std::fs::remove_file(disk.filler()).unwrap();
    full.ready();
    assert_eq!(full.metric("gavel_journal_repaired_total"), 0.0);
}
