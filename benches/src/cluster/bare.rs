//! The baseline: the bare client library moves the same messages, without Gavel's logic and without
//! writing to the local disk.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use cluster::messages::StreamMessage;
use cluster::topology::Topology;
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicGetOptions, BasicPublishOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Connection, Consumer};
use tokio::task::JoinSet;

use super::client::{confirming, consume, publish};
use super::fixture::{Fixture, events, now};
use super::producer;

/// The polling interval of a slot that found no job.
const IDLE: Duration = Duration::from_millis(1);
/// The number of messages that each hop holds concurrently, like a gateway's intake.
const PREFETCH: u16 = 16;
/// The number of stream messages to prefetch, like a replica.
pub(super) const READ_AHEAD: u16 = 1000;

/// Publishes one message without a publisher confirm.
async fn send(channel: &Channel, key: &str, body: &[u8], properties: BasicProperties) {
    let options = BasicPublishOptions::default();
    // The consumer that waits for the message would notice a failure.
    let _ = channel
        .basic_publish("".into(), key.into(), options, body, properties)
        .await;
}

/// The hops of a submission from the intake to the reply, each on its own connection. They stop
/// when this value is dropped.
pub(super) struct Hops {
    _works: JoinSet<anyhow::Result<()>>,
    _connections: Vec<Connection>,
}

/// The payloads that the hops publish. They have the same size as Gavel's.
#[derive(Clone)]
struct Contents {
    accepted: Vec<u8>,
    judged: Vec<u8>,
    properties: BasicProperties,
}

impl Hops {
    /// Starts the hops. Each of the `slots` pulls one job at a time. With zero slots, the broker
    /// pushes jobs without a limit.
    pub(super) async fn start(fixture: &Fixture, slots: usize) -> anyhow::Result<Self> {
        let [accepted, judged] = events();
        let contents = Contents {
            properties: accepted.properties(now()),
            accepted: accepted.body(),
            judged: judged.body(),
        };
        let mut works = JoinSet::new();
        let mut connections = Vec::new();
        for hop in 0..4 {
            let reads = fixture.connect().await?;
            let writes = fixture.connect().await?;
            let hop = Hop {
                topology: fixture.bare.clone(),
                contents: contents.clone(),
                out: confirming(&writes).await?,
                replies: writes.create_channel().await?,
                number: hop,
            };
            let (queue, from) = hop.source();
            if hop.number == 1 && slots > 0 {
                let hop = Arc::new(hop);
                for _ in 0..slots {
                    let channel = reads.create_channel().await?;
                    works.spawn(Arc::clone(&hop).pull(channel, queue.clone()));
                }
                connections.extend([reads, writes]);
                continue;
            }
            let prefetch = if hop.number < 2 { PREFETCH } else { READ_AHEAD };
            let (channel, consumer) = consume(&reads, &queue, prefetch, from).await?;
            works.spawn(hop.run(channel, consumer));
            connections.extend([reads, writes]);
        }
        Ok(Self {
            _works: works,
            _connections: connections,
        })
    }
}

/// One hop. Hop 0 goes from the intake to the jobs, 1 from the jobs to the events, and 2 from the
/// events to the replies. Hop 3 drains the journal.
struct Hop {
    topology: Topology,
    contents: Contents,
    out: Channel,
    replies: Channel,
    number: usize,
}

impl Hop {
    fn source(&self) -> (String, Option<&'static str>) {
        let jobs = self.topology.job_queue("container", "normal");
        match self.number {
            0 => (self.topology.intake_queue(), None),
            1 => (jobs, None),
            2 => (self.topology.event_stream(), Some("next")),
            _ => (self.topology.journal_queue(), None),
        }
    }

    async fn pull(self: Arc<Self>, channel: Channel, queue: String) -> anyhow::Result<()> {
        loop {
            let options = BasicGetOptions::default();
            match channel.basic_get(queue.as_str().into(), options).await? {
                Some(message) => self.step(message.delivery).await?,
                None => tokio::time::sleep(IDLE).await,
            }
        }
    }

    async fn run(self, _channel: Channel, mut deliveries: Consumer) -> anyhow::Result<()> {
        let own = Arc::new(self);
        let mut under_way = JoinSet::new();
        while let Some(delivery) = deliveries.next().await {
            let own = Arc::clone(&own);
            let delivery = delivery?;
            if own.number >= 2 {
                own.step(delivery).await?;
                continue;
            }
            // Process as many concurrently as the broker delivers.
            under_way.spawn(async move { own.step(delivery).await });
            while let Some(done) = under_way.try_join_next() {
                done??;
            }
        }
        Ok(())
    }

    async fn step(&self, delivery: Delivery) -> anyhow::Result<()> {
        let id = delivery.properties.correlation_id().clone();
        let to = delivery.properties.reply_to().clone();
        let id = id.unwrap_or_default();
        let to = to.unwrap_or_default();
        let properties = self.contents.properties.clone();
        let properties = properties
            .with_correlation_id(id.clone())
            .with_reply_to(to.clone());
        let exchange = self.topology.exchange();
        match self.number {
            0 => {
                let key = Topology::job_routing_key("container", "normal");
                let body = &self.contents.accepted;
                publish(&self.out, &exchange, &key, body, properties).await?;
                self.reply("submission.accepted.v1", id, &to).await;
            }
            1 => {
                let key = "ev.judged";
                let body = &self.contents.judged;
                let properties = properties.with_type("submission.judged.v1".into());
                publish(&self.out, &exchange, key, body, properties).await?;
            }
            2 if is_verdict(&delivery) => self.reply(producer::JUDGED, id, &to).await,
            _ => {}
        }
        Ok(delivery.ack(BasicAckOptions::default()).await.map(drop)?)
    }

    async fn reply(&self, kind: &str, id: ShortString, to: &ShortString) {
        let properties = BasicProperties::default()
            .with_type(kind.into())
            .with_correlation_id(id);
        let body = &self.contents.judged[..REPLY.min(self.contents.judged.len())];
        send(&self.replies, to.as_str(), body, properties).await;
    }
}

/// The approximate size of a reply in bytes.
const REPLY: usize = 300;

fn is_verdict(delivery: &Delivery) -> bool {
    let kind = delivery.properties.kind().as_ref();
    kind.is_some_and(|kind| kind.as_str() == producer::JUDGED)
}

/// Fills the stream of `topology` with the given number of events of judged submissions.
pub(super) async fn fill(
    fixture: &Fixture,
    topology: &Topology,
    events_wanted: usize,
) -> anyhow::Result<()> {
    let connection = fixture.connect().await?;
    let channel = confirming(&connection).await?;
    let exchange = topology.stream_repair_exchange();
    let mut left = events_wanted;
    while left > 0 {
        let mut confirms = Vec::new();
        while left > 0 && confirms.len() < 1000 {
            for message in events() {
                confirms.push(event(&channel, &exchange, &message).await?);
                left -= 1;
            }
        }
        for confirm in confirms {
            let confirmed = confirm.await?;
            ensure!(confirmed.is_ack(), "the broker did not store an event");
        }
    }
    connection
        .close(200, "done".into())
        .await
        .context("failed to close")
}

async fn event(
    channel: &Channel,
    exchange: &str,
    message: &StreamMessage,
) -> anyhow::Result<lapin::PublisherConfirm> {
    let options = BasicPublishOptions::default();
    let body = message.body();
    let properties = message.properties(now());
    let published = channel.basic_publish(exchange.into(), "".into(), options, &body, properties);
    Ok(published.await?)
}
