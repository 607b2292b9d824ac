//! Imports tasks in the `italy_yaml` format of CMS, with the additions of task-maker.
//!
//! Where the two systems differ, a task with `task.yaml.orig` follows task-maker, and any other
//! follows CMS.

mod cases_gen;
mod outline;
mod scores;
mod solutions;
mod testcases;
#[cfg(test)]
mod tests;

use judging::packages::ProcessIo;

use super::model::judging::{Checker, Protocol};
use super::model::{ManagerProgram, Problem};
use super::olympiad::settings::{MIB, Settings};
use super::olympiad::{self, Result, graders, programs, public, split_extension};
use super::source::ProblemDir;

/// The settings file that only task-maker reads.
const TASK_MAKER: &str = "task.yaml.orig";
/// The maximum number of attachments whose names are tried as the name of the task.
const MAX_TEMPLATES: usize = 20;
/// The keys that are read, and those that task-maker writes for booklets and controllers.
const KEYS: &str = "name title primary_language time_limit memory_limit infile outfile n_input \
    output_only score_type score_type_parameters total_value task_type num_processes user_io \
    output_only_testcases output_optional_testcases difficulty syllabuslevel \
    controller_time_limit controller_wall_time_limit controller_memory_limit \
    controller_process_limit interactive_concurrent";

pub(crate) fn read(source: &ProblemDir) -> Result<Problem> {
    let task = settings(source)?;
    refuse_other_types(&task)?;
    task.warn_of_contest_rules();
    task.warn_unknown(KEYS);
    let mut problem = olympiad::problem();
    problem.output_only = task.flag("output_only")?.unwrap_or(false);
    if !problem.output_only {
        problem.time_limit = task.seconds("time_limit")?;
        problem.memory_bytes = task.bytes("memory_limit", MIB)?;
    }
    public_files(&task, &mut problem)?;
    judging(&task, &mut problem)?;
    let outline = outline::read(&task)?;
    problem.scoring.subtasks = scores::subtasks(&task, &outline)?;
    problem.solutions = solutions::read(source, &problem)?;
    let name = task.text("name")?.unwrap_or_default();
    testcases::add(source, &name, &outline, &mut problem)?;
    olympiad::replace_output_only_solutions(source, &mut problem);
    Ok(problem)
}

/// Reads the settings, and gives the Italian keys their English names.
fn settings(source: &ProblemDir) -> Result<Settings<'_>> {
    let path = if source.is_file(TASK_MAKER) {
        TASK_MAKER
    } else {
        "task.yaml"
    };
    let mut map = source.yaml(path)?;
    for (old, new) in [
        ("nome_breve", "name"),
        ("nome", "title"),
        ("timeout", "time_limit"),
        ("memlimit", "memory_limit"),
    ] {
        if let Some(value) = map.remove(old) {
            map.entry(new).or_insert(value);
        }
    }
    Ok(Settings { source, path, map })
}

fn refuse_other_types(task: &Settings<'_>) -> Result<()> {
    let source = task.source;
    if task.get("max_score").is_some() && source.is_dir("managers") {
        let reason = "Terry tasks, which make a new input for each attempt, are not supported";
        return Err(source.unsupported_error(task.path, reason));
    }
    if let Some(path) = programs::find(source, &["check/controller", "cor/controller"]) {
        return Err(source.unsupported_error(&path, "tasks with a controller are not supported"));
    }
    for (key, what) in [
        ("output_only_testcases", "BatchAndOutput tasks are"),
        ("output_optional_testcases", "BatchAndOutput tasks are"),
        ("task_type_parameters", "the settings of forks of CMS are"),
        ("exponent", "the settings of forks of CMS are"),
    ] {
        if task.get(key).is_some_and(|value| value != "") {
            return Err(
                source.unsupported_error(task.path, format!("{what} not supported ({key})"))
            );
        }
    }
    if let Some(path) = programs::find(source, &["managers/checker", "managers/manager"]) {
        return Err(source.unsupported_error(&path, "CMS does not look there; move it to check/"));
    }
    match task.text("task_type")?.as_deref() {
        None | Some("Batch" | "Communication" | "OutputOnly") => Ok(()),
        Some(kind) => {
            Err(source.unsupported_error(task.path, format!("{kind} tasks are not supported")))
        }
    }
}

fn public_files(task: &Settings<'_>, problem: &mut Problem) -> Result<()> {
    let source = task.source;
    let default = if task.path == TASK_MAKER { "en" } else { "it" };
    let language = task
        .text("primary_language")?
        .unwrap_or_else(|| default.to_owned());
    let name = task.text("name")?;
    for dir in ["statement", "testo"] {
        public::statements(
            source,
            dir,
            name.as_deref().unwrap_or_default(),
            &language,
            problem,
        )?;
    }
    problem
        .names
        .extend(task.text("title")?.or(name).map(|title| (language, title)));
    problem.attachments = source.files_below("att")?;
    for dir in ["statement", "testo", "att"] {
        if problem.samples.is_empty() {
            problem.samples = public::samples(&source.files(dir)?);
        }
    }
    Ok(())
}

/// Reads the graders, and either the manager or the checker and the names of the files.
fn judging(task: &Settings<'_>, problem: &mut Problem) -> Result<()> {
    let source = task.source;
    let judging = &mut problem.judging;
    let manager = programs::find(source, &["check/manager", "cor/manager"]);
    let manager = manager.filter(|_| !problem.output_only);
    let stem = if manager.is_some() { "stub" } else { "grader" };
    // task-maker names a task after its directory, which an upload may lose. Templates keep it.
    let name = task.text("name")?;
    let templates = problem
        .attachments
        .iter()
        .filter(|it| programs::language(&it.name).is_some());
    let templates = templates.map(|file| split_extension(&file.name).0);
    let templates = templates
        .filter(|it| !["grader", "stub"].contains(it))
        .take(MAX_TEMPLATES);
    let names = name
        .as_deref()
        .into_iter()
        .chain(templates)
        .chain(["solution", source.name()]);
    judging.graders = graders::read(source, "sol", &[stem], &Vec::from_iter(names))?;
    judging.requires_grader = !judging.graders.is_empty();
    if let Some(path) = manager {
        let io = match judging.graders.is_empty() || task.path == TASK_MAKER {
            true => graders::stub_io(source, &judging.graders)?.0,
            false => ProcessIo::Fifos,
        };
        problem.manager = Some(ManagerProgram {
            program: programs::read_judge(source, &path)?,
            settings: task.communication(io)?,
        });
        return Ok(());
    }
    if let Some(path) = programs::find(source, &["check/checker", "cor/correttore"]) {
        judging.checker = Some(Checker::new(
            programs::read_judge(source, &path)?,
            Protocol::Cms,
        ));
    } else if let Some(path) = programs::find(source, &["cor/checker", "check/correttore"]) {
        source.warn(
            &path,
            "is not used; a checker is check/checker or cor/correttore",
        );
    }
    problem.input_file = file_name(task, "infile", "input.txt")?;
    problem.output_file = file_name(task, "outfile", "output.txt")?;
    Ok(())
}

/// Returns the name of the input or output file, or `None` for the standard stream.
fn file_name(task: &Settings<'_>, key: &str, default: &str) -> Result<Option<String>> {
    if !task.map.contains_key(key) && task.path != TASK_MAKER {
        return Ok(Some(default.to_owned()));
    }
    Ok(task.text(key)?.filter(|name| !name.is_empty()))
}
