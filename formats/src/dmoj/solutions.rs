//! Reads the solutions in `tests/NAME/test.yml`, the layout of DMOJ's test runner.

use judging::verdicts::Verdict;
use judging::verdicts::Verdict::{Ac, Mle, Ole, Rte, Tle, Wa};
use serde_json::{Map, Value};

use super::{linecount, programs};
use crate::model::scoring::Aggregation;
use crate::model::{ExpectedResult, Problem, Program, Solution};
use crate::nodes;
use crate::nodes::{Document, Node, Result};
use crate::source::{ProblemDir, base_name};

/// The maximum number of solutions.
const MAX_SOLUTIONS: usize = 500;
/// The verdicts that a case can get.
const ANY: [Verdict; 6] = [Ac, Wa, Tle, Mle, Ole, Rte];

/// Returns the solutions. One that cannot be read is left out with a warning.
pub(super) fn read(source: &ProblemDir, problem: &Problem) -> Result<Vec<Solution>> {
    let mut solutions: Vec<Solution> = Vec::new();
    for name in source.dirs("tests")? {
        match of_directory(source, &name, problem) {
            Ok(found) => solutions.extend(found),
            Err(error) => source.warn(&format!("tests/{name}"), format!("is left out: {error}")),
        }
        if solutions.len() > MAX_SOLUTIONS {
            return Err(source.limit_error("tests", "solutions", MAX_SOLUTIONS as u64));
        }
    }
    // Gavel calls a case with partial points accepted.
    if (0..problem.tests.len()).any(|test| linecount::judges(problem, test)) {
        for expected in solutions.iter_mut().flat_map(|it| &mut it.expected) {
            if !expected.permitted.contains(&Ac) {
                expected.permitted.insert(0, Ac);
            }
        }
    }
    Ok(solutions)
}

fn of_directory(source: &ProblemDir, name: &str, problem: &Problem) -> Result<Vec<Solution>> {
    let mut map = Map::new();
    for file in ["test.yml", "test.posix.yml", "test.linux.yml"] {
        let path = format!("tests/{name}/{file}");
        if source.is_file(&path) {
            map.extend(source.yaml(&path)?);
        }
    }
    let document = Document::new(source, &format!("tests/{name}/test.yml"), map);
    let settings = document.root();
    if !settings.mentions("source") || settings.flag("skip")? == Some(true) {
        return Ok(Vec::new());
    }
    check_environment(&settings)?;
    let language = settings.one("language", "a language that Gavel has", |value| {
        programs::language(value.as_str()?)
    })?;
    let mut expected = verdicts(&settings, problem.tests.len())?;
    expected.score = score(&settings, problem).map(|it| (it, it));
    if expected.required.contains(&Mle)
        && let Some(kib) = settings.whole("memory")?
    {
        let message = format!("gives it its own limit of {kib} KiB, which it must exceed");
        return Err(settings.error("memory", &message));
    }
    let solution = |path: &String| {
        let content = source.file(&format!("tests/{name}/{path}"))?;
        let mut program = Program::new(format!("{name}-{}", base_name(path)), content);
        program.language = language.map(str::to_owned);
        Ok(Solution {
            program,
            is_main: false,
            expected: vec![expected.clone()],
        })
    };
    settings.texts("source")?.iter().map(solution).collect()
}

/// Fails for a solution whose result depends on another processor or on DMOJ's Java agent.
fn check_environment(settings: &Node<'_>) -> Result<()> {
    let own = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    if settings.mentions("arch") && !settings.texts("arch")?.iter().any(|it| it == own) {
        return Err(settings.error("arch", &format!("does not include {own}")));
    }
    let feedback = settings.value("feedback").and_then(Value::as_str);
    if feedback.is_some_and(|it| it.starts_with("ca.dmoj.java.Big")) {
        return Err(settings.error("feedback", "needs nobigmath, which is not enforced"));
    }
    Ok(())
}

/// Permits what any case may get, and requires the first failure.
fn verdicts(settings: &Node<'_>, cases: usize) -> Result<ExpectedResult> {
    let mut expected = ExpectedResult::default();
    for case in 0..cases {
        let own = of_case(settings, "cases", case).or(settings.value("expect"));
        let allowed = own.map_or(Some(vec![Ac]), codes).ok_or_else(|| {
            settings.error("expect", "must be the verdict of a run, not CE or IE")
        })?;
        if expected.required.is_empty() && !allowed.contains(&Ac) {
            expected.required.clone_from(&allowed);
        }
        expected.permitted.extend(allowed);
        expected.permitted.sort();
        expected.permitted.dedup();
    }
    Ok(expected)
}

fn codes(value: &Value) -> Option<Vec<Verdict>> {
    let one = |value: &Value| {
        Some(match value.as_str()? {
            "AC" => vec![Ac],
            "WA" => vec![Wa],
            "TLE" => vec![Tle],
            "MLE" => vec![Mle],
            "OLE" => vec![Ole],
            "RTE" | "IR" => vec![Rte],
            // `gavel verify` may run a case that DMOJ skips.
            "SC" | "*" => ANY.into(),
            _ => return None,
        })
    };
    match value {
        Value::Array(all) if all.len() <= 2 * ANY.len() => {
            Some(all.iter().map(one).collect::<Option<Vec<_>>>()?.concat())
        }
        _ => one(value),
    }
}

/// Returns the total score if that of every case is given.
fn score(settings: &Node<'_>, problem: &Problem) -> Option<f64> {
    let mut total = 0.0;
    for subtask in &problem.scoring.subtasks {
        let scores = subtask.tests.iter().map(|member| {
            let own = of_case(settings, "score_cases", member.test);
            nodes::amount(own.or(settings.value("score"))?)
        });
        let scores = scores.collect::<Option<Vec<f64>>>()?.into_iter();
        total += match subtask.aggregation {
            Aggregation::Sum => scores.sum::<f64>(),
            _ => scores.reduce(f64::min)?,
        };
    }
    Some(total)
}

/// Looks a case up in a list, or in a map that counts from 1.
fn of_case<'a>(settings: &Node<'a>, key: &str, index: usize) -> Option<&'a Value> {
    let all = settings.value(key)?;
    all.get(index).or_else(|| all.get((index + 1).to_string()))
}
