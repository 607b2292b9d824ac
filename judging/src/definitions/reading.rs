//! Describes a package in the terms of a definition, for the people and programs that edit it.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Serialize;
use utoipa::ToSchema;

use super::body::{Comparison, Group, GroupScoring, LanguageFactors, Solution};
use super::group_names::group_name;
use super::rewriting::{self, CheckerSource};
use super::testcases::group_of;
use super::{language_factors, statements};
use crate::functions::Signature;
use crate::packages::{
    OutputValidation, ProblemPackage, ScoreAggregation, Scoring, Testcase, TimeLimit,
};
use crate::validation::{Flags, Tolerance};

/// The size of the largest file whose content is shown.
const MAX_TEXT_BYTES: u64 = 1 << 20;

/// The editable parts of a problem, without the content of its testcases.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Definition {
    /// The hash of this version, for `If-Match`.
    hash: String,
    name: String,
    /// Null if the limit is measured.
    time_limit_ms: Option<u64>,
    memory_limit_bytes: u64,
    output_limit_bytes: u64,
    /// The factors of the time and memory limits, by the ids of languages.
    #[schema(required = false)]
    language_factors: BTreeMap<String, LanguageFactors>,
    /// The main statement. Null unless it is in Markdown.
    statement: Option<String>,
    /// Its language: `en`, unless the problem has statements only in other languages.
    #[schema(required = false)]
    statement_language: String,
    /// The statements in the other languages. Each is null unless it is in Markdown.
    #[schema(required = false)]
    translations: BTreeMap<String, Option<String>>,
    /// Whether the main statement is there as a PDF.
    #[schema(required = false)]
    has_statement_pdf: bool,
    /// The names of the images beside the statements.
    #[schema(required = false)]
    statement_images: Vec<String>,
    /// The comparison of the first testcase. Null if the problem has a checker.
    comparison: Option<Comparison>,
    tolerance: Option<f64>,
    /// Whether that comparison ignores letter case. Null without one, and in a function problem.
    #[schema(required = false)]
    ignore_case: Option<bool>,
    /// The files of the checker.
    checker_files: Vec<String>,
    /// The checker, if it is one source file without settings of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    checker_source: Option<CheckerSource>,
    /// The signature of a function problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    function: Option<Signature>,
    input_file: Option<String>,
    output_file: Option<String>,
    /// The allowed languages and environments. Empty: all.
    languages: Vec<String>,
    /// Whether Python starts once for a submission and forks for each testcase.
    fork_server: bool,
    /// The version of JavaScript's priority queues, if a function problem has chosen one.
    #[serde(skip_serializing_if = "Option::is_none")]
    priority_queue_version: Option<u8>,
    /// The groups, if they have points.
    groups: Vec<Group>,
    /// Present if the package has `scoring.yaml`. Edits cannot add or remove testcases then.
    #[serde(skip_serializing_if = "Option::is_none")]
    subtasks: Option<Vec<SubtaskSummary>>,
    /// In judging order.
    testcases: Vec<TestcaseSummary>,
    /// The names of the reference solutions.
    solutions: Vec<String>,
    /// The reference solutions, if sending them as `solutions` loses nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    solution_sources: Option<Vec<Solution>>,
    /// Whether sending all `testcases` and `groups` again loses nothing but the testcases' names.
    #[schema(required = false)]
    plain_testcases: bool,
}

/// A testcase without its content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct TestcaseSummary {
    /// Its position in the judging order, from 1.
    number: usize,
    /// Its name in verdicts.
    name: String,
    sample: bool,
    group: Option<String>,
    input_bytes: u64,
    output_bytes: u64,
    /// Present if it has a time limit of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    time_limit_ms: Option<u64>,
    /// Present if it has a memory limit of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    memory_limit_bytes: Option<u64>,
}

/// A subtask of `scoring.yaml`.
#[derive(Debug, Serialize, ToSchema)]
struct SubtaskSummary {
    name: String,
    points: f64,
    /// `min`, `sum`, `max`, `product`, `threshold` or `pass-fail`.
    aggregation: String,
    /// The numbers of its testcases.
    testcases: Vec<usize>,
    /// The subtasks that must pass.
    requires: Vec<String>,
}

/// A testcase with its content.
#[derive(Debug, Serialize, ToSchema)]
pub struct TestcaseContent {
    #[serde(flatten)]
    summary: TestcaseSummary,
    /// Null if it is not UTF-8 or has more than 1 MiB. Download the package to get it.
    input: Option<String>,
    /// Null if it is not UTF-8 or has more than 1 MiB.
    output: Option<String>,
}

