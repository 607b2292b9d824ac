//! Reads what contestants get: statements, attachments and examples.
//!
//! **Invariant**: the judged samples and the graders share secret strings, so neither is published
//! as it is. Only a task without a grader, a manager and an input header shows its judged samples.

use super::task::{Task, short_name};
use crate::model::{Content, NamedFile, Problem, Statement};
use crate::olympiad::{Result, public, split_word};
use crate::source::ProblemDir;

const LIST: &str = "public/files";
/// The maximum size of that list.
const MAX_LIST_BYTES: usize = 64 << 10;

pub(super) fn add(task: &Task<'_>, problem: &mut Problem) -> Result<()> {
    let source = task.settings.source;
    public::statements(source, "statement", &task.name, "en", problem)?;
    for file in source.files("statements")? {
        if let Some(stem) = file.name.strip_suffix(".pdf") {
            let last_word = stem.rsplit(['-', ' ']).next().and_then(public::language_of);
            let language = public::language_of(stem)
                .or(last_word)
                .unwrap_or_else(|| "en".to_owned());
            problem.statements.push(Statement {
                language,
                extension: "pdf",
                content: file.content,
            });
        }
    }
    let mut files = if task.is_export {
        source.files_below("attachments")?
    } else if source.is_file(LIST) {
        listed(task)?
    } else {
        source.files_below("public")?
    };
    // The inputs of an output-only task are published from its tests.
    files.retain(|file| !(problem.output_only && file.name.starts_with("tests/")));
    problem.samples = public::samples(&files);
    let archive = files.iter().find(|file| file.name.ends_with(".zip"));
    if let Some(file) = archive.filter(|_| problem.samples.is_empty()) {
        match source.archive(file.content.path()) {
            Ok(archive) => {
                let names = archive.names();
                let members = names.filter_map(|it| Some(NamedFile::new(it, archive.find(it)?)));
                problem.samples = public::samples(&Vec::from_iter(members));
            }
            Err(_) => source.warn(file.content.path(), "cannot be searched for examples"),
        }
    }
    problem.attachments = files;
    show_judged_samples(source, problem);
    Ok(())
}

/// Shows the tests of the subtask `samples`, if there are no other examples and no secret strings.
fn show_judged_samples(source: &ProblemDir, problem: &mut Problem) {
    let has_secrets = !problem.judging.graders.is_empty()
        || problem.manager.is_some()
        || ["gen/input.header", "gen/input.footer"].iter().any(|path| {
            !source
                .find(path)
                .is_ok_and(|it| it.is_none_or(|file| file.size() == 0))
        });
    if has_secrets || problem.output_only || !problem.samples.is_empty() {
        return;
    }
    let subtasks = problem.scoring.subtasks.iter();
    let samples = subtasks.filter(|it| it.name == "samples" && it.points == Some(0.0));
    for member in samples.flat_map(|it| &it.tests) {
        problem.tests[member.test].is_sample = true;
    }
}

fn listed(task: &Task<'_>) -> Result<Vec<NamedFile>> {
    let source = task.settings.source;
    let text = source.text(LIST)?;
    if text.len() > MAX_LIST_BYTES {
        return Err(source.limit_error(LIST, "bytes", MAX_LIST_BYTES as u64));
    }
    let grader = short_name(&task.settings, "public_grader_name")?;
    let text = text
        .replace("PROBLEM_NAME_PLACE_HOLDER", &task.name)
        .replace(
            "PUBLIC_GRADER_NAME_PLACE_HOLDER",
            grader.as_ref().unwrap_or(&task.grader_name),
        )
        .replace("GRADER_NAME_PLACE_HOLDER", &task.grader_name);
    let mut files = Vec::new();
    for line in text
        .lines()
        .map(str::trim)
        .filter(|it| !it.is_empty() && !it.starts_with('#'))
    {
        let (command, name) = split_word(line);
        let name = name.trim_matches('"');
        let content = match command {
            "copy_test_inputs" => continue,
            "public" => source.find(&format!("public/{name}"))?,
            "grader" => match source.find(&format!("public/{name}"))? {
                None => public_grader(source, &format!("grader/{name}"))?,
                made => made,
            },
            _ => None,
        };
        match content {
            Some(content) => files.push(NamedFile::new(name, content)),
            None => source.warn(LIST, format!("nothing is published for \"{line}\"")),
        }
    }
    Ok(files)
}

/// Returns a grader without its secret sections, or `None` if their markers are faulty.
fn public_grader(source: &ProblemDir, path: &str) -> Result<Option<Content>> {
    let Some(content) = source.find(path)? else {
        return Ok(None);
    };
    source.edit_source(&content, |text| Ok(without_secret_sections(text)))
}

fn without_secret_sections(grader: &str) -> Option<String> {
    let mut kept = String::new();
    let mut is_secret = false;
    for line in grader.split_inclusive('\n') {
        match (line.trim().trim_start_matches(['/', '#', ' ']), is_secret) {
            ("BEGIN SECRET", false) => is_secret = true,
            ("END SECRET", true) => is_secret = false,
            (_, true) => {}
            (_, false) => kept.push_str(line),
        }
    }
    let is_safe = !is_secret && !kept.to_lowercase().contains("secret");
    is_safe.then_some(kept)
}
