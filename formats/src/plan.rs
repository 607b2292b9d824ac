//! Describes how to make the inputs and answers that a problem does not ship.
//!
//! A plan is plain data, and `actors::judge::building` runs it. It refers to two directories: the
//! *package directory*, which receives the tests, and the *work directory*, which holds the files
//! of generators and validators. The main solution, its graders, its named files and the
//! interactor are taken from the package.
//!
//! The type parameter `F` refers to a file. In a [`BuildPlan`] it is a path relative to the work
//! directory. The builder replaces it by the file's content or hash.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use judging::packages::plain::copying::create_parent;
use serde::{Deserialize, Serialize};

use super::model::DataKind;

/// The base name of the directory in which generators and validators run.
pub const WORKING_DIRECTORY: &str = "here";
/// The maximum number of generators and validators of one test.
const MAX_COMMANDS: usize = 256;
/// The maximum size of the arguments and variables of one command.
const MAX_COMMAND_BYTES: usize = 64 << 10;

/// Everything that must be run to complete a package.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuildPlan {
    /// Generators and validators. Only those that a test uses are compiled.
    pub programs: Vec<Program>,
    /// The jury submission that makes answers, by its path below `submissions/` in the package.
    pub solution: Option<String>,
    /// Its input and output file in an output-only problem, whose package cannot name them.
    pub solution_files: Option<(Option<String>, Option<String>)>,
    /// The tests that need any work, in order.
    pub tests: Vec<PlannedTest>,
}

/// A generator or an input validator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program<F = String> {
    /// The name in messages, such as `gen`.
    pub name: String,
    /// The id or an alias of a language, such as `python3`. `None` detects it from the sources.
    pub language: Option<String>,
    /// The files to compile, by relative name. The first is the entry point.
    pub sources: Vec<(String, F)>,
    /// Headers, modules and data files. They are beside the sources, and in the directory in which
    /// the program runs.
    pub support: Vec<(String, F)>,
    /// Extra arguments for the compiler.
    pub compiler_args: Vec<String>,
}

/// One call of a program. No shell is involved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Command {
    /// An index into the list of programs.
    pub program: usize,
    /// The arguments, which are passed unchanged.
    pub args: Vec<String>,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
}

/// How an input is generated.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Generation<F = String> {
    /// One command, or several of which each reads the output of the one before.
    pub pipeline: Vec<Command>,
    /// The standard input of the first command.
    pub stdin: Option<F>,
    /// If empty, the input is the standard output of the last command. Otherwise it is the first
    /// of these files that the command wrote, such as `7`, `07` or `007`. Tests that take files
    /// from equal commands share one run.
    pub files: Vec<String>,
    /// Whether `stdin` is the input if the generator prints nothing.
    pub falls_back_to_stdin: bool,
    /// What is put before the generated input.
    pub header: Vec<u8>,
    /// What is put after it.
    pub footer: Vec<u8>,
}

/// A check of an input. Exit code 0 accepts it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InputCheck {
    /// The validator, which has the input on standard input.
    pub command: Command,
    /// A name under which the input is also in the validator's directory, for use in arguments.
    pub file: Option<String>,
}

/// Where the answer of a test comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum AnswerSource {
    /// It is in the package already.
    #[default]
    Present,
    /// It is the output of the main solution. If the problem is interactive, it is the file that
    /// the interactor writes while it talks to the main solution.
    Solution,
    /// It is what the generator wrote to standard error.
    GeneratorStderr,
}

/// The work for one test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedTest {
    /// The name by which the author knows the test, such as `12` or `2-05`.
    pub name: String,
    /// The path in the package without `.in` and `.ans`, such as `data/secret/012`.
    pub stem: String,
    /// How to make the input. `None` if it is in the package already.
    pub generation: Option<Generation>,
    /// The checks that the input must pass.
    pub checks: Vec<InputCheck>,
    /// Where the answer comes from.
    pub answer: AnswerSource,
    /// How the files that are built are normalised.
    pub data: DataKind,
}

impl PlannedTest {
    /// Whether the package lacks its input or its answer.
    #[must_use]
    pub fn needs_generation(&self) -> bool {
        self.generation.is_some() || self.answer != AnswerSource::Present
    }

