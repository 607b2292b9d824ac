//! Keeps the files of uploaded versions in step with their records, and writes the records of
//! versions that have none: those that a start finds on disk, as after a restore or a recovery.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::problems::VersionRecord;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use judging::records::Aggregate;

use super::blocking;
use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The interval of checks for files that are no longer used.
const INTERVAL: Duration = Duration::from_secs(2);
/// The number of versions that one commit adopts.
const BATCH: usize = 256;

/// Applies commits to the files of the versions.
#[derive(Clone)]
pub struct VersionFilesJob {
    service: Arc<Service>,
    /// Resolves after a change since the last pass began.
    changed: Shared<BoxFuture<'static, ()>>,
}

impl VersionFilesJob {
    pub fn new(service: Arc<Service>) -> Self {
        let changed = service.problems.library.wait_for_version_change();
        Self {
            changed: changed.boxed().shared(),
            service,
        }
    }
}

impl Job for VersionFilesJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let library = self.service.problems.library.clone();
        self.changed = library.wait_for_version_change().boxed().shared();
        supervision::blocking(move || library.reconcile_versions()).await??;
        Ok(Next::Interval)
    }

    async fn work_arrives(&mut self) {
        self.changed.clone().await;
    }
}

/// Releases the versions that nothing uses any more. It may wait for the broker, which must not
/// delay [`VersionFilesJob`].
#[derive(Clone)]
pub struct UnusedVersionsJob(pub Arc<Service>);

impl Job for UnusedVersionsJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let service = &self.0;
        let library = &service.problems.library;
        let now = service.now();
        library.release_problems_of_ended_contests(&service.problems.registry.current(), now);
        if library.has_expired_version_holds(now) {
            service.access().wait_for_cluster_changes().await?;
            library.release_expired_version_holds(now);
        }
        Ok(Next::Interval)
    }
}

impl Service {
    /// Applies commits to the disk. [`VersionFilesJob`] repeats that after a failure, which is no
    /// error here because the commits count without it.
    pub(super) async fn settle_files(&self) {
        let library = self.problems.library.clone();
        let _ = blocking(move || Ok(library.reconcile_versions()?)).await;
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
