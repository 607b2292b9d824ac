//! How the submissions of an imported problem are compiled, and how their output is judged.

pub use judging::checkers::Protocol;
pub use judging::validation::{ComparisonPreset, StandardChecker, ToleranceKind};

use super::{NamedFile, Program};

/// The rules for compiling submissions and judging their output.
#[derive(Clone, Debug, Default)]
pub struct Judging {
    /// How output is compared if there is no checker or interactor. `None` compares tokens with
    /// regard to case. A test overrides it with [`ComparisonPreset::to_validator_args`] as its
    /// checker arguments.
    pub comparison: Option<ComparisonPreset>,
    /// Judges the output, or the file that the interactor wrote.
    pub checker: Option<Checker>,
    /// Talks to the submission over its standard streams.
    pub interactor: Option<Checker>,
    /// What is compiled with submissions, at most one for each language.
    pub graders: Vec<Grader>,
    /// Whether languages without a grader are refused.
    pub requires_grader: bool,
    /// Macros for submissions in C, C++ and Pascal, such as `EVAL`. `ONLINE_JUDGE` is always set.
    pub defines: Vec<String>,
}

/// A checker or interactor.
#[derive(Clone, Debug)]
pub struct Checker {
    /// Its sources, headers and data files.
    pub program: Program,
    /// How it is called and how it reports.
    pub protocol: Protocol,
    /// Arguments that replace those of the protocol. `{input}`, `{output}` and `{answer}` stand for
    /// the files, and `{score}` for the full score of the test.
    pub arguments: Option<Vec<String>>,
}

impl Checker {
    /// Creates a checker or interactor with the usual arguments.
    #[must_use]
    pub fn new(program: Program, protocol: Protocol) -> Self {
        Self {
            program,
            protocol,
            arguments: None,
        }
    }
}

/// The files that are added to submissions in one language.
#[derive(Clone, Debug, Default)]
pub struct Grader {
    /// A language such as `c`, `cpp`, `java`, `python3` or `pascal`, which covers its variants.
    /// `default` stands for all languages without a grader of their own.
    pub language: String,
    /// Sources, headers and data files. Those with an extension of the language are compiled.
    pub files: Vec<NamedFile>,
    /// Files that the compiler finds but is not given, even if they are named like sources.
    pub support: Vec<NamedFile>,
    /// The file that starts the program in Python, Pascal and Java, such as `grader.py`.
    pub entry_point: Option<String>,
    /// The name that the submitted file gets, such as `aliens.py`.
    pub submission_file: Option<String>,
    /// Text that is put before the submitted source.
    pub submission_prefix: Option<String>,
}

impl Grader {
    /// Creates graders for C and C++ that include `header` before the submission. The submission's
    /// own `main` is renamed unless `keeps_main` is set.
    #[must_use]
    pub fn with_forced_header(
        entry: &NamedFile,
        header: &NamedFile,
        keeps_main: bool,
    ) -> [Self; 2] {
        let rename = match keeps_main {
            true => "",
            false => "#define main main_of_submission\n",
        };
        ["c", "cpp"].map(|language| Self {
            language: language.to_owned(),
            files: vec![NamedFile {
                name: format!("signature_grader.{language}"),
                content: entry.content.clone(),
            }],
            support: vec![header.clone()],
            submission_prefix: Some(format!("#include \"{}\"\n{rename}#line 1\n", header.name)),
            ..Self::default()
        })
    }
}
