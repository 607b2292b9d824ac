//! Reads messages of the stream in groups; the next group is received and parsed while the one
//! before is written.

use std::pin::{Pin, pin};
use std::time::{Duration, Instant};

use actors::format_error_chain;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt, Stream, StreamExt};
use judging::ids::Timestamp;
use lapin::Consumer;
use lapin::message::Delivery;
use lapin::options::BasicAckOptions;
use store::Position;
use uuid::Uuid;

use super::Shared;
use super::detached::Detached;
use crate::broker::Stored;
use crate::messages::{
    HISTORY_HEADER, OFFSET_HEADER, PUBLISH_ID_HEADER, StreamMessage, TIMESTAMP_HEADER,
    integer_header, string_header,
};
use crate::rules::history::StartMarker;
use crate::topology::VERDICT_ROUTING_KEY;

/// Maximum unacknowledged messages.
pub(super) const PREFETCH: u16 = 1000;
/// Maximum messages per group. The store commits a group together.
pub(super) const GROUP: usize = 256;
/// Maximum bytes per group, so that it fits into the store's queue.
const GROUP_BYTES: usize = 4 << 20;
/// Messages per acknowledgement, a fraction of the prefetch limit.
const ACKNOWLEDGED: usize = PREFETCH as usize / 4;
/// Maximum delay of an acknowledgement. The broker closes the channel of a consumer that does not
/// acknowledge.
const MAX_ACK_DELAY: Duration = Duration::from_secs(5);
/// After this long without a message, the replica counts as being at the end of the stream.
pub(super) const QUIET: Duration = Duration::from_millis(500);

/// A message of the stream, read over AMQP or in a chunk.
pub(super) struct Received {
    pub(super) position: Position,
    /// The message id.
    pub(super) id: Option<String>,
    pub(super) at: Option<Timestamp>,
    /// The history that a gateway has named in it.
    pub(super) history: Option<Uuid>,
    /// `None` when it cannot be read, or when its sender may not send it.
    pub(super) message: Option<StreamMessage>,
    bytes: usize,
    /// The acknowledgement handle, if the message came over AMQP.
    delivery: Option<lapin::Acker>,
}

impl Received {
    fn over_amqp(delivery: Delivery) -> Result<Self, Detached> {
        let properties = &delivery.properties;
        let kind = properties.kind().as_ref().map_or("", |kind| kind.as_str());
        let id = properties.message_id().as_ref();
        Ok(Self {
            position: position(&delivery)?,
            id: id.map(|id| id.as_str().to_owned()),
            at: integer_header(properties, TIMESTAMP_HEADER).map(Timestamp),
            history: history(
                string_header(properties, HISTORY_HEADER).as_deref(),
                delivery.routing_key.as_str(),
            ),
            message: read(kind, delivery.routing_key.as_str(), &delivery.data),
            bytes: delivery.data.len(),
            delivery: Some(delivery.acker),
        })
    }

    /// Returns `None` if the broker stored the message in an unknown format.
    pub(super) fn in_a_chunk(stored: &Stored) -> Option<Self> {
        let id = stored.id();
        let kind = stored.kind();
        let publish = stored.word(PUBLISH_ID_HEADER);
        // Gateways and judgehosts set all three, so finding only some indicates an unknown format.
        // Other publishers may set none.
        if publish.is_some() && (id.is_none() || kind.is_none()) {
            return None;
        }
        let anchor = publish.or(id).unwrap_or_default().to_owned();
        let offset = stored.offset;
        Some(Self {
            position: Position { offset, anchor },
            id: id.map(ToOwned::to_owned),
            at: stored.number(TIMESTAMP_HEADER).map(Timestamp),
            history: history(stored.word(HISTORY_HEADER), stored.key()?),
            message: read(kind.unwrap_or_default(), stored.key()?, stored.body()),
            bytes: stored.body().len(),
            delivery: None,
        })
    }

    /// Creates a message at the given offset.
    #[cfg(test)]
    pub(super) fn at(offset: u64, message: StreamMessage) -> Self {
        let anchor = offset.to_string();
        Self {
            position: Position { offset, anchor },
            id: None,
            at: None,
            history: None,
            message: Some(message),
            bytes: 0,
            delivery: None,
        }
    }

    /// Returns the marker with its offset, if the message is one.
    pub(super) fn start_marker(&self) -> Option<StartMarker> {
        let Some(StreamMessage::Start(marker)) = &self.message else {
            return None;
        };
        let mut marker = marker.clone();
        marker.history.start = self.position.offset;
        Some(marker)
    }

    /// Returns the message's timestamp, or the current time if it has none.
    pub(super) fn written_at(&self, shared: &Shared) -> Timestamp {
        self.at.unwrap_or_else(|| shared.clock.now())
    }
}

/// Returns a message's offset in the stream and its anchor.
pub(super) fn position(delivery: &Delivery) -> Result<Position, Detached> {
    let offset = integer_header(&delivery.properties, OFFSET_HEADER).ok_or(Detached::NoOffset)?;
    let offset = u64::try_from(offset).map_err(|_| Detached::NoOffset)?;
    let id = delivery.properties.message_id().as_ref();
    let anchor = string_header(&delivery.properties, PUBLISH_ID_HEADER)
        .or_else(|| id.map(|id| id.as_str().to_owned()))
        .unwrap_or_default();
    Ok(Position { offset, anchor })
}

