//! Finds the test data and its `config.yaml`, and reads the problem's type and limits.

use std::collections::BTreeSet;
use std::time::Duration;

use judging::yaml;
use serde_json::{Map, Value, json};

use crate::model::{Content, NamedFile};
use crate::nodes;
use crate::nodes::{Document, Node, Result};
use crate::source::ProblemDir;

pub(super) const DEFAULT_TIME: Duration = Duration::from_secs(1);
pub(super) const DEFAULT_MEMORY_BYTES: u64 = 256 << 20;

/// The keys of the top level. Hydro uses `validator` only for hacks.
const KEYS: &str = "type subType time memory filename checker checker_type interactor manager \
    validator num_processes user_extra_files judge_extra_files cases subtasks langs detail key \
    time_limit_rate memory_limit_rate noOutputFile multi_pass";

/// The types of problems that can be imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Default,
    Interactive,
    Communication,
    SubmitAnswer,
}

/// The directory to which the paths of `config.yaml` are relative.
pub(super) struct TestData<'a> {
    pub(super) source: &'a ProblemDir,
    pub(super) dir: &'static str,
}

impl<'a> TestData<'a> {
    pub(super) fn of(source: &'a ProblemDir) -> Self {
        let dir = if source.is_dir("testdata") {
            "testdata"
        } else {
            ""
        };
        Self { source, dir }
    }

    pub(super) fn path(&self, name: &str) -> String {
        // An absolute path stays one, so that it is reported as such.
        match self.dir.is_empty() || name.starts_with(['/', '\\']) {
            true => name.to_owned(),
            false => format!("{}/{name}", self.dir),
        }
    }

    pub(super) fn named(&self, name: &str) -> Result<NamedFile> {
        self.source.named_file(&self.path(name))
    }

    pub(super) fn file_or_empty(&self, name: Option<&str>) -> Result<Content> {
        match name {
            None | Some("/dev/null") => Ok(Content::empty()),
            Some(name) => self.source.file(&self.path(name)),
        }
    }

    /// Returns the names among which Hydro looks for cases.
    pub(super) fn names(&self) -> Result<BTreeSet<String>> {
        let mut names = BTreeSet::new();
        for dir in ["", "input/", "output/"] {
            let files = self.source.files(&self.path(dir))?;
            names.extend(files.iter().map(|file| format!("{dir}{}", file.name)));
        }
        Ok(names)
    }

    /// Reads the settings, which are optional.
    pub(super) fn config(&self) -> Result<Document<'a>> {
        let names = "config.yaml config.yml Config.yaml Config.yml config.ini Config.ini";
        let mut paths = names.split(' ').map(|name| self.path(name));
        let Some(path) = paths.find(|path| self.source.is_file(path)) else {
            if self.source.is_file("config.yaml") {
                return Err(self
                    .source
                    .error("config.yaml", "must be in the directory testdata"));
            }
            return Ok(Document::new(
                self.source,
                &self.path("config.yaml"),
                Map::new(),
            ));
        };
        let map = match path.ends_with(".ini") {
            true => self.ini(&path)?,
            false => self.source.yaml(&path)?,
        };
        Ok(Document::new(self.source, &path, map))
    }

    /// Converts the older settings: a count, and then a line for each case.
    fn ini(&self, path: &str) -> Result<Map<String, Value>> {
        let shape = "must have a count, and that many lines input|output|seconds|score";
        let wrong = || self.source.error(path, shape);
        let text = self.source.text(path)?;
        let mut lines = text.lines();
        let count: usize = lines
            .next()
            .and_then(|it| it.trim().parse().ok())
            .ok_or_else(wrong)?;
        self.source.check_test_count(path, count)?;
        let locate = |dirs: [&str; 2], name: &str| {
            let mut paths = dirs.iter().map(|dir| format!("{dir}/{name}"));
            paths
                .find(|it| self.source.is_file(&self.path(it)))
                .unwrap_or_else(|| name.to_owned())
        };
        let mut subtasks = Vec::new();
        for _ in 0..count {
            let line = lines.next().unwrap_or_default();
            let fields = Vec::from_iter(line.splitn(6, '|').map(str::trim));
            let [input, output, seconds, score, ..] = fields[..] else {
                return Err(wrong());
            };
            let kib = fields.get(4).and_then(|it| it.parse::<u64>().ok());
            let input = locate(["input", "Input"], input);
            let output = locate(["output", "Output"], output);
            subtasks.push(json!({
                "cases": [{"input": input, "output": output}],
                "time": format!("{seconds}s"),
                "memory": kib.map(|it| it / 1024),
                "score": score,
            }));
        }
        Ok(Map::from_iter([(
            "subtasks".to_owned(),
            Value::Array(subtasks),
        )]))
    }
}

