//! Detects that the node this process uses is partitioned from its cluster.
//!
//! Up to RabbitMQ 4.1, a partitioned node closes its port. From 4.2 on it keeps the port open,
//! reports every queue as empty and confirms nothing. It cannot create a queue, however, because
//! that needs a majority. This module therefore creates a queue every few seconds. If that times
//! out, it tries the other nodes. If one of them succeeds and the first node still fails, all
//! connections of this process move to the working node.
//!
//! **Invariant**: connections do not move when the whole cluster is slow or has no majority,
//! because then no node responds.

use std::os::fd::OwnedFd;
use std::time::Duration;

use futures_util::future::join_all;
use lapin::options::QueueDeleteOptions;
use lapin::{Channel, Connection};

use super::nodes::Node;
use super::{Broker, BrokerError, Purpose, connecting};
use crate::topology::Topology;

/// Interval between probes.
const EVERY: Duration = Duration::from_secs(2);
/// How long creating a queue may take before other nodes are tried. It normally takes milliseconds.
const PROBE_TIMEOUT: Duration = Duration::from_millis(1500);
/// Timeout for opening the probe connection.
const BEGIN: Duration = Duration::from_secs(10);

impl Broker {
    /// Monitors the nodes that this process is connected to, forever. Does nothing if only one node
    /// is configured.
    pub async fn monitor_partitions(self, topology: Topology) {
        let number = self.nodes.number();
        if number > 1 {
            join_all((0..number).map(|node| keep_watch_over(&self, &topology, node))).await;
        }
    }
}

async fn keep_watch_over(broker: &Broker, topology: &Topology, node: Node) {
    loop {
        if broker.nodes.has(node)
            && let Err(error) = watch(broker, topology, node).await
        {
            // The other connections notice a dead node by themselves.
            tracing::debug!(%error, "the partition probe failed; reconnecting");
        }
        tokio::time::sleep(EVERY).await;
    }
}

/// Probes a node until this process no longer uses it or a probe times out.
async fn watch(broker: &Broker, topology: &Topology, node: Node) -> Result<(), BrokerError> {
    let Ok(probe) = tokio::time::timeout(BEGIN, Probe::take(broker, node)).await else {
        return Ok(());
    };
    let probe = probe?;
    while broker.nodes.has(node) {
        tokio::time::sleep(EVERY).await;
        match tokio::time::timeout(PROBE_TIMEOUT, probe.makes_a_queue(topology)).await {
            Ok(made) => made?,
            Err(_) => {
                leave_if_another_responds(broker, topology, node).await;
                break;
            }
        }
    }
    Ok(())
}

async fn leave_if_another_responds(broker: &Broker, topology: &Topology, silent: Node) {
    loop {
        let others = (1..broker.nodes.number()).map(|turn| broker.nodes.after(silent, turn));
        for node in others {
            if responds(broker, topology, node).await {
                // The first probe may have waited for a node that died, so the silent node may be
                // healthy by now.
                if !responds(broker, topology, silent).await {
                    broker.leave(silent, node);
                }
                return;
            }
        }
        tokio::time::sleep(EVERY).await;
    }
}

/// Returns whether a node can create a queue over a new connection.
async fn responds(broker: &Broker, topology: &Topology, node: Node) -> bool {
    let asked = async {
        let probe = Probe::take(broker, node).await?;
        probe.makes_a_queue(topology).await
    };
    matches!(tokio::time::timeout(PROBE_TIMEOUT, asked).await, Ok(Ok(())))
}

/// A dedicated connection for probing one node.
struct Probe {
    _connection: Connection,
    socket: Option<OwnedFd>,
    channel: Channel,
}

impl Probe {
    async fn take(broker: &Broker, node: Node) -> Result<Self, BrokerError> {
        let url = &broker.config.urls[node];
        let (connection, socket) = connecting::open(&broker.config, url, Purpose::Lookout).await?;
        let channel = connection.create_channel().await;
        let channel = channel.map_err(|error| BrokerError::of_declaring("a channel", error))?;
        Ok(Self {
            _connection: connection,
            socket,
            channel,
        })
    }

    /// Creates a queue and deletes it.
    async fn makes_a_queue(&self, topology: &Topology) -> Result<(), BrokerError> {
        let queue = topology.declare_wake(&self.channel, "lookout", &[]).await?;
        let options = QueueDeleteOptions::default();
        let deleted = self.channel.queue_delete(queue.as_str().into(), options);
        let deleted = deleted.await.map(drop);
        deleted.map_err(|error| BrokerError::of_declaring(&queue, error))
    }
}

impl Drop for Probe {
    /// A frozen node would never confirm the close, and the connection's thread would wait forever.
    fn drop(&mut self) {
        if let Some(socket) = &self.socket {
            connecting::shut(socket);
        }
    }
}