/// Reads a replica's messages and collects them into groups.
pub(super) struct Reader {
    messages: BoxStream<'static, Result<Received, Detached>>,
    /// Maximum messages per group.
    group: usize,
    ahead: Vec<Received>,
    bytes: usize,
    /// The reason why no further messages will arrive.
    ended: Option<Detached>,
    /// The number of messages processed since the last acknowledgement. `newest` is the last of
    /// them.
    done: usize,
    newest: Option<lapin::Acker>,
    acknowledged_at: Instant,
}

impl Reader {
    /// Reads `messages` in groups of at most `group`.
    pub(super) fn new(
        messages: impl Stream<Item = Result<Received, Detached>> + Send + 'static,
        group: usize,
    ) -> Self {
        Self {
            messages: messages.boxed(),
            group,
            ahead: Vec::new(),
            bytes: 0,
            ended: None,
            done: 0,
            newest: None,
            acknowledged_at: Instant::now(),
        }
    }

    /// Reads from `consumer`. `first` is a message that was already taken from it.
    pub(super) fn over_amqp(consumer: Consumer, first: Option<Delivery>) -> Self {
        let first = futures_util::stream::iter(first.map(Ok));
        let all = first.chain(consumer);
        Self::new(all.map(|next| Received::over_amqp(next?)), GROUP)
    }

    /// Returns the available messages. The group is empty only if none arrives within `QUIET`.
    pub(super) async fn group(&mut self) -> Result<Vec<Received>, Detached> {
        if self.ahead.is_empty() && self.ended.is_none() {
            match tokio::time::timeout(QUIET, self.messages.next()).await {
                Ok(next) => self.receive_message(next),
                Err(_) => return Ok(Vec::new()),
            }
        }
        while self.has_disk_space()
            && let Some(next) = self.messages.next().now_or_never()
        {
            self.receive_message(next);
        }
        if self.ahead.is_empty() {
            return Err(self.ended.take().unwrap_or(Detached::Cancelled));
        }
        self.bytes = 0;
        Ok(std::mem::take(&mut self.ahead))
    }

    /// Marks a group as processed. Acknowledgements are batched, because they cost the broker time.
    pub(super) async fn done_with(&mut self, mut group: Vec<Received>) -> Result<(), Detached> {
        self.done += group.len();
        self.newest = group.pop().and_then(|newest| newest.delivery);
        if self.done < ACKNOWLEDGED && self.acknowledged_at.elapsed() < MAX_ACK_DELAY {
            return Ok(());
        }
        self.acknowledge().await
    }

    /// Acknowledges all processed messages.
    pub(super) async fn acknowledge(&mut self) -> Result<(), Detached> {
        self.done = 0;
        self.acknowledged_at = Instant::now();
        if let Some(newest) = self.newest.take() {
            let all = BasicAckOptions { multiple: true };
            newest.ack(all).await?;
        }
        Ok(())
    }

    /// Awaits `work` while collecting the next group.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        match self.until_full(work.as_mut()).await {
            Some(done) => done,
            None => work.await,
        }
    }

    /// Collects the next group while `work` runs. Returns its result, or `None` if the group is
    /// full first.
    pub(super) async fn until_full<T>(
        &mut self,
        mut work: Pin<&mut impl Future<Output = T>>,
    ) -> Option<T> {
        while self.has_disk_space() {
            tokio::select! {
                biased;
                done = &mut work => return Some(done),
                next = self.messages.next() => self.receive_message(next),
            }
        }
        None
    }

    /// Returns whether no further message has arrived.
    pub(super) fn has_all(&self) -> bool {
        self.ahead.is_empty()
    }

    fn has_disk_space(&self) -> bool {
        self.ended.is_none() && self.ahead.len() < self.group && self.bytes < GROUP_BYTES
    }

    fn receive_message(&mut self, next: Option<Result<Received, Detached>>) {
        match next {
            Some(Ok(received)) => {
                self.bytes += received.bytes;
                self.ahead.push(received);
            }
            Some(Err(error)) => self.ended = Some(error),
            None => self.ended = Some(Detached::Cancelled),
        }
    }
}

/// Judgehosts can set any header, but only with the routing key of verdicts.
fn history(header: Option<&str>, key: &str) -> Option<Uuid> {
    header.filter(|_| key != VERDICT_ROUTING_KEY)?.parse().ok()
}

fn read(kind: &str, key: &str, body: &[u8]) -> Option<StreamMessage> {
    match StreamMessage::read(kind, body) {
        Ok(message) if message.allows_routing_key(key) => Some(message),
        Ok(_) => {
            metrics::counter!("gavel_stream_forged_total").increment(1);
            tracing::error!(
                kind,
                "skipping a message of a type that judgehosts may not publish"
            );
            None
        }
        Err(error) => {
            metrics::counter!("gavel_stream_unreadable_total").increment(1);
            tracing::error!(error = %format_error_chain(&error), kind, "skipping a stream message that cannot be read");
            None
        }
    }
}
