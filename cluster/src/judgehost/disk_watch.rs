//! Watches whether a judgehost can write what judging needs: compiled programs, packages and its
//! outbox. While it cannot, it is [sick](crate::rules::sickness).

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use actors::compile_cache::CompileCache;
use judging::ids::JudgementId;
use store::disk_space::{self, FreeSpace};

use super::jobs::AmqpJobs;
use super::shared::Shared;
use crate::rules::sickness::Sickness;

/// Interval between checks.
const INTERVAL: Duration = Duration::from_secs(1);
/// A disk that needs longer for a small write is stalled.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The file that a check writes.
const PROBE_FILE: &str = "disk-check";

/// The dependencies of the task.
#[derive(Clone)]
pub struct DiskWatch {
    /// The job source.
    pub jobs: AmqpJobs,
    /// Stops judging the jobs that were given back.
    pub abandon: Arc<dyn Fn(Vec<JudgementId>) + Send + Sync>,
    /// The cache of compiled programs.
    pub programs: CompileCache,
    /// The data directory.
    pub directory: PathBuf,
}

impl DiskWatch {
    /// Runs forever.
    pub async fn run(self) {
        loop {
            let watch = self.clone();
            let mut check = std::pin::pin!(supervision::blocking(move || watch.check()));
            let found = loop {
                match tokio::time::timeout(STALL_TIMEOUT, &mut check).await {
                    Ok(found) => break found,
                    Err(_) => self.apply(Some(Sickness::DiskStalled)),
                }
            };
            match found {
                Ok(sickness) => self.apply(sickness),
                Err(error) => tracing::error!(%error, "failed to check the disk"),
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    fn apply(&self, sickness: Option<Sickness>) {
        let shared = &self.jobs.shared;
        shared.change_sickness(|known| known.disk = sickness);
        if !shared.state.lock().sickness.ends_running_jobs() {
            return;
        }
        let given_back = shared.give_back_all();
        if !given_back.is_empty() {
            (self.abandon)(given_back);
        }
    }

    /// Blocks for as long as the disk is stalled.
    fn check(&self) -> Option<Sickness> {
        let shared = &self.jobs.shared;
        let state = shared.state.lock();
        let known = state.sickness.disk.clone();
        let is_idle = state.held.is_empty() && state.preparing.is_empty();
        drop(state);
        // A host that returned to a nearly full disk would fill it with its first job.
        let needed = match known {
            Some(Sickness::DiskFull) => FreeSpace::Plenty,
            _ => FreeSpace::Little,
        };
        if !self.make_space(needed) || self.programs.is_waiting_for_space() {
            return Some(Sickness::DiskFull);
        }
        // Only a sync shows that the device responds. An idle host lets its disk rest.
        let syncs = !is_idle || known.is_some();
        match write_probe(&self.directory.join(PROBE_FILE), syncs) {
            Err(error) if disk_space::is_disk_full(&error) => Some(Sickness::DiskFull),
            Err(error) => Some(Sickness::DiskFailing(error.to_string())),
            Ok(()) => {
                let error = shared.outbox.repair().err()?;
                Some(Sickness::OutboxFailing(error.to_string()))
            }
        }
    }

    /// Evicts packages until the disk has this much space. Returns whether it has.
    fn make_space(&self, needed: FreeSpace) -> bool {
        while disk_space::free_space(&self.directory, disk_space::RESERVE_BYTES) < needed {
            if !self.jobs.shared.evict_packages() {
                return false;
            }
        }
        true
    }
}

fn write_probe(path: &Path, syncs: bool) -> io::Result<()> {
    let mut file = File::create(path)?;
    let written = file.write_all(&[1; 4096]);
    let synced = written.and_then(|()| if syncs { file.sync_data() } else { Ok(()) });
    synced.and(fs::remove_file(path))
}

impl Shared {
    /// Removes some packages that no judgement uses from the disk. Returns whether another call
    /// may remove more. Blocks.
    pub(super) fn evict_packages(&self) -> bool {
        let transfer = self.transfer.as_ref();
        transfer.is_some_and(|transfer| transfer.evict_unused()) || self.shelf.close_idle()
    }
}
