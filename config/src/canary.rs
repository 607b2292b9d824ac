//! Settings of the canary, a periodic test of judging.

use serde::{Deserialize, Serialize};

use super::check::Found;
use super::units::TimeSpan;

/// A small program that is judged periodically.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Canary {
    /// Time before the first canary and between two of them, from 1s to 1d. `0s`: disabled.
    pub interval: TimeSpan,
    /// How long a canary may wait for judging, and then for its verdict, from 1s to 1d.
    pub timeout: TimeSpan,
    /// Language of the canary. Empty: the first available of C, C++, Python, Bash and the others.
    pub language: String,
}

impl Default for Canary {
    fn default() -> Self {
        Self {
            interval: TimeSpan::secs(300),
            timeout: TimeSpan::secs(60),
            language: String::new(),
        }
    }
}

/// Validates the `[canary]` section.
pub(super) fn problems(canary: &Canary, found: &mut Found) {
    let allowed = TimeSpan::secs(1).0..=TimeSpan::secs(86_400).0;
    found.must(
        canary.interval.0.is_zero() || allowed.contains(&canary.interval.0),
        "canary.interval",
        "must be 0s, or between 1s and 1d",
    );
    found.must(
        allowed.contains(&canary.timeout.0),
        "canary.timeout",
        "must be between 1s and 1d",
    );
}
