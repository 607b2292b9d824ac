//! Compares the digests of gateways at the same message of the stream, and decides who takes a
//! snapshot if they differ.
//!
//! **Invariant**: two gateways that differ choose the same one to yield. A majority never yields to
//! a gateway with its own history.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use store::{Digest, Position, ReplicaHistory};
use uuid::Uuid;

use super::history::Peer;

/// The number of messages for which a gateway remembers its digest. That covers the age of an
/// announcement at ten thousand messages a second.
const REMEMBERED: usize = 32_768;
/// After this many rounds with a difference, a gateway stops waiting for the views of others.
const MAX_ROUNDS: u32 = 10;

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

/// What a gateway announces once it has compared itself with all others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Vote {
    /// The processes from which it differs.
    pub differing: BTreeSet<Uuid>,
    /// Whether it agrees with more than half of the serving gateways, itself included.
    pub has_majority: bool,
}

/// The gateway that compares itself with its peers.
#[derive(Clone, Copy, Debug)]
pub struct LocalGateway<'a> {
    /// The id of its process.
    pub instance: Uuid,
    /// The history that it follows.
    pub history: Option<&'a ReplicaHistory>,
}

/// The result of one round of comparisons.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerComparison {
    /// Whether every peer was compared and is equal.
    pub all_agree: bool,
    /// What the gateway announces.
    pub vote: Vote,
    /// The peer whose snapshot the gateway takes.
    pub yields_to: Option<String>,
}

/// A peer's checkpoint, with this replica's digest at the same message.
struct Compared<'a> {
    peer: &'a Peer,
    theirs: Checkpoint,
    own: Digest,
}

/// A difference that has lasted for some rounds.
#[derive(Clone, Copy, Debug)]
struct Difference {
    /// The earliest message at which it was seen.
    offset: u64,
    rounds: u32,
}

/// A replica's latest checkpoints in one history.
#[derive(Debug, Default)]
pub struct CheckpointLog {
    checkpoints: VecDeque<Checkpoint>,
    difference: Option<Difference>,
}

impl CheckpointLog {
    /// Notes the digest after the next message. If that is unknown, the trail starts again.
    pub fn push(&mut self, position: &Position, digest: Option<Digest>) {
        let Some(digest) = digest else {
            return self.checkpoints.clear();
        };
        if self.checkpoints.len() == REMEMBERED {
            self.checkpoints.pop_front();
        }
        self.checkpoints.push_back(Checkpoint {
            offset: position.offset,
            anchor: crc32fast::hash(position.anchor.as_bytes()),
            digest,
        });
    }

    /// Returns the newest checkpoint.
    #[must_use]
    pub fn last(&self) -> Option<Checkpoint> {
        self.checkpoints.back().copied()
    }

    /// Compares this replica with the peers that are serving.
    pub fn compare(&mut self, own: LocalGateway<'_>, peers: &[Peer]) -> PeerComparison {
        let compared = peers.iter().filter_map(|peer| self.find(own, peer));
        let (equal, differing): (Vec<_>, Vec<_>) = compared.partition(|one| one.is_equal(own));
        let Some(offset) = differing.iter().map(|one| one.theirs.offset).min() else {
            self.difference = None;
            return PeerComparison {
                all_agree: equal.len() == peers.len(),
                ..PeerComparison::default()
            };
        };
        let difference = self
            .difference
            .get_or_insert(Difference { offset, rounds: 0 });
        difference.rounds += 1;
        let has_waited = difference.rounds >= MAX_ROUNDS;
        // A peer that has not read as far as the difference is on neither side yet.
        let is_past = |one: &&Compared<'_>| one.theirs.offset >= difference.offset;
        let supporters = equal.iter().filter(is_past).count();
        if supporters + differing.len() < peers.len() && !has_waited {
            return PeerComparison::default();
        }
        let vote = Vote {
            differing: differing.iter().map(|one| one.peer.instance).collect(),
            has_majority: 2 * (supporters + 1) > peers.len() + 1,
        };
        let must_yield = |one: &&Compared<'_>| match &one.peer.standing.vote {
            theirs if theirs.differing.contains(&own.instance) => {
                one.outweighs(own, vote.has_majority, theirs.has_majority)
            }
            // The peer has yet to announce whether it has the majority.
            _ => has_waited && one.outweighs(own, vote.has_majority, false),
        };
        let stronger = differing.iter().find(must_yield);
        PeerComparison {
            all_agree: false,
            yields_to: stronger.map(|one| one.peer.name.clone()),
            vote,
        }
    }

    /// Returns `None` if this replica has no digest for the peer's message, or neither has a
    /// history.
    fn find<'a>(&self, own: LocalGateway<'_>, peer: &'a Peer) -> Option<Compared<'a>> {
        own.history.or(peer.standing.history.as_ref())?;
        let theirs = peer.standing.checkpoint?;
        let index = self
            .checkpoints
            .binary_search_by_key(&theirs.offset, |checkpoint| checkpoint.offset)
            .ok()?;
        let checkpoint = self.checkpoints[index];
        (checkpoint.anchor == theirs.anchor).then_some(Compared {
            peer,
            theirs,
            own: checkpoint.digest,
        })
    }
}

