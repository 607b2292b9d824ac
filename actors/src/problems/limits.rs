//! Inferred time limits, remembered on disk by package hash, so that a changed package is measured
//! again and an unchanged one never twice.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;
use judging::packages::MeasuredLimits;
use parking_lot::Mutex;

use crate::checksummed;

/// The limits measured so far.
#[derive(Debug)]
pub struct MeasuredLimitsCache {
    path: PathBuf,
    known: Mutex<BTreeMap<String, MeasuredLimits>>,
    /// Held while the file is written, so that readers of `known` do not wait for the disk.
    writing: Mutex<()>,
}

impl MeasuredLimitsCache {
    /// Reads `path`. A missing or damaged file counts as empty, because all limits can be measured
    /// again.
    #[must_use]
    pub fn open(path: &Path) -> Self {
        let known = match fs::read(path) {
            Ok(_) if checksummed::describe_damage(path).is_some() => {
                tracing::warn!(path = %path.display(), "damaged: measuring time limits again");
                BTreeMap::new()
            }
            Ok(text) => serde_json::from_slice(&text).unwrap_or_else(|error| {
                tracing::warn!(path = %path.display(), %error, "measuring time limits again");
                BTreeMap::new()
            }),
            Err(_) => BTreeMap::new(),
        };
        Self {
            path: path.to_owned(),
            known: Mutex::new(known),
            writing: Mutex::default(),
        }
    }

    /// The limits of the package with this hash.
    #[must_use]
    pub fn get(&self, package: ContentHash) -> Option<MeasuredLimits> {
        self.known.lock().get(&package.to_string()).cloned()
    }

    /// Adopts limits that another machine of the cluster measured, unless limits are already known.
    pub fn insert_if_absent(&self, package: ContentHash, limits: MeasuredLimits) {
        let mut known = self.known.lock();
        known.entry(package.to_string()).or_insert(limits);
    }

    /// Stores limits in memory and on disk. This process uses them even if writing fails.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn insert_and_save(&self, package: ContentHash, limits: MeasuredLimits) -> io::Result<()> {
        self.known.lock().insert(package.to_string(), limits);
        let _writing = self.writing.lock();
        let text = serde_json::to_vec_pretty(&*self.known.lock())?;
        if let Some(dir) = self.path.parent() {
            fs::create_dir_all(dir)?;
        }
        checksummed::write(&self.path, &text)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn measured_limits_survive_a_restart_unless_their_file_is_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("time-limits.json");
        let package = ContentHash::of(b"a");
        let other = ContentHash::of(b"b");
        let limits = MeasuredLimitsCache::open(&path);
        assert_eq!(limits.get(package), None);
        let measured = MeasuredLimits {
            limit: Duration::from_secs(1),
            longer: BTreeMap::from([("python3".to_owned(), Duration::from_secs(7))]),
        };
        limits.insert_and_save(package, measured.clone()).unwrap();
        let again = MeasuredLimitsCache::open(&path);
        let found = again.get(package).unwrap();
        assert_eq!(found, measured);
        assert_eq!(
            ["python3", "cpp"].map(|language| found.for_language(language).as_secs()),
            [7, 1]
        );
        assert_eq!(again.get(other), None);
        let changed = fs::read_to_string(&path).unwrap().replace(": 7", ": 6");
        fs::write(&path, changed).unwrap();
        assert_eq!(MeasuredLimitsCache::open(&path).get(package), None);
        fs::write(&path, "{").unwrap();
        assert_eq!(MeasuredLimitsCache::open(&path).get(package), None);
    }
}
