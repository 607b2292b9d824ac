//! Gateways that have moved their sources to an object store.

use std::assert_matches;
use std::sync::Arc;

use actors::problems::{Entry, Inventory, VersionMark, VersionState};
use cluster::transfer::{PackageBucket, TransferClient, TransferError};
use judging::ids::Timestamp;
use judging::packages::{self, ProblemPackage};
use supervision::clock::SystemClock;

use super::streams::{keep_little, submit_long};
use super::transfers::client_config;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::get;
use crate::common::packages::Package;
use crate::common::seaweed::{Seaweed, local_artifacts};
use crate::common::waiting::within;

fn gateway(fixture: &Fixture, s3: &Seaweed, name: &str) -> Member {
    let mut start = fixture.member("gateway", name);
    start.env.extend(s3.env());
    let gateway = fixture.start(start);
    gateway.ready();
    gateway
}

fn wait_for_eviction(gateway: &Member) {
    let is_empty = || local_artifacts(&gateway.start.data) == 0;
    within("all files are moved", WAIT_TIMEOUT, is_empty);
}

fn assert_has_source(gateway: &Member, id: &str) {
    let response = get(gateway.url(), &format!("/api/v1/submissions/{id}/source"));
    assert_eq!(
        response.text.matches("padding").count(),
        700,
        "{response:?}"
    );
}

#[test]
fn a_new_stream_keeps_evicted_sources_and_an_outage_stops_no_judging() {
    let fixture = Fixture::new();
    let mut s3 = Seaweed::start();
    let mut first = gateway(&fixture, &s3, "g1");
    let _host = fixture.judgehost("j1");
    let taken = submit_long(&fixture, "early", 3);
    fixture.all_agree(&[&first], &taken);
    wait_for_eviction(&first);
    first.kill();
    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());
    first.start_again();
    first.logs("has the cluster's history again", WAIT_TIMEOUT);
    let second = fixture.gateway("g2");
    for one in &taken {
        assert_eq!(verdict(&second, &one.id, WAIT_TIMEOUT), "AC");
        assert_has_source(&second, &one.id);
    }

    // This source is large enough to travel in a message of its own.
    let large = Program::right(&"x".repeat(40_000));
    verdict(&first, &fixture.submit(&large).id, WAIT_TIMEOUT);
    wait_for_eviction(&first);
    s3.kill();
    assert_eq!(
        verdict(&first, &fixture.submit(&large).id, WAIT_TIMEOUT),
        "AC"
    );
    let path = format!("/api/v1/submissions/{}/source", taken[0].id);
    get(first.url(), &path).refused(503, "object_store_unavailable");
}

#[test]
fn a_snapshot_includes_evicted_sources_and_each_gateway_has_its_own_objects() {
    let fixture = Fixture::new();
    let s3 = Seaweed::start();
    let policy = keep_little(&fixture);
    let first = gateway(&fixture, &s3, "g1");
    let _host = fixture.judgehost("j1");
    let taken = submit_long(&fixture, "early", 30);
    fixture.all_agree(&[&first], &taken);
    wait_for_eviction(&first);
    let second = gateway(&fixture, &s3, "g2");
    fixture.all_agree(&[&first, &second], &taken);
    assert!(second.log().contains("a peer's snapshot"));
    wait_for_eviction(&second);
    taken
        .iter()
        .for_each(|it| assert_has_source(&second, &it.id));
    assert_eq!(s3.keys("site").len(), 2 * taken.len());
    fixture.broker.ctl(1, &["clear_policy", &policy]);
}

#[test]
fn the_bucket_stores_each_file_once_and_removes_only_what_deleted_versions_had() {
    const DAY: i64 = 86_400_000;
    let fixture = Fixture::new();
    let s3 = Seaweed::start();
    crate::common::tasks::panic_after_start("package-bucket");
    let gateway = gateway(&fixture, &s3, "g1");
    crate::common::tasks::fail_and_recover(&gateway, "package-bucket");
    let bucket = PackageBucket::new(s3.tier());
    let client = |name| {
        let mut config = client_config(&fixture, name, &[&gateway]);
        config.bucket = Some(bucket.clone());
        TransferClient::new(config).unwrap()
    };
    let runtime = actix_web::rt::Runtime::new().unwrap();
    let writer = client("writer");
    let [old, new] = ["1\n", "2\n"].map(|answer| {
        let dir = fixture.dir.join(answer.trim());
        Package::new(&dir, "p", 64).testcase("secret/1", &"1 ".repeat(600_000), &answer.repeat(2));
        let package = Arc::new(packages::load(&dir.join("p")).unwrap());
        assert!(runtime.block_on(writer.store_in_bucket(&package)).unwrap());
        package
    });
    let fetch = |name, it: &ProblemPackage| runtime.block_on(client(name).package(&it.id, it.hash));
    let now = SystemClock::shared().now().0;
    // Sweeps after `days`, and counts the objects. The old version was deleted on `deleted_on`.
    let sweep = |days: i64, deleted_on: i64, fate_of_new| {
        let entries =
            [(&old, VersionState::Deleted), (&new, fate_of_new)].map(|(it, fate)| Entry {
                problem: it.id.clone(),
                hash: it.hash,
                mark: VersionMark {
                    at: Timestamp(now + deleted_on * DAY),
                    number: 0,
                    fate,
                },
            });
        let versions = Inventory::from(entries.to_vec());
        bucket
            .sweep(&versions, Timestamp(now + days * DAY))
            .unwrap();
        s3.keys("site/packages").len()
    };
    // There are five shared files, two answers and two manifests.
    assert_eq!(sweep(0, -2, VersionState::Uploaded), 9, "stored again");
    assert_eq!(sweep(2, 2, VersionState::Uploaded), 9, "just deleted");
    fetch("a", &old).unwrap();
    assert_eq!(sweep(2, 0, VersionState::Uploaded), 7);
    assert_matches!(fetch("b", &old), Err(TransferError::NotFound(_)));
    fetch("c", &new).unwrap();

    let keys = s3.keys("site/packages");
    let manifest = keys.iter().find(|it| it.contains("manifests")).unwrap();
    s3.put(&manifest.replace(&new.hash.to_string(), "sweeping"), "x");
    assert!(runtime.block_on(writer.store_in_bucket(&new)).is_err());
    assert_eq!(sweep(2, 0, VersionState::Uploaded), 7, "an old marker");
    s3.put(&keys[0], "damaged");
    assert_matches!(fetch("d", &new), Err(TransferError::Failed { .. }));
    assert_eq!(sweep(2, 0, VersionState::Deleted), 0);
}

#[test]
fn a_cluster_does_not_sweep_a_prefix_that_another_uses() {
    let fixture = Fixture::new();
    let s3 = Seaweed::start();
    s3.tier()
        .bucket
        .register_directory_user("site/packages", "other")
        .unwrap();
    gateway(&fixture, &s3, "g1").logs("another cluster uses the same objects", WAIT_TIMEOUT);
}
