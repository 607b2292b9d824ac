//! Writes records through the stream. A record is written only if every live gateway supports its
//! kind.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::event_log::LogError;
use actors::records::{RecordError, RecordLog};
use futures_util::future::BoxFuture;
use judging::records::RecordSet;

use super::members::Members;
use crate::messages::StreamMessage;
use crate::stream_log::{PUBLISH_TIMEOUT, Shared, StreamLog, publish_records};

/// The routing key of records. It is bound to the stream and the journal, and judgehosts may not
/// publish with it.
const KEY: &str = "ev.record";
/// Interval between checks whether all members are known.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// If the records of two gateways differ and do not change for this long, reading further will not
/// make them agree.
const SETTLED: Duration = Duration::from_secs(5);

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

/// Republishes all records when another gateway's records differ persistently. Records outlive the
/// stream's retention, and a gateway may have received no snapshot, or one from a version without
/// records.
pub(super) async fn reconcile(shared: &Shared, members: &Members) {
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
                Err(error) => tracing::warn!(%error, "failed to republish records; will retry"),
            }
        }
        before = digests;
    }
}
