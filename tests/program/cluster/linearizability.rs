//! A cluster behaves like one server: the responses that concurrent clients get from three gateways
//! must fit one sequential order, also during faults.
//!
//! `LINEARIZABILITY_SEED` decides the faults and the clients' choices, but not their timing.

mod clients;
mod faults;
mod history;
mod model;
mod requests;

use super::fixture::Fixture;
use super::fixture::relay::Relay;
use crate::common::random::Random;
use clients::Clients;
use faults::{Cluster, Fault};

/// The successful writes between two faults.
const WRITES_BETWEEN_FAULTS: usize = 20;
/// How often the clients start again until two commits have raced.
const MAX_ROUNDS: usize = 20;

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
    let mut cluster = Cluster::start(&fixture, |start| start);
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
    let fixture = Fixture::new();
    let mut random = Random::new(seed());
    let cluster = Cluster::start(&fixture, |start| {
        start
            .set("debug.faults=true")
            .set("debug.skip_commit_conditions=true")
    });
    let violation = (0..MAX_ROUNDS).find_map(|round| {
        let clients = Clients::start(cluster.api(), &mut random, round);
        clients.wait_for_writes(2 * WRITES_BETWEEN_FAULTS);
        clients.finish().violation()
    });
    eprintln!("as expected, {}", violation.expect("a violation"));
}

#[test]
fn the_checker_notices_reads_without_the_barrier() {
    let fixture = Fixture::new();
    let mut relay = None;
    let cluster = Cluster::start(&fixture, |mut start| {
        if start.name == "g3" {
            relay = Some(Relay::before(&mut start));
        }
        start
            .set("debug.faults=true")
            .set("debug.skip_read_barrier=true")
    });
    // The stream usually arrives before a client's next request, so one gateway is held back.
    let relay = relay.unwrap();
    relay.cut();
    let clients = Clients::start(cluster.api(), &mut Random::new(seed()), 0);
    clients.wait_for_writes(WRITES_BETWEEN_FAULTS);
    clients.read_all("g3");
    relay.restore();
    let violation = clients.finish().violation();
    eprintln!("as expected, {}", violation.expect("a violation"));
}
