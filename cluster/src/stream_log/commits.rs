//! Publishes commits.
//!
//! Commits bypass the journal, which would also bring back rejected ones. An acknowledged commit is
//! on the disk of its gateway, which is all that the journal waits for.

use judging::ids::Timestamp;
use judging::records::Commit;
use store::event_log::LogError;

use super::{PUBLISH_TIMEOUT, Shared};
use crate::messages::{CommitMessage, StreamMessage};
use crate::publisher::Message;

impl Shared {
    /// Publishes a commit and waits until this replica has decided it. Returns whether it was
    /// accepted.
    pub(crate) async fn commit(&self, commit: Commit) -> Result<bool, LogError> {
        let id = commit.id;
        let message = self.publish_parts(commit).await?;
        let echo = self.echoes.expect(message.id());
        self.publish_to_stream(&message).await?;
        if self.came(echo).await?.applied {
            return Ok(true);
        }
        // The store may have applied it and failed before it could say so.
        let known = self.store.has_commit(id);
        known.map_err(|error| LogError::Failed(error.to_string()))
    }

    /// Addresses a message to the stream and to no queue.
    pub(crate) fn stream_only(&self, message: &StreamMessage, at: Timestamp) -> Message {
        Message {
            exchange: self.topology.stream_repair_exchange(),
            key: String::new(),
            body: message.body(),
            properties: self.name_history(message.properties(at)),
        }
    }

    /// Publishes the parts of a commit, if it has any, and returns its last message.
    async fn publish_parts(&self, commit: Commit) -> Result<StreamMessage, LogError> {
        let (message, parts) = CommitMessage::pack(commit);
        for part in parts {
            self.publish_to_stream(&StreamMessage::CommitPart(part))
                .await?;
        }
        Ok(StreamMessage::Commit(message))
    }

    pub(super) async fn publish_to_stream(&self, message: &StreamMessage) -> Result<(), LogError> {
        let message = self.stream_only(message, self.clock.now());
        let published = self.publisher.publish(message, PUBLISH_TIMEOUT).await;
        published.map_err(|error| LogError::Failed(error.to_string()))
    }
}
