//! Periodic maintenance of what retention does not delete: obsolete records, unused versions of
//! problems, and the unused space and erased text in the database's files. On a full disk, it does
//! not wait for the next pass to return that space.

use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::janitor::Cleaner;
use cluster::duty::LeaderDuty;
use gavel_config::model::Store as Settings;
use judging::ids::{ContentHash, ProblemId};
use judging::records::Aggregate;
use store::retention::guard::ExpiringData;
use store::{Store, StoreError};

use crate::commands::retrying;
use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The first pass is at most this long after the start, for servers that restart often.
const FIRST_PASS: Duration = Duration::from_mins(5);
/// The versions of each problem that are kept even if they are old and unused.
const NEWEST_VERSIONS: usize = 10;
/// A smaller database is not compacted for being sparse.
const MIN_SPARSE_BYTES: u64 = 64 << 20;
/// The interval of checks for a full disk.
const SHORTAGE_INTERVAL: Duration = Duration::from_secs(1);
/// On a full disk, the pause after measuring the rows is this many times as long as that took.
const MEASURING_PAUSE_FACTOR: u32 = 20;
/// The pause after a compaction doubles from the first of these to the second, while the disk
/// stays full.
const FIRST_RETRY: Duration = Duration::from_secs(4);
const LONGEST_RETRY: Duration = Duration::from_mins(5);

/// The regular maintenance. Versions of problems are deleted only while this process is on duty.
#[derive(Clone)]
pub struct MaintenanceJob {
    service: Arc<Service>,
    settings: Settings,
    duty: LeaderDuty,
    cleaner: Cleaner,
    /// The size of the database at which a pass looks for unused space.
    due_bytes: u64,
}

impl MaintenanceJob {
    pub fn new(
        service: Arc<Service>,
        settings: Settings,
        duty: LeaderDuty,
        cleaner: Cleaner,
    ) -> Self {
        Self {
            service,
            settings,
            duty,
            cleaner,
            due_bytes: MIN_SPARSE_BYTES,
        }
    }

    async fn prune_versions(&self) -> Result<(), PassError> {
        let keeps_all = self.settings.keep_versions.0.is_zero();
        if keeps_all || !self.duty.may_begin_leader_work() {
            let store = &self.service.operations.store;
            store.report_data_at_risk(ExpiringData::Versions, false);
            return Ok(());
        }
        Ok(self.service.prune_versions(&self.settings).await?)
    }

    async fn compact(&mut self) -> Result<(), PassError> {
        let store = self.service.operations.store.clone();
        let due_bytes = self.due_bytes;
        let is_automatic = self.settings.auto_compact;
        let compacting = supervision::blocking(move || {
            compact_if_erased_text_is_due(&store)?;
            match is_automatic {
                true => compact_if_worthwhile(&store, due_bytes),
                false => Ok(due_bytes),
            }
        });
        self.due_bytes = compacting.await?.map_err(compaction_error)?;
        Ok(())
    }
}

impl Job for MaintenanceJob {
    fn schedule(&self) -> Schedule {
        let interval = self.settings.maintenance_interval.0;
        Schedule::every(interval).first_after(interval.min(FIRST_PASS))
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        // A step that keeps failing must not hold up the others.
        let purged = self.cleaner.purge_obsolete_rows().await;
        let pruned = self.prune_versions().await;
        let compacted = self.compact().await;
        purged?;
        pruned.and(compacted).map(|()| Next::Interval)
    }
}

/// Compacts the store while the disk is full.
#[derive(Clone)]
pub struct FullDiskJob {
    store: Store,
    /// Whether the disk was full in the last pass.
    was_full: bool,
    pause_after_compaction: Duration,
}

impl FullDiskJob {
    pub fn new(store: Store) -> Self {
        Self {
            store,
            was_full: false,
            pause_after_compaction: FIRST_RETRY,
        }
    }
}

