//! The report of an import. An upload, `gavel lint`, `gavel judge` and `gavel verify` all give it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    LintRule, OutputValidation, PackageError, PackageWarning, ProblemPackage, Testcase, TimeLimit,
};
use crate::one_line;

/// The maximum length of a list in a report.
const MAX_LISTED: usize = 1000;
/// The number of names in a message.
const MAX_NAMED: usize = 20;
/// The start of the warning that names the converted test data.
pub const CONVERSION_WARNING: &str = "converted to plain text";
/// The ways to accept every finding.
pub const WAIVE_ALL: &str =
    "--ignore-leftovers (ignoreLeftovers=true, or \"Ignore leftovers\" in the web UI)";

/// What an unused file looks like, if judging without it could give wrong verdicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Resemblance {
    /// An input, an answer or an archive of them.
    Tests,
    /// The settings of a problem.
    Settings,
    /// A checker, interactor or grader.
    Checker,
    /// Another part of the problem, such as its statement or the jury's solutions.
    Part,
}

/// A file, or a key of a settings file, that has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Unused {
    /// The path in the problem.
    pub path: String,
    /// The key, if the rest of the file is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Set if an upload with this file needs `waive` or `ignoreLeftovers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub looks_like: Option<Resemblance>,
    /// How to give it an effect, such as its right name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// A part of the judging that a problem declares and does not contain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Absent {
    /// Where it belongs in the problem.
    pub path: String,
    /// What declares it.
    pub reason: String,
}

/// A file of test data that was converted to plain text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Normalised {
    /// The path in the package.
    pub path: String,
    /// What it had: UTF-16, a byte-order mark, CRLF or CR, or no last line break.
    pub changes: String,
}

/// The findings that the user accepts, although they could change verdicts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
pub struct WaivedImportFindings {
    /// Whether all are accepted.
    pub all: bool,
    /// Files and directories. Each may begin with the name of the problem.
    pub paths: Vec<String>,
}

impl WaivedImportFindings {
    /// Reads paths that are separated by commas.
    #[must_use]
    pub fn new(all: bool, paths: &str) -> Self {
        let paths = paths.split(',').map(|it| it.trim_start_matches("./"));
        let paths = paths.filter(|it| !it.is_empty()).take(MAX_LISTED);
        Self {
            all,
            paths: paths.map(str::to_owned).collect(),
        }
    }

    /// Also accepts what another waiver does.
    pub fn extend(&mut self, other: &Self) {
        self.all |= other.all;
        self.paths.extend_from_slice(&other.paths);
    }

    /// Whether the findings about a path of a problem are accepted.
    #[must_use]
    pub fn covers(&self, problem: &str, path: &str) -> bool {
        let name = problem.rsplit('~').next().unwrap_or(problem);
        let short = Path::new(path);
        let long = Path::new(name).join(path);
        self.all
            || self
                .paths
                .iter()
                .any(|it| short.starts_with(it) || it != name && long.starts_with(it))
    }
}

/// What is known about the original of a package.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ImportOrigin {
    /// The name of its format.
    pub format: String,
    /// What has no effect. Files that look like a part of the problem come first.
    pub unused: Vec<Unused>,
    /// What it declares and does not contain.
    #[serde(default)]
    pub absent: Vec<Absent>,
    /// The directories of a plain folder whose tests became one problem.
    pub joined: Vec<String>,
    /// Whether those directories are named like problems instead of groups of tests.
    pub may_be_several: bool,
    /// The test data that was converted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub normalised: Vec<Normalised>,
    /// The test data that keeps Windows text, because the problem compares bytes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconverted: Vec<String>,
    /// The findings that were accepted.
    #[serde(default)]
    pub waiver: WaivedImportFindings,
    /// The original of each input and answer that a conversion has copied, by its new path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub original_paths: BTreeMap<String, String>,
}

