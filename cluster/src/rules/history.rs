//! Decides how a replica that cannot continue the stream gets a history again.
//!
//! **Invariants**: of two markers whose writers did not see each other's, the first one counts. A
//! replica writes one only if no live gateway is ahead of it, no absent one may be, and the stream
//! shows no sign of data that only absent gateways have.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use judging::ids::Timestamp;
use serde::{Deserialize, Serialize};
use store::{Digest, Position, ReplicaHistory, ReplicaState};
use uuid::Uuid;

use super::agreement::{Checkpoint, Vote};

/// The number of earlier histories that a marker names.
const MAX_EARLIER: usize = 32;

/// The message that starts a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartMarker {
    /// The new history. Readers fill in its `start`.
    pub history: ReplicaHistory,
    /// The last offset that its writer had seen.
    pub decided_at: u64,
    /// What the stream continues.
    pub base: HistoryBase,
}

/// What a history starts from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum HistoryBase {
    /// The stream before the marker, in a new or an upgraded cluster.
    Stream {
        /// See [`store::HistoryOrigin::Log`].
        compared_after: u64,
    },
    /// The store of the marker's writer.
    Snapshot {
        /// Its [`ReplicaState::snapshot`].
        digest: Digest,
        /// The messages after this one are applied to it. It is before the marker, so that nothing
        /// is lost that was published meanwhile.
        after: Position,
    },
}

impl StartMarker {
    /// Whether this marker replaces the history that the stream has at its place.
    #[must_use]
    pub fn replaces(&self, current: Option<&ReplicaHistory>) -> bool {
        current.is_none_or(|history| history.start <= self.decided_at)
    }

    /// Whether a store has all that the snapshot took from a history, and changes of its own.
    fn is_outgrown_by(&self, own: &ReplicaState) -> bool {
        own.is_changed
            && own.restored_at >= self.history.restored_at
            && own
                .history
                .as_ref()
                .is_none_or(|own_history| self.history.earlier.first() == Some(&own_history.id))
            && matches!(self.base, HistoryBase::Snapshot { digest, .. } if digest.inputs <= own.snapshot.inputs)
    }
}

/// What a gateway is doing about the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum HistoryPhase {
    /// It cannot continue the stream, and could start a history.
    Candidate,
    /// It needs the snapshot of another gateway.
    Waiting,
    /// It has read the stream to its end, and has nothing to hand over.
    Serving,
    /// It is connecting, catching up or handing over.
    #[default]
    #[serde(other)]
    Attaching,
}

/// What a gateway announces about its replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReplicaSummary {
    /// What it is doing.
    pub phase: HistoryPhase,
    /// The history that it follows, or followed last.
    pub history: Option<ReplicaHistory>,
    /// The last message that it has read, with its digest there.
    pub checkpoint: Option<Checkpoint>,
    /// How far its store was when it last attached, or `None` if it was empty.
    pub rank: Option<StoreRank>,
    /// Its view of a difference.
    pub vote: Vote,
}

/// Orders stores by how much a history would lose without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoreRank {
    restored_at: Option<Timestamp>,
    generation: u64,
    seq: u64,
    inputs: u64,
}

impl StoreRank {
    /// Returns `None` for an empty store.
    #[must_use]
    pub fn of(state: &ReplicaState) -> Option<Self> {
        (!state.is_empty).then(|| Self {
            restored_at: state.restored_at,
            generation: state
                .history
                .as_ref()
                .map_or(0, |history| history.generation),
            seq: state.seq,
            inputs: state.snapshot.inputs,
        })
    }
}

/// Another live gateway.
#[derive(Clone, Debug, Default)]
pub struct Peer {
    /// Its name.
    pub name: String,
    /// The URL of its cluster listener.
    pub url: Option<String>,
    /// The id of its process, which sorts by the time of the start.
    pub instance: Uuid,
    /// Its last sequence number.
    pub seq: u64,
    /// What it has announced.
    pub standing: ReplicaSummary,
}

