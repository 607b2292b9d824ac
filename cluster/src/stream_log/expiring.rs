//! Carries the janitor's decisions through the stream.
//!
//! They bypass the journal. One that the stream loses is made again in the next pass.

use std::time::Duration;

use actors::format_error_chain;
use actors::janitor::{Cleaner, ExpiryStream, UnsentVerdicts};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use store::event_log::LogError;
use store::records::{RecordError, Records};
use store::{Expiry, ExpiryStart, StoreError, SubmissionHead};

use super::detached::Detached;
use super::reader::Received;
use super::{Shared, StreamLog};
use crate::duty::LeaderDuty;
use crate::messages::StreamMessage;
use crate::outbound::unsent_verdicts;

/// A gateway that is further behind its stream deletes nothing by age.
const MAX_LAG: Duration = Duration::from_secs(5);

/// The cluster as a gateway's janitor sees it.
pub struct StreamExpiry {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// Whether it works for the whole cluster.
    pub duty: LeaderDuty,
    /// The records, which say how far replies and feeds have come.
    pub records: Records,
}

impl ExpiryStream for StreamExpiry {
    fn gateway(&self) -> &str {
        &self.log.shared.name
    }

    fn is_current(&self) -> bool {
        self.log.lag().is_some_and(|lag| lag <= MAX_LAG)
    }

    fn is_leader(&self) -> bool {
        self.duty.may_begin_leader_work()
    }

    fn can_start(&self) -> bool {
        self.log.agreement().standing.history.is_some()
    }

    fn unsent_verdicts(&self, heads: &[SubmissionHead]) -> Result<UnsentVerdicts, StoreError> {
        let topology = &self.log.shared.topology;
        unsent_verdicts(&self.records, topology, heads).map_err(|error| match error {
            RecordError::Read(error) => error,
            error => StoreError::Broken(format_error_chain(&error)),
        })
    }

    fn start(&self, start: ExpiryStart) -> BoxFuture<'_, Result<(), LogError>> {
        let message = StreamMessage::ExpiryStart(start);
        self.log.shared.publish_and_apply(message).boxed()
    }

    fn publish(&self, expiry: Expiry) -> BoxFuture<'_, Result<(), LogError>> {
        let message = StreamMessage::Expiry(expiry);
        self.log.shared.publish_and_apply(message).boxed()
    }
}

impl StreamLog {
    /// Sets the cleaner that prepares the store for deletions. Call it before the stream is read.
    pub fn set_cleaner(&self, cleaner: Cleaner) {
        let local = Cleaner {
            stream: None,
            records: Records::new(&cleaner.store, cleaner.store.clone()),
            ..cleaner
        };
        self.shared.cleaner.get_or_init(|| local);
    }
}

impl Shared {
    async fn publish_and_apply(&self, message: StreamMessage) -> Result<(), LogError> {
        let echo = self.echoes.expect(message.id());
        self.publish_to_stream(&message).await?;
        self.came(echo).await.map(drop)
    }

    /// Does what must precede a message that deletes. All earlier messages are on disk.
    pub(super) async fn prepare_deletion(&self, received: &Received) -> Result<(), Detached> {
        let Some(cleaner) = self.cleaner.get() else {
            return Ok(());
        };
        match &received.message {
            Some(StreamMessage::Expiry(expiry)) => cleaner.await_scoreboards(expiry.followed).await,
            Some(StreamMessage::ExpiryStart(start)) => {
                // The store skips the message at its position.
                let reached = self
                    .store
                    .replica_position()?
                    .map(|position| position.offset);
                if Some(received.position.offset) > reached {
                    cleaner.finish_local_expiry(*start).await?;
                }
            }
            _ => {}
        }
        Ok(())
    }
}