/// What an import found, and how the problem is judged. Each list has at most 1000 entries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProblemReport {
    /// `kattis`, `plain`, `polygon`, `cms`, `tps`, `dmoj` or `hydro`.
    pub format: String,
    /// Whether submissions get a score. Otherwise the problem is pass-fail.
    pub scored: bool,
    /// The number of testcases that are judged.
    pub testcases: usize,
    /// How many of them are samples.
    pub samples: usize,
    /// The different CPU limits of the testcases, in ascending order. Empty if none is set.
    pub time_limits_ms: Vec<u64>,
    /// Their different memory limits, in ascending order. Empty if the pool decides.
    pub memory_limits_bytes: Vec<u64>,
    /// Describes each way in which output is judged.
    pub comparisons: Vec<String>,
    /// The directories of a plain folder whose tests became one problem.
    pub joined_folders: Vec<String>,
    /// The files and keys that have no effect.
    pub unused: Vec<Unused>,
    /// Their number, including those that the list has no room for.
    pub unused_count: usize,
    /// The parts that are declared and missing. An upload needs a waiver for each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub absent: Vec<Absent>,
    /// The test data that was converted to plain text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub normalised: Vec<Normalised>,
    /// The number of these files, including those that the list has no room for.
    #[serde(default)]
    pub normalised_count: usize,
    /// The languages, modules and headers that the jury's programs need and the machine lacks.
    pub missing_tools: Vec<String>,
}

impl Unused {
    fn of_warning(warning: &PackageWarning) -> Option<Self> {
        let is_ignored = warning.rule == LintRule::UnknownKey || warning.remedy.is_some();
        let key = warning.name.as_ref().filter(|_| is_ignored)?;
        let path: PathBuf = warning.path.components().skip(1).collect();
        Some(Self {
            path: path.to_string_lossy().into_owned(),
            key: Some(format!("{key:.200}")),
            looks_like: warning.remedy.as_ref().map(|_| Resemblance::Settings),
            remedy: warning.remedy.clone(),
        })
    }

    fn describe(&self) -> String {
        let path = &self.path;
        match (&self.key, self.looks_like) {
            (Some(key), _) => format!("the key {key} of {path}"),
            (None, None) => path.clone(),
            (None, Some(Resemblance::Tests)) => format!("{path} (looks like a test)"),
            (None, Some(Resemblance::Settings)) => format!("{path} (looks like settings)"),
            (None, Some(Resemblance::Checker)) => format!("{path} (looks like a checker)"),
            (None, Some(Resemblance::Part)) => format!("{path} (looks like a part of the problem)"),
        }
    }
}

impl Absent {
    /// Reports a test file whose content Git LFS has not downloaded. Only a file with the size of a
    /// pointer is read.
    pub fn if_lfs_pointer(
        path: &str,
        bytes: u64,
        read: impl FnOnce() -> std::io::Result<Vec<u8>>,
    ) -> Option<Self> {
        let is_pointer = (100..200).contains(&bytes)
            && read().is_ok_and(|it| it.starts_with(b"version https://git-lfs."));
        is_pointer.then(|| Self {
            path: path.to_owned(),
            reason: "it is only a Git LFS pointer".to_owned(),
        })
    }

    fn describe(&self) -> String {
        format!("{} ({})", self.path, self.reason)
    }
}

impl ImportOrigin {
    /// Combines unused files with the ignored keys that `warnings` name.
    #[must_use]
    pub fn new(format: &str, mut unused: Vec<Unused>, warnings: &[PackageWarning]) -> Self {
        unused.extend(warnings.iter().filter_map(Unused::of_warning));
        unused.sort_by_key(|it| (it.looks_like.is_none(), it.key.is_none()));
        Self {
            format: format.to_owned(),
            unused,
            ..Self::default()
        }
    }

