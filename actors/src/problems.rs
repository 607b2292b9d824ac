//! The shared library of problem packages, by id. It holds those in the configured directories and
//! the uploaded ones. A judgement keeps the package that it started with.
//!
//! **Invariants**: a broken package is reported with its file and the violated rule, and never
//! affects another package. Testcase data stays on disk, except for a bounded number of open files
//! and small answers.

mod inventory;
mod limits;
mod lookup;
mod sharing;
mod testcases;
mod uploads;
mod versions;
mod wanted;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use judging::ids::ProblemId;
use judging::packages::{self, Leniency, MeasuredLimits, PackageError, ProblemPackage, TimeLimit};
use parking_lot::RwLock;
use sandboxes::sandbox::in_full;

pub use self::inventory::{Entry, Inventory, Mark, VersionState};
pub use self::limits::RememberedLimits;
pub use self::testcases::{Answer, OpenTestcase, OpenTestcases};
use self::uploads::Uploads;
pub use self::uploads::{Staged, UploadError, Uploaded};
pub use self::versions::{Incoming, StoredPackages, Version};

/// A directory that looks like a package but cannot be loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenPackage {
    /// The directory.
    pub root: PathBuf,
    /// A stable code: `package_missing_answer`, ...
    pub code: &'static str,
    /// The file and the rule it breaks.
    pub message: String,
}

/// What a load found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadReport {
    /// The number of usable packages.
    pub loaded: usize,
    /// The packages that could not be loaded.
    pub broken: Vec<BrokenPackage>,
}

/// All problems, shared.
#[derive(Clone)]
pub struct ProblemLibrary {
    shared: Arc<Shared>,
}

struct Shared {
    packages: RwLock<Contents>,
    limits: RememberedLimits,
    testcases: OpenTestcases,
    imposed: OnceLock<Duration>,
    /// How many times slower than the jury's this machine is: given limits are multiplied by it.
    factor: OnceLock<f64>,
    uploads: OnceLock<Uploads>,
}

#[derive(Default)]
struct Contents {
    /// The active package of each problem.
    by_id: BTreeMap<ProblemId, Arc<ProblemPackage>>,
    /// Packages from the configured directories that an uploaded version overrides.
    covered: BTreeMap<ProblemId, Arc<ProblemPackage>>,
    /// The problems whose package was uploaded.
    uploaded: BTreeSet<ProblemId>,
    broken: Vec<BrokenPackage>,
}

impl ProblemLibrary {
    /// Loads every package below `directories`; a directory that is itself a package counts as one.
    /// Inferred time limits are remembered in `data_dir`. Blocks: reads and hashes all packages.
    #[must_use]
    pub fn load(directories: Vec<PathBuf>, data_dir: &Path) -> Self {
        Self::load_with(directories, Leniency::default(), data_dir)
    }

    /// Like [`ProblemLibrary::load`], but tolerates the deviations from the format that `leniency`
    /// allows.
    #[must_use]
    pub fn load_with(directories: Vec<PathBuf>, leniency: Leniency, data_dir: &Path) -> Self {
        let contents = read_all(&directories, &leniency);
        Self {
            shared: Arc::new(Shared {
                packages: RwLock::new(contents),
                limits: RememberedLimits::open(&data_dir.join("time-limits.json")),
                testcases: OpenTestcases::default(),
                imposed: OnceLock::new(),
                factor: OnceLock::new(),
                uploads: OnceLock::new(),
            }),
        }
    }

    /// Replaces the configured packages, for a test that writes them after it has started.
    #[cfg(test)]
    pub(crate) fn read_again(&self, directory: PathBuf) {
        *self.shared.packages.write() = read_all(&[directory], &Leniency::default());
    }

    /// What the last load found.
    #[must_use]
    pub fn report(&self) -> LoadReport {
        let contents = self.shared.packages.read();
        LoadReport {
            loaded: contents.by_id.len(),
            broken: contents.broken.clone(),
        }
    }

    /// The package of a problem.
    #[must_use]
    pub fn get(&self, id: &ProblemId) -> Option<Arc<ProblemPackage>> {
        self.shared.packages.read().by_id.get(id).cloned()
    }

