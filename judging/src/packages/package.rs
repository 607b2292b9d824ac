//! The types of a loaded problem package. Test data stays on disk and is referenced by path.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bincode::{Decode, Encode};
use serde::Serialize;

use super::communication::Communication;
use super::contents::KnownFiles;
use super::error::PackageWarning;
use super::exceptions::Exceptions;
use super::groups::TestGroup;
use super::program_settings::ProgramSettings;
use super::revised_rules::RevisedRules;
use super::run_limits::{LimitFactors, TestcaseLimits};
use super::score_modes::ScoreFileMode;
use super::scoring::Scoring;
use super::time_limits::TimeLimit;
use super::tree::AllowedDeviations;
use crate::checkers::CallingConvention;
use crate::expectations::Expectation;
use crate::functions::Signature;
use crate::ids::{ContentHash, ProblemId};
use crate::validation::Flags;

/// The largest submission size that a package may allow, in bytes. A submission must fit into one
/// broker message of 16 MiB.
pub const MAX_SUBMISSION_BYTES: u64 = 12 << 20;

/// A problem package read from a directory.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ProblemPackage {
    /// The base name of its directory.
    pub id: ProblemId,
    /// Its name, in English where it has one.
    pub name: String,
    /// Its names by language code; empty when only one without a language is given.
    pub names: BTreeMap<String, String>,
    /// Hash of every path and content in it.
    pub hash: ContentHash,
    /// Hash of the paths and contents of its inputs and answers.
    pub data_hash: ContentHash,
    /// What reading its test data has found.
    pub known_files: Arc<KnownFiles>,
    /// What it asks the gate to accept.
    pub exceptions: Exceptions,
    /// Whether it has something that the revisions of the format read differently.
    pub depends_on_revision: bool,
    /// The rules of the latest revision that apply to it.
    pub revised: RevisedRules,
    /// The absolute path of its directory.
    pub root: PathBuf,
    /// The version of the package format.
    pub format: Format,
    /// The problem type.
    pub kind: ProblemKind,
    /// Set if the output validator is a manager that talks to processes over FIFOs.
    pub communication: Option<Communication>,
    /// The function that submissions implement, if this is a function problem.
    pub function: Option<Signature>,
    /// Limits, defaults filled in.
    pub limits: PackageLimits,
    /// The CPU limit of one run, or how to infer it.
    pub time_limit: TimeLimit,
    /// Every testcase in judging order: samples first, then lexicographic by base name at each
    /// level, unless `scoring.yaml` gives another order.
    pub testcases: Vec<Testcase>,
    /// The tree of groups; the first one is the root, which holds `sample` and `secret`.
    pub groups: Vec<TestGroup>,
    /// The rules of `scoring.yaml`, which replace those of the groups.
    pub scoring: Option<Arc<Scoring>>,
    /// The different values of [`Testcase::limits`].
    pub testcase_limits: BTreeSet<TestcaseLimits>,
    /// The factors of the limits, by language id.
    pub language_factors: BTreeMap<String, LimitFactors>,
    /// How output is judged.
    pub validation: OutputValidation,
    /// The custom grader, where there is one.
    pub grader: Option<ProgramSource>,
    /// The one static validator (2025-09, "Static validator"): judges the sources of a submission,
    /// not its output.
    pub static_validator: Option<ProgramSource>,
    /// Programs that check the inputs, each of which every input must pass; `.viva` and `.ctd`
    /// files are not among them.
    pub input_validators: Vec<ProgramSource>,
    /// Names of the `.viva` and `.ctd` files among the input validators, which Gavel cannot run.
    pub unsupported_input_validators: Vec<String>,
    /// Files compiled together with every submission, by language code or `default`.
    pub includes: Vec<IncludedFiles>,
    /// Extra compiler arguments for submissions, by language code.
    pub compiler_args: BTreeMap<String, Vec<String>>,
    /// The jury's own submissions.
    pub submissions: Vec<JurySubmission>,
    /// The statement files.
    pub statements: Vec<Statement>,
    /// Language codes submissions may use; `None` for all.
    pub languages: Option<Vec<String>>,
    /// Values of `{{name}}` in validators, included files and group settings (2025-09,
    /// "Constants"), for use with [`super::constants::substitute`]. Empty in the legacy formats,
    /// which have no constants.
    pub constants: BTreeMap<String, String>,
    /// Whether submissions may write files into their working directory. In 2025-09 that needs
    /// `allow_file_writing` or the type `file-output`. The legacy formats forbid nothing.
    pub allow_file_writing: bool,
    /// Whether the output validator gets the files that a submission writes (the type
    /// `file-output`). It is not in [`ProblemKind`], whose layout is stored.
    pub file_output: bool,
    /// Whether Python starts once for a submission and forks for each testcase.
    pub fork_server: bool,
    /// The version of JavaScript's priority queues in a function problem, if it has chosen one.
    pub priority_queue_version: Option<u8>,
    /// Whether the expected doubles of a function problem may be rounded, if it says so.
    pub rounded_answers: Option<bool>,
    /// The file in which programs find the input instead of on standard input (`input_file`).
    pub input_file: Option<String>,
    /// The file that is judged instead of standard output (`output_file`).
    pub output_file: Option<String>,
    /// Descriptive metadata, such as the authors, source and embargo date.
    pub about: DescriptiveMetadata,
    /// The deviations that were allowed during loading. Code that reads the files again must use
    /// the same.
    pub leniency: AllowedDeviations,
    /// Files and directories that are ignored because of their names, relative to the package.
    pub misnamed: Vec<PathBuf>,
    /// The first settings file in an unknown encoding, relative to the package, with the line of
    /// its first lost letter.
    pub undecodable: Option<(PathBuf, usize)>,
    /// The warnings from loading.
    pub warnings: Vec<PackageWarning>,
}

