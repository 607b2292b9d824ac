//! The rules for the score files that validators write: `score.txt` and `score_multiplier.txt`.

use super::{Decision, SCORE_FILE, SCORE_MULTIPLIER};
use crate::checkers::Points;
use crate::grading::{TestcasePoints, largest_testcase_score};
use crate::packages::{ProblemPackage, ScoreAggregation};
use crate::validation::parse_float;

/// The score files that a validator may write for one testcase.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ScoreRule {
    /// No score file is allowed, for this reason.
    Forbidden(&'static str),
    /// Score files are ignored (2025-09, "Samples for judging team submissions").
    Ignored,
    /// `score.txt` is optional, and ignored on a rejection. This applies to draft packages with
    /// legacy grading (problemtools, custom scores), and, as in DOMjudge, to legacy scoring
    /// problems without `custom score`.
    Allowed,
    /// `score.txt` is required on acceptance (legacy `validation: custom score`).
    Required,
    /// The validator may write `score_multiplier.txt`, or `score.txt` with at most this score
    /// (2025-09, "Scoring test cases").
    Bounded(f64),
    /// `score.txt` is required on acceptance, because the testcase has no maximum score (2025-09).
    Unbounded,
    /// The validator may write either file, under the rules of `scoring.yaml`.
    Subtasks(TestcasePoints),
}

/// The parsed score files of a validator.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ValidatorScores {
    /// `score.txt`.
    pub score: Option<f64>,
    /// `score_multiplier.txt`.
    pub multiplier: Option<f64>,
}

impl ScoreRule {
    /// The rule for the testcase at `index` of a package.
    #[must_use]
    pub fn for_testcase(package: &ProblemPackage, index: usize) -> Self {
        let testcase = &package.testcases[index];
        let kind = package.kind;
        if package.format.is_legacy() {
            return match (kind.custom_score, kind.scoring) {
                (true, true) => Self::Required,
                (true, false) => Self::Forbidden("the problem is not scoring"),
                (false, true) => Self::Allowed,
                (false, false) => Self::Forbidden("validation is not \"custom score\""),
            };
        }
        if !kind.scoring {
            return Self::Forbidden("the problem is not scoring");
        }
        if let Some(scoring) = &package.scoring {
            return Self::Subtasks(TestcasePoints::of(scoring, index));
        }
        if testcase.is_sample {
            return Self::Ignored;
        }
        let config = &package.groups[testcase.group].config;
        match config.aggregation {
            None if package.groups[0].config.aggregation.is_none() => Self::Allowed,
            None | Some(ScoreAggregation::PassFail) => {
                Self::Forbidden("its group has pass-fail aggregation")
            }
            Some(ScoreAggregation::Min | ScoreAggregation::Sum) => {
                largest_testcase_score(package, index).map_or(Self::Unbounded, Self::Bounded)
            }
        }
    }

    /// Returns the score of a testcase, if `scores` determines it. A multiplier applies to the
    /// maximum score.
    #[must_use]
    pub fn testcase_score(self, scores: ValidatorScores) -> Option<f64> {
        match (scores, self) {
            (_, Self::Subtasks(rules)) => rules.score(scores.score, scores.multiplier),
            (
                ValidatorScores {
                    score: Some(score), ..
                },
                _,
            ) => Some(score),
            (
                ValidatorScores {
                    multiplier: Some(multiplier),
                    ..
                },
                Self::Bounded(largest),
            ) => Some(multiplier * largest),
            _ => None,
        }
    }

    /// Returns whether `scores` are known to be less than the testcase's full score.
    #[must_use]
    pub fn is_partial(self, scores: ValidatorScores) -> bool {
        let full = match self {
            Self::Bounded(full) => full,
            Self::Subtasks(rules) if rules.is_capped => rules.points,
            _ => return false,
        };
        scores.multiplier.is_some_and(|it| it < 1.0)
            || scores.score.is_some_and(|it| it < full * (1.0 - 1e-9))
    }

    /// Converts a checker's acceptance with `points` into a decision and scores. `accept_score` is
    /// the score of an accepted testcase in groups with legacy grading.
    ///
    /// # Errors
    /// Fails if the points are invalid or ambiguous for the testcase, which is a judge error.
    pub fn convert_checker_points(
        self,
        points: Option<Points>,
        accept_score: f64,
    ) -> Result<(Decision, ValidatorScores), String> {
        let (score, multiplier) = match (self, points) {
            (Self::Subtasks(rules), Some(Points::Absolute(0.0))) if rules.is_unscored => {
                (None, None)
            }
            (Self::Subtasks(rules), Some(Points::Absolute(0.0) | Points::Fraction(0.0)))
                if rules.rejects_zero =>
            {
                return Ok((Decision::Reject, ValidatorScores::default()));
            }
            (_, Some(Points::Fraction(part)))
                if part > 1.0 && !matches!(self, Self::Subtasks(_)) =>
            {
                return Err(format!(
                    "gave the fraction {part}, which must be from 0 to 1"
                ));
            }
            (Self::Forbidden(_) | Self::Ignored, Some(Points::Absolute(0.0)))
            | (Self::Forbidden(_), Some(Points::Fraction(_))) => {
                return Ok((Decision::Reject, ValidatorScores::default()));
            }
            (Self::Forbidden(why), Some(Points::Absolute(points))) => {
                return Err(format!(
                    "gave {points} points, which may be a partial score, although {why}; \
                     it has to accept or reject here"
                ));
            }
            (Self::Unbounded, None | Some(Points::Fraction(_))) => {
                return Err(
                    "gave no absolute number of points, and the testcase has no maximum score"
                        .to_owned(),
                );
            }
            (Self::Ignored, _) | (_, None) => (None, None),
            (_, Some(Points::Absolute(points))) => (Some(points), None),
            (Self::Bounded(_) | Self::Subtasks(_), Some(Points::Fraction(part))) => {
                (None, Some(part))
            }
            (_, Some(Points::Fraction(part))) => (Some(part * accept_score), None),
        };
        let scores = ValidatorScores { score, multiplier };
        self.check(scores).map(|()| (Decision::Accept, scores))
    }

