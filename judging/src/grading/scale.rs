//! What the score of a judgement means.

use crate::packages::ProblemPackage;
use crate::verdicts::Verdict;

/// Scoreboards round scores to millionths too.
const TOLERANCE: f64 = 5e-7;

/// The range of the scores of one version of a problem. The default is a pass-fail problem.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ScoreScale {
    /// Whether accepted submissions get a score.
    pub is_scored: bool,
    /// Whether a lower score is better.
    pub minimises: bool,
    /// The full score, if scores are bounded and higher ones are better.
    pub max_score: Option<f64>,
    /// Whether the package does not state `max_score`, which follows from its groups.
    pub is_max_derived: bool,
    /// Whether only the full score solves the problem under version 1 of the ICPC rules.
    pub needs_full_score: bool,
}

impl ScoreScale {
    /// Returns the scale as the package states it.
    #[must_use]
    pub fn without_derived_max(self) -> Self {
        Self {
            max_score: self.max_score.filter(|_| !self.is_max_derived),
            is_max_derived: false,
            ..self
        }
    }

    /// Returns whether a judgement with this verdict and score solves the problem.
    #[must_use]
    pub fn counts_as_solved(self, verdict: Verdict, score: Option<f64>) -> bool {
        let is_full = |it: f64| it > 0.0 && it + TOLERANCE >= self.max_score.unwrap_or(0.0);
        verdict == Verdict::Ac && (self.minimises || score.is_none_or(is_full))
    }
}

impl ProblemPackage {
    /// Returns the range of its scores.
    #[must_use]
    pub fn score_scale(&self) -> ScoreScale {
        let is_scored = self.kind.scoring;
        let minimises = self.kind.minimise;
        let max_score = self.max_score().filter(|_| is_scored && !minimises);
        ScoreScale {
            is_scored,
            minimises,
            max_score,
            is_max_derived: max_score.is_some() && self.stated_max_score().is_none(),
            needs_full_score: self.scoring.is_some(),
        }
    }
}
