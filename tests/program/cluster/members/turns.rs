//! Sends one random workload to a server and to a cluster, and compares the order of the starts.
//!
//! The intended differences:
//!
//! - A job starts up to [`WINDOW`] places later in the cluster, because none can overtake those in
//!   the broker's queue.
//! - Each priority has its own queue there, and so have runs. The workload uses one queue.
//! - A judgehost starts other jobs while it fetches a package. The workload has one problem.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use judging::ids::Timestamp;
use judging::times::format_time;
use serde_json::json;

use super::looks::submit_as;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::blocking::{self, Blocked};
use crate::common::people::{Caller, admin};
use crate::common::process::Process;
use crate::common::random::Random;
use crate::common::rejudging::{expect, text};
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

/// The length of the broker's queue for one slot.
const WINDOW: usize = 2;
const TENANTS: [&str; 3] = ["school", "both", "league"];
const PARTIES: usize = 6;
/// Submissions arrive only while this many wait, so that none finds the queue empty.
const MIN_BACKLOG: usize = 12;
const SUBMISSIONS: usize = 90;

const ONE_SLOT: &str = "pools.container.max_concurrent=1";
const SETTINGS: [&str; 2] = ["admission.user_bucket.burst=1000", "canary.interval=0s"];

#[derive(Clone, Copy, Debug)]
struct Arrival {
    tenant: usize,
    party: usize,
    is_team: bool,
    gateway: usize,
}

/// Returns the submissions that arrive while each program runs. The first is alone.
fn workload(seed: u64) -> Vec<Vec<Arrival>> {
    let mut random = Random::new(seed);
    let mut steps = Vec::new();
    let mut arrived = 0;
    while arrived < SUBMISSIONS {
        let mut arrivals = Vec::new();
        let backlog = |arrivals: &Vec<_>| arrived + arrivals.len() - steps.len();
        while backlog(&arrivals) <= MIN_BACKLOG || random.below(3) == 0 {
            let tenant = random.below(TENANTS.len());
            let arrival = Arrival {
                tenant,
                party: random.below(PARTIES),
                // The first tenant has only users, and the last only teams.
                is_team: random.below(2) < tenant,
                gateway: random.below(2),
            };
            arrivals.extend(std::iter::repeat_n(arrival, 1 + random.below(6)));
        }
        arrived += arrivals.len();
        steps.push(arrivals);
    }
    steps
}

/// A server or a cluster with one slot.
struct Site<'a> {
    urls: [&'a str; 2],
    judgehost: &'a Process,
    /// Each tenant's key and contest.
    tenants: [(Caller, String); 3],
}

