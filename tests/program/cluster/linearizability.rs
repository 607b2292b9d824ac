//! A cluster behaves like one server: the responses that concurrent clients get from three gateways
//! must fit one sequential order, also during faults.
//!
//! `LINEARIZABILITY_SEED` decides the faults and the clients' choices, but not their timing.

mod clients;
mod faults;
mod history;
mod model;
mod requests;

use std::time::{Duration, Instant};

use super::fixture::Fixture;
use crate::common::random::Random;
use clients::Clients;
use faults::{Cluster, Fault};

/// The successful writes between two faults.
const WRITES_BETWEEN_FAULTS: usize = 20;
/// The timeout for the checker to notice a rule that is switched off.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(120);

fn seed() -> u64 {
    let seed = std::env::var("LINEARIZABILITY_SEED").map_or(1, |text| text.parse().unwrap());
    eprintln!("LINEARIZABILITY_SEED={seed}");
    seed
}

#[test]
fn three_gateways_are_linearizable_during_faults() {
    let seed = seed();
    let mut random = Random::new(seed);
    let fixture = Fixture::with_broker("linearizability", &[]);
    let mut cluster = Cluster::start(&fixture, &[]);
    fixture.broker.run("settle", &[]);
    let clients = Clients::start(cluster.api(), &mut random, 0);
    for fault in Fault::plan(&mut random) {
        eprintln!("{:8.3} {fault:?}", clients.elapsed().as_secs_f64());
        cluster.inject(fault);
        clients.wait_for_writes(WRITES_BETWEEN_FAULTS);
    }
    clients.wait_for_every_outcome();
    let history = clients.finish();
    eprintln!("{}", history.summary());
    if let Some(violation) = history.violation() {
        panic!("LINEARIZABILITY_SEED={seed}: {violation}");
    }
}

#[test]
fn the_checker_notices_commits_without_conditions() {
    assert_violation("debug.skip_commit_conditions=true");
}

#[test]
fn the_checker_notices_reads_without_the_barrier() {
    assert_violation("debug.skip_read_barrier=true");
}

/// Runs the same clients in short rounds, until the checker rejects a history.
fn assert_violation(setting: &str) {
    let mut random = Random::new(seed());
    let fixture = Fixture::new();
    let mut cluster = Cluster::start(&fixture, &["debug.faults=true", setting]);
    let deadline = Instant::now() + DETECTION_TIMEOUT;
    for round in 0.. {
        assert!(Instant::now() < deadline, "no violation with {setting}");
        let clients = Clients::start(cluster.api(), &mut random, round);
        for gateway in 0..requests::GATEWAYS.len() {
            clients.wait_for_writes(WRITES_BETWEEN_FAULTS);
            cluster.inject(Fault::Pause(gateway, Duration::from_millis(300)));
        }
        if let Some(violation) = clients.finish().violation() {
            return eprintln!("as expected, in round {round}: {violation}");
        }
    }
}
