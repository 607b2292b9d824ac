//! External producers that wait for a verdict while gateways die, jobs are lost, producers restart
//! or messages cannot be decoded.

use std::time::{Duration, Instant};

use lapin::BasicProperties;
use lapin::types::FieldTable;
use serde_json::{Value, json};

use super::proxy::Proxy;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::wire::{AmqpClient, PublishResult};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::feed::Feed;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// A client that submits through the broker.
struct Producer<'a> {
    fixture: &'a Fixture,
    wire: AmqpClient,
    user: String,
}

impl<'a> Producer<'a> {
    fn new(fixture: &'a Fixture) -> Self {
        let url = &fixture.broker.urls()[0];
        let rest = url.split("//").nth(1).unwrap();
        Self {
            fixture,
            wire: fixture.wire(),
            user: rest.split(':').next().unwrap().to_owned(),
        }
    }

    /// Declares a reply queue.
    fn queue(&self) -> String {
        let name = format!("gavel.reply.{}.{}", self.user, client::random());
        self.wire.declare(&name, FieldTable::default());
        name
    }

    fn submit(&self, message_id: &str, replies: &str) {
        let program = Program::right(message_id);
        let order = json!({"problem": "sum", "language": "bash", "source": program.source});
        self.order(message_id, replies, &order);
    }

    fn order(&self, message_id: &str, replies: &str, order: &Value) {
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_delivery_mode(2)
            .with_user_id(self.user.as_str().into())
            .with_message_id(message_id.into())
            .with_reply_to(replies.into());
        let body = order.to_string();
        let exchange = self.fixture.topology.intake_exchange();
        let response = self
            .wire
            .publish(&exchange, "submit.test", properties, body.as_bytes());
        assert_eq!(response, PublishResult::Stored);
    }

    /// Waits for a reply of this type.
    fn expect_reply(&self, replies: &str, kind: &str) -> Value {
        let mut expect_reply = Value::Null;
        within(kind, WAIT_TIMEOUT, || {
            let Some((properties, body)) = self.wire.take(replies) else {
                return false;
            };
            expect_reply = serde_json::from_slice(&body).unwrap();
            properties.kind().as_ref().unwrap().as_str() == kind
        });
        expect_reply
    }
}

/// A `202` means that one gateway knows the submission. A subscriber may reach another gateway
/// before the submission does.
#[test]
fn subscriber_gets_events_of_a_submission_that_has_not_replicated_yet() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let producer = Producer::new(&fixture);
    let [id, nobody] = [(); 2].map(|()| uuid::Uuid::now_v7().to_string());
    let mut feed = Feed::connect(gateway.url());
    feed.follow_submission(&nobody, 0);
    feed.follow_submission(&id, 0);
    feed.send(&json!({"type": "ping"}));
    assert_eq!(feed.next().unwrap()["type"], "pong");
    let order = json!({"id": id, "problem": "sum", "language": "bash", "source": Program::right("one").source});
    let replies = producer.queue();
    producer.order("one", &replies, &order);
    let mut seen = feed.until("verdict");
    assert_eq!(seen.pop().unwrap()["payload"]["submissionId"], json!(id));
    if !seen.iter().any(|message| message["type"] == "error") {
        seen = feed.until("error");
    }
    let error = seen.iter().find(|message| message["type"] == "error");
    assert_eq!(error.unwrap()["payload"]["code"], "submission_not_found");
    producer.wire.delete_queue(&replies);
}

const ACCEPTED: &str = "submission.accepted.v1";
const JUDGED: &str = "submission.judged.v1";

#[test]
fn producer_gets_its_verdict_after_the_accepting_gateway_is_gone() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let producer = Producer::new(&fixture);
    let replies = producer.queue();
    producer.submit("one", &replies);
    producer.expect_reply(&replies, ACCEPTED);
    let _second = fixture.gateway("g2");
    // The killed gateway still counts as alive for a while, including when the verdict arrives.
    first.kill();
    let _host = fixture.judgehost("j1");
    assert_eq!(producer.expect_reply(&replies, JUDGED)["verdict"], "AC");
    producer.wire.delete_queue(&replies);
}

