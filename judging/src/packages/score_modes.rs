//! `score_mode` of a group: the file in which its validators give the score of an accepted testcase
//! (2025-09, "Scoring test cases").
//!
//! A group without the key takes either file, because the format's earlier texts had no such key.

use std::path::Path;

use bincode::{Decode, Encode};

use super::context::Context;
use super::error::PackageError;
use super::fields::Fields;
use super::groups::{GroupConfig, ScoreAggregation};
use super::lint_rules::LintRule;
use super::package::{OutputValidation, ProblemPackage};
use super::tree::PackageTree;
use crate::validators::{SCORE_FILE, SCORE_MULTIPLIER, ValidatorScores};

const KEY: &str = "score_mode";

/// A value of `score_mode`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ScoreFileMode {
    /// The validator writes no file, and the testcase gets its maximum score.
    None,
    /// It writes the score into `score.txt`.
    Absolute,
    /// It writes a fraction of the maximum score into `score_multiplier.txt`.
    Relative,
}

impl ScoreFileMode {
    /// Checks the files that a validator wrote when it accepted an output.
    ///
    /// # Errors
    /// Describes how the validator violated the mode, which is a judge error.
    pub fn check(self, scores: ValidatorScores) -> Result<(), String> {
        let (mode, required) = match self {
            Self::None => ("none", None),
            Self::Absolute => ("absolute", Some(SCORE_FILE.name)),
            Self::Relative => ("relative", Some(SCORE_MULTIPLIER.name)),
        };
        let written = scores.score.map(|_| SCORE_FILE.name);
        let written = written.or(scores.multiplier.map(|_| SCORE_MULTIPLIER.name));
        match (written, required) {
            (Some(name), _) if written != required => {
                Err(format!("wrote {name}, although {KEY} is {mode}"))
            }
            (None, Some(name)) => Err(format!(
                "accepted the output and did not write {name}, although {KEY} is {mode}"
            )),
            _ => Ok(()),
        }
    }
}

/// Reads the mode of the group `name`, whose other settings are in `config`.
pub(super) fn read(
    context: &Context<'_>,
    fields: &Fields<'_>,
    name: &str,
    config: &GroupConfig,
) -> Result<Option<ScoreFileMode>, PackageError> {
    if fields.value(KEY).is_none() || !fields.is_revised() {
        return Ok(None);
    }
    let mode = match fields.choice(KEY)?.as_deref() {
        Some("none") => ScoreFileMode::None,
        Some("absolute") => ScoreFileMode::Absolute,
        Some("relative") => ScoreFileMode::Relative,
        _ => return Err(fields.wrong(KEY, "none, absolute or relative")),
    };
    let has_scores = matches!(
        config.aggregation,
        Some(ScoreAggregation::Sum | ScoreAggregation::Min)
    );
    if name == "sample" || !has_scores && mode == ScoreFileMode::None {
        let message = format!("{KEY} has no effect, as these testcases get no score");
        fields.warn(LintRule::UnusedKey, &message);
        return Ok(None);
    }
    if !context.metadata.kind.scoring {
        return Err(fields.rule(format!("{KEY} needs \"type: scoring\" in problem.yaml")));
    }
    if !has_scores {
        return Err(fields.rule(format!("{KEY} needs the score_aggregation sum or min")));
    }
    if config.range.1.is_infinite() && mode != ScoreFileMode::Absolute {
        return Err(fields.wrong(KEY, "absolute, as max_score is unbounded"));
    }
    Ok(Some(mode))
}

/// Exempts the default output validator, which gives no score, from the modes. Refuses a mode that
/// then applies to no validator.
pub(super) fn exempt_default_validator(
    tree: &PackageTree,
    package: &mut ProblemPackage,
) -> Result<(), PackageError> {
    if matches!(package.validation, OutputValidation::Custom { .. }) {
        return Ok(());
    }
    for testcase in &mut package.testcases {
        let needs_file = testcase
            .score_mode
            .is_some_and(|it| it != ScoreFileMode::None);
        if !needs_file || testcase.static_validation.is_some() || testcase.flags.preset.is_some() {
            continue;
        }
        let group = &package.groups[testcase.group];
        if group.config.static_validation.is_none() {
            return Err(PackageError::Rule {
                path: tree.display_path(&Path::new("data").join(&group.name)),
                rule: format!(
                    "its {KEY} needs a program in output_validator, because the default output \
                     validator gives no score"
                ),
            });
        }
        testcase.score_mode = None;
    }
    Ok(())
}