    /// All packages, ordered by id.
    #[must_use]
    pub fn list(&self) -> Vec<Arc<ProblemPackage>> {
        self.shared
            .packages
            .read()
            .by_id
            .values()
            .cloned()
            .collect()
    }

    /// The CPU limit of a run, before a language's factor; `None` while it is still to be measured.
    #[must_use]
    pub fn time_limit(&self, package: &ProblemPackage) -> Option<Duration> {
        self.time_limits(package).map(|limits| limits.limit)
    }

    /// The CPU limits of runs by language, before their factors; `None` while they are still to be
    /// measured.
    #[must_use]
    pub fn time_limits(&self, package: &ProblemPackage) -> Option<MeasuredLimits> {
        if let Some(limit) = self.shared.imposed.get() {
            return Some(MeasuredLimits::all(*limit));
        }
        match package.time_limit {
            // Only given limits are scaled. Measured ones already reflect this machine's speed.
            TimeLimit::Given { limit, .. } => {
                let factor = self.shared.factor.get().copied().unwrap_or(1.0);
                Some(MeasuredLimits::all(limit.mul_f64(factor)))
            }
            TimeLimit::Infer(_) => self.shared.limits.get(package.hash),
        }
    }

    /// Overrides the time limit of all packages, for experiments. Only the first call has an
    /// effect.
    pub fn impose_time_limit(&self, limit: Duration) {
        self.shared.imposed.get_or_init(|| limit);
    }

    /// Multiplies the time limits that packages specify by a positive `factor`, for a machine that
    /// is slower or faster than the jury's. Only the first call has an effect.
    pub fn scale_time_limits(&self, factor: f64) {
        self.shared.factor.get_or_init(|| factor);
    }

    /// Adds a package from outside the configured directories, replacing one with the same id.
    pub fn insert(&self, package: Arc<ProblemPackage>) {
        let mut contents = self.shared.packages.write();
        contents.by_id.insert(package.id.clone(), package);
    }

    /// Removes a problem. Judgements under way keep its package.
    pub fn remove(&self, id: &ProblemId) {
        self.shared.packages.write().by_id.remove(id);
    }

    /// Whether the problem's package was uploaded instead of coming from a configured directory.
    #[must_use]
    pub fn is_uploaded(&self, id: &ProblemId) -> bool {
        self.shared.packages.read().uploaded.contains(id)
    }

    /// The largest submission size that any package allows, in bytes.
    #[must_use]
    pub fn max_submission_bytes(&self) -> u64 {
        let packages = self.shared.packages.read();
        let asked = packages.by_id.values();
        asked
            .filter_map(|package| package.max_submission_bytes())
            .max()
            .unwrap_or(0)
    }

    /// The time limits measured so far.
    #[must_use]
    pub fn limits(&self) -> &RememberedLimits {
        &self.shared.limits
    }

    /// Testcase files, opened on demand.
    #[must_use]
    pub fn testcases(&self) -> &OpenTestcases {
        &self.shared.testcases
    }
}

impl Contents {
    /// Makes an uploaded package the active one.
    fn set_uploaded(&mut self, package: &Arc<ProblemPackage>) {
        let id = package.id.clone();
        let before = self.by_id.insert(id.clone(), Arc::clone(package));
        if self.uploaded.insert(id.clone())
            && let Some(before) = before
        {
            self.covered.insert(id, before);
        }
    }

    /// Reverts to the package from the configured directories, if there is one.
    fn forget_uploaded(&mut self, id: &ProblemId) {
        if !self.uploaded.remove(id) {
            return;
        }
        self.by_id.remove(id);
        if let Some(covered) = self.covered.remove(id) {
            self.by_id.insert(id.clone(), covered);
        }
    }
}

