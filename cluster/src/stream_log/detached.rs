//! The reasons for which a replica detaches from the stream.

use crate::broker::{BrokerError, ChunksError};

/// Why the replica detached from the stream.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Detached {
    /// The broker or the connection failed.
    #[error("the stream cannot be read")]
    Broker(#[from] lapin::Error),
    /// The topology differs, or permissions are missing.
    #[error("failed to declare the stream")]
    Declared(#[from] BrokerError),
    /// The consumer was cancelled: the stream was deleted.
    #[error("the stream was deleted")]
    Cancelled,
    /// Confirmed messages are not being delivered.
    #[error("the stream has gone silent")]
    Silent,
    /// A peer's snapshot has replaced this replica, which must reattach at the snapshot's position.
    #[error("a peer's snapshot was taken over")]
    Bridged,
    /// The stream starts after the replica's position.
    #[error(
        "this gateway lacks events that the stream no longer has, and got no snapshot ({0}): start \
         a gateway that has them, or set cluster.accept_missing_history"
    )]
    NoHistory(String),
    /// The replica has caught up in chunks, and reads the rest over AMQP.
    #[error("the replica has caught up")]
    CaughtUp,
    #[error("the messages that an older version skipped were reread")]
    ReadAgain,
    /// The stream cannot be read in chunks.
    #[error("failed to read chunks")]
    NoChunks(#[from] ChunksError),
    /// The broker stores the messages of a chunk in an unknown format.
    #[error("the messages in the chunks have an unknown format")]
    Unlike,
    /// A message has no offset, so the queue is not a stream.
    #[error("a message has no offset")]
    NoOffset,
    /// The store failed to write or read.
    #[error("the store failed: {0}")]
    Store(String),
    /// The events that the stream lacks could not be republished.
    #[error("failed to repair the stream: {0}")]
    Repair(String),
}

impl From<store::StoreError> for Detached {
    fn from(error: store::StoreError) -> Self {
        Self::Store(error.to_string())
    }
}
