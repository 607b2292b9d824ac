//! One cached package and its metadata file.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, SystemTime};

use judging::ids::{ContentHash, ProblemId};
use judging::packages::MeasuredLimits;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::error::TransferError;

const DESCRIPTION: &str = "entry.json";
/// Minimum interval between updates of the last-use time on disk.
const TOUCH_EVERY: Duration = Duration::from_secs(60);
/// Maximum bytes of a problem's name, safely below file system limits.
const MAX_ID: usize = 200;

/// A package in the cache. The index holds one reference; every further one pins it.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) hash: ContentHash,
    pub(super) dir: PathBuf,
    pub(super) bytes: u64,
    measured: Option<MeasuredLimits>,
    /// Whether this process has verified the files against the hash.
    pub(super) checked: AtomicBool,
    pub(super) used: AtomicU64,
    pub(super) touched: Mutex<SystemTime>,
}

/// The content of `entry.json`.
#[derive(Serialize, Deserialize)]
struct Description {
    bytes: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    measured_limits: Option<MeasuredLimits>,
}

/// A problem package that stays on disk while this, or a clone of it, is held.
#[derive(Clone, Debug)]
pub struct PinnedPackage {
    entry: Arc<Entry>,
    path: PathBuf,
}

impl PinnedPackage {
    pub(super) fn new(entry: Arc<Entry>, path: PathBuf) -> Self {
        Self { entry, path }
    }

    /// Returns the package's directory, which is named after the problem.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Its content hash.
    #[must_use]
    pub fn hash(&self) -> ContentHash {
        self.entry.hash
    }

    /// Returns the time limits that the source gateway had measured at the time of the download, if
    /// the package leaves them to the judge.
    #[must_use]
    pub fn measured_limits(&self) -> Option<&MeasuredLimits> {
        self.entry.measured.as_ref()
    }
}

impl Entry {
    /// Creates the entry of a package that was fetched and verified.
    pub(super) fn fetched(
        hash: ContentHash,
        dir: PathBuf,
        bytes: u64,
        measured: Option<MeasuredLimits>,
    ) -> Self {
        Self {
            hash,
            dir,
            bytes,
            measured,
            checked: AtomicBool::new(true),
            used: AtomicU64::new(0),
            touched: Mutex::new(SystemTime::now()),
        }
    }

    /// Reads the entry in `dir` without verifying its files.
    pub(super) fn read(dir: &Path) -> io::Result<Self> {
        let hash = dir
            .file_name()
            .and_then(|name| name.to_str()?.parse().ok())
            .ok_or_else(|| io::Error::other("its name is not a hash"))?;
        let path = dir.join(DESCRIPTION);
        let description: Description = serde_json::from_slice(&fs::read(&path)?)?;
        Ok(Entry {
            hash,
            dir: dir.to_owned(),
            bytes: description.bytes,
            measured: description.measured_limits,
            checked: AtomicBool::new(false),
            used: AtomicU64::new(0),
            touched: Mutex::new(fs::metadata(&path)?.modified()?),
        })
    }

    /// Occasionally records the time of use on disk. It determines the eviction order after a
    /// restart.
    pub(super) fn touch(&self) {
        let now = SystemTime::now();
        let mut touched = self.touched.lock();
        if now
            .duration_since(*touched)
            .is_ok_and(|age| age < TOUCH_EVERY)
        {
            return;
        }
        *touched = now;
        let file = File::options()
            .append(true)
            .open(self.dir.join(DESCRIPTION));
        if let Err(error) = file.and_then(|file| file.set_modified(now)) {
            tracing::debug!(dir = %self.dir.display(), %error, "failed to record the last use of a package");
        }
    }
}

/// Writes `entry.json` for the new entry in `dir`.
pub(super) fn describe(
    dir: &Path,
    bytes: u64,
    measured: Option<MeasuredLimits>,
) -> Result<(), TransferError> {
    let description = Description {
        bytes,
        measured_limits: measured,
    };
    let path = dir.join(DESCRIPTION);
    let text = serde_json::to_vec(&description).map_err(io::Error::from);
    text.and_then(|text| fs::write(&path, text))
        .map_err(TransferError::disk("write", &path))
}

/// Checks that a problem's name is usable as a directory name.
pub(super) fn check_id(id: &ProblemId) -> Result<(), TransferError> {
    let name = id.as_str();
    let sound = (1..=MAX_ID).contains(&name.len())
        && !name.starts_with(['.', '-'])
        && !name.contains(['/', '\0']);
    if sound {
        Ok(())
    } else {
        Err(TransferError::ProblemId(id.clone()))
    }
}
