//! The units in which scoreboards count.
//!
//! Scores are shown and compared in millionths. A share such as a third of 100 points is not a
//! whole number of those, so a sum is computed in far smaller units and rounded once.

use std::iter::Sum;

/// A score in millionths.
pub(super) type Points = i128;

/// A score that has not been rounded to [`Points`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unrounded(i128);

const UNITS_PER_POINT: i128 = 1_000_000;
/// A sum that lies exactly between two millionths, such as 1/128, must be rounded up whatever the
/// errors of its terms are. This many units exceed those errors.
const TOLERANCE: i128 = 1000;
/// Versions 1 and 2 of the rules count subtasks in these parts of a millionth.
const OLDER_SUBTASK_UNITS: i128 = 10_000;
/// Keeps every score far from an overflow.
const MAX_SCORE: f64 = 1e24;

pub(super) fn to_points(score: f64) -> Points {
    (score.clamp(0.0, MAX_SCORE) * 1e6).round() as Points
}

pub(super) fn to_score(points: Points) -> f64 {
    points as f64 / 1e6
}

impl Unrounded {
    pub(super) fn of(score: f64) -> Self {
        let score = score.clamp(0.0, MAX_SCORE);
        // Multiplying a large score as a whole would lose its last digits.
        let whole = score.trunc() as i128 * 1_000_000 * UNITS_PER_POINT;
        let fraction = (score.fract() * 1e6 * UNITS_PER_POINT as f64).round() as i128;
        Self(whole + fraction)
    }

    /// Converts the score of a subtask as versions 1 and 2 of the rules do.
    pub(super) fn of_older_subtask(score: f64) -> Self {
        let units = (score.min(1e22) * 1e6 * OLDER_SUBTASK_UNITS as f64).round() as i128;
        Self(units * (UNITS_PER_POINT / OLDER_SUBTASK_UNITS))
    }

    pub(super) fn of_points(points: Points) -> Self {
        Self(points.saturating_mul(UNITS_PER_POINT))
    }

    pub(super) fn rounded(self) -> Points {
        Self(self.0.saturating_add(TOLERANCE)).rounded_without_tolerance()
    }

    pub(super) fn rounded_without_tolerance(self) -> Points {
        self.0.saturating_add(UNITS_PER_POINT / 2) / UNITS_PER_POINT
    }
}

impl Sum for Unrounded {
    fn sum<I: Iterator<Item = Self>>(terms: I) -> Self {
        Self(terms.fold(0, |sum, term| sum.saturating_add(term.0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn total(scores: &[f64]) -> Points {
        let terms = scores.iter().copied().map(Unrounded::of);
        terms.sum::<Unrounded>().rounded()
    }

    #[test]
    fn rounded_total_does_not_depend_on_how_the_points_are_split() {
        for parts in 1..200 {
            let terms = vec![1.0 / 128.0 / parts as f64; parts];
            assert_eq!(total(&terms), 7813, "{parts}");
        }
    }

    #[test]
    fn huge_scores_do_not_overflow() {
        assert!(total(&[f64::MAX; 1000]) > total(&[f64::MAX]));
    }
}
