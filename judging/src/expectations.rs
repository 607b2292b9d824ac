//! The expected result of a jury submission, and whether a judgement matches it. `gavel verify`
//! relies only on [`Expectation::check_report`].
//!
//! There are two kinds of expectation:
//!
//! - **By testcases** (2025-09, "Example submissions", and the table in the legacy specification):
//!   every testcase must get a permitted verdict, and at least one must get a required verdict.
//!   Scores and messages can be specified too. A rule applies to all testcases or to those that a
//!   glob matches.
//! - **By final verdict**: problemtools and DOMjudge check legacy packages this way, so it is what
//!   their authors have tested. A submission in a legacy directory therefore passes if its final
//!   verdict is the expected one *or* its testcases follow the specification. For example, a slow
//!   program passes even if it gave a wrong answer before it exceeded the time limit. DOMjudge's
//!   annotations specify only final verdicts.
//!
//! A judgement that stopped early covers only some testcases. These can be enough to violate an
//! expectation. If the missing testcases matter, the result is [`ExpectationResult::Open`]: judge
//! the rest (`Grading::with_all_testcases`) and check again.
//!
//! MLE counts as RTE, and OLE as WA or RTE, because the formats define only AC, WA, TLE and RTE.

mod check;
mod glob;
mod scores;
#[cfg(test)]
mod tests;

use bincode::{Decode, Encode};

pub use glob::Glob;
pub use scores::RequiredScore;

use crate::verdicts::Verdict;

/// The expected result of a jury submission.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Expectation {
    /// The acceptable final verdicts. Empty if only testcases count.
    pub final_verdicts: Vec<Verdict>,
    /// The rules for testcases, all of which must hold. Empty if only the final verdict counts.
    pub requirements: Vec<Requirement>,
    /// An additional condition on the score.
    pub score: ExpectedScore,
}

/// The expected total score.
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
pub enum ExpectedScore {
    /// Any score is acceptable.
    #[default]
    Any,
    /// Not the best score (legacy `partially_accepted`): below the top of the range, or above the
    /// bottom if the objective is `min`. The reference implementation only warns about a violation.
    NotBest,
    /// Exactly this score (DOMjudge `@EXPECTED_SCORE@`).
    Exactly(f64),
}

/// One set of rules for the testcases of a submission, such as an entry of `submissions.yaml`.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Requirement {
    /// The origin of the rules for use in messages, such as `accepted` or `mixed/*.py`.
    pub from: String,
    /// The testcases, groups and subtasks that the rules apply to. `None` means all.
    pub scope: Option<Glob>,
    /// Every testcase must get one of these verdicts. Empty means no restriction.
    pub permitted: Vec<Verdict>,
    /// At least one testcase must get one of these verdicts. Empty means no restriction.
    pub required: Vec<Verdict>,
    /// The scores that are allowed.
    pub score: Option<RequiredScore>,
    /// Text that must appear in at least one judge message.
    pub message: Option<String>,
    /// How the rules are used to infer the time limit.
    pub time_limit: TimeLimitInferenceRole,
}

impl Requirement {
    /// Returns the permitted and the required verdicts, including those that `use_for_time_limit`
    /// implies. In the specification, `lower` is equivalent to `permitted: [AC, WA, RTE]`, and
    /// `upper` to `required: [TLE]`.
    fn verdicts(&self) -> (Vec<Verdict>, Vec<Verdict>) {
        let mut permitted = self.permitted.clone();
        let mut required = self.required.clone();
        match self.time_limit {
            TimeLimitInferenceRole::Lower if permitted.is_empty() => {
                permitted = vec![Verdict::Ac, Verdict::Wa, Verdict::Rte];
            }
            TimeLimitInferenceRole::Lower => permitted.retain(|verdict| *verdict != Verdict::Tle),
            TimeLimitInferenceRole::Upper
                if required.is_empty() || required.contains(&Verdict::Tle) =>
            {
                required = vec![Verdict::Tle];
            }
            TimeLimitInferenceRole::Upper
            | TimeLimitInferenceRole::Unstated
            | TimeLimitInferenceRole::ByVerdicts
            | TimeLimitInferenceRole::No => {}
        }
        (permitted, required)
    }

    /// Returns whether it sets an upper bound on the time limit, because some run must be too slow.
    fn bounds_from_above(&self) -> bool {
        match self.time_limit {
            TimeLimitInferenceRole::Upper => true,
            TimeLimitInferenceRole::ByVerdicts => self.required == [Verdict::Tle],
            TimeLimitInferenceRole::Unstated
            | TimeLimitInferenceRole::No
            | TimeLimitInferenceRole::Lower => false,
        }
    }

    /// Returns whether it can hold only once the time limit is known.
    fn needs_timeout(&self) -> bool {
        let is_unstated = self.time_limit == TimeLimitInferenceRole::Unstated;
        self.bounds_from_above() || is_unstated && self.required.contains(&Verdict::Tle)
    }