impl Definition {
    /// Describes a package. Blocks.
    #[must_use]
    pub fn of(package: &ProblemPackage) -> Self {
        let language = statements::main_language_of(package);
        let mut texts = statements::texts_of(package);
        let (flags, validators) = match &package.validation {
            OutputValidation::Default(_) => {
                (package.testcases.first().map(|it| &it.flags), &[][..])
            }
            OutputValidation::Custom { validators, .. } => (None, &validators[..]),
        };
        let files = validators.iter().flat_map(|it| &it.files);
        Self {
            hash: package.hash.to_string(),
            name: package.name.clone(),
            time_limit_ms: time_limit_ms(package),
            memory_limit_bytes: package.limits.memory_bytes,
            output_limit_bytes: package.limits.output_bytes,
            language_factors: language_factors::of(package),
            statement: texts.remove(language).flatten(),
            statement_language: language.to_owned(),
            translations: texts,
            has_statement_pdf: statements::find(package, language, "pdf").is_some(),
            statement_images: statements::images_of(package),
            comparison: flags.filter(|it| it.preset.is_none()).map(comparison),
            tolerance: flags.and_then(|it| {
                it.absolute
                    .as_ref()
                    .or(it.relative.as_ref())
                    .map(Tolerance::value)
            }),
            ignore_case: flags
                .filter(|flags| flags.preset.is_none() && package.function.is_none())
                .map(|flags| !flags.case_sensitive),
            checker_files: files.map(|it| it.name.clone()).collect(),
            checker_source: rewriting::checker(package, validators),
            function: package.function.clone(),
            solution_sources: rewriting::solutions(package),
            plain_testcases: rewriting::has_plain_testcases(package),
            input_file: package.input_file.clone(),
            languages: package.languages.clone().unwrap_or_default(),
            output_file: package.output_file.clone(),
            fork_server: package.fork_server,
            priority_queue_version: package.priority_queue_version,
            groups: groups(package),
            subtasks: package.scoring.as_deref().map(subtasks),
            testcases: (1..).zip(&package.testcases).map(summary).collect(),
            solutions: package
                .submissions
                .iter()
                .map(|it| it.name.clone())
                .collect(),
        }
    }
}

impl TestcaseContent {
    /// Reads the testcase with this number, from 1. Blocks.
    #[must_use]
    pub fn of(package: &ProblemPackage, number: usize) -> Option<Self> {
        let testcase = package.testcases.get(number.checked_sub(1)?)?;
        Some(Self {
            summary: summary((number, testcase)),
            input: exact_text(&testcase.input),
            output: exact_text(&testcase.answer),
        })
    }
}

/// Returns the time limit that a package states.
pub(super) fn time_limit_ms(package: &ProblemPackage) -> Option<u64> {
    match package.time_limit {
        TimeLimit::Given { limit, .. } => Some((limit.as_secs_f64() * 1000.0).round() as u64),
        TimeLimit::Infer(_) => None,
    }
}

fn summary((number, testcase): (usize, &Testcase)) -> TestcaseSummary {
    TestcaseSummary {
        number,
        name: testcase.name.clone(),
        sample: testcase.is_sample,
        group: group_of(testcase),
        input_bytes: testcase.input_bytes,
        output_bytes: testcase.answer_bytes,
        time_limit_ms: testcase.limits.time.map(|it| it.as_millis() as u64),
        memory_limit_bytes: testcase.limits.memory_bytes,
    }
}

pub(super) fn comparison(flags: &Flags) -> Comparison {
    if flags.space_change_sensitive {
        Comparison::Exact
    } else if flags.line_sensitive {
        Comparison::Lines
    } else if flags.compares_numbers() {
        Comparison::Tolerance
    } else {
        Comparison::Tokens
    }
}

fn subtasks(scoring: &Scoring) -> Vec<SubtaskSummary> {
    let name = |index: &usize| scoring.subtasks[*index].name.clone();
    let summaries = scoring.subtasks.iter().map(|subtask| SubtaskSummary {
        name: subtask.name.clone(),
        points: subtask.points,
        aggregation: subtask.aggregation.name().to_owned(),
        testcases: subtask.testcases.iter().map(|(at, _)| at + 1).collect(),
        requires: subtask.requires.iter().map(name).collect(),
    });
    summaries.collect()
}

fn groups(package: &ProblemPackage) -> Vec<Group> {
    let groups = package.groups.iter().filter_map(|group| {
        let dir = group
            .name
            .strip_prefix("secret/")
            .filter(|it| !it.contains('/'))?;
        Some(Group {
            name: group_name(dir),
            points: Some(group.config.range.1).filter(|it| it.is_finite())?,
            scoring: match group.config.aggregation? {
                ScoreAggregation::Sum => Some(GroupScoring::Each),
                ScoreAggregation::Min => Some(GroupScoring::Min),
                ScoreAggregation::PassFail => Some(GroupScoring::All),
            },
        })
    });
    groups.collect()
}

/// Reads a statement or a program, which may be UTF-16.
pub(super) fn source_text(path: &Path) -> Option<String> {
    is_small(path).then(|| crate::text::read(path).ok())?
}

/// Reads a testcase. Its text has the same bytes, so that writing it again changes nothing.
fn exact_text(path: &Path) -> Option<String> {
    is_small(path).then(|| std::fs::read_to_string(path).ok())?
}

fn is_small(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.len() <= MAX_TEXT_BYTES)
}
