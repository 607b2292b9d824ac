//! The network silently drops the packets between a member and the broker, in one direction.

use std::time::Instant;

use super::site::{Machine, Site};
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::cluster::fixture::network::{BROKER_ADDRESS, NetworkFault};
use crate::cluster::fixture::rows::{Row, row};
use crate::cluster::members::looks::judged_by;
use crate::common::waiting::within;

#[derive(Clone, Copy)]
enum Direction {
    ToBroker,
    FromBroker,
}

impl Direction {
    fn drop_packets<'a>(self, site: &Site<'a>, machine: &'a Machine) -> NetworkFault<'a> {
        match self {
            Self::ToBroker => machine.host.drop_packets_to(BROKER_ADDRESS),
            Self::FromBroker => site.network.drop_packets_of_broker(&machine.host),
        }
    }
}

fn check_judgehost(row: &Row, direction: Direction) {
    Site::run(|site| {
        let gateway = site.start("g1");
        let victim = site.start("j1");
        let healthy = site.start("j2");
        let running = site.occupy(&gateway, &healthy);
        let drops = direction.drop_packets(site, &victim);
        let fault = Instant::now();
        gateway.resume(&healthy);
        let affected = [running, site.submit()];
        row.record_wait(gateway.longest_wait(fault, &affected));
        assert_eq!(judged_by(&gateway, &affected[1].taken.id), "j2");
        within("it fails /readyz", WAIT_TIMEOUT, || {
            victim.has_readiness(503)
        });

        drop(drops);
        site.judges_again(&gateway, &victim, &healthy);
        let taken = affected.map(|one| one.taken);
        site.fixture.all_agree(&[&gateway], &taken);
    });
}

fn check_leader(row: &Row, direction: Direction) {
    Site::run(|site| {
        let victim = site.start("g1");
        victim.logs("now leads", WAIT_TIMEOUT);
        let healthy = site.start("g2");
        let _host = site.start("j1");
        let earlier = site.submit();
        let drops = direction.drop_packets(site, &victim);
        let fault = Instant::now();
        // The client tries the victim first.
        let affected = [earlier, site.submit()];
        row.record_wait(healthy.longest_wait(fault, &affected));
        within("it fails /readyz", WAIT_TIMEOUT, || {
            victim.has_readiness(503)
        });
        healthy.logs("now leads", WAIT_TIMEOUT);
        healthy.sees_healthy(&healthy);

        drop(drops);
        victim.becomes_ready();
        healthy.sees_healthy(&victim);
        let mut taken = Vec::from(affected.map(|one| one.taken));
        taken.push(site.submit().taken);
        let all = site.fixture.all_agree(&[&victim, &healthy], &taken);
        assert_eq!(all.submissions.len(), taken.len(), "a retry counts once");
    });
}

#[test]
fn judgehost_whose_packets_miss_the_broker_loses_no_job() {
    let row = row(
        41,
        "silent drops from a judgehost to the broker: judged elsewhere",
    );
    check_judgehost(&row, Direction::ToBroker);
}

#[test]
fn judgehost_that_misses_the_brokers_packets_loses_no_job() {
    let row = row(41, "silent drops from the broker to a judgehost: the same");
    check_judgehost(&row, Direction::FromBroker);
}

#[test]
fn leader_whose_packets_miss_the_broker_loses_no_submission() {
    let row = row(
        41,
        "silent drops from the leader to the broker: another accepts",
    );
    check_leader(&row, Direction::ToBroker);
}

#[test]
fn leader_that_misses_the_brokers_packets_loses_no_submission() {
    let row = row(41, "silent drops from the broker to the leader: the same");
    check_leader(&row, Direction::FromBroker);
}
