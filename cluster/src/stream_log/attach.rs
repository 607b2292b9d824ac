//! Attaches a replica to the stream. Finds the stream's end, and checks that it is the stream that
//! the replica knows.

use std::time::Duration;

use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicConsumeOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, LongString};
use lapin::{Connection, Consumer};
use store::Position;

use super::Shared;
use super::detached::Detached;
use super::reader::{PREFETCH, position};
use crate::rules::replica::{self, Attach, Finding};

/// How long a probe waits for the last message. Deliveries of a stream that has messages come
/// within milliseconds.
const PROBE: Duration = Duration::from_millis(1500);
/// How long a probe waits for further messages. The messages of a chunk arrive together.
const PROBE_MORE: Duration = Duration::from_millis(50);

/// The result of attaching: a consumer and the state of the stream.
pub(super) struct Attached {
    pub(super) consumer: Consumer,
    pub(super) finding: Finding,
    /// The last offset at the time of attaching; `None` for an empty stream.
    pub(super) last: Option<u64>,
    /// The first message, if it had to be read for the check.
    pub(super) first: Option<Delivery>,
}

/// Returns the replica's position.
pub(super) fn reached(shared: &Shared) -> Result<Option<Position>, Detached> {
    let stored = shared.store.position();
    stored.map_err(|error| Detached::Store(error.to_string()))
}

/// Attaches at the replica's position, or at the start if the stream has regressed.
pub(super) async fn attach(shared: &Shared, connection: &Connection) -> Result<Attached, Detached> {
    let stored = reached(shared)?.map(|at| replica::Position {
        offset: at.offset,
        anchor: at.anchor,
    });
    let last = last_offset(shared, connection).await?;
    let mut finding = replica::first_delivery(stored.as_ref(), last, None);
    let is_ahead = shared.store.is_ahead();
    if is_ahead.map_err(|error| Detached::Store(error.to_string()))? {
        // Restart a repair that was interrupted.
        finding = Finding::Regressed;
    }
    let mut first = None;
    let mut consumer = None;
    if finding == Finding::Resumed && last.is_some() {
        let mut attached = consume(shared, connection, replica::attach(stored.as_ref())).await?;
        let delivery = attached.next().await.ok_or(Detached::Cancelled)??;
        let first_at = position(&delivery)?;
        let is = Some((first_at.offset, first_at.anchor.as_str()));
        finding = replica::first_delivery(stored.as_ref(), last, is);
        if finding == Finding::Gap && stored.is_some() {
            let begins = first_offset(shared, connection).await?;
            finding = replica::confirm_gap(stored.as_ref(), begins);
        }
        first = Some(delivery);
        consumer = Some(attached);
    }
    if finding == Finding::Regressed {
        forget(shared).await?;
        // The consumer at the old position ends with its channel.
        first = None;
        consumer = None;
    }
    let consumer = match consumer {
        Some(consumer) => consumer,
        None => consume(shared, connection, Attach::FromStart).await?,
    };
    Ok(Attached {
        consumer,
        finding,
        last,
        first,
    })
}

async fn forget(shared: &Shared) -> Result<(), Detached> {
    let forgotten = shared.store.forget_position().await;
    forgotten
        .map(drop)
        .map_err(|error| Detached::Store(error.to_string()))
}

pub(super) async fn consume(
    shared: &Shared,
    connection: &Connection,
    at: Attach,
) -> Result<Consumer, Detached> {
    let from = match at {
        Attach::FromStart => text("first"),
        Attach::At(offset) => AMQPValue::LongLongInt(i64::try_from(offset).unwrap_or(i64::MAX)),
    };
    open(shared, connection, from, PREFETCH).await
}

async fn open(
    shared: &Shared,
    connection: &Connection,
    from: AMQPValue,
    prefetch: u16,
) -> Result<Consumer, Detached> {
    let channel = connection.create_channel().await?;
    // Streams refuse consumers without a prefetch limit.
    channel
        .basic_qos(prefetch, BasicQosOptions::default())
        .await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-stream-offset".into(), from);
    let queue = shared.topology.events();
    let options = BasicConsumeOptions::default();
    let consumer = channel.basic_consume(queue.into(), "".into(), options, arguments);
    Ok(consumer.await?)
}

fn text(text: &str) -> AMQPValue {
    AMQPValue::LongString(LongString::from(text.to_owned()))
}

/// The offset of the last message; `None` when there is none.
async fn last_offset(shared: &Shared, connection: &Connection) -> Result<Option<u64>, Detached> {
    let mut probe = open(shared, connection, text("last"), PREFETCH).await?;
    let mut last = None;
    let mut max_wait = PROBE;
    while let Ok(next) = tokio::time::timeout(max_wait, probe.next()).await {
        let delivery = next.ok_or(Detached::Cancelled)??;
        last = Some(position(&delivery)?.offset);
        max_wait = PROBE_MORE;
    }
    Ok(last)
}

/// The offset of the first message; `None` when there is none.
async fn first_offset(shared: &Shared, connection: &Connection) -> Result<Option<u64>, Detached> {
    let mut probe = open(shared, connection, text("first"), 1).await?;
    match tokio::time::timeout(PROBE, probe.next()).await {
        Ok(next) => Ok(Some(position(&next.ok_or(Detached::Cancelled)??)?.offset)),
        Err(_) => Ok(None),
    }
}
