//! Fetches the versions that the records name and that this gateway lacks, and copies those in use
//! to the bucket.
//!
//! **Invariants**: an unavailable gateway or package does not delay the others, and is retried. A
//! fetched package is verified against its hash before it is used.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use actors::problems::{ProblemLibrary, UploadError, VersionKey};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use supervision::clock::Clock;
use tokio::sync::{Notify, watch};
use walkdir::WalkDir;

use crate::transfer::{TransferClient, TransferError};

/// Interval between checks for failed work to retry.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between checks for versions that the bucket may lack.
const BUCKET_INTERVAL: Duration = Duration::from_secs(30);
/// Maximum concurrent downloads, so that large packages do not delay a small one.
const FETCHES: usize = 4;

/// The task that replicates packages, with its dependencies.
#[derive(Clone)]
pub struct PackageSync {
    /// The client that fetches from other gateways.
    pub transfer: TransferClient,
    /// The library that stores the packages.
    pub library: ProblemLibrary,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Notified when a local change should be announced.
    pub speak: Arc<Notify>,
    /// Called after the versions in use have changed.
    pub changed: Arc<dyn Fn() + Send + Sync>,
}

/// Why a version could not be copied to this gateway.
#[derive(Debug, thiserror::Error)]
pub enum ShareError {
    /// Nobody sent it.
    #[error(transparent)]
    Transfer(#[from] TransferError),
    /// It could not be stored.
    #[error(transparent)]
    Upload(#[from] UploadError),
    /// The process is stopping.
    #[error("the task was aborted")]
    Ended(#[from] tokio::task::JoinError),
}

impl PackageSync {
    /// Runs forever. Retries missing versions immediately when `gateways` changes.
    pub async fn run(self, gateways: watch::Receiver<Vec<String>>) {
        tokio::join!(
            self.fetch_missing(gateways),
            self.fill_bucket(),
            self.report_changes()
        );
    }

    async fn fetch_missing(&self, mut gateways: watch::Receiver<Vec<String>>) {
        let mut started = HashSet::new();
        let mut running = FuturesUnordered::new();
        loop {
            let changed = self.library.wait_for_version_change();
            for key in self.library.versions_to_fetch(self.clock.monotonic()) {
                if started.len() < FETCHES && started.insert(key.clone()) {
                    running.push(self.fetch_committed(key));
                }
            }
            tokio::select! {
                Some(key) = running.next() => drop(started.remove(&key)),
                Ok(()) = gateways.changed() => self.library.retry_fetches(),
                _ = tokio::time::timeout(POLL_INTERVAL, changed) => {}
            }
        }
    }

    async fn fetch_committed(&self, key: VersionKey) -> VersionKey {
        let (problem, hash) = &key;
        match fetch(&self.transfer, &self.library, &key).await {
            Ok(()) => {
                self.library.release_version_hold(&key);
                tracing::info!(%problem, %hash, "imported a package that was uploaded to another gateway");
            }
            Err(error) => {
                self.library.fetch_failed(&key, self.clock.monotonic());
                tracing::warn!(%problem, %hash, %error, "failed to import a package that was uploaded to another gateway; will retry");
            }
        }
        key
    }

    /// Copies the versions that were committed while the bucket was unreachable or not configured.
    async fn fill_bucket(&self) {
        let mut stored = HashSet::new();
        loop {
            tokio::time::sleep(BUCKET_INTERVAL).await;
            let before = std::mem::take(&mut stored);
            for package in self.library.list() {
                let result = match before.contains(&package.hash) {
                    _ if !self.library.is_uploaded(&package.id) => continue,
                    true => Ok(true),
                    false => self.transfer.store_in_bucket(&package).await,
                };
                match result {
                    Ok(true) => drop(stored.insert(package.hash)),
                    Ok(false) => return,
                    Err(error) => {
                        tracing::warn!(problem = %package.id, %error, "failed to copy a version to the bucket; will retry");
                        tokio::time::sleep(POLL_INTERVAL).await;
                    }
                }
            }
        }
    }

    async fn report_changes(&self) {
        let Ok(mut stored) = self.library.inventory() else {
            return;
        };
        while stored.changed().await.is_ok() {
            self.speak.notify_one();
            (self.changed)();
        }
    }
}

/// Fetches a version, and has the library hold it.
pub(super) async fn fetch(
    transfer: &TransferClient,
    library: &ProblemLibrary,
    key: &VersionKey,
) -> Result<(), ShareError> {
    let package = transfer.package(&key.0, key.1).await?;
    let library = library.clone();
    let key = key.clone();
    let held = supervision::blocking(move || {
        let incoming = library.create_staging_dir()?;
        link(package.path(), &incoming.path().join(key.0.as_str())).map_err(UploadError::Disk)?;
        let stored = library.store_and_hold(&incoming, &key)?;
        let limits = library.measured_limits();
        limits.adopt(&stored, package.measured_limits());
        Ok::<_, UploadError>(())
    });
    Ok(held.await??)
}

/// Copies a directory from the cache. Uses hard links where the file system allows it, to save disk
/// space.
fn link(from: &Path, dir: &Path) -> io::Result<()> {
    fs::create_dir(dir)?;
    for entry in WalkDir::new(from).min_depth(1) {
        let entry = entry?;
        let to = dir.join(entry.path().strip_prefix(from).map_err(io::Error::other)?);
        if entry.file_type().is_dir() {
            fs::create_dir(to)?;
        } else if fs::hard_link(entry.path(), &to).is_err() {
            judging::reserve::require_disk_space(dir, entry.metadata()?.len())?;
            fs::copy(entry.path(), &to)?;
        }
    }
    Ok(())
}
