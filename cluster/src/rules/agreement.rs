//! Compares the digests of two gateways at the same message of the stream.
//!
//! **Invariant**: two gateways that differ choose the same one to yield.

use std::cmp::Reverse;
use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use store::{Digest, History, Position};
use uuid::Uuid;

use super::history::Peer;

/// The number of messages for which a gateway remembers its digest. That covers the age of an
/// announcement at ten thousand messages a second.
const REMEMBERED: usize = 32_768;

/// A replica's digest after one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The offset of the message.
    pub offset: u64,
    /// A hash of its anchor, because another stream has other messages at the same offsets.
    pub anchor: u32,
    /// The digest.
    pub digest: Digest,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// This replica has no digest for the peer's message, or neither has a history.
    Unknown,
    /// They agree.
    Same,
    /// They differ, and the peer takes a snapshot.
    PeerYields,
    /// They differ, and this replica takes a snapshot.
    Yields,
}

/// A replica's latest checkpoints in one history.
#[derive(Debug, Default)]
pub struct Trail(VecDeque<Checkpoint>);

impl Trail {
    /// Notes the digest after the next message. If that is unknown, the trail starts again.
    pub fn push(&mut self, position: &Position, digest: Option<Digest>) {
        let Some(digest) = digest else {
            return self.0.clear();
        };
        if self.0.len() == REMEMBERED {
            self.0.pop_front();
        }
        self.0.push_back(Checkpoint {
            offset: position.offset,
            anchor: crc32fast::hash(position.anchor.as_bytes()),
            digest,
        });
    }

    /// Returns the newest checkpoint.
    #[must_use]
    pub fn last(&self) -> Option<Checkpoint> {
        self.0.back().copied()
    }

    /// Compares the replica of the process `instance` with a peer's. The one that has applied fewer
    /// of the stream's messages yields. If that does not decide, the younger process does.
    #[must_use]
    pub fn compare(&self, history: Option<&History>, instance: Uuid, peer: &Peer) -> Comparison {
        let both = peer.standing.checkpoint.and_then(|theirs| {
            let at = self
                .0
                .binary_search_by_key(&theirs.offset, |it| it.offset)
                .ok()?;
            (self.0[at].anchor == theirs.anchor).then_some((self.0[at].digest, theirs.digest))
        });
        let other = peer.standing.history.as_ref();
        let Some((own, theirs)) = both.filter(|_| history.or(other).is_some()) else {
            return Comparison::Unknown;
        };
        let weight = |history: Option<&History>, digest: Digest, instance| {
            (
                history.map(|it| (it.restored_at, it.generation)),
                digest.inputs,
                Reverse(instance),
            )
        };
        if own.hash == theirs.hash && history.map(|it| it.id) == other.map(|it| it.id) {
            Comparison::Same
        } else if weight(history, own, instance) < weight(other, theirs, peer.instance) {
            Comparison::Yields
        } else {
            Comparison::PeerYields
        }
    }
}
