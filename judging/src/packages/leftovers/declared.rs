//! Compares what the settings of a Kattis package declare with what it contains.
//!
//! **Invariant**: loading does not depend on this module, so stored packages are judged as before.

use std::fs;

use serde_json::{Map, Value};

use super::keys::{self, MapContent};
use super::{UnusedFile, points};
use crate::packages::ini::{INI_FILE, Ini};
use crate::packages::report::{Absent, Resemblance, Unused};
use crate::packages::tree::{Dir, File, PackageTree};
use crate::packages::{
    LintRule, OutputValidation, PackageError, ProblemPackage, metadata, testdata,
};
use crate::yaml;

const SECRET: &str = "data/secret";

/// A package with its settings as they are written.
pub(super) struct Declarations<'a> {
    package: &'a ProblemPackage,
    tree: PackageTree,
    metadata: Value,
    ini: Ini,
    /// Whether its groups are graded as in the legacy format.
    pub(super) has_legacy_groups: bool,
}

impl<'a> Declarations<'a> {
    pub(super) fn read(package: &'a ProblemPackage) -> Result<Self, PackageError> {
        let tree = PackageTree::open(&package.root, &package.leniency)?;
        let problem_yaml = tree.find_file(&tree.root_dir(), "problem.yaml")?;
        let settings = metadata::read(&tree, problem_yaml.as_ref())?;
        Ok(Self {
            package,
            has_legacy_groups: testdata::grades_like_legacy(&tree, &settings)?,
            metadata: read_yaml(&tree, &tree.root_dir(), "problem.yaml")?,
            ini: Ini::read(&tree)?,
            tree,
        })
    }

    /// Whether it has an output validator, or says that it needs none.
    pub(super) fn decides_validation(&self) -> bool {
        self.has_validator() || self.validation() == "default"
    }

    /// Returns whether an unused YAML file has a key that could change a verdict. A file that
    /// cannot be parsed may have one.
    pub(super) fn has_rules(&self, file: &UnusedFile, content: MapContent) -> bool {
        let found = self.find_file(&file.path).ok().flatten();
        let text = found.and_then(|it| self.tree.text(&it).ok());
        let map = text.and_then(|it| yaml::parse_untrusted(&it).ok());
        map.is_none_or(|map| map.iter().any(|it| keys::is_rule(it.0, it.1, content)))
    }

    fn find_file(&self, path: &str) -> Result<Option<File>, PackageError> {
        let (dirs, name) = path.rsplit_once('/').unwrap_or(("", path));
        let mut dir = self.tree.root_dir();
        for name in dirs.split_terminator('/') {
            let Some(inner) = self.tree.find_dir(&dir, name)? else {
                return Ok(None);
            };
            dir = inner;
        }
        self.tree.find_file(&dir, name)
    }

    /// Returns the keys of DOMjudge's file that would change how the problem is judged.
    pub(super) fn unapplied_keys(&self) -> impl Iterator<Item = Unused> {
        let limits = &self.package.limits;
        let testcases = &self.package.testcases;
        let differs = move |kib: &str, key: &str, bytes: u64| {
            self.metadata["limits"][key].is_null() && kib.parse() != Ok(bytes >> 10)
        };
        let lost = self
            .ini
            .unapplied
            .iter()
            .filter(move |(key, value)| match key.as_str() {
                "special_compare" | "special_run" => false,
                _ if value.is_empty() => false,
                "memlimit" => differs(value, "memory", limits.memory_bytes),
                "outputlimit" => differs(value, "output", limits.output_bytes),
                _ => testcases.iter().all(|it| it.validator_flags.is_empty()),
            });
        lost.map(|(key, _)| Unused {
            path: INI_FILE.to_owned(),
            key: Some(key.clone()),
            looks_like: Some(Resemblance::Settings),
            remedy: Some("set limits and validator flags in problem.yaml".to_owned()),
        })
    }

    /// Returns the declared parts that it lacks.
    pub(super) fn absent(&self, leftovers: &[UnusedFile]) -> Result<Vec<Absent>, PackageError> {
        let validators = match self.package.format.is_legacy() {
            true => "output_validators",
            false => "output_validator",
        };
        let mut all = Vec::from_iter(self.absent_validator().map(|it| absent(validators, &it)));
        all.extend(self.absent_tests(leftovers)?.map(|it| absent(SECRET, &it)));
        for group in &self.package.groups {
            let path = format!("data/{}", group.name);
            if group.name.starts_with("secret/")
                && group.items.is_empty()
                && self.has_group_settings(&path)
            {
                let reason = match self.package.kind.scoring {
                    true => "the subtask has no testcase, so nobody can earn its points",
                    false => "the group has settings, but no testcase",
                };
                all.push(absent(&path, reason));
            }
        }
        // A missing part explains missing points.
        if all.is_empty() {
            all.extend(points::unreachable(self.package));
        }
        for it in &self.package.testcases {
            for (file, bytes, extension) in [
                (&it.input, it.input_bytes, "in"),
                (&it.answer, it.answer_bytes, "ans"),
            ] {
                let path = format!("data/{}.{extension}", it.name);
                all.extend(Absent::if_lfs_pointer(&path, bytes, || fs::read(file)));
            }
        }
        Ok(all)
    }

