//! Errors and warnings about problem packages.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};

use super::lint_rules::LintRule;
use super::package::MAX_SUBMISSION_BYTES;

/// An error that makes a problem package unusable. Paths start with the package name, as in
/// `hello/data/secret/01.in`.
#[derive(Debug, thiserror::Error)]
pub enum PackageError {
    /// The package, or a part of it, cannot be read.
    #[error("failed to {step} {path}", path = .path.display())]
    Read {
        /// The operation that failed, such as `read`, `list` or `resolve the symbolic link`.
        step: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
    /// A YAML file is malformed, or its top level is not a map.
    #[error("{path} is not valid YAML: {reason}", path = .path.display())]
    Yaml {
        /// The file.
        path: PathBuf,
        /// The position and cause of the error.
        reason: String,
    },
    /// A value that affects judging is invalid.
    #[error("{path}: {key} must be {expected}, found {found}", path = .path.display())]
    Value {
        /// The file.
        path: PathBuf,
        /// The key, with its parents: `limits.memory`.
        key: String,
        /// A description of the valid values.
        expected: &'static str,
        /// The actual value, truncated.
        found: String,
    },
    /// The `problem_format_version` is unknown.
    #[error("{path}: unknown problem_format_version {version:?}", path = .path.display())]
    UnknownFormat {
        /// The file.
        path: PathBuf,
        /// The version it names.
        version: String,
    },
    /// An input without an answer.
    #[error("{path} has no answer file: every .in needs a .ans beside it{}", neighbours_note(.beside), path = .path.display())]
    MissingAnswer {
        /// The input file.
        path: PathBuf,
        /// The names of the other files with its stem.
        beside: Vec<String>,
    },
    /// An answer without an input.
    #[error("{path} has no input file: every .ans needs a .in beside it{}", neighbours_note(.beside), path = .path.display())]
    MissingInput {
        /// The answer file.
        path: PathBuf,
        /// The names of the other files with its stem.
        beside: Vec<String>,
    },
    /// A file of a plain folder whose input or answer is missing.
    #[error("{path} has no matching {} file{}; name each pair like 1.in and 1.out", if *.is_input { "answer" } else { "input" }, neighbours_note(.beside), path = .path.display())]
    Unpaired {
        /// The file.
        path: PathBuf,
        /// Whether it is an input.
        is_input: bool,
        /// The names of the files that could be its partner.
        beside: Vec<String>,
    },
    /// There is no testcase under `data/secret` or `data/sample`.
    #[error("{path} contains no testcase: a package needs at least one .in and .ans under data/secret{}", misnamed_note(.misnamed.as_deref(), .remedy.as_deref()), path = .path.display())]
    NoTestcases {
        /// The data directory.
        path: PathBuf,
        /// A file or directory in it that is ignored because of its name.
        misnamed: Option<PathBuf>,
        /// How to correct a name that is a near miss of one that a format reads.
        remedy: Option<String>,
    },
    /// A symbolic link that leads out of the package.
    #[error("{path} is a symbolic link out of the package; to allow it, pass its target directory with --linked DIR, or add it to paths.linked on a server", path = .path.display())]
    EscapingLink {
        /// The link.
        path: PathBuf,
    },
    /// A symbolic link that leads back to a directory that contains it, or to itself.
    #[error("{path} is a symbolic link in a loop", path = .path.display())]
    LinkLoop {
        /// The link.
        path: PathBuf,
    },
    /// A device, socket or pipe.
    #[error("{path} is neither a file nor a directory", path = .path.display())]
    SpecialFile {
        /// The path of the file.
        path: PathBuf,
    },
    /// The package exceeds a limit that no real package reaches.
    #[error("{path} has more than {limit} {what}", path = .path.display())]
    TooMany {
        /// The path at which the limit was exceeded.
        path: PathBuf,
        /// The quantity that is exceeded, such as `files` or `bytes`.
        what: &'static str,
        /// How many are allowed.
        limit: u64,
    },
    /// Flags the default output validator does not know or cannot use.
    #[error("{path}: output validator flags: {cause}", path = .path.display())]
    ValidatorFlags {
        /// The file that names the flags.
        path: PathBuf,
        /// The error in the flags.
        cause: crate::validation::FlagError,
    },
    /// The package needs a custom output validator but has none.
    #[error("{path} contains no output validator although validation is custom", path = .path.display())]
    NoValidator {
        /// The directory where one should be.
        path: PathBuf,
    },
    /// The package combines settings that the format forbids, or lacks one that it requires.
    #[error("{path}: {rule}", path = .path.display())]
    Rule {
        /// The file or directory.
        path: PathBuf,
        /// The rule that is broken.
        rule: String,
    },
    /// A problem in another system's format uses something that Gavel cannot judge exactly.
    #[error("{path}: cannot be imported: {reason}", path = .path.display())]
    Unsupported {
        /// The file that asks for it.
        path: PathBuf,
        /// The feature by its name, and what to do instead.
        reason: String,
    },
    /// A size limit of the package exceeds what can be submitted.
    #[error("{path}: limits.{key} asks for {bytes} bytes, and at most {MAX_SUBMISSION_BYTES} can be submitted", path = .path.display())]
    SubmissionSize {
        /// The settings file.
        path: PathBuf,
        /// The key in `limits`.
        key: &'static str,
        /// Its value.
        bytes: u64,
    },
}

impl PackageError {
    /// A stable code for clients: `package_missing_answer`, ...
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::Read { .. } => "package_unreadable",
            Self::Yaml { .. } => "package_invalid_yaml",
            Self::Value { .. } => "package_invalid_value",
            Self::UnknownFormat { .. } => "package_unknown_format",
            Self::MissingAnswer { .. } => "package_missing_answer",
            Self::MissingInput { .. } => "package_missing_input",
            Self::Unpaired { is_input: true, .. } => "package_missing_answer",
            Self::Unpaired { .. } => "package_missing_input",
            Self::NoTestcases { .. } => "package_no_testcases",
            Self::EscapingLink { .. } => "package_escaping_link",
            Self::LinkLoop { .. } => "package_link_loop",
            Self::SpecialFile { .. } => "package_special_file",
            Self::TooMany { .. } => "package_too_large",
            Self::ValidatorFlags { .. } => "package_validator_flags",
            Self::NoValidator { .. } => "package_no_validator",
            Self::SubmissionSize { .. } => "package_limits",
            Self::Rule { .. } => "package_rule",
            Self::Unsupported { .. } => "package_unsupported",
        }
    }

    /// The file or directory the error is about.
    #[must_use]
    pub fn path(&self) -> &Path {
        match self {
            Self::Read { path, .. }
            | Self::Yaml { path, .. }
            | Self::Value { path, .. }
            | Self::UnknownFormat { path, .. }
            | Self::MissingAnswer { path, .. }
            | Self::MissingInput { path, .. }
            | Self::Unpaired { path, .. }
            | Self::NoTestcases { path, .. }
            | Self::EscapingLink { path }
            | Self::LinkLoop { path }
            | Self::SpecialFile { path }
            | Self::TooMany { path, .. }
            | Self::ValidatorFlags { path, .. }
            | Self::NoValidator { path }
            | Self::Unsupported { path, .. }
            | Self::SubmissionSize { path, .. }
            | Self::Rule { path, .. } => path,
        }
    }
}

