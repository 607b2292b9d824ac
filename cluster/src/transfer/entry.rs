//! One cached package and its metadata file.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, SystemTime};

use judging::ids::{ContentHash, ProblemId};
use judging::packages::{self, AllowedDeviations, MeasuredLimits, PackageEntryKind};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::error::TransferError;
use super::unpack::FILE_COST;

const DESCRIPTION: &str = "entry.json";
/// Minimum interval between updates of the last-use time on disk.
const TOUCH_EVERY: Duration = Duration::from_secs(60);
/// Maximum bytes of a problem's name, safely below file system limits.
const MAX_ID: usize = 200;

/// A file that several entries can share through hard links: its inode number and its disk space.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Inode(u64, u64);

impl Inode {
    pub(super) fn of(metadata: &fs::Metadata) -> Self {
        Self(metadata.ino(), metadata.len().saturating_add(FILE_COST))
    }

    /// Lists the distinct files of the package in `root`. Blocks.
    pub(super) fn all_in(root: &Path) -> io::Result<Vec<Self>> {
        let mut all = Vec::new();
        for member in packages::list_package_entries(root, &AllowedDeviations::for_imported())
            .map_err(io::Error::other)?
        {
            if let PackageEntryKind::File { real, .. } = member.kind {
                all.push(Self::of(&fs::metadata(real)?));
            }
        }
        all.sort_unstable();
        all.dedup();
        Ok(all)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.1
    }
}

/// A package in the cache. The index holds one reference; every further one pins it.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) hash: ContentHash,
    pub(super) dir: PathBuf,
    /// Its disk space, including the files that it shares.
    bytes: u64,
    pub(super) inodes: Vec<Inode>,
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
    #[serde(default)]
    inodes: Vec<Inode>,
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

    /// Returns its size, including the files that it shares with other versions.
    pub(crate) fn bytes(&self) -> u64 {
        self.entry.bytes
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
        inodes: Vec<Inode>,
        measured: Option<MeasuredLimits>,
    ) -> Self {
        Self {
            hash,
            dir,
            bytes,
            inodes,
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
            inodes: description.inodes,
            measured: description.measured_limits,
            checked: AtomicBool::new(false),
            used: AtomicU64::new(0),
            touched: Mutex::new(fs::metadata(&path)?.modified()?),
        })
    }

    /// Writes `entry.json` into `dir`.
    pub(super) fn describe(&self, dir: &Path) -> Result<(), TransferError> {
        let description = Description {
            bytes: self.bytes,
            inodes: self.inodes.clone(),
            measured_limits: self.measured.clone(),
        };
        let path = dir.join(DESCRIPTION);
        let text = serde_json::to_vec(&description).map_err(io::Error::from);
        text.and_then(|text| fs::write(&path, text))
            .map_err(TransferError::disk("write", &path))
    }

    /// The disk space that is not in [`Entry::inodes`].
    pub(super) fn overhead(&self) -> u64 {
        let files = self.inodes.iter().map(Inode::bytes);
        files.fold(self.bytes, u64::saturating_sub)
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
