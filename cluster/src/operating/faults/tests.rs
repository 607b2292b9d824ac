//! The faults that announcements show.

use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use serde_json::{Value, json};
use supervision::clock::{Clock, ManualClock};

use super::*;
use crate::rules::reception::ROUND_MS;

struct Cluster {
    clock: Arc<ManualClock>,
    members: Arc<Members>,
}

impl Cluster {
    /// Creates the view of the gateway `g1`, which has been listening for a while.
    fn new() -> Self {
        let clock = Arc::new(ManualClock::new(Timestamp(1_000_000)));
        let members = Members::new(clock.clone(), Vec::new());
        members.start_listening(Role::Gateway);
        let cluster = Self { clock, members };
        cluster.pass(ROUND_MS);
        cluster
    }

    /// Lets time pass in which only `g1` announces itself.
    fn pass(&self, ms: Millis) {
        for done in (0..ms).step_by(1000) {
            let step = Duration::from_millis((ms - done).min(1000));
            self.clock.advance(step);
            self.announce("g1", json!({}));
        }
    }

    fn announce_leader(&self) {
        let leader = json!({"role": "gateway", "name": "g2", "version": "", "leads": true,
            "protocol": crate::protocol::PROTOCOL, "url": "http://g2:8081"});
        self.members
            .record_announcement(serde_json::from_value(leader).unwrap());
    }

    /// A name that begins with `g` is a gateway's. A field `url` of the status replaces its URL.
    fn announce(&self, name: &str, mut status: Value) {
        let is_gateway = name.starts_with('g');
        let role = if is_gateway { "gateway" } else { "judgehost" };
        let default_url = json!(is_gateway.then(|| format!("http://{name}:8081")));
        let url = status.get("url").cloned().unwrap_or(default_url);
        let number = name
            .bytes()
            .fold(0, |sum, byte| sum << 8 | u128::from(byte));
        status["instance"] = match name {
            "g1" => json!(self.members.process_instance_id()),
            _ => json!(uuid::Uuid::from_u128(number)),
        };
        let announcement = json!({"role": role, "name": name, "version": "", "url": url,
            "protocol": crate::protocol::PROTOCOL, "status": status});
        self.members
            .record_announcement(serde_json::from_value(announcement).unwrap());
    }

    fn announce_clock(&self, name: &str, offsets_ms: &[i64]) {
        for offset_ms in offsets_ms {
            let sent_at = self.clock.now().0.saturating_add(*offset_ms);
            self.announce(name, json!({"sentAt": sent_at}));
        }
    }

    /// Each message must begin with the expected text.
    #[track_caller]
    fn check(&self, expected: &[(FaultKind, &str)]) {
        let faults = self.members.faults();
        assert_eq!(faults.len(), expected.len(), "{faults:#?}");
        for (fault, (kind, start)) in faults.iter().zip(expected) {
            assert_eq!(fault.kind, *kind, "{fault:?}");
            assert!(fault.message.starts_with(start), "{fault:?}");
        }
    }
}

#[test]
fn unreachable_listener_is_reported_once_while_its_gateway_is_live() {
    let cluster = Cluster::new();
    let failing = json!({"unreachable": {"g2": "refused"}});
    let hosts = ["j1", "j2", "j3", "j4", "j5", "j6"];
    cluster.announce("g2", json!({}));
    for name in hosts {
        cluster.announce(name, failing.clone());
    }
    cluster.check(&[(
        FaultKind::Listener,
        "gateway g2: j1, j2, j3, j4, j5 and 1 more cannot reach its listener at http://g2:8081 \
         (refused)",
    )]);
    cluster.pass(SILENCE_THRESHOLD_MS);
    cluster.announce("j1", failing);
    cluster.check(&[]);
    cluster.announce("j1", json!({"unreachable": {"http://old:1": "refused"}}));
    cluster.check(&[(
        FaultKind::Listener,
        "j1 cannot reach the listener at http://old:1",
    )]);
}