    /// Returns the calls of its generators and validators.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        let generators = self.generation.iter().flat_map(|it| &it.pipeline);
        generators.chain(self.checks.iter().map(|it| &it.command))
    }

    fn check(&self, plan: &BuildPlan) -> Result<(), String> {
        let generation = self.generation.as_ref();
        let stdin = generation.and_then(|it| it.stdin.as_ref());
        let names = self.checks.iter().filter_map(|it| it.file.as_ref());
        check_paths(names.chain(stdin).chain([&self.stem]))?;
        if self.commands().count() > MAX_COMMANDS {
            return Err(format!("has more than {MAX_COMMANDS} commands"));
        }
        self.commands().try_for_each(|it| it.check(plan))?;
        let needs_generator = generation.is_some() || self.answer == AnswerSource::GeneratorStderr;
        if needs_generator && generation.is_none_or(|it| it.pipeline.is_empty()) {
            return Err("has no generator".to_owned());
        }
        if self.answer == AnswerSource::Solution && plan.solution.is_none() {
            return Err("has no answer, and there is no main solution to make it".to_owned());
        }
        Ok(())
    }
}

impl Command {
    fn check(&self, plan: &BuildPlan) -> Result<(), String> {
        let words = || self.env.keys().chain(self.env.values()).chain(&self.args);
        if self.program >= plan.programs.len() {
            Err("calls an unknown program".to_owned())
        } else if words().any(|word| word.contains('\0')) {
            Err("has a command with a NUL character".to_owned())
        } else if words().map(|word| word.len() + 1).sum::<usize>() > MAX_COMMAND_BYTES {
            Err(format!(
                "has a command of more than {MAX_COMMAND_BYTES} bytes"
            ))
        } else {
            Ok(())
        }
    }
}

impl BuildPlan {
    /// Whether there is nothing to run.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.needs_generation() && self.tests.iter().all(|test| test.checks.is_empty())
    }

    /// Whether the package lacks any input or answer.
    #[must_use]
    pub fn needs_generation(&self) -> bool {
        self.tests.iter().any(PlannedTest::needs_generation)
    }

    /// Checks that the plan can be run, and that no path leaves its directory.
    ///
    /// # Errors
    /// A message that names the test or the program.
    pub fn check(&self) -> Result<(), String> {
        for program in &self.programs {
            let files = program.sources.iter().chain(&program.support);
            check_paths(files.flat_map(|(name, path)| [name, path]))
                .map_err(|fault| format!("the program {} {fault}", program.name))?;
        }
        self.tests.iter().try_for_each(|test| {
            let checked = test.check(self);
            checked.map_err(|fault| format!("test {} {fault}", test.name))
        })
    }

    /// Creates empty files for the missing inputs and answers, so that the package can be loaded.
    ///
    /// # Errors
    /// If a file cannot be created.
    pub fn write_placeholders(&self, package: &Path) -> io::Result<()> {
        for test in &self.tests {
            let input = test.generation.is_some().then_some("in");
            let answer = (test.answer != AnswerSource::Present).then_some("ans");
            for extension in input.into_iter().chain(answer) {
                let path = package.join(format!("{}.{extension}", test.stem));
                create_parent(&path)?;
                File::options().create(true).append(true).open(path)?;
            }
        }
        Ok(())
    }
}

fn check_paths<'a>(mut paths: impl Iterator<Item = &'a String>) -> Result<(), String> {
    let is_bad = |part: &str| matches!(part, "" | "." | "..") || part.contains('\0');
    match paths.find(|path| path.split('/').any(is_bad)) {
        Some(path) => Err(format!("uses the invalid path {path:?}")),
        None => Ok(()),
    }
}

impl<F> Program<F> {
    /// Converts the references to files.
    ///
    /// # Errors
    /// The first error of `convert`.
    pub fn try_map<G, E>(
        &self,
        mut convert: impl FnMut(&F) -> Result<G, E>,
    ) -> Result<Program<G>, E> {
        let mut all = |files: &[(String, F)]| -> Result<Vec<(String, G)>, E> {
            files
                .iter()
                .map(|(name, file)| Ok((name.clone(), convert(file)?)))
                .collect()
        };
        Ok(Program {
            name: self.name.clone(),
            language: self.language.clone(),
            sources: all(&self.sources)?,
            support: all(&self.support)?,
            compiler_args: self.compiler_args.clone(),
        })
    }
}

impl<F> Generation<F> {
    /// Converts the reference to the standard input.
    ///
    /// # Errors
    /// The error of `convert`.
    pub fn try_map<G, E>(
        &self,
        convert: impl FnOnce(&F) -> Result<G, E>,
    ) -> Result<Generation<G>, E> {
        Ok(Generation {
            pipeline: self.pipeline.clone(),
            stdin: self.stdin.as_ref().map(convert).transpose()?,
            files: self.files.clone(),
            falls_back_to_stdin: self.falls_back_to_stdin,
            header: self.header.clone(),
            footer: self.footer.clone(),
        })
    }
}
