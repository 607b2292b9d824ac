//! Converts what a validator gives into the score of a testcase, under the rules of `scoring.yaml`.
//!
//! **Invariant:** subtasks are graded from this score alone. A run stores it, so grading the stored
//! runs again gives the same result.

use super::exact::{nearest, simplest, total, whole};
use crate::packages::{Aggregation, PassRule, Scoring};

/// A score within this relative distance of the full score is the full score, because validators
/// print a limited number of digits.
const TOLERANCE: f64 = 1e-9;

/// The rules for the score of one testcase.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TestcasePoints {
    /// Its highest points in any subtask. The other subtasks scale its score to their own points.
    pub points: f64,
    /// Whether a higher score is a judge error.
    pub is_capped: bool,
    /// Whether a checker that gives nothing rejects the output.
    pub rejects_zero: bool,
    /// Whether 0 points is all that a checker can give, as for the samples of most problems.
    pub is_unscored: bool,
    rounds_down: bool,
}

impl TestcasePoints {
    /// Returns the rules for a testcase.
    #[must_use]
    pub fn of(scoring: &Scoring, testcase: usize) -> Self {
        let memberships = &scoring.testcases[testcase].subtasks;
        let subtasks = || memberships.iter().map(|(at, _)| &scoring.subtasks[*at]);
        let each = || memberships.iter().map(|(_, points)| *points);
        let points = each().fold(0.0, f64::max);
        let is_measured = subtasks().all(|it| matches!(it.aggregation, Aggregation::Threshold(_)));
        let caps = scoring.pass == PassRule::Capped && !memberships.is_empty();
        // Rounding the stored score would change the fraction that other subtasks need.
        let needs_fraction = caps
            || each().any(|it| it != points)
            || subtasks().any(|it| {
                matches!(
                    it.aggregation,
                    Aggregation::Product | Aggregation::Threshold(_)
                )
            });
        Self {
            // The fraction of a testcase without points still caps others, so it must be stored.
            points: if caps && points == 0.0 { 1.0 } else { points },
            is_capped: !scoring.extra_points && !is_measured,
            rejects_zero: scoring.pass != PassRule::Accepted,
            is_unscored: scoring.points > 0.0
                && points == 0.0
                && subtasks().all(|it| it.points == 0.0),
            rounds_down: scoring.round_down && !needs_fraction,
        }
    }

    /// Returns the score from absolute points or a fraction. `None` stands for the full score.
    #[must_use]
    pub fn score(self, points: Option<f64>, fraction: Option<f64>) -> Option<f64> {
        let score = match points {
            Some(points) => points,
            None => {
                let fraction = fraction.filter(|it| *it != 1.0)?;
                nearest(&(simplest(fraction) * simplest(self.points)))
            }
        };
        Some(if (score - self.points).abs() <= self.points * TOLERANCE {
            self.points
        } else if self.rounds_down {
            score.floor()
        } else {
            score
        })
    }

    /// Returns whether an accepted testcase with this score earned its full score. A partial result
    /// on a testcase without points has the score 0.
    #[must_use]
    pub fn is_full(self, score: Option<f64>) -> bool {
        score.is_none_or(|score| score >= self.points && score > 0.0)
    }
}

/// Adds points without rounding errors.
pub fn sum_of_points(points: impl Iterator<Item = f64>) -> f64 {
    nearest(&total(points.map(simplest)))
}

/// Divides what `taken` leaves of `points` into equal shares.
pub fn equal_share_of_remainder(points: f64, taken: f64, shares: usize) -> f64 {
    nearest(&((simplest(points) - simplest(taken)) / whole(shares.max(1)))).max(0.0)
}
