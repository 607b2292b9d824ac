//! Lists the files of a plain folder and pairs inputs with answers.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::names::{self, Role};
use crate::packages::error::PackageError;
use crate::packages::leftovers;
use crate::packages::leftovers::names::{KnownNames, OF_ALL_FORMATS};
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
const PACKAGES: [&str; 2] = ["problem.yaml", "domjudge-problem.ini"];

/// One testcase.
pub(super) struct Pair<'a> {
    pub(super) key: String,
    pub(super) input: &'a File,
    pub(super) answer: &'a File,
}

/// The files of a folder in sorted order, by their paths below its wrapping directories.
pub(super) struct Folder {
    files: Vec<(String, File)>,
    /// The path of the wrapping directories.
    top: PathBuf,
}

impl Folder {
    pub(super) fn scan(tree: &PackageTree) -> Result<Self, PackageError> {
        let mut folder = Self {
            files: Vec::new(),
            top: PathBuf::new(),
        };
        folder.add(tree, &tree.root_dir(), "")?;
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
        let is_marker = |(path, _): &(String, File)| PACKAGES.contains(&base_name(path));
        self.test_data().next().is_some() && !self.files.iter().any(is_marker)
    }

    /// The files that are copied unchanged.
    pub(super) fn kept(&self) -> impl Iterator<Item = &(String, File)> {
        self.files.iter().filter(|(path, _)| is_kept(path))
    }

    fn others(&self) -> impl Iterator<Item = &(String, File)> {
        self.files.iter().filter(|(path, _)| !is_kept(path))
    }

    fn test_data(&self) -> impl Iterator<Item = (Role, String, &File)> {
        let paths: HashSet<_> = self.others().map(|(path, _)| path.as_str()).collect();
        self.others().filter_map(move |(path, file)| {
            // PCMS and Polygon have `01` with `01.a`.
            let (role, key) = match path.strip_suffix(".a") {
                Some(input) if paths.contains(input) => (Role::Answer, input.to_owned()),
                _ if paths.contains(format!("{path}.a").as_str()) => (Role::Input, path.clone()),
                _ => names::classify(path)?,
            };
            Some((role, key, file))
        })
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
        let mut by_key: BTreeMap<String, [Option<&File>; 2]> = BTreeMap::new();
        for (role, key, file) in self.test_data() {
            if let Some(other) = by_key.entry(key).or_default()[role as usize].replace(file) {
                let other = tree.display_path(&other.path);
                let rule = format!("has the same role as {}; remove one", other.display());
                return Err(broken(tree, &file.path, &rule));
            }
        }
        let mut pairs = Vec::new();
        for (key, files) in by_key {
            match files {
                [Some(input), Some(answer)] => pairs.push(Pair { key, input, answer }),
                // A compiler's output.
                [None, Some(file)] if file.executable && file.path.ends_with("a.out") => {}
                [Some(file), None] | [None, Some(file)] => {
                    return Err(PackageError::Unpaired {
                        path: tree.display_path(&file.path),
                        is_input: files[0].is_some(),
                    });
                }
                [None, None] => {}
            }
        }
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
    ) -> Result<ImportOrigin, PackageError> {
        let tests = pairs.iter().flat_map(|pair| [pair.input, pair.answer]);
        let files = tests.chain(self.kept().map(|(_, file)| file));
        let used: HashSet<_> = files.map(|file| file.real.as_path()).collect();
        let root = tree.root().join(&self.top);
        let known = [OF_ALL_FORMATS, COPIED_NAMES].concat();
        let mut unused = Vec::new();
        for mut file in leftovers::find_unused_files(tree.root(), linked, |it| used.contains(it))? {
            if let Ok(path) = Path::new(&file.path).strip_prefix(&self.top) {
                file.path = path.to_string_lossy().into_owned();
            }
            let role = file.resemblance_in_plain_folder();
            unused.push(file.to_report_entry_among(role, &known, &root));
        }
        let nested = pairs.iter().filter_map(|pair| pair.key.split_once('/'));
        let nested = nested.filter(|(dir, _)| !names::is_sample(dir));
        let joined: BTreeSet<_> = nested.clone().map(|(dir, _)| dir.to_owned()).collect();
        // A directory with only `input.txt` and `output.txt` is one test.
        let problems = nested.filter(|(dir, rest)| !rest.is_empty() && !names::is_group(dir));
        let problems: BTreeSet<_> = problems.map(|(dir, _)| dir).collect();
        let mut origin = ImportOrigin::new("plain", unused, &[]);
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

fn is_kept(path: &str) -> bool {
    path.split_once('/')
        .is_some_and(|(top, _)| COPIED_DIRECTORIES.contains(&top))
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn broken(tree: &PackageTree, path: &Path, rule: &str) -> PackageError {
    PackageError::Rule {
        path: tree.display_path(path),
        rule: rule.to_owned(),
    }
}
