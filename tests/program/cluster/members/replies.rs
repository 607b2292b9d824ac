//! Producers receive their replies, whatever happens to their queues and to the gateways.

use cluster::messages::{string_value, with_header};
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::{Value, json};

use crate::cluster::fixture::wire::{AmqpClient, PublishResult};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, client, verdict};
use crate::common::http::post;
use crate::common::people::{Caller, admin};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// Returns the tests' user name at the broker.
pub(super) fn producer(fixture: &Fixture) -> &str {
    let url = &fixture.broker.urls()[0];
    url.split("//").nth(1).unwrap().split(':').next().unwrap()
}

/// Returns an allowed name for a reply queue.
pub(crate) fn queue_name(fixture: &Fixture) -> String {
    format!("gavel.reply.{}.{}", producer(fixture), client::random())
}

/// Returns the properties of a new request whose replies go to `queue`.
pub(crate) fn properties(fixture: &Fixture, queue: &str) -> BasicProperties {
    BasicProperties::default()
        .with_content_type("application/json".into())
        .with_delivery_mode(2)
        .with_user_id(producer(fixture).into())
        .with_message_id(client::random().into())
        .with_reply_to(queue.into())
}

pub(crate) fn send(
    wire: &AmqpClient,
    fixture: &Fixture,
    properties: BasicProperties,
    body: &Value,
) {
    let exchange = fixture.topology.intake_exchange();
    let body = body.to_string();
    let response = wire.publish(&exchange, "submit.test", properties, body.as_bytes());
    assert_eq!(response, PublishResult::Stored);
}

/// Submits through the broker and returns the name of the reply queue.
pub(super) fn order(wire: &AmqpClient, fixture: &Fixture, body: &Value) -> String {
    let queue = queue_name(fixture);
    wire.declare(&queue, FieldTable::default());
    send(wire, fixture, properties(fixture, &queue), body);
    queue
}

/// Like [`order`], for a message that has waited in the queue for ten minutes.
pub(super) fn delayed_order(wire: &AmqpClient, fixture: &Fixture, body: &Value) -> String {
    let queue = queue_name(fixture);
    let sent_at = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() - 600;
    wire.declare(&queue, FieldTable::default());
    send(
        wire,
        fixture,
        properties(fixture, &queue).with_timestamp(sent_at),
        body,
    );
    queue
}

/// Returns a wrong submission with a new id.
fn wrong() -> Value {
    json!({"id": uuid::Uuid::now_v7(), "problem": "sum", "language": "bash", "source": "echo 0"})
}

/// Waits for the next reply, and returns its type and body.
pub(crate) fn next_reply(wire: &AmqpClient, queue: &str) -> (String, Value) {
    let mut reply = None;
    within("a reply arrives", WAIT_TIMEOUT, || {
        reply = wire.take(queue);
        reply.is_some()
    });
    let (properties, body) = reply.unwrap();
    let kind = properties.kind().as_ref().unwrap().to_string();
    (kind, serde_json::from_slice(&body).unwrap())
}

