//! Writes an imported problem as a package. The same problem always gives the same bytes.

mod judging;
pub(crate) mod names;
mod output;
mod plan;
mod public;
mod scoring;
mod solutions;
pub(crate) mod yaml;

use std::path::Path;
use std::time::Duration;

use ::judging::packages::{EXCEPTIONS_FILE, KEEP_BYTES_KEY};
use ::judging::packages::{
    EXTENDED_FORMAT_VERSION, IO_FILE_NAME_RULE, PackageError, is_valid_io_file_name,
};
use serde_json::json;

pub(crate) use self::output::{Output, is_path};
use self::scoring::Layout;
use super::finishing::{MIB, PENDING_FILE};
use super::model::{Answer, DataKind, Input, Problem};
use super::plan::BuildPlan;
use super::source::ProblemDir;

/// The maximum number of jury solutions.
const MAX_SOLUTIONS: usize = 1000;

/// Writes `problem` into `target`, and returns the plan for its missing tests.
pub(crate) fn write(
    mut problem: Problem,
    source: &ProblemDir,
    target: &Path,
    max_bytes: u64,
) -> Result<BuildPlan, PackageError> {
    check(&problem, source)?;
    let mut solution_files = None;
    if problem.output_only {
        solution_files = Some((problem.input_file.take(), problem.output_file.take()));
        name_after_answers(&mut problem);
    }
    let problem = &problem;
    let mut out = Output::new(source, target, max_bytes);
    metadata(problem, &mut out);
    let layout = scoring::write(problem, &mut out)?;
    judging::write(problem, &layout, &mut out)?;
    solutions::write(problem, &layout, &mut out)?;
    let mut plan = plan::write(problem, &layout, &mut out)?;
    plan.solution_files = solution_files;
    tests(problem, &layout, &mut out)?;
    public::statements(problem, &mut out)?;
    public::samples(problem, &layout, &mut out)?;
    let mut pending = public::attachments(problem, &layout, &mut out)?;
    pending.removes_solutions = problem.submits_answers;
    if problem.submits_answers {
        pending.copies.extend(solutions::of_answers(&layout));
    }
    if problem.tests.iter().any(|it| it.data == DataKind::Binary) {
        out.set(EXCEPTIONS_FILE, KEEP_BYTES_KEY, json!(["data"]));
    }
    out.text(PENDING_FILE, &json!(pending).to_string())?;
    out.close()?;
    Ok(plan)
}

/// Reports faults in terms of the original, before loading would find them in the package.
fn check(problem: &Problem, source: &ProblemDir) -> Result<(), PackageError> {
    let broken = |message: &str| Err(source.error("", message));
    source.check_test_count("", problem.tests.len())?;
    if problem.solutions.len() > MAX_SOLUTIONS {
        return Err(source.limit_error("", "solutions", MAX_SOLUTIONS as u64));
    }
    if problem.tests.is_empty() {
        return broken("has no tests");
    }
    let own = problem
        .tests
        .iter()
        .map(|it| (it.time_limit, it.memory_bytes));
    let times = Duration::from_millis(1)..=Duration::from_hours(24);
    for (time, memory) in own.chain([(problem.time_limit, problem.memory_bytes)]) {
        if time.is_some_and(|time| !times.contains(&time)) {
            return broken("a time limit must be between 1 ms and 24 hours");
        }
        if memory.is_some_and(|bytes| !(MIB..=MIB * MIB).contains(&bytes)) {
            return broken("a memory limit must be between 1 MiB and 1 TiB");
        }
    }
    let mut files = problem.input_file.iter().chain(&problem.output_file);
    match files.find(|name| !is_valid_io_file_name(name)) {
        Some(name) => broken(&format!(
            "the input or output \"{name}\" must be {IO_FILE_NAME_RULE}"
        )),
        None => Ok(()),
    }
}

/// Submitted answers are matched to testcases by name.
fn name_after_answers(problem: &mut Problem) {
    for test in &mut problem.tests {
        if let Some(name) = &test.answer_name {
            let mut endings = [".ans", ".out", ".txt"].iter();
            let stem = endings.find_map(|ending| name.strip_suffix(ending));
            test.name = names::valid(stem.unwrap_or(name));
        }
    }
}

fn metadata(problem: &Problem, out: &mut Output<'_>) {
    let mut set = |key, value| out.set("problem.yaml", key, value);
    set("problem_format_version", json!(EXTENDED_FORMAT_VERSION));
    if problem.allow_file_writing {
        set("allow_file_writing", json!(true));
    }
    if !problem.names.is_empty() {
        set("name", json!(problem.names));
    }
    for (key, words) in [
        ("keywords", &problem.keywords),
        ("languages", &problem.languages),
    ] {
        if !words.is_empty() {
            set(key, json!(words));
        }
    }
    for (key, name) in [
        ("input_file", &problem.input_file),
        ("output_file", &problem.output_file),
    ] {
        if let Some(name) = name {
            set(key, json!(name));
        }
    }
    if let Some(limit) = problem.time_limit {
        set("limits", json!({"time_limit": limit.as_secs_f64()}));
    }
    for (key, bytes) in [
        ("memory", problem.memory_bytes),
        ("output", problem.output_bytes),
    ] {
        match bytes {
            Some(bytes) if bytes.is_multiple_of(MIB) => set("limits", json!({key: bytes / MIB})),
            Some(bytes) => set("limits", json!({key: bytes as f64 / MIB as f64})),
            None => {}
        }
    }
    if problem.output_only {
        out.add_type("submit-answer");
    }
}

/// Writes the inputs and answers that the problem contains.
fn tests(problem: &Problem, layout: &Layout, out: &mut Output<'_>) -> Result<(), PackageError> {
    for (test, stem) in problem.tests.iter().zip(&layout.tests) {
        if let Input::Given(content) = &test.input {
            out.data(&format!("data/{stem}.in"), content, test.data)?;
        }
        if let Answer::Given(content) = &test.answer {
            out.data(&format!("data/{stem}.ans"), content, test.data)?;
        }
    }
    Ok(())
}
