//! A problem as an importer describes it: plain data that names no format.
//!
//! Names may be any text. The writer turns them into valid, unique file names, except for the files
//! of programs and statements, which refer to each other by name.

pub mod judging;
pub mod scoring;

use std::collections::BTreeMap;
use std::time::Duration;

use ::judging::packages::Communication;
use ::judging::verdicts::Verdict;

pub use super::source::Content;

/// The maximum number of tests. An importer must stop at it before it allocates by a count.
pub const MAX_TESTS: usize = 10_000;

/// An imported problem.
#[derive(Clone, Debug, Default)]
pub struct Problem {
    /// Its titles by language code. Use `en` if the language is unknown.
    pub names: BTreeMap<String, String>,
    /// Its tags.
    pub keywords: Vec<String>,
    /// The CPU limit of a run, if the format has one.
    pub time_limit: Option<Duration>,
    /// The memory limit of a run, if the format has one.
    pub memory_bytes: Option<u64>,
    /// The output limit, if the format has one. Otherwise it follows from the largest answer.
    pub output_bytes: Option<u64>,
    /// The file that submissions read instead of standard input.
    pub input_file: Option<String>,
    /// The file that submissions write instead of standard output.
    pub output_file: Option<String>,
    /// Whether contestants submit the answers.
    pub output_only: bool,
    /// Whether the answers of an output-only problem become the jury's only submission.
    pub submits_answers: bool,
    /// Whether submissions may create files in their working directory.
    pub allow_file_writing: bool,
    /// The language codes that submissions may use. Empty means all.
    pub languages: Vec<String>,
    /// The judged tests, in the original order. Each appears once, however many subtasks have it.
    pub tests: Vec<Test>,
    /// Examples that are shown and never judged. The n-th is shown instead of the n-th test with
    /// [`Test::is_sample`], if there is one.
    pub samples: Vec<Sample>,
    /// How the tests add up to a score.
    pub scoring: scoring::Scoring,
    /// How a run is judged.
    pub judging: judging::Judging,
    /// Makes it a communication problem. A checker then judges what the manager prints.
    pub manager: Option<ManagerProgram>,
    /// The programs that [`GeneratorInvocation::generator`] refers to.
    pub generators: Vec<Program>,
    /// The input validators that [`ValidatorInvocation::validator`] refers to. They accept with
    /// exit code 0.
    pub validators: Vec<Program>,
    /// The jury's solutions.
    pub solutions: Vec<Solution>,
    /// The statements, at most one for each language and kind.
    pub statements: Vec<Statement>,
    /// The images and other files of the statements, by the relative paths that these use.
    pub statement_files: Vec<NamedFile>,
    /// The files that contestants may download.
    pub attachments: Vec<NamedFile>,
}

/// A file with its name.
#[derive(Clone, Debug)]
pub struct NamedFile {
    /// A relative path with `/` between its parts.
    pub name: String,
    /// Its bytes.
    pub content: Content,
}

impl NamedFile {
    /// Returns `content` under `name`.
    #[must_use]
    pub fn new(name: impl Into<String>, content: Content) -> Self {
        let name = name.into();
        Self { name, content }
    }
}

/// The sources of a program of the jury.
#[derive(Clone, Debug)]
pub struct Program {
    /// The name of its main source among `files`.
    pub main: String,
    /// The main source, and the headers or modules that it needs.
    pub files: Vec<NamedFile>,
    /// A language code of the package format, such as `python2`. Without one, the extension of
    /// `main` decides.
    pub language: Option<String>,
    /// Extra arguments for the compiler.
    pub compiler_args: Vec<String>,
    /// The names among `files` that are compiled together with `main`.
    pub other_sources: Vec<String>,
}

impl Program {
    /// Returns a program of one file.
    #[must_use]
    pub fn new(main: impl Into<String>, content: Content) -> Self {
        let main = main.into();
        Self {
            files: vec![NamedFile::new(main.clone(), content)],
            main,
            language: None,
            compiler_args: Vec::new(),
            other_sources: Vec::new(),
        }
    }

    /// Adds those of `files` whose names it does not have yet.
    #[must_use]
    pub fn with_files(mut self, files: &[NamedFile]) -> Self {
        for file in files {
            if self.files.iter().all(|own| own.name != file.name) {
                self.files.push(file.clone());
            }
        }
        self
    }
}

/// A judged test. Create it with `Test { .., ..Test::new(..) }`.
#[derive(Clone, Debug)]
pub struct Test {
    /// Its name in the original system, such as `7` or `2-01`.
    pub name: String,
    /// Its input.
    pub input: Input,
    /// Its answer.
    pub answer: Answer,
    /// How both are normalised.
    pub data: DataKind,
    /// Whether contestants may see the input and the answer.
    pub is_sample: bool,
    /// Its own CPU limit.
    pub time_limit: Option<Duration>,
    /// Its own memory limit.
    pub memory_bytes: Option<u64>,
    /// The checks of its input.
    pub validations: Vec<ValidatorInvocation>,
    /// Further arguments of the checker for this test.
    pub checker_args: Vec<String>,
    /// The name under which contestants submit the answer of an output-only problem.
    pub answer_name: Option<String>,
    /// The name under which the input is published as an attachment.
    pub public_input: Option<String>,
}

