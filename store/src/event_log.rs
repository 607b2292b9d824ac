//! The interface to the event log, which appends events and reads them in one total order. A single
//! server uses a sled tree, and a cluster uses a RabbitMQ stream.

pub(crate) mod cursors;
mod embedded;
mod follower;
pub(crate) mod recent;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use judging::events::{Event, Sequenced};
use judging::submissions::Submission;
use tokio::sync::watch;

pub use crate::error::LogError;
pub use embedded::EmbeddedEventLog;
pub use follower::{EventBatch, follow};

/// Appends events and reads them back in one order.
pub trait EventLog: Send + Sync + 'static {
    /// Appends `events` contiguously and in order. Resolves with the sequence number of the last
    /// one when all are durable, applied to the store and visible to readers. The call itself
    /// enqueues the events, so dropping the future does not cancel the append.
    fn append(&self, events: Vec<Event>) -> BoxFuture<'static, Result<u64, LogError>>;

    /// Appends a submission whose tenant has exceeded its share. It is equally durable, but its job
    /// waits for the tenant's turn. By default this is a normal append, for job sources that
    /// already serve tenants in turn.
    fn append_deferred(
        &self,
        submission: Box<Submission>,
    ) -> BoxFuture<'static, Result<u64, LogError>> {
        self.append(vec![Event::SubmissionAccepted(submission)])
    }

    /// Reads up to `limit` events with a sequence number above `since`, in order. Fewer than
    /// `limit` means the end was reached.
    ///
    /// This never waits for an object store. A source that was moved there is empty, and such an
    /// output appears as expired. [`crate::Store`] has the complete submission and verdict.
    ///
    /// # Errors
    /// [`LogError`] when the log cannot be read.
    fn read(&self, since: u64, limit: usize) -> Result<Vec<Arc<Sequenced>>, LogError>;

    /// The sequence number of the newest durable event; 0 when there is none.
    fn last_seq(&self) -> u64;

    /// Returns a channel that changes whenever [`EventLog::last_seq`] does, for readers that follow
    /// the log.
    fn watch(&self) -> watch::Receiver<u64>;
}
