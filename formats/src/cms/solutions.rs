//! Reads the solutions in `sol/`, and the results that their `@check` comments expect.

use judging::verdicts::Verdict::{Ac, Mle, Rte, Tle, Wa};

use crate::model::scoring::Subtask;
use crate::model::{ExpectedResult, Problem, Solution};
use crate::olympiad::{
    MAX_SOLUTIONS, Result, full_score, graders, programs, split_extension, within,
};
use crate::source::ProblemDir;

/// The maximum work for all patterns: the sum of each one's length times that of each name.
const MAX_MATCHING_STEPS: usize = 20_000_000;
/// What each comparison counts in addition.
const STEPS_PER_MATCH: usize = 100;

pub(super) fn read(source: &ProblemDir, problem: &Problem) -> Result<Vec<Solution>> {
    let main = programs::find(source, &["sol/solution", "sol/soluzione"]);
    let mut solutions = Vec::new();
    let mut steps = 0;
    let graders = &problem.judging.graders;
    for file in source.files("sol")? {
        let path = format!("sol/{}", file.name);
        let is_grader = matches!(split_extension(&file.name).0, "grader" | "stub")
            || graders
                .iter()
                .flat_map(|it| &it.files)
                .any(|it| it.name == file.name);
        if is_grader || programs::language(&path).is_none() {
            continue;
        }
        if solutions.len() == MAX_SOLUTIONS {
            return Err(source.limit_error("sol", "solutions", MAX_SOLUTIONS as u64));
        }
        let Some(program) = graders::solution(source, &path, graders)? else {
            continue;
        };
        let is_main = main.as_ref() == Some(&path);
        let subtasks = &problem.scoring.subtasks;
        let mut expected = checks(source, &path, subtasks, &mut steps)?;
        let is_full = subtasks
            .iter()
            .all(|it| expected.contains(&within(it, &full_score())));
        if (is_full && expected.len() == subtasks.len()) || (is_main && expected.is_empty()) {
            expected = vec![full_score()];
        }
        solutions.push(Solution {
            program,
            is_main,
            expected,
        });
    }
    Ok(solutions)
}

fn checks(
    source: &ProblemDir,
    path: &str,
    subtasks: &[Subtask],
    steps: &mut usize,
) -> Result<Vec<ExpectedResult>> {
    let text = source.searchable_text_of(&programs::source_file(source, path)?)?;
    let mut found = vec![Vec::new(); subtasks.len()];
    for (_, check) in text.lines().filter_map(|line| line.split_once("@check-")) {
        let (kind, patterns) = check.split_once(':').unwrap_or((check, ""));
        let Some(expected) = expectation(kind) else {
            source.warn(
                path,
                format!("@check-{kind} is unknown, so it is not checked"),
            );
            continue;
        };
        for pattern in patterns
            .split_whitespace()
            .take_while(|it| !["*/", "*)", "}"].contains(it))
        {
            let mut is_used = false;
            for (subtask, found) in subtasks.iter().zip(&mut found) {
                *steps += pattern.len() * subtask.name.len() + STEPS_PER_MATCH;
                if *steps > MAX_MATCHING_STEPS {
                    return Err(source.error(path, "the solutions have too many @check patterns"));
                }
                if matches(pattern, &subtask.name) {
                    is_used = true;
                    let expected = within(subtask, &expected);
                    found.retain(|known| *known != expected);
                    found.push(expected);
                }
            }
            if !is_used {
                source.warn(path, format!("@check-{kind}: {pattern} matches no subtask"));
            }
        }
    }
    Ok(found.concat())
}

fn expectation(kind: &str) -> Option<ExpectedResult> {
    Some(match kind {
        "accepted" => full_score(),
        // A run with a partial score counts as both verdicts.
        "partial-score" => ExpectedResult::with_verdicts(&[Ac], &[Wa]),
        "wrong-answer" => ExpectedResult::with_verdicts(&[], &[Wa]),
        "time-limit-exceeded" | "wall-time-limit-exceeded" => {
            ExpectedResult::with_verdicts(&[], &[Tle])
        }
        "memory-limit-exceeded" => ExpectedResult::with_verdicts(&[], &[Mle]),
        "runtime-error" => ExpectedResult::with_verdicts(&[], &[Rte]),
        "zero" => ExpectedResult {
            score: Some((0.0, 0.0)),
            ..ExpectedResult::default()
        },
        _ => return None,
    })
}

/// Matches a pattern in which `*` stands for any characters, and `?` for one.
fn matches(pattern: &str, name: &str) -> bool {
    // For each length, whether the pattern so far matches that many characters of the name.
    let mut matched = vec![false; name.chars().count() + 1];
    matched[0] = true;
    for symbol in pattern.chars() {
        let mut next = vec![symbol == '*' && matched[0]];
        for (index, letter) in name.chars().enumerate() {
            next.push(match symbol {
                '*' => next[index] || matched[index + 1],
                _ => matched[index] && (symbol == '?' || symbol == letter),
            });
        }
        matched = next;
    }
    matched.last() == Some(&true)
}
