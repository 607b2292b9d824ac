//! Adapts the scoring to `linecount`, the only checker that gives points to a failed case.

use super::init;
use crate::model::Problem;
use crate::model::judging::ComparisonPreset;
use crate::model::scoring::{Aggregation, PassRule, Subtask, SubtaskTest};
use crate::source::ProblemDir;

/// Returns whether a test is judged by `linecount`.
pub(super) fn judges(problem: &Problem, test: usize) -> bool {
    comparison(problem, test) == Some(ComparisonPreset::DmojLinecount)
}

/// Makes partial points count as a failure.
pub(super) fn adapt(source: &ProblemDir, problem: &mut Problem) {
    let tests = || 0..problem.tests.len();
    if !tests().any(|test| judges(problem, test)) {
        return;
    }
    if tests().any(|it| {
        matches!(
            comparison(problem, it),
            Some(ComparisonPreset::DmojLinematches { .. })
        )
    }) {
        let message = "partial points of linecount do not count as a failure beside linematches";
        return source.warn(init::PATH, message);
    }
    problem.scoring.pass = PassRule::FullScore;
    for mut subtask in std::mem::take(&mut problem.scoring.subtasks) {
        // A failure skips the rest of a batch, so only the last case can give it partial points.
        if let [earlier @ .., _] = &subtask.tests[..]
            && subtask.aggregation == Aggregation::Min
            && earlier.iter().any(|it| judges(problem, it.test))
        {
            let name = format!("{}-start", subtask.name);
            problem.scoring.subtasks.push(Subtask {
                requires: std::mem::replace(&mut subtask.requires, vec![name.clone()]),
                name,
                points: Some(0.0),
                aggregation: Aggregation::Min,
                tests: earlier
                    .iter()
                    .map(|it| SubtaskTest::from(it.test))
                    .collect(),
            });
        }
        problem.scoring.subtasks.push(subtask);
    }
}

fn comparison(problem: &Problem, test: usize) -> Option<ComparisonPreset> {
    match problem.tests.get(test)?.checker_args.last() {
        Some(name) => ComparisonPreset::named(name),
        None => problem.judging.comparison.clone(),
    }
}
