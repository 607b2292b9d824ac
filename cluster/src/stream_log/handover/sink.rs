//! Publishes the messages of a handover, which the usual paths refuse until the gateway is ready.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use judging::ids::Timestamp;
use judging::records::{Commit, RecordSet};
use store::Store;
use store::event_log::LogError;
use store::records::{RecordError, RecordLog};
use tokio::sync::Semaphore;

use crate::messages::{CommitMessage, StreamMessage, publish_fitting};
use crate::stream_log::Shared;
use crate::stream_log::detached::Detached;

/// The timeout for the confirm of a message, and again for reading it back.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Where a handover publishes.
pub(in crate::stream_log) trait Sink: Send + Sync {
    /// Resolves when this replica has applied the message.
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>>;
}

/// Publishes to the stream, with at most a quarter of its size in flight. A larger burst could make
/// retention drop messages that no gateway has read, and so would each further attempt.
pub(in crate::stream_log) struct StreamSink {
    shared: Arc<Shared>,
    max_bytes: u32,
    free_bytes: Semaphore,
}

impl StreamSink {
    pub(in crate::stream_log) fn new(shared: &Arc<Shared>) -> Self {
        let max_bytes = u32::try_from(shared.topology.stream_bytes() / 4).unwrap_or(u32::MAX);
        Self {
            shared: Arc::clone(shared),
            max_bytes,
            free_bytes: Semaphore::new(max_bytes as usize),
        }
    }
}

impl Sink for StreamSink {
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>> {
        Box::pin(async move {
            let encoded = self.shared.stream_only(&message, at);
            // A larger message is published alone.
            let bytes = u32::try_from(encoded.body.len()).unwrap_or(u32::MAX);
            let _reserved = self
                .free_bytes
                .acquire_many(bytes.min(self.max_bytes))
                .await;
            let echo = self.shared.echoes.expect(message.id());
            let published = publish_fitting(&self.shared.publisher, encoded, TIMEOUT).await;
            published.map_err(|error| Detached::Publish(error.to_string()))?;
            let came = tokio::time::timeout(TIMEOUT, echo.came()).await;
            came.map(drop).map_err(|_| Detached::Silent)
        })
    }
}

/// Writes the records of repeated restrictions through a sink.
pub(in crate::stream_log) struct SinkRecords {
    store: Store,
    sink: Arc<dyn Sink>,
}

impl SinkRecords {
    pub(in crate::stream_log) fn new(store: &Store, sink: &Arc<dyn Sink>) -> Self {
        Self {
            store: store.clone(),
            sink: Arc::clone(sink),
        }
    }

    async fn send(&self, message: StreamMessage) -> Result<(), RecordError> {
        let sent = self.sink.send(message, self.store.clock().now()).await;
        sent.map_err(|error| RecordError::Write(LogError::Failed(error.to_string())))
    }
}

impl RecordLog for SinkRecords {
    fn append(&self, set: RecordSet) -> BoxFuture<'_, Result<(), RecordError>> {
        Box::pin(self.send(StreamMessage::Record(set)))
    }

    fn commit(&self, commit: Commit) -> BoxFuture<'_, Result<bool, RecordError>> {
        Box::pin(async move {
            let id = commit.id;
            for message in commit_messages(commit) {
                self.send(message).await?;
            }
            self.store.has_commit(id).map_err(RecordError::Read)
        })
    }

    fn is_shared(&self) -> bool {
        true
    }
}

/// Returns the messages of a commit in their order.
pub(super) fn commit_messages(commit: Commit) -> Vec<StreamMessage> {
    let (last, parts) = CommitMessage::pack(commit);
    let parts = parts.into_iter().map(StreamMessage::CommitPart);
    parts.chain([StreamMessage::Commit(last)]).collect()
}
