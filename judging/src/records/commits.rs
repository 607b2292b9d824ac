//! Commits: the changes of one command, which take effect whole or not at all.
//!
//! A commit is accepted if its aggregates have the expected revisions at its place in the log.
//!
//! **Invariant**: no clock is read. Ids are never reused, so a commit is applied at most once.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Aggregate, REVISION, RecordSet, RecordType};
use crate::amendments::Amendment;

/// The maximum total size of the records of one commit.
pub const MAX_COMMIT_BYTES: usize = 64 << 20;

/// The revision of each aggregate. A commit has these records among its writes.
pub const AGGREGATE_REVISION_RECORDS: RecordType<CommitId, 1> =
    RecordType::new(REVISION, "{aggregate}");

/// Identifies a commit, and the revision that it gives to its aggregates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CommitId(pub Uuid);

/// The changes of one command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Commit {
    /// Its id.
    pub id: CommitId,
    /// The revisions that the command relied on.
    pub conditions: Vec<Condition>,
    /// The records to write, each at most once.
    pub writes: Vec<RecordSet>,
    /// The changes of judgements.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub amendments: Vec<Amendment>,
    /// Whether a replica accepted it before, and hands it over to a history that lacks it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restored: bool,
}

/// The revision that a commit expects of one aggregate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// The aggregate.
    pub aggregate: Aggregate,
    /// `None` if no commit had changed it.
    pub revision: Option<CommitId>,
    /// Whether this commit changes it.
    pub changes: bool,
}

/// What a replica remembers about a recently applied commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The id of the commit.
    pub id: CommitId,
    /// The revisions that it relied on.
    pub conditions: Vec<Condition>,
}

impl Commit {
    /// Returns the size to compare with [`MAX_COMMIT_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.writes.iter().map(RecordSet::bytes).sum()
    }

    /// Returns the receipt of this commit, once it is accepted.
    #[must_use]
    pub fn receipt(&self) -> Receipt {
        Receipt {
            id: self.id,
            conditions: self.conditions.clone(),
        }
    }
}
