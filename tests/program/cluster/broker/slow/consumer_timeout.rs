//! The broker's consumer timeout requeues deliveries that stay unacknowledged for too long.

use std::time::Duration;

use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, verdict};
use crate::common::packages::Package;

#[test]
fn a_job_that_outlasts_the_consumer_timeout_gets_one_verdict() {
    let _row = row(
        17,
        "a job held longer than the consumer timeout of 65 s: delivered again, one verdict",
    );
    let fixture = Fixture::with_broker("impatient", &["--consumer-timeout", "65000"]);
    // The job takes 144 s with two testcases at a time. That is longer than the timeout plus the
    // broker's one-minute check interval, but shorter than all its deliveries together.
    let vigil = Package::new(&fixture.dir.join("problems"), "vigil", 64);
    for number in 1..=15 {
        vigil.testcase(&format!("secret/{number:02}"), "1\n", "1\n");
    }
    vigil.testcase("secret/1", "1\n", "1\n");
    std::fs::write(fixture.dir.join("problems/vigil/.timelimit"), "20\n").unwrap();
    let gateway = fixture.gateway("g1");
    let host = fixture.judgehost("j1");
    let held = fixture.submit(&Program {
        problem: "vigil",
        ..Program::asleep("held", 18.0)
    });
    let beside = fixture.submit(&Program::right("beside"));
    assert_eq!(verdict(&gateway, &beside.id, Duration::from_secs(60)), "AC");
    assert_eq!(verdict(&gateway, &held.id, Duration::from_mins(5)), "AC");
    let timeouts = fixture.broker.log(1).matches("timed out waiting").count();
    assert!(timeouts > 0, "the broker took nothing back");
    let after = fixture.submit(&Program::right("after"));
    let replica = fixture.all_agree(&[&gateway], &[held.clone(), beside, after]);
    let runs = replica.submissions[&held.id]["runs"].as_array().unwrap();
    assert_eq!(runs.len(), 16);
    assert_eq!(gateway.metric("gavel_jobs_dead_total"), 0.0);
    let log = host.log();
    assert!(!log.contains("unknown delivery tag"), "{log}");
}