    /// Checks that the problem `name` loses nothing that could change a verdict.
    ///
    /// # Errors
    /// [`PackageError::Rule`] naming the files or directories.
    pub fn check_no_verdict_affecting_loss(
        &self,
        name: &str,
        waiver: &WaivedImportFindings,
    ) -> Result<(), PackageError> {
        let counts = |path: &str| !waiver.covers(name, path);
        let absent = self.absent.iter().filter(|it| counts(&it.path));
        let suspects = self
            .unused
            .iter()
            .filter(|it| it.looks_like.is_some() && counts(&it.path));
        let (keys, files): (Vec<&Unused>, Vec<&Unused>) =
            suspects.clone().partition(|it| it.key.is_some());
        let causes = [
            (
                "these parts are missing",
                Vec::from_iter(absent.map(Absent::describe)),
            ),
            (
                "these files would not be used",
                Vec::from_iter(files.into_iter().map(Unused::describe)),
            ),
            (
                "these settings would be ignored",
                Vec::from_iter(keys.into_iter().map(Unused::describe)),
            ),
        ];
        let causes = causes.iter().filter(|(_, all)| !all.is_empty());
        let causes =
            Vec::from_iter(causes.map(|(what, all)| format!("{what}: {}", list(all, all.len()))));
        let rule = if !causes.is_empty() {
            format!(
                "verdicts could be wrong, because {}; {}; if this is intended, accept a path with \
                 --waive PATH (waive=PATH), or all with {WAIVE_ALL}",
                causes.join(", and "),
                remedies(suspects)
            )
        } else if self.may_be_several && self.joined.iter().any(|it| counts(it)) {
            format!(
                "these folders look like different problems: {}; import each by itself, or pass \
                 {WAIVE_ALL} to join their tests",
                list(&self.joined, self.joined.len())
            )
        } else {
            return Ok(());
        };
        Err(PackageError::Rule {
            path: Path::new(name).to_owned(),
            rule,
        })
    }

    /// Returns warnings about the files. Unknown keys have their own.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let files = self
            .unused
            .iter()
            .filter(|it| it.key.is_none() || it.looks_like.is_some());
        let files = Vec::from_iter(files.map(Unused::describe));
        let mut all = findings(&self.absent, &files, files.len(), &self.joined);
        all.extend(conversions(&self.normalised, self.normalised.len()));
        if !self.unconverted.is_empty() {
            all.push(format!(
                "the problem compares bytes, so these files keep their CRLF, byte-order mark or \
                 UTF-16: {}",
                list(&self.unconverted, self.unconverted.len())
            ));
        }
        all
    }

    /// Adds what the gate has done to the package that was made from this original.
    #[must_use]
    pub fn with_conversions_of(self, package: Self) -> Self {
        Self {
            normalised: package.normalised,
            unconverted: package.unconverted,
            waiver: package.waiver,
            ..self
        }
    }
}

impl ProblemReport {
    /// Describes the package that was made from `origin`.
    #[must_use]
    pub fn new(
        package: &ProblemPackage,
        origin: &ImportOrigin,
        missing_tools: BTreeSet<String>,
    ) -> Self {
        let time = match package.time_limit {
            TimeLimit::Given { limit, .. } if !package.kind.submit_answer => Some(limit),
            _ => None,
        };
        let memory = package
            .limits
            .memory_given
            .then_some(package.limits.memory_bytes);
        let all = || package.testcases.iter();
        let times = all().filter_map(|it| it.limits.time.or(time));
        Self {
            format: origin.format.clone(),
            scored: package.kind.scoring,
            testcases: all().len(),
            samples: all().filter(|it| it.is_sample).count(),
            time_limits_ms: distinct(times.map(|it| (it.as_secs_f64() * 1e3).round() as u64)),
            memory_limits_bytes: distinct(all().filter_map(|it| it.limits.memory_bytes.or(memory))),
            comparisons: distinct(all().map(|it| comparison(package, it))),
            joined_folders: distinct(origin.joined.iter().cloned()),
            unused: origin.unused.iter().take(MAX_LISTED).cloned().collect(),
            unused_count: origin.unused.len(),
            absent: origin.absent.iter().take(MAX_LISTED).cloned().collect(),
            normalised: origin.normalised.iter().take(MAX_LISTED).cloned().collect(),
            normalised_count: origin.normalised.len(),
            missing_tools: distinct(missing_tools.into_iter()),
        }
    }

    /// Shortens the lists until the report has at most `bytes` as JSON, or they are empty.
    pub fn shorten_to(&mut self, bytes: usize) {
        let mut max = MAX_LISTED;
        while max > 0 && serde_json::to_vec(&*self).is_ok_and(|json| json.len() > bytes) {
            max /= 2;
            self.unused.truncate(max);
            self.absent.truncate(max);
            self.normalised.truncate(max);
            self.comparisons.truncate(max);
            self.missing_tools.truncate(max);
            self.time_limits_ms.truncate(max);
            self.memory_limits_bytes.truncate(max);
        }
    }

