//! The shared library of problem packages, by id. It holds those in the configured directories and
//! the uploaded ones. A judgement keeps the package that it started with.
//!
//! **Invariants**: a broken package is reported with its file and the violated rule, and never
//! affects another package. Testcase data stays on disk, except for a bounded number of open files
//! and small answers.

mod directories;
mod following;
mod inventory;
mod limits;
mod lookup;
mod missing;
mod names;
mod scoring;
mod settling;
mod shared_files;
mod state;
mod testcases;
mod trials;
mod uploads;
mod versions;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::{
    self, AllowedDeviations, MeasuredLimits, PackageCache, PackageError, ProblemPackage, TimeLimit,
};
use lru::LruCache;
use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use sandboxes::sandbox::format_error_chain;
use store::records::Records;
use tokio::sync::watch;

pub use self::directories::OverriddenDirectory;
use self::directories::{Directory, DirectoryReader};
pub use self::following::{VersionRecord, VersionSummary};
pub(crate) use self::inventory::MAX_DELETIONS;
pub use self::inventory::{Entry, Inventory, VersionMark, VersionState};
pub use self::limits::MeasuredLimitsCache;
pub use self::missing::PackageUnavailable;
pub use self::scoring::{
    ScoringRuleWrites, ScoringRules, UnknownVersionPolicy, VersionScoringRules,
};
pub use self::shared_files::{SharedFiles, walk_tree};
pub use self::state::VersionKey;
pub use self::testcases::{AnswerContent, OpenTestcase, OpenTestcaseCache};
use self::trials::TrialRequests;
pub use self::trials::{TrialOutcome, TrialState};
use self::uploads::Uploads;
pub use self::uploads::{StagedPackage, UploadError};
pub use self::versions::{StagingDir, StoredPackages, fsync_tree};

/// The code for a problem of another system in a configured directory.
const FOREIGN: &str = "package_foreign";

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
    cache: PackageCache,
    limits: MeasuredLimitsCache,
    /// The full scores that follow from stored scoring schemes, by the hash of the scheme.
    derived_scores: Mutex<LruCache<ContentHash, Option<f64>>>,
    testcases: OpenTestcaseCache,
    imposed: OnceLock<Duration>,
    /// How many times slower than the jury's this machine is: given limits are multiplied by it.
    factor: OnceLock<f64>,
    uploads: OnceLock<Uploads>,
    /// Locked before `packages`.
    state: Mutex<state::State>,
    records: OnceLock<Records>,
    /// The last known holders of the ids that were reused.
    holders: Mutex<HashMap<ProblemId, judging::identities::NameHolder>>,
    /// The position in the store's journal that `state` has reached.
    followed: AtomicU64,
    changed: watch::Sender<()>,
    trial_requests: TrialRequests,
    /// Whether the files of all problems have been here once.
    was_complete: AtomicBool,
}

#[derive(Default)]
struct Contents {
    /// The active package of each problem.
    by_id: BTreeMap<ProblemId, Arc<ProblemPackage>>,
    /// Packages from the configured directories that an uploaded version overrides.
    covered: BTreeMap<ProblemId, Arc<ProblemPackage>>,
    /// The problems whose package was uploaded.
    uploaded: BTreeSet<ProblemId>,
    /// The versions in use that are not loaded. Their problems are not in `by_id`.
    awaited: BTreeMap<ProblemId, ContentHash>,
    /// The configured directories, whether or not they are in use.
    directories: BTreeMap<ProblemId, Directory>,
    /// Those that a running contest uses as they were before an upgrade.
    kept_for_contests: BTreeSet<ProblemId>,
    broken: Vec<BrokenPackage>,
    /// Built on first use, and reset by every change to `by_id` or `covered`.
    index: OnceLock<Index>,
    /// Counts those changes.
    revision: u64,
    /// The problems that have changed since they were last found to have a time limit.
    maybe_unmeasured: BTreeSet<ProblemId>,
}

