//! Erased text leaves the broker's stream by the date that the erasure names.

use std::time::UNIX_EPOCH;

use judging::times::parse_time;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::{Value, json};

use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::Caller;
use crate::common::rejudging::{Jury, expect, text};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;
use crate::operations::deleting::has_text;
use crate::operations::erased_text::new_mark;

/// Creates the stream before any gateway does.
fn create_stream(fixture: &Fixture, max_age: &str, max_bytes: i64, segment_bytes: i64) {
    let mut arguments = FieldTable::default();
    for (name, value) in [
        ("x-queue-type", AMQPValue::LongString("stream".into())),
        ("x-max-age", AMQPValue::LongString(max_age.into())),
        ("x-max-length-bytes", AMQPValue::LongLongInt(max_bytes)),
        (
            "x-stream-max-segment-size-bytes",
            AMQPValue::LongLongInt(segment_bytes),
        ),
    ] {
        arguments.insert(name.into(), value);
    }
    let stream = fixture.topology.event_stream();
    fixture.wire().declare(&stream, arguments);
}

fn submit_as(user: &str, gateway: &Member, who: &Caller, mark: &str) {
    let who = who.with("x-gavel-user", user);
    let body = json!({"source": Program::right(mark).source});
    let id = text(&who.offer(gateway.url(), &body).json()["id"]);
    who.follow(gateway.url(), &id);
}

/// Erases a user, and returns in how many days the text is said to be gone.
fn erase(user: &str, gateway: &Member, jury: &Jury) -> i64 {
    let path = format!("users/{user}/erase");
    let erased = expect(200, jury.post(gateway.url(), &path, &Value::Null));
    assert_eq!(erased["submissions"], 1);
    let deadline = parse_time(&text(&erased["leavesFilesBy"])).unwrap();
    let now_ms = UNIX_EPOCH.elapsed().unwrap().as_millis() as f64;
    ((deadline.0 as f64 - now_ms) / 86_400_000.0).round() as i64
}

#[test]
fn erased_source_leaves_the_stream_of_a_quiet_cluster() {
    panic_after_start("stream-padding");
    let fixture = Fixture::new();
    // Neither the size nor the test's own messages make the broker close or delete a segment.
    create_stream(&fixture, "14s", 1_000_000_000, 1_000_000);
    let mut gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let jury = Jury::new(Caller::default(), gateway.url());
    let mark = new_mark();
    submit_as("bob", &gateway, &jury.who, "kept");
    submit_as("ada", &gateway, &jury.who, &mark);
    let streams = fixture.broker.stream_directory();
    assert!(has_text(&streams, &mark));
    assert_eq!(erase("ada", &gateway, &jury), 30);

    within("the stream lacks the source", WAIT_TIMEOUT, || {
        !has_text(&streams, &mark)
    });

    // The gateway's stored position has moved on with the padding, so it resumes from there.
    assert!(gateway.terminate(WAIT_TIMEOUT).success());
    gateway.start_again();
    gateway.ready();
    let log = gateway.log();
    let attached = log
        .lines()
        .rfind(|it| it.contains("attached to the stream"));
    assert!(attached.unwrap().contains(r#""resumes":true"#), "{log}");
    assert!(!log.contains("cannot be read"), "{log}");
    assert_eq!(erase("bob", &gateway, &jury), 30);
}

#[test]
fn erasure_names_the_date_of_a_stream_of_90_days_until_that_is_replaced() {
    let fixture = Fixture::new();
    create_stream(&fixture, "90D", 20_000_000_000, 50_000_000);
    let gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let jury = Jury::new(Caller::default(), gateway.url());
    for user in ["ada", "bob"] {
        submit_as(user, &gateway, &jury.who, user);
    }
    assert_eq!(erase("ada", &gateway, &jury), 99);
    assert!(!gateway.log().contains("another amqp.stream_size"));

    let stream = fixture.topology.event_stream();
    fixture.wire().delete_queue(&stream);
    gateway.logs("lost the stream", WAIT_TIMEOUT);
    fixture.submit(&Program::right("in the new stream"));
    assert_eq!(erase("bob", &gateway, &jury), 30);
}
