//! Keeps the files of uploaded versions in step with their records, and writes the records of
//! versions that have none: those that a start finds on disk, as after a restore or a recovery.

use std::collections::BTreeSet;
use std::time::Duration;

use actors::problems::VersionRecord;
use judging::records::Aggregate;

use super::blocking;
use crate::{Refusal, Service};

/// The interval of checks for files that are no longer used, and the delay after a failure.
const INTERVAL: Duration = Duration::from_secs(2);
/// The number of versions that one commit adopts.
const BATCH: usize = 256;

impl Service {
    /// Runs forever.
    pub async fn maintain_problem_versions(&self) {
        let settling = async {
            loop {
                let changed = self.problems.library.wait_for_version_change();
                if self.settle_files().await {
                    let _ = tokio::time::timeout(INTERVAL, changed).await;
                } else {
                    tokio::time::sleep(INTERVAL).await;
                }
            }
        };
        // This may wait for the broker, which must not delay the loading of a version.
        let releasing = async {
            loop {
                let contests = self.problems.registry.current();
                let library = &self.problems.library;
                library.release_problems_of_ended_contests(&contests, self.now());
                drop(contests);
                if let Err(error) = self.release_expired_holds().await {
                    tracing::debug!(%error, "failed to release the unused versions");
                }
                tokio::time::sleep(INTERVAL).await;
            }
        };
        tokio::join!(settling, releasing, self.keep_rules());
    }

    /// Applies commits to the disk, and returns whether that worked. A failure is logged and
    /// repaired later, because the commits count without it.
    pub(super) async fn settle_files(&self) -> bool {
        let library = self.problems.library.clone();
        blocking(move || Ok(library.reconcile_versions()?))
            .await
            .is_ok()
    }

    async fn release_expired_holds(&self) -> Result<(), Refusal> {
        let library = &self.problems.library;
        let now = self.now();
        if library.has_expired_version_holds(now) {
            self.access().wait_for_cluster_changes().await?;
            library.release_expired_version_holds(now);
        }
        Ok(())
    }

    /// Writes the records of the marks that the start has found on disk.
    pub(crate) async fn adopt_versions(&self) -> Result<(), Refusal> {
        let library = &self.problems.library;
        let records = &self.problems.records;
        self.access().wait_for_cluster_changes().await?;
        loop {
            let before = library.entries_without_record(BATCH);
            let problems = BTreeSet::from_iter(before.iter().map(|it| it.problem.clone()));
            if problems.is_empty() {
                return Ok(());
            }
            let aggregates = Vec::from_iter(problems.iter().map(Aggregate::problem));
            let mut tx = records.begin(aggregates).await?;
            let mut entries = library.entries_without_record(BATCH);
            entries.retain(|it| problems.contains(&it.problem));
            tx.write_all(Vec::from_iter(
                entries
                    .into_iter()
                    .map(|it| VersionRecord::from(it).to_write()),
            ));
            tx.commit().await?;
            if library.entries_without_record(BATCH) == before {
                return Err(Refusal::Unconfirmed);
            }
        }
    }
}
