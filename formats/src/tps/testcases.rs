//! Takes the tests from `tests/`, or describes how to build and validate them.

use std::collections::HashSet;

use judging::packages::LintRule;
use judging::packages::normalising::copy_normalizing_text;

use super::gen_data;
use super::outline::{Case, Outline, SUBTASKS};
use crate::model::{
    Answer, Content, GeneratorInvocation, Input, Problem, Test, ValidatorInvocation,
};
use crate::olympiad::settings::Settings;
use crate::olympiad::tools::Tools;
use crate::olympiad::{Result, programs, shell_words};
use crate::source::ProblemDir;

/// The maximum size of `input.header` and of `input.footer`.
const MAX_HEADER_BYTES: usize = 1024;
/// The maximum size of all manual inputs that get a header or footer. They are kept in memory.
const MAX_WRAPPED_BYTES: u64 = 256 << 20;
/// The maximum number of validators in one list, and the maximum length of the list.
const MAX_VALIDATORS: usize = 50;
const MAX_COMMAND_BYTES: usize = 4096;

/// Turns the commands of `gen/data` into inputs.
struct Inputs<'a> {
    source: &'a ProblemDir,
    generators: Tools,
    header: Vec<u8>,
    footer: Vec<u8>,
    wrapped_bytes: u64,
}

pub(super) fn add(source: &ProblemDir, outline: &Outline, problem: &mut Problem) -> Result<()> {
    let mut inputs = Inputs {
        source,
        generators: Tools::default(),
        header: wrapping(source, "gen/input.header")?,
        footer: wrapping(source, "gen/input.footer")?,
        wrapped_bytes: 0,
    };
    for case in &outline.tests {
        let name = &case.name;
        let mut test = Test::new(name, inputs.of(case)?, answer(source, problem, case)?);
        if problem.output_only {
            test.answer_name = Some(format!("output_{name}.txt"));
            test.public_input = Some(format!("tests/{name}.in"));
        }
        problem.tests.push(test);
    }
    problem.generators = inputs.generators.read(source, None)?;
    if source.is_dir("validator") && source.is_file(SUBTASKS) {
        validate(source, problem)?;
    }
    Ok(())
}

fn wrapping(source: &ProblemDir, path: &str) -> Result<Vec<u8>> {
    let text = source.text_of(&source.find(path)?.unwrap_or_else(Content::empty))?;
    if text.len() > MAX_HEADER_BYTES {
        return Err(source.limit_error(path, "bytes", MAX_HEADER_BYTES as u64));
    }
    Ok(text.into_bytes())
}

impl Inputs<'_> {
    fn of(&mut self, case: &Case) -> Result<Input> {
        let source = self.source;
        let name = &case.name;
        let Some((command, args)) = case.command.split_first() else {
            return Ok(Input::Given(source.file(&format!("tests/{name}.in"))?));
        };
        let wrong = |why: String| source.error(gen_data::PATH, format!("test {name}: {why}"));
        match (command.as_str(), args) {
            ("manual", [file]) => self.copied(&format!("gen/manual/{file}")),
            ("copy", [file]) => self.copied(&format!("gen/{file}")),
            ("manual" | "copy", _) => Err(wrong(format!("{command} takes one file"))),
            _ if needs_shell(args) => {
                let reason = format!("the command of test {name} needs a shell");
                Err(source.unsupported_error(gen_data::PATH, reason))
            }
            _ => {
                let path = program(source, "gen", command);
                let path = path.ok_or_else(|| wrong(format!("gen/ has no generator {command}")))?;
                Ok(Input::Generated(GeneratorInvocation {
                    generator: self.generators.call(source, &path, args)?,
                    args: args.to_vec(),
                    header: self.header.clone(),
                    footer: self.footer.clone(),
                    ..GeneratorInvocation::default()
                }))
            }
        }
    }

    fn copied(&mut self, path: &str) -> Result<Input> {
        let content = self.source.file(path)?;
        if self.header.is_empty() && self.footer.is_empty() {
            return Ok(Input::Given(content));
        }
        self.wrapped_bytes = self.wrapped_bytes.saturating_add(content.size());
        if self.wrapped_bytes > MAX_WRAPPED_BYTES {
            let what = "bytes of manual tests that get a header or footer";
            return Err(self
                .source
                .limit_error(gen_data::PATH, what, MAX_WRAPPED_BYTES));
        }
        self.source.mark_used(&content);
        let mut bytes = self.header.clone();
        let read = content.read_with(|from| {
            copy_normalizing_text(from, &mut bytes, |start| start.contains(&0)).map(drop)
        });
        read.map_err(|cause| self.source.error(path, format!("cannot be read: {cause}")))?;
        bytes.extend(&self.footer);
        Ok(Input::Given(Content::from_bytes(bytes)))
    }
}

