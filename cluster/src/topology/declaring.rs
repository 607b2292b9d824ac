//! Declares the topology on a broker and inspects existing queues.

use futures_util::future::join_all;
use lapin::options::{ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, ErrorKind, ExchangeKind};
use parking_lot::Mutex;
use uuid::Uuid;

use super::Topology;
use super::arguments::{Arguments, Binding, Queue};
use super::stream_retention::is_other_retention;
use crate::broker::{BrokerError, answer_to};
use crate::protocol::{FIRST_PROTOCOL, PROTOCOL};

/// A channel has one request at a time, so declarations use this many.
const CHANNELS: usize = 8;

/// One request that declares a part of the topology.
enum Declaration<'a> {
    Exchange(&'a str, &'a ExchangeKind),
    Queue(&'a Queue),
    Binding(&'a str, &'a Binding),
}

/// Opens a disposable channel, because a refused declaration closes its channel.
pub(super) async fn throw_away(connection: &Connection) -> Result<Channel, BrokerError> {
    let failed = |source| BrokerError::Protocol {
        action: "open a channel".to_owned(),
        source: Box::new(source),
    };
    let opened = answer_to("open a channel", connection.create_channel()).await?;
    opened.map_err(failed)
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

/// Declares all exchanges, and these queues with their bindings.
pub(super) async fn declare(
    topology: &Topology,
    connection: &Connection,
    queues: &[Queue],
) -> Result<(), BrokerError> {
    let all_exchanges = exchanges(topology);
    let mut exchanges = all_exchanges
        .iter()
        .map(|(name, kind)| Declaration::Exchange(name, kind));
    let bindings = queues.iter().flat_map(|queue| {
        let bindings = queue.bindings.iter();
        bindings.map(|binding| Declaration::Binding(&queue.name, binding))
    });
    // A user who may not declare is refused only once. A queue gets messages only when it is bound,
    // so the target of its dead letters exists by then.
    let stages = [
        Vec::from_iter(exchanges.next()),
        Vec::from_iter(exchanges.chain(queues.iter().map(Declaration::Queue))),
        Vec::from_iter(bindings),
    ];
    let idle = Mutex::new(Vec::new());
    for stage in stages {
        let workers = stage.len().min(CHANNELS);
        let pending = Mutex::new(stage.into_iter());
        let working = (0..workers).map(|_| declare_pending(topology, connection, &idle, &pending));
        // All requests are answered before a failure is returned, so none is left on its channel.
        join_all(working)
            .await
            .into_iter()
            .collect::<Result<(), _>>()?;
    }
    Ok(())
}

/// Makes declarations until none is left or one fails, which also stops the other workers.
async fn declare_pending(
    topology: &Topology,
    connection: &Connection,
    idle: &Mutex<Vec<Channel>>,
    pending: &Mutex<std::vec::IntoIter<Declaration<'_>>>,
) -> Result<(), BrokerError> {
    let next = || pending.lock().next();
    while let Some(declaration) = next() {
        let reused = idle.lock().pop();
        let channel = match reused {
            Some(channel) => channel,
            None => throw_away(connection).await?,
        };
        match declaration.make(&channel).await {
            Ok(()) => idle.lock().push(channel),
            Err(error) if is_other_retention(topology, &error) => {}
            Err(error) => {
                *pending.lock() = Default::default();
                return Err(error);
            }
        }
    }
    Ok(())
}

impl Declaration<'_> {
    async fn make(&self, channel: &Channel) -> Result<(), BrokerError> {
        match *self {
            Self::Exchange(name, kind) => declare_exchange(channel, name, kind.clone()).await,
            Self::Queue(queue) => declare_queue(channel, queue).await,
            Self::Binding(queue, to) => bind(channel, queue, &to.exchange, &to.key).await,
        }
    }
}

/// Waits for the answer to a request that declares or binds `name`.
async fn declared<T>(
    name: &str,
    request: impl Future<Output = lapin::Result<T>>,
) -> Result<T, BrokerError> {
    let answer = answer_to(format!("declare {name}"), request).await?;
    answer.map_err(|source| BrokerError::of_declaring(name, source))
}

async fn declare_exchange(
    channel: &Channel,
    name: &str,
    kind: ExchangeKind,
) -> Result<(), BrokerError> {
    let options = ExchangeDeclareOptions {
        durable: true,
        ..Default::default()
    };
    let request = channel.exchange_declare(name.into(), kind, options, FieldTable::default());
    declared(name, request).await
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

/// Checks that these queues exist.
pub(super) async fn find(connection: &Connection, queues: &[Queue]) -> Result<(), BrokerError> {
    for some in queues.chunks(CHANNELS) {
        let found = join_all(some.iter().map(|queue| exists(connection, &queue.name))).await;
        for (queue, found) in some.iter().zip(found) {
            if !found? {
                let queue = queue.name.clone();
                return Err(BrokerError::Missing { queue });
            }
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
    match answer_to(format!("look for {name}"), found).await? {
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

pub(crate) async fn declare_queue(channel: &Channel, queue: &Queue) -> Result<(), BrokerError> {
    let options = QueueDeclareOptions {
        durable: true,
        ..Default::default()
    };
    let name = queue.name.as_str();
    let request = channel.queue_declare(name.into(), options, queue.arguments.clone());
    declared(name, request).await.map(drop)
}

async fn bind(
    channel: &Channel,
    queue: &str,
    exchange: &str,
    key: &str,
) -> Result<(), BrokerError> {
    let bound = channel.queue_bind(
        queue.into(),
        exchange.into(),
        key.into(),
        QueueBindOptions::default(),
        FieldTable::default(),
    );
    declared(queue, bound).await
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
    let request = channel.queue_declare(name.as_str().into(), options, arguments.0);
    declared(&name, request).await?;
    Ok(name)
}
