//! TLS at the gateways' cluster listeners.

use std::process::Command;

use serde_json::json;

use super::looks::system;
use super::uploads::{all_have, upload};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Start;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::Caller;
use crate::common::waiting::within;
use crate::common::workspaces::{TerminalClient, make};

/// Runs the guide's commands in a new directory, and returns it.
fn certificates(fixture: &Fixture, name: &str, host: &str) -> String {
    let guide = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/operate/cluster.md");
    let guide = std::fs::read_to_string(guide).unwrap();
    let block = guide.split("```").find(|it| it.contains("openssl req"));
    let script = block.unwrap()["sh".len()..].replace("DNS:g1.internal", host);
    let dir = fixture.dir.join(name);
    std::fs::create_dir(&dir).unwrap();
    let output = Command::new("sh")
        .args(["-ec", &script])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    dir.display().to_string()
}

fn trusting(start: Start, dir: &str) -> Start {
    start.set(&format!("cluster.ca_file={dir}/ca.pem"))
}

fn serving(start: Start, dir: &str) -> Start {
    trusting(start, dir)
        .set(&format!("cluster.tls.certificate={dir}/g1.pem"))
        .set(&format!("cluster.tls.key={dir}/g1.key"))
}

#[test]
fn packages_builds_workspaces_and_copies_travel_over_tls() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    let dir = certificates(&fixture, "tls", "IP:127.0.0.1");
    let secure = fixture.start(serving(fixture.member("gateway", "g1"), &dir));
    let start = trusting(fixture.member("judgehost", "j1"), &dir);
    let _host = fixture.start(start.set("workspaces.host=true"));
    let large = fixture.submit(&Program::right(&"x".repeat(40_000)));
    fixture.all_agree(&[&secure], &[large]);
    let url = system(&secure)["cluster"]["members"][0]["url"].take();
    assert!(url.as_str().unwrap().starts_with("https://"), "{url}");
    let job = anyone.start_import(secure.url(), "built", &["0"]);
    anyone.await_import(secure.url(), &job, "status", "succeeded");
    secure.logs("a workspace host connected", WAIT_TIMEOUT);
    TerminalClient::at(secure.url(), &make(secure.url(), &json!({}))).sees("$");

    let plain = fixture.start(trusting(fixture.member("gateway", "g2"), &dir));
    plain.ready();
    for (gateway, problem) in [(&plain, "one"), (&secure, "two")] {
        let hash = upload(&fixture, gateway, problem, "42");
        all_have(&[&secure, &plain], problem, &[&hash]);
        assert!(!gateway.log().contains("took no copy"));
    }
    assert_eq!(system(&plain)["cluster"]["warnings"], json!([]));
}

#[test]
fn a_certificate_for_another_host_or_from_another_authority_is_refused_and_reported() {
    let fixture = Fixture::new();
    let dir = certificates(&fixture, "tls", "DNS:other.invalid");
    let secure = fixture.start(serving(fixture.member("gateway", "g1"), &dir));
    let _trusting = fixture.start(trusting(fixture.member("gateway", "g2"), &dir));
    let start = fixture.member("judgehost", "j1");
    let host = fixture.start(start.set("workspaces.host=true"));
    for reason in ["not valid for name", "UnknownIssuer"] {
        within(reason, WAIT_TIMEOUT, || {
            system(&secure)["cluster"]["warnings"]
                .to_string()
                .contains(reason)
        });
    }
    host.logs("the workspace host failed to connect", WAIT_TIMEOUT);
    assert!(!secure.log().contains("a workspace host connected"));
}
