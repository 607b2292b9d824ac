//! Declares the topology on a broker and inspects existing queues.

use std::sync::Once;

use lapin::options::{ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, ErrorKind, ExchangeKind};
use uuid::Uuid;

use super::Topology;
use super::arguments::{Arguments, MAX_BYTES, Queue, SEGMENT_BYTES};
use crate::broker::BrokerError;
use crate::protocol::{FIRST_PROTOCOL, PROTOCOL};

/// Opens a disposable channel, because a refused declaration closes its channel.
async fn throw_away(connection: &Connection) -> Result<Channel, BrokerError> {
    let failed = |source| BrokerError::Protocol {
        action: "open a channel".to_owned(),
        source: Box::new(source),
    };
    connection.create_channel().await.map_err(failed)
}

pub(super) fn exchanges(topology: &Topology) -> [(String, ExchangeKind); 6] {
    [
        (topology.exchange(), ExchangeKind::Topic),
        (topology.intake_exchange(), ExchangeKind::Topic),
        (topology.dead_letter_exchange(), ExchangeKind::Direct),
        (topology.stream_repair_exchange(), ExchangeKind::Fanout),
        (topology.live_progress_exchange(), ExchangeKind::Topic),
        (topology.wake_exchange(), ExchangeKind::Topic),
    ]
}

pub(super) async fn declare(
    topology: &Topology,
    connection: &Connection,
) -> Result<(), BrokerError> {
    let mut channel = throw_away(connection).await?;
    for (name, kind) in exchanges(topology) {
        let options = ExchangeDeclareOptions {
            durable: true,
            ..Default::default()
        };
        let declared = channel
            .exchange_declare(name.as_str().into(), kind, options, FieldTable::default())
            .await;
        declared.map_err(|source| BrokerError::of_declaring(&name, source))?;
    }
    for queue in topology.queues() {
        match declare_queue(&channel, &queue).await {
            Err(error) if is_other_stream_size(topology, &error) => {
                channel = throw_away(connection).await?
            }
            declared => declared?,
        }
        bind_queue(&channel, &queue).await?;
    }
    Ok(())
}

/// Whether a declaration failed because the stream exists with another size. Such a stream is
/// usable, so this only logs a warning, once.
pub(super) fn is_other_stream_size(topology: &Topology, error: &BrokerError) -> bool {
    static WARNED: Once = Once::new();
    let BrokerError::Topology { queue, reason } = error else {
        return false;
    };
    let is_size = *queue == topology.event_stream()
        && (reason.contains(MAX_BYTES) || reason.contains(SEGMENT_BYTES));
    if is_size {
        WARNED.call_once(|| {
            tracing::warn!(
                reason,
                "the stream was created with another amqp.stream_size, and keeps it"
            )
        });
    }
    is_size
}