    fn bounds_from_below(&self) -> bool {
        match self.time_limit {
            TimeLimitInferenceRole::Lower => true,
            TimeLimitInferenceRole::ByVerdicts => {
                !self.permitted.is_empty() && !self.permitted.contains(&Verdict::Tle)
            }
            TimeLimitInferenceRole::Unstated
            | TimeLimitInferenceRole::No
            | TimeLimitInferenceRole::Upper => false,
        }
    }
}

/// How a requirement is used to infer the time limit (2025-09, "Time limit inference").
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum TimeLimitInferenceRole {
    /// Not used, because it has no `use_for_time_limit`.
    #[default]
    Unstated,
    /// Derived from its verdicts: a lower bound if TLE is not permitted, and an upper bound if only
    /// TLE is required.
    ByVerdicts,
    /// Not used (`false`).
    No,
    /// As a lower bound (`lower`).
    Lower,
    /// As an upper bound (`upper`).
    Upper,
}

/// How the runs of a submission bound the time limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeLimitBounds {
    /// The time limit must be at least `ac_to_time_limit` times the slowest such run.
    pub lower: bool,
    /// The time limit must be at most the submission's slowest such run divided by
    /// `time_limit_to_tle`.
    pub upper: bool,
}

/// Whether a judgement matches an expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectationResult {
    /// It matches.
    Yes,
    /// It does not match, for this reason.
    No(String),
    /// The result depends on testcases that were not judged. The message names one of them.
    Open(String),
}

impl Expectation {
    /// Returns the acceptable final verdicts for display, such as `[AC]` or `[RTE, TLE]`.
    #[must_use]
    pub fn acceptable_verdicts(&self) -> Vec<Verdict> {
        if !self.final_verdicts.is_empty() {
            return self.final_verdicts.clone();
        }
        let all = [Verdict::Ac, Verdict::Wa, Verdict::Tle, Verdict::Rte];
        let allowed = |verdict: &Verdict| {
            self.requirements
                .iter()
                .filter(|rule| rule.scope.is_none())
                .all(|rule| {
                    (rule.permitted.is_empty() || rule.permitted.contains(verdict))
                        && (rule.required.is_empty() || rule.required.contains(verdict))
                })
        };
        all.into_iter().filter(allowed).collect()
    }

    /// Returns how a run of the testcase `name` bounds the time limit. In legacy packages, the
    /// loader ensures that only `accepted` submissions do.
    #[must_use]
    pub fn time_limit_bounds(&self, name: &str) -> TimeLimitBounds {
        let mut bounds = TimeLimitBounds::default();
        for rule in &self.requirements {
            if rule
                .scope
                .as_ref()
                .is_some_and(|scope| !scope.matches_path_or_ancestor(name))
            {
                continue;
            }
            bounds.lower |= rule.bounds_from_below();
            bounds.upper |= rule.bounds_from_above();
        }
        bounds
    }

    /// Returns whether any run can set a lower bound on the time limit. These are the submissions
    /// to measure.
    #[must_use]
    pub fn sets_time_limit_lower_bound(&self) -> bool {
        self.requirements.iter().any(Requirement::bounds_from_below)
    }

    /// Returns whether it may bound the time limit from below by runs that `other` does not use.
    /// Both must have the same rules, except for their roles.
    pub(crate) fn bounds_more_runs_than(&self, other: &Self) -> bool {
        let uses_all = |rule: &Requirement| rule.scope.is_none() && rule.bounds_from_below();
        let mut pairs = self.requirements.iter().zip(&other.requirements);
        !other.requirements.iter().any(uses_all)
            && pairs.any(|(own, other)| own.bounds_from_below() && !other.bounds_from_below())
    }

    /// Returns whether some run must exceed the time limit.
    #[must_use]
    pub fn sets_time_limit_upper_bound(&self) -> bool {
        self.requirements.iter().any(Requirement::needs_timeout)
    }

    /// Returns the part of the expectation that can be checked while the time limit is being
    /// inferred. No run is too slow at that point, so scores differ too.
    #[must_use]
    pub fn without_time_limit(&self) -> Self {
        if !self.sets_time_limit_upper_bound() {
            return self.clone();
        }
        let rules = self.requirements.iter().cloned();
        let rules = rules.filter(|rule| !rule.needs_timeout());
        let requirements = rules.map(|rule| Requirement {
            score: None,
            ..rule
        });
        Self {
            requirements: requirements.collect(),
            ..Self::default()
        }
    }
}

/// Returns whether a verdict satisfies the expected one. The formats define only AC, WA, TLE and
/// RTE; CE can be expected only through a directory name.
pub(crate) fn satisfies(wanted: Verdict, found: Verdict) -> bool {
    match wanted {
        Verdict::Wa => matches!(found, Verdict::Wa | Verdict::Ole),
        Verdict::Rte => matches!(found, Verdict::Rte | Verdict::Mle | Verdict::Ole),
        // On DOMjudge, excess output is discarded, so a program that writes forever gets TLE there.
        Verdict::Tle => matches!(found, Verdict::Tle | Verdict::Ole),
        wanted => wanted == found,
    }
}
