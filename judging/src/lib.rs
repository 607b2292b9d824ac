//! The rules of judging: core types, problem packages, verdicts, contests and scoreboards.
//!
//! This crate consists of pure functions over data. It runs no programs and uses no clock or
//! actors. It decides what to run and what the outcome means. Its only I/O is reading problem
//! and contest packages.

#![forbid(unsafe_code)]

pub mod amendments;
pub mod answers;
pub mod audiences;
pub mod bytes;
pub mod checkers;
pub mod codes;
pub mod content;
pub mod definitions;
pub mod diffs;
pub mod drafts;
pub mod erasures;
pub mod events;
pub mod evidence;
pub mod expectations;
pub mod functions;
pub mod grading;
pub mod identities;
pub mod ids;
pub mod invisible;
pub mod json;
pub mod judgements;
pub mod legacy_reports;
pub mod main_files;
pub mod metadata;
pub mod networks;
pub mod one_line;
pub mod outputs;
pub mod packages;
pub mod records;
mod report_size;
pub mod reserve;
pub mod rules;
pub mod run_spec;
pub mod shell;
pub mod sorting;
pub mod spelling;
pub mod submissions;
pub mod tenants;
pub mod test_reports;
pub mod text;
pub mod times;
pub mod trace;
pub mod units;
pub mod urls;
pub mod validation;
pub mod validators;
pub mod verdicts;
pub mod webhooks;
pub mod yaml;
pub mod zips;
