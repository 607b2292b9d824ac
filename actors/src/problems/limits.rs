//! Measured time limits, remembered on disk by [`ProblemPackage::timing_hash`]. A problem is
//! therefore measured again only when its tests or its accepted solutions change.
//!
//! The file can also have an entry under the hash of a whole package. That version keeps its limit,
//! and passes it on if it is the one in use.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;
use judging::packages::{MeasuredLimits, ProblemPackage};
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

    /// The limits of a package that states none.
    #[must_use]
    pub fn get(&self, package: &ProblemPackage) -> Option<MeasuredLimits> {
        self.find(package.hash, package.timing_hash()?)
    }

    /// The limits of a version with this [`ProblemPackage::timing_hash`].
    pub(super) fn find(&self, version: ContentHash, timing: ContentHash) -> Option<MeasuredLimits> {
        let known = self.known.lock();
        let own = known.get(&version.to_string());
        own.or_else(|| known.get(&timing.to_string())).cloned()
    }

    /// Lets the later versions of a package keep its limits, unless theirs are known. `offered` are
    /// those of another machine of the cluster. Blocks.
    pub fn adopt(&self, package: &ProblemPackage, offered: Option<&MeasuredLimits>) {
        let Some(timing) = package.timing_hash() else {
            return;
        };
        if self.known.lock().contains_key(&timing.to_string()) {
            return;
        }
        if let Some(limits) = self.find(package.hash, timing).or(offered.cloned())
            && let Err(error) = self.insert_and_save(package, limits)
        {
            tracing::warn!(problem = %package.id, %error, "failed to store a time limit");
        }
    }

    /// Stores limits in memory and on disk. This process uses them even if writing fails.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn insert_and_save(
        &self,
        package: &ProblemPackage,
        limits: MeasuredLimits,
    ) -> io::Result<()> {
        let Some(timing) = package.timing_hash() else {
            return Ok(());
        };
        self.known.lock().insert(timing.to_string(), limits);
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

    /// Loads a package in which `changed` replaces or adds a file.
    fn package_with(changed: (&str, &str)) -> ProblemPackage {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("sum");
        let files = [
            ("problem.yaml", "name: Sum\n"),
            ("data/secret/1.in", "1 2\n"),
            ("data/secret/1.ans", "3\n"),
            ("submissions/accepted/a.py", "print(3)\n"),
        ];
        for (name, text) in files.into_iter().chain([changed]) {
            let path = root.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        judging::packages::load(&root).unwrap()
    }

    fn seconds(limit: u64) -> MeasuredLimits {
        MeasuredLimits::for_all_languages(Duration::from_secs(limit))
    }

    #[test]
    fn limit_stays_until_the_tests_or_the_accepted_solutions_change() {
        let dir = tempfile::tempdir().unwrap();
        let limits = MeasuredLimitsCache::open(&dir.path().join("time-limits.json"));
        let first = package_with(("README.md", ""));
        limits.insert_and_save(&first, seconds(2)).unwrap();
        for (name, text, stays) in [
            ("problem.yaml", "name: Add\nlimits: {memory: 64}\n", true),
            ("problem_statement/problem.en.md", "Add.\n", true),
            ("submissions/wrong_answer/b.py", "print(4)\n", true),
            ("submissions/accepted/a.py", "print(1 + 2)\n", false),
            ("submissions/accepted/b.py", "print(3)\n", false),
            ("data/secret/1.in", "2 1\n", false),
            ("problem.yaml", "limits: {time_multiplier: 9}\n", false),
        ] {
            let found = limits.get(&package_with((name, text)));
            assert_eq!(found, stays.then(|| seconds(2)), "{name}: {text}");
        }
    }

    #[test]
    fn version_with_its_own_entry_keeps_it_and_passes_it_on_if_it_is_in_use() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("time-limits.json");
        let [older, in_use, edited] = ["a", "b", "c"].map(|it| package_with(("README.md", it)));
        let stored = BTreeMap::from([
            (older.hash.to_string(), seconds(1)),
            (in_use.hash.to_string(), seconds(2)),
        ]);
        checksummed::write(&path, &serde_json::to_vec(&stored).unwrap()).unwrap();
        MeasuredLimitsCache::open(&path).adopt(&in_use, Some(&seconds(3)));
        let limits = MeasuredLimitsCache::open(&path);
        limits.adopt(&older, None);
        let found = [&older, &in_use, &edited].map(|it| limits.get(it).unwrap());
        assert_eq!(found, [1, 2, 2].map(seconds));
    }

    #[test]
    fn measured_limits_survive_a_restart_unless_their_file_is_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("time-limits.json");
        let package = &package_with(("README.md", ""));
        let other = &package_with(("data/secret/1.in", "2 1\n"));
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
