//! A three-node broker: one node stops, freezes or is isolated, or two lose contact.

use std::time::{Duration, Instant};

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::relay::Relay;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// The pause between a client's submissions.
const PAUSE: Duration = Duration::from_millis(150);
/// The longest delay that the failure of one node may cause a client on a busy two-CPU machine.
/// Typical delays are 0.2 to 1.1 s, plus the timeout of one attempt.
const GAP: Duration = Duration::from_secs(15);
/// The same for a node that falls silent, which the others must first give up.
const SILENT_GAP: Duration = Duration::from_secs(35);

struct Three {
    gateways: [Member; 2],
    _hosts: [Member; 2],
    // Declared last, so that the logs outlive the processes that write them.
    fixture: Fixture,
}

/// Two gateways and two judgehosts on three nodes.
fn three() -> Three {
    let fixture = Fixture::with_broker("three", &["--nodes", "3"]);
    let gateways = ["g1", "g2"].map(|name| fixture.gateway(name));
    let hosts = ["j1", "j2"].map(|name| fixture.judgehost(name));
    fixture.broker.run("settle", &[]);
    Three {
        gateways,
        _hosts: hosts,
        fixture,
    }
}

impl Three {
    /// Returns the number of the node that leads a queue.
    fn leader(&self, queue: &str) -> String {
        let arguments = ["--quiet", "list_queues", "name", "leader"];
        let listed = self.fixture.broker.ctl(1, &arguments);
        let line = listed
            .lines()
            .find_map(|line| line.strip_prefix(&format!("{queue}\t")));
        let node = line.unwrap_or_else(|| panic!("{queue} has no leader: {listed}"));
        let number = node.trim().trim_start_matches("gavel");
        number.split('@').next().unwrap().to_owned()
    }

    fn gateways(&self) -> [&Member; 2] {
        [&self.gateways[0], &self.gateways[1]]
    }
}

#[test]
fn a_killed_leader_of_queue_and_stream_loses_nothing() {
    let _row = row(
        1,
        "kill -9 of the node that leads a queue, and of the one that leads the stream",
    );
    let three = three();
    let broker = &three.fixture.broker;
    let load = Load::start(&three.fixture.directory, PAUSE);
    for queue in [
        three.fixture.topology.job_queue("container", "normal"),
        three.fixture.topology.event_stream(),
    ] {
        load.take(10);
        let leader = three.leader(&queue);
        broker.run("kill", &[&leader]);
        load.take(20);
        broker.run("resume", &[&leader]);
        load.take(5);
    }
    let submitted = load.stop();
    assert!(submitted.longest_gap < GAP, "{:?}", submitted.longest_gap);
    three.fixture.nothing_lost(&three.gateways(), &submitted);
}

#[test]
fn gateways_accept_submissions_again_soon_after_the_stream_leader_freezes() {
    let _row = row(1, "the node that leads the stream falls silent");
    let three = three();
    let load = Load::start(&three.fixture.directory, PAUSE);
    load.take(10);
    let leader = three.leader(&three.fixture.topology.event_stream());
    three.fixture.broker.run("freeze", &[&leader]);
    let frozen_at = Instant::now();
    for gateway in three.gateways() {
        within("each gateway accepts again", SILENT_GAP, || {
            let program = Program::right(&client::random());
            client::submit(gateway.url(), &program, None).is_some_and(|reply| reply.status == 202)
        });
    }
    assert!(
        frozen_at.elapsed() < SILENT_GAP,
        "{:?}",
        frozen_at.elapsed()
    );
    load.take(20);
    three.fixture.broker.run("thaw", &[&leader]);
    load.take(20);
    let submitted = load.stop();
    assert!(
        submitted.longest_gap < SILENT_GAP,
        "{:?}",
        submitted.longest_gap
    );
    three.fixture.nothing_lost(&three.gateways(), &submitted);
}

#[test]
fn nodes_are_upgraded_one_by_one_under_load() {
    let _row = row(
        3,
        "each node stopped gracefully and started again, under load",
    );
    let three = three();
    let load = Load::start(&three.fixture.directory, PAUSE);
    for number in ["1", "2", "3"] {
        load.take(10);
        three.fixture.broker.run("halt", &[number]);
        load.take(10);
        three.fixture.broker.run("resume", &[number]);
    }
    load.take(10);
    let submitted = load.stop();
    assert!(submitted.longest_gap < GAP, "{:?}", submitted.longest_gap);
    three.fixture.nothing_lost(&three.gateways(), &submitted);
}

