//! The chaos test: members, broker nodes and network links fail at seeded random times during
//! thousands of submissions, and no submission may be lost.
//!
//! `deploy/test --chaos [SEED...]` runs it. By default, the test runs one short seed. It reads the
//! environment variables `CHAOS_SEED`, `CHAOS_FAULTS` (the number of faults) and `CHAOS_RATE`
//! (submissions per second).

mod crew;
mod crowd;
mod faults;
mod random;
mod watcher;

use std::collections::BTreeSet;
use std::str::FromStr;
use std::time::{Duration, Instant};

use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::client;
use crate::cluster::fixture::load::Submitted;
use crate::cluster::fixture::member::Member;
use crew::Crew;
use crowd::Crowd;
use faults::Chaos;
use random::Random;
use watcher::Watcher;

/// The marker of a poison submission, which kills any judgehost that starts to judge it.
const POISON: &str = "aqua tofana";
/// The timeout for all accepted submissions to get a verdict. The last poison submission kills
/// seven judgehosts in sequence.
const SETTLING: Duration = Duration::from_secs(400);

fn wanted<T: FromStr>(name: &str, default: T) -> T {
    match std::env::var(name) {
        Ok(text) => text
            .parse()
            .unwrap_or_else(|_| panic!("{name}={text:?} makes no sense")),
        Err(_) => default,
    }
}

#[test]
fn slow_chaos_loses_nothing_and_judges_nothing_twice() {
    let seed: u64 = wanted("CHAOS_SEED", 1);
    let number: usize = wanted("CHAOS_FAULTS", 25);
    let rate: f64 = wanted("CHAOS_RATE", 14.0);
    eprintln!("chaos: seed {seed}, {number} faults, {rate} submissions per second");
    let fixture = Fixture::with_broker("chaos", &["--nodes", "3"]);
    let crew = Crew::start(&fixture);
    fixture.broker.run("settle", &[]);
    let watcher = Watcher::start(&fixture.directory);
    let mut random = Random::new(seed);
    let crowd = Crowd::start(&fixture.directory, &mut random, rate, watcher.seen());
    let began = Instant::now();
    let mut chaos = Chaos::new(&crew, &fixture.broker);
    chaos.run(&mut random, number);
    let lasted = began.elapsed();
    let crowd = crowd.stop();
    chaos.end();
    eprintln!("{} after {lasted:?}", chaos.table());
    settle(&fixture, &crew);
    let restarts = crew.stop_starting();
    let gateways = crew.hold_gateways();
    let gateways: Vec<&Member> = gateways.iter().map(|gateway| &**gateway).collect();
    let observed = watcher.stop();
    crowd.report();
    let replica = fixture.nothing_lost(&gateways, &crowd.submitted);
    // Each submission has exactly one accepted and one judged event, so none got a second verdict.
    let all = replica.submissions.len() as u64;
    assert_eq!(replica.last_seq, 2 * all, "events that do not belong here");
    judge_errors(&replica, &crowd.submitted);
    for (id, first) in &observed {
        let last = replica.verdict(id);
        assert_eq!(
            last,
            Some(first.as_str()),
            "{id}: a verdict that was seen has changed"
        );
    }
    eprintln!(
        "chaos: seed {seed}: {all} submissions, {} of them acknowledged, {} verdicts watched from the beginning, {restarts} restarts; \
         0 lost, 0 without verdict, 0 with two, {} replicas identical",
        crowd.submitted.acknowledged.len(),
        observed.len(),
        gateways.len(),
    );
}

/// Asserts that exactly the poison submissions end in a judge error.
fn judge_errors(replica: &crate::cluster::fixture::replica::Replica, submitted: &Submitted) {
    let all = replica.submissions.iter();
    let errors = all.filter(|(_, whole)| whole["verdict"] == "JE");
    let errors: BTreeSet<&str> = errors.map(|(id, _)| id.as_str()).collect();
    let poison = submitted.acknowledged.iter();
    let poison: BTreeSet<&str> = poison
        .filter(|one| one.verdict == "JE")
        .map(|one| one.id.as_str())
        .collect();
    assert_eq!(
        errors, poison,
        "judge errors, and the poison among what was handed in"
    );
    eprintln!(
        "{} of {} poisonous ones ended as judge errors, no other one did",
        errors.len(),
        poison.len()
    );
}

/// Waits until no submission is pending.
fn settle(fixture: &Fixture, crew: &Crew) {
    let began = Instant::now();
    let mut last_report = Instant::now();
    loop {
        let pending = crew.pending(fixture);
        if pending == Some(0) {
            break;
        }
        let waited = began.elapsed();
        if last_report.elapsed() > Duration::from_secs(10) {
            last_report = Instant::now();
            eprintln!("{pending:?} have no verdict {waited:.0?} after the last fault");
        }
        assert!(waited < SETTLING, "{pending:?} have no verdict");
        std::thread::sleep(Duration::from_secs(1));
    }
    eprintln!("settled {:.1?} after the last fault", began.elapsed());
}

/// Returns the number of submissions without a verdict at a gateway, or `None` if it does not
/// respond.
fn pending_at(url: &str) -> Option<usize> {
    let mut pending = 0;
    let mut cursor = String::new();
    loop {
        let reply = client::get(url, &format!("/api/v1/submissions?limit=200{cursor}"))?;
        let page = (reply.status == 200).then(|| reply.json())?;
        let lines = page["submissions"].as_array()?;
        pending += lines.iter().filter(|line| line["status"] != "done").count();
        match page["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return Some(pending),
        }
    }
}