impl ProblemPackage {
    /// Returns the unsupported features that this package needs. Empty if it can be judged.
    #[must_use]
    pub fn unsupported_features(&self) -> Vec<UnsupportedFeature> {
        let named_validator = self
            .testcases
            .iter()
            .any(|testcase| testcase.validator.is_some());
        [(
            named_validator && matches!(self.validation, OutputValidation::Default(_)),
            UnsupportedFeature::NamedValidator,
        )]
        .into_iter()
        .filter_map(|(needed, what)| needed.then_some(what))
        .collect()
    }

    /// Whether every submission would end as a judge error, because the package names no time
    /// limit and has no accepted submission from which one could be measured.
    #[must_use]
    pub fn lacks_time_limit(&self) -> bool {
        let mut expected_results = self.submissions.iter().flat_map(|it| &it.expectation);
        matches!(self.time_limit, TimeLimit::Infer(_))
            && !self.kind.submit_answer
            && !expected_results.any(Expectation::sets_time_limit_lower_bound)
    }

    /// Says why its output validators cannot judge this kind of problem, if they cannot.
    #[must_use]
    pub fn validator_mismatch_reason(&self) -> Option<&'static str> {
        let OutputValidation::Custom { validators, .. } = &self.validation else {
            return None;
        };
        if self.kind.multi_pass && validators.len() > 1 {
            return Some(
                "a multi-pass problem must have one output validator, but this one has several",
            );
        }
        let none_talks = validators.iter().all(|it| it.convention.is_checker());
        (self.kind.interactive && none_talks && self.communication.is_none())
            .then_some("an interactive problem needs an interactor, but this one has only checkers")
    }

    /// Returns the maximum submission size: the output limit for a submit-answer problem, and
    /// otherwise the code limit if the package sets one.
    #[must_use]
    pub fn max_submission_bytes(&self) -> Option<u64> {
        let limits = &self.limits;
        let bytes = if self.kind.submit_answer {
            limits.output_bytes
        } else {
            limits.code_given.then_some(limits.code_bytes)?
        };
        Some(bytes.min(MAX_SUBMISSION_BYTES))
    }
}

/// A package feature that Gavel does not support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnsupportedFeature {
    /// A group asks for an output validator by a name that does not exist.
    NamedValidator,
}

impl fmt::Display for UnsupportedFeature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NamedValidator => "a group names an output validator that does not exist",
        })
    }
}

/// A version of the problem package format.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    serde::Deserialize,
    utoipa::ToSchema,
    Encode,
    Decode,
)]
pub enum Format {
    /// `legacy`, which is the default if no version is given.
    #[serde(rename = "legacy")]
    Legacy,
    /// `legacy-icpc`, the subset of `legacy` that ICPC uses.
    #[serde(rename = "legacy-icpc")]
    LegacyIcpc,
    /// `2025-09`, and its drafts under their older names.
    #[serde(rename = "2025-09")]
    V2025_09,
}