/// Returns the type of the problem, and refuses those that cannot be imported.
pub(super) fn kind(config: &Node<'_>) -> Result<Kind> {
    let refused = |key: &str, reason: &str| Err(config.unsupported(key, reason));
    let kind = match config.text("type")?.as_deref() {
        None | Some("default") => Kind::Default,
        Some("interactive") => Kind::Interactive,
        Some("communication") => Kind::Communication,
        Some("submit_answer") => Kind::SubmitAnswer,
        Some("objective") => return refused("type", "objective is a quiz without programs"),
        Some("remote_judge") => return refused("type", "remote_judge is judged by another site"),
        Some(other) => return refused("type", &format!("\"{other}\" is not one of Hydro's")),
    };
    let others = [
        ("redirect", "takes the tests from another problem"),
        ("template", "puts code around submissions"),
        ("outputs", "belongs to an objective problem"),
    ];
    if let Some((key, reason)) = others.into_iter().find(|it| config.value(it.0).is_some()) {
        return refused(key, reason);
    }
    if config.whole("multi_pass")?.is_some_and(|passes| passes > 1) {
        return refused("multi_pass", "runs a submission several times for one case");
    }
    config.warn_unknown(&[KEYS]);
    Ok(kind)
}

/// Reads `time`. As in Hydro, 0 counts as absent.
pub(super) fn time(node: &Node<'_>) -> Result<Option<Duration>> {
    let millis = node.one("time", "a time such as 1s or 500ms", |value| {
        let (number, unit) = quantity(value)?;
        match unit.as_str() {
            "" if value.is_string() && number.fract() != 0.0 => Some(number * 1000.0),
            "" | "m" | "ms" => Some(number),
            "s" => Some(number * 1000.0),
            "u" | "us" => Some(number / 1000.0),
            _ => None,
        }
    })?;
    Ok(millis
        .filter(|it| *it > 0.0)
        .map(|it| Duration::from_millis(it as u64)))
}

/// Reads `memory` in bytes. As in Hydro, 0 counts as absent.
pub(super) fn memory(node: &Node<'_>) -> Result<Option<u64>> {
    let mib = node.one("memory", "a size such as 256m", |value| {
        let (number, unit) = quantity(value)?;
        match unit.as_str() {
            "k" | "kb" | "kib" => Some(number / 1024.0),
            "" | "m" | "mb" | "mib" => Some(number),
            "g" | "gb" | "gib" => Some(number * 1024.0),
            _ => None,
        }
    })?;
    Ok(mib
        .filter(|it| *it > 0.0)
        .map(|it| (it.ceil() as u64).saturating_mul(1 << 20)))
}

/// Splits a value into its number and its unit in lower case.
fn quantity(value: &Value) -> Option<(f64, String)> {
    let text = yaml::scalar_as_string(value)?.to_ascii_lowercase();
    let number = text.trim_end_matches(|it: char| it.is_ascii_alphabetic());
    let unit = text.strip_prefix(number)?.to_owned();
    Some((
        if text.is_empty() {
            0.0
        } else {
            nodes::amount(&number.into())?
        },
        unit,
    ))
}
