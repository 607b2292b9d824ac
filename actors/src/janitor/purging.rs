//! Removes what retention does not reach: obsolete records, kept commits and repetitions.

use judging::records::{KindProperty, RecordSet};
use store::event_log::LogError;
use store::{Expiry, KEEP_REPETITIONS, Removal, StoreError};

use super::cleaner::{Cleaner, Cutoff};
use super::obsolete::{DAY_MS, ObsoleteRecordChecker};

/// How long a gateway can hand over a commit that its stream has lost.
const KEEP_COMMITS_MS: i64 = DAY_MS;
/// How long a gateway that runs alone can hand over its commits.
const KEEP_COMMITS_ALONE_MS: i64 = store::MAX_KEPT_COMMIT_MS;
/// Records per read. Each may have 64 KiB.
const CHUNK: usize = 256;

impl Cleaner {
    /// Removes those rows, unless another gateway decides or deletion is on hold.
    ///
    /// # Errors
    /// [`LogError`] when the store or the stream fails.
    pub async fn purge_obsolete_rows(&self) -> Result<(), LogError> {
        let cutoff = self.cutoff();
        self.purge_records(cutoff).await?;
        self.purge_commits(cutoff).await?;
        self.purge_repetitions(cutoff).await
    }

    /// Returns the number of obsolete records.
    pub(super) async fn purge_records(&self, cutoff: Cutoff) -> Result<usize, LogError> {
        let mut count = 0;
        for kind in KindProperty::Expiring.kinds() {
            let mut scan = Some(RecordScan {
                kind,
                last: None,
                rules: ObsoleteRecordChecker::new(&self.store, cutoff.now),
            });
            while let Some(current) = scan.filter(|_| self.may_expire(cutoff)) {
                let (removals, rest) = self.blocking(|this| current.advance(this)).await?;
                count += removals.len();
                self.remove(removals).await?;
                scan = rest;
            }
        }
        Ok(count)
    }

    async fn purge_commits(&self, cutoff: Cutoff) -> Result<(), LogError> {
        let period_ms = match self.stream {
            Some(_) => KEEP_COMMITS_MS,
            None => KEEP_COMMITS_ALONE_MS,
        };
        let before = cutoff.now.plus_millis(-period_ms);
        let kept = self.blocking(|this| this.store.retained_commits()).await?;
        let is_due = kept.first().is_some_and(|(_, at)| *at < before);
        if is_due && self.may_expire(cutoff) {
            self.remove(vec![Removal::Commits(before)]).await?;
        }
        Ok(())
    }

    async fn purge_repetitions(&self, cutoff: Cutoff) -> Result<(), LogError> {
        let before = Some(cutoff.now - KEEP_REPETITIONS);
        let mut after = None;
        while self.may_expire(cutoff) {
            let read = self.blocking(move |this| this.store.duplicates_and_deletions_after(after));
            let repetitions = read.await?;
            let Some((last, _)) = repetitions.last() else {
                break;
            };
            after = Some(*last);
            let due = repetitions.into_iter().filter(|(_, at)| *at < before);
            let removals = due.map(|(id, _)| Removal::Repetition(id));
            self.remove(removals.collect()).await?;
        }
        Ok(())
    }

    async fn remove(&self, removals: Vec<Removal>) -> Result<(), LogError> {
        let expiry = Expiry {
            removals,
            ..Expiry::default()
        };
        self.apply(expiry).await
    }
}

/// Reads the records of one kind in chunks.
struct RecordScan {
    kind: &'static str,
    last: Option<RecordSet>,
    rules: ObsoleteRecordChecker,
}

impl RecordScan {
    /// Returns the obsolete ones among the next records, and the rest of the scan. Blocks.
    fn advance(mut self, cleaner: &Cleaner) -> Result<(Vec<Removal>, Option<Self>), StoreError> {
        let store = &cleaner.store;
        let sets = store.records_after(Some(self.kind), self.last.as_ref(), CHUNK)?;
        self.last = sets.last().cloned();
        let mut removals = Vec::new();
        for set in sets {
            if self.rules.is_obsolete(&set)? {
                removals.push(Removal::Record {
                    kind: set.kind,
                    key: set.key,
                    revision: set.revision,
                });
            }
        }
        Ok((removals, self.last.is_some().then_some(self)))
    }
}