#[test]
fn producer_gets_its_verdict_although_its_job_was_lost() {
    panic_after_start("lost-jobs");
    let fixture = Fixture::new();
    let start = fixture.member("gateway", "g1");
    let gateway = fixture.start(start.set("debug.faults=true").set("debug.sweep_after=2s"));
    gateway.ready();
    let producer = Producer::new(&fixture);
    let replies = producer.queue();
    producer.submit("lost", &replies);
    producer.expect_reply(&replies, ACCEPTED);
    let queue = fixture.topology.job_queue("container", "normal");
    assert!(producer.wire.take(&queue).is_some(), "its job waits");
    let _host = fixture.judgehost("j1");
    assert_eq!(producer.expect_reply(&replies, JUDGED)["verdict"], "AC");
    assert!(gateway.metric("gavel_jobs_resent_total") >= 1.0);
    producer.wire.delete_queue(&replies);
}

#[test]
fn restarted_producer_gets_its_verdict_on_its_new_queue() {
    let fixture = Fixture::new();
    let _gateway = fixture.gateway("g1");
    let producer = Producer::new(&fixture);
    let before = producer.queue();
    let now = producer.queue();
    producer.submit("same", &before);
    producer.expect_reply(&before, ACCEPTED);
    producer.wire.delete_queue(&before);
    producer.submit("same", &now);
    assert_eq!(producer.expect_reply(&now, ACCEPTED)["repeated"], true);
    let _host = fixture.judgehost("j1");
    assert_eq!(producer.expect_reply(&now, JUDGED)["verdict"], "AC");
    // A repeated request gets the reply again.
    producer.submit("same", &now);
    assert_eq!(producer.expect_reply(&now, JUDGED)["verdict"], "AC");
    producer.wire.delete_queue(&now);
}

#[test]
fn amqp_submissions_are_listed_in_arrival_order() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let producer = Producer::new(&fixture);
    let replies = producer.queue();
    let mut ids: Vec<Value> = (0..12)
        .map(|number| {
            producer.submit(&number.to_string(), &replies);
            producer.expect_reply(&replies, ACCEPTED)["id"].clone()
        })
        .collect();
    let mut listed = Vec::new();
    let mut cursor = String::new();
    loop {
        let path = format!("/api/v1/submissions?limit=5{cursor}");
        let page = client::get(gateway.url(), &path).unwrap().json();
        let lines = page["submissions"].as_array().unwrap();
        listed.extend(lines.iter().map(|line| line["id"].clone()));
        match page["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    ids.reverse();
    assert_eq!(listed, ids);
    producer.wire.delete_queue(&replies);
}

/// The broker accepts a property that is not UTF-8, but it makes the gateway's client library close
/// the connection.
#[test]
fn a_message_that_cannot_be_decoded_closes_no_gateway() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let url = fixture.broker.urls()[0].clone();
    let proxy = runtime.block_on(Proxy::new(&url, b"POISON", b"\xff\xfe\xfd\xff\xfe\xfd"));
    let poisoner = Producer {
        wire: AmqpClient::connect(&proxy.url, None),
        ..Producer::new(&fixture)
    };
    poisoner.submit("POISON", "");
    let invalid = fixture.topology.invalid_message_queue();
    let began = Instant::now();
    while fixture.wire().ready(&invalid) != Some(1) {
        let mark = client::random();
        let reply = client::submit(gateway.url(), &Program::right(&mark), None).unwrap();
        assert_eq!(reply.status, 202, "{reply:?}");
        assert!(began.elapsed() < WAIT_TIMEOUT, "it is never set aside");
        std::thread::sleep(Duration::from_millis(500));
    }
    assert!(gateway.log().contains("lost the intake"), "it was read");
}
