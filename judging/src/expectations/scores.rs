//! The scores that `submissions.yaml` can require.

use std::fmt;

use bincode::{Decode, Encode};

/// Scores within this distance are equal, because authors write thirds as rounded decimals.
pub(super) const SCORE_TOLERANCE: f64 = 1e-6;

/// The scores that a submission may get for a problem, a group or a subtask.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub enum RequiredScore {
    /// From the first to the second.
    Range(f64, f64),
    /// At least the full score.
    Full,
    /// More than 0, and less than the full score.
    Partial,
    /// Less than the full score.
    NotFull,
}

impl RequiredScore {
    /// Returns whether `score` is allowed. Without a positive full score, only a range can fail.
    pub(super) fn allows(self, score: f64, full: Option<f64>) -> bool {
        let slack = SCORE_TOLERANCE * score.abs().max(1.0);
        match (self, full.filter(|it| *it > 0.0)) {
            (Self::Range(least, max), _) => least - slack <= score && score <= max + slack,
            (_, None) => true,
            (Self::Full, Some(full)) => score >= full - slack,
            (Self::Partial, Some(full)) => score > 0.0 && score < full,
            (Self::NotFull, Some(full)) => score < full,
        }
    }
}

impl fmt::Display for RequiredScore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(least, max) => write!(f, "{least} to {max}"),
            Self::Full => f.write_str("the full score"),
            Self::Partial => f.write_str("a partial score"),
            Self::NotFull => f.write_str("less than the full score"),
        }
    }
}
