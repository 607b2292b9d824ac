//! A broker that blocks publishers because of a memory or disk alarm.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::json;

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::post;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// Clears the alarm even if the test fails, because other tests share the broker.
struct Alarm<'a>(&'a Fixture, [&'static str; 2]);

impl Drop for Alarm<'_> {
    fn drop(&mut self) {
        self.0.broker.ctl(1, &self.1);
    }
}

fn names_the_broker(url: &str) {
    let body = json!({"name": "Cup", "startTime": "2047-01-09T09:00:00Z", "duration": "5h"});
    post(url, "/api/v1/contests", &body, &[]).refused(503, "broker_unavailable");
    let status = || client::get(url, "/api/v1/system").unwrap().json()["cluster"].take();
    within("nobody is heard", WAIT_TIMEOUT, || {
        status()["members"] == json!([])
    });
    let cause = "the broker delivers no announcements, so the members' states are unknown";
    assert_eq!(status()["warnings"], json!([cause]));
    assert_eq!(status()["absent"], json!([]));
}

fn a_broker_that_takes_nothing(raise: [&'static str; 2], end: [&'static str; 2]) {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let host = fixture.judgehost("j1");
    let wire = fixture.wire();
    let early = fixture.submit(&Program::right("early"));
    fixture.all_agree(&[&gateway], std::slice::from_ref(&early));
    let mut taken: Vec<_> = (0..12)
        .map(|number| fixture.submit(&Program::asleep(&format!("number {number}"), 1.5)))
        .collect();
    // Freeze the host, so that it cannot finish all jobs while the broker's tool starts.
    host.signal(Signal::STOP);
    fixture.broker.ctl(1, &raise);
    let alarm = Alarm(&fixture, end);
    host.signal(Signal::CONT);
    // Admission refuses immediately and says when to retry.
    let mark = client::random();
    within("the gateway answers 503", Duration::from_secs(20), || {
        let began = Instant::now();
        let reply = client::submit(gateway.url(), &Program::right("late"), Some(&mark)).unwrap();
        assert!(
            began.elapsed() < Duration::from_secs(12),
            "a client hangs: {:?}",
            began.elapsed()
        );
        assert!(
            reply.status == 202 || reply.retry_after.is_some(),
            "{reply:?}"
        );
        reply.status == 503
    });
    let began = Instant::now();
    let reply = client::submit(gateway.url(), &Program::right("late"), Some(&mark)).unwrap();
    assert_eq!(reply.status, 503, "{reply:?}");
    assert!(
        began.elapsed() < Duration::from_secs(3),
        "{:?}",
        began.elapsed()
    );
    // Existing verdicts can still be read.
    let known = client::get(gateway.url(), &format!("/api/v1/submissions/{}", early.id)).unwrap();
    assert_eq!(known.json()["verdict"], "AC");
    // The host finishes its running jobs and starts only as many as its outbox can hold, so some
    // jobs stay in the queue.
    let queue = fixture.topology.job_queue("container", "normal");
    let mut quiet = (wire.ready(&queue), Instant::now());
    within("nothing is pulled any more", WAIT_TIMEOUT, || {
        let now = wire.ready(&queue);
        if now != quiet.0 {
            quiet = (now, Instant::now());
        }
        quiet.1.elapsed() > Duration::from_secs(6)
    });
    assert!(
        quiet.0.is_some_and(|ready| ready > 0),
        "all was pulled: {:?}",
        quiet.0
    );
    assert!(host.metric("gavel_panics_total") == 0.0);
    names_the_broker(gateway.url());
    drop(alarm);
    taken.push(fixture.submit(&Program::right("after")));
    taken.push(early);
    fixture.all_agree(&[&gateway], &taken);
}

/// Asserts that a gateway blames neither a member nor the set-up.
#[track_caller]
fn blames_nobody(gateway: &Member, is_alarm_ending: bool) {
    let system = client::get(gateway.url(), "/api/v1/system").unwrap().json();
    let status = &system["cluster"];
    for warning in status["warnings"].as_array().unwrap() {
        let warning = warning.as_str().unwrap();
        // The broker unblocks one gateway after the other.
        let is_still_blocked = is_alarm_ending && warning.contains(": the broker is unavailable");
        let is_true = is_still_blocked
            || warning.starts_with("the broker delivers no announcements")
            || warning.starts_with("this gateway has not heard all members");
        assert!(is_true, "{warning}");
    }
    assert_eq!(status["absent"], json!([]));
    assert_eq!(gateway.metric("gavel_cluster_faults"), 0.0);
}

#[test]
fn alarm_causes_no_false_advice() {
    /// Members are forgotten after 15 s, and a surplus of consumers is reported 15 s later.
    const ALARM: Duration = Duration::from_secs(35);
    let _row = row(16, "an alarm under two gateways: no member is blamed");
    let fixture = Fixture::new();
    let gateways = [fixture.gateway("g1"), fixture.gateway("g2")];
    let url = gateways[0].url();
    let _host = fixture.judgehost("j1");
    let body = json!({"name": "Cup", "startTime": "2047-01-09T09:00:00Z", "duration": "5h"});
    let contest = post(url, "/api/v1/contests", &body, &[]).json();
    let check = format!("/api/v1/contests/{}/check", contest["id"].as_str().unwrap());
    let all_are_ready = |gateway: &Member| {
        let system = client::get(gateway.url(), "/api/v1/system").unwrap().json();
        let members = system["cluster"]["members"].as_array().unwrap().iter();
        members.filter(|member| member["state"] == "ready").count() == 3
            && system["cluster"]["warnings"] == json!([])
    };
    within("all members are ready", WAIT_TIMEOUT, || {
        gateways.iter().all(all_are_ready)
    });

    fixture.broker.ctl(1, &["set_disk_free_limit", "900GB"]);
    let alarm = Alarm(&fixture, ["set_disk_free_limit", "50MB"]);
    let raised = Instant::now();
    within("the alarm has lasted", 2 * ALARM, || {
        for gateway in &gateways {
            blames_nobody(gateway, false);
        }
        std::thread::sleep(Duration::from_millis(500));
        raised.elapsed() > ALARM
    });
    assert!(gateways[0].metric("gavel_agreement_age_seconds") < 10.0);
    let checked = client::get(url, &check).unwrap();
    assert_eq!(checked.status, 200, "{checked:?}");
    assert!(!checked.text.contains("no_judgehost"), "{checked:?}");
    let drain = "/api/v1/cluster/members/j1/drain";
    post(url, drain, &json!({}), &[]).refused(503, "broker_unavailable");

    drop(alarm);
    within("all members are heard again", WAIT_TIMEOUT, || {
        for gateway in &gateways {
            blames_nobody(gateway, true);
        }
        gateways.iter().all(all_are_ready)
    });
}

#[test]
fn memory_alarm_is_reported_and_loses_no_verdict() {
    panic_after_start("broker-watch");
    let _row = row(
        16,
        "memory alarm: 503 at once, verdicts wait in the outbox, pulling stops",
    );
    a_broker_that_takes_nothing(
        ["set_vm_memory_high_watermark", "0.000001"],
        ["set_vm_memory_high_watermark", "0.4"],
    );
}

#[test]
fn disk_alarm_is_reported_and_loses_no_verdict() {
    let _row = row(16, "disk alarm: the same");
    a_broker_that_takes_nothing(
        ["set_disk_free_limit", "900GB"],
        ["set_disk_free_limit", "50MB"],
    );
}
