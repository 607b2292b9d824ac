//! Splits a large commit into messages, and joins them again.

use judging::ids::ContentHash;
use judging::records::Commit;
use judging::records::commits::CommitId;
use serde::{Deserialize, Serialize};
use store::{Store, StoreError};

/// A larger commit travels in parts of this size, so that it does not hold up other messages.
const PART_BYTES: usize = 512 << 10;

/// The message with which a commit takes effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CommitMessage {
    /// A small commit.
    Whole(Commit),
    /// A large commit, whose JSON is in earlier messages.
    Parts {
        /// The id of the commit.
        id: CommitId,
        /// The hashes of the parts, in order.
        parts: Vec<ContentHash>,
    },
}

impl CommitMessage {
    /// Returns the message of a commit, and the parts to publish before it.
    pub(crate) fn pack(commit: Commit) -> (Self, Vec<Vec<u8>>) {
        let json = serde_json::to_vec(&commit).expect("a commit has a JSON form");
        if json.len() <= PART_BYTES {
            return (Self::Whole(commit), Vec::new());
        }
        let pieces = json.chunks(PART_BYTES);
        let message = Self::Parts {
            id: commit.id,
            parts: pieces.clone().map(ContentHash::of).collect(),
        };
        (message, pieces.map(<[u8]>::to_vec).collect())
    }

    /// Returns the commit, or `None` if the store lacks one of its parts.
    pub(crate) fn unpack(&self, store: &Store) -> Result<Option<Commit>, StoreError> {
        let parts = match self {
            Self::Whole(commit) => return Ok(Some(commit.clone())),
            Self::Parts { parts, .. } => parts,
        };
        let mut json = Vec::new();
        for part in parts {
            match store.artifact(*part) {
                Ok(Some(content)) => json.extend(content),
                Ok(None) | Err(StoreError::ArtifactContent { .. }) => break,
                Err(error) => return Err(error),
            }
        }
        let commit = serde_json::from_slice(&json).ok();
        if commit.is_none() {
            tracing::error!(commit = %self.id().0, "skipping a commit that lacks a part");
        }
        Ok(commit)
    }

    pub(crate) fn id(&self) -> CommitId {
        match self {
            Self::Whole(Commit { id, .. }) | Self::Parts { id, .. } => *id,
        }
    }
}
