//! A direct AMQP client, used to act as a producer and to tamper with queues.

use std::path::PathBuf;
use std::time::Duration;

use cluster::broker::{Broker, BrokerConfig, Purpose};
use lapin::options::{
    BasicGetOptions, BasicNackOptions, BasicPublishOptions, ConfirmSelectOptions,
    ExchangeDeleteOptions, QueueDeclareOptions, QueueDeleteOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::runtime::Runtime;

/// The timeout for a broker operation.
const PATIENCE: Duration = Duration::from_secs(30);

/// The broker's response to a publish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// Stored by every queue that is bound.
    Stored,
    /// At least one queue did not take it.
    Refused,
    /// No queue is bound.
    Returned,
}

/// A connection with one confirm channel.
pub(crate) struct Wire {
    runtime: Runtime,
    connection: Connection,
    channel: Channel,
}

impl Wire {
    /// Connects to a node, using the given CA certificate for TLS.
    pub(crate) fn connect(url: &str, authority: Option<PathBuf>) -> Self {
        let mut config = BrokerConfig::new(&[url.to_owned()], "a stranger").unwrap();
        config.ca_file = authority;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let (connection, channel) = runtime.block_on(async {
            let broker = Broker::new(config);
            let connection = broker.connect_once(Purpose::Publish).await.unwrap();
            let channel = connection.create_channel().await.unwrap();
            let options = ConfirmSelectOptions::default();
            channel.confirm_select(options).await.unwrap();
            (connection, channel)
        });
        Self {
            runtime,
            connection,
            channel,
        }
    }

    fn wait<T>(&self, future: impl Future<Output = lapin::Result<T>>) -> lapin::Result<T> {
        let limited = async { tokio::time::timeout(PATIENCE, future).await };
        self.runtime.block_on(limited).expect("the broker answers")
    }

    /// Publishes and waits for the confirm.
    pub(crate) fn publish(
        &self,
        exchange: &str,
        key: &str,
        properties: BasicProperties,
        body: &[u8],
    ) -> Answer {
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let confirmed = self.wait(async {
            let published =
                self.channel
                    .basic_publish(exchange.into(), key.into(), options, body, properties);
            published.await?.await
        });
        match confirmed.unwrap() {
            Confirmation::Ack(None) => Answer::Stored,
            Confirmation::Nack(None) => Answer::Refused,
            Confirmation::Ack(Some(_)) | Confirmation::Nack(Some(_)) => Answer::Returned,
            Confirmation::NotRequested => panic!("the channel does not confirm"),
        }
    }

    /// Publishes many messages that any queue may take, and waits until the broker has them all.
    pub(crate) fn flood(
        &self,
        exchange: &str,
        properties: &BasicProperties,
        bodies: impl Iterator<Item = Vec<u8>>,
    ) {
        let options = BasicPublishOptions::default();
        let confirms: Vec<_> = bodies
            .map(|body| {
                let properties = properties.clone();
                let published = self.channel.basic_publish(
                    exchange.into(),
                    "".into(),
                    options,
                    &body,
                    properties,
                );
                self.wait(published).unwrap()
            })
            .collect();
        for confirm in confirms {
            assert!(self.wait(confirm).unwrap().is_ack());
        }
    }

    /// Returns the number of ready messages in a queue, or `None` if the queue does not exist.
    pub(crate) fn ready(&self, queue: &str) -> Option<u32> {
        let options = QueueDeclareOptions {
            passive: true,
            ..QueueDeclareOptions::default()
        };
        let declared = self.wait(async {
            // Use a new channel, because the broker closes it if the queue is missing.
            let channel = self.connection.create_channel().await?;
            let none = FieldTable::default();
            let declared = channel.queue_declare(queue.into(), options, none).await?;
            let ready = declared.message_count();
            channel.close(200, "".into()).await?;
            Ok(ready)
        });
        declared.ok()
    }

    /// Declares a queue with these arguments.
    pub(crate) fn declare(&self, queue: &str, arguments: FieldTable) {
        let options = QueueDeclareOptions {
            durable: true,
            ..QueueDeclareOptions::default()
        };
        let declared = self.channel.queue_declare(queue.into(), options, arguments);
        self.wait(declared).unwrap();
    }

    /// Binds a queue.
    pub(crate) fn bind(&self, queue: &str, exchange: &str, key: &str) {
        let options = lapin::options::QueueBindOptions::default();
        let none = FieldTable::default();
        let bound =
            self.channel
                .queue_bind(queue.into(), exchange.into(), key.into(), options, none);
        self.wait(bound).unwrap();
    }

    /// Removes a binding.
    pub(crate) fn unbind(&self, queue: &str, exchange: &str, key: &str) {
        let none = FieldTable::default();
        let unbound = self
            .channel
            .queue_unbind(queue.into(), exchange.into(), key.into(), none);
        self.wait(unbound).unwrap();
    }

    /// Removes one message from a queue and returns its properties and body.
    pub(crate) fn take(&self, queue: &str) -> Option<(BasicProperties, Vec<u8>)> {
        let options = BasicGetOptions { no_ack: true };
        let got = self.wait(self.channel.basic_get(queue.into(), options));
        let message = got.unwrap()?;
        Some((message.delivery.properties, message.delivery.data))
    }

    /// Fetches one message and immediately requeues it, like a failed delivery. Returns whether
    /// there was one.
    pub(crate) fn give_back(&self, queue: &str) -> bool {
        let back = BasicNackOptions {
            multiple: false,
            requeue: true,
        };
        let given = self.wait(async {
            let options = BasicGetOptions::default();
            let got = self.channel.basic_get(queue.into(), options).await?;
            match got {
                Some(message) => message.delivery.acker.nack(back).await.map(|_| true),
                None => Ok(false),
            }
        });
        given.unwrap()
    }

    /// Deletes a queue.
    pub(crate) fn delete_queue(&self, queue: &str) {
        let options = QueueDeleteOptions::default();
        let deleted = self.channel.queue_delete(queue.into(), options);
        self.wait(deleted).unwrap();
    }

    /// Deletes an exchange.
    pub(crate) fn delete_exchange(&self, exchange: &str) {
        let options = ExchangeDeleteOptions::default();
        let deleted = self.channel.exchange_delete(exchange.into(), options);
        self.wait(deleted).unwrap();
    }
}
