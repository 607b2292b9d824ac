//! Checks a broker's version, features and existing queues before use.

use std::time::Duration;

use lapin::Connection;
use lapin::options::{QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::FieldTable;
use uuid::Uuid;

use super::Topology;
use super::declaring::{declare_queue, exists, has_earlier_protocol};
use super::stream_retention::is_other_retention;
use crate::broker::{Broker, BrokerError, ConnectionPurpose};

/// The result of checking the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerInfo {
    /// The broker's version, for example `3.10.8`, or `unknown` if it reports none.
    pub version: String,
    /// The node that responded, as `host:port`.
    pub node: String,
    /// The number of durable queues that already exist with the arguments that this version
    /// declares.
    pub queues: usize,
    /// The number of durable queues that the first start will create.
    pub missing: usize,
    /// Whether members with an earlier protocol number have used the broker last.
    pub has_earlier_protocol: bool,
}

pub(super) async fn check(topology: &Topology, broker: &Broker) -> Result<BrokerInfo, BrokerError> {
    // Only a full connection verifies the user, password and virtual host.
    let connection = broker.connect_once(ConnectionPurpose::Consume).await?;
    let (version, node) = broker.version().await;
    let mut info = BrokerInfo {
        version,
        node,
        queues: 0,
        missing: 0,
        has_earlier_protocol: has_earlier_protocol(topology, &connection).await?,
    };
    let declared = topology.queues();
    for queue in &declared {
        let is_replaced = info.has_earlier_protocol && queue.name == topology.leader_queue();
        if !is_replaced && exists(&connection, &queue.name).await? {
            let channel = connection
                .create_channel()
                .await
                .map_err(|e| failed("open a channel", e))?;
            match declare_queue(&channel, queue).await {
                // A user that may not declare cannot compare arguments either. A gateway does that.
                Ok(()) | Err(BrokerError::Permission { .. }) => info.queues += 1,
                Err(error) if is_other_retention(topology, &error) => info.queues += 1,
                Err(error) => return Err(error),
            }
        } else {
            info.missing += 1;
        }
    }
    if info.missing > 0 {
        for (kind, what) in [("quorum", "quorum queues"), ("stream", "streams")] {
            match probe(&connection, topology, kind, what).await {
                Ok(()) | Err(BrokerError::Permission { .. }) => {}
                Err(error) => return Err(error),
            }
        }
    }
    // If the connection does not close cleanly, dropping it is enough.
    let _ = tokio::time::timeout(
        Duration::from_secs(1),
        connection.close(200, "checked".into()),
    )
    .await;
    Ok(info)
}

fn failed(action: &str, source: lapin::Error) -> BrokerError {
    BrokerError::Protocol {
        action: action.to_owned(),
        source: Box::new(source),
    }
}

/// Creates and deletes a queue of a type, to detect missing support at startup rather than at the
/// first job.
async fn probe(
    connection: &Connection,
    topology: &Topology,
    queue_type: &str,
    what: &'static str,
) -> Result<(), BrokerError> {
    let channel = connection
        .create_channel()
        .await
        .map_err(|e| failed("open a channel", e))?;
    let name = format!("{}.probe.{}", topology.prefix(), Uuid::now_v7().simple());
    let mut arguments = FieldTable::default();
    arguments.insert(
        "x-queue-type".into(),
        lapin::types::AMQPValue::LongString(queue_type.into()),
    );
    let options = QueueDeclareOptions {
        durable: true,
        ..Default::default()
    };
    match channel
        .queue_declare(name.as_str().into(), options, arguments)
        .await
    {
        Ok(_) => {}
        Err(error) => {
            return Err(match BrokerError::of_declaring(&name, error) {
                BrokerError::Topology { reason, .. } => BrokerError::Unsupported { what, reason },
                other => other,
            });
        }
    }
    let deleted = channel
        .queue_delete(name.as_str().into(), QueueDeleteOptions::default())
        .await;
    deleted.map(|_| ()).map_err(|e| failed("delete a queue", e))
}
