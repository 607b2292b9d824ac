//! Commits, and the rule by which every replica accepts or rejects them.
//!
//! A commit is accepted if its aggregates have the expected revisions at its place in the log.
//!
//! A log can lose its end. A replica then reads it again, and a commit that the replica has applied
//! is *unconfirmed* until it appears there. Decisions disregard unconfirmed commits, so the replica
//! decides exactly like one that never had them.
//!
//! **Invariant**: no clock is read. Ids are never reused, so a commit is applied at most once.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Aggregate, REVISION, RecordSet, RecordType};
use crate::amendments::Amendment;

/// The maximum total size of the records of one commit.
pub const MAX_COMMIT_BYTES: usize = 64 << 20;

/// The revision of each aggregate. A commit has these records among its writes.
pub const REVISIONS: RecordType<CommitId, 1> = RecordType::new(REVISION, "{aggregate}");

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
    /// Whether it was accepted before, and is published again because the log had lost it.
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
    /// The revisions that it replaced. What it only read is not checked again after a repair.
    pub conditions: Vec<Condition>,
    /// Whether the current log is known to have it.
    pub is_confirmed: bool,
}

/// The state of a replica, as far as decisions depend on it.
pub trait Ledger {
    /// A failure to read the state.
    type Error;

    /// Returns the revision of an aggregate, including unconfirmed commits.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn revision(&self, aggregate: &Aggregate) -> Result<Option<CommitId>, Self::Error>;

    /// Returns the receipt of a recently applied commit.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn receipt(&self, id: CommitId) -> Result<Option<Receipt>, Self::Error>;

    /// Returns the unconfirmed commits, oldest first.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn unconfirmed(&self) -> Result<Vec<Receipt>, Self::Error>;
}

/// What a replica does with a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// It applies the commit.
    Apply {
        /// The unconfirmed commits that replaced the same revision, and those that followed them.
        /// They are undone first, in this order.
        undo: Vec<CommitId>,
    },
    /// It has applied the commit before, and notes that the log has it.
    Confirm,
    /// It changes nothing.
    Reject,
}

impl Commit {
    /// Returns the size to compare with [`MAX_COMMIT_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.writes.iter().map(RecordSet::bytes).sum()
    }

    /// Decides this commit, which is the next entry of the log.
    ///
    /// # Errors
    /// If the ledger fails.
    pub fn decide<L: Ledger>(&self, ledger: &L) -> Result<Decision, L::Error> {
        let known = ledger.receipt(self.id)?;
        if known
            .as_ref()
            .is_some_and(|it| it.is_confirmed || self.restored)
        {
            return Ok(Decision::Confirm);
        }
        for condition in &self.conditions {
            if confirmed_revision(ledger, &condition.aggregate)? != condition.revision {
                return Ok(Decision::Reject);
            }
        }
        if known.is_some() {
            return Ok(Decision::Confirm);
        }
        let mut undo = Vec::new();
        for earlier in ledger.unconfirmed()? {
            let fails = |it: &Condition| {
                self.conditions.contains(it) || it.revision.is_some_and(|id| undo.contains(&id))
            };
            if earlier.conditions.iter().any(fails) {
                undo.push(earlier.id);
            }
        }
        undo.reverse();
        Ok(Decision::Apply { undo })
    }

    /// Returns the receipt of this commit, once it is accepted.
    #[must_use]
    pub fn receipt(&self) -> Receipt {
        let changing = self.conditions.iter().filter(|it| it.changes);
        Receipt {
            id: self.id,
            conditions: changing.cloned().collect(),
            is_confirmed: true,
        }
    }
}

/// Returns the revision that an aggregate would have without the unconfirmed commits.
fn confirmed_revision<L: Ledger>(
    ledger: &L,
    aggregate: &Aggregate,
) -> Result<Option<CommitId>, L::Error> {
    let mut revision = ledger.revision(aggregate)?;
    while let Some(id) = revision
        && let Some(receipt) = ledger.receipt(id)?.filter(|it| !it.is_confirmed)
    {
        let own = receipt
            .conditions
            .iter()
            .find(|it| it.aggregate == *aggregate);
        revision = own.and_then(|it| it.revision);
    }
    Ok(revision)
}
