//! Lists the files of a plain folder, and finds those that it does not use.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::domjudge::{self, FlatProblem};
use super::names;
use super::pairing::{NamedFile, Pair, Pairing};
use super::stems::{ambiguous_extension, base_name};
use crate::packages::error::PackageError;
use crate::packages::ini::INI_FILE;
use crate::packages::leftovers::names::{KnownNames, OF_ALL_FORMATS};
use crate::packages::leftovers::{self, has};
use crate::packages::report::{Absent, ImportOrigin, Resemblance};
use crate::packages::tree::{Dir, Entry, File, PackageTree};
use crate::sorting::natural_key;

/// The maximum number of files, which is also that of an archive.
const MAX_FILES: usize = 50_000;
/// The directories that are copied into the package, where they have their usual meaning.
pub const COPIED_DIRECTORIES: [&str; 4] = [
    "attachments",
    "input_validators",
    "statement",
    "submissions",
];
/// [`COPIED_DIRECTORIES`], to recognise their near misses.
const COPIED_NAMES: &KnownNames = &[(
    Resemblance::Part,
    "attachments/ input_validators/ statement/ submissions/",
)];
/// The files that mark a Kattis package.
const PACKAGES: [&str; 2] = ["problem.yaml", INI_FILE];

/// The files of a folder in sorted order, by their paths below its wrapping directories.
pub(super) struct Folder {
    files: Vec<NamedFile>,
    /// The settings file, if it is a flat DOMjudge problem.
    pub(super) ini: Option<File>,
    /// The path of the wrapping directories.
    top: PathBuf,
}

impl Folder {
    pub(super) fn scan(tree: &PackageTree) -> Result<Self, PackageError> {
        let mut folder = Self {
            files: Vec::new(),
            ini: None,
            top: PathBuf::new(),
        };
        folder.add(tree, &tree.root_dir(), "")?;
        let mut files = folder.files.iter().map(|(_, file)| file);
        folder.ini = files.find(|file| file.path == Path::new(INI_FILE)).cloned();
        Ok(folder)
    }

    fn add(&mut self, tree: &PackageTree, dir: &Dir, above: &str) -> Result<(), PackageError> {
        let mut entries = tree.list(dir)?;
        entries.retain(|entry| !["__MACOSX", "Thumbs.db", "desktop.ini"].contains(&entry.name()));
        if let ("", [Entry::Dir(name, only)]) = (above, &entries[..])
            && names::role_of(name).is_none()
            && !COPIED_DIRECTORIES.contains(&name.as_str())
        {
            self.top.clone_from(&only.path);
            return self.add(tree, only, above);
        }
        for entry in entries {
            match entry {
                Entry::Dir(name, dir) => self.add(tree, &dir, &format!("{above}{name}/"))?,
                Entry::File(name, file) => self.files.push((format!("{above}{name}"), file)),
            }
            if self.files.len() > MAX_FILES {
                return Err(tree.limit_error(Path::new(""), "files", MAX_FILES as u64));
            }
        }
        Ok(())
    }

    /// Whether there is test data and no package.
    pub(super) fn is_plain(&self) -> bool {
        let is_marker = |(path, file): &NamedFile| {
            PACKAGES.contains(&base_name(path)) && file.path != Path::new(INI_FILE)
        };
        !self.files.iter().any(is_marker) && self.pairing().has_test_data()
    }

    /// The files that are copied unchanged.
    pub(super) fn kept(&self) -> impl Iterator<Item = &NamedFile> {
        self.files.iter().filter(|(path, _)| self.is_kept(path))
    }

    pub(super) fn others(&self) -> impl Iterator<Item = &NamedFile> {
        self.files.iter().filter(|(path, _)| !self.is_kept(path))
    }

    fn is_kept(&self, path: &str) -> bool {
        let (top, below) = path.split_once('/').unwrap_or((path, ""));
        let is_copied_directory = !below.is_empty() && COPIED_DIRECTORIES.contains(&top);
        is_copied_directory || self.ini.is_some() && has(domjudge::COPIED, top)
    }

