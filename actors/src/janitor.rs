//! The janitor deletes expired and erased data in small batches and removes unreferenced artifacts.
//!
//! Each pass sends the store a series of small deletions, so that an append never waits for more
//! than one. Then it sweeps the artifact directory in batches. Submissions without a verdict are
//! never deleted.

mod cleaner;
mod clock_jump;
mod erasing;
mod expiring;
mod obsolete;
mod purging;
mod scan;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use store::event_log::LogError;
use store::retention::policy::RetentionConfig;
use tokio::sync::Notify;

use supervision::jobs::{Job, Next, PassError, Schedule};

pub use self::cleaner::{Cleaner, ExpiryStream, UnsentVerdicts};
pub use self::clock_jump::check_clock_jump;
pub use self::obsolete::ObsoleteRecordChecker;
pub use self::scan::{CleanupPreview, dry_run};

/// How often the janitor looks for erasures, and for changes in its cluster.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// What a pass did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CleanupReport {
    /// Submissions deleted.
    pub submissions: usize,
    /// Artifacts and leftovers removed.
    pub artifacts: usize,
}

/// The jobs of the janitor.
pub struct Janitor {
    /// Deletes expired submissions and unused files.
    pub cleanup: CleanupJob,
    /// Deletes erased submissions. It does not wait for a long cleanup.
    pub erasures: ErasedSubmissionsJob,
    /// Takes part in the decisions of a cluster about expiry.
    pub expiry: ExpiryJob,
}

impl Janitor {
    /// Creates the jobs.
    #[must_use]
    pub fn new(config: &RetentionConfig, cleaner: Cleaner) -> Self {
        let taken_over = Arc::new(Notify::new());
        Self {
            cleanup: CleanupJob {
                cleaner: cleaner.clone(),
                interval: Duration::from_secs(config.every_seconds.max(1)),
                taken_over: Arc::clone(&taken_over),
            },
            erasures: ErasedSubmissionsJob(cleaner.clone()),
            expiry: ExpiryJob {
                has_decided: cleaner.stream.is_none(),
                cleaner,
                taken_over,
            },
        }
    }
}

/// See [`Janitor::cleanup`].
#[derive(Clone)]
pub struct CleanupJob {
    cleaner: Cleaner,
    interval: Duration,
    /// Signals that this gateway has begun to decide about expiry.
    taken_over: Arc<Notify>,
}

impl Job for CleanupJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(self.interval)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let swept = clean_up(&self.cleaner).await?;
        if swept != CleanupReport::default() {
            tracing::info!(?swept, "the janitor cleaned up");
        }
        Ok(Next::Interval)
    }

    async fn work_arrives(&mut self) {
        self.taken_over.notified().await;
    }
}

/// See [`Janitor::erasures`].
#[derive(Clone)]
pub struct ErasedSubmissionsJob(Cleaner);

impl Job for ErasedSubmissionsJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(CHECK_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        if self.0.has_erasures()? {
            self.0.advance_erasures().await?;
        }
        Ok(Next::Interval)
    }
}

/// See [`Janitor::expiry`].
#[derive(Clone)]
pub struct ExpiryJob {
    cleaner: Cleaner,
    /// Whether this server decided about expiry in the last pass.
    has_decided: bool,
    taken_over: Arc<Notify>,
}

impl Job for ExpiryJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(CHECK_INTERVAL).first_after(CHECK_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let decides = self.cleaner.decides_by_age();
        self.cleaner.coordinate_expiry().await?;
        // A new leader does not wait for its timer, because leaders may change more often.
        if decides && !self.has_decided {
            self.taken_over.notify_one();
        }
        self.has_decided = decides;
        Ok(Next::Interval)
    }
}

/// Runs one complete cleanup pass.
async fn clean_up(cleaner: &Cleaner) -> Result<CleanupReport, LogError> {
    cleaner.check_clock().await?;
    for reason in cleaner.store.retention_hold_reasons() {
        tracing::warn!(
            "deletion is on hold because {reason}; correct that, or run gavel admin retention confirm"
        );
    }
    let save = |it: &Cleaner| {
        it.guard.save_if_due();
        Ok(())
    };
    cleaner.blocking(save).await?;
    let swept = CleanupReport {
        submissions: cleaner.delete_expired().await?,
        artifacts: cleaner.store.sweep_artifacts().await?,
    };
    metrics::gauge!("gavel_store_bytes").set(cleaner.store.bytes_on_disk() as f64);
    Ok(swept)
}