/// Waits for the reply with this status, and deletes its queue.
pub(super) fn wait_for_reply(wire: &AmqpClient, queue: &str, status: &str) -> Value {
    let mut reply = Value::Null;
    within("the producer is told", WAIT_TIMEOUT, || {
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
    within("it is taken", WAIT_TIMEOUT, || wire.take(&queue).is_some());
    let _host = fixture.judgehost("j1");
    gateway.wait(WAIT_TIMEOUT);
    assert!(wire.take(&queue).is_none());
    gateway.start = start;
    gateway.start_again();
    assert_eq!(wait_for_reply(&wire, &queue, "done")["verdict"], "WA");
}

#[test]
fn another_gateway_sends_the_replies_that_were_waiting_for_their_queues() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let wire = fixture.wire();
    first.logs("this gateway now leads", WAIT_TIMEOUT);
    let [absent, restarted] = [(); 2].map(|()| queue_name(&fixture));
    // The producer restarts and repeats its request. Neither queue exists when it is cancelled.
    let cancelled = wrong();
    let sent = properties(&fixture, &absent);
    for queue in [&absent, &restarted] {
        wire.declare(queue, FieldTable::default());
        send(
            &wire,
            &fixture,
            sent.clone().with_reply_to(queue.as_str().into()),
            &cancelled,
        );
        wait_for_reply(&wire, queue, "queued");
    }
    let id = cancelled["id"].as_str().unwrap();
    let path = format!("/api/v1/submissions/{id}/cancel");
    assert_eq!(post(first.url(), &path, &json!({}), &[]).status, 200);
    first.logs("failed to send a reply; retrying", WAIT_TIMEOUT);
    let _host = fixture.judgehost("j1");
    let other = order(&wire, &fixture, &wrong());
    assert_eq!(wait_for_reply(&wire, &other, "done")["verdict"], "WA");

    first.kill();
    let second = fixture.gateway("g2");
    second.logs("failed to send a reply; retrying", WAIT_TIMEOUT);
    for queue in [&absent, &restarted] {
        wire.declare(queue, FieldTable::default());
        let reply = wait_for_reply(&wire, queue, "done");
        assert!(
            reply["id"] == id && reply["cancelled"].is_object(),
            "{reply}"
        );
    }
}

#[test]
fn a_full_queue_is_retried_and_giving_up_is_logged_and_counted() {
    let fixture = Fixture::new();
    let gateway = fixture.start(fixture.member("gateway", "g1").set("amqp.reply_retry=8s"));
    gateway.ready();
    let _host = fixture.judgehost("j1");
    let wire = fixture.wire();
    let [full, absent, late] = [(); 3].map(|()| queue_name(&fixture));
    let mut arguments = FieldTable::default();
    arguments.insert("x-max-length".into(), AMQPValue::LongInt(1));
    arguments.insert("x-overflow".into(), string_value("reject-publish"));
    wire.declare(&full, arguments);
    let submissions = [(&absent, wrong()), (&full, wrong())];
    for (queue, body) in &submissions {
        send(&wire, &fixture, properties(&fixture, queue), body);
    }
    gateway.logs("the queue is full", WAIT_TIMEOUT);
    assert_eq!(
        wait_for_reply(&wire, &full, "done")["id"],
        submissions[1].1["id"]
    );

    send(&wire, &fixture, properties(&fixture, &late), &json!({}));
    within("the rejection is retried", WAIT_TIMEOUT, || {
        gateway.log().contains(&late)
    });
    wire.declare(&late, FieldTable::default());
    wait_for_reply(&wire, &late, "rejected");

    gateway.logs("gave up on a reply", WAIT_TIMEOUT);
    let log = gateway.log();
    let id = submissions[0].1["id"].as_str().unwrap();
    let line = log.lines().find(|line| line.contains("gave up")).unwrap();
    assert!(line.contains(&absent) && line.contains(id), "{line}");
    assert_eq!(gateway.metric("gavel_broker_untold_total"), 1.0);
    assert_eq!(verdict(&gateway, id, WAIT_TIMEOUT), "WA");
}

#[test]
fn a_run_gets_its_output_and_the_final_reply_has_the_warnings() {
    panic_after_start("answering intake leader live stream");
    let fixture = Fixture::new();
    let _gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let wire = fixture.wire();
    let queue = queue_name(&fixture);
    wire.declare(&queue, FieldTable::default());
    let sent = properties(&fixture, &queue).with_type("run.create.v1".into());
    let only_final = with_header(sent.clone(), "x-gavel-reply", string_value("final"));
    let source = "cat; head -c 2000000 /dev/zero >&2";
    let run = json!({"language": "bash", "source": source, "stdin": "é", "user": "ada",
        "stdIn": "", "webhook": "not an object"});
    send(&wire, &fixture, only_final, &run);
    let (kind, result) = next_reply(&wire, &queue);
    assert_eq!(kind, "run.finished.v1");
    let fields = ["outcome", "stdout", "user"].map(|name| &result[name]);
    assert_eq!(fields, ["OK", "é", "ada"]);
    assert_eq!(result["stderr"].as_str().unwrap().len(), 1 << 20);
    assert_eq!(result["stderrTruncated"], true);
    let warnings = result["warnings"].to_string();
    assert!(
        warnings.contains("/stdIn") && warnings.contains("/webhook"),
        "{warnings}"
    );

    // The same message again creates no second run.
    send(&wire, &fixture, sent, &run);
    let (kind, accepted) = next_reply(&wire, &queue);
    assert_eq!(
        (kind.as_str(), &accepted["repeated"]),
        ("run.accepted.v1", &json!(true))
    );
    assert!(next_reply(&wire, &queue).1 == result);

    let strict = with_header(
        properties(&fixture, &queue),
        "prefer",
        string_value("handling=strict"),
    );
    let mut body = wrong();
    body["webhook"] = json!({"url": "ftp://example.org"});
    send(&wire, &fixture, strict, &body);
    let rejection = wait_for_reply(&wire, &queue, "rejected");
    assert_eq!(rejection["error"]["code"], "invalid_request");
}

#[test]
fn message_without_user_id_is_rejected_once_there_are_accounts() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let wire = fixture.wire();
    let send_unnamed = |body: &Value| {
        let queue = uuid::Uuid::new_v4().to_string();
        wire.declare(&queue, FieldTable::default());
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_delivery_mode(2)
            .with_message_id(client::random().into())
            .with_reply_to(queue.as_str().into());
        send(&wire, &fixture, properties, body);
        queue
    };
    let accepted = wait_for_reply(&wire, &send_unnamed(&wrong()), "queued");
    assert_eq!(accepted["tenant"], "anonymous");

    let data = &gateway.start.data;
    admin(data, "init");
    let operator = Caller::of(&admin(data, "key add --role operator"));
    let unnamed = wrong();
    let error = &wait_for_reply(&wire, &send_unnamed(&unnamed), "rejected")["error"];
    assert_eq!(error["code"], "missing_user_id");
    let detail = error["detail"].as_str().unwrap();
    assert!(detail.contains("set its property user_id"), "{detail}");
    let path = format!("submissions/{}", unnamed["id"].as_str().unwrap());
    assert_eq!(operator.get(gateway.url(), &path).status, 404);

    wait_for_reply(&wire, &order(&wire, &fixture, &unnamed), "queued");
    assert_eq!(operator.get(gateway.url(), &path).status, 200);
}