fn read_all(directories: &[PathBuf], leniency: &Leniency) -> Contents {
    let mut contents = Contents::default();
    for root in directories
        .iter()
        .flat_map(|dir| package_roots(dir, &mut contents.broken))
        .collect::<BTreeSet<_>>()
    {
        match packages::load_with(&root, leniency) {
            Ok(package) => add(&mut contents, package),
            Err(error) => contents.broken.push(broken(&root, &error)),
        }
    }
    for package in &contents.broken {
        tracing::warn!(root = %package.root.display(), code = package.code, "{}", package.message);
    }
    contents
}

fn add(contents: &mut Contents, package: ProblemPackage) {
    if let Some(first) = contents.by_id.get(&package.id) {
        contents.broken.push(BrokenPackage {
            message: format!(
                "{} has the same id as {}, which was found first",
                package.root.display(),
                first.root.display()
            ),
            root: package.root,
            code: "package_duplicate_id",
        });
        return;
    }
    for warning in &package.warnings {
        tracing::debug!(problem = %package.id, "{warning}");
    }
    contents.by_id.insert(package.id.clone(), Arc::new(package));
}

/// Returns the package directories: `dir` itself, or its subdirectories that have metadata.
fn package_roots(dir: &Path, broken: &mut Vec<BrokenPackage>) -> Vec<PathBuf> {
    if packages::is_package(dir) {
        return vec![dir.to_owned()];
    }
    let entries = match std::fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) => {
            broken.push(BrokenPackage {
                root: dir.to_owned(),
                code: "package_directory_unreadable",
                message: format!("failed to list {}: {error}", dir.display()),
            });
            return Vec::new();
        }
    };
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    for path in &paths {
        if let Some((code, message)) = skip_reason(path) {
            let root = path.clone();
            broken.push(BrokenPackage {
                root,
                code,
                message,
            });
        }
    }
    paths.retain(|path| packages::is_package(path));
    paths
}

/// Returns an error code and message if `path` is skipped but was probably meant to be a package.
fn skip_reason(path: &Path) -> Option<(&'static str, String)> {
    let shown = path.display();
    if path.is_file() {
        let packed = packages::archives::is_archive(path);
        let message = format!("{shown} is not read: unpack it there, or upload it");
        return packed.then_some(("package_packed", message));
    }
    if packages::is_package(path) {
        return None;
    }
    let inside = || std::fs::read_dir(path).ok().into_iter().flatten().flatten();
    let misspelt = inside().find(|entry| {
        let name = entry.file_name().to_string_lossy().to_lowercase();
        ["problem.yaml", "problem.yml", "problem.yaml.txt"].contains(&&*name)
    });
    if let Some(entry) = misspelt {
        let message = format!(
            "{} is not read: it has to be called problem.yaml",
            entry.path().display()
        );
        return Some(("package_misnamed", message));
    }
    let deeper = inside().find(|entry| packages::is_package(&entry.path()))?;
    let message = format!(
        "{} is one directory too deep: add {shown} to the problem directories",
        deeper.path().display()
    );
    Some(("package_too_deep", message))
}

fn broken(root: &Path, error: &PackageError) -> BrokenPackage {
    BrokenPackage {
        root: root.to_owned(),
        code: error.code(),
        message: in_full(error),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn what_looks_like_a_package_and_is_none_is_told() {
        let dir = tempfile::tempdir().unwrap();
        let place = |path: &str, content: &[u8]| {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        };
        place("good/problem.yaml", b"name: Good\n");
        place("misnamed/Problem.YAML", b"name: Misnamed\n");
        place("outer/inner/problem.yaml", b"name: Inner\n");
        place("packed.zip", b"nothing\n");
        place("notes.txt", b"nothing\n");
        place("pictures/cat.png", b"nothing\n");

        let mut broken = Vec::new();
        let roots = package_roots(dir.path(), &mut broken);
        assert_eq!(roots, [dir.path().join("good")]);
        let messages: Vec<_> = broken
            .iter()
            .map(|broken| (broken.root.file_name().unwrap().to_str(), broken.code))
            .collect();
        let expected = [
            (Some("misnamed"), "package_misnamed"),
            (Some("outer"), "package_too_deep"),
            (Some("packed.zip"), "package_packed"),
        ];
        assert_eq!(messages, expected);
    }
}