fn needs_shell(args: &[String]) -> bool {
    args.iter()
        .any(|arg| ["|", "&&"].contains(&arg.as_str()) || arg.contains("$("))
}

/// Finds the program of a command, which may name its source, its stem or its executable.
fn program(source: &ProblemDir, dir: &str, command: &str) -> Option<String> {
    programs::find(
        source,
        &[&format!("{dir}/{}", command.trim_end_matches(".exe"))],
    )
}

fn answer(source: &ProblemDir, problem: &Problem, case: &Case) -> Result<Answer> {
    if problem.manager.is_some() && problem.judging.checker.is_none() {
        return Ok(Answer::Given(Content::empty()));
    }
    let path = format!("tests/{}.out", case.name);
    match source.find(&path)? {
        Some(content) if case.command.is_empty() => Ok(Answer::Given(content)),
        _ if problem.solutions.iter().any(|solution| solution.is_main) => Ok(Answer::Solved),
        _ => Err(source.error(&path, "must be made, but the task has no model_solution")),
    }
}

/// Gives each test the global validators and those of its subtasks, each once.
fn validate(source: &ProblemDir, problem: &mut Problem) -> Result<()> {
    let settings = Settings::json(source, SUBTASKS)?;
    let subtasks = settings.nested("subtasks")?;
    let sensitive = commands(&settings, "subtask_sensitive_validators")?;
    let all = Vec::from_iter(0..problem.tests.len());
    let mut lists = vec![(commands(&settings, "global_validators")?, all)];
    for subtask in &problem.scoring.subtasks {
        let mut own = commands(&subtasks.nested(&subtask.name)?, "validators")?;
        let named = |word: &String| word.replace("{subtask}", &subtask.name);
        own.extend(
            sensitive
                .iter()
                .map(|words| words.iter().map(named).collect()),
        );
        lists.push((
            own,
            subtask.tests.iter().map(|member| member.test).collect(),
        ));
    }
    let mut validators = Tools::default();
    let mut seen = HashSet::new();
    for (commands, tests) in &lists {
        for (command, args) in commands.iter().filter_map(|words| words.split_first()) {
            let path = program(source, "validator", command).filter(|_| !needs_shell(args));
            let Some(path) = path else {
                settings.warn_as(
                    LintRule::NoProgram,
                    format!("{command} is not run, because it is not a program in validator/"),
                );
                continue;
            };
            if !validators.is_usable(source, &path) {
                continue;
            }
            for test in tests {
                let validator = validators.call(source, &path, args)?;
                if seen.insert((test, validator, args)) {
                    let validation = ValidatorInvocation {
                        validator,
                        args: args.to_vec(),
                        ..ValidatorInvocation::default()
                    };
                    problem.tests[*test].validations.push(validation);
                }
            }
        }
    }
    problem.validators = validators.read(source, None)?;
    Ok(())
}

fn commands(settings: &Settings<'_>, key: &str) -> Result<Vec<Vec<String>>> {
    let lines = settings.texts(key)?;
    if lines.len() > MAX_VALIDATORS
        || lines.iter().map(String::len).sum::<usize>() > MAX_COMMAND_BYTES
    {
        let limits = format!("{MAX_VALIDATORS} commands or {MAX_COMMAND_BYTES} bytes");
        return Err(settings.error(format!("{key} has more than {limits}")));
    }
    let split =
        |line: &String| shell_words(line).map_err(|why| settings.error(format!("{key}: {why}")));
    lines.iter().map(split).collect()
}
