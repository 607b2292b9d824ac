//! A process's own queue on the wake exchange.

use std::io;

use actors::pool::PoolKind;
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicConsumeOptions, QueueBindOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, Consumer};

use super::Topology;
use crate::broker::start_consumer;

pub(crate) struct WakeQueue {
    deliveries: Consumer,
    channel: Channel,
    name: String,
    exchange: String,
    is_subscribed_to_jobs: bool,
}

impl WakeQueue {
    /// Declares a queue that receives nothing yet.
    pub(crate) async fn open(
        topology: &Topology,
        connection: &Connection,
        node: &str,
    ) -> Result<Self, lapin::Error> {
        let channel = connection.create_channel().await?;
        let name = topology.declare_wake_queue(&channel, node, &[]).await;
        let name = name.map_err(io::Error::other)?;
        let options = BasicConsumeOptions {
            no_ack: true,
            ..BasicConsumeOptions::default()
        };
        let deliveries = start_consumer(&channel, &name, options, FieldTable::default()).await?;
        Ok(Self {
            deliveries,
            channel,
            name,
            exchange: topology.wake_exchange(),
            is_subscribed_to_jobs: false,
        })
    }

    /// Starts or stops receiving the messages with a routing key.
    pub(crate) async fn set_subscribed(
        &self,
        key: &str,
        is_subscribed: bool,
    ) -> Result<(), lapin::Error> {
        let queue = self.name.as_str().into();
        let exchange = self.exchange.as_str().into();
        let channel = &self.channel;
        let none = FieldTable::default();
        if is_subscribed {
            let options = QueueBindOptions::default();
            channel
                .queue_bind(queue, exchange, key.into(), options, none)
                .await
        } else {
            channel
                .queue_unbind(queue, exchange, key.into(), none)
                .await
        }
    }

    /// Starts or stops receiving the wake-up message of every job for these pools.
    pub(crate) async fn set_subscribed_to_jobs(
        &mut self,
        pools: &[PoolKind],
        is_subscribed: bool,
    ) -> Result<(), lapin::Error> {
        if std::mem::replace(&mut self.is_subscribed_to_jobs, is_subscribed) != is_subscribed {
            for pool in pools {
                self.set_subscribed(&Topology::job_routing_key(pool.name(), "#"), is_subscribed)
                    .await?;
            }
        }
        Ok(())
    }

    /// Waits for a message. Cancel safe.
    pub(crate) async fn receive(&mut self) -> Result<Delivery, lapin::Error> {
        let gone = || io::Error::other("the wake queue is gone");
        self.deliveries.next().await.ok_or_else(gone)?
    }
}