impl Job for FullDiskJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(SHORTAGE_INTERVAL).with_retries(FIRST_RETRY, LONGEST_RETRY)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let store = self.store.clone();
        let was_full = std::mem::replace(&mut self.was_full, !store.has_disk_space());
        if !self.was_full {
            self.pause_after_compaction = FIRST_RETRY;
            return Ok(Next::Interval);
        }
        // Emptying the caches may be enough, which takes until the next pass.
        if !was_full || store.is_out_of_space() {
            return Ok(Next::Interval);
        }
        let began = Instant::now();
        let compacting = supervision::blocking(move || compact_to_free_space(&store));
        if !compacting.await?.map_err(compaction_error)? {
            let pause = began.elapsed() * MEASURING_PAUSE_FACTOR;
            return Ok(Next::After(SHORTAGE_INTERVAL + pause));
        }
        let pause = self.pause_after_compaction;
        self.pause_after_compaction = LONGEST_RETRY.min(pause * 2);
        self.was_full = false;
        Ok(Next::After(pause))
    }
}

impl Service {
    async fn prune_versions(&self, settings: &Settings) -> Result<(), Refusal> {
        let inventory = self.operations.library.with_inventory(Clone::clone);
        let store = &self.operations.store;
        let now = self.now();
        let by_clock = now - settings.keep_versions.0;
        let replaced_before = store.expected_time().unwrap_or(now) - settings.keep_versions.0;
        let mut expired = Vec::new();
        let mut is_at_risk = false;
        for problem in inventory.problems() {
            for &[newer, version] in inventory
                .versions(problem)
                .array_windows()
                .skip(NEWEST_VERSIONS - 1)
            {
                match inventory.last_operation(problem, newer) {
                    Some(successor) if successor.at < replaced_before => {
                        expired.push((problem, version));
                    }
                    Some(successor) if successor.at < by_clock => is_at_risk = true,
                    _ => {}
                }
            }
        }
        store.report_data_at_risk(ExpiringData::Versions, is_at_risk);
        if store.is_retention_held() {
            return Ok(());
        }
        for (problem, version) in expired {
            retrying(|| self.prune_version(problem, version)).await?;
        }
        Ok(())
    }

    async fn prune_version(
        &self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Result<(), Refusal> {
        let mut tx = self
            .operations
            .records
            .begin([Aggregate::problem(problem)])
            .await?;
        // The version may have been uploaded again since the pass began.
        let versions = self
            .operations
            .library
            .with_inventory(|it| it.versions(problem));
        if !versions
            .iter()
            .skip(NEWEST_VERSIONS)
            .any(|it| *it == version)
        {
            return Ok(());
        }
        let uses = self
            .uses_before_deletion(&mut tx, problem, Some(version))
            .await?;
        if !uses.is_deletion_blocked() && !uses.is_referenced {
            tracing::info!(%problem, %version, "deleting an old version that nothing uses");
            self.write_deletions(&mut tx, problem, &[version])?;
        }
        Ok(tx.commit().await?)
    }
}

fn compaction_error(error: StoreError) -> PassError {
    PassError::in_step("compact the store", &error)
}

/// Compacts the store if that fits and returns much. Returns whether it has.
fn compact_to_free_space(store: &Store) -> Result<bool, StoreError> {
    if !store.can_free_space_by_compacting()? {
        return Ok(false);
    }
    tracing::info!("the disk is full: compacting the store");
    store.compact(&())?;
    Ok(true)
}

/// `store.auto_compact` does not apply, because an erasure has promised a date.
fn compact_if_erased_text_is_due(store: &Store) -> Result<(), StoreError> {
    if store.is_erased_text_due()? {
        tracing::info!("compacting the store to remove erased text from its files");
        store.compact(&())?;
    }
    Ok(())
}

/// Looks for unused space once the database has `due_bytes`. Returns the size for the next look.
fn compact_if_worthwhile(store: &Store, due_bytes: u64) -> Result<u64, StoreError> {
    let is_due = store.bytes_on_disk() >= due_bytes;
    if store.is_worth_compacting()? || (is_due && store.is_file_mostly_unused()?) {
        store.compact(&())?;
    } else if !is_due {
        return Ok(due_bytes);
    }
    Ok(MIN_SPARSE_BYTES.max(store.bytes_on_disk() / 4 * 5))
}