/// What requests need to know about all packages.
struct Index {
    by_hash: HashMap<ContentHash, Arc<ProblemPackage>>,
    max_submission_bytes: u64,
}

impl ProblemLibrary {
    /// Loads every package below `directories`; a directory that is itself a package counts as one.
    /// Inferred time limits and loaded packages are remembered in `data_dir`. Blocks: reads and
    /// hashes the packages that have changed.
    #[must_use]
    pub fn load(directories: Vec<PathBuf>, data_dir: &Path) -> Self {
        Self::load_with(directories, AllowedDeviations::default(), data_dir)
    }

    /// Like [`ProblemLibrary::load`], but tolerates the deviations from the format that `leniency`
    /// allows.
    #[must_use]
    pub fn load_with(
        directories: Vec<PathBuf>,
        leniency: AllowedDeviations,
        data_dir: &Path,
    ) -> Self {
        let cache = PackageCache::new(data_dir.join("package-cache"));
        let reader = DirectoryReader::new(&cache, &leniency, data_dir);
        let contents = read_all(reader, &directories);
        Self {
            shared: Arc::new(Shared {
                holders: Mutex::default(),
                packages: RwLock::new(contents),
                cache,
                limits: MeasuredLimitsCache::open(&data_dir.join("time-limits.json")),
                derived_scores: Mutex::new(LruCache::sparse(scoring::MAX_DERIVED_SCORES)),
                testcases: OpenTestcaseCache::default(),
                imposed: OnceLock::new(),
                factor: OnceLock::new(),
                uploads: OnceLock::new(),
                state: Mutex::default(),
                records: OnceLock::new(),
                followed: AtomicU64::new(following::NEVER),
                changed: watch::Sender::default(),
                trial_requests: TrialRequests::default(),
                was_complete: AtomicBool::default(),
            }),
        }
    }

    /// Replaces the configured packages, for a test that writes them after it has started.
    #[cfg(feature = "system-tests")]
    #[cfg(test)]
    pub(crate) fn read_again(&self, directory: PathBuf) {
        let leniency = AllowedDeviations::default();
        let data_dir = directory.parent().unwrap_or(&directory).to_owned();
        let reader = DirectoryReader::new(&self.shared.cache, &leniency, &data_dir);
        let contents = read_all(reader, &[directory]);
        *self.shared.packages.write() = contents;
    }

    /// What the last load found.
    #[must_use]
    pub fn load_report(&self) -> LoadReport {
        let contents = self.contents();
        LoadReport {
            loaded: contents.by_id.len(),
            broken: contents.broken.clone(),
        }
    }

    /// The package of a problem, unless it is [unavailable](ProblemLibrary::active_package).
    #[must_use]
    pub fn get(&self, id: &ProblemId) -> Option<Arc<ProblemPackage>> {
        self.contents().by_id.get(id).cloned()
    }

    /// All packages, ordered by id.
    #[must_use]
    pub fn list(&self) -> Vec<Arc<ProblemPackage>> {
        self.contents().by_id.values().cloned().collect()
    }

    /// A number that changes whenever the result of [`ProblemLibrary::list`] does.
    #[must_use]
    pub fn list_revision(&self) -> u64 {
        self.contents().revision
    }

    /// The packages whose time limit is still to be measured, ordered by id.
    #[must_use]
    pub fn list_unmeasured(&self) -> Vec<Arc<ProblemPackage>> {
        self.refresh();
        let mut contents = self.shared.packages.write();
        let changed = contents.maybe_unmeasured.iter();
        let mut packages = Vec::from_iter(changed.filter_map(|id| contents.by_id.get(id).cloned()));
        // Output-only problems have no time limit.
        packages
            .retain(|package| !package.kind.submit_answer && self.time_limit(package).is_none());
        contents.maybe_unmeasured = packages.iter().map(|package| package.id.clone()).collect();
        packages
    }

