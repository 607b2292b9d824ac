//! Writes the jury's solutions, and their expected results into `submissions.yaml`.

use judging::packages::PackageError;
use judging::verdicts::Verdict;
use judging::verdicts::Verdict::{Ac, Mle, Ole, Rte, Tle, Wa};
use serde_json::{Map, Value, json};

use super::names::{self, Paths};
use super::output::Output;
use super::scoring::Layout;
use crate::model::{ExpectedResult, Problem, Solution};
use crate::source::base_name;

/// The maximum number of requirements of one solution for the same tests.
const MAX_REQUIREMENTS: usize = 16;

/// Returns the path of each solution below `submissions/`.
pub(super) fn paths(problem: &Problem) -> Vec<String> {
    let mut paths = Paths::default();
    let path = |solution: &Solution| {
        let name = names::valid(&solution.program.main);
        paths.claim(&format!("{}/{name}", directory(solution)))
    };
    problem.solutions.iter().map(path).collect()
}

/// Returns the copies that make a submission of all answers.
pub(super) fn of_answers(layout: &Layout) -> impl Iterator<Item = (String, String)> {
    layout.tests.iter().map(|stem| {
        let copy = format!("submissions/other/answers/{}.txt", base_name(stem));
        (format!("data/{stem}.ans"), copy)
    })
}

pub(super) fn write(
    problem: &Problem,
    layout: &Layout,
    out: &mut Output<'_>,
) -> Result<(), PackageError> {
    const SETTINGS: &str = "submissions/submissions.yaml";
    for (solution, name) in problem.solutions.iter().zip(paths(problem)) {
        let program = &solution.program;
        let path = format!("submissions/{name}");
        match &program.files[..] {
            [only] => out.copy(&path, &only.content)?,
            _ => out.program(&path, program)?,
        }
        let mut entry = Map::new();
        if let Some(language) = &program.language {
            entry.insert("language".to_owned(), json!(language));
        }
        if program.files.len() > 1 && program.main.ends_with(".py") {
            entry.insert("entrypoint".to_owned(), json!(program.main));
        }
        if solution.is_main {
            entry.insert("model_solution".to_owned(), json!(true));
        }
        for (index, expected) in solution.expected.iter().enumerate() {
            let mut scope = match &expected.subtask {
                None if index == 0 => {
                    entry.extend(requirement(expected));
                    continue;
                }
                None => "*".to_owned(),
                Some(subtask) => layout.scope(subtask).ok_or_else(|| {
                    let main = &program.main;
                    out.error(format!(
                        "{main} expects a result in the unknown subtask {subtask}"
                    ))
                })?,
            };
            // Braces give a second requirement for the same tests a key of its own.
            while entry.contains_key(&scope) {
                scope = format!("{{{scope}}}");
                if scope.matches('{').count() == MAX_REQUIREMENTS {
                    let main = &program.main;
                    return Err(out.error(format!(
                        "{main} has more than {MAX_REQUIREMENTS} expected results for one subtask"
                    )));
                }
            }
            entry.insert(scope, requirement(expected).into());
        }
        if !entry.is_empty() {
            out.set(SETTINGS, &name, entry.into());
        }
    }
    Ok(())
}

/// Returns the standard directory whose own requirement follows from the solution's, or `other`,
/// which has none.
fn directory(solution: &Solution) -> &'static str {
    let Some(all) = solution.expected.iter().find(|it| it.subtask.is_none()) else {
        return "other";
    };
    let within = |some: &[Verdict], set: &[Verdict]| {
        !some.is_empty() && some.iter().all(|verdict| set.contains(verdict))
    };
    let fails_by = |set: &[Verdict]| {
        within(&all.required, set) && within(&all.permitted, &[set, &[Ac]].concat())
    };
    let directories = [
        ("accepted", within(&all.permitted, &[Ac])),
        ("wrong_answer", fails_by(&[Wa, Ole])),
        ("time_limit_exceeded", fails_by(&[Tle])),
        ("run_time_error", fails_by(&[Rte, Mle])),
        ("rejected", within(&all.required, &[Wa, Tle, Rte, Mle, Ole])),
    ];
    let found = directories.into_iter().find(|(_, fits)| *fits);
    found.map_or("other", |(name, _)| name)
}

fn requirement(expected: &ExpectedResult) -> Map<String, Value> {
    let mut map = Map::new();
    for (key, verdicts) in [
        ("permitted", &expected.permitted),
        ("required", &expected.required),
    ] {
        if !verdicts.is_empty() {
            map.insert(key.to_owned(), json!(verdicts));
        }
    }
    if let Some(score) = &expected.score {
        map.insert("score".to_owned(), json!(score));
    }
    if let Some(share) = expected.share {
        map.insert("score".to_owned(), json!(share));
    }
    map
}
