//! Lists the files of a plain folder and pairs inputs with answers.

use std::collections::BTreeMap;
use std::path::Path;

use super::names::{self, Role};
use crate::packages::error::PackageError;
use crate::packages::programs::is_source;
use crate::packages::tree::{Dir, Entry, File, Tree};
use crate::sorting::natural_key;

/// The maximum number of files, which is also that of an archive.
const MAX_FILES: usize = 50_000;
/// The directories that are copied into the package, where they have their usual meaning.
pub const KEPT: [&str; 4] = [
    "attachments",
    "input_validators",
    "statement",
    "submissions",
];
/// The files that mark a Kattis package.
const PACKAGES: [&str; 2] = ["problem.yaml", "domjudge-problem.ini"];
/// The settings of Polygon, CMS, TPS, DMOJ and Hydro, and misspellings of `problem.yaml`.
const SETTINGS: [&str; 8] = [
    "problem.xml",
    "task.yaml",
    "task.yaml.orig",
    "problem.json",
    "init.yml",
    "config.yaml",
    "problem.yml",
    "problem.yaml.txt",
];
/// The usual names of programs that judge an output.
const CHECKERS: [&str; 5] = ["check", "checker", "chk", "interactor", "spj"];

/// One testcase.
pub(super) struct Pair<'a> {
    pub(super) key: String,
    pub(super) input: &'a File,
    pub(super) answer: &'a File,
}

/// The files of a folder in sorted order, by their paths below its wrapping directories.
pub(super) struct Folder {
    files: Vec<(String, File)>,
}

impl Folder {
    pub(super) fn scan(tree: &Tree) -> Result<Self, PackageError> {
        let mut folder = Self { files: Vec::new() };
        folder.add(tree, &tree.top(), "")?;
        Ok(folder)
    }

    fn add(&mut self, tree: &Tree, dir: &Dir, above: &str) -> Result<(), PackageError> {
        let mut entries = tree.list(dir)?;
        entries.retain(|entry| !["__MACOSX", "Thumbs.db", "desktop.ini"].contains(&entry.name()));
        if let ("", [Entry::Dir(name, only)]) = (above, &entries[..])
            && names::role_of(name).is_none()
            && !KEPT.contains(&name.as_str())
        {
            return self.add(tree, only, above);
        }
        for entry in entries {
            match entry {
                Entry::Dir(name, dir) => self.add(tree, &dir, &format!("{above}{name}/"))?,
                Entry::File(name, file) => self.files.push((format!("{above}{name}"), file)),
            }
            if self.files.len() > MAX_FILES {
                return Err(tree.too_many(Path::new(""), "files", MAX_FILES as u64));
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
        self.others().filter_map(|(path, file)| {
            let (role, key) = names::classify(path)?;
            Some((role, key, file))
        })
    }

    /// Returns the testcases in natural order.
    pub(super) fn pairs(&self, tree: &Tree) -> Result<Vec<Pair<'_>>, PackageError> {
        self.check_nothing_is_lost(tree)?;
        let mut by_key: BTreeMap<String, [Option<&File>; 2]> = BTreeMap::new();
        for (role, key, file) in self.test_data() {
            if let Some(other) = by_key.entry(key).or_default()[role as usize].replace(file) {
                let other = tree.shown(&other.path);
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
                        path: tree.shown(&file.path),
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

    /// Refuses a folder whose testcases alone would be judged differently from the whole.
    fn check_nothing_is_lost(&self, tree: &Tree) -> Result<(), PackageError> {
        if let Some(skipped) = tree.first_warning() {
            let reason = skipped.message.trim_end_matches("; it is ignored");
            return Err(PackageError::Rule {
                rule: reason.to_owned(),
                path: skipped.path,
            });
        }
        for (path, file) in self.others() {
            let name = base_name(path).to_ascii_lowercase();
            let stem = name.split('.').next().unwrap_or_default();
            let is_checker = is_source(&name) && CHECKERS.contains(&stem);
            let what = if is_checker || path.starts_with("output_validator") {
                "is a checker"
            } else if PACKAGES.iter().chain(&SETTINGS).any(|known| *known == name) {
                "holds a problem's settings"
            } else {
                continue;
            };
            let rule = format!(
                "{what}, which a plain folder of testcases cannot have; make a package with \
                 problem.yaml, or remove the file"
            );
            return Err(broken(tree, &file.path, &rule));
        }
        Ok(())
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
        .is_some_and(|(top, _)| KEPT.contains(&top))
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn broken(tree: &Tree, path: &Path, rule: &str) -> PackageError {
    PackageError::Rule {
        path: tree.shown(path),
        rule: rule.to_owned(),
    }
}
