//! Asks the other gateways directly when the stream may not have every change: while the broker is
//! unavailable, and just after it has returned.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use store::records::{RecordError, Records};

use super::{Members, StaleReason, roster};
use crate::stream_log::{Attachment, ReplicaStatus, StreamLog};
use crate::transfer::StatusClient;

/// How long a gateway that may have more than the stream gets to reconnect and find out.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long reads wait for a gateway that is known to have more than the stream.
const REPAIR_TIMEOUT: Duration = Duration::from_mins(2);

/// The questions that a gateway asks its peers.
pub struct PeerChecks {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
    /// `None` without a cluster secret. No peer is reachable then.
    pub client: Option<StatusClient>,
    /// Whether to serve reads without the broker, whatever the peers say.
    pub stale_reads: bool,
}

impl PeerChecks {
    /// Succeeds if every peer confirms that it has no broker either and is not ahead.
    pub(super) async fn check_without_broker(&self) -> Result<(), StaleReason> {
        let own = self.log.status().map_err(|_| StaleReason::Behind)?;
        if own.offset.is_none() && !own.is_repairing {
            return Err(StaleReason::CutOff(
                "this gateway has not read the stream yet".to_owned(),
            ));
        }
        if self.stale_reads {
            return Ok(());
        }
        for (name, status) in self.ask_all().await.map_err(|_| StaleReason::Behind)? {
            let objection = match status {
                None if self.has_stopped(&name) => continue,
                None => "does not answer and may be ahead",
                Some(peer) if peer.has_broker => "still reaches it",
                Some(peer) if peer.may_be_ahead_of(&own) => "is ahead",
                Some(_) => continue,
            };
            return Err(StaleReason::CutOff(format!("gateway {name} {objection}")));
        }
        Ok(())
    }

    /// Whether a reachable peer may be about to restore something that the stream has lost.
    pub(super) async fn awaits_repair(&self, attachment: Attachment) -> bool {
        let waited = attachment.since.elapsed();
        if waited >= REPAIR_TIMEOUT {
            return false;
        }
        let (Ok(peers), Ok(own)) = (self.ask_all().await, self.log.status()) else {
            return true;
        };
        let mut reachable = peers.into_iter().filter_map(|(_, status)| status);
        reachable.any(|peer| {
            !peer.is_attached
                && peer.differs_from(&own)
                && (peer.is_repairing || peer.offset > attachment.end || waited < RECONNECT_TIMEOUT)
        })
    }

    async fn ask_all(&self) -> Result<Vec<(String, Option<ReplicaStatus>)>, RecordError> {
        let shared = &self.log.shared;
        let known = roster::known_gateways(&Records::new(&shared.store, shared.store.clone()))?;
        let mut peers = self.with_live_and_trusted(known);
        peers.retain(|(name, _)| *name != shared.name);
        let asked = peers.into_iter().map(|(name, peer)| async move {
            let status = match self.client.as_ref().zip(peer.url) {
                Some((client, url)) => client.ask(url).await,
                None => None,
            };
            // Another gateway may have got its address.
            let status = status.filter(|status| status.name == name);
            (name, status)
        });
        Ok(join_all(asked).await)
    }
}
