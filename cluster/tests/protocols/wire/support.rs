//! Test fixtures: a broker, a separate topology for each test, and the script that injects faults.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use cluster::broker::{Broker, BrokerConfig, ConnectionPurpose};
use cluster::publisher::{Message, Publisher};
use cluster::topology::Topology;
use futures_util::StreamExt;
use lapin::options::{
    BasicCancelOptions, BasicConsumeOptions, ExchangeDeleteOptions, QueueDeclareOptions,
    QueueDeleteOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Connection};
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};

/// Faults affect every test on the broker, so a test that injects one runs alone.
static ALONE: RwLock<()> = RwLock::const_new(());

pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) async fn together() -> RwLockReadGuard<'static, ()> {
    ALONE.read().await
}

pub(crate) async fn alone() -> RwLockWriteGuard<'static, ()> {
    ALONE.write().await
}

/// Returns the test broker's URL. Panics if none is configured.
pub(crate) fn url() -> String {
    std::env::var("GAVEL_TEST_AMQP").expect(
        "GAVEL_TEST_AMQP names no broker: run deploy/rabbitmq start and set it to a URL it prints",
    )
}

/// Returns the URL with other credentials, another address or another virtual host.
pub(crate) fn url_with(user: Option<&str>, address: Option<&str>, vhost: &str) -> String {
    let url = url();
    let (scheme, rest) = url.split_once("://").unwrap();
    let (userinfo, host) = rest.split_once('@').unwrap();
    let host = host.split('/').next().unwrap();
    format!(
        "{scheme}://{}@{}/{vhost}",
        user.unwrap_or(userinfo),
        address.unwrap_or(host)
    )
}

pub(crate) fn broker_at(urls: &[String]) -> Broker {
    Broker::new(BrokerConfig::new(urls, "gavel-test@here").unwrap())
}

pub(crate) fn script() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../deploy/rabbitmq")
}

/// Runs `deploy/rabbitmq` and returns what it prints.
pub(crate) async fn rabbitmq(arguments: &[&str]) -> String {
    let mut command = Command::new(script());
    command.args(arguments);
    let output = tokio::task::spawn_blocking(move || command.output().unwrap())
        .await
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "deploy/rabbitmq: {stderr}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs rabbitmqctl on the first node.
pub(crate) async fn ctl(arguments: &[&str]) -> String {
    rabbitmq(&[&["ctl", "1"], arguments].concat()).await
}

/// One test's declared topology, with a publisher.
pub(crate) struct Fixture {
    pub(crate) broker: Broker,
    pub(crate) topology: Topology,
    pub(crate) connection: Connection,
    pub(crate) publisher: Publisher,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        let broker = broker_at(&[url()]);
        let topology = Topology::new(format!("gavel.test.{}", uuid::Uuid::now_v7().simple()));
        let connection = broker
            .connect_once(ConnectionPurpose::Consume)
            .await
            .unwrap();
        topology.declare(&connection).await.unwrap();
        let publisher = Publisher::start(&broker, &topology);
        Self {
            broker,
            topology,
            connection,
            publisher,
        }
    }

    pub(crate) async fn channel(&self) -> Channel {
        self.connection.create_channel().await.unwrap()
    }

    /// Builds a message for the exchange of jobs and events.
    pub(crate) fn message(&self, key: &str, id: &str) -> Message {
        let properties = BasicProperties::default().with_message_id(id.into());
        Message {
            exchange: self.topology.exchange(),
            key: key.to_owned(),
            body: b"{}".to_vec(),
            properties,
        }
    }

    /// Messages ready in a queue.
    pub(crate) async fn ready(&self, queue: &str) -> u32 {
        let options = QueueDeclareOptions {
            passive: true,
            ..Default::default()
        };
        let channel = self.channel().await;
        channel
            .queue_declare(queue.into(), options, FieldTable::default())
            .await
            .unwrap()
            .message_count()
    }

    /// Waits until exactly `count` messages are ready. A quorum queue counts a rejected message
    /// only once its log has the rejection, which is after the channel has processed it.
    pub(crate) async fn until_ready(&self, queue: &str, count: u32) {
        let counted = async {
            while self.ready(queue).await != count {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let counted = tokio::time::timeout(TEST_TIMEOUT, counted).await;
        assert!(
            counted.is_ok(),
            "{queue} has {}, not {count}",
            self.ready(queue).await
        );
    }

    /// Takes everything out of a queue and returns the ids.
    pub(crate) async fn drain(&self, queue: &str) -> Vec<String> {
        let ready = self.ready(queue).await;
        let channel = self.channel().await;
        let options = BasicConsumeOptions {
            no_ack: true,
            ..Default::default()
        };
        let mut consumer = channel
            .basic_consume(queue.into(), "drain".into(), options, FieldTable::default())
            .await
            .unwrap();
        let mut ids = Vec::new();
        for _ in 0..ready {
            let delivery = tokio::time::timeout(TEST_TIMEOUT, consumer.next())
                .await
                .unwrap()
                .unwrap()
                .unwrap();
            ids.push(
                delivery
                    .properties
                    .message_id()
                    .clone()
                    .unwrap()
                    .to_string(),
            );
        }
        channel
            .basic_cancel("drain".into(), BasicCancelOptions::default())
            .await
            .unwrap();
        assert_eq!(self.ready(queue).await, 0);
        ids
    }

    /// Deletes the test's topology. A failed test leaves it behind for inspection.
    pub(crate) async fn remove(self) {
        let broker = broker_at(&[url()]);
        let connection = broker
            .connect_once(ConnectionPurpose::Consume)
            .await
            .unwrap();
        let channel = connection.create_channel().await.unwrap();
        drop(self.publisher);
        for queue in self.topology.queue_names() {
            channel
                .queue_delete(queue.into(), QueueDeleteOptions::default())
                .await
                .unwrap();
        }
        for exchange in self.topology.exchange_names() {
            channel
                .exchange_delete(exchange.into(), ExchangeDeleteOptions::default())
                .await
                .unwrap();
        }
    }
}
