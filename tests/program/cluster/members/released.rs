//! Members of 0.4.0, which `deploy/test upgrade` builds, beside those of this version.

mod rounds;

use std::time::Duration;

use serde_json::json;

use super::agreement::compare_equal;
use super::records::{agree, write_concurrently};
use super::streams::{keep_little, submit_long};
use super::uploads::{all_have, upload};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::get;
use crate::common::server::GAVEL;
use crate::common::waiting::within;

fn released(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    start_released(fixture, fixture.member(role, name))
}

fn start_released(fixture: &Fixture, mut start: Start) -> Member {
    let program = std::env::var_os("GAVEL_TEST_RELEASED");
    start.program = program
        .expect("GAVEL_TEST_RELEASED is what deploy/released prints")
        .into();
    let member = fixture.start(start.set("admission.address_bucket.burst=1000000"));
    member.ready();
    member
}

fn upgrade(member: &mut Member) {
    assert!(member.terminate(WAIT_TIMEOUT).success());
    member.start.program = GAVEL.into();
    member.start_again();
    member.ready();
}

#[test]
fn a_rolling_upgrade_under_load_loses_nothing_and_needs_no_snapshot() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|name| released(&fixture, "gateway", name));
    let mut host = released(&fixture, "judgehost", "j1");
    let early = upload(&fixture, &first, "early", "42");
    let taken = [Program::right("old"), Program::wrong("old")].map(|one| fixture.submit(&one));
    fixture.all_agree(&[&first, &last], &taken);

    // One opens the old store, and one reads the old stream.
    let load = Load::start(&fixture.directory, Duration::from_secs(1));
    upgrade(&mut first);
    let fresh = fixture.gateway("g3");
    write_concurrently(&fixture, &[&first, &fresh, &last], "mixed");
    agree(&[&first, &fresh, &last], "mixed", 10);
    compare_equal(&first, 3);
    upgrade(&mut last);
    load.take(10);
    upgrade(&mut host);
    let all = [&first, &fresh, &last];
    all_have(&all, "early", &[&early]);
    compare_equal(&first, 3);
    fixture.nothing_lost(&all, &load.stop());
    fixture.all_agree(&all, &taken);
    for gateway in all {
        assert!(!gateway.log().contains("snapshot"));
    }
}

#[test]
fn gateways_that_have_purged_differently_agree_after_the_upgrade() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|name| released(&fixture, "gateway", name));
    let start = fixture.member("gateway", "g3");
    let default = start.arguments.clone();
    let start = start.set("retention.every_seconds=1");
    let mut hasty = start_released(&fixture, start.set("retention.keep_seconds=3"));
    let mut host = released(&fixture, "judgehost", "j1");
    let taken = [Program::right("old"), Program::wrong("old")].map(|one| fixture.submit(&one));
    fixture.all_agree(&[&first, &last], &taken);
    within("one gateway has deleted them", WAIT_TIMEOUT, || {
        let path = format!("/api/v1/submissions/{}", taken[1].id);
        get(hasty.url(), &path).status == 404
    });

    hasty.start.arguments = default;
    hasty.may_differ = true;
    upgrade(&mut hasty);
    let load = Load::start(&fixture.directory, Duration::from_millis(300));
    for member in [&mut first, &mut host, &mut last] {
        load.take(5);
        upgrade(member);
    }
    hasty.logs("a peer's snapshot was taken over", WAIT_TIMEOUT);
    load.take(5);
    hasty.ready();
    let all = [&first, &last, &hasty];
    fixture.nothing_lost(&all, &load.stop());
    fixture.all_agree(&all, &taken);
    compare_equal(&first, 3);
    assert_eq!(hasty.metric("gavel_stores_set_aside"), 0.0);
}

#[test]
fn gateways_of_both_versions_take_snapshots_from_each_other() {
    let fixture = Fixture::new();
    let policy = keep_little(&fixture);
    let mut first = released(&fixture, "gateway", "g1");
    let _host = released(&fixture, "judgehost", "j1");
    let early = upload(&fixture, &first, "early", "42");
    let mut taken = submit_long(&fixture, "early", 40);
    fixture.all_agree(&[&first], &taken);

    let newer = fixture.gateway("g2");
    assert!(newer.log().contains("a peer's snapshot was taken over"));
    // It stays known to the others, so the cluster still admits its version.
    assert!(first.terminate(WAIT_TIMEOUT).success());
    taken.extend(submit_long(&fixture, "late", 40));
    fixture.all_agree(&[&newer], &taken);

    let older = released(&fixture, "gateway", "g3");
    assert!(older.log().contains("a peer's snapshot was taken over"));
    fixture.all_agree(&[&newer, &older], &taken);
    all_have(&[&newer, &older], "early", &[&early]);
    compare_equal(&newer, 2);
    fixture.broker.ctl(1, &["clear_policy", &policy]);
}

/// Version 0.4.0 refuses these requests while a member does not announce what they need.
#[test]
fn a_gateway_of_an_older_release_accepts_requests_beside_newer_members() {
    let fixture = Fixture::new();
    let old = released(&fixture, "gateway", "g2");
    let new = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let send = |path: &str, body: serde_json::Value| {
        let response = crate::common::http::post(old.url(), &format!("/api/v1/{path}"), &body, &[]);
        assert!(response.status < 300, "{path}: {response:?}");
        response.json()
    };
    // The first commit comes from this version.
    super::staleness::create(&new, "first");
    let contest = send(
        "contests",
        json!({"name": "Exam", "startTime": "2099-01-01T09:00:00Z", "duration": "1h",
            "scoreboardVisibility": "staff"}),
    );
    assert_eq!(contest["scoringVersion"], 2);
    let function = json!({"name": "lambda", "parameters": [], "returns": "char"});
    let testcases = json!([{"args": [], "expected": "a", "sample": true}]);
    send(
        "problems",
        json!({"id": "f", "function": function, "testcases": testcases}),
    );
    send(
        "submissions",
        json!({"problem": "f", "language": "python3", "source": "pass", "samplesOnly": true}),
    );
    send("rejudgings", json!({"language": "c"}));
    let run = super::runs::submit_run(&old, "kept");
    assert_eq!(super::runs::stdout(&new, &run), "kept");
    let status = super::looks::system(&new);
    let warnings = status["cluster"]["warnings"].as_array().unwrap();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].to_string().contains("g2: it has version 0.4.0"));
}
