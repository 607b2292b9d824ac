//! The background tasks of a cluster: their leadership, their failures and their restarts.

use serde_json::json;

use super::runs::{stdout, submit_run};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{get, post};
use crate::common::people::Caller;
use crate::common::receiver::{OK, Receiver};
use crate::common::tasks::{fail_and_recover_all, panic_after_start};
use crate::common::workspaces::{TerminalClient, make};

#[test]
fn a_gateway_sends_the_webhooks_of_a_leader_that_does_not_keep_up() {
    let fixture = Fixture::new();
    let receiver = Receiver::with(OK);
    let _host = fixture.judgehost("j1");
    let mut gateway = fixture.start(
        fixture
            .member("gateway", "g1")
            .set("webhooks.allow=127.0.0.1"),
    );
    gateway.ready();
    gateway.logs("leads", WAIT_TIMEOUT);
    // This client wins the next election, and never reads the stream.
    let client = fixture.wire();
    let _leader = client.occupy(&fixture.topology.leader_queue());
    gateway.kill();
    gateway.start_again();
    gateway.ready();
    let webhook = json!({"url": receiver.url()});
    assert_eq!(
        post(gateway.url(), "/api/v1/webhooks", &webhook, &[]).status,
        201
    );
    assert_eq!(stdout(&gateway, &submit_run(&gateway, "a")), "a");
    receiver.wait_for_requests(OK, 1);
    assert_eq!(
        get(gateway.url(), "/api/v1/system").json()["cluster"]["leads"],
        false
    );
}

#[test]
fn a_member_judges_builds_and_hosts_workspaces_after_its_tasks_panicked() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    panic_after_start("jobs disk-watch builds tunnels prefetching");
    let _host = fixture.start(fixture.member("serve", "s1").set("workspaces.host=true"));
    let gateway = fixture.gateway("g1");
    fixture.all_agree(&[&gateway], &[fixture.submit(&Program::right("one"))]);
    let job = anyone.start_import(gateway.url(), "built", &["0"]);
    anyone.await_import(gateway.url(), &job, "status", "succeeded");
    gateway.logs("a workspace host connected", WAIT_TIMEOUT);
    TerminalClient::at(gateway.url(), &make(gateway.url(), &json!({}))).sees("$");
}

#[test]
fn failure_and_recovery_of_each_task_of_a_member_are_reported() {
    let fixture = Fixture::new();
    let member = fixture.start(fixture.member("serve", "s1").set("debug.faults=true"));
    member.ready();
    member.logs("leads", WAIT_TIMEOUT);
    let names = fail_and_recover_all(&member);
    for expected in ["answering", "erased-programs", "known-gateways"] {
        assert!(names.iter().any(|name| name == expected), "{names:?}");
    }
    fixture.all_agree(&[&member], &[fixture.submit(&Program::right("one"))]);
}