/// What a replica has found in the part of the stream that it has not applied.
#[derive(Clone, Debug, Default)]
pub struct UnappliedStreamScan {
    /// The first offset of the stream.
    pub first: u64,
    /// Its last offset, which is found after the peers' announcements were read.
    pub end: u64,
    /// Whether the stream has the replica's position.
    pub has_position: bool,
    /// The first message that was surveyed.
    pub after: Option<Position>,
    /// The offset of the last one.
    pub reached: Option<u64>,
    /// The markers that count.
    pub markers: Vec<StartMarker>,
    /// The histories with a snapshot that markers or other messages have named.
    pub named: BTreeSet<Uuid>,
    /// Whether a client has caused one of the messages.
    pub has_client_writes: bool,
    /// The gateways that were running when the replica last read the stream.
    pub running: Vec<String>,
}

/// The next step of a replica that cannot continue the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecoveryPlan {
    /// Its store is the snapshot of this marker.
    Adopt(StartMarker),
    /// It takes the snapshot of one of these gateways.
    Fetch(Vec<String>),
    /// It writes a marker.
    Start,
    /// It waits for this gateway, which is ahead or may be about to serve.
    Defer(String),
    /// It must read more of the stream first.
    Read,
    /// Only an absent gateway has what the stream continues.
    Blocked,
    /// It waits for these absent gateways, which may be ahead.
    Await(Vec<String>),
    /// Its store never belonged to this cluster, which has data of its own.
    Refused,
}

impl UnappliedStreamScan {
    /// Notes the next message.
    pub fn record_message(
        &mut self,
        own: &ReplicaState,
        position: &Position,
        marker: Option<StartMarker>,
    ) {
        self.after.get_or_insert_with(|| position.clone());
        self.reached = Some(position.offset);
        let current = self.markers.last().map(|marker| &marker.history);
        let current = current.or(own.history.as_ref().filter(|_| self.has_position));
        if let Some(marker) = marker.filter(|marker| marker.replaces(current)) {
            // A gateway may write a marker, stop before it follows it, and then work alone.
            if marker.history.generation > 0 && !marker.is_outgrown_by(own) {
                self.named.insert(marker.history.id);
            }
            self.markers.push(marker);
        }
    }

    /// Whether retention has dropped messages that the replica has not read.
    #[must_use]
    pub fn has_gap(&self, own: &ReplicaState) -> bool {
        own.position.as_ref().map_or(0, |position| position.offset) < self.first
    }

    /// Whether the replica probably has acknowledged changes that the stream's history lacks.
    #[must_use]
    pub fn stream_may_lack_changes(&self, own: &ReplicaState) -> bool {
        let id = own.history.as_ref().map(|history| &history.id);
        let is_ahead = |marker: &StartMarker| {
            id.is_some()
                && marker.history.earlier.first() == id
                && matches!(marker.base, HistoryBase::Snapshot { digest, .. } if digest.inputs >= own.snapshot.inputs)
        };
        own.is_changed || !(own.is_empty || self.has_gap(own) || self.markers.iter().any(is_ahead))
    }

    /// Decides for the gateway `name`.
    #[must_use]
    pub fn plan(&self, name: &str, own: &ReplicaState, peers: &[Peer]) -> RecoveryPlan {
        let is_own = |marker: &&StartMarker| matches!(&marker.base, HistoryBase::Snapshot { digest, after } if *digest == own.snapshot && after.offset >= self.first);
        if let Some(marker) = self.markers.iter().rfind(is_own) {
            return RecoveryPlan::Adopt(marker.clone());
        }
        if own.was_never_replica() && self.has_cluster_data(peers) {
            return RecoveryPlan::Refused;
        }
        let absent = self.absent(name, own, peers);
        let peers = Vec::from_iter(peers.iter().filter(|peer| !self.is_new_cluster(own, peer)));
        let serving = peers.iter().filter(|peer| self.is_serving(peer));
        let serving = Vec::from_iter(serving.map(|peer| peer.name.clone()));
        if !serving.is_empty() {
            return RecoveryPlan::Fetch(serving);
        }
        let is_held = |id: &Uuid| {
            knows(own.history.as_ref(), id)
                || peers
                    .iter()
                    .any(|peer| knows(peer.standing.history.as_ref(), id))
        };
        let is_blocked = own.is_empty || self.has_gap(own) || !self.named.iter().all(is_held);
        let goes_first = |peer: &&&Peer| match peer.standing.phase {
            HistoryPhase::Serving | HistoryPhase::Attaching => true,
            HistoryPhase::Candidate => {
                (peer.standing.rank, Reverse(&*peer.name)) > (StoreRank::of(own), Reverse(name))
            }
            HistoryPhase::Waiting => false,
        };
        match peers.iter().find(goes_first) {
            _ if self.reached < Some(self.end) => RecoveryPlan::Read,
            _ if is_blocked => RecoveryPlan::Blocked,
            Some(peer) => RecoveryPlan::Defer(peer.name.clone()),
            None if !absent.is_empty() => RecoveryPlan::Await(absent),
            None => RecoveryPlan::Start,
        }
    }

