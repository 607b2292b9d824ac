//! Why a replica let go of the stream.

use crate::broker::{BrokerError, ChunksError};

/// Why the replica let go of the stream.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Detached {
    /// The broker or the connection failed.
    #[error("the stream cannot be read")]
    Broker(#[from] lapin::Error),
    /// The topology is another one, or permissions are missing.
    #[error("the stream is not as it should be")]
    Declared(#[from] BrokerError),
    /// The consumer was cancelled: the stream was deleted.
    #[error("the stream was deleted")]
    Cancelled,
    /// Messages that were confirmed do not come.
    #[error("the stream has gone silent")]
    Silent,
    /// A peer's snapshot took the place of this replica: attach where it ends.
    #[error("a peer's snapshot was taken over")]
    Bridged,
    /// The stream was read in chunks to where it ended: the rest comes over AMQP.
    #[error("caught up with it")]
    CaughtUp,
    #[error("what an older version passed over was read")]
    ReadAgain,
    /// The stream cannot be read in chunks.
    #[error("no chunks can be had")]
    NoChunks(#[from] ChunksError),
    /// The broker keeps messages in chunks in another way than known here.
    #[error("the messages in its chunks are unlike those known")]
    Unlike,
    /// A message has no offset: this is no stream.
    #[error("a message has no offset")]
    NoOffset,
    /// The store does not take what is read.
    #[error("the store failed: {0}")]
    Store(String),
    /// What the stream lacks could not be published again.
    #[error("failed to repair the stream: {0}")]
    Repair(String),
}
