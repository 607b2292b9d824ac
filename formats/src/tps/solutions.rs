//! Reads the jury's solutions and their verdicts.

use judging::packages::LintRule;
use judging::verdicts::Verdict::{Ac, Rte, Tle, Wa};
use serde_json::{Map, json};

use super::task::Task;
use crate::model::scoring::Subtask;
use crate::model::{ExpectedResult, Problem, Solution};
use crate::olympiad::settings::Settings;
use crate::olympiad::{MAX_SOLUTIONS, Result, full_score, graders, programs, within};
use crate::source::ProblemDir;

const PATH: &str = "solutions.json";

pub(super) fn read(task: &Task<'_>, problem: &Problem) -> Result<Vec<Solution>> {
    let source = task.settings.source;
    let (dir, all) = match source.is_file(PATH) && !task.is_export {
        true => ("solution", Settings::json(source, PATH)?),
        false => ("solutions", exported(source)?),
    };
    if all.map.len() > MAX_SOLUTIONS {
        return Err(source.limit_error(all.path, "solutions", MAX_SOLUTIONS as u64));
    }
    let mut solutions: Vec<Solution> = Vec::new();
    for name in all.map.keys() {
        let path = format!("{dir}/{name}");
        let entry = all.nested(name)?;
        if source.find(&path)?.is_none() || programs::language(name).is_none() {
            source.warn_as(
                &path,
                LintRule::Missing,
                "is left out, because it is missing or is not a source",
            );
            continue;
        }
        let Some(program) = graders::solution(source, &path, &problem.judging.graders)? else {
            continue;
        };
        let verdict = entry.text("verdict")?.unwrap_or_default().to_lowercase();
        let is_model = matches!(verdict.as_str(), "model_solution" | "model");
        solutions.push(Solution {
            program,
            is_main: is_model && solutions.iter().all(|solution| !solution.is_main),
            expected: expectations(&entry, &verdict, &problem.scoring.subtasks)?,
        });
    }
    Ok(solutions)
}

/// Lists the solutions of an export, in which each directory is named after a verdict.
fn exported(source: &ProblemDir) -> Result<Settings<'_>> {
    let path = "solutions";
    let mut map = Map::new();
    for file in source.files_below(path)? {
        if programs::language(&file.name).is_some() {
            let verdict = file.name.split_once('/').map(|(dir, _)| dir);
            map.insert(file.name.clone(), json!({"verdict": verdict}));
        }
    }
    Ok(Settings { source, path, map })
}

/// Authors rarely list every subtask that a failing solution passes, so a failure is expected in
/// any test. An exception must hold in its own subtask.
fn expectations(
    entry: &Settings<'_>,
    verdict: &str,
    subtasks: &[Subtask],
) -> Result<Vec<ExpectedResult>> {
    let except = entry.nested("except")?;
    for name in except
        .map
        .keys()
        .filter(|name| subtasks.iter().all(|it| it.name != **name))
    {
        entry.warn(format!(
            "the exception for the unknown subtask {name} is not checked"
        ));
    }
    let mut expected = Vec::new();
    let mut others = Vec::new();
    for subtask in subtasks {
        match except.text(&subtask.name)? {
            Some(verdict) => {
                expected.extend(meaning(entry, &verdict).map(|it| within(subtask, &it)))
            }
            None => others.push(subtask),
        }
    }
    match meaning(entry, verdict) {
        Some(general) if general == full_score() && others.len() < subtasks.len() => {
            expected.extend(others.iter().map(|subtask| within(subtask, &general)));
        }
        // Of a whole solution, "partially correct" also means that it solves only some subtasks.
        Some(general) if !others.is_empty() && general == partial() => expected.insert(0, failed()),
        Some(general) if !others.is_empty() => expected.insert(0, general),
        _ => {}
    }
    Ok(expected)
}

fn meaning(entry: &Settings<'_>, verdict: &str) -> Option<ExpectedResult> {
    let required: &[_] = match verdict.to_lowercase().trim_end_matches("_exceeded") {
        "" | "unknown_verdict" => return None,
        "model_solution" | "model" | "correct" | "accepted" | "ac" => return Some(full_score()),
        "partially_correct" | "partial" | "pc" => return Some(partial()),
        "failed" | "fail" => return Some(failed()),
        "incorrect" | "wrong_answer" | "wrong" | "wa" => &[Wa],
        "protocol_violation" | "security_violation" | "pv" | "sv" => &[Wa],
        "time_limit" | "tle" | "tl" => &[Tle],
        // TPS does not tell these two apart.
        "runtime_error" | "rte" | "re" | "memory_limit" | "mle" | "ml" => &[Rte],
        "time_limit_and_runtime_error" | "tle_rte" => &[Tle, Rte],
        _ => {
            entry.warn(format!(
                "the verdict {verdict} is unknown, so it is not checked"
            ));
            return None;
        }
    };
    Some(ExpectedResult::with_verdicts(&[], required))
}

/// A run with a partial score counts as both AC and WA.
fn partial() -> ExpectedResult {
    ExpectedResult::with_verdicts(&[Ac], &[Wa])
}

fn failed() -> ExpectedResult {
    ExpectedResult::with_verdicts(&[], &[Wa, Tle, Rte])
}