    /// A digest of the packages in the configured directories, whether or not they are in use.
    #[must_use]
    pub fn directories_digest(&self) -> ContentHash {
        let contents = self.contents();
        let all = contents.directories.iter();
        let lines = all.map(|(id, directory)| format!("{id} {}\n", directory.hash));
        ContentHash::of(String::from_iter(lines).as_bytes())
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
            return Some(MeasuredLimits::for_all_languages(*limit));
        }
        match package.time_limit {
            // Only given limits are scaled. Measured ones already reflect this machine's speed.
            TimeLimit::Given { limit, .. } => {
                let factor = self.shared.factor.get().copied().unwrap_or(1.0);
                Some(MeasuredLimits::for_all_languages(limit.mul_f64(factor)))
            }
            TimeLimit::Infer(_) => self.shared.limits.get(package),
        }
    }

    /// Overrides the time limit of all packages, for experiments. Only the first call has an
    /// effect.
    pub fn override_time_limit(&self, limit: Duration) {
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
        contents.note_change(&package.id);
        contents.by_id.insert(package.id.clone(), package);
    }

    /// Removes a problem. Judgements under way keep its package.
    pub fn remove(&self, id: &ProblemId) {
        let mut contents = self.shared.packages.write();
        contents.note_change(id);
        contents.by_id.remove(id);
    }

    /// Whether the problem's package was uploaded instead of coming from a configured directory.
    #[must_use]
    pub fn is_uploaded(&self, id: &ProblemId) -> bool {
        self.contents().uploaded.contains(id)
    }

    /// The uploaded problems that no configured directory has.
    #[must_use]
    pub fn uploaded_without_directory(&self) -> Vec<ProblemId> {
        let contents = self.contents();
        let uploaded = contents.uploaded.iter();
        let alone = uploaded.filter(|id| !contents.covered.contains_key(*id));
        alone.cloned().collect()
    }

    /// Whether the problem exists and comes from a configured directory.
    #[must_use]
    pub fn is_served_from_configured_directory(&self, id: &ProblemId) -> bool {
        let contents = self.contents();
        !contents.uploaded.contains(id) && contents.by_id.contains_key(id)
    }

    /// The largest submission size that any package allows, in bytes.
    #[must_use]
    pub fn max_submission_bytes(&self) -> u64 {
        self.contents().index().max_submission_bytes
    }

    /// The time limits measured so far.
    #[must_use]
    pub fn measured_limits(&self) -> &MeasuredLimitsCache {
        &self.shared.limits
    }

    /// Testcase files, opened on demand.
    #[must_use]
    pub fn testcase_cache(&self) -> &OpenTestcaseCache {
        &self.shared.testcases
    }

    fn contents(&self) -> RwLockReadGuard<'_, Contents> {
        self.refresh();
        self.shared.packages.read()
    }
}

impl Contents {
    fn note_change(&mut self, id: &ProblemId) {
        self.index.take();
        self.revision += 1;
        self.maybe_unmeasured.insert(id.clone());
    }

    fn index(&self) -> &Index {
        self.index.get_or_init(|| {
            // Among packages with the same hash, the last one stays: the first active one.
            let earlier = self.directories.values().flat_map(|it| &it.earlier);
            let others = self.covered.values().chain(earlier);
            let all = self.by_id.values().chain(others).rev();
            let asked = self
                .by_id
                .values()
                .filter_map(|it| it.max_submission_bytes());
            Index {
                by_hash: all.map(|it| (it.hash, Arc::clone(it))).collect(),
                max_submission_bytes: asked.max().unwrap_or(0),
            }
        })
    }

    /// Makes an uploaded version the active one. `package` is `None` until it is loaded.
    fn set_uploaded(
        &mut self,
        id: &ProblemId,
        hash: ContentHash,
        package: Option<Arc<ProblemPackage>>,
    ) {
        self.forget_uploaded(id);
        self.note_change(id);
        self.uploaded.insert(id.clone());
        self.covered.extend(self.by_id.remove_entry(id));
        if let Some(package) = package {
            self.by_id.insert(id.clone(), package);
        } else {
            self.awaited.insert(id.clone(), hash);
        }
    }