    /// Returns the report as text: a summary, and a line for each kind of finding.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let Self {
            format,
            testcases,
            samples,
            ..
        } = self;
        let kind = if self.scored { "scored" } else { "pass-fail" };
        let mut lines = vec![format!(
            "format: {format}, {kind}; testcases: {testcases} (samples: {samples}); time: {}; \
             memory: {}; comparison: {}",
            range(&self.time_limits_ms, 1e3, "s").unwrap_or("not set".to_owned()),
            range(&self.memory_limits_bytes, 1_048_576.0, "MiB")
                .unwrap_or("the server's default".to_owned()),
            list(&self.comparisons, self.comparisons.len())
        )];
        let unused = Vec::from_iter(self.unused.iter().map(Unused::describe));
        lines.extend(findings(
            &self.absent,
            &unused,
            self.unused_count,
            &self.joined_folders,
        ));
        lines.extend(conversions(&self.normalised, self.normalised_count));
        if !self.missing_tools.is_empty() {
            lines.push(format!("not installed: {}", self.missing_tools.join(", ")));
        }
        lines
    }
}

/// Names the first different remedies.
fn remedies<'a>(suspects: impl Iterator<Item = &'a Unused>) -> String {
    let all = BTreeSet::from_iter(suspects.filter_map(|it| it.remedy.as_deref()));
    let named = Vec::from_iter(all.into_iter().take(MAX_NAMED));
    match named.is_empty() {
        true => "correct the problem".to_owned(),
        false => one_line::cleaned(&named.join("; ")),
    }
}

fn findings(absent: &[Absent], unused: &[String], count: usize, joined: &[String]) -> Vec<String> {
    let absent = Vec::from_iter(absent.iter().map(Absent::describe));
    let all = [
        ("missing", &absent[..], absent.len()),
        ("not used", unused, count),
        ("folders joined into one problem", joined, joined.len()),
    ];
    let found = all.into_iter().filter(|(_, _, count)| *count > 0);
    found
        .map(|(title, names, count)| format!("{title}: {}", list(names, count)))
        .collect()
}

fn conversions(files: &[Normalised], count: usize) -> Option<String> {
    let named = files.iter().take(MAX_NAMED);
    let named = Vec::from_iter(named.map(|it| format!("{} ({})", it.path, it.changes)));
    (count > 0).then(|| format!("{CONVERSION_WARNING}: {}", list(&named, count)))
}

fn comparison(package: &ProblemPackage, testcase: &Testcase) -> String {
    if let OutputValidation::Custom { validators, .. } = &package.validation {
        let each = validators.iter().map(|it| {
            format!(
                "the program {} ({})",
                it.name,
                it.convention.protocol().name()
            )
        });
        return Vec::from_iter(each).join(" and ");
    }
    let flags = &testcase.flags;
    let unit = match &flags.preset {
        Some(preset) => return preset.to_string(),
        None if package.function.is_some() => "values",
        None if flags.space_change_sensitive => "exact",
        None if flags.line_sensitive => "lines",
        None => "tokens",
    };
    let mut words = vec![unit.to_owned()];
    words.extend((!flags.case_sensitive).then(|| "in any letter case".to_owned()));
    let tolerances = testcase
        .validator_flags
        .array_windows()
        .filter(|[flag, _]| flag.ends_with("tolerance"));
    words.extend(tolerances.map(|it| format!("with {:.100}", it.join(" "))));
    words.join(" ")
}

fn distinct<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    BTreeSet::from_iter(items)
        .into_iter()
        .take(MAX_LISTED)
        .collect()
}

fn range(values: &[u64], divisor: f64, unit: &str) -> Option<String> {
    let shown = |value: &u64| *value as f64 / divisor;
    match values {
        [] => None,
        [only] => Some(format!("{} {unit}", shown(only))),
        [least, .., max] => Some(format!("{} to {} {unit}", shown(least), shown(max))),
    }
}

/// Names the first of `count` things, without the control characters that a terminal would obey.
fn list(names: &[String], count: usize) -> String {
    let named = &names[..names.len().min(MAX_NAMED)];
    let text = one_line::cleaned(&named.join(", "));
    match count.saturating_sub(named.len()) {
        0 => text,
        more => format!("{text} and {more} more"),
    }
}