    /// Parses the score files that a validator wrote along with `decision`.
    ///
    /// # Errors
    /// Describes how the validator violated the rule, which is a judge error.
    pub fn parse_score_files(
        self,
        decision: &Decision,
        score: Option<&str>,
        multiplier: Option<&str>,
    ) -> Result<ValidatorScores, String> {
        let legacy = matches!(
            self,
            Self::Allowed | Self::Required | Self::Forbidden("validation is not \"custom score\"")
        );
        if legacy && *decision == Decision::Accept && score.is_none() && multiplier.is_some() {
            let name = SCORE_MULTIPLIER.name;
            return Err(format!(
                "wrote {name}, which requires test_group.yaml of format 2025-09"
            ));
        }
        let multiplier = multiplier.filter(|_| !legacy);
        // Validators of older packages write 0 when they reject. Only the newest reference
        // implementation treats that as an error.
        let is_idle =
            matches!(self, Self::Allowed | Self::Required) && *decision == Decision::Reject;
        if self == Self::Ignored || is_idle {
            return Ok(ValidatorScores::default());
        }
        if score.is_some() && multiplier.is_some() {
            return Err(format!(
                "wrote both {} and {}",
                SCORE_FILE.name, SCORE_MULTIPLIER.name
            ));
        }
        let (name, written) = match (score, multiplier) {
            (Some(_), _) => (SCORE_FILE.name, true),
            (None, Some(_)) => (SCORE_MULTIPLIER.name, true),
            (None, None) => (SCORE_FILE.name, false),
        };
        match (decision, self) {
            (Decision::Reject, _) if written => {
                return Err(format!(
                    "rejected the output and wrote {name}, which is only allowed when accepting"
                ));
            }
            (Decision::Accept, Self::Forbidden(why)) if written => {
                return Err(format!("wrote {name}, although {why}"));
            }
            (Decision::Accept, Self::Required | Self::Unbounded) if score.is_none() => {
                return Err(format!(
                    "accepted the output and did not write {}",
                    SCORE_FILE.name
                ));
            }
            (Decision::Accept, Self::Unbounded) if multiplier.is_some() => {
                return Err(format!(
                    "wrote {name}, although the testcase has no maximum score"
                ));
            }
            (Decision::Accept, _) => {}
            (Decision::Reject | Decision::JudgeError(_), _) => {
                return Ok(ValidatorScores::default());
            }
        }
        let scores = ValidatorScores {
            score: score
                .map(|text| number(text, SCORE_FILE.name))
                .transpose()?,
            multiplier: multiplier
                .map(|text| number(text, SCORE_MULTIPLIER.name))
                .transpose()?,
        };
        self.check(scores)?;
        match self {
            Self::Subtasks(rules) if rules.is_unscored && scores.score == Some(0.0) => {
                Ok(ValidatorScores::default())
            }
            _ => Ok(scores),
        }
    }

    fn check(self, scores: ValidatorScores) -> Result<(), String> {
        if let Self::Subtasks(rules) = self {
            return check_points(rules, scores);
        }
        if let Some(multiplier) = scores.multiplier
            && !(0.0..=1.0).contains(&multiplier)
        {
            return Err(format!(
                "wrote {multiplier} into {}, which must be from 0 to 1",
                SCORE_MULTIPLIER.name
            ));
        }
        let Some(score) = scores.score else {
            return Ok(());
        };
        match self {
            Self::Bounded(_) | Self::Unbounded if score < 0.0 => Err(format!(
                "wrote {score} into {}, which must not be negative",
                SCORE_FILE.name
            )),
            // Allow for rounding, as in a third of 100 written with finitely many digits.
            Self::Bounded(max) if score > max + max.abs() * 1e-9 => Err(format!(
                "wrote {score} into {}, which is above the testcase's maximum score {max}",
                SCORE_FILE.name
            )),
            _ => Ok(()),
        }
    }
}

fn check_points(rules: TestcasePoints, scores: ValidatorScores) -> Result<(), String> {
    let limits = [
        (scores.score, rules.points, "score"),
        (scores.multiplier, 1.0, "fraction"),
    ];
    for (given, max, what) in limits {
        let max = if rules.is_capped { max } else { 1e18 };
        if let Some(given) = given.filter(|it| !(0.0..=max * (1.0 + 1e-9)).contains(it)) {
            return Err(format!(
                "gave the {what} {given}, which must be from 0 to {max} for this testcase"
            ));
        }
    }
    Ok(())
}

fn number(text: &str, file: &str) -> Result<f64, String> {
    match parse_float(text.trim().as_bytes()) {
        Some(value) if value.is_finite() => Ok(value),
        _ => Err(format!("wrote {text:?} into {file}, which is not a number")),
    }
}

#[cfg(test)]
mod tests;