impl Format {
    /// Whether this is one of the two formats before 2025-09.
    #[must_use]
    pub fn is_legacy(self) -> bool {
        matches!(self, Self::Legacy | Self::LegacyIcpc)
    }
}

/// The problem type. If all fields are false, it is a pass-fail problem whose submissions read
/// input and write output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ProblemKind {
    /// Accepted submissions get a score; otherwise pass-fail.
    pub scoring: bool,
    /// The output validator talks to the submission.
    pub interactive: bool,
    /// The output validator may ask for another pass with new input.
    pub multi_pass: bool,
    /// Submissions are the answers themselves.
    pub submit_answer: bool,
    /// The output validator writes `score.txt` (legacy `validation: custom score`).
    pub custom_score: bool,
    /// A lower score is better (legacy `grading.objective: min`).
    pub minimise: bool,
}

/// Limits of a package with the typical system defaults filled in (legacy and 2025-09, "Limits").
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct PackageLimits {
    /// Memory of a run, bytes. Default 2048 MiB.
    pub memory_bytes: u64,
    /// Whether the package sets the memory limit explicitly.
    pub memory_given: bool,
    /// Output of a run, bytes. Default twice the largest answer, and at least 8 MiB.
    pub output_bytes: u64,
    /// Whether the package sets the output limit explicitly.
    pub output_given: bool,
    /// Whether standard error counts towards `output_bytes`. Default true in 2025-09.
    pub output_includes_stderr: bool,
    /// All source files of a submission together, bytes. Default 128 KiB.
    pub code_bytes: u64,
    /// Whether the package sets the code limit explicitly.
    pub code_given: bool,
    /// The time limit of a compilation. Default 60 s.
    pub compilation_time: Duration,
    /// The memory limit of a compilation. Default 2048 MiB.
    pub compilation_memory_bytes: u64,
    /// The time limit of one run of an output validator. Default 60 s.
    pub validation_time: Duration,
    /// The memory limit of an output validator. Default 2048 MiB.
    pub validation_memory_bytes: u64,
    /// The output limit of an output validator. Default 8 MiB.
    pub validation_output_bytes: u64,
    /// The maximum number of passes of a multi-pass problem. Default 2.
    pub validation_passes: u32,
}

/// One testcase: an input and its answer.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Testcase {
    /// Path below `data/` without extension: `secret/group1/03`.
    pub name: String,
    /// The `.in` file, absolute.
    pub input: PathBuf,
    /// The `.ans` file, absolute.
    pub answer: PathBuf,
    /// Size of the input.
    pub input_bytes: u64,
    /// Size of the answer.
    pub answer_bytes: u64,
    /// Whether it is under `data/sample`.
    pub is_sample: bool,
    /// All flags its output validators get, the package's first, then the group's.
    pub validator_flags: Vec<String>,
    /// The same flags, parsed for the default output validator if it is used.
    pub flags: Flags,
    /// The only validator to run, if the group names one (legacy `output_validator_flags` as a
    /// map). `None` means all.
    pub validator: Option<String>,
    /// Set for the static validation test case of a group (2025-09, "Static validation test
    /// cases"): the static validator judges the sources with these arguments, and nothing is run.
    /// Its input and answer are `/dev/null`.
    pub static_validation: Option<Vec<String>>,
    /// Arguments of the input validators.
    pub input_validator_args: InputValidatorArgs,
    /// Whether input, output and answer may be shown to a contestant who failed it (2025-09
    /// `full_feedback`).
    pub full_feedback: bool,
    /// Feedback for a contestant who failed it (`.hint`, 2025-09 `hint`).
    pub hint: Option<String>,
    /// Arguments of the submission (2025-09 `args`).
    pub args: Vec<String>,
    /// Input files for the working directory (2025-09 `.files`): name and absolute path.
    pub files: Vec<(String, PathBuf)>,
    /// The score file that its validators must write, if its group has `score_mode`.
    pub score_mode: Option<ScoreFileMode>,
    /// Its own time and memory limits.
    pub limits: TestcaseLimits,
    /// Index of its group in [`ProblemPackage::groups`].
    pub group: usize,
}

/// Arguments of the input validators of a testcase.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum InputValidatorArgs {
    /// The same arguments for every validator.
    Each(Vec<String>),
    /// Arguments by validator name. Other validators get none.
    Named(BTreeMap<String, Vec<String>>),
}

