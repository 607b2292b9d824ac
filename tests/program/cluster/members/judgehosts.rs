//! Judgehosts that die or freeze, including at the worst possible moment.

use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::looks::{duplicates, judged_by, running};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::waiting::within;

#[test]
fn jobs_of_a_killed_judgehost_are_judged_elsewhere() {
    let _row = row(8, "kill -9 of a judgehost: judged elsewhere, one verdict");
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let mut victim = fixture.judgehost("j1");
    let asleep = |mark: &str| fixture.submit(&Program::asleep(mark, 8.0));
    let held = [asleep("one"), asleep("two")];
    within("the victim works on both", WAIT_TIMEOUT, || {
        running(&first, "j1") == 2
    });
    // Freeze the victim, so that its jobs cannot finish while the replacement starts.
    victim.signal(Signal::STOP);
    let heir = fixture.judgehost("j2");
    victim.kill();
    let killed = Instant::now();
    within("the heir has both", WAIT_TIMEOUT, || {
        running(&first, "j2") == 2
    });
    let after = killed.elapsed();
    eprintln!("judged elsewhere after {after:?}");
    // A host reports its status every two seconds. Waiting for heartbeats would take twenty.
    assert!(after < Duration::from_secs(12), "{after:?}");
    let all = fixture.all_agree(&[&first, &second], &held);
    for one in &held {
        assert_eq!(judged_by(&first, &one.id), "j2");
        let verdicts = all.events[&one.id].iter();
        assert_eq!(verdicts.filter(|(_, kind)| kind == "verdict").count(), 1);
    }
    assert_eq!(duplicates(&first) + duplicates(&second), 0.0);
    assert_eq!(heir.metric("gavel_verdicts_republished_total"), 0.0);
}

#[test]
fn late_verdict_of_a_frozen_judgehost_is_ignored() {
    let _row = row(
        9,
        "a judgehost that froze and wakes as a zombie: its verdict is a counted duplicate",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let zombie = fixture.judgehost("j1");
    let held = fixture.submit(&Program::asleep("undead", 6.0));
    within("it works", WAIT_TIMEOUT, || running(&first, "j1") == 1);
    zombie.signal(Signal::STOP);
    let _heir = fixture.judgehost("j2");
    // The broker drops the host after two to three heartbeat intervals of ten seconds.
    assert_eq!(verdict(&first, &held.id, WAIT_TIMEOUT), "AC");
    assert_eq!(judged_by(&first, &held.id), "j2");
    zombie.signal(Signal::CONT);
    for gateway in [&first, &second] {
        within("the second verdict is counted", WAIT_TIMEOUT, || {
            duplicates(gateway) >= 1.0
        });
    }
    fixture.all_agree(&[&first, &second], std::slice::from_ref(&held));
    assert_eq!(judged_by(&second, &held.id), "j2");
    zombie.becomes_ready(WAIT_TIMEOUT);
    let next = fixture.submit(&Program::right("and after"));
    fixture.all_agree(&[&first, &second], &[held, next]);
}

#[test]
fn a_verdict_whose_job_was_not_acknowledged_counts_once() {
    let _row = row(
        10,
        "a judgehost dies between confirm and ack: exactly one verdict",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let mut taken = Vec::new();
    // Crash before and after the judgehost records that its verdict is published.
    for (point, republished) in [("verdict-confirmed", 1.0), ("verdict-noted", 0.0)] {
        let before = [&first, &second].map(duplicates);
        let start = fixture.member("judgehost", "j1");
        let default = start.clone();
        let mut host = fixture.start(
            start
                .set("debug.faults=true")
                .set(&format!("debug.die_at={point}")),
        );
        host.ready();
        let one = fixture.submit(&Program::right(point));
        let status = host.wait(WAIT_TIMEOUT);
        assert_eq!(
            std::os::unix::process::ExitStatusExt::signal(&status),
            Some(9),
            "{status}"
        );
        // The verdict was confirmed, so every gateway already has it.
        assert_eq!(verdict(&first, &one.id, WAIT_TIMEOUT), "AC");
        let queue = fixture.topology.job_queue("container", "normal");
        let wire = fixture.wire();
        within("its job is back", WAIT_TIMEOUT, || {
            wire.ready(&queue) == Some(1)
        });
        host.start = default;
        host.start_again();
        for (gateway, before) in [&first, &second].into_iter().zip(before) {
            within("the second verdict is counted", WAIT_TIMEOUT, || {
                duplicates(gateway) > before
            });
        }
        within("its job was pulled and is done", WAIT_TIMEOUT, || {
            wire.ready(&queue) == Some(0) && running(&first, "j1") == 0
        });
        within(
            "the first verdict was published again",
            WAIT_TIMEOUT,
            || host.metric("gavel_verdicts_republished_total") == republished,
        );
        taken.push(one);
    }
    let all = fixture.all_agree(&[&first, &second], &taken);
    for one in &taken {
        let verdicts = all.events[&one.id].iter();
        assert_eq!(verdicts.filter(|(_, kind)| kind == "verdict").count(), 1);
    }
}