/// Whether the leader queue exists with an earlier protocol number. False for a user that may not
/// declare it.
pub(super) async fn has_earlier_protocol(
    topology: &Topology,
    connection: &Connection,
) -> Result<bool, BrokerError> {
    if !exists(connection, &topology.leader_queue()).await? {
        return Ok(false);
    }
    for protocol in (FIRST_PROTOCOL..=PROTOCOL).rev() {
        let channel = throw_away(connection).await?;
        match declare_queue(&channel, &topology.leader_queue_of(protocol)).await {
            Ok(()) => return Ok(protocol < PROTOCOL),
            Err(BrokerError::Topology { .. } | BrokerError::Permission { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(false)
}

pub(super) async fn raise_protocol(
    topology: &Topology,
    connection: &Connection,
) -> Result<(), BrokerError> {
    if !has_earlier_protocol(topology, connection).await? {
        return Ok(());
    }
    let queue = topology.leader_queue_of(PROTOCOL);
    let channel = throw_away(connection).await?;
    let deleted = channel.queue_delete(queue.name.as_str().into(), Default::default());
    let deleted = deleted.await;
    deleted.map_err(|source| BrokerError::of_declaring(&queue.name, source))?;
    declare_queue(&channel, &queue).await?;
    tracing::info!(protocol = PROTOCOL, "raised the cluster's protocol number");
    Ok(())
}

/// Checks that every durable queue exists.
pub(super) async fn find(topology: &Topology, connection: &Connection) -> Result<(), BrokerError> {
    for queue in topology.queues() {
        if !exists(connection, &queue.name).await? {
            return Err(BrokerError::Missing { queue: queue.name });
        }
    }
    Ok(())
}

/// Returns whether a queue exists. Assumes that it does if the broker denies this user the check,
/// as RabbitMQ 4.2.6 and 4.3 do.
pub(crate) async fn exists(connection: &Connection, name: &str) -> Result<bool, BrokerError> {
    let channel = throw_away(connection).await?;
    let options = QueueDeclareOptions {
        passive: true,
        ..Default::default()
    };
    let found = channel.queue_declare(name.into(), options, FieldTable::default());
    match found.await {
        Ok(_) => Ok(true),
        Err(error) if is_not_found(&error) => Ok(false),
        Err(error) if is_refused(&error) => Ok(true),
        Err(error) => Err(BrokerError::of_declaring(name, error)),
    }
}

/// Returns the number of messages in a queue that are ready for delivery.
pub(crate) async fn depth(channel: &Channel, queue: &str) -> Result<u32, lapin::Error> {
    let passive = QueueDeclareOptions {
        passive: true,
        ..Default::default()
    };
    let declared = channel.queue_declare(queue.into(), passive, FieldTable::default());
    Ok(declared.await?.message_count())
}

/// Returns whether the broker does not know a queue or an exchange.
pub(crate) fn is_not_found(error: &lapin::Error) -> bool {
    matches!(error.kind(), ErrorKind::ProtocolError(error) if error.get_id() == 404)
}

/// Returns whether the broker denied access, which also closes the channel.
pub(crate) fn is_refused(error: &lapin::Error) -> bool {
    matches!(error.kind(), ErrorKind::ProtocolError(error) if error.get_id() == 403)
}

pub(super) async fn declare_one(
    topology: &Topology,
    connection: &Connection,
    name: &str,
) -> Result<(), BrokerError> {
    let channel = throw_away(connection).await?;
    for queue in topology.queues().iter().filter(|queue| queue.name == name) {
        declare_queue(&channel, queue).await?;
        bind_queue(&channel, queue).await?;
    }
    Ok(())
}

pub(crate) async fn declare_queue(channel: &Channel, queue: &Queue) -> Result<(), BrokerError> {
    let options = QueueDeclareOptions {
        durable: true,
        ..Default::default()
    };
    let declared = channel
        .queue_declare(queue.name.as_str().into(), options, queue.arguments.clone())
        .await;
    declared
        .map(|_| ())
        .map_err(|source| BrokerError::of_declaring(&queue.name, source))
}

async fn bind_queue(channel: &Channel, queue: &Queue) -> Result<(), BrokerError> {
    for binding in &queue.bindings {
        bind(channel, &queue.name, &binding.exchange, &binding.key).await?;
    }
    Ok(())
}

async fn bind(
    channel: &Channel,
    queue: &str,
    exchange: &str,
    key: &str,
) -> Result<(), BrokerError> {
    let bound = channel
        .queue_bind(
            queue.into(),
            exchange.into(),
            key.into(),
            QueueBindOptions::default(),
            FieldTable::default(),
        )
        .await;
    bound.map_err(|source| BrokerError::of_declaring(queue, source))
}

pub(super) async fn declare_live(
    topology: &Topology,
    channel: &Channel,
    node: &str,
    keys: &[&str],
) -> Result<String, BrokerError> {
    let name = declare_transient(
        channel,
        &topology.live_progress_exchange(),
        node,
        Arguments::transient(1000, 10_000),
    )
    .await?;
    for key in keys {
        bind(channel, &name, &topology.live_progress_exchange(), key).await?;
    }
    Ok(name)
}

pub(super) async fn declare_wake(
    topology: &Topology,
    channel: &Channel,
    node: &str,
    pools: &[&str],
) -> Result<String, BrokerError> {
    let name = declare_transient(
        channel,
        &topology.wake_exchange(),
        node,
        Arguments::transient(100, 1000),
    )
    .await?;
    for pool in pools {
        bind(
            channel,
            &name,
            &topology.wake_exchange(),
            &format!("job.{pool}.#"),
        )
        .await?;
    }
    Ok(name)
}

async fn declare_transient(
    channel: &Channel,
    stem: &str,
    node: &str,
    arguments: Arguments,
) -> Result<String, BrokerError> {
    let random = Uuid::now_v7().simple().to_string();
    let name = format!("{stem}.{node}.{}", &random[random.len() - 8..]);
    let options = QueueDeclareOptions {
        exclusive: true,
        auto_delete: true,
        ..Default::default()
    };
    let declared = channel
        .queue_declare(name.as_str().into(), options, arguments.0)
        .await;
    declared.map_err(|source| BrokerError::of_declaring(&name, source))?;
    Ok(name)
}