impl Compared<'_> {
    fn is_equal(&self, own: LocalGateway<'_>) -> bool {
        let id = |history: &ReplicaHistory| history.id;
        self.own.hash == self.theirs.digest.hash
            && own.history.map(id) == self.peer.standing.history.as_ref().map(id)
    }

    /// The later history wins, then the majority, then the gateway that has applied more of the
    /// stream's messages, and then the older process.
    fn outweighs(&self, own: LocalGateway<'_>, own_majority: bool, their_majority: bool) -> bool {
        let age = |history: &ReplicaHistory| (history.restored_at, history.generation);
        let theirs = (
            self.peer.standing.history.as_ref().map(age),
            their_majority,
            self.theirs.digest.inputs,
            Reverse(self.peer.instance),
        );
        let ours = (
            own.history.map(age),
            own_majority,
            self.own.inputs,
            Reverse(own.instance),
        );
        theirs > ours
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the gateways that yield first. Each is given by its hash and its number of inputs,
    /// the oldest process first.
    fn yielding(gateways: &[(u64, u64)]) -> Vec<usize> {
        let history = ReplicaHistory::default();
        let position = Position {
            offset: 7,
            anchor: "m7".to_owned(),
        };
        let mut trails = Vec::new();
        let mut peers = Vec::new();
        for (number, &(hash, inputs)) in (1..).zip(gateways) {
            let mut trail = CheckpointLog::default();
            trail.push(&position, Some(Digest { hash, inputs }));
            let mut peer = Peer {
                instance: Uuid::from_u128(number),
                ..Peer::default()
            };
            peer.standing.history = Some(history.clone());
            peer.standing.checkpoint = trail.last();
            trails.push(trail);
            peers.push(peer);
        }
        for _ in 0..2 {
            let announced = peers.clone();
            let mut yielding = Vec::new();
            for (index, trail) in trails.iter_mut().enumerate() {
                let own = LocalGateway {
                    instance: peers[index].instance,
                    history: Some(&history),
                };
                let mut others = announced.clone();
                others.remove(index);
                let round = trail.compare(own, &others);
                yielding.extend(round.yields_to.map(|_| index));
                peers[index].standing.vote = round.vote;
            }
            if !yielding.is_empty() {
                return yielding;
            }
        }
        Vec::new()
    }

    #[test]
    fn minority_yields_even_if_it_is_older_and_has_applied_more() {
        assert_eq!(yielding(&[(1, 9), (2, 8), (2, 8)]), [0]);
    }

    #[test]
    fn without_a_majority_the_gateway_with_fewer_inputs_or_else_the_younger_yields() {
        assert_eq!(yielding(&[(1, 8), (2, 9)]), [0]);
        assert_eq!(yielding(&[(1, 8), (2, 8)]), [1]);
        assert_eq!(yielding(&[(1, 8), (2, 8), (3, 8)]), [1, 2]);
    }

    #[test]
    fn equal_gateways_do_not_yield() {
        assert!(yielding(&[(1, 8), (1, 8)]).is_empty());
    }
}
