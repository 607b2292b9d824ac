//! Turns a scored problem into one in which a submission must pass every test in full.

use judging::packages::PackageError;
use judging::verdicts::Verdict::{Ac, Mle, Ole, Rte, Tle, Wa};

use crate::model::judging::Protocol;
use crate::model::scoring::{Aggregation, Scoring};
use crate::model::{ExpectedResult, Problem, ScoreFraction};
use crate::source::ProblemDir;

pub(crate) fn apply(source: &ProblemDir, problem: &mut Problem) -> Result<(), PackageError> {
    if problem.scoring.subtasks.is_empty() {
        return Ok(());
    }
    refuse_measured_tests(source, problem)?;
    problem.scoring = Scoring {
        language_factors: std::mem::take(&mut problem.scoring.language_factors),
        ..Scoring::default()
    };
    for solution in &mut problem.solutions {
        solution.expected = Vec::from_iter(without_points(&solution.expected));
    }
    Ok(())
}

/// Refuses a problem in which only the points of a test say whether it has passed.
fn refuse_measured_tests(source: &ProblemDir, problem: &Problem) -> Result<(), PackageError> {
    let refused = |what: &str| {
        Err(source.unsupported_error("", format!("{what}, so the problem cannot be pass-fail")))
    };
    let mut subtasks = problem.scoring.subtasks.iter();
    if subtasks.any(|it| matches!(it.aggregation, Aggregation::Threshold(_))) {
        return refused("a subtask has a threshold");
    }
    for checker in problem
        .judging
        .checker
        .iter()
        .chain(&problem.judging.interactor)
    {
        let signs: &[&str] = match checker.protocol {
            Protocol::Testlib | Protocol::DmojTestlib => {
                &["quitp(", "(_points", "\"points", "'points"]
            }
            Protocol::HydroTestlib => &["score(%", "score({", "score(\""],
            _ => continue,
        };
        let program = &checker.program;
        for file in program
            .files
            .iter()
            .filter(|it| it.name == program.main || program.other_sources.contains(&it.name))
        {
            let text = source.searchable_text_of(&file.content)?;
            if signs.iter().any(|sign| text.contains(sign)) {
                return refused(&format!("{} gives a number of points", file.name));
            }
        }
    }
    Ok(())
}

/// Returns what still follows from the expected results of a solution.
fn without_points(all: &[ExpectedResult]) -> Option<ExpectedResult> {
    let must_fail = |it: &ExpectedResult| {
        let loses_points =
            it.subtask.is_none() && it.share.is_some_and(|it| it != ScoreFraction::Full);
        loses_points || !it.required.is_empty() && !it.required.contains(&Ac)
    };
    if all.iter().any(must_fail) {
        return Some(ExpectedResult::with_verdicts(
            &[],
            &[Wa, Tle, Rte, Mle, Ole],
        ));
    }
    // A stated score may be a partial one.
    let must_pass =
        |it: &ExpectedResult| it.subtask.is_none() && it.permitted == [Ac] && it.score.is_none();
    all.iter().any(must_pass).then(ExpectedResult::accepted)
}
