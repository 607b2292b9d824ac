//! `grader_flags` of the default grader (legacy, "Default Grader Specification").

use std::path::Path;

use super::fields::Fields;
use super::groups::{DefaultGrader, ScoreMode, VerdictMode};
use super::lint_rules::LintRule;

/// Parses the flags. If modes conflict, the last one wins. Unknown flags, which the reference
/// implementation ignores, cause a warning.
pub(super) fn read(fields: &Fields<'_>, flags: &[String], dir: &Path) -> DefaultGrader {
    let mut grader = DefaultGrader::default();
    for flag in flags {
        match flag.as_str() {
            "worst_error" | "no_errors" => grader.verdict = VerdictMode::WorstError,
            "first_error" => grader.verdict = VerdictMode::FirstError,
            "always_accept" => grader.verdict = VerdictMode::AlwaysAccept,
            "sum" => grader.score = ScoreMode::Sum,
            "avg" => grader.score = ScoreMode::Avg,
            "min" => grader.score = ScoreMode::Min,
            "max" => grader.score = ScoreMode::Max,
            "ignore_sample" => {
                grader.ignore_sample = true;
                if dir != Path::new("data") {
                    fields.warn(
                        LintRule::IgnoreSample,
                        "grader_flags has ignore_sample below the root, where it has no effect",
                    );
                }
            }
            "accept_if_any_accepted" => grader.accept_if_any_accepted = true,
            unknown => fields.warn_ignored(
                LintRule::UnknownWord,
                "grader_flags",
                &format!("grader_flags has the unknown word \"{unknown}\""),
                &format!("correct the word \"{unknown:.100}\" in grader_flags"),
            ),
        }
    }
    grader
}
