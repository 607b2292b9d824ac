//! A producer receives its verdict even if its gateway dies after storing it.

use lapin::BasicProperties;
use lapin::types::FieldTable;
use serde_json::{Value, json};

use crate::stand::wire::{Answer, Wire};
use crate::stand::{PATIENCE, Stand, client, until};

/// Returns the tests' user name at the broker.
pub(super) fn producer(stand: &Stand) -> &str {
    let url = &stand.broker.urls()[0];
    url.split("//").nth(1).unwrap().split(':').next().unwrap()
}

/// Submits through the broker and returns the name of the reply queue.
pub(super) fn order(wire: &Wire, stand: &Stand, body: &Value) -> String {
    let user = producer(stand);
    let queue = format!("gavel.reply.{user}.{}", client::random());
    wire.declare(&queue, FieldTable::default());
    let properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_delivery_mode(2)
        .with_user_id(user.into())
        .with_message_id(client::random().into())
        .with_reply_to(queue.as_str().into());
    let (exchange, body) = (stand.topology.intake_exchange(), body.to_string());
    let answer = wire.publish(&exchange, "submit.test", properties, body.as_bytes());
    assert_eq!(answer, Answer::Stored);
    queue
}

/// Waits for the reply with this status, and deletes its queue.
pub(super) fn told_of(wire: &Wire, queue: &str, status: &str) -> Value {
    let mut reply = Value::Null;
    until("the producer is told", PATIENCE, || {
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
    let stand = Stand::new();
    let start = stand.member("gateway", "g1");
    let mut gateway = stand.start(
        start
            .clone()
            .set("debug.faults=true")
            .set("debug.die_at=reply-due"),
    );
    gateway.ready();
    let wire = stand.wire();
    let body = json!({"problem": "sum", "language": "bash", "source": "echo 0"});
    let queue = order(&wire, &stand, &body);
    until("it is taken", PATIENCE, || wire.take(&queue).is_some());
    let _host = stand.judgehost("j1");
    gateway.wait(PATIENCE);
    assert!(wire.take(&queue).is_none());
    gateway.start = start;
    gateway.start_again();
    assert_eq!(told_of(&wire, &queue, "done")["verdict"], "WA");
}
