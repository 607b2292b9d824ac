//! A broker that blocks publishers because of a memory or disk alarm.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::json;

use crate::cluster::fixture::client::{self, Program};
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
