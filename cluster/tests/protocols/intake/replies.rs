//! Tests that replies survive lost connections and reach direct reply-to addresses.

use std::time::Duration;

use cluster::broker::{Broker, BrokerConfig};
use cluster::messages::{ReplyForm, ReplyTo};
use cluster::outbound::ReplySender;
use cluster::publisher::Publisher;
use futures_util::StreamExt;
use judging::ids::SubmissionId;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection, ConnectionProperties};
use metrics_exporter_prometheus::PrometheusBuilder;
use uuid::Uuid;

use super::fixture::{self, Fixture, Script, verdict_reply};
use super::proxy::Proxy;

fn to(queue: &str, correlation_id: &str) -> ReplyTo {
    ReplyTo {
        queue: queue.to_owned(),
        correlation_id: Some(correlation_id.to_owned()),
        form: ReplyForm::Gavel,
        warnings: Vec::new(),
    }
}

fn id(n: u128) -> SubmissionId {
    SubmissionId(Uuid::from_u128(n))
}

#[tokio::test]
async fn reply_sent_during_a_disconnect_is_delivered_after_reconnecting() {
    let fixture = Fixture::new(Script::default()).await;
    let proxy = Proxy::new(&fixture::url(), b"", b"").await;
    let config = BrokerConfig::new(std::slice::from_ref(&proxy.url), "gavel-test-told").unwrap();
    let publisher = Publisher::start(&Broker::new(config), &fixture.topology);
    let sender = ReplySender::new(publisher, Duration::from_secs(60));
    let notify = |n: u128| sender.send(verdict_reply(&to(&fixture.replies, &n.to_string()), id(n)));
    // Send replies before the first connection and around a connection loss.
    notify(0).await;
    fixture.reply().await;
    proxy.cut();
    let mut waiting: Vec<String> = (1..40).map(|n: u128| n.to_string()).collect();
    for n in 1..40 {
        notify(n).await;
        if n == 20 {
            proxy.cut();
        }
    }
    while !waiting.is_empty() {
        let (_, _, properties) = fixture.reply().await;
        let id_text = properties.correlation_id().clone().unwrap().to_string();
        waiting.retain(|one| *one != id_text);
    }
    fixture.end(0, 0).await;
}

/// RabbitMQ returns a mandatory message to a direct reply-to address even though it delivers it.
#[tokio::test]
async fn direct_reply_is_sent_once_and_a_vanished_receiver_blocks_nothing() {
    let fixture = Fixture::new(Script::default()).await;
    let properties = ConnectionProperties::default();
    let connection = Connection::connect(&fixture::url(), properties)
        .await
        .unwrap();
    let channel = connection.create_channel().await.unwrap();
    let options = BasicConsumeOptions {
        no_ack: true,
        ..BasicConsumeOptions::default()
    };
    let direct = "amq.rabbitmq.reply-to";
    let mut replies = channel
        .basic_consume(direct.into(), "".into(), options, FieldTable::default())
        .await
        .unwrap();
    let asking = BasicProperties::default().with_reply_to(direct.into());
    channel
        .basic_publish(
            "".into(),
            fixture.replies.as_str().into(),
            BasicPublishOptions::default(),
            b"{}",
            asking.with_type("question".into()),
        )
        .await
        .unwrap();
    // The broker writes the real address into the message.
    let (_, _, asked) = fixture.reply().await;
    let address = asked.reply_to().clone().unwrap().to_string();
    assert!(address.starts_with("amq.rabbitmq.reply-to."), "{address}");
    let sender = ReplySender::new(fixture.publisher.clone(), Duration::from_secs(60));
    for (n, queue) in [(1, "gavel.reply.nobody"), (2, &address)] {
        sender.send(verdict_reply(&to(queue, "17"), id(n))).await;
    }
    let id_text = replies.next().await.unwrap().unwrap();
    let correlation_id = id_text.properties.correlation_id().clone().unwrap();
    assert_eq!(correlation_id.as_str(), "17");
    let more = tokio::time::timeout(Duration::from_millis(1500), replies.next()).await;
    assert!(more.is_err(), "it came twice");
    fixture.end(0, 0).await;
}

/// A producer with a forbidden reply queue cannot be notified. A metric shows operators these
/// rejections by code.
#[tokio::test]
async fn rejection_without_a_reply_queue_is_counted_in_a_metric() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let _counts_on_this_thread = metrics::set_default_local_recorder(&recorder);
    let fixture = Fixture::new(Script::default()).await;
    let default = || fixture.properties("17");
    let own = format!("gavel.reply.{}.a", fixture.user);
    let silent = [
        default().with_reply_to("verdicts".into()),
        default().with_reply_to(
            format!("{own}bc")
                .replace("gavel.reply", "gavel_reply")
                .into(),
        ),
        default().with_reply_to("gavel.reply.somebody.a".into()),
        default().with_reply_to(own.to_uppercase().into()),
        // Without `user_id` the producer is anonymous and does not own the queue.
        BasicProperties::default()
            .with_content_type("application/json".into())
            .with_message_id("17".into())
            .with_reply_to(own.as_str().into()),
    ];
    let body = fixture::hello().to_string();
    for properties in silent.clone() {
        let queue = properties.reply_to().clone();
        fixture.send_raw(body.as_bytes(), properties).await;
        let parked = fixture.parked().await;
        let headers = parked.properties.headers().clone().unwrap();
        let error = fixture::text(&headers, "x-gavel-error");
        assert!(error.contains("forbidden_reply_to"), "{queue:?}: {error}");
    }
    fixture.send_raw(b"{", default()).await;
    assert_eq!(fixture.reply().await.0, "submission.rejected.v1");
    let counted = recorder.handle().render();
    for (code, id_text, count) in [
        ("forbidden_reply_to", false, silent.len()),
        ("malformed_json", true, 1),
    ] {
        let line =
            format!(r#"gavel_intake_rejected_total{{code="{code}",told="{id_text}"}} {count}"#);
        assert!(counted.contains(&line), "{line} is not in {counted}");
    }
    assert!(fixture.requests().is_empty());
    fixture.end(0, 1).await;
}
