//! Compares this replica with those of the other gateways, and starts the first history of a new
//! or upgraded cluster. Digests travel in announcements, so they add nothing to the stream.

use std::collections::HashMap;
use std::time::Duration;

use store::event_log::EventLog;
use store::{CleanupTarget, ReplicaHistory, Store, StoreError};
use uuid::Uuid;

use super::Shared;
use super::detached::Detached;
use super::joining::PeerHistoryAccess;
use crate::messages::StreamMessage;
use crate::rules::history::{HistoryBase, HistoryPhase, Peer, StartMarker};

const INTERVAL: Duration = Duration::from_secs(1);
/// The number of events that the first digest has one by one. Writes wait while they are read.
const MAX_COMPARED: u64 = 20_000;

/// Runs forever.
pub(super) async fn run(shared: &Shared, source: &PeerHistoryAccess) {
    let mut awaited = HashMap::new();
    let mut comparable_since = shared.clock.now();
    loop {
        if tokio::time::timeout(INTERVAL, shared.standing.changed.notified())
            .await
            .is_ok()
        {
            source.announce.notify_one();
        }
        if let Err(error) = check(shared, source, &mut awaited).await {
            tracing::debug!(%error, "failed to compare the gateways; will retry");
        }
        let own = shared.agreement();
        metrics::gauge!("gavel_stores_set_aside").set(own.stores_set_aside as f64);
        // Gateways that cannot hear each other do not disagree.
        let members = source.members.as_ref();
        if members.is_some_and(|members| !members.is_discovery_complete()) {
            comparable_since = shared.clock.now();
        }
        if own.standing.history.is_some() {
            let since = own.agreed_at.unwrap_or(comparable_since);
            let age = shared.clock.now().since(since.max(comparable_since));
            metrics::gauge!("gavel_agreement_age_seconds").set(age);
        }
    }
}

/// `awaited` has the announcements whose messages this replica had not reached at the last check.
async fn check(
    shared: &Shared,
    source: &PeerHistoryAccess,
    awaited: &mut HashMap<Uuid, Peer>,
) -> Result<(), Detached> {
    let aside = super::handover::blocking(&shared.store, Store::stores_set_aside).await?;
    shared.standing.state.lock().announced.stores_set_aside = aside.len();
    let own = shared.agreement().standing;
    let mut earlier = std::mem::take(awaited);
    let Some(members) = source
        .members
        .as_ref()
        .filter(|_| own.phase == HistoryPhase::Serving)
    else {
        return Ok(());
    };
    let peers = source.live_peers(&shared.name);
    let instance = members.process_instance_id();
    let offset = |peer: &Peer| peer.standing.checkpoint.map(|checkpoint| checkpoint.offset);
    let mut serving = Vec::new();
    for peer in peers
        .iter()
        .filter(|peer| peer.standing.phase == HistoryPhase::Serving)
    {
        let older = earlier
            .remove(&peer.instance)
            .filter(|older| offset(older) <= offset(peer));
        let mut peer = peer.clone();
        if let Some(older) = older {
            peer.standing.checkpoint = older.standing.checkpoint;
            peer.standing.history = older.standing.history;
        }
        if offset(&peer) > own.checkpoint.map(|checkpoint| checkpoint.offset) {
            awaited.insert(peer.instance, peer.clone());
        }
        serving.push(peer);
    }
    if shared.compare(instance, &serving)
        && members.is_discovery_complete()
        && own.history.is_some()
    {
        shared.standing.state.lock().announced.agreed_at = Some(shared.clock.now());
    }
    let has_none =
        own.history.is_none() && peers.iter().all(|peer| peer.standing.history.is_none());
    if has_none && members.is_discovery_complete() {
        shared
            .publish_to_stream(&first_marker(&shared.store)?)
            .await?;
    }
    Ok(())
}

/// Returns the marker that starts a history from the stream itself. It replaces no other.
pub(super) fn first_marker(store: &Store) -> Result<StreamMessage, StoreError> {
    let newest = store.event_log().last_seq();
    // Other gateways may have purged somewhat more by the time that they read the marker.
    let purged = match store.expiry_cursor(CleanupTarget::Submissions)? {
        0 => 0,
        cursor => cursor.midpoint(newest),
    };
    Ok(StreamMessage::Start(StartMarker {
        history: ReplicaHistory {
            id: Uuid::new_v4(),
            ..ReplicaHistory::default()
        },
        decided_at: 0,
        base: HistoryBase::Stream {
            compared_after: purged.max(newest.saturating_sub(MAX_COMPARED)),
        },
    }))
}