impl<'a> Site<'a> {
    fn new(data: &Path, urls: [&'a str; 2], judgehost: &'a Process) -> Self {
        admin(data, "init");
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let start = format_time(Timestamp(now.as_millis() as i64 - 60_000));
        let team = |number| json!({"id": format!("t{number}"), "name": format!("Team {number}")});
        let contest = json!({"name": "Round", "startTime": start, "duration": "5h",
            "problems": [{"id": "slow"}], "teams": Vec::from_iter((0..PARTIES).map(team))});
        let tenants = TENANTS.map(|name| {
            admin(data, &format!("tenant add {name}"));
            let key = admin(data, &format!("key add --tenant {name} --role admin"));
            let key = Caller::of(&key);
            let created = expect(201, key.send(urls[0], "POST /api/v1/contests", &contest));
            (key, text(&created["id"]))
        });
        Self {
            urls,
            judgehost,
            tenants,
        }
    }

    fn submit(&self, number: usize, arrival: Arrival) {
        let (key, contest) = &self.tenants[arrival.tenant];
        let mut body = json!({"problem": "slow", "source": blocking::source(number),
            "priority": "high"});
        let mut user = format!("u{}", arrival.party);
        if arrival.is_team {
            body["contest"] = json!(contest);
            body["team"] = json!(format!("t{}", arrival.party));
            // The members of a team share its turns.
            user = format!("member{number}");
        }
        let key = key.with("x-gavel-user", &user);
        key.submit(self.urls[arrival.gateway], &body);
    }

    /// Returns the submissions in the order of their starts. `settle` gets the number of those that
    /// wait, and returns when the site has prepared for the next start.
    fn starts(&self, workload: &[Vec<Arrival>], settle: impl Fn(usize)) -> Vec<usize> {
        let first = Arrival {
            tenant: 0,
            party: PARTIES,
            is_team: false,
            gateway: 0,
        };
        self.submit(0, first);
        let mut submitted = 1;
        let mut starts = Vec::new();
        while starts.len() < submitted {
            let running = Blocked::next_on(self.judgehost);
            settle(submitted - starts.len() - 1);
            for arrival in workload.get(starts.len()).into_iter().flatten() {
                self.submit(submitted, *arrival);
                submitted += 1;
            }
            // A gateway that answers has read all submissions so far.
            for url in self.urls {
                expect(200, self.tenants[0].0.get(url, "whoami"));
            }
            settle(submitted - starts.len() - 1);
            starts.push(running.release());
        }
        starts
    }
}

fn starts_on_one_server(fixture: &Fixture, workload: &[Vec<Arrival>]) -> Vec<usize> {
    let options = Options {
        problems: vec![fixture.dir.join("problems")],
        ..Options::default()
    };
    let options = SETTINGS.into_iter().fold(options, Options::with);
    let server = Server::start_single(options.with(ONE_SLOT));
    let site = Site::new(&server.data(), [server.url(); 2], server.judging_process());
    site.starts(workload, |_| {})
}

fn starts_in_a_cluster(fixture: &Fixture, workload: &[Vec<Arrival>]) -> Vec<usize> {
    let gateways = ["g1", "g2"].map(|name| {
        let start = fixture.member("gateway", name);
        let gateway = fixture.start(SETTINGS.iter().fold(start, |start, key| start.set(key)));
        gateway.ready();
        gateway
    });
    let host = fixture.start(fixture.member("judgehost", "j1").set(ONE_SLOT));
    host.ready();
    let urls = gateways.each_ref().map(|gateway| gateway.url());
    let site = Site::new(&gateways[0].start.data, urls, &host);
    let wire = fixture.wire();
    let queue = fixture.topology.job_queue("container", "high");
    site.starts(workload, |waiting| {
        within("the queue is refilled", WAIT_TIMEOUT, || {
            wire.ready(&queue).unwrap() as usize >= waiting.min(WINDOW)
        });
    })
}

#[test]
fn tenants_teams_and_users_start_in_the_same_order_as_on_one_server() {
    let seed = std::env::var("TURNS_SEED").map_or(1, |seed| seed.parse().unwrap());
    let workload = workload(seed);
    let fixture = Fixture::new();
    let on_server = starts_on_one_server(&fixture, &workload);
    let in_cluster = starts_in_a_cluster(&fixture, &workload);
    assert!(!on_server.is_sorted(), "nobody took turns");
    assert_eq!(in_cluster.len(), on_server.len());
    for (place, number) in on_server.iter().enumerate() {
        let found = in_cluster.iter().position(|other| other == number).unwrap();
        assert!(
            found <= place + WINDOW,
            "TURNS_SEED={seed}: {number} starts at {found} instead of {place}\n\
             server:  {on_server:?}\ncluster: {in_cluster:?}"
        );
    }
}

/// The judgehost takes a second job while it fetches the package, which must not lengthen the wait.
#[test]
fn a_lone_submission_waits_only_for_the_window() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let submit = |user, number| submit_as(&gateway, user, &Program::blocking(number)).id();
    let many = Vec::from_iter((1..=9).map(|number| submit("eager", number)));
    let host = fixture.start(fixture.member("judgehost", "j1").set(ONE_SLOT));
    let mut running = Blocked::next_on(&host);
    let lone = submit("patient", 0);
    let mut ahead = Vec::new();
    while running.number != 0 {
        ahead.push(running.release());
        running = Blocked::next_on(&host);
    }
    running.release();
    assert!(ahead.len() <= 1 + WINDOW, "{ahead:?}");
    for id in [&many[0], &lone] {
        assert_eq!(verdict(&gateway, id, WAIT_TIMEOUT), "AC");
    }
}
