//! A producer receives its verdict even if its gateway dies after storing it.

use lapin::BasicProperties;
use lapin::types::FieldTable;
use serde_json::{Value, json};

use crate::fixture::wire::{AmqpClient, PublishResult};
use crate::fixture::{Fixture, WAIT_TIMEOUT, client, until};

/// Returns the tests' user name at the broker.
pub(super) fn producer(fixture: &Fixture) -> &str {
    let url = &fixture.broker.urls()[0];
    url.split("//").nth(1).unwrap().split(':').next().unwrap()
}

/// Submits through the broker and returns the name of the reply queue.
pub(super) fn order(wire: &AmqpClient, fixture: &Fixture, body: &Value) -> String {
    let user = producer(fixture);
    let queue = format!("gavel.reply.{user}.{}", client::random());
    wire.declare(&queue, FieldTable::default());
    let properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_delivery_mode(2)
        .with_user_id(user.into())
        .with_message_id(client::random().into())
        .with_reply_to(queue.as_str().into());
    let (exchange, body) = (fixture.topology.intake_exchange(), body.to_string());
    let response = wire.publish(&exchange, "submit.test", properties, body.as_bytes());
    assert_eq!(response, PublishResult::Stored);
    queue
}

/// Waits for the reply with this status, and deletes its queue.
pub(super) fn wait_for_reply(wire: &AmqpClient, queue: &str, status: &str) -> Value {
    let mut reply = Value::Null;
    until("the producer is told", WAIT_TIMEOUT, || {
        if let Some((_, body)) = wire.take(queue) {
            reply = serde_json::from_slice(&body).unwrap();
        }
        reply["status"] == status
    });
    wire.delete_queue(queue);
    reply
}

#[test]
fn replies_go_on_from_their_stored_cursor() {
    let fixture = Fixture::new();
    let start = fixture.member("gateway", "g1");
    let mut gateway = fixture.start(
        start
            .clone()
            .set("debug.faults=true")
            .set("debug.die_at=reply-due"),
    );
    gateway.ready();
    let wire = fixture.wire();
    let body = json!({"problem": "sum", "language": "bash", "source": "echo 0"});
    let queue = order(&wire, &fixture, &body);
    until("it is taken", WAIT_TIMEOUT, || wire.take(&queue).is_some());
    let _host = fixture.judgehost("j1");
    gateway.wait(WAIT_TIMEOUT);
    assert!(wire.take(&queue).is_none());
    gateway.start = start;
    gateway.start_again();
    assert_eq!(wait_for_reply(&wire, &queue, "done")["verdict"], "WA");
}
