//! Records in a cluster: they go through the stream, and only while every gateway that is there acts on their kind.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::event_log::LogError;
use actors::records::{RecordError, RecordLog};
use futures_util::future::BoxFuture;
use judging::records::RecordSet;

use super::members::Members;
use crate::messages::StreamMessage;
use crate::stream_log::{PATIENCE, Shared, StreamLog, publish_records};

/// It leads to the stream and the journal, and judgehosts may not publish under it.
const KEY: &str = "ev.record";
/// Between two looks whether the members are known.
const LOOK: Duration = Duration::from_millis(50);
/// Gateways whose records differ and stay as they are for so long will not come to agree by reading on.
const SETTLED: Duration = Duration::from_secs(5);

/// The stream as the log of records.
pub struct StreamRecords {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// Who else reads it.
    pub members: Arc<Members>,
}

impl RecordLog for StreamRecords {
    fn append(&self, set: RecordSet) -> BoxFuture<'_, Result<(), RecordError>> {
        Box::pin(async move {
            let known = tokio::time::timeout(PATIENCE, async {
                while !self.members.are_known() {
                    tokio::time::sleep(LOOK).await;
                }
            });
            known
                .await
                .map_err(|_| RecordError::Write(LogError::Busy))?;
            if let Some(member) = self.members.passing_over(&set.kind) {
                let kind = set.kind;
                return Err(RecordError::UpgradeUnfinished { member, kind });
            }
            let message = StreamMessage::Record(set);
            let published = self.log.shared.publish_fact(&message, KEY).await;
            published.map(drop).map_err(RecordError::Write)
        })
    }
}

/// Publishes all records again when another gateway has other ones for good. Records outlive the stream's retention, and a gateway may
/// have got no snapshot, or that of a version that keeps none.
pub(super) async fn even_out(shared: &Shared, members: &Members) {
    let (mut before, mut offered) = (BTreeSet::new(), BTreeSet::new());
    loop {
        tokio::time::sleep(SETTLED).await;
        let mut digests = BTreeSet::from_iter(shared.store.records_digest());
        members.each(|member| digests.extend(member.state.records.clone()));
        if digests.len() == 1 {
            offered.clear();
        } else if digests == before
            && digests != offered
            && let Ok(sets) = shared.store.records(None)
        {
            match publish_records(shared, sets).await {
                Ok(()) => offered.clone_from(&digests),
                Err(error) => tracing::warn!(%error, "failed to publish records again; later"),
            }
        }
        before = digests;
    }
}
