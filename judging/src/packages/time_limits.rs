//! The time limit of a problem, which the package either sets or leaves to be inferred from the
//! jury's accepted submissions.

use std::collections::BTreeMap;
use std::time::Duration;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// The CPU limit of one run.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum TimeLimit {
    /// The package sets the limit.
    Given {
        /// The limit.
        limit: Duration,
        /// The file that sets it.
        source: TimeLimitSource,
    },
    /// The limit must be computed by [`infer`] from the slowest run of the jury's accepted
    /// submissions.
    Infer(TimeLimitInference),
}

/// The file that sets a time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TimeLimitSource {
    /// The file `.timelimit`: one number, seconds.
    DotTimelimit,
    /// `timelimit = ...` in `domjudge-problem.ini`.
    DomjudgeIni,
    /// `limits.time_limit` in `problem.yaml`.
    ProblemYaml,
}

impl TimeLimitSource {
    /// Returns the file name.
    #[must_use]
    pub fn file(self) -> &'static str {
        match self {
            Self::DotTimelimit => ".timelimit",
            Self::DomjudgeIni => "domjudge-problem.ini",
            Self::ProblemYaml => "problem.yaml",
        }
    }
}

/// How a time limit follows from the slowest accepted run.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub enum TimeLimitInference {
    /// Legacy: `multiplier` times the slowest, rounded up to whole seconds, at least one second.
    Legacy {
        /// `limits.time_multiplier`, default 5.
        multiplier: f64,
        /// `limits.time_safety_margin`, default 2.
        safety_margin: f64,
    },
    /// 2025-09: the smallest multiple of `resolution` that is at least `ac_to_time_limit` times the
    /// slowest.
    Multiple {
        /// `limits.time_multipliers.ac_to_time_limit`, default 2.
        ac_to_time_limit: f64,
        /// `limits.time_multipliers.time_limit_to_tle`, default 1.5.
        time_limit_to_tle: f64,
        /// `limits.time_resolution`, default one second.
        resolution: Duration,
    },
}

/// The CPU limits that were measured for a package that sets no time limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasuredLimits {
    /// The limit of one run.
    pub limit: Duration,
    /// Longer limits by language id, for languages whose installed implementation is slower than
    /// the one that juries measure with.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub longer: BTreeMap<String, Duration>,
}

impl MeasuredLimits {
    /// Creates limits that are the same for all languages.
    #[must_use]
    pub fn for_all_languages(limit: Duration) -> Self {
        Self {
            limit,
            longer: BTreeMap::new(),
        }
    }

    /// The limit of a run in a language.
    #[must_use]
    pub fn for_language(&self, language: &str) -> Duration {
        let longer = self.longer.get(language).copied();
        longer.unwrap_or_default().max(self.limit)
    }
}

/// Infers the time limit from the slowest run of any accepted jury submission.
///
/// The legacy specification defines the multiplier and leaves rounding to the system. This function
/// rounds up to the next whole second, like the versions of `problemtools` that support both
/// formats. Older versions rounded half up, which is at most a second less and could give an
/// accepted submission less margin than the multiplier. 2025-09 ("Problem timing") defines the same
/// rule with its own multiplier and resolution.
#[must_use]
pub fn infer(inference: TimeLimitInference, slowest_accepted: Duration) -> Duration {
    match inference {
        TimeLimitInference::Legacy { multiplier, .. } => {
            multiples(slowest_accepted, multiplier, Duration::from_secs(1))
        }
        TimeLimitInference::Multiple {
            ac_to_time_limit,
            resolution,
            ..
        } => multiples(slowest_accepted, ac_to_time_limit, resolution),
    }
}

/// The smallest multiple of `step`, at least one, that is `multiplier` times `slowest` or more.
fn multiples(slowest: Duration, multiplier: f64, step: Duration) -> Duration {
    let step = step.max(Duration::from_millis(1)).as_secs_f64();
    let exact = slowest.as_secs_f64() * multiplier;
    // A small tolerance ensures that 2.0 * 0.5 s is one step of 1 s on every machine.
    let steps = (exact / step - 1e-9).ceil().max(1.0);
    seconds(steps * step)
}

/// Parses a time limit in seconds, such as `2`, `0.5` or `3s`. It must be above 0 and at most a
/// day.
pub(super) fn parse_seconds(text: &str) -> Option<Duration> {
    let text = text.trim();
    let seconds: f64 = text
        .strip_suffix('s')
        .unwrap_or(text)
        .trim_end()
        .parse()
        .ok()?;
    let valid = seconds > 0.0 && seconds <= 86_400.0;
    valid.then(|| Duration::from_secs_f64(seconds))
}

/// Caps the value at one hour, which exceeds any real limit, so that a huge multiplier cannot
/// overflow.
fn seconds(value: f64) -> Duration {
    Duration::try_from_secs_f64(value.min(3600.0)).unwrap_or(Duration::from_secs(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(inference: TimeLimitInference, slowest_ms: u64, expected_ms: u64) {
        assert_eq!(
            infer(inference, Duration::from_millis(slowest_ms)),
            Duration::from_millis(expected_ms),
            "{inference:?} of {slowest_ms} ms"
        );
    }

    #[test]
    fn legacy_rounds_up_to_whole_seconds() {
        let legacy = TimeLimitInference::Legacy {
            multiplier: 5.0,
            safety_margin: 2.0,
        };
        for (slowest, expected) in [
            (0, 1000),
            (20, 1000),
            (200, 1000),
            (201, 2000),
            (1000, 5000),
            (1010, 6000),
        ] {
            check(legacy, slowest, expected);
        }
    }

    #[test]
    fn multiples_round_up_to_the_resolution() {
        let multiple = |resolution| TimeLimitInference::Multiple {
            ac_to_time_limit: 2.0,
            time_limit_to_tle: 1.5,
            resolution: Duration::from_millis(resolution),
        };
        for (resolution, slowest, expected) in [
            (1000, 500, 1000),
            (1000, 501, 2000),
            (1000, 0, 1000),
            (100, 130, 300),
            (500, 1250, 2500),
        ] {
            check(multiple(resolution), slowest, expected);
        }
    }

    #[test]
    fn seconds_are_read_as_people_write_them() {
        for (text, expected) in [
            ("2\n", Some(2000)),
            (" 0.5 ", Some(500)),
            ("3s", Some(3000)),
            ("1e0", Some(1000)),
            ("0", None),
            ("-1", None),
            ("nan", None),
            ("inf", None),
            ("1,5", None),
            ("", None),
            ("100000", None),
        ] {
            assert_eq!(
                parse_seconds(text),
                expected.map(Duration::from_millis),
                "{text:?}"
            );
        }
    }
}