    fn pairing(&self) -> Pairing<'_> {
        Pairing::of(self.others().collect())
    }

    /// Returns the testcases in natural order.
    pub(super) fn pairs(&self, tree: &PackageTree) -> Result<Vec<Pair<'_>>, PackageError> {
        if let Some(skipped) = tree.first_warning() {
            let reason = skipped.message.trim_end_matches("; it is ignored");
            return Err(PackageError::Rule {
                rule: reason.to_owned(),
                path: skipped.path,
            });
        }
        let mut pairs = self.pairing().into_pairs(tree)?;
        if pairs.is_empty() {
            let rule = "contains no testcase, such as 1.in with 1.out";
            return Err(broken(tree, Path::new(""), rule));
        }
        strip_common_directory(&mut pairs);
        pairs.sort_by_cached_key(|pair| natural_key(&pair.key));
        Ok(pairs)
    }

    /// Finds the files that are neither kept nor in `pairs`, and the directories that are joined.
    pub(super) fn origin(
        &self,
        tree: &PackageTree,
        linked: &[PathBuf],
        pairs: &[Pair<'_>],
        flat: Option<&FlatProblem<'_>>,
    ) -> Result<ImportOrigin, PackageError> {
        let tests = pairs.iter().flat_map(|pair| [pair.input, pair.answer]);
        let test_extensions: HashSet<_> = tests
            .clone()
            .filter_map(|file| ambiguous_extension(&file.path.to_string_lossy()))
            .collect();
        let checker = flat.map(FlatProblem::checker_files).unwrap_or_default();
        let files = tests
            .chain(self.kept().map(|(_, file)| file))
            .chain(checker.iter().map(|(_, file)| file))
            .chain(&self.ini);
        let used: HashSet<_> = files.map(|file| file.real.as_path()).collect();
        let root = tree.root().join(&self.top);
        let known = [OF_ALL_FORMATS, COPIED_NAMES].concat();
        let mut unused = Vec::new();
        for mut file in leftovers::find_unused_files(tree.root(), linked, |it| used.contains(it))? {
            if let Ok(path) = Path::new(&file.path).strip_prefix(&self.top) {
                file.path = path.to_string_lossy().into_owned();
            }
            let role = match ambiguous_extension(&file.path) {
                Some(extension) if test_extensions.contains(&extension) => Some(Resemblance::Tests),
                _ if flat.is_some() => file.likely_role(),
                _ => file.resemblance_in_plain_folder(),
            };
            unused.push(file.to_report_entry_among(role, &known, &root));
        }
        let nested = pairs.iter().filter_map(|pair| pair.key.split_once('/'));
        let nested = nested.filter(|(dir, _)| !names::is_sample(dir));
        let joined: BTreeSet<_> = nested.clone().map(|(dir, _)| dir.to_owned()).collect();
        // A directory with only `input.txt` and `output.txt` is one test.
        let problems = nested.filter(|(dir, rest)| !rest.is_empty() && !names::is_group(dir));
        let problems: BTreeSet<_> = problems.map(|(dir, _)| dir).collect();
        let warnings = flat.map(|flat| &flat.warnings[..]).unwrap_or_default();
        let mut origin = ImportOrigin::new("plain", unused, warnings);
        origin.absent = flat.map(FlatProblem::absent).unwrap_or_default();
        for file in pairs.iter().flat_map(|pair| [pair.input, pair.answer]) {
            let path = file.path.strip_prefix(&self.top).unwrap_or(&file.path);
            let read = || std::fs::read(&file.real);
            let pointer = Absent::if_lfs_pointer(&path.to_string_lossy(), file.bytes, read);
            origin.absent.extend(pointer);
        }
        origin.may_be_several = problems.len() > 1;
        if joined.len() > 1 {
            origin.joined.extend(joined);
        }
        Ok(origin)
    }
}

/// Removes the directories that all testcases are in, such as `tests/`.
fn strip_common_directory(pairs: &mut [Pair<'_>]) {
    while let Some(first) = pairs.first()
        && let Some(end) = first.key.find('/')
        && pairs
            .iter()
            .all(|it| it.key.starts_with(&first.key[..=end]))
    {
        for pair in pairs.iter_mut() {
            pair.key.drain(..=end);
        }
    }
}

fn broken(tree: &PackageTree, path: &Path, rule: &str) -> PackageError {
    PackageError::Rule {
        path: tree.display_path(path),
        rule: rule.to_owned(),
    }
}
