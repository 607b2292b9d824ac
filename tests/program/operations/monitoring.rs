//! The metrics of a running server, its canary, and the shipped alerts and dashboard.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use serde_json::json;

use crate::common::http::{get, post};
use crate::common::server::{GAVEL, Options, Server};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

fn scrape(server: &Server) -> String {
    get(server.url(), "/metrics").text
}

fn value(server: &Server, series: &str) -> Option<f64> {
    let number = |line: &str| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok();
    scrape(server).lines().find_map(number)
}

fn wait_for(server: &Server, series: &str, holds: impl Fn(f64) -> bool) {
    let deadline = Instant::now() + Duration::from_secs(90);
    while !value(server, series).is_some_and(&holds) {
        assert!(
            Instant::now() < deadline,
            "{series}: {:?}",
            value(server, series)
        );
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn metric_names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    words
        .filter(|it| it.starts_with("gavel_") || it.starts_with("process_"))
        .collect()
}

#[test]
fn the_canary_passes_and_the_alerts_and_dashboard_use_existing_metrics() {
    panic_after_start("canary");
    let options = Options::default().with("canary.interval=1s");
    // The canary keeps to the operator's limits for runs.
    let server = Server::start(options.with("runs.max_time=9s"));
    wait_for(&server, "gavel_canaries_total", |count| count >= 2.0);
    wait_for(&server, "gavel_slots_needed{pool=\"container\"}", |_| true);
    assert_eq!(value(&server, "gavel_canary_failures_total"), Some(0.0));
    assert_eq!(
        value(&server, "gavel_verdicts_total{verdict=\"WA\"}"),
        Some(0.0)
    );
    assert_eq!(value(&server, "gavel_ready"), Some(1.0));
    assert!(value(&server, "gavel_judging_seconds_count") >= Some(2.0));
    assert_eq!(
        get(server.url(), "/api/v1/submissions").json()["submissions"],
        json!([])
    );

    let text = scrape(&server);
    let exported = metric_names(&text);
    for file in [
        include_str!("../../../deploy/monitoring/alerts.yaml"),
        include_str!("../../../deploy/monitoring/dashboard.json"),
    ] {
        let used = metric_names(file);
        assert!(used.len() > 10);
        assert_eq!(&used - &exported, BTreeSet::new());
    }
    for line in text.lines().filter_map(|it| it.strip_prefix("# TYPE ")) {
        let name = line.split(' ').next().unwrap();
        assert!(text.contains(&format!("# HELP {name} ")), "{name}");
    }
}

#[test]
fn the_canary_fails_while_sandboxes_fail_and_recovers() {
    let options = Options::default()
        .with("canary.interval=1s")
        .with("canary.timeout=2s");
    let server = Server::start(
        options
            .with("debug.faults=true")
            .with("admission.breaker.open_seconds=2"),
    );
    wait_for(&server, "gavel_canaries_total", |count| count >= 1.0);
    let fail = |count: u32| {
        let body = json!({"pool": "container", "failures": count});
        let response = post(server.url(), "/api/v1/system/faults", &body, &[]);
        assert_eq!(response.json()["hit"], true, "{response:?}");
    };
    const BREAKER: &str = r#"gavel_pool_breaker_open{pool="container"}"#;
    assert_eq!(value(&server, BREAKER), Some(0.0));
    fail(1_000_000);
    wait_for(&server, BREAKER, |it| it == 1.0);
    wait_for(&server, "gavel_canary_failing", |it| it == 1.0);
    until("the failure is logged", || {
        server.log().contains("the canary was not judged correctly")
    });
    fail(0);
    wait_for(&server, "gavel_canary_failing", |it| it == 0.0);
}

#[test]
fn a_canary_that_starts_and_does_not_end_fails_in_time() {
    let dir = tempfile::tempdir().unwrap();
    // Unlike the self-test, a canary has lines with only a space.
    let hang = r#""-c", "! grep -qx ' ' $0 || sleep 600; . $0""#;
    let default = include_str!("../../../sandboxes/languages/bash.toml");
    let bash = default.replace(r#""--noprofile""#, hang);
    std::fs::write(dir.path().join("bash.toml"), bash).unwrap();
    let options = Options::default()
        .with(&format!("languages.dir={}", dir.path().display()))
        .with("canary.language=bash")
        .with("canary.interval=1s")
        .with("canary.timeout=2s");
    let server = Server::start(options);
    until("the failure is logged", || {
        server.log().contains("no verdict within 2s")
    });
    wait_for(&server, "gavel_canary_failing", |it| it == 1.0);
}

#[test]
fn only_a_finished_backup_counts_and_a_restart_remembers_it() {
    const BACKUP: &str = "gavel_last_backup_timestamp_seconds";
    let mut server = Server::start(Options::default());
    let back_up = |to: &str| {
        let mut command = Command::new(GAVEL);
        command
            .args(["admin", "backup", "-", "--data"])
            .arg(server.data());
        command.stdout(std::fs::File::create(to).unwrap());
        command.output().unwrap().status.success()
    };
    assert!(!back_up("/dev/full"));
    assert_eq!(value(&server, BACKUP), Some(0.0));
    // The server may still be ending the first export.
    assert!((0..20).any(|_| back_up("/dev/null")));
    server.kill();
    server.start_again();
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
    assert!((now - value(&server, BACKUP).unwrap()).abs() < 120.0);
}
