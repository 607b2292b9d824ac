//! Loads problem packages from directories.
//!
//! The supported versions of the Kattis/ICPC problem package format are `legacy`, `legacy-icpc`,
//! `2025-09` and its drafts. Loading is lenient. A deviation that does not affect judging becomes a
//! [`PackageWarning`]. One that would change a verdict is a [`PackageError`] that names the file
//! and the rule. A new version must also pass the [`Gate`].

mod about;
pub mod archives;
mod attachments;
mod cache;
mod communication;
pub mod constants;
mod contents;
mod context;
mod conventions;
mod default_grader;
mod dependencies;
mod error;
mod exceptions;
mod expectations;
mod extended;
mod fields;
mod file_output;
mod files;
mod fingerprint;
mod function;
mod gate;
mod group_settings;
mod groups;
mod hash;
mod ini;
mod jury;
pub mod leftovers;
mod limits;
mod lint;
mod lint_rules;
mod load;
mod metadata;
mod named_files;
mod newer_groups;
pub mod normalising;
mod originals;
mod package;
mod packing;
pub mod plain;
mod program_settings;
mod programs;
pub mod report;
mod revised_rules;
mod revision;
mod run_limits;
mod score_modes;
mod score_rules;
mod scoring;
mod statement_texts;
mod statements;
mod submissions_json;
mod submissions_yaml;
mod testdata;
mod testlib;
#[cfg(test)]
mod tests;
pub mod time_limits;
pub mod tree;
mod warnings;

pub use attachments::check_attachments;
pub use cache::PackageCache;
pub use communication::{Communication, ProcessIo};
pub use contents::KnownFiles;
pub use error::{PackageError, PackageWarning};
pub use exceptions::{EXCEPTIONS_FILE, Exceptions, KEEP_BYTES_KEY};
pub use extended::EXTENDED_FORMAT_VERSION;
pub use files::{PackageEntry, PackageEntryKind, content_hash, list_package_entries};
pub use function::{FUNCTION_SPEC_FILE, TestcaseSignatureCheck};
pub(crate) use function::{QUEUE_KEY, ROUNDED_ANSWERS_KEY};
pub use gate::{Gate, Passed};
pub use groups::{
    DefaultGrader, Grader, GroupConfig, GroupItem, OnReject, ScoreAggregation, ScoreMode,
    StaticValidation, TestGroup, VerdictMode,
};
pub use limits::output_mib_for_answer;
pub use lint::{Deviation, lint};
pub use lint_rules::LintRule;
pub use load::{has_problem_config_file, has_test_group_dirs, is_package, load, load_with};
pub use named_files::{IO_FILE_NAME_RULE, MAX_IO_FILES_BYTES, is_valid_io_file_name};
pub use originals::Originals;
pub use package::{
    DescriptiveMetadata, Format, IncludedFiles, InputValidatorArgs, JurySubmission,
    MAX_SUBMISSION_BYTES, OutputValidation, PackageLimits, ProblemKind, ProblemPackage,
    ProgramFile, ProgramSource, Statement, Testcase, UnsupportedFeature,
};
pub use packing::{pack, pack_into};
pub use program_settings::{PROGRAM_SETTINGS_FILE, ProgramSettings};
pub use revised_rules::RevisedRules;
pub use revision::{REVISION_KEY, Revision};
pub use run_limits::{LimitFactors, TestcaseLimits};
pub use score_modes::ScoreFileMode;
pub use scoring::{Aggregation, PassRule, SCORING_FILE, Scoring, Subtask, TestcaseScoring};
pub use statement_texts::check_statement_texts;
pub use time_limits::{MeasuredLimits, TimeLimit, TimeLimitSource};
pub use tree::AllowedDeviations;
