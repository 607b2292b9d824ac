//! Import jobs in a cluster, where judgehosts build the tests.

use super::uploads::all_have;
use crate::cluster::fixture::Fixture;
use crate::common::imports::archive;
use crate::common::people::Caller;

#[test]
fn an_import_job_runs_on_a_judgehost_and_is_visible_at_every_gateway() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let unwanted = anyone.start_import(first.url(), "unwanted", &["0"]);
    let job = anyone.start_import(first.url(), "built", &["0", "0"]);
    assert_eq!(anyone.start_import(second.url(), "built", &["0", "0"]), job);
    anyone.await_import(second.url(), &job, "status", "queued");
    assert_eq!(anyone.cancel_import(second.url(), &unwanted).status, 200);
    anyone.await_import(first.url(), &unwanted, "status", "cancelled");

    let _host = fixture.judgehost("j1");
    let view = anyone.await_import(second.url(), &job, "status", "succeeded");
    all_have(
        &[&first, &second],
        "built",
        &[view["result"]["hash"].as_str().unwrap()],
    );
    let test = anyone
        .get(second.url(), "problems/built/testcases/2")
        .json();
    assert_eq!([&test["input"], &test["output"]], ["1 1\n", "2\n"]);
    let broken = anyone.post_zip(second.url(), "problems?id=broken", &archive(&["never"]));
    broken.refused(422, "package_build");
    assert_eq!(anyone.get(first.url(), "problems/unwanted").status, 404);
}
