//! Writes records through the stream. A record is written only if every live gateway supports its
//! kind.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use judging::records::RecordSet;
use store::event_log::LogError;
use store::records::{RecordError, RecordLog};

use super::members::Members;
use crate::messages::StreamMessage;
use crate::stream_log::{PUBLISH_TIMEOUT, StreamLog};

/// The routing key of records. It is bound to the stream and the journal, and judgehosts may not
/// publish with it.
const KEY: &str = "ev.record";
/// Interval between checks whether all members are known.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The record log of a cluster, backed by the stream.
pub struct StreamRecords {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
}

impl RecordLog for StreamRecords {
    fn append(&self, set: RecordSet) -> BoxFuture<'_, Result<(), RecordError>> {
        Box::pin(async move {
            let known = tokio::time::timeout(PUBLISH_TIMEOUT, async {
                while !self.members.are_known() {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
            });
            known
                .await
                .map_err(|_| RecordError::Write(LogError::Busy))?;
            if let Some(member) = self.members.gateway_ignoring(&set.kind) {
                let kind = set.kind;
                return Err(RecordError::UpgradeUnfinished { member, kind });
            }
            let message = StreamMessage::Record(set);
            let published = self.log.shared.publish_event(&message, KEY).await;
            published.map(drop).map_err(RecordError::Write)
        })
    }
}
