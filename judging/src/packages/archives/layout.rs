//! Finds the problems in an archive by the names of its entries, and decides what is unpacked.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::ArchiveError;
use super::foreign::{FOREIGN_SETTINGS_FILES, is_safe_to_omit, problem_id_from_base_name};
use crate::packages::hash::DOT_TIMELIMIT;
use crate::packages::plain::is_input;

/// The files that mark a Kattis package.
const PACKAGES: [&str; 2] = ["problem.yaml", "domjudge-problem.ini"];

/// Where the problems of an unpacked archive were.
#[derive(Debug)]
pub struct Layout {
    /// The directory that was unpacked. It is empty for the whole archive.
    top: PathBuf,
    /// The directories that have the settings file of a problem.
    problems: BTreeSet<PathBuf>,
    /// The files that are named like inputs.
    inputs: Vec<PathBuf>,
}

impl Layout {
    pub(super) fn new(names: &[String], top: Option<&str>) -> Self {
        let is_settings = |file| PACKAGES.contains(&file) || FOREIGN_SETTINGS_FILES.contains(&file);
        let marked = names
            .iter()
            .filter(|name| is_settings(split(name).1) && !is_absent(name));
        let dirs = marked.filter_map(|name| inside(split(name).0, None));
        let inputs = names
            .iter()
            .filter(|it| is_input(it) && !it.ends_with('/') && !is_absent(it));
        Self {
            inputs: inputs
                .filter_map(|it| inside(it, None))
                .map(PathBuf::from)
                .collect(),
            top: top.unwrap_or_default().into(),
            problems: dirs.map(PathBuf::from).collect(),
        }
    }

    /// Returns the id that the unpacked directory suggests, unless that is the whole archive.
    #[must_use]
    pub fn suggested_problem_id(&self) -> Option<&str> {
        self.top
            .file_name()?
            .to_str()
            .map(problem_id_from_base_name)
    }

    /// Returns a warning if the archive has problems outside the directories `imported`, which are
    /// relative to the unpacked directory.
    pub fn skipped_problems_warning<'a>(
        &self,
        imported: impl IntoIterator<Item = &'a Path>,
    ) -> Option<String> {
        let imported: HashSet<_> = imported.into_iter().map(|it| self.top.join(it)).collect();
        let is_imported = |dir: &Path| dir.ancestors().any(|it| imported.contains(it));
        let mut others = self.problems.iter().filter(|dir| !is_imported(dir));
        let Some(first) = others.next().map(|it| it.display()) else {
            let input = self.inputs.iter().find(|it| !is_imported(it))?.display();
            return Some(format!(
                "tests outside the imported problems, such as {input}, were not imported"
            ));
        };
        Some(match others.count() {
            0 => format!("the problem in {first} was not imported; upload it separately"),
            more => format!(
                "the problem in {first} and {more} more were not imported; upload them separately"
            ),
        })
    }
}

/// Returns the directory to unpack, or `None` for the whole archive. Several problems are allowed
/// only in the formats of other systems.
pub(super) fn place(names: &[String]) -> Result<Option<String>, ArchiveError> {
    let present = names.iter().filter(|name| !is_absent(name));
    let present = Vec::from_iter(present.map(|name| name.strip_prefix("./").unwrap_or(name)));
    if present.iter().any(|name| name.starts_with("data/")) {
        return Ok(top(names));
    }
    let with_data = parents_of(&present, "/data/");
    let packages = highest(&present, &PACKAGES);
    let others = highest(&present, &FOREIGN_SETTINGS_FILES);
    let is_hydro = !parents_of(&present, "/testdata/").is_empty();
    let has_kattis = packages.iter().any(|dir| with_data.contains(dir));
    match (&packages[..], &others[..]) {
        // Detection finds these problems in the unpacked directory.
        (_, [_, ..]) if !has_kattis => Ok(top(names)),
        ([], _) => Ok(top(names)),
        ([only], _) => Ok((!only.is_empty()).then(|| (*only).to_owned())),
        _ if is_hydro && !has_kattis => Ok(top(names)),
        ([_, second, ..], _) => Err(ArchiveError::Entry {
            entry: (*second).to_owned(),
            rule: "is a second package; an archive must contain only one",
        }),
    }
}