    /// Whether a history that replaced the stream's would lose something of its clients.
    fn has_cluster_data(&self, peers: &[Peer]) -> bool {
        let has_data = |peer: &Peer| {
            let history = peer.standing.history.as_ref();
            // A peer without a history may be another single server. Their ranks decide then.
            history.is_some_and(|history| history.generation > 0 || peer.seq > 0)
        };
        self.has_client_writes
            || self.first > 0
            || !self.named.is_empty()
            || peers.iter().any(has_data)
    }

    /// Returns the gateways that may be ahead of the replica, and have not been heard.
    fn absent(&self, name: &str, own: &ReplicaState, peers: &[Peer]) -> Vec<String> {
        // The operator has chosen this store.
        if own.is_changed || own.is_restored() {
            return Vec::new();
        }
        let mut absent = self.running.clone();
        absent.retain(|other| other != name && peers.iter().all(|peer| peer.name != *other));
        absent
    }

    /// Returns the marker by which the stream continues the replica's store.
    #[must_use]
    pub fn start_marker(&self, own: &ReplicaState) -> Option<StartMarker> {
        let replaced = || {
            own.history
                .iter()
                .chain(self.markers.iter().map(|marker| &marker.history))
        };
        let mut earlier = Vec::from_iter(replaced().map(|history| history.id));
        earlier.extend(
            self.named
                .iter()
                .chain(replaced().flat_map(|history| &history.earlier)),
        );
        let mut seen = BTreeSet::new();
        earlier.retain(|id| seen.len() < MAX_EARLIER && seen.insert(*id));
        Some(StartMarker {
            history: ReplicaHistory {
                id: Uuid::new_v4(),
                earlier,
                generation: 1 + replaced()
                    .map(|history| history.generation)
                    .max()
                    .unwrap_or(0),
                restored_at: own.restored_at,
                start: 0,
            },
            decided_at: self.reached?,
            base: HistoryBase::Snapshot {
                digest: own.snapshot,
                after: self.after.clone()?,
            },
        })
    }

    /// An announcement may be older than the loss of the stream, or than its last marker.
    fn is_serving(&self, peer: &Peer) -> bool {
        let since = self.markers.last().map_or(0, |marker| marker.history.start);
        let is_here = |checkpoint: Checkpoint| (since..=self.end).contains(&checkpoint.offset);
        peer.standing.phase == HistoryPhase::Serving
            && peer.standing.checkpoint.is_some_and(is_here)
    }

    /// Whether a peer has nothing but this stream, and less than the replica. That happens if an
    /// empty gateway starts first. It must not cost the replica its sequence numbers.
    fn is_new_cluster(&self, own: &ReplicaState, peer: &Peer) -> bool {
        let is_unrelated = match &peer.standing.history {
            Some(it) => it.generation == 0 && !knows(own.history.as_ref(), &it.id),
            None => own.history.is_some() || own.position.is_none() || peer.seq == 0,
        };
        let is_placed =
            peer.standing.phase == HistoryPhase::Serving || peer.standing.rank.is_none();
        is_unrelated
            && is_placed
            && !own.is_empty
            && !self.has_position
            && self.first == 0
            && own.seq >= peer.seq
    }
}

fn knows(history: Option<&ReplicaHistory>, id: &Uuid) -> bool {
    history.is_some_and(|history| history.id == *id || history.earlier.contains(id))
}
