//! Imports tasks of the IOI's Task Preparation System: its repositories, and its export for CMS.

mod gen_data;
mod outline;
mod processes;
mod public;
mod solutions;
mod task;
mod testcases;
#[cfg(test)]
mod tests;

use judging::packages::ProcessIo;

use self::task::{Kind, Task};
use super::model::judging::{Checker, Grader, Protocol};
use super::model::{ManagerProgram, Problem, Program};
use super::olympiad::settings::MIB;
use super::olympiad::{self, Result, graders, programs};
use super::source::ProblemDir;

/// The keys of `problem.json` that are read, or that only the scripts of TPS need.
const KEYS: &str = "name code title type task_type task_type_params task_type_parameters \
    type_params time_limit memory_limit score_type has_grader has_manager has_checker \
    ignore_checker grader_name public_grader_name num_processes user_io io_0_inputfile \
    io_1_outputfile cpp_enabled java_enabled pascal_enabled python_enabled go_enabled \
    protocol_version tps_web_url";

pub(crate) fn read(source: &ProblemDir) -> Result<Problem> {
    let task = Task::read(source)?;
    let settings = &task.settings;
    settings.warn_of_contest_rules();
    settings.warn_unknown(KEYS);
    if let Some(kind) = settings
        .text("score_type")?
        .filter(|kind| kind != "GroupMin")
    {
        settings.warn_ignored(
            "score_type",
            &format!("the score_type {kind} is ignored, as it is by TPS and CMS"),
            "remove score_type, because a subtask always earns its lowest score",
        );
    }
    let mut problem = olympiad::problem();
    let title = settings.text("title")?.or(settings.text("name")?);
    problem
        .names
        .extend(title.map(|title| ("en".to_owned(), title)));
    problem.output_only = task.kind == Kind::OutputOnly;
    if !problem.output_only {
        let unit = if task.is_export { 1.0 } else { MIB };
        problem.time_limit = settings.seconds("time_limit")?;
        problem.memory_bytes = settings.bytes("memory_limit", unit)?;
    }
    problem.input_file = settings
        .text(task::INPUT_FILE)?
        .filter(|name| !name.is_empty());
    problem.output_file = settings
        .text(task::OUTPUT_FILE)?
        .filter(|name| !name.is_empty());
    judging(&task, &mut problem)?;
    let outline = outline::read(&task)?;
    problem.scoring.subtasks.clone_from(&outline.subtasks);
    problem.solutions = solutions::read(&task, &problem)?;
    testcases::add(source, &outline, &mut problem)?;
    olympiad::replace_output_only_solutions(source, &mut problem);
    public::add(&task, &mut problem)?;
    Ok(problem)
}

fn judging(task: &Task<'_>, problem: &mut Problem) -> Result<()> {
    let source = task.settings.source;
    let judging = &mut problem.judging;
    judging.graders = read_graders(task)?;
    judging.requires_grader = !judging.graders.is_empty();
    if has_checker(task)? {
        let program = required(
            source,
            "checker/checker",
            "add it or set has_checker to false",
        )?;
        judging.checker = Some(Checker::new(program, Protocol::Cms));
    }
    if task.kind == Kind::Communication {
        let (io, reads_index) = graders::stub_io(source, &judging.graders)?;
        let mut settings = task.settings.communication(io)?;
        settings.index_argument |= reads_index && settings.io == ProcessIo::Fifos;
        let stem = if task.is_export {
            "graders/manager"
        } else {
            "grader/manager"
        };
        let program = required(source, stem, "a Communication task needs a manager")?;
        if task.is_export && task.settings.get("num_processes").is_none() {
            processes::check_single(&task.settings, &program)?;
        }
        problem.manager = Some(ManagerProgram { program, settings });
    }
    Ok(())
}

fn has_checker(task: &Task<'_>) -> Result<bool> {
    let source = task.settings.source;
    // A fork of CMS has this key, for a checker that only the task's own scripts use.
    if task.settings.flag("ignore_checker")? == Some(true) {
        return Ok(false);
    }
    if let Some(declared) = task.settings.flag("has_checker")? {
        return Ok(declared);
    }
    if !task.is_export && task.kind != Kind::Communication {
        return Ok(true);
    }
    let Some(path) = programs::find(source, &["checker/checker"]) else {
        return Ok(false);
    };
    // Only the first version of TPS has this script. It always ran the checker after a manager.
    let is_used = task.is_export || source.is_file("scripts/templates/run.judge.sh");
    if !is_used {
        source.warn(
            &path,
            "is not used; set has_checker if it judges the manager's output",
        );
    }
    Ok(is_used)
}

fn required(source: &ProblemDir, stem: &str, advice: &str) -> Result<Program> {
    let missing = || source.error(&format!("{stem}.cpp"), format!("is missing; {advice}"));
    programs::read_judge(
        source,
        &programs::find(source, &[stem]).ok_or_else(missing)?,
    )
}

fn read_graders(task: &Task<'_>) -> Result<Vec<Grader>> {
    let settings = &task.settings;
    let source = task.settings.source;
    let declared = settings.flag("has_grader")?;
    if !declared.unwrap_or(task.kind != Kind::OutputOnly) {
        return Ok(Vec::new());
    }
    let stems = [task.grader_name.as_str(), "stub"];
    let names = [task.name.as_str()];
    let mut found = Vec::new();
    if task.is_export {
        let stems = if task.kind == Kind::Communication {
            [stems[1], stems[0]]
        } else {
            stems
        };
        found = graders::read(source, "graders", &stems, &names)?;
    }
    for (extension, language) in programs::LANGUAGES.into_iter().filter(|_| !task.is_export) {
        let key = format!("{}_enabled", language.trim_end_matches(['2', '3']));
        if settings.flag(&key)? != Some(false) {
            let all = graders::read(source, &format!("grader/{extension}"), &stems, &names)?;
            found.extend(all.into_iter().filter(|grader| grader.language == language));
        }
    }
    // Older exports do not say whether they have a grader.
    if found.is_empty() && (declared.is_some() || !task.is_export) {
        let dir = if task.is_export {
            "graders"
        } else {
            "grader/cpp"
        };
        let path = format!("{dir}/{}.cpp", task.grader_name);
        return Err(source.error(&path, "is missing; add it or set has_grader to false"));
    }
    Ok(found)
}
