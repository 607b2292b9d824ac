//! The rules of judging: vocabulary, problem packages, verdicts, contests and scoreboards.
//!
//! Pure functions over data. This crate runs nothing, knows no clock and no actor: it says what to run
//! and what the outcome means. It reads a problem package from a directory into values, and that is its only I/O.

#![forbid(unsafe_code)]

pub mod answers;
pub mod audiences;
pub mod bytes;
pub mod checkers;
pub mod contests;
pub mod drafts;
pub mod events;
pub mod evidence;
pub mod expectations;
pub mod grading;
pub mod ids;
pub mod invisible;
pub mod json;
pub mod judgements;
pub mod networks;
pub mod outputs;
pub mod packages;
pub mod records;
pub mod rules;
pub mod scoreboards;
pub mod snippets;
pub mod submissions;
pub mod tenants;
pub mod text;
pub mod times;
pub mod units;
pub mod validation;
pub mod validators;
pub mod verdicts;
pub mod webhooks;
pub mod yaml;
mod zips;