#[test]
fn partitioned_minority_node_loses_no_submission() {
    panic_after_start("partition-watch");
    let _row = row(4, "one node cut off from the others, and healed");
    let three = three();
    let load = Load::start(&three.fixture.directory, PAUSE);
    for number in ["1", "3"] {
        load.take(10);
        three.fixture.broker.run("isolate", &[number]);
        load.take(25);
        three.fixture.broker.run("heal", &[]);
        load.take(10);
        within("the node is back", WAIT_TIMEOUT, || {
            let status = three.fixture.broker.run("status", &[]);
            status.lines().all(|line| line.contains(" runs "))
        });
    }
    let submitted = load.stop();
    assert!(submitted.longest_gap < GAP, "{:?}", submitted.longest_gap);
    three.fixture.nothing_lost(&three.gateways(), &submitted);
}

/// A node that was suspended often misses that it should pause.
const NEVER_PAUSE: &str = "application:set_env(rabbit, cluster_partition_handling, ignore).";

#[test]
fn members_leave_a_node_that_stays_partitioned() {
    let _row = row(4, "one node stays partitioned, and does not pause");
    let fixture = Fixture::with_broker("three", &["--nodes", "3"]);
    let mut gateway = fixture.gateway("g1");
    fixture.broker.run("settle", &[]);

    // The judgehost can only start at the third node.
    let mut start = fixture.member("judgehost", "j1");
    let relays = Relay::before_each_node(&mut start);
    relays[..2].iter().for_each(Relay::cut);
    let host = fixture.start(start);
    host.ready();
    relays[..2].iter().for_each(Relay::restore);

    fixture.broker.ctl(3, &["eval", NEVER_PAUSE]);
    fixture.broker.run("isolate", &["3"]);
    fixture.broker.run("heal", &[]);
    // From RabbitMQ 4.2 on, the node catches up by itself.
    if fixture.broker.pauses() {
        host.logs("partitioned from its cluster", WAIT_TIMEOUT);
    }

    // The gateway returns with another address, which the judgehost needs for the package.
    gateway.kill();
    gateway.start_again();
    gateway.ready();
    let taken = fixture.submit(&Program::right("after the move"));
    fixture.all_agree(&[&gateway], &[taken]);

    // Each member has at most one comparison under way.
    let exchanges = fixture
        .broker
        .ctl(1, &["--quiet", "list_exchanges", "name"]);
    assert!(exchanges.matches("lookout").count() <= 2, "{exchanges}");
}

#[test]
fn admission_is_refused_without_a_broker_majority_and_recovers() {
    let _row = row(
        5,
        "two of three nodes no longer see each other: 503 while there is no majority, then all goes on",
    );
    let three = three();
    let load = Load::start(&three.fixture.directory, PAUSE);
    load.take(10);
    three.fixture.broker.run("cut", &["1", "2"]);
    // Two nodes pause, which leaves the third in the minority. From RabbitMQ 4.2 on, nodes do not
    // pause, so losing the majority takes more.
    if !three.fixture.broker.pauses() {
        load.take(40);
        three.fixture.broker.run("isolate", &["3"]);
    }
    within("a gateway answers 503", WAIT_TIMEOUT, || {
        let url = three.gateways[0].url();
        // Use a new submission. One that was accepted before the nodes noticed would get a 202
        // again.
        let mark = client::random();
        let reply = client::submit(url, &Program::right(&mark), Some(&mark));
        let reply = reply.expect("the gateway itself is well");
        assert!(matches!(reply.status, 202 | 503), "{reply:?}");
        assert!(
            reply.status == 202 || reply.retry_after.is_some(),
            "{reply:?}"
        );
        reply.status == 503
    });
    let began = Instant::now();
    // Existing data stays readable, once both gateways have noticed that nothing is confirmed. Only
    // a gateway that missed the last changes refuses.
    let list = |at: &Member| client::get(at.url(), "/api/v1/submissions").unwrap();
    let mut current = Vec::new();
    within("existing data is readable", GAP, || {
        current = three.gateways().to_vec();
        current.retain(|it| {
            !client::get(it.url(), "/readyz")
                .unwrap()
                .text
                .contains("is ahead")
        });
        !current.is_empty() && current.iter().all(|it| list(it).status == 200)
    });
    while began.elapsed() < GAP * 2 {
        for listed in current.iter().copied().map(list) {
            assert_eq!(listed.status, 200, "{listed:?}");
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    three.fixture.broker.run("heal", &[]);
    load.take(20);
    eprintln!(
        "submissions were taken again {:?} after the first 503",
        began.elapsed()
    );
    three.fixture.nothing_lost(&three.gateways(), &load.stop());
}