impl InputValidatorArgs {
    /// Returns the arguments of the input validator `name`. The package may omit the file extension
    /// from the name.
    #[must_use]
    pub fn for_validator(&self, name: &str) -> &[String] {
        match self {
            Self::Each(args) => args,
            Self::Named(named) => {
                let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
                named
                    .get(name)
                    .or_else(|| named.get(stem))
                    .map_or(&[], Vec::as_slice)
            }
        }
    }
}

impl Default for InputValidatorArgs {
    fn default() -> Self {
        Self::Each(Vec::new())
    }
}

/// Descriptive metadata that does not affect judging.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DescriptiveMetadata {
    /// `uuid`.
    pub uuid: Option<String>,
    /// `version` (2025-09).
    pub version: Option<String>,
    /// Names of the authors: `author` (legacy), `credits.authors` or `credits` (2025-09).
    pub authors: Vec<String>,
    /// Where the problem was first used: `source`, names only.
    pub sources: Vec<String>,
    /// `license`, `unknown` where none is given.
    pub license: String,
    /// `rights_owner`.
    pub rights_owner: Option<String>,
    /// `keywords`.
    pub keywords: Vec<String>,
    /// `embargo_until` (2025-09) as it is written: a date, or a date and time in UTC.
    pub embargo_until: Option<String>,
}

/// How output is judged.
#[derive(Clone, Debug, Encode, Decode)]
pub enum OutputValidation {
    /// By the default output validator. These are the package's flags; each testcase has its own in
    /// [`Testcase::flags`].
    Default(Flags),
    /// By the package's own programs, all of which must accept.
    Custom {
        /// In lexicographic order by name.
        validators: Vec<ProgramSource>,
        /// `validator_flags` of `problem.yaml`.
        flags: Vec<String>,
    },
}

/// Files compiled together with each submission in one language; they replace files of the
/// submission with the same name.
#[derive(Clone, Debug, Encode, Decode)]
pub struct IncludedFiles {
    /// A language code of the format, or `default` for languages without their own files.
    pub language: String,
    /// The files.
    pub program: ProgramSource,
}

/// A statement in one language.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Statement {
    /// Language code; `en` where the file names none.
    pub language: String,
    /// The `.tex`, `.md` or `.pdf` file, absolute.
    pub path: PathBuf,
}

/// A jury submission with its expected result.
#[derive(Clone, Debug, Encode, Decode)]
pub struct JurySubmission {
    /// Path below `submissions/`: `accepted/joe.cpp`.
    pub name: String,
    /// The directory that contains it, such as `accepted`.
    pub directory: String,
    /// Its files.
    pub program: ProgramSource,
    /// The expected result, if the package specifies one.
    pub expectation: Option<Expectation>,
    /// The language, if `submissions.yaml` or `submissions.json` specifies it instead of leaving it
    /// to the file names.
    pub language: Option<String>,
    /// Its main file or class, where the package names it.
    pub entry_point: Option<String>,
    /// The names of the authors.
    pub authors: Vec<String>,
    /// Whether it may be shown as the model solution.
    pub model_solution: bool,
}

/// A program in a package, which is either one file or a directory of files.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ProgramSource {
    /// Base name of the file or directory.
    pub name: String,
    /// Its files, sorted by name.
    pub files: Vec<ProgramFile>,
    /// Whether it has a `build` script. The script runs in a copy of the directory, after which
    /// `run` is the program.
    pub has_build: bool,
    /// Whether it has a `run` script or executable.
    pub has_run: bool,
    /// The calling convention, if it is a validator. A program with its own scripts, or with a
    /// testlib modified to exit with 42 and 43, follows the package format unless the package
    /// declares otherwise.
    pub convention: CallingConvention,
    /// Whether it includes `testlib.h`, which the judging machine provides if the program does not.
    pub includes_testlib: bool,
    /// The settings from its `gavel.yaml`, which is not among its files.
    pub settings: ProgramSettings,
    /// Hash of names and contents.
    pub hash: ContentHash,
}

/// One file of a program.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ProgramFile {
    /// Path relative to the program's directory, `/` between parts.
    pub name: String,
    /// The absolute path, with symbolic links resolved.
    pub path: PathBuf,
    /// Its size.
    pub bytes: u64,
    /// Whether it has an execute bit.
    pub executable: bool,
}
