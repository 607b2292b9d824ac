//! Tells the settings of groups and the descriptions of testcases that a Kattis package reads from
//! those that it ignores.

use std::collections::HashSet;
use std::path::PathBuf;

use super::declared::Declarations;
use super::keys::MapContent;
use super::names::renaming;
use super::{UnusedFile, has};
use crate::packages::ProblemPackage;
use crate::spelling::is_near_file_name;

const LEGACY_FILE: &str = "testdata.yaml";
const NEWER_FILE: &str = "test_group.yaml";
const NEEDS_NEWER_FORMAT: &str = "is read only with \"problem_format_version: 2025-09\"";
/// The extensions of the files that describe a testcase.
const DESCRIPTIONS: &str = "yaml hint desc interaction out statement download png jpg jpeg svg pdf";
/// Those that may be a whole sample.
const SAMPLES: &str = "interaction statement download";
/// The extensions of what is read beside an input and an answer.
const READ_BESIDE_TESTCASE: [&str; 3] = ["yaml", "hint", "files"];

/// The groups and testcases of a package, by their paths in it.
pub(super) struct GroupFiles<'a> {
    package: &'a ProblemPackage,
    declared: &'a Declarations<'a>,
    groups: HashSet<String>,
    testcases: HashSet<String>,
}

impl<'a> GroupFiles<'a> {
    pub(super) fn of(package: &'a ProblemPackage, declared: &'a Declarations<'a>) -> Self {
        let path = |name: &str| format!("data/{name}").trim_end_matches('/').to_owned();
        Self {
            package,
            declared,
            groups: package.groups.iter().map(|it| path(&it.name)).collect(),
            testcases: package.testcases.iter().map(|it| path(&it.name)).collect(),
        }
    }

    /// Returns the resolved paths of the settings that the groups have read.
    pub(super) fn used(&self) -> impl Iterator<Item = PathBuf> {
        let names = match self.declared.has_legacy_groups {
            true => &[LEGACY_FILE][..],
            false => &[NEWER_FILE, LEGACY_FILE][..],
        };
        self.groups.iter().filter_map(move |group| {
            let dir = self.package.root.join(group);
            let mut paths = names.iter().map(|name| dir.join(name));
            paths.find_map(|path| path.canonicalize().ok())
        })
    }

    /// Returns whether a file belongs to a testcase, and has no setting that is ignored.
    pub(super) fn describes_testcase(&self, file: &UnusedFile) -> bool {
        let Some((stem, extension)) = file.path.rsplit_once('.') else {
            return false;
        };
        if has(SAMPLES, extension) && file.is_under_any_of("data/sample") {
            return true;
        }
        // As in `1.in.statement`.
        let shorter = stem.rsplit_once('.').map(|it| it.0);
        let shorter = shorter.filter(|_| extension != "yaml");
        let mut stems = [stem].into_iter().chain(shorter);
        let has_testcase = stems.any(|it| self.testcases.contains(it));
        let is_ignored = || extension == "yaml" && self.package.format.is_legacy();
        has_testcase
            && has(DESCRIPTIONS, extension)
            && !(is_ignored() && self.declared.has_rules(file, MapContent::Mixed))
    }

    /// Returns the remedy for an unused file with settings of a group or of a testcase.
    pub(super) fn remedy(&self, file: &UnusedFile) -> Option<String> {
        self.remedy_for_group(file)
            .or_else(|| self.remedy_for_testcase(file))
            .or_else(|| self.remedy_for_other_yaml(file))
    }

    fn remedy_for_group(&self, file: &UnusedFile) -> Option<String> {
        let path = &file.path;
        let dir = path.rsplit_once('/').unwrap_or_default().0;
        let name = file.name().replace(".json", ".yaml");
        let is_newer = is_near_file_name(&name, NEWER_FILE);
        let is_named = is_newer || is_near_file_name(&name, LEGACY_FILE);
        let is_placed =
            dir.is_empty() || dir == "data" || file.is_under_any_of("data/sample data/secret");
        if !is_named || !is_placed || !self.declared.has_rules(file, MapContent::Rules) {
            return None;
        }
        // Beside groups that have their settings, a file at the top is a stray copy.
        if dir.is_empty() && self.used().next().is_some() {
            return None;
        }
        if !self.groups.contains(dir) {
            return Some(format!("move {path} into a group, such as data/secret"));
        }
        let rename = |name| renaming(&self.package.root, path, &format!("{dir}/{name}"));
        Some(match (self.declared.has_legacy_groups, is_newer) {
            (false, _) => rename(NEWER_FILE),
            (true, false) => rename(LEGACY_FILE),
            (true, true) => format!(
                "{NEWER_FILE} {NEEDS_NEWER_FORMAT}, and the legacy format has {LEGACY_FILE}"
            ),
        })
    }

    fn remedy_for_testcase(&self, file: &UnusedFile) -> Option<String> {
        let path = &file.path;
        let dirs = path.match_indices('/').map(|(end, _)| &path[..end]);
        dirs.chain([path.as_str()]).find_map(|found| {
            let (stem, extension) = found.trim_end_matches(".txt").rsplit_once('.')?;
            self.testcases.get(stem)?;
            let name = format!("testcase.{extension}");
            let is_near = |it: &&str| is_near_file_name(&name, &format!("testcase.{it}"));
            let extension = READ_BESIDE_TESTCASE.into_iter().find(is_near)?;
            let right = format!("{stem}.{extension}");
            match found == right {
                true => (extension == "yaml").then(|| format!("{found} {NEEDS_NEWER_FORMAT}")),
                false => Some(renaming(&self.package.root, found, &right)),
            }
        })
    }

    fn remedy_for_other_yaml(&self, file: &UnusedFile) -> Option<String> {
        let is_lost = file.is_under_any_of("data/sample data/secret")
            && has("yaml yml", &file.extension())
            && self.declared.has_rules(file, MapContent::Mixed);
        let group_file = match self.declared.has_legacy_groups {
            true => LEGACY_FILE,
            false => NEWER_FILE,
        };
        is_lost.then(|| format!("name {} like its testcase, or {group_file}", file.path))
    }
}
