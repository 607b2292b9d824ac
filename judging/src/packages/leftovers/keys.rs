//! Decides whether ignoring an unknown key could change a verdict or reveal a secret, and what the
//! author should do about it.

use serde_json::Value;

use super::has;
use crate::spelling::{contains_any, is_near_word};
use crate::yaml;

/// The keys, in any format, that only describe a problem or a test.
const DESCRIPTIVE: &str = "name names title uuid author authors credits source source_url license \
    rights_owner keywords version description desc comment comments note notes hint hints tag tags \
    difficulty content owner meta code primary_language syllabuslevel statements tutorials \
    documents materials properties stresses show_test_data_groups";
/// The parts of the keys for tools that judging never runs.
const OF_JURY_TOOLS: &str = "visualizer inputvalidator answervalidator";
/// The parts of the keys that authors use for rules.
const RULE_PARTS: &str = "limit timeout memory toleran epsilon precision checker validator \
    validation interact scoring subtask grader grading compar sensitive embargo secret hidden \
    private visib";
/// The keys for rules that are too common as parts of other keys.
const RULE_KEYS: &str = "time mem tl ml eps score points public args flags";
/// Where a Kattis package has each key that decides verdicts or secrecy.
const PLACES: [(&str, &str); 6] = [
    (
        "limits of problem.yaml",
        "time_limit memory time_multiplier time_multipliers time_safety_margin time_resolution \
        compilation_time compilation_memory validation_time validation_memory validation_output \
        validation_passes output_includes_stderr",
    ),
    (
        "problem.yaml with \"problem_format_version: 2025-09\"",
        "constants allow_file_writing embargo_until",
    ),
    (
        "the top level of problem.yaml",
        "problem_format_version type limits validation validator_flags validator_convention \
        languages language_factors input_file output_file compiler_args communication fork_server",
    ),
    (
        "the test_group.yaml of a group below data, with \"problem_format_version: 2025-09\"",
        "output_validator_args args full_feedback max_score score_aggregation require_pass \
        score_mode static_validation_score static_validator_args",
    ),
    (
        "the testdata.yaml of a group below data, in the legacy format",
        "output_validator_flags on_reject grader_flags accept_score reject_score range",
    ),
    ("scoring.yaml", "subtasks stop_on_failure"),
];

/// What a map of settings holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapContent {
    /// Rules and descriptions, like the top level of a file. An unknown key counts only if it
    /// looks like a rule.
    Mixed,
    /// Rules, like the limits or the settings of a group. An unknown key counts unless it is known
    /// to be harmless.
    Rules,
}

/// Returns the remedy for an unknown key that must not be ignored. `known` are the keys that its
/// map may have.
#[must_use]
pub fn remedy_for_unknown_key(key: &str, known: &[&str], content: MapContent) -> Option<String> {
    if is_harmless(key) {
        return None;
    }
    let rules = || known.iter().filter(|it| !is_harmless(it));
    if let Some(right) = rules().find(|it| is_near_word(key, it)) {
        return Some(format!("write {right} in place of {key:.200}"));
    }
    if content == MapContent::Mixed && !looks_like_rule(key) {
        return None;
    }
    let similar = rules().filter(|it| it.starts_with(key) || key.contains(**it));
    Some(match similar.max_by_key(|it| it.len()) {
        Some(similar) => format!("remove {key:.200}, or use a known key such as {similar}"),
        None => format!("remove {key:.200}, or use a known key"),
    })
}

/// Like [`remedy_for_unknown_key`], for a Kattis package, which may have the key in another place.
pub(in crate::packages) fn remedy_in_package(
    key: &str,
    value: &Value,
    known: &[&str],
    content: MapContent,
) -> Option<String> {
    if is_harmless(key) || states_the_default(key, value) {
        return None;
    }
    let is_misspelt = known.iter().any(|it| is_near_word(key, it));
    let elsewhere = PLACES.iter().find_map(|(place, keys)| {
        let right = keys.split_whitespace().find(|it| is_near_word(key, it))?;
        Some(format!("{right} belongs in {place}"))
    });
    let elsewhere = elsewhere.filter(|_| !is_misspelt);
    elsewhere.or_else(|| remedy_for_unknown_key(key, known, content))
}

/// Returns whether a key of a Kattis package could change a verdict or reveal a secret.
pub(in crate::packages) fn is_rule(key: &str, value: &Value, content: MapContent) -> bool {
    remedy_in_package(key, value, &[], content).is_some()
}

fn is_harmless(key: &str) -> bool {
    has(DESCRIPTIVE, &key.to_lowercase()) || contains_any(key, OF_JURY_TOOLS)
}

fn looks_like_rule(key: &str) -> bool {
    has(RULE_KEYS, &key.to_lowercase()) || contains_any(key, RULE_PARTS)
}

/// Returns whether a key asks for what happens without it.
fn states_the_default(key: &str, value: &Value) -> bool {
    match (key, value) {
        (_, Value::Null) => true,
        // It is unknown only in the legacy formats, which allow writing files.
        ("allow_file_writing", _) => yaml::boolean(value) == Some(true),
        // Some legacy packages have this name for `grading`.
        ("scoring", Value::Object(map)) => map
            .iter()
            .all(|(key, value)| is_harmless(key) || key == "objective" && value == "max"),
        _ => false,
    }
}
