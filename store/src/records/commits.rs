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
use judging::records::commits::{CommitId, Decision, Ledger, Receipt};
use judging::records::{AUDIT, Aggregate, Commit, PACKAGE, REVISION, RecordSet};

use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::records::commit_log::{Change, Head};
use crate::records::record_sets;
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::writer::requests::{Purge, Replication};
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
        match commit.decide(self)? {
            Decision::Reject => return Ok(false),
            Decision::Confirm => return self.confirm(commit.id, offset).map(|()| true),
            Decision::Apply { undo } => undo.into_iter().try_for_each(|id| self.undo(id))?,
        }
        self.has_commit = true;
        let receipt = commit.receipt();
        for amendment in commit.amendments {
            let event = Event::Amended(Box::new(amendment));
            if !self.concerns_erased(&event)? {
                new.extend(self.apply(event)?);
            }
        }
        let mut body = Vec::new();
        for set in commit.writes {
            if offset.is_some() {
                body.push(Change {
                    before: record_sets::current(self, &set.kind, &set.key)?,
                    after: set.clone(),
                });
            }
            record_sets::fold(self, set)?;
        }
        if let Some(offset) = offset {
            let at = self.now;
            self.log_commit(
                &Head {
                    receipt,
                    offset,
                    at,
                },
                &body,
            )?;
        }
        Ok(true)
    }

    /// Prepares to read the log again from the offset `first`. Retention has dropped the commits
    /// before it, and all others are unconfirmed.
    pub(crate) fn reread_commits_from(&mut self, first: u64) -> Result<(), StoreError> {
        for mut head in self.commit_heads()? {
            head.receipt.is_confirmed = head.offset < first;
            self.put_commit_head(&head)?;
        }
        Ok(())
    }

    /// Applies a single record from the log. If it is a revision, another replica has restored the
    /// records of that commit without the commit itself.
    pub(crate) fn logged_record(
        &mut self,
        set: RecordSet,
        offset: u64,
    ) -> Result<bool, StoreError> {
        if set.kind == REVISION
            && let Ok(id) = serde_json::from_str(&set.value)
        {
            self.confirm(id, Some(offset))?;
        }
        record_sets::fold(self, set)
    }

    pub(crate) fn purge_commits(&mut self, before: Timestamp) -> Result<(), StoreError> {
        let heads = self.commit_heads()?.into_iter();
        let mut old = heads.take_while(|it| it.receipt.is_confirmed && it.at < before);
        old.try_for_each(|head| self.forget_commit(head.receipt.id))
    }

    fn confirm(&mut self, id: CommitId, offset: Option<u64>) -> Result<(), StoreError> {
        let Some(mut head) = self.commit_head(id)?.filter(|it| !it.receipt.is_confirmed) else {
            return Ok(());
        };
        head.receipt.is_confirmed = true;
        head.offset = offset.unwrap_or(head.offset);
        self.put_commit_head(&head)
    }

    fn undo(&mut self, id: CommitId) -> Result<(), StoreError> {
        let (mut aggregates, mut audit) = (Vec::new(), Vec::new());
        for Change { before, after } in self.commit_body(id)?.unwrap_or_default() {
            if record_sets::remove_if(self, &after.kind, &after.key, |it| *it == after)?
                && let Some(before) = before
            {
                record_sets::fold(self, before)?;
            }
            match &*after.kind {
                REVISION => aggregates.push(after.key),
                PACKAGE => self.note_undone(&after)?,
                AUDIT => audit.push(after.value),
                _ => {}
            }
        }
        tracing::error!(
            ?aggregates,
            ?audit,
            "a change was undone: the stream lost it, and a conflicting change came first"
        );
        metrics::counter!("gavel_commits_undone_total").increment(1);
        self.resets_readers = true;
        self.forget_commit(id)
    }
}

impl Ledger for Batch<'_> {
    type Error = StoreError;

    fn revision(&self, aggregate: &Aggregate) -> Result<Option<CommitId>, StoreError> {
        let set = record_sets::current(self, REVISION, &aggregate.to_string())?;
        Ok(set.and_then(|it| serde_json::from_str(&it.value).ok()))
    }

    fn receipt(&self, id: CommitId) -> Result<Option<Receipt>, StoreError> {
        Ok(self.commit_head(id)?.map(|it| it.receipt))
    }

    fn unconfirmed(&self) -> Result<Vec<Receipt>, StoreError> {
        if !self.has(Table::Meta, keys::REPAIRING)? {
            return Ok(Vec::new());
        }
        let receipts = self.commit_heads()?.into_iter().map(|it| it.receipt);
        Ok(receipts.filter(|it| !it.is_confirmed).collect())
    }
}

impl Store {
    /// Decides a commit without changing the stream position. Resolves, once that is durable, with
    /// whether the commit was accepted.
    pub fn apply_commit(&self, commit: Commit) -> BoxFuture<'static, Result<bool, LogError>> {
        let bytes = commit.bytes();
        let decided = self.replication(Replication::Commit(commit), bytes, |_| {});
        decided
            .map_ok(|folded| folded.iter().any(|it| it.applied))
            .boxed()
    }

    /// Whether this replica has recently applied a commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_commit(&self, id: CommitId) -> Result<bool, StoreError> {
        self.read_ledger(|ledger| Ok(ledger.receipt(id)?.is_some()))
    }

    /// Returns the values of a package's record that this replica has undone. Copies of them may
    /// still be beside the package's files.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn undone_package_values(&self, key: &str) -> Result<Vec<String>, StoreError> {
        self.read_ledger(|ledger| ledger.undone_values(key))
    }

    /// Returns the commits that a repair has not yet found in the log, oldest first.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn unconfirmed_commits(&self) -> Result<Vec<Receipt>, StoreError> {
        self.read_ledger(|ledger| ledger.unconfirmed())
    }

    /// Returns a recent commit for a repair. Its amendments are repaired with the other events.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn restored_commit(&self, receipt: Receipt) -> Result<Commit, StoreError> {
        let body = self.read_ledger(|ledger| ledger.commit_body(receipt.id))?;
        Ok(Commit {
            id: receipt.id,
            conditions: receipt.conditions,
            writes: body.into_iter().flatten().map(|it| it.after).collect(),
            amendments: Vec::new(),
            restored: true,
        })
    }

    /// Forgets how to undo the commits before this time, and thereby the values that they replaced.
    pub fn purge_commits(&self, before: Timestamp) -> BoxFuture<'static, Result<(), LogError>> {
        let purged = self.replication(Replication::Purge(Purge::Commits(before)), 0, |_| {});
        purged.map_ok(drop).boxed()
    }

    /// Returns a number that grows with the commits. When this returns, the journal and the
    /// watchers of records know of every commit that was visible before the call.
    #[must_use]
    pub fn commit_count(&self) -> u64 {
        *self.shared.commits.read()
    }

    fn read_ledger<T>(
        &self,
        read: impl Fn(&Batch<'_>) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let now = self.clock().now();
        self.shared
            .with(|database| read(&Batch::new(database, 0, now)))
    }
}
