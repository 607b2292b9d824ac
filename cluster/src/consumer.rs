//! Follows the event log from a stored [`Cursor`], for webhooks, replies and feeds.
//!
//! **Invariant**: the stored cursor passes an event only after its reader has asked for the next
//! step, and all deliveries of the event have ended.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use judging::events::Sequenced;
use judging::records::TypedKey;
use store::StoreError;
use store::event_log::{LogError, follow};
use store::records::{RecordError, Records};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::cursor::Cursor;

/// The least interval between writes of a cursor.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// The number of events after which a cursor is written even if nothing was delivered.
const QUIET: u64 = 10_000;

/// Why following the log stopped. It resumes from the stored cursor.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    /// The store failed.
    #[error("failed to read the store")]
    Store(#[from] StoreError),
    /// The log failed.
    #[error("failed to read the event log")]
    Log(#[from] LogError),
    /// A record could not be read or written.
    #[error("failed to use a record")]
    Record(#[from] RecordError),
    /// A delivery panicked.
    #[error("a delivery panicked")]
    Panicked(#[from] tokio::task::JoinError),
}

/// What [`LogConsumer::next`] has waited for.
pub enum ConsumerStep<T> {
    /// The next events of the log.
    Events(Vec<Arc<Sequenced>>),
    /// The result of a delivery that has ended.
    Settled(T),
    /// Only the state of the stored cursor has changed.
    Cursor,
}

/// A reader of the log. Dropping it cancels its deliveries, whose results have the type `T`.
pub struct LogConsumer<T = ()> {
    /// No events are read while this many deliveries are under way.
    pub max_deliveries: usize,
    /// Whether a cursor is stored although nothing is delivered.
    pub is_in_use: bool,
    records: Records,
    key: Arc<TypedKey<Cursor>>,
    resumed: Cursor,
    /// Each batch, and the position that it reaches.
    batches: BoxStream<'static, (Vec<Arc<Sequenced>>, u64)>,
    read: u64,
    /// The number of deliveries under way, by receiver and sequence number.
    unsettled: HashMap<String, BTreeMap<u64, usize>>,
    deliveries: JoinSet<(String, u64, T)>,
    /// The cursor is written by a task, so that a slow write delays no delivery.
    writing: JoinSet<bool>,
    written: u64,
    next_write: Instant,
    has_moved: bool,
}

impl<T: Send + 'static> LogConsumer<T> {
    /// Resumes from `cursor`, which is stored under `key`, and reads `batch` events at a time.
    ///
    /// # Errors
    /// Fails if the log cannot be read.
    pub fn resume(
        records: &Records,
        key: TypedKey<Cursor>,
        cursor: Cursor,
        batch: usize,
    ) -> Result<Self, FollowError> {
        let log = Arc::new(records.store().event_log());
        let resumed = cursor.adapt_to_log(records.store())?;
        let read = resumed.lowest_position();
        Ok(Self {
            max_deliveries: usize::MAX,
            is_in_use: true,
            records: records.clone(),
            key: Arc::new(key),
            resumed,
            batches: follow(log, read, batch)
                .map(|batch| (batch.events, batch.through))
                .chain(futures_util::stream::pending())
                .boxed(),
            read,
            unsettled: HashMap::new(),
            deliveries: JoinSet::new(),
            writing: JoinSet::new(),
            written: read,
            next_write: Instant::now(),
            has_moved: false,
        })
    }

    /// Waits for the next step, and stores the cursor when that is due.
    ///
    /// # Errors
    /// Fails if a delivery panicked.
    pub async fn next(&mut self) -> Result<ConsumerStep<T>, FollowError> {
        let is_due = self.has_moved || (self.is_in_use && self.read >= self.written + QUIET);
        let has_room = self.deliveries.len() < self.max_deliveries;
        tokio::select! {
            biased;
            Some(is_written) = self.writing.join_next() => self.has_moved |= !is_written?,
            () = tokio::time::sleep_until(self.next_write), if is_due && self.writing.is_empty() => {
                self.write_cursor();
            }
            Some(ended) = self.deliveries.join_next() => return Ok(self.settle(ended?)),
            Some((events, through)) = self.batches.next(), if has_room => {
                events.iter().for_each(|event| self.resumed.record_last_read(event));
                self.read = through;
                return Ok(ConsumerStep::Events(events));
            }
        }
        Ok(ConsumerStep::Cursor)
    }

    /// Whether a receiver has not had this event before the consumer resumed.
    #[must_use]
    pub fn is_new_for_receiver(&self, receiver: &str, seq: u64) -> bool {
        seq > self.resumed.position_of(receiver)
    }

    /// Starts a delivery. The receiver's position stays before the event until it ends.
    pub fn deliver(
        &mut self,
        receiver: String,
        seq: u64,
        delivery: impl Future<Output = T> + Send + 'static,
    ) {
        let unsettled = self.unsettled.entry(receiver.clone()).or_default();
        *unsettled.entry(seq).or_default() += 1;
        self.deliveries
            .spawn(async move { (receiver, seq, delivery.await) });
        self.schedule_cursor_save();
    }

    /// Has the cursor stored within a second.
    pub fn schedule_cursor_save(&mut self) {
        (self.is_in_use, self.has_moved) = (true, true);
    }

    /// Whether the stored cursor reflects all deliveries.
    #[must_use]
    pub fn is_saved(&self) -> bool {
        !self.has_moved && self.writing.is_empty()
    }

    /// Returns the position up to which the log has been read.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.read
    }

    /// Returns the number of deliveries under way.
    #[must_use]
    pub fn deliveries_in_flight(&self) -> usize {
        self.deliveries.len()
    }

    fn settle(&mut self, (receiver, seq, result): (String, u64, T)) -> ConsumerStep<T> {
        self.has_moved = true;
        if let Some(unsettled) = self.unsettled.get_mut(&receiver) {
            if let Some(count @ 2..) = unsettled.remove(&seq) {
                unsettled.insert(seq, count - 1);
            }
            if unsettled.is_empty() {
                self.unsettled.remove(&receiver);
            }
        }
        ConsumerStep::Settled(result)
    }

    fn write_cursor(&mut self) {
        let receivers = self.unsettled.iter();
        let unsettled =
            receivers.filter_map(|(name, all)| Some((name.clone(), *all.keys().next()?)));
        let cursor = self.resumed.advanced_to(self.read, unsettled);
        let records = self.records.clone();
        let key = self.key.clone();
        self.writing
            .spawn(async move { records.set(&key, &cursor).await.is_ok() });
        (self.written, self.has_moved) = (self.read, false);
        self.next_write = Instant::now() + WRITE_INTERVAL;
    }
}
