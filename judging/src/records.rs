//! Records hold all durable state other than submissions and verdicts. Each is a value identified
//! by a kind and a key.
//!
//! A command changes records through a [`Commit`], which the log accepts or rejects as a whole.
//!
//! **Invariant**: A write has a higher revision than the one that it replaces. A write that
//! reappears in the log, after a repeated publish or a repair, therefore never undoes a later one.

mod aggregates;
pub mod commits;
mod kinds;
mod types;

use serde::{Deserialize, Serialize};

pub use self::aggregates::Aggregate;
pub use self::commits::Commit;
pub use self::kinds::*;
pub use self::types::{RecordType, TypedKey, TypedKeyPrefix, Write};
use crate::ids::{ContentHash, Timestamp};

/// The maximum total size of kind, key and value.
pub const MAX_RECORD_TOTAL_BYTES: usize = 64 << 10;

/// The bit that marks the revisions of committed records. It puts them above every revision that
/// a gateway without commits can choose.
const COMMITTED: u64 = 1 << 62;

/// One write of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecordSet {
    /// The kind of record.
    pub kind: String,
    /// The key, which is unique within the kind.
    pub key: String,
    /// The value as JSON. An empty value deletes the record.
    pub value: String,
    /// The revision, which is higher than that of every write that the writer had seen.
    pub revision: u64,
}

impl RecordSet {
    /// Returns the revision for a write that follows `known`. The timestamp orders writes that did
    /// not see each other, such as those before and after the loss of a stream.
    #[must_use]
    pub fn next_revision(known: Option<&Self>, now: Timestamp) -> u64 {
        let known = known.map_or(0, |known| known.revision);
        let now = u64::try_from(now.0).unwrap_or(0) | (known & COMMITTED);
        known.saturating_add(1).max(now)
    }

    /// Marks this write as part of a commit.
    #[must_use]
    pub fn marked_as_committed(mut self) -> Self {
        self.revision |= COMMITTED;
        self
    }

    /// Whether a commit has written this record, now or earlier.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        self.revision >= COMMITTED
    }

    /// Returns the time of the write, or a later one.
    #[must_use]
    pub fn written_at(&self) -> Timestamp {
        Timestamp(i64::try_from(self.revision & !COMMITTED).unwrap_or(i64::MAX))
    }

    /// Returns whether this write replaces `known`, the current record with the same kind and key.
    #[must_use]
    pub fn replaces(&self, known: Option<&Self>) -> bool {
        known.is_none_or(|known| (self.revision, &self.value) > (known.revision, &known.value))
    }

    /// Returns the size to compare with [`MAX_RECORD_TOTAL_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.kind.len() + self.key.len() + self.value.len()
    }

    /// Returns a hash that identifies this write.
    #[must_use]
    pub fn hash(&self) -> ContentHash {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.revision.to_le_bytes());
        for part in [&self.kind, &self.key, &self.value] {
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        }
        ContentHash(*hasher.finalize().as_bytes())
    }
}