fn neighbours_note(names: &[String]) -> String {
    const MAX_NAMED: usize = 5;
    let named = crate::one_line::cleaned(&names[..names.len().min(MAX_NAMED)].join(", "));
    match names.len() {
        0 => String::new(),
        1..=MAX_NAMED => format!("; its directory has {named}"),
        count => format!("; its directory has {named} and {} more", count - MAX_NAMED),
    }
}

fn misnamed_note(misnamed: Option<&Path>, remedy: Option<&str>) -> String {
    match (misnamed, remedy) {
        (Some(path), _) => format!("; {} is ignored because of its name", path.display()),
        (None, Some(remedy)) => format!("; {}", crate::one_line::cleaned(remedy)),
        (None, None) => String::new(),
    }
}

/// A deviation from the package format that does not prevent judging.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct PackageWarning {
    /// The file or directory, beginning with the name of the package.
    pub path: PathBuf,
    /// The rule that the package breaks.
    pub rule: LintRule,
    /// The key that is ignored, or the name for [`LintRule::UnknownValidator`].
    pub name: Option<String>,
    /// The description, such as `unknown key "langs"`.
    pub message: String,
    /// What the author should do, if ignoring the key `name` could change a verdict or reveal a
    /// secret. An import then needs a waiver.
    pub remedy: Option<String>,
}

impl PackageWarning {
    /// Returns the unknown name, if the warning has this rule.
    pub(super) fn name_for(&self, rule: LintRule) -> Option<&str> {
        self.name.as_deref().filter(|_| self.rule == rule)
    }

    /// Returns whether the deviation may affect verdicts. Other warnings are only about conformance
    /// to the format.
    #[must_use]
    pub fn may_change_verdicts(&self) -> bool {
        let rules = [
            LintRule::DanglingLink,
            LintRule::DuplicateKey,
            LintRule::Encoding,
            LintRule::FileName,
            LintRule::MissingInput,
        ];
        rules.contains(&self.rule)
    }

    /// Returns whether the package's author wrote something that has no effect, such as a misspelt
    /// key or an expectation for a program that does not exist.
    #[must_use]
    pub fn is_about_ineffective_setting(&self) -> bool {
        let rules = [
            LintRule::SubmissionsJson,
            LintRule::TimeLimit,
            LintRule::UnknownKey,
            LintRule::UnknownValidator,
            LintRule::UnknownWord,
            LintRule::UnusedGlob,
            LintRule::UnusedKey,
            LintRule::UnusedValidator,
            LintRule::Value,
        ];
        rules.contains(&self.rule)
    }
}

impl fmt::Display for PackageWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path.display(), self.message)
    }
}
