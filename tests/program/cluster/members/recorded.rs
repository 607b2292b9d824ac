//! A stopped cluster of a released version continues on this one. `testdata/released/make-cluster`
//! creates the archive, and says what it contains.

mod broker;

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::agreement::compare_equal;
use super::looks::get;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::waiting::within;

/// The queue of the producer's replies.
const REPLIES: &str = "gavel.reply.gavel.recorded";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Noted {
    /// The address of each gateway's cluster listener.
    listeners: BTreeMap<String, String>,
    /// For each submission, some values of its response by their JSON pointers.
    results: BTreeMap<String, BTreeMap<String, Value>>,
    /// The submission whose verdict only the judgehost has.
    outbox: String,
    /// The submissions whose producer waits for a verdict.
    replied: BTreeSet<String>,
    /// The total of each team of each contest, once all is judged.
    scores: BTreeMap<String, BTreeMap<String, f64>>,
    stopped_at: String,
}

#[test]
fn the_stopped_cluster_of_commit_36b35bad_gives_each_waiting_submission_one_verdict() {
    let fixture = Fixture::new();
    unpack("36b35bad-cluster", &fixture.dir);
    let noted: Noted = read_json(&fixture.dir.join("noted.json"));
    fixture.wire().delete_queue(REPLIES);
    broker::restore(&fixture, read_json(&fixture.dir.join("broker.json")));
    for address in noted.listeners.values() {
        TcpListener::bind(address).expect("the gateways' recorded addresses are free");
    }

    // The gateway that is behind starts first.
    let [second, first] = ["g2", "g1"].map(|name| {
        let listen = format!("cluster.listen={}", noted.listeners[name]);
        fixture.start(member(&fixture, "gateway", name).set(&listen))
    });
    let host = fixture.start(member(&fixture, "judgehost", "j1"));
    for member in [&first, &second, &host] {
        member.ready();
    }
    for id in noted.results.keys() {
        verdict(&first, id, WAIT_TIMEOUT);
    }
    assert_eq!(judged_replies(&fixture, noted.replied.len()), noted.replied);

    // A new gateway builds its store from the recorded stream.
    let fresh = fixture.start(member(&fixture, "gateway", "g3"));
    fresh.ready();
    let gateways = [&first, &second, &fresh];
    let later = fixture.submit(&Program::right("after the upgrade"));
    let replica = fixture.all_agree(&gateways, &[later]);
    compare_equal(&first, gateways.len());
    assert_eq!(replica.submissions.len(), noted.results.len() + 1);
    for (id, values) in &noted.results {
        let view = &replica.submissions[id];
        for (pointer, value) in values {
            assert_eq!(view.pointer(pointer), Some(value), "{pointer} of {view}");
        }
    }
    let ended_at = replica.submissions[&noted.outbox]["endedAt"].as_str();
    assert!(
        *ended_at.unwrap() < *noted.stopped_at,
        "it was judged again"
    );
    for gateway in gateways {
        for (contest, expected) in &noted.scores {
            assert_eq!(&totals(gateway, contest), expected, "{contest}");
        }
        assert!(!gateway.log().contains("snapshot"));
    }
}

/// Unpacks the members' data, and replaces the fixture's secret with theirs.
pub(super) fn unpack(name: &str, dir: &Path) {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released");
    let unpacked = Command::new("tar")
        .arg("-xzf")
        .arg(released.join(format!("{name}.tar.gz")))
        .current_dir(dir)
        .status();
    assert!(unpacked.unwrap().success());
}

pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> T {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Returns the start options of a member that deletes nothing, however old the archive is.
fn member(fixture: &Fixture, role: &'static str, name: &str) -> Start {
    fixture
        .member(role, name)
        .set("languages.only=bash")
        .set("retention.keep_days=0")
        .set("retention.keep_contest_days=0")
        .set("retention.keep_output_seconds=0")
}

/// Waits for the verdicts of `count` submissions in the producer's queue, and returns their ids.
fn judged_replies(fixture: &Fixture, count: usize) -> BTreeSet<String> {
    let wire = fixture.wire();
    let mut ids = BTreeSet::new();
    within("the producer has its verdicts", WAIT_TIMEOUT, || {
        while let Some((_, body)) = wire.take(REPLIES) {
            let reply: Value = serde_json::from_slice(&body).unwrap();
            if reply["verdict"].is_string() {
                ids.insert(reply["id"].as_str().unwrap().to_owned());
            }
        }
        ids.len() >= count
    });
    wire.delete_queue(REPLIES);
    ids
}

fn totals(gateway: &Member, contest: &str) -> BTreeMap<String, f64> {
    let scoreboard = get(gateway, &format!("/api/v1/contests/{contest}/scoreboard")).json();
    let mut totals = BTreeMap::new();
    for row in scoreboard["rows"].as_array().unwrap() {
        let team = row["teamId"].as_str().unwrap().to_owned();
        totals.insert(team, row["score"].as_f64().unwrap());
    }
    totals
}
