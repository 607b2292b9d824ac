//! Imports a Hydro problem: an export with `problem.yaml` and `testdata/`, or the test data alone.

mod config;
mod languages;
mod listing;
mod matching;
mod programs;
mod statements;
mod subtasks;
#[cfg(test)]
mod tests;

use judging::packages::report::Resemblance;

use self::config::{Kind, TestData};
use super::model::{ExpectedResult, Problem, Solution};
use super::nodes::Result;
use super::source::ProblemDir;

pub(crate) fn read(source: &ProblemDir) -> Result<Problem> {
    let data = TestData::of(source);
    let document = data.config()?;
    let config = document.root();
    let kind = config::kind(&config)?;
    for (key, part) in [
        ("checker_type", Resemblance::Checker),
        ("cases", Resemblance::Settings),
        ("subtasks", Resemblance::Settings),
    ] {
        source
            .explicit
            .borrow_mut()
            .extend(config.value(key).map(|_| part));
    }
    let mut problem = Problem {
        time_limit: Some(config::time(&config)?.unwrap_or(config::DEFAULT_TIME)),
        memory_bytes: Some(config::memory(&config)?.unwrap_or(config::DEFAULT_MEMORY_BYTES)),
        output_only: kind == Kind::SubmitAnswer,
        ..Problem::default()
    };
    if kind == Kind::Default
        && let Some(name) = config.text("filename")?
    {
        problem.input_file = Some(format!("{name}.in"));
        problem.output_file = Some(format!("{name}.out"));
    }
    programs::read(&data, &config, kind, &mut problem)?;
    subtasks::add(&data, &config, listing::read(&data, &config)?, &mut problem)?;
    statements::read(source, kind, &mut problem)?;
    if !problem.output_only {
        languages::read(&config, &mut problem)?;
        problem.solutions = solutions(source)?;
    }
    Ok(problem)
}

/// Reads the model solutions, which Hydro submits when it imports a problem.
fn solutions(source: &ProblemDir) -> Result<Vec<Solution>> {
    let mut solutions = Vec::new();
    for file in source.files("std")? {
        let Some(language) = languages::of_file(&file.name) else {
            source.warn(
                file.content.path(),
                "is left out, because its language is unknown",
            );
            continue;
        };
        let program = language.program(file);
        solutions.push(Solution {
            program,
            is_main: false,
            expected: vec![ExpectedResult::accepted()],
        });
    }
    Ok(solutions)
}
