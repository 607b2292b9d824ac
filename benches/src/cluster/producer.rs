//! An external producer. It publishes submissions to the intake and receives verdicts on its reply
//! queue.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use cluster::topology::Topology;
use futures_util::StreamExt;
use judging::ids::SubmissionId;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, QueueDeclareOptions};
use lapin::types::{FieldTable, ShortString};
use lapin::uri::AMQPUri;
use lapin::{BasicProperties, Channel, Connection, Consumer, PublisherConfirm};
use serde_json::{Value, json};
use uuid::Uuid;

use super::super::problems;
use super::client;

/// The message type of a verdict, which replies also use.
pub(super) const JUDGED: &str = "submission.judged.v1";
/// The longest wait for the next reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// One producer with its queue for replies.
pub(super) struct Producer {
    channel: Channel,
    replies: Consumer,
    queue: ShortString,
    user: String,
    exchange: String,
    order: Value,
    confirms: Vec<PublisherConfirm>,
    under_way: HashSet<String>,
    _connection: Connection,
}

impl Producer {
    /// Creates a producer that submits to `topology`.
    pub(super) async fn new(
        url: &str,
        connection: Connection,
        topology: &Topology,
    ) -> anyhow::Result<Self> {
        let uri: AMQPUri = url.parse().map_err(anyhow::Error::msg)?;
        let channel = client::confirming(&connection).await?;
        let options = QueueDeclareOptions {
            exclusive: true,
            auto_delete: true,
            ..Default::default()
        };
        let none = FieldTable::default();
        let queue = channel.queue_declare("".into(), options, none).await?;
        let queue = queue.name().clone();
        let options = BasicConsumeOptions {
            no_ack: true,
            ..Default::default()
        };
        let none = FieldTable::default();
        let replies = channel.basic_consume(queue.clone(), "".into(), options, none);
        let replies = replies.await?;
        let order =
            json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE});
        Ok(Self {
            channel,
            replies,
            queue,
            user: uri.authority.userinfo.username,
            exchange: topology.intake_exchange(),
            order,
            confirms: Vec::new(),
            under_way: HashSet::new(),
            _connection: connection,
        })
    }

    /// Replaces the submitted program with another C source.
    pub(super) fn of(mut self, source: &str) -> Self {
        self.order["source"] = json!(source);
        self
    }

    /// Submits one program. An `urgency` of 0 is the lowest and 9 is the highest.
    pub(super) async fn submit(&mut self, urgency: u8) -> anyhow::Result<SubmissionId> {
        let submission = SubmissionId(Uuid::now_v7());
        let id = submission.0.to_string();
        self.order["id"] = json!(id);
        let body = self.order.to_string();
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_delivery_mode(2)
            .with_message_id(id.as_str().into())
            .with_correlation_id(id.as_str().into())
            .with_type("submission.create.v1".into())
            .with_user_id(self.user.as_str().into())
            .with_reply_to(self.queue.clone())
            .with_priority(urgency);
        let options = BasicPublishOptions {
            mandatory: true,
            ..Default::default()
        };
        let exchange = self.exchange.as_str().into();
        let key = "submit.bench".into();
        let published =
            self.channel
                .basic_publish(exchange, key, options, body.as_bytes(), properties);
        self.under_way.insert(id);
        self.confirms.push(published.await?);
        Ok(submission)
    }

    /// Waits for the next verdict.
    pub(super) async fn verdict(&mut self) -> anyhow::Result<()> {
        loop {
            let next = tokio::time::timeout(REPLY_TIMEOUT, self.replies.next()).await;
            let next = next.context("no reply for a minute")?;
            let delivery = next.context("the reply queue is gone")??;
            let kind = delivery.properties.kind().clone().unwrap_or_default();
            match kind.as_str() {
                JUDGED => {
                    let id = delivery.properties.correlation_id().clone();
                    let id = id.unwrap_or_default();
                    if self.under_way.remove(id.as_str()) {
                        return Ok(());
                    }
                }
                "submission.accepted.v1" => {}
                other => bail!("{other}: {}", String::from_utf8_lossy(&delivery.data)),
            }
        }
    }

    /// Submits `number` programs with `window` of them in flight, and waits for all verdicts.
    /// Returns verdicts per second.
    pub(super) async fn all(&mut self, number: usize, window: usize) -> anyhow::Result<f64> {
        let begun = Instant::now();
        for sent in 0..number {
            if sent >= window {
                self.verdict().await?;
            }
            self.submit(5).await?;
        }
        for _ in 0..number.min(window) {
            self.verdict().await?;
        }
        let elapsed = begun.elapsed().as_secs_f64();
        self.confirmed().await?;
        Ok(number as f64 / elapsed)
    }

    /// Makes sure that the broker stored everything.
    pub(super) async fn confirmed(&mut self) -> anyhow::Result<()> {
        for confirm in self.confirms.drain(..) {
            anyhow::ensure!(confirm.await?.is_ack(), "the intake refused an order");
        }
        Ok(())
    }
}
