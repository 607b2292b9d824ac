//! Reports this gateway's broken contest files, so that all gateways hide their problems.
//!
//! A report ends when its gateway starts without the fault or is removed. It also ends when that
//! gateway is absent and one that started later has a valid file of that name, as after a
//! deployment that gives gateways new names.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actors::contests::{BROKEN_FILES, BrokenFile, Registry};
use store::records::{RecordError, Records};

use super::{Members, ReadBarrier, roster};
use supervision::jobs::{Job, Next, PassError, Schedule};

const INTERVAL: Duration = Duration::from_millis(500);
/// The most files that a gateway reports.
const MAX_FILES: usize = 256;
/// The space for the names in a file, so that its report fits into a record.
const MAX_WORD_BYTES: usize = 48 << 10;

/// The dependencies of the job.
#[derive(Clone)]
pub struct BrokenFileReporter {
    /// The name of this gateway.
    pub name: String,
    /// Its contests.
    pub contests: Arc<Registry>,
    /// The records of the cluster.
    pub records: Records,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
    /// The read barrier of this gateway.
    pub barrier: Arc<ReadBarrier>,
}

/// Keeps the reports up to date.
#[derive(Clone)]
pub struct BrokenFilesJob {
    reporter: BrokenFileReporter,
    /// The reports of this gateway, by their keys.
    own: BTreeMap<String, BrokenFile>,
}

impl Job for BrokenFilesJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        if self.reporter.barrier.check_freshness().is_ok() {
            self.reporter.update(&self.own).await?;
        }
        Ok(Next::Interval)
    }
}

impl BrokenFileReporter {
    /// Returns the job. The files of a process do not change.
    #[must_use]
    pub fn into_job(self) -> BrokenFilesJob {
        let mut own = BTreeMap::new();
        for (file, number) in self.contests.files().broken.iter().zip(0..MAX_FILES) {
            own.insert(
                BROKEN_FILES.key([&self.name, &number]).text,
                self.report(file),
            );
        }
        BrokenFilesJob {
            reporter: self,
            own,
        }
    }

    fn report(&self, file: &BrokenFile) -> BrokenFile {
        let mut file = file.clone();
        let mut remaining = MAX_WORD_BYTES;
        file.path = file.path.to_string_lossy().into_owned().into();
        file.reason = format!("at gateway {}: {:.1000}", self.name, file.reason);
        file.words.retain(|word| {
            let left = remaining.checked_sub(serde_json::json!(word).to_string().len() + 1);
            remaining = left.unwrap_or(remaining);
            left.is_some()
        });
        file
    }

    async fn update(&self, own: &BTreeMap<String, BrokenFile>) -> Result<(), RecordError> {
        let stored = BTreeMap::from_iter(self.records.all_with_prefix(&BROKEN_FILES.all())?);
        for (key, file) in own {
            if stored.get(key) != Some(file) {
                self.records
                    .set(&BROKEN_FILES.key_from_stored(key), file)
                    .await?;
            }
        }
        for (key, file) in &stored {
            let gateway = key.split('/').nth(1).unwrap_or_default();
            if !own.contains_key(key) && self.has_ended(gateway, file)? {
                self.records
                    .delete(&BROKEN_FILES.key_from_stored(key))
                    .await?;
            }
        }
        Ok(())
    }

    fn has_ended(&self, gateway: &str, file: &BrokenFile) -> Result<bool, RecordError> {
        if gateway == self.name {
            return Ok(true);
        }
        if !self.members.is_discovery_complete() || self.members.is_gateway_live(gateway) {
            return Ok(false);
        }
        let files = self.contests.files();
        let is_corrected =
            files.read_at > file.since && files.paths.values().any(|path| *path == file.path);
        let known = roster::known_gateways(&self.records)?;
        Ok(is_corrected || known.iter().all(|known_gateway| known_gateway.0 != gateway))
    }
}
