//! The lint rules that classify warnings about packages.
//!
//! **Invariant**: the names of the rules are released, so they never change.

use bincode::{Decode, Encode};
use serde::{Serialize, Serializer};

/// The rule of a warning. The code that creates the warning chooses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum LintRule {
    /// A constant has an invalid name.
    ConstantName,
    /// A symbolic link has no target.
    DanglingLink,
    /// A YAML map gives a key twice.
    DuplicateKey,
    /// A text or a file name is not UTF-8.
    Encoding,
    /// A file or directory is ignored because of its name.
    FileName,
    /// A setting names a program of a DOMjudge server.
    ForeignProgram,
    /// A group below the root sets `ignore_sample`.
    IgnoreSample,
    /// An included file is not in a language directory.
    Include,
    /// An expected file or directory is missing.
    Missing,
    /// An answer has no input.
    MissingInput,
    /// The package has no statement.
    MissingStatement,
    /// The package has no secret testcase.
    MissingTestcase,
    /// A group contains both groups and testcases.
    MixedGroup,
    /// An entry is not a program, or is not where a program belongs.
    NoProgram,
    /// The package uses something that its version of the format does not have.
    OtherFormat,
    /// `submissions.json` is not a JSON object.
    SubmissionsJson,
    /// The time limit is missing, or two files disagree about it.
    TimeLimit,
    /// The problem has conflicting types.
    Type,
    /// `data` has an entry that the format does not define.
    UnknownEntry,
    /// A key is unknown.
    UnknownKey,
    /// A group names an output validator that does not exist.
    UnknownValidator,
    /// A value contains an unknown word.
    UnknownWord,
    /// A pattern matches no submission or no testcase.
    UnusedGlob,
    /// A setting has no effect.
    UnusedKey,
    /// An output validator is not used.
    UnusedValidator,
    /// A value is invalid, or no other rule applies.
    Value,
}

impl LintRule {
    /// Returns the stable name, such as `unknown_key`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ConstantName => "constant_name",
            Self::DanglingLink => "dangling_link",
            Self::DuplicateKey => "duplicate_key",
            Self::Encoding => "encoding",
            Self::FileName => "file_name",
            Self::ForeignProgram => "foreign_program",
            Self::IgnoreSample => "ignore_sample",
            Self::Include => "include",
            Self::Missing => "missing",
            Self::MissingInput => "missing_input",
            Self::MissingStatement => "missing_statement",
            Self::MissingTestcase => "missing_testcase",
            Self::MixedGroup => "mixed_group",
            Self::NoProgram => "no_program",
            Self::OtherFormat => "other_format",
            Self::SubmissionsJson => "submissions_json",
            Self::TimeLimit => "time_limit",
            Self::Type => "type",
            Self::UnknownEntry => "unknown_entry",
            Self::UnknownKey => "unknown_key",
            Self::UnknownValidator => "unknown_validator",
            Self::UnknownWord => "unknown_word",
            Self::UnusedGlob => "unused_glob",
            Self::UnusedKey => "unused_key",
            Self::UnusedValidator => "unused_validator",
            Self::Value => "value",
        }
    }
}

impl Serialize for LintRule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
