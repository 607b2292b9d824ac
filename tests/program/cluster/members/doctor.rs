//! `gavel doctor` checks the configured broker.

use std::process::Command;

use serde_json::Value;

use crate::cluster::fixture::Fixture;
use crate::common::server::GAVEL;

fn examine(fixture: &Fixture, url: &str) -> (Option<i32>, Value) {
    let mut doctor = Command::new(GAVEL);
    // The tests' `GAVEL_` variables are not settings of the program.
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GAVEL_")) {
        doctor.env_remove(name);
    }
    let output = doctor
        .args(["doctor", "--quick", "--json"])
        .current_dir(&fixture.dir)
        .env("GAVEL_AMQP_URLS", url)
        .env("GAVEL_AMQP_PREFIX", fixture.topology.prefix())
        .output()
        .unwrap();
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)));
    let findings = report["findings"].as_array().unwrap();
    let broker = findings.iter().find(|one| one["name"] == "broker").cloned();
    (
        output.status.code(),
        broker.expect("it looks at the broker"),
    )
}

#[test]
fn doctor_reports_the_health_of_the_broker() {
    let fixture = Fixture::new();
    let url = &fixture.broker.urls()[0];
    let (_, broker) = examine(&fixture, url);
    assert_eq!(broker["health"], "ok", "{broker}");
    let detail = broker["detail"].as_str().unwrap();
    assert!(
        detail.starts_with("RabbitMQ ") && detail.contains("first start"),
        "{detail}"
    );
    drop(fixture.gateway("g1"));
    let (_, broker) = examine(&fixture, url);
    let detail = broker["detail"].as_str().unwrap();
    assert!(detail.contains("configured correctly"), "{detail}");

    let (code, broker) = examine(&fixture, "amqp://gavel:no@127.0.0.1:1");
    assert_eq!(
        (code, broker["health"].as_str()),
        (Some(1), Some("missing"))
    );
    assert!(
        broker["fix"].as_str().unwrap().contains("amqp.urls"),
        "{broker}"
    );
    let wrong = url.replacen("amqp://gavel:", "amqp://gavel:x", 1);
    let (code, broker) = examine(&fixture, &wrong);
    assert_eq!(
        (code, broker["health"].as_str()),
        (Some(1), Some("missing"))
    );
    assert!(!broker.to_string().contains(&wrong), "no secrets: {broker}");
    let queue = fixture.topology.job_queue("container", "high");
    let wire = fixture.wire();
    wire.delete_queue(&queue);
    wire.declare(&queue, lapin::types::FieldTable::default());
    let (code, broker) = examine(&fixture, url);
    assert_eq!(
        (code, broker["health"].as_str()),
        (Some(1), Some("missing"))
    );
    assert!(
        broker["detail"].as_str().unwrap().contains(&queue),
        "{broker}"
    );
    wire.delete_queue(&queue);
}