    fn absent_validator(&self) -> Option<String> {
        for (key, name, is_there) in [
            (
                "special_compare",
                self.ini.special_compare(),
                self.has_validator(),
            ),
            (
                "special_run",
                self.ini.special_run(),
                self.package.kind.interactive,
            ),
        ] {
            if let Some(name) = name.filter(|_| !is_there) {
                return Some(format!("{key} in {INI_FILE} names {name:.100}"));
            }
        }
        let is_wanted = self.validation().starts_with("custom")
            || !self.metadata["validator_convention"].is_null();
        if is_wanted && !self.decides_validation() {
            return Some("problem.yaml asks for a validator".to_owned());
        }
        let mut warnings = self.package.warnings.iter();
        let name = warnings.find_map(|warning| warning.name_for(LintRule::UnknownValidator))?;
        Some(format!("a test group names \"{name:.100}\""))
    }

    fn absent_tests(&self, leftovers: &[UnusedFile]) -> Result<Option<String>, PackageError> {
        let tree = &self.tree;
        let testcases = self.package.testcases.iter();
        let found = testcases
            .filter(|it| !it.is_sample && it.static_validation.is_none())
            .count() as u64;
        let generators = tree.find_dir(&tree.root_dir(), "generators")?;
        if let Some(dir) = &generators {
            let all = read_yaml(tree, dir, "generators.yaml")?;
            let secret = entries(&all["data"]).filter(|(name, _)| *name == "secret");
            let listed = secret
                .map(|(_, group)| count_tests(group))
                .fold(0, u64::saturating_add);
            if listed > found {
                return Ok(Some(format!(
                    "it has {found} of the {listed} tests in generators/generators.yaml"
                )));
            }
        }
        // A small exercise may consist of its samples. It has no trace of other tests then.
        let is_expected = generators.is_some()
            || !self.package.input_validators.is_empty()
            || leftovers.iter().any(|it| it.is_under_any_of("data"))
            || self.package.root.join(SECRET).exists() && !self.has_only_comparison()?;
        Ok((found == 0 && is_expected).then(|| "only the samples would be judged".to_owned()))
    }

    /// Whether the secret group has just the settings that Gavel writes for a problem's comparison.
    fn has_only_comparison(&self) -> Result<bool, PackageError> {
        let tree = &self.tree;
        let mut dir = tree.root_dir();
        for name in SECRET.split('/') {
            let Some(inner) = tree.find_dir(&dir, name)? else {
                return Ok(false);
            };
            dir = inner;
        }
        let settings = read_yaml(tree, &dir, "test_group.yaml")?;
        Ok(settings
            .as_object()
            .is_some_and(|it| it.keys().all(|key| key == "output_validator_args")))
    }

    fn has_group_settings(&self, dir: &str) -> bool {
        let dir = self.package.root.join(dir);
        dir.join("testdata.yaml").exists() || dir.join("test_group.yaml").exists()
    }

    fn has_validator(&self) -> bool {
        matches!(self.package.validation, OutputValidation::Custom { .. })
    }

    fn validation(&self) -> String {
        let text = yaml::scalar_as_string(&self.metadata["validation"]).unwrap_or_default();
        text.trim().to_ascii_lowercase()
    }
}

fn absent(path: &str, reason: &str) -> Absent {
    Absent {
        path: path.to_owned(),
        reason: reason.to_owned(),
    }
}

/// A file that is missing or invalid declares nothing.
fn read_yaml(tree: &PackageTree, dir: &Dir, name: &str) -> Result<Value, PackageError> {
    let text = tree
        .find_file(dir, name)?
        .and_then(|it| tree.text(&it).ok());
    Ok(text.and_then(|it| yaml::parse_untrusted(&it).ok()).into())
}

/// Returns the members of `data` in `generators.yaml`, which is a map or a list of maps.
fn entries(data: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let maps = data
        .as_array()
        .map_or(std::slice::from_ref(data), Vec::as_slice);
    maps.iter().filter_map(Value::as_object).flat_map(Map::iter)
}

/// Counts the tests that a group of `generators.yaml` lists, without those of other groups that it
/// includes.
fn count_tests(group: &Value) -> u64 {
    let each = entries(&group["data"]).map(|(name, entry)| match entry {
        Value::Null => u64::from(!name.is_empty()),
        Value::String(_) => 1,
        _ if ["copy", "generate", "in", "input"]
            .iter()
            .all(|it| entry[it].is_null()) =>
        {
            count_tests(entry)
        }
        _ => match &entry["count"] {
            Value::Array(values) => values.len() as u64,
            count => yaml::whole_number(count).unwrap_or(1),
        },
    });
    each.fold(0, u64::saturating_add)
}
