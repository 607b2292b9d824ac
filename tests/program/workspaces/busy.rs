//! Workspaces on a machine whose CPUs have other work.

use std::process::Command;

use serde_json::json;

use super::WorkspaceFixture;
use super::races::{result, start};
use crate::common::http::get;
use crate::common::waiting::until;
use crate::common::workspaces::TerminalClient;

const COMPUTES: &str = r#"command = ["bash", "-c", "echo set; read; for ((i = 0; i < 200000; i++)); do :; done"]
finish = "exit"
check = ""
ttl = "4s""#;

#[test]
fn a_cpu_starved_contender_gets_a_notice_and_is_not_charged_for_waiting() {
    let files = [
        ("profiles/computes.toml", COMPUTES),
        ("profiles/sleeps.toml", "command = ['sleep', '99']"),
    ];
    let fixture = WorkspaceFixture::with(&files, &[]);
    let (path, mut feed) = start(&fixture, &["computes", "sleeps"]);
    let view = || get(fixture.url(), &path).json()["job"]["computesResult"].take();
    let mut terminal = TerminalClient::at(fixture.url(), view()["id"].as_str().unwrap());
    terminal.sees("set");
    let load = Vec::from_iter(actors::pool::resources::allowed_cpus().iter().map(|cpu| {
        let script = format!("taskset -c {cpu} timeout 6 sh -c 'while :; do :; done'");
        Command::new("sh").args(["-c", &script]).spawn().unwrap()
    }));
    terminal.types("\n");
    until("it says why it waits", || {
        view()["notices"].to_string().contains("workspaces.cpus")
    });
    for mut process in load {
        process.wait().unwrap();
    }
    let job = result(&mut feed);
    let seconds = |name: &str| job["computesResult"][name].as_f64().unwrap();
    assert_eq!(
        json!([job["winner"], job["sleepsResult"]["reason"]]),
        json!(["computes", "expired"]),
        "{job}"
    );
    assert!(
        seconds("bellSeconds") > 4.0 && seconds("countedSeconds") < 4.0,
        "{job}"
    );
}
