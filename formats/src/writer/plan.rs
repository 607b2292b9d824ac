//! Writes generators and validators into the work directory, and plans their runs.

use std::collections::HashMap;
use std::path::PathBuf;

use judging::packages::PackageError;

use super::output::Output;
use super::scoring::Layout;
use super::solutions;
use crate::model::{Answer, Content, DataKind, Input, Problem, Test};
use crate::plan::{AnswerSource, BuildPlan, Command, Generation, InputCheck, PlannedTest, Program};
use crate::{WORK_DIR, model};

/// The maximum size of a program with its support files.
const MAX_PROGRAM_BYTES: u64 = 128 << 20;
/// The maximum size of all programs. A build holds each in memory, so a file that they share counts
/// for each of them.
const MAX_ALL_PROGRAMS_BYTES: u64 = 1 << 30;
/// The maximum size of all arguments, variables, headers and footers of a plan.
const MAX_PLAN_BYTES: usize = 16 << 20;
/// Lets the compiler drop the unused parts of testlib before it optimises them, which nearly halves
/// the time of compiling.
const WHOLE_PROGRAM: &str = "-fwhole-program";

pub(super) fn write(
    problem: &Problem,
    layout: &Layout,
    out: &mut Output<'_>,
) -> Result<BuildPlan, PackageError> {
    let main = problem.solutions.iter().position(|it| it.is_main);
    let mut planner = Planner {
        problem,
        out,
        plan: BuildPlan {
            solution: main.map(|index| solutions::paths(problem).swap_remove(index)),
            ..BuildPlan::default()
        },
        programs: HashMap::new(),
        stored: HashMap::new(),
        files: 0,
        plan_bytes: 0,
        program_bytes: 0,
    };
    for (test, stem) in problem.tests.iter().zip(&layout.tests) {
        planner.add(test, stem)?;
    }
    let plan = planner.plan;
    plan.check().map_err(|fault| out.error(fault))?;
    Ok(plan)
}

/// A program of the model, by its index.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Generator(usize),
    Validator(usize),
}

struct Planner<'a, 'o> {
    problem: &'a Problem,
    out: &'a mut Output<'o>,
    plan: BuildPlan,
    /// The indexes in the plan. A program gets one when it is first used.
    programs: HashMap<Role, usize>,
    /// The names in the work directory. Programs share their headers.
    stored: HashMap<(PathBuf, Option<DataKind>), String>,
    files: usize,
    plan_bytes: usize,
    program_bytes: u64,
}

impl Planner<'_, '_> {
    fn add(&mut self, test: &Test, stem: &str) -> Result<(), PackageError> {
        let mut planned = PlannedTest {
            name: test.name.clone(),
            stem: format!("data/{stem}"),
            generation: match &test.input {
                Input::Given(_) => None,
                Input::Generated(generation) => Some(self.generation(generation, test.data)?),
            },
            checks: Vec::new(),
            answer: match test.answer {
                Answer::Given(_) => AnswerSource::Present,
                Answer::Solved => AnswerSource::Solution,
                Answer::GeneratorStderr => AnswerSource::GeneratorStderr,
            },
            data: test.data,
        };
        for validation in &test.validations {
            let role = Role::Validator(validation.validator);
            let mut command = self.command(role, &validation.args)?;
            command.env.extend(validation.env.iter().cloned());
            let variables = command.env.iter();
            self.count(variables.map(|(name, text)| name.len() + text.len()).sum())?;
            let file = validation.input_file.clone();
            let check = InputCheck { command, file };
            if !planned.checks.contains(&check) {
                planned.checks.push(check);
            }
        }
        if planned.needs_generation() || !planned.checks.is_empty() {
            self.plan.tests.push(planned);
        }
        Ok(())
    }