impl Test {
    /// Returns a secret test of text, with the limits of the problem.
    #[must_use]
    pub fn new(name: impl Into<String>, input: Input, answer: Answer) -> Self {
        Self {
            name: name.into(),
            input,
            answer,
            data: DataKind::Text,
            is_sample: false,
            time_limit: None,
            memory_bytes: None,
            validations: Vec::new(),
            checker_args: Vec::new(),
            answer_name: None,
            public_input: None,
        }
    }
}

/// The origin of an input.
#[derive(Clone, Debug)]
pub enum Input {
    /// The problem contains it.
    Given(Content),
    /// A generator writes it.
    Generated(GeneratorInvocation),
}

/// A run of a generator.
#[derive(Clone, Debug, Default)]
pub struct GeneratorInvocation {
    /// An index into [`Problem::generators`].
    pub generator: usize,
    /// The arguments, which are passed unchanged.
    pub args: Vec<String>,
    /// Its standard input.
    pub stdin: Option<Content>,
    /// Empty if standard output is the test. Otherwise the test is the first of these files that
    /// the run wrote, and tests with the same generator and arguments share one run.
    pub files: Vec<String>,
    /// Further generators with their arguments. Each reads the output of the one before.
    pub filters: Vec<(usize, Vec<String>)>,
    /// Whether `stdin` is the input if the generator prints nothing.
    pub falls_back_to_stdin: bool,
    /// What is put before the generated input.
    pub header: Vec<u8>,
    /// What is put after it.
    pub footer: Vec<u8>,
}

/// The origin of an answer.
#[derive(Clone, Debug)]
pub enum Answer {
    /// The problem contains it. [`Content::empty`] stands for a test without an answer.
    Given(Content),
    /// The solution with [`Solution::is_main`] produces it.
    Solved,
    /// The generator of the input writes it to standard error.
    GeneratorStderr,
}

/// How test data is normalised.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize,
)]
pub enum DataKind {
    /// Text gets the normal form of test data before any program reads it.
    #[default]
    Text,
    /// Like `Text`, even with control characters.
    Lines,
    /// The bytes are left unchanged.
    Binary,
}

/// A run of an input validator, which has the input on standard input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValidatorInvocation {
    /// An index into [`Problem::validators`].
    pub validator: usize,
    /// The arguments.
    pub args: Vec<String>,
    /// A name under which the input is also in the working directory.
    pub input_file: Option<String>,
    /// Environment variables.
    pub env: Vec<(String, String)>,
}

/// An example for the statement.
#[derive(Clone, Debug)]
pub struct Sample {
    /// Its input.
    pub input: Content,
    /// Its output.
    pub answer: Content,
}

/// A statement in one language.
#[derive(Clone, Debug)]
pub struct Statement {
    /// A language code, such as `en`.
    pub language: String,
    /// The kind of file: `tex`, `md`, `html` or `pdf`.
    pub extension: &'static str,
    /// The file.
    pub content: Content,
}

/// A solution of the jury.
#[derive(Clone, Debug)]
pub struct Solution {
    /// Its sources, without graders.
    pub program: Program,
    /// Whether it is the model solution, which produces missing answers.
    pub is_main: bool,
    /// The results that it must get. Empty if the problem promises nothing.
    pub expected: Vec<ExpectedResult>,
}

/// The expected result of a solution on all tests, or on those of one subtask.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ExpectedResult {
    /// The name of the subtask. `None` means all tests.
    pub subtask: Option<String>,
    /// Every test must get one of these verdicts. Empty means any. RTE includes MLE.
    pub permitted: Vec<Verdict>,
    /// At least one test must get one of these verdicts. Empty means any.
    pub required: Vec<Verdict>,
    /// The lowest and the highest score.
    pub score: Option<(f64, f64)>,
    /// The score relative to the full one. It replaces `score`.
    pub share: Option<ScoreFraction>,
}

/// A score relative to the full score. Any score matches in a subtask without points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ScoreFraction {
    /// The full score.
    Full,
    /// More than 0, and less than the full score.
    Partial,
    /// Less than the full score.
    NotFull,
}

impl ExpectedResult {
    /// Expects every test to be accepted.
    #[must_use]
    pub fn accepted() -> Self {
        Self::with_verdicts(&[Verdict::Ac], &[])
    }

    /// Expects these verdicts on all tests.
    #[must_use]
    pub fn with_verdicts(permitted: &[Verdict], required: &[Verdict]) -> Self {
        Self {
            permitted: permitted.to_vec(),
            required: required.to_vec(),
            ..Self::default()
        }
    }
}

/// The program that talks to the processes of a submission over FIFOs.
#[derive(Clone, Debug)]
pub struct ManagerProgram {
    /// Its sources, headers and data files.
    pub program: Program,
    /// How the processes are run.
    pub settings: Communication,
}
