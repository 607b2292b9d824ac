//! Publishes commits, and republishes those that the stream has lost.
//!
//! Commits bypass the journal, which would also bring back rejected ones. An acknowledged commit is
//! on the disk of its gateway, which is all that the journal waits for.

use std::time::Instant;

use judging::ids::Timestamp;
use judging::records::Commit;
use store::event_log::LogError;

use super::detached::Detached;
use super::repair::COMES_BACK;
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
            exchange: self.topology.repair_exchange(),
            key: String::new(),
            body: message.body(),
            properties: message.properties(at),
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

    async fn publish_to_stream(&self, message: &StreamMessage) -> Result<(), LogError> {
        let message = self.stream_only(message, self.clock.now());
        let published = self.publisher.publish(message, PUBLISH_TIMEOUT).await;
        published.map_err(|error| LogError::Failed(error.to_string()))
    }
}

/// The first step of a repair.
#[derive(Default)]
pub(super) enum CommitRepair {
    #[default]
    Due,
    Published(Instant),
    Done,
}

impl CommitRepair {
    /// Republishes the unconfirmed commits in their order. Returns whether each of them has been
    /// read back or undone.
    pub(super) async fn go_on(&mut self, shared: &Shared) -> Result<bool, Detached> {
        if matches!(self, Self::Done) {
            return Ok(true);
        }
        let lost = shared.store.unconfirmed_commits()?;
        match self {
            _ if lost.is_empty() => *self = Self::Done,
            Self::Published(at) if at.elapsed() > COMES_BACK => return Err(Detached::Silent),
            Self::Published(_) | Self::Done => {}
            Self::Due => {
                let failed = |error: LogError| Detached::Repair(error.to_string());
                for receipt in lost {
                    let commit = shared.store.restored_commit(receipt)?;
                    let message = shared.publish_parts(commit).await.map_err(failed)?;
                    shared.publish_to_stream(&message).await.map_err(failed)?;
                }
                *self = Self::Published(Instant::now());
            }
        }
        Ok(matches!(self, Self::Done))
    }
}