    fn generation(
        &mut self,
        given: &model::GeneratorInvocation,
        data: DataKind,
    ) -> Result<Generation, PackageError> {
        let mut pipeline = vec![self.command(Role::Generator(given.generator), &given.args)?];
        for (generator, args) in &given.filters {
            pipeline.push(self.command(Role::Generator(*generator), args)?);
        }
        self.count(given.header.len() + given.footer.len())?;
        let kind = match data {
            DataKind::Binary => DataKind::Binary,
            _ => DataKind::Text,
        };
        let stdin = given.stdin.as_ref();
        Ok(Generation {
            pipeline,
            stdin: stdin.map(|it| self.store(it, Some(kind))).transpose()?,
            files: given.files.clone(),
            falls_back_to_stdin: given.falls_back_to_stdin,
            header: given.header.clone(),
            footer: given.footer.clone(),
        })
    }

    fn command(&mut self, role: Role, args: &[String]) -> Result<Command, PackageError> {
        self.count(args.iter().map(|word| word.len() + 1).sum())?;
        if !self.programs.contains_key(&role) {
            let program = self.program(role)?;
            self.programs.insert(role, self.plan.programs.len());
            self.plan.programs.push(program);
        }
        Ok(Command {
            program: self.programs[&role],
            args: args.to_vec(),
            ..Command::default()
        })
    }

    fn program(&mut self, role: Role) -> Result<Program, PackageError> {
        let given = match role {
            Role::Generator(index) => self.problem.generators.get(index),
            Role::Validator(index) => self.problem.validators.get(index),
        };
        let given = given.ok_or_else(|| self.out.error("a test calls an unknown program"))?;
        let sizes = given.files.iter().map(|file| file.content.size());
        let bytes = sizes.fold(0, u64::saturating_add);
        if bytes > MAX_PROGRAM_BYTES {
            let name = &given.main;
            let mib = MAX_PROGRAM_BYTES >> 20;
            let fault = format!("{name} and the files beside it are larger than {mib} MiB");
            return Err(self.out.error(fault));
        }
        self.program_bytes += bytes;
        if self.program_bytes > MAX_ALL_PROGRAMS_BYTES {
            let gib = MAX_ALL_PROGRAMS_BYTES >> 30;
            return Err(self.out.error(format!(
                "the generators and validators, each with its files, exceed {gib} GiB in all"
            )));
        }
        let mut program = Program {
            name: given.main.clone(),
            language: given.language.clone(),
            sources: Vec::new(),
            support: Vec::new(),
            compiler_args: given.compiler_args.clone(),
        };
        for file in &given.files {
            self.count(file.name.len())?;
            let stored = (file.name.clone(), self.store(&file.content, None)?);
            if file.name == given.main {
                program.sources.insert(0, stored);
            } else if given.other_sources.contains(&file.name) {
                program.sources.push(stored);
            } else {
                program.support.push(stored);
            }
        }
        let has_testlib = given.files.iter().any(|it| it.name.ends_with("testlib.h"));
        if has_testlib && given.main.ends_with(".cpp") && program.sources.len() == 1 {
            program.compiler_args.push(WHOLE_PROGRAM.to_owned());
        }
        Ok(program)
    }

    /// Copies a file into the work directory. Its name there is a number, because a package could
    /// not hold every name that a program may have.
    fn store(&mut self, content: &Content, kind: Option<DataKind>) -> Result<String, PackageError> {
        let key = content.canonical_path().map(|identity| (identity, kind));
        if let Some(name) = key.as_ref().and_then(|key| self.stored.get(key)) {
            return Ok(name.clone());
        }
        self.files += 1;
        let name = self.files.to_string();
        let path = format!("{WORK_DIR}/{name}");
        match kind {
            Some(kind) => self.out.data(&path, content, kind)?,
            None => self.out.copy(&path, content)?,
        }
        self.stored.extend(key.map(|key| (key, name.clone())));
        Ok(name)
    }

    fn count(&mut self, bytes: usize) -> Result<(), PackageError> {
        self.plan_bytes += bytes;
        if self.plan_bytes > MAX_PLAN_BYTES {
            let mib = MAX_PLAN_BYTES >> 20;
            let fault = format!("the commands that build the tests are larger than {mib} MiB");
            return Err(self.out.error(fault));
        }
        Ok(())
    }
}