#[test]
fn a_ready_gateway_needs_a_listener_unless_it_is_alone() {
    let cluster = Cluster::new();
    cluster.announce("g1", json!({"url": null}));
    cluster.check(&[]);
    cluster.announce("g2", json!({"url": null, "notReady": "it is starting"}));
    cluster.check(&[(FaultKind::Listener, "gateway g1: it has no listener")]);
}

#[test]
fn clock_skew_is_reported_but_message_delay_is_not() {
    let cluster = Cluster::new();
    // The clock of the gateway that listens is the wrong one.
    cluster.announce_clock("g1", &[0; 3]);
    cluster.announce_clock("g2", &[-30_000; 3]);
    cluster.announce_clock("j1", &[-30_200, -45_000, -39_000]);
    cluster.announce_clock("j2", &[-90_000; 2]);
    cluster.announce("j3", json!({}));
    let ahead = "gateway g1: its clock is 30 s ahead of that of gateway g2";
    cluster.check(&[(FaultKind::Clock, ahead)]);
    cluster.announce_clock("g1", &[-29_000; 3]);
    cluster.check(&[]);
    cluster.announce_clock("j2", &[-90_000]);
    cluster.check(&[(FaultKind::Clock, "judgehost j2: its clock is 60 s behind")]);
    cluster.announce_clock("j2", &[i64::MAX; 3]);
    cluster.check(&[(FaultKind::Clock, "judgehost j2: its clock is")]);
}

#[test]
fn members_are_compared_within_their_role_and_only_in_what_they_announce() {
    let cluster = Cluster::new();
    let default = json!({"problemDirectories": "a", "settings": {"one": "1", "two": "2"}});
    cluster.announce("g1", default.clone());
    cluster.announce("g3", default);
    cluster.announce("g4", json!({}));
    cluster.announce("j1", json!({"settings": {"one": "other"}}));
    cluster.check(&[]);
    let other = json!({
        "problemDirectories": "b", "differingProblems": ["sum"],
        "settings": {"one": "1", "two": "other", "new": "3"},
    });
    cluster.announce("g2", other);
    cluster.check(&[
        (
            FaultKind::Problems,
            "the problem directories of the gateways differ in sum (g1, g3 versus g2)",
        ),
        (
            FaultKind::Settings,
            "two differs between the gateways (g1, g3 versus g2)",
        ),
    ]);
}

#[test]
fn missing_leader_is_reported_after_the_election_time() {
    let cluster = Cluster::new();
    cluster.pass(MAX_ELECTION_MS - ROUND_MS - 1);
    cluster.check(&[]);
    cluster.pass(1);
    cluster.check(&[(FaultKind::Leader, "no gateway leads")]);
    cluster.announce_leader();
    cluster.pass(MAX_ELECTION_MS - 1);
    cluster.check(&[]);
}

#[test]
fn alarm_of_the_broker_is_no_fault_of_the_members() {
    let cluster = Cluster::new();
    cluster.announce_leader();
    cluster.announce_clock("g1", &[0; 3]);
    cluster.announce_clock("j1", &[0; 3]);
    // Nothing arrives during the alarm, so all other gateways' consumers seem to be too many.
    cluster.clock.advance(Duration::from_secs(60));
    let surplus = BTreeMap::from([("intake".to_owned(), 1)]);
    *cluster.members.surplus_consumers.lock() = surplus;
    cluster.check(&[]);

    // What the broker has held back arrives first, and the leader is heard last.
    cluster.announce_clock("g1", &[0; 3]);
    cluster.announce_clock("j1", &[-60_000; 3]);
    cluster.check(&[]);
    cluster.members.surplus_consumers.lock().clear();
    cluster.announce_clock("j1", &[0]);
    cluster.pass(MAX_ELECTION_MS - 1);
    cluster.check(&[]);
    cluster.pass(1);
    cluster.check(&[(FaultKind::Leader, "no gateway leads")]);
}