/// Returns the sorted directories that have one of `files`, on the highest level that has any.
fn highest<'a>(names: &[&'a str], files: &[&str]) -> Vec<&'a str> {
    let marked = names
        .iter()
        .map(|name| split(name))
        .filter(|(_, file)| files.contains(file));
    let depth = |dir: &str| dir.split('/').filter(|part| !part.is_empty()).count();
    let dirs: BTreeSet<&str> = marked.map(|(dir, _)| dir).collect();
    let least = dirs.iter().map(|dir| depth(dir)).min();
    dirs.into_iter()
        .filter(|dir| Some(depth(dir)) == least)
        .collect()
}

/// Returns the paths that precede `part` in any name.
fn parents_of<'a>(names: &[&'a str], part: &str) -> HashSet<&'a str> {
    let mut parents = HashSet::new();
    for name in names {
        parents.extend(name.match_indices(part).map(|(at, _)| &name[..at]));
    }
    parents
}

fn split(name: &str) -> (&str, &str) {
    name.rsplit_once('/').unwrap_or(("", name))
}

/// The directories that hold problems of other systems.
pub(super) struct Foreign(HashSet<String>);

impl Foreign {
    pub(super) fn among<'a>(names: impl Iterator<Item = &'a String> + Clone) -> Self {
        let with = |files: &[&str]| -> HashSet<String> {
            let marked = names
                .clone()
                .map(|it| split(it))
                .filter(|it| files.contains(&it.1));
            marked.map(|(dir, _)| dir.to_owned()).collect()
        };
        Self(&with(&FOREIGN_SETTINGS_FILES) - &with(&PACKAGES))
    }

    /// Returns whether an entry is unpacked. Polygon keeps statements in hidden directories.
    pub(super) fn keeps(&self, name: &str) -> bool {
        let is_statement = |path: &str| {
            let mut dirs = ["statements/.pdf/", "statements/.html/"].iter();
            let below = dirs.find_map(|dir| path.strip_prefix(dir));
            let above = &name[..name.len() - path.len()];
            below.is_some_and(|below| !is_absent(below)) && !is_absent(above)
        };
        // The report of an import names such an input.
        let (dir, file) = split(name);
        let is_lost_input = file.starts_with('-') && is_input(file) && !is_absent(dir);
        !is_absent(name) || is_lost_input || self.path_in_problem(name).is_some_and(is_statement)
    }

    /// Returns whether a link that leads out of the archive is left out instead of refused.
    pub(super) fn can_omit(&self, name: &str) -> bool {
        self.path_in_problem(name).is_some_and(is_safe_to_omit)
    }

    fn path_in_problem<'n>(&self, name: &'n str) -> Option<&'n str> {
        let splits = name
            .match_indices('/')
            .map(|(at, _)| (&name[..at], &name[at + 1..]));
        let mut splits = [("", name)].into_iter().chain(splits);
        splits
            .find(|(dir, _)| self.0.contains(*dir))
            .map(|(_, path)| path)
    }
}

/// Returns the single directory that contains everything, unless `problem.yaml` is next to it.
fn top(names: &[String]) -> Option<String> {
    let mut tops = names
        .iter()
        .map(|name| name.strip_prefix("./").unwrap_or(name))
        .filter(|name| !is_absent(name))
        .map(|name| name.split_once('/').map(|(top, _)| top));
    let first = tops.next()??;
    let known = ["data", "submissions", "problem_statement", "statement"].contains(&first);
    (!known && tops.all(|top| top == Some(first))).then(|| first.to_owned())
}

/// Returns whether an entry is ignored, either by the format or because it is macOS metadata.
fn is_absent(name: &str) -> bool {
    let mut parts = name
        .split('/')
        .filter(|part| !part.is_empty() && *part != ".");
    parts.clone().next() == Some("__MACOSX")
        || parts.any(|part| part.starts_with(['.', '-']) && part != DOT_TIMELIMIT)
}

/// Returns the deepest directory above an entry that is not ignored. It may be empty. An entry such
/// as `data/secret/.gitkeep` can be the only trace of a directory whose tests are missing.
pub(super) fn visible_directory(name: &str) -> &str {
    let directories = name.match_indices('/').map(|(end, _)| &name[..end]);
    let visible = directories.take_while(|directory| !is_absent(directory));
    visible.last().unwrap_or_default()
}

/// Returns the name relative to the package, or `None` for an entry outside it.
pub(super) fn inside(name: &str, top: Option<&str>) -> Option<String> {
    let parts: Vec<&str> = name
        .split('/')
        .filter(|part| !part.is_empty() && *part != ".")
        .collect();
    let above: Vec<&str> = top.iter().flat_map(|top| top.split('/')).collect();
    let parts = parts.strip_prefix(&above[..])?;
    let name = parts.join("/");
    (!name.is_empty()).then_some(name)
}