    /// Reverts to the package from the configured directories, if there is one.
    fn forget_uploaded(&mut self, id: &ProblemId) {
        if !self.uploaded.remove(id) {
            return;
        }
        self.note_change(id);
        self.by_id.remove(id);
        self.awaited.remove(id);
        if let Some(covered) = self.covered.remove(id) {
            self.by_id.insert(id.clone(), covered);
        }
    }
}

fn read_all(mut reader: DirectoryReader<'_>, directories: &[PathBuf]) -> Contents {
    let mut contents = Contents::default();
    for root in directories
        .iter()
        .flat_map(|dir| package_roots(dir, &mut contents.broken))
        .collect::<BTreeSet<_>>()
    {
        let (directory, broken) = reader.read(&root);
        contents.broken.extend(broken);
        if let Some(directory) = directory {
            add(&mut contents, directory);
        }
    }
    reader.remove_unused_copies();
    for package in &contents.broken {
        tracing::warn!(root = %package.root.display(), code = package.code, "{}", package.message);
    }
    contents
}

fn add(contents: &mut Contents, directory: Directory) {
    let id = directory.id.clone();
    let first = contents.directories.get(&id);
    if let Some(first) = first.filter(|first| first.gated.is_some()) {
        // One that the gate has refused is listed already.
        let duplicate = directory.gated.is_some().then(|| BrokenPackage {
            message: format!(
                "{} has the same id as {}, which was found first",
                directory.root.display(),
                first.root.display()
            ),
            root: directory.root,
            code: "package_duplicate_id",
        });
        contents.broken.extend(duplicate);
        return;
    }
    for warning in directory.gated.iter().flat_map(|gated| &gated.warnings) {
        tracing::debug!(problem = %id, "{warning}");
    }
    contents.directories.insert(id.clone(), directory);
    contents.offer_directory(&id);
}

/// Returns the package directories: `dir` itself, or its subdirectories that have metadata.
fn package_roots(dir: &Path, broken: &mut Vec<BrokenPackage>) -> Vec<PathBuf> {
    // A stray settings file must not hide the packages beside it.
    let mut inside = std::fs::read_dir(dir).into_iter().flatten().flatten();
    if let Some(message) = foreign_advice(dir)
        && !inside.any(|it| packages::has_problem_config_file(&it.path()))
    {
        let root = dir.to_owned();
        let code = FOREIGN;
        broken.push(BrokenPackage {
            root,
            code,
            message,
        });
        return Vec::new();
    }
    if packages::has_problem_config_file(dir) {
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
    let (paths, skipped): (Vec<_>, Vec<_>) = paths
        .into_iter()
        .partition(|it| packages::has_problem_config_file(it) && formats::detect(it).is_none());
    for root in skipped {
        if let Some((code, message)) = skip_reason(&root) {
            broken.push(BrokenPackage {
                root,
                code,
                message,
            });
        }
    }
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
    if let Some(message) = foreign_advice(path) {
        return Some((FOREIGN, message));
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
    if packages::is_package(path) {
        // Serving it could publish a draft, or a problem that was withdrawn by removing the file.
        let message =
            format!("{shown} is not served without a problem.yaml: add one, or upload it");
        return Some(("package_misnamed", message));
    }
    let deeper = inside().find(|entry| packages::has_problem_config_file(&entry.path()))?;
    let message = format!(
        "{} is one directory too deep: add {shown} to the problem directories",
        deeper.path().display()
    );
    Some(("package_too_deep", message))
}

/// Explains what to do if `dir` has the format of another system.
fn foreign_advice(dir: &Path) -> Option<String> {
    let format = formats::detect(dir)?;
    let shown = dir.display();
    Some(format!(
        "{shown} is not read: it has the {format} format, so import it with `gavel problem upload`"
    ))
}

fn broken(root: &Path, error: &PackageError) -> BrokenPackage {
    BrokenPackage {
        root: root.to_owned(),
        code: error.code(),
        message: format_error_chain(error),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn misnamed_nested_and_packed_packages_are_reported() {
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
