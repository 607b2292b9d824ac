//! Applies [commits](judging::records::commits), on a single server and in a replica.
//!
//! **Invariant**: a commit is decided and written within one batch, so a crash leaves all of it or
//! nothing.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use judging::events::{Event, Sequenced};
use judging::ids::Timestamp;
use judging::records::commits::{CommitId, Condition};
use judging::records::{Aggregate, Commit, REVISION, RecordSet};

use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::records::record_sets;
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::writer::requests::Replication;
use crate::{Store, StoreError};

impl Batch<'_> {
    /// Decides a commit, and returns whether it is in effect. `offset` is its place in an external
    /// log. The events of its amendments are added to `new`.
    pub(crate) fn commit(
        &mut self,
        commit: Commit,
        offset: Option<u64>,
        new: &mut Vec<Arc<Sequenced>>,
    ) -> Result<bool, StoreError> {
        if self.commit_head(commit.id)?.is_some() {
            return Ok(true);
        }
        if !self.conditions_hold(&commit.conditions)? {
            return Ok(false);
        }
        // A server that has left a cluster may have to hand its commits over later.
        if offset.is_some() || self.has(Table::Meta, keys::CHANGED)? {
            self.log_commit(&commit, offset)?;
        }
        self.digest.add(commit.id.0.as_bytes());
        self.has_commit = true;
        for amendment in commit.amendments {
            new.extend(self.apply_logged(Event::Amended(Box::new(amendment)))?);
        }
        for set in commit.writes {
            record_sets::fold(self, set)?;
        }
        Ok(true)
    }

    fn conditions_hold(&self, conditions: &[Condition]) -> Result<bool, StoreError> {
        for condition in conditions {
            if self.revision(&condition.aggregate)? != condition.revision {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn revision(&self, aggregate: &Aggregate) -> Result<Option<CommitId>, StoreError> {
        let set = record_sets::current(self, REVISION, &aggregate.to_string())?;
        Ok(set.and_then(|set| serde_json::from_str(&set.value).ok()))
    }
}

impl Store {
    /// Decides a commit without changing the stream position. Resolves, once that is durable, with
    /// whether the commit was accepted.
    pub fn apply_commit(&self, commit: Commit) -> BoxFuture<'static, Result<bool, LogError>> {
        let bytes = commit.bytes();
        let decided = self.replication(Replication::Commit(commit), bytes, |_| {});
        decided
            .map_ok(|folded| folded.iter().any(|result| result.applied))
            .boxed()
    }

    /// Whether this replica has recently applied a commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_commit(&self, id: CommitId) -> Result<bool, StoreError> {
        self.read_ledger(|ledger| Ok(ledger.commit_head(id)?.is_some()))
    }

    /// Returns the values of a package's record that this replica has undone. Copies of them may
    /// still be beside the package's files.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn undone_package_record_values(&self, key: &str) -> Result<Vec<String>, StoreError> {
        self.read_ledger(|ledger| ledger.undone_values(key))
    }

    /// Notes values of package records for [`Store::undone_package_record_values`].
    pub fn note_undone_package_records(
        &self,
        sets: Vec<RecordSet>,
    ) -> BoxFuture<'static, Result<(), LogError>> {
        self.change(Replication::Undone(sets))
    }

    /// Whether a commit with these conditions would be accepted now.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn conditions_hold(&self, conditions: &[Condition]) -> Result<bool, StoreError> {
        self.read_ledger(|ledger| ledger.conditions_hold(conditions))
    }

    /// Returns the ids and times of the kept commits, oldest first.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn retained_commits(&self) -> Result<Vec<(CommitId, Timestamp)>, StoreError> {
        self.read_ledger(|ledger| {
            let mut kept = Vec::new();
            for (id, _) in ledger.commit_order()? {
                kept.extend(ledger.commit_head(id)?.map(|head| (id, head.at)));
            }
            Ok(kept)
        })
    }

    /// Returns a kept commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn retained_commit(&self, id: CommitId) -> Result<Option<Commit>, StoreError> {
        self.read_ledger(|ledger| ledger.kept_commit(id))
    }

    /// Returns a number that grows with the commits. When this returns, the journal and the
    /// watchers of records know of every commit that was visible before the call.
    #[must_use]
    pub fn commit_count(&self) -> u64 {
        *self.shared.commits.read()
    }

    pub(crate) fn read_ledger<T>(
        &self,
        read: impl Fn(&Batch<'_>) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let now = self.clock().now();
        self.shared
            .with(|database| read(&Batch::new(database, 0, now)))
    }
}
