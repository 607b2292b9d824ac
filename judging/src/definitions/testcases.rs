//! Writes testcases and their groups.
//!
//! Packages are judged in lexicographic order, so testcases are named `0001`, `0002` and so on, and
//! the directory of a group is its number and its name: `01-small`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::body::{Group, GroupScoring, ProblemBody, TestcaseBody};
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use super::group_names::{self, group_name};
use crate::grading::sum_of_points;
use crate::packages::{FUNCTION_SPEC_FILE, Testcase};

pub(super) const SAMPLE: &str = "data/sample";
pub(super) const SECRET: &str = "data/secret";
pub(super) const SETTINGS: &str = "test_group.yaml";
const MAX_TESTCASES: usize = 5000;
const MAX_GROUPS: usize = 99;
const MAX_POINTS: f64 = 1e9;
/// The extensions of the files that belong to a testcase.
const EXTENSIONS: [&str; 14] = [
    "in",
    "ans",
    "out",
    "yaml",
    "hint",
    "desc",
    "interaction",
    "files",
    "png",
    "jpg",
    "jpeg",
    "svg",
    "in.statement",
    "ans.statement",
];

impl Editor<'_> {
    pub(super) fn set_testcases_and_groups(
        &mut self,
        body: &ProblemBody,
    ) -> Result<(), DefinitionError> {
        if let Some(groups) = &body.groups {
            self.needs_new_format("groups")?;
            check_groups(groups)?;
        }
        let Some(testcases) = &body.testcases else {
            return body
                .groups
                .iter()
                .try_for_each(|groups| self.set_points(groups));
        };
        if !(1..=MAX_TESTCASES).contains(&testcases.len()) {
            return Err(invalid(
                "testcases",
                format!("there must be 1 to {MAX_TESTCASES}"),
            ));
        }
        self.remember_kept_texts(testcases);
        self.clear(body.groups.as_deref())?;
        self.fixes_line_endings = body.fix_line_endings;
        let groups = self.groups()?;
        let mut counts = BTreeMap::<String, usize>::new();
        for (index, testcase) in testcases.iter().enumerate() {
            let at = format!("testcases[{index}].");
            let dir = directory(&at, testcase, &groups)?;
            let count = counts.entry(dir.clone()).or_default();
            *count += 1;
            self.write_testcase(&at, &format!("{dir}/{count:04}"), testcase, true)?;
        }
        if let Some(empty) = groups
            .iter()
            .find(|dir| !counts.contains_key(&format!("{SECRET}/{dir}")))
        {
            return Err(invalid(
                "groups",
                format!("{} has no testcase", group_name(empty)),
            ));
        }
        body.groups
            .iter()
            .try_for_each(|groups| self.set_points(groups))
    }

    pub(super) fn add_testcase(&mut self, body: &TestcaseBody) -> Result<(), DefinitionError> {
        let dir = directory("", body, &self.groups()?)?;
        self.write_testcase("", &self.next_stem(&dir)?, body, true)
    }

    /// Returns the path, without an extension, for a testcase after the last one in `dir`.
    fn next_stem(&self, dir: &str) -> Result<String, DefinitionError> {
        let names = self.names(dir)?;
        let last = names
            .iter()
            .filter_map(|name| name.strip_suffix(".in"))
            .max();
        let name = match last.map(|last| (last, last.parse::<u32>())) {
            None => "0001".to_owned(),
            Some((last, Ok(number))) if last.contains(|digit| digit != '9') => {
                format!("{:0width$}", u64::from(number) + 1, width = last.len())
            }
            // Any longer name sorts after it, and the next ones count up again.
            Some((last, _)) => match last
                .rsplit_once('_')
                .map(|(stem, n)| (stem, n, n.parse::<u32>()))
            {
                Some((stem, digits, Ok(n @ ..9999))) if digits.len() == 4 => {
                    format!("{stem}_{:04}", n + 1)
                }
                _ => format!("{last}_0001"),
            },
        };
        Ok(format!("{dir}/{name}"))
    }

    pub(super) fn replace_testcase(
        &mut self,
        testcase: &Testcase,
        body: &TestcaseBody,
    ) -> Result<(), DefinitionError> {
        let old = format!("data/{}", testcase.name);
        self.write_testcase("", &old, body, false)?;
        if !moves(testcase, body) {
            return Ok(());
        }
        // A sample that is given a group becomes secret.
        let dir = directory("", body, &self.groups()?)?;
        let new = self.next_stem(&dir)?;
        std::fs::create_dir_all(self.path(&dir))?;
        for extension in EXTENSIONS {
            let [from, to] = [&old, &new].map(|stem| self.path(&format!("{stem}.{extension}")));
            if from.exists() {
                std::fs::rename(from, to)?;
            }
            self.move_kept_bytes(&format!("{old}.{extension}"), format!("{new}.{extension}"))?;
        }
        let left = self.names(old.rsplit_once('/').unwrap_or_default().0)?;
        match group_of(testcase) {
            Some(group) if left.iter().all(|it| it == SETTINGS) => Err(invalid(
                "group",
                format!("{group} would have no testcase left"),
            )),
            _ => Ok(()),
        }
    }

    pub(super) fn remove_testcase(&self, testcase: &Testcase) -> Result<(), DefinitionError> {
        let mut files = EXTENSIONS
            .iter()
            .map(|it| format!("data/{}.{it}", testcase.name));
        Ok(files.try_for_each(|file| self.remove(&file))?)
    }

    /// Removes all testcases. The groups are replaced if `groups` is given, and stay otherwise.
    fn clear(&self, groups: Option<&[Group]>) -> Result<(), DefinitionError> {
        let kept = self.groups()?.into_iter().filter(|_| groups.is_none());
        let kept = Vec::from_iter(kept.map(|dir| format!("{SECRET}/{dir}")));
        for dir in kept.iter().map(String::as_str).chain([SAMPLE, SECRET]) {
            for name in self.names(dir)? {
                let path = format!("{dir}/{name}");
                if name != SETTINGS && name != "testdata.yaml" && !kept.contains(&path) {
                    self.remove(&path)?;
                }
            }
        }
        for (number, group) in (1..).zip(groups.unwrap_or_default()) {
            let dir = group_names::directory_of(number, &group.name);
            std::fs::create_dir_all(self.path(&format!("{SECRET}/{dir}")))?;
        }
        Ok(())
    }

    /// Returns the directories of the groups.
    fn groups(&self) -> Result<Vec<String>, DefinitionError> {
        let mut names = self.names(SECRET)?;
        names.retain(|name| !name.ends_with(".files") && self.path(SECRET).join(name).is_dir());
        Ok(names)
    }

    /// Sets the points of all groups, which makes it a scoring problem if there are any.
    fn set_points(&mut self, groups: &[Group]) -> Result<(), DefinitionError> {
        let dirs = self.groups()?;
        if !dirs
            .iter()
            .map(|dir| group_name(dir))
            .eq(groups.iter().map(|it| it.name.as_str()))
        {
            let reason =
                "must be the problem's groups in their order, unless testcases is given too";
            return Err(invalid("groups", reason));
        }
        for (dir, group) in dirs.iter().zip(groups) {
            self.update_yaml(&format!("{SECRET}/{dir}/{SETTINGS}"), |settings| {
                settings.insert("max_score".into(), score(group.points));
                let aggregation = settings
                    .entry("score_aggregation")
                    .or_insert_with(|| "pass-fail".into());
                match group.scoring {
                    Some(GroupScoring::Each) => *aggregation = "sum".into(),
                    Some(GroupScoring::Min) => *aggregation = "min".into(),
                    Some(GroupScoring::All) => *aggregation = "pass-fail".into(),
                    None => {}
                }
            })?;
        }
        self.update_yaml(&format!("{SECRET}/{SETTINGS}"), |settings| {
            let total = score(sum_of_points(groups.iter().map(|it| it.points)));
            settings.remove("score_aggregation");
            settings.remove("max_score");
            settings.extend((!groups.is_empty()).then(|| ("max_score".into(), total)));
        })?;
        self.set_scoring(!groups.is_empty());
        Ok(())
    }

    /// Changes the problem's type, and keeps its other words, such as `interactive`.
    fn set_scoring(&mut self, is_scoring: bool) {
        let mut words: Vec<Value> = match self.metadata.remove("type") {
            Some(Value::Array(words)) => words,
            Some(Value::String(words)) => words.split_whitespace().map(Into::into).collect(),
            _ => Vec::new(),
        };
        words.retain(|word| word != "scoring" && word != "pass-fail");
        words.insert(0, if is_scoring { "scoring" } else { "pass-fail" }.into());
        self.metadata.insert("type".into(), words.into());
    }

    /// Writes the files of a testcase. `at` is the path of its fields in the request.
    fn write_testcase(
        &mut self,
        at: &str,
        stem: &str,
        body: &TestcaseBody,
        is_new: bool,
    ) -> Result<(), DefinitionError> {
        let is_function = self.path(FUNCTION_SPEC_FILE).exists();
        for (text, value, has_text, has_value) in [
            ("input", "args", body.input.is_some(), body.args.is_some()),
            (
                "output",
                "expected",
                body.output.is_some(),
                body.expected.is_some(),
            ),
        ] {
            if has_value && !is_function {
                return Err(invalid(
                    format!("{at}{value}"),
                    format!("is only for a problem with a function; use {text}"),
                ));
            }
            if has_value && has_text {
                return Err(invalid(
                    format!("{at}{text}"),
                    format!("cannot be combined with {value}"),
                ));
            }
        }
        let args = body.args.as_ref().map(|args| format!("{args}\n"));
        let expected = body.expected.as_ref().map(|value| format!("{value}\n"));
        let names = if is_function {
            ["args", "expected"]
        } else {
            ["input", "output"]
        };
        let contents = [
            args.as_ref().or(body.input.as_ref()),
            expected.as_ref().or(body.output.as_ref()),
        ];
        let fixes = body.fix_line_endings.or(self.fixes_line_endings);
        for ((name, extension), content) in names.into_iter().zip(["in", "ans"]).zip(contents) {
            let bytes = match content {
                Some(text) => self.write_typed(&format!("{stem}.{extension}"), text, fixes)?,
                None if is_new => return Err(invalid(format!("{at}{name}"), "is missing")),
                None => 0,
            };
            if extension == "ans" {
                self.largest_answer = self.largest_answer.max(bytes);
            }
        }
        Ok(())
    }
}

