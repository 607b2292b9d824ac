//! What the importers of CMS and TPS share. Tasks of both formats are judged by CMS.

pub(crate) mod graders;
pub(crate) mod programs;
pub(crate) mod public;
pub(crate) mod settings;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod tools;

use judging::packages::PackageError;
use judging::validation::ComparisonPreset;

use super::model::scoring::{Aggregation, Subtask};
use super::model::{Answer, ExpectedResult, Problem, ScoreFraction};
use super::source::ProblemDir;

/// The maximum number of subtasks, and of TPS's testsets.
pub(crate) const MAX_SUBTASKS: usize = 500;
/// The maximum length of the name of a subtask, in bytes.
pub(crate) const MAX_NAME_BYTES: usize = 200;
/// The maximum number of jury solutions.
pub(crate) const MAX_SOLUTIONS: usize = 500;

pub(crate) type Result<T, E = PackageError> = std::result::Result<T, E>;

/// Returns a problem that is compiled and compared as in CMS.
pub(crate) fn problem() -> Problem {
    let mut problem = Problem::default();
    problem.judging.comparison = Some(ComparisonPreset::Cms);
    problem.judging.defines = vec!["EVAL".to_owned()];
    problem
}

/// Returns a subtask that earns its points times the least outcome.
pub(crate) fn subtask(name: &str, points: f64, tests: impl IntoIterator<Item = usize>) -> Subtask {
    Subtask {
        name: name.to_owned(),
        points: Some(points),
        tests: tests.into_iter().map(Into::into).collect(),
        ..Subtask::default()
    }
}

/// Returns a subtask that divides `points` evenly among all `count` tests.
pub(crate) fn even_shares(points: f64, count: usize) -> Subtask {
    Subtask {
        aggregation: Aggregation::Sum,
        ..subtask("all", points, 0..count)
    }
}

/// Removes the subtasks without tests, which must have no points. `path` defines them.
pub(crate) fn remove_empty(
    source: &ProblemDir,
    path: &str,
    subtasks: &mut Vec<Subtask>,
) -> Result<()> {
    let mut empty = subtasks.iter().filter(|subtask| subtask.tests.is_empty());
    if let Some(Subtask { name, .. }) = empty.find(|subtask| subtask.points != Some(0.0)) {
        return Err(source.error(path, format!("the subtask {name} has points but no tests")));
    }
    subtasks.retain(|subtask| !subtask.tests.is_empty());
    Ok(())
}

/// Returns whether a subtask may have this score.
pub(crate) fn is_points(points: &f64) -> bool {
    (0.0..=1e9).contains(points)
}

/// Expects the full score.
pub(crate) fn full_score() -> ExpectedResult {
    ExpectedResult {
        share: Some(ScoreFraction::Full),
        ..ExpectedResult::accepted()
    }
}

/// Restricts an expectation to a subtask.
pub(crate) fn within(subtask: &Subtask, expected: &ExpectedResult) -> ExpectedResult {
    ExpectedResult {
        subtask: Some(subtask.name.clone()),
        ..expected.clone()
    }
}

/// Splits a file name into its stem and its extension, which may be empty.
pub(crate) fn split_extension(name: &str) -> (&str, &str) {
    name.rsplit_once('.').unwrap_or((name, ""))
}

/// Splits a line into its first word and the rest.
pub(crate) fn split_word(line: &str) -> (&str, &str) {
    let line = line.trim();
    let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    (word, rest.trim_start())
}

/// Calls `parse` with each line of the file `path` that is not blank. Errors get the line number.
pub(crate) fn each_line(
    source: &ProblemDir,
    path: &str,
    mut parse: impl FnMut(&str) -> Result<(), String>,
) -> Result<()> {
    for (index, line) in source.text(path)?.lines().map(str::trim).enumerate() {
        if !line.is_empty() {
            parse(line).map_err(|why| source.error(path, format!("line {}: {why}", index + 1)))?;
        }
    }
    Ok(())
}

/// Splits a command into words as a shell does.
pub(crate) fn shell_words(command: &str) -> Result<Vec<String>, String> {
    shlex::split(command).ok_or_else(|| "a quote is not closed".to_owned())
}

/// Contestants submit no programs to an output-only task, so it keeps at most the one that makes
/// its answers. The answers are verified instead.
pub(crate) fn replace_output_only_solutions(source: &ProblemDir, problem: &mut Problem) {
    problem.submits_answers = problem.output_only;
    if !problem.output_only || problem.solutions.is_empty() {
        return;
    }
    source.warn(
        "",
        "is output-only, so its answers are verified, not its programs",
    );
    let is_needed = problem
        .tests
        .iter()
        .any(|test| matches!(test.answer, Answer::Solved));
    problem
        .solutions
        .retain(|solution| solution.is_main && is_needed);
    for solution in &mut problem.solutions {
        solution.expected.clear();
    }
}
