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

    /// Whether higher scores are better, and nothing bounds them. No score solves such a problem.
    #[must_use]
    pub fn lacks_full_score(self) -> bool {
        self.is_scored && !self.minimises && self.max_score.is_none()
    }

    /// Returns whether a judgement with this verdict and score solves the problem.
    #[must_use]
    pub fn counts_as_solved(self, verdict: Verdict, score: Option<f64>) -> bool {
        let is_full = |score: f64| match self.max_score {
            Some(max) => score > 0.0 && score + TOLERANCE >= max,
            // The jury can give points for a pass-fail problem.
            None => score > 0.0 && !self.is_scored,
        };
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_score_solves_a_problem_without_a_full_score() {
        // Whether it is scored, whether it minimises, its full score, a score, and the result.
        for (is_scored, minimises, max_score, score, expected) in [
            (true, false, None, Some(1.0), false),
            (true, false, None, Some(1e300), false),
            (true, false, Some(100.0), Some(99.0), false),
            (true, false, Some(100.0), Some(100.0), true),
            (true, true, None, Some(7.0), true),
            (false, false, None, None, true),
            (false, false, None, Some(100.0), true),
        ] {
            let scale = ScoreScale {
                is_scored,
                minimises,
                max_score,
                ..ScoreScale::default()
            };
            let solves = scale.counts_as_solved(Verdict::Ac, score);
            assert_eq!(solves, expected, "{score:?} of {scale:?}");
        }
    }
}
