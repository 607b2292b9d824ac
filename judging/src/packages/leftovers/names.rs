//! Finds the files and directories whose names are near misses of those that a format reads.

use std::path::Path;

use super::UnusedFile;
use crate::packages::ini::INI_FILE;
use crate::packages::plain::is_plain_test_folder;
use crate::packages::programs::is_source;
use crate::packages::report::{Resemblance, Unused};
use crate::spelling::{is_near_file_name, is_near_word};

/// The paths that a format reads, by what they hold. Spaces separate them, and `|` joins those that
/// replace each other. A directory ends in `/`, and a source in any language in `.*`.
pub type KnownNames = [(Resemblance, &'static str)];

/// The paths by which the formats are recognised.
pub(in crate::packages) const OF_ALL_FORMATS: &KnownNames = &[
    (
        Resemblance::Settings,
        "problem.yaml domjudge-problem.ini problem.xml task.yaml task.yaml.orig problem.json \
        init.yml config.yaml testdata/config.yaml",
    ),
    (Resemblance::Tests, "data/secret/ data/sample/"),
];

/// A file or directory that a format would read under another name.
struct NearMiss {
    found: String,
    right: String,
    role: Resemblance,
    /// Whether the problem also has the right name, or one that replaces it.
    is_duplicate: bool,
}

impl UnusedFile {
    /// Like [`Self::to_report_entry`], but also compares its path with the `known` ones of the
    /// problem in `root`. A near miss needs a waiver, unless the problem has the right name too.
    #[must_use]
    pub fn to_report_entry_among(
        &self,
        looks_like: Option<Resemblance>,
        known: &KnownNames,
        root: &Path,
    ) -> Unused {
        let entry = self.to_report_entry(looks_like);
        let Some(miss) = near_miss(&self.path, known, root) else {
            return entry;
        };
        // The input stands for its whole test.
        let is_part = miss.role != Resemblance::Tests || self.likely_role() == Some(miss.role);
        let role = looks_like.or((is_part && !miss.is_duplicate).then_some(miss.role));
        Unused {
            looks_like: role,
            remedy: role.map(|_| renaming(root, &miss.found, &miss.right)),
            ..entry
        }
    }
}

/// Reports a file that is read, but that its name keeps from the role that it seems meant for.
#[must_use]
pub fn misread_file(path: String, known: &KnownNames, root: &Path) -> Option<Unused> {
    let entry = UnusedFile { path, real: None }.to_report_entry_among(None, known, root);
    entry.looks_like.map(|_| entry)
}

/// Returns the remedy if a misnamed path or a flat layout may be why no test was found in `root`.
/// Blocks.
pub(in crate::packages) fn remedy_for_missing_tests(root: &Path) -> Option<String> {
    if root.join(INI_FILE).is_file() && is_plain_test_folder(root) {
        return Some("move its tests there, or upload it, which converts it".to_owned());
    }
    let files = super::find_unused_files(root, &[], |_| false).ok()?;
    let mut entries = files
        .iter()
        .map(|it| it.to_report_entry_among(None, OF_ALL_FORMATS, root));
    entries.find_map(|it| it.remedy)
}

/// Says how the path `found` of the problem in `root` becomes `right`.
pub(super) fn renaming(root: &Path, found: &str, right: &str) -> String {
    match root.join(right).exists() {
        true => format!("merge {found} into {right}"),
        false => format!("rename {found} to {right}"),
    }
}

fn near_miss(path: &str, known: &KnownNames, root: &Path) -> Option<NearMiss> {
    let mut misses = Vec::new();
    for (role, groups) in known {
        for group in groups.split_whitespace() {
            for (found, right) in group.split('|').filter_map(|it| compare(path, it)) {
                let exists = |path: &str| root.join(path).exists();
                let is_duplicate = exists(&right) || group.split('|').any(exists);
                misses.push(NearMiss {
                    is_duplicate,
                    found,
                    right,
                    role: *role,
                });
            }
        }
    }
    // One right name may be near another, as `output_validator` and `output_validators` are.
    let exact = misses.extract_if(.., |it| it.found == it.right);
    let exact = Vec::from_iter(exact.map(|it| it.right));
    misses.retain(|it| !exact.contains(&it.found));
    let differs_in_more_than_case = |it: &NearMiss| !it.found.eq_ignore_ascii_case(&it.right);
    misses.into_iter().min_by_key(differs_in_more_than_case)
}

/// Returns the start of `path` that is near or equal to the path `known`, and its right spelling.
fn compare(path: &str, known: &str) -> Option<(String, String)> {
    let (found_dirs, found_name) = split(path);
    let (known_dirs, known_name) = split(known);
    let found_start = found_dirs.get(..known_dirs.len())?;
    let mut pairs = found_start.iter().zip(&known_dirs);
    if !pairs.all(|(found, known)| is_near_word(found, known)) {
        return None;
    }
    if known_name.is_empty() {
        return Some((found_start.join("/"), known_dirs.join("/")));
    }
    if found_dirs.len() > known_dirs.len() {
        return None;
    }
    let right = match known.strip_suffix('*') {
        Some(stem) => {
            let name = found_name.to_ascii_lowercase();
            let (_, extension) = name.trim_end_matches(".txt").rsplit_once('.')?;
            Some(format!("{stem}{extension}")).filter(|it| is_source(it))?
        }
        None => known.to_owned(),
    };
    is_near_file_name(found_name, split(&right).1).then(|| (path.to_owned(), right))
}

/// Splits a path into its directories and its last part.
fn split(path: &str) -> (Vec<&str>, &str) {
    let mut parts = Vec::from_iter(path.split('/'));
    let name = parts.pop().unwrap_or_default();
    (parts, name)
}
