//! Combines the results of a group's items into the result of the group.

use num_traits::Zero;

use super::exact::{Exact, exact, nearest, whole};
use super::{ItemResult, Tally};
use crate::packages::{
    DefaultGrader, GroupConfig, ProblemKind, ScoreAggregation, ScoreMode, VerdictMode,
};
use crate::verdicts::Verdict;

/// The default grader (legacy, "Default Grader Specification"). A judge error in an item makes the
/// group a judge error in every mode.
///
/// As in problemtools, a group without results is accepted with a score of 0.
pub(super) fn default_grader(grader: DefaultGrader, is_root: bool, subs: &[ItemResult]) -> Tally {
    // problemtools ignores all results except the last. If judging stopped at a rejected sample,
    // that is the sample's result.
    let counted = match subs {
        [.., last] if grader.ignore_sample && is_root => std::slice::from_ref(last),
        all => all,
    };
    let mut verdicts = counted.iter().map(|sub| sub.verdict);
    let verdict = if verdicts.clone().any(|verdict| verdict == Verdict::Je) {
        Verdict::Je
    } else if grader.accept_if_any_accepted
        && verdicts.clone().any(|verdict| verdict == Verdict::Ac)
    {
        Verdict::Ac
    } else {
        match grader.verdict {
            VerdictMode::AlwaysAccept => Verdict::Ac,
            VerdictMode::FirstError => verdicts
                .find(|verdict| *verdict != Verdict::Ac)
                .unwrap_or(Verdict::Ac),
            VerdictMode::WorstError => verdicts
                .max_by_key(|verdict| badness(*verdict))
                .unwrap_or(Verdict::Ac),
        }
    };
    let scores = || counted.iter().map(|sub| &sub.score);
    let score = match grader.score {
        _ if counted.is_empty() => Exact::zero(),
        ScoreMode::Sum => scores().sum(),
        ScoreMode::Avg => scores().sum::<Exact>() / whole(counted.len()),
        ScoreMode::Min => scores().min().cloned().unwrap_or_default(),
        ScoreMode::Max => scores().max().cloned().unwrap_or_default(),
    };
    Tally::of(verdict, score)
}

/// The order of `worst_error`: JE, IF, RTE, MLE, TLE, OLE, WA, AC from worst to best.
fn badness(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Ac => 0,
        Verdict::Wa => 1,
        Verdict::Ole => 2,
        Verdict::Tle => 3,
        Verdict::Mle => 4,
        Verdict::Rte => 5,
        Verdict::Ce => 6,
        Verdict::Je => 7,
    }
}

/// Grades a group of a 2025-09 scoring problem ("Scoring test data groups"). All items count. An
/// item that was skipped because the group had already failed scores nothing.
pub(super) fn aggregate(
    aggregation: ScoreAggregation,
    name: &str,
    config: &GroupConfig,
    items: usize,
    subs: &[ItemResult],
) -> Tally {
    let verdict = first_error(subs);
    let largest = config.range.1;
    let scores = || subs.iter().map(|sub| &sub.score);
    let score = match aggregation {
        ScoreAggregation::PassFail if verdict == Verdict::Ac => exact(largest),
        ScoreAggregation::Min if subs.len() == items => scores().min().cloned().unwrap_or_default(),
        ScoreAggregation::PassFail | ScoreAggregation::Min => Exact::zero(),
        ScoreAggregation::Sum => scores().sum(),
    };
    if largest.is_finite() && score > exact(largest) {
        // Validators round thirds to finitely many digits, so a score slightly above the maximum
        // counts as the maximum.
        if nearest(&score) <= largest * (1.0 + 1e-9) {
            return Tally::of(verdict, exact(largest));
        }
        let fault = format!(
            "{name} scored {}, which is more than its max_score of {largest}",
            nearest(&score)
        );
        return Tally {
            fault: Some(fault),
            ..Tally::of(Verdict::Je, Exact::zero())
        };
    }
    Tally::of(verdict, score)
}

/// Grades the root of a 2025-09 scoring problem, whose score is that of `secret`. The format
/// defines a score but no verdict. A submission with a positive score is accepted; otherwise its
/// first failure is the verdict.
pub(super) fn secret_only(subs: &[ItemResult]) -> Tally {
    let verdict = first_error(subs);
    let score: Exact = subs
        .iter()
        .filter(|sub| !sub.sample)
        .map(|sub| &sub.score)
        .sum();
    match verdict {
        Verdict::Je => Tally::of(Verdict::Je, Exact::zero()),
        _ if score > Exact::zero() => Tally::of(Verdict::Ac, score),
        verdict => Tally::of(verdict, score),
    }
}

/// Returns the maximum score of a testcase in a scored group (2025-09, "Scoring problems"), or
/// `None` if it is unbounded. `is_static` selects the group's static validation test case, and
/// `testcases` is the number of other testcases.
pub(super) fn largest_of_testcase(
    config: &GroupConfig,
    is_static: bool,
    testcases: usize,
) -> Option<Exact> {
    let own = config
        .static_validation
        .as_ref()
        .and_then(|validation| validation.max_score);
    match config.aggregation {
        _ if is_static => own.map(exact),
        _ if !config.range.1.is_finite() => None,
        Some(ScoreAggregation::Sum) => {
            Some((exact(config.range.1) - exact(own.unwrap_or(0.0))) / whole(testcases.max(1)))
        }
        _ => Some(exact(config.range.1)),
    }
}

/// Returns the first verdict that is not AC. A judge error takes precedence.
fn first_error(subs: &[ItemResult]) -> Verdict {
    let mut errors = subs
        .iter()
        .map(|sub| sub.verdict)
        .filter(|verdict| *verdict != Verdict::Ac);
    if errors.clone().any(|verdict| verdict == Verdict::Je) {
        return Verdict::Je;
    }
    errors.next().unwrap_or(Verdict::Ac)
}

/// Returns whether a score is outside the declared range of its legacy group ("range of possible
/// scores").
pub(super) fn out_of_range(kind: ProblemKind, config: &GroupConfig, score: &Exact) -> bool {
    let (least, max) = config.range;
    kind.scoring
        && config.aggregation.is_none()
        && ((least.is_finite() && *score < exact(least))
            || (max.is_finite() && *score > exact(max)))
}
