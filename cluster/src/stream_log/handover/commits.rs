//! Hands over the recent commits, each whole or not at all.

use std::collections::{BTreeSet, HashSet};

use judging::records::commits::{CommitId, Condition, Receipt};
use judging::records::{AUDIT, Commit, Property, REVISION, RecordSet};
use store::StoreError;
use store::records::Change;

use super::{Detached, Pass};
use crate::messages::{CommitMessage, StreamMessage};

/// No record is purged before it has this age.
const DAY_MS: i64 = 86_400_000;

impl Pass<'_> {
    pub(super) async fn commits(&mut self) -> Result<(), Detached> {
        let replaced = self
            .new
            .recent_commits()?
            .into_iter()
            .flat_map(|it| it.conditions);
        let replaced = BTreeSet::from_iter(replaced.map(|it| (it.aggregate, it.revision)));
        let mut undone = HashSet::new();
        for Receipt { id, conditions, .. } in self.old.recent_commits()? {
            tokio::task::yield_now().await;
            let Some((_, changes)) = self.old.recent_commit(id)? else {
                continue;
            };
            self.of_commits.extend(
                changes
                    .iter()
                    .map(|it| (it.after.kind.clone(), it.after.key.clone())),
            );
            let has_rival = conditions
                .iter()
                .any(|it| replaced.contains(&(it.aggregate.clone(), it.revision)));
            let follows_undone = conditions.iter().any(|it| undone.contains(&it.revision));
            if self.new.has_commit(id)?
                || !has_rival && !follows_undone && self.is_covered(&changes)?
            {
                continue;
            }
            if self.may_send
                && !follows_undone
                && let Some(commit) = self.rebase(id, conditions, &changes)?
            {
                let (last, parts) = CommitMessage::pack(commit);
                let mut parcel = self.parcel(StreamMessage::Commit(last));
                parcel
                    .0
                    .splice(..0, parts.into_iter().map(StreamMessage::CommitPart));
                self.send(vec![parcel]).await?;
            }
            if !self.new.has_commit(id)? {
                undone.insert(Some(id));
                self.keep_commit(changes);
            }
        }
        Ok(())
    }

    /// Whether the history has each write or a later one, as it does long after a commit.
    fn is_covered(&self, changes: &[Change]) -> Result<bool, StoreError> {
        for Change { after, .. } in changes {
            let may_be_purged = Property::Expiring.applies_to(&after.kind)
                && self.new.clock().now().0 - after.written_at().0 > DAY_MS;
            if !may_be_purged && after.replaces(self.current(after)?.as_ref()) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the commit with the history's revisions, or `None` if it conflicts with them.
    fn rebase(
        &self,
        id: CommitId,
        mut conditions: Vec<Condition>,
        changes: &[Change],
    ) -> Result<Option<Commit>, StoreError> {
        for condition in &mut conditions {
            let current = self
                .new
                .record(REVISION, &condition.aggregate.to_string())?;
            let revision = current
                .as_ref()
                .and_then(|it| serde_json::from_str(&it.value).ok());
            let fits = revision == condition.revision
                || self.is_only_behind(current.as_ref(), changes)?
                || only_adds(changes) && self.has_only_added(revision, condition)?;
            if !fits {
                return Ok(None);
            }
            condition.revision = revision;
        }
        let mut writes = Vec::new();
        for Change { before, after } in changes {
            let (current, mut write) = (self.current(after)?, after.clone());
            if let Some(current) = current {
                // The same value from another commit is a conflict, as when both add one to a
                // count.
                let is_known = current == *after
                    || before.as_ref().is_some_and(|it| it.value == current.value);
                if after.kind != REVISION && !is_known && current.replaces(before.as_ref()) {
                    return Ok(None);
                }
                write.revision = write.revision.max(current.revision + 1);
            }
            writes.push(write);
        }
        // Its amendments are handed over with their submissions.
        Ok(Some(Commit {
            id,
            conditions,
            writes,
            amendments: Vec::new(),
            restored: true,
        }))
    }

    /// Whether the history has not changed an aggregate since the parting, and only lacks commits
    /// that the old store no longer lists. `current` is its revision.
    fn is_only_behind(
        &self,
        current: Option<&RecordSet>,
        changes: &[Change],
    ) -> Result<bool, StoreError> {
        let Some(current) = current else {
            return Ok(true);
        };
        let mut replaced = changes.iter().filter_map(|it| it.before.as_ref());
        let Some(expected) = replaced.find(|it| it.kind == REVISION && it.key == current.key)
        else {
            return Ok(false);
        };
        let is_listed = serde_json::from_str(&expected.value)
            .map_or(Ok(false), |id| self.old.has_commit(id))?;
        Ok(!is_listed && !self.is_after_parting(current) && expected.replaces(Some(current)))
    }

    /// Whether the history has only created records in an aggregate since the expected revision.
    fn has_only_added(
        &self,
        mut revision: Option<CommitId>,
        expected: &Condition,
    ) -> Result<bool, StoreError> {
        let mut seen = HashSet::new();
        while revision != expected.revision {
            let commit = revision
                .filter(|it| seen.insert(*it))
                .map(|id| self.new.recent_commit(id))
                .transpose()?;
            let Some((receipt, _)) = commit.flatten().filter(|it| only_adds(&it.1)) else {
                return Ok(false);
            };
            let own = receipt
                .conditions
                .iter()
                .find(|it| it.aggregate == expected.aggregate);
            revision = own.and_then(|it| it.revision);
        }
        Ok(true)
    }

    fn keep_commit(&mut self, changes: Vec<Change>) {
        let of_kind = |kind| {
            changes
                .iter()
                .map(|it| &it.after)
                .filter(move |it| it.kind == kind)
        };
        let aggregates = Vec::from_iter(of_kind(REVISION).map(|it| &it.key));
        let audit = Vec::from_iter(of_kind(AUDIT).map(|it| &*it.value)).join(" ");
        self.kept.add(format!("commit to {aggregates:?} {audit}"));
        self.kept.commits += 1;
        changes
            .into_iter()
            .for_each(|it| self.kept.note_record(it.after));
    }
}

/// Commits that only create different records give the same result in any order.
fn only_adds(changes: &[Change]) -> bool {
    changes.iter().all(|it| {
        it.after.kind == REVISION
            || it.before.is_none()
                && !it.after.value.is_empty()
                && !super::records::revokes(&it.after)
    })
}
