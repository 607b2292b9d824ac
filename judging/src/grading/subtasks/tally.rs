//! Combines the results of testcases into the score of one subtask.

use std::collections::{BTreeMap, BTreeSet};

use num_traits::{One, Zero};

use crate::grading::exact::{Exact, bounded, nearest, simplest, total, whole};
use crate::grading::{TestcasePoints, TestcaseResult};
use crate::packages::{Aggregation, PassRule, Scoring, Subtask};
use crate::verdicts::Verdict;

/// What a testcase earned. The default is a rejection.
#[derive(Clone, Debug, Default)]
pub(super) struct Earned {
    is_accepted: bool,
    is_full: bool,
    /// Whether it earned exactly its points.
    is_whole: bool,
    pub(super) has_passed: bool,
    /// The fraction of its points.
    fraction: Exact,
    /// The score that a validator gave to a testcase without points.
    extra: Exact,
}

impl Earned {
    pub(super) fn of(scoring: &Scoring, testcase: usize, result: TestcaseResult) -> Self {
        if result.verdict != Verdict::Ac {
            return Self::default();
        }
        let rules = TestcasePoints::of(scoring, testcase);
        let score = rules.score(result.score, result.multiplier);
        let is_full = rules.is_full(score);
        let (fraction, extra) = match score.map(simplest) {
            Some(score) if rules.points > 0.0 => (score / simplest(rules.points), Exact::zero()),
            score if is_full => (Exact::one(), score.unwrap_or_default()),
            _ => (Exact::zero(), Exact::zero()),
        };
        Self {
            is_accepted: true,
            is_full,
            is_whole: fraction.is_one() && extra.is_zero(),
            has_passed: is_full || scoring.pass != PassRule::FullScore,
            fraction,
            extra,
        }
    }
}

/// The state of a subtask.
#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    /// The score so far, or `None` before the first testcase.
    value: Option<Exact>,
    /// For each number of points, as bits, how many testcases earned exactly that after the first.
    /// They are not in `value`, which saves most of the arithmetic.
    repeats: BTreeMap<u64, usize>,
    /// Whether its remaining testcases do not count.
    is_closed: bool,
    /// Whether a subtask that it requires has failed.
    pub(super) is_blocked: bool,
    pub(super) has_failed: bool,
    /// Only for [`PassRule::Capped`]: the points and the result of each testcase so far.
    added: Vec<(f64, Earned)>,
}

impl Tally {
    pub(super) fn is_open(&self) -> bool {
        !self.is_closed && !self.is_blocked
    }

    /// Adds a testcase that has `points` in this subtask, and returns whether it passed.
    pub(super) fn add(
        &mut self,
        scoring: &Scoring,
        subtask: &Subtask,
        points: f64,
        earned: &Earned,
    ) -> bool {
        if scoring.pass == PassRule::Capped {
            self.added.push((points, earned.clone()));
        }
        if earned.is_whole {
            let repeats = self.repeats.entry(points.to_bits());
            if *repeats.and_modify(|count| *count += 1).or_default() > 0 {
                return true;
            }
        }
        let only_adds = matches!(subtask.aggregation, Aggregation::Sum | Aggregation::Max);
        if !earned.is_accepted && only_adds {
            return false;
        }
        let full = || simplest(subtask.points);
        let score = || match simplest(points) * &earned.fraction + &earned.extra {
            score if scoring.round_down && !earned.fraction.is_one() => score.floor(),
            score => score,
        };
        let has_passed = match subtask.aggregation {
            Aggregation::PassFail => earned.is_full,
            // The stored score was rounded, which must not move it across the threshold.
            Aggregation::Threshold(max) => {
                !earned.fraction.is_zero() && nearest(&earned.fraction) <= max * (1.0 + 1e-15)
            }
            _ => earned.has_passed,
        };
        let before = self.value.take();
        let value = match subtask.aggregation {
            Aggregation::Sum => before.unwrap_or_default() + score(),
            Aggregation::Max => before.unwrap_or_default().max(score()),
            Aggregation::Min => before.into_iter().fold(score(), Ord::min),
            Aggregation::Product => {
                before.unwrap_or_else(full) * (&earned.fraction).min(&Exact::one())
            }
            Aggregation::PassFail | Aggregation::Threshold(_) if has_passed => full(),
            Aggregation::PassFail | Aggregation::Threshold(_) => Exact::zero(),
        };
        self.is_closed = match subtask.aggregation {
            Aggregation::Sum => false,
            Aggregation::Max => !scoring.extra_points && earned.is_full && value == full(),
            Aggregation::Min | Aggregation::Product => !earned.is_accepted,
            Aggregation::PassFail | Aggregation::Threshold(_) => !has_passed,
        };
        self.value = Some(bounded(value));
        has_passed
    }

    /// Returns the score if no testcase earns more than the fraction `cap`.
    pub(super) fn capped_score(&self, scoring: &Scoring, subtask: &Subtask, cap: &Exact) -> Exact {
        let mut capped = Self {
            is_blocked: self.is_blocked,
            ..Self::default()
        };
        for (points, earned) in &self.added {
            let earned = Earned {
                is_full: false,
                is_whole: false,
                fraction: cap.min(&earned.fraction).clone(),
                ..earned.clone()
            };
            if capped.is_open() {
                capped.add(scoring, subtask, *points, &earned);
            }
        }
        capped.score(scoring, subtask)
    }

    pub(super) fn score(&self, scoring: &Scoring, subtask: &Subtask) -> Exact {
        if self.is_blocked {
            return Exact::zero();
        }
        let mut value = self.value.clone().unwrap_or_default();
        let full = simplest(subtask.points);
        if subtask.aggregation == Aggregation::Sum {
            let repeats = self.repeats.iter().filter(|(_, count)| **count > 0);
            let scores =
                repeats.map(|(bits, count)| simplest(f64::from_bits(*bits)) * whole(*count));
            value += total(scores);
        }
        // Shares with very large denominators are not exact, but must add up to the full score.
        let is_full = (nearest(&value) - subtask.points).abs() <= subtask.points * 1e-12;
        if is_full || (value > full && !scoring.extra_points) {
            return full;
        }
        value
    }
}

/// Returns for each subtask the lowest fraction below 1 in the subtasks that it requires, directly
/// or not. There are none unless the rule is [`PassRule::Capped`].
pub(super) fn caps<'a>(scoring: &Scoring, tallies: &'a [Tally]) -> Vec<Option<&'a Exact>> {
    let lowest = tallies.iter().enumerate().filter_map(|(index, tally)| {
        let partial = tally.added.iter().filter(|(_, it)| !it.is_full);
        Some((partial.map(|(_, it)| &it.fraction).min()?, index))
    });
    let mut caps = vec![None; tallies.len()];
    // The fractions are visited in ascending order, so the first cap of a subtask is final.
    for (fraction, source) in BTreeSet::from_iter(lowest) {
        let mut pending = scoring.dependents[source].clone();
        while let Some(subtask) = pending.pop() {
            if caps[subtask].is_none() {
                caps[subtask] = Some(fraction);
                pending.extend(&scoring.dependents[subtask]);
            }
        }
    }
    caps
}