/// Whether an edit puts a testcase among the samples, the secret testcases or another group.
pub(super) fn moves(testcase: &Testcase, body: &TestcaseBody) -> bool {
    body.sample.is_some_and(|it| it != testcase.is_sample)
        || body.group.is_some() && body.group != group_of(testcase)
}

/// Returns the name of the group directly below `secret` that has a testcase.
pub(super) fn group_of(testcase: &Testcase) -> Option<String> {
    let (dir, _) = testcase.name.strip_prefix("secret/")?.split_once('/')?;
    Some(group_name(dir))
}

/// Returns the directory for a testcase, given those of the groups.
fn directory(
    at: &str,
    testcase: &TestcaseBody,
    groups: &[String],
) -> Result<String, DefinitionError> {
    let wrong = |reason: &str| Err(invalid(format!("{at}group"), reason));
    match (testcase.sample == Some(true), testcase.group.as_deref()) {
        (true, None) => Ok(SAMPLE.to_owned()),
        (true, Some(_)) => wrong("a sample has no group, because it earns no points"),
        (false, None) if groups.is_empty() => Ok(SECRET.to_owned()),
        (false, None) => wrong("is missing; every testcase but the samples needs one"),
        (false, Some(name)) => match groups.iter().find(|dir| group_name(dir) == name) {
            Some(dir) => Ok(format!("{SECRET}/{dir}")),
            None => wrong(&format!("there is no group {name:.64}")),
        },
    }
}

fn check_groups(groups: &[Group]) -> Result<(), DefinitionError> {
    if groups.len() > MAX_GROUPS {
        return Err(invalid(
            "groups",
            format!("there can be at most {MAX_GROUPS}"),
        ));
    }
    for (index, Group { name, points, .. }) in groups.iter().enumerate() {
        let wrong = |field, reason| Err(invalid(format!("groups[{index}].{field}"), reason));
        if !group_names::is_valid(name) {
            return wrong("name", group_names::RULE);
        }
        if groups[..index].iter().any(|earlier| earlier.name == *name) {
            return wrong("name", "an earlier group has the same name");
        }
        if !(0.0..=MAX_POINTS).contains(points) {
            return wrong("points", "must be 0 to 1000000000");
        }
    }
    Ok(())
}

/// The package format wants whole numbers without a fraction.
fn score(points: f64) -> Value {
    if points.fract() == 0.0 {
        json!(points as u64)
    } else {
        json!(points)
    }
}
