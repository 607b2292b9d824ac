//! The submissions of one team to one problem, and what they are worth under each set of rules.
//!
//! A change takes logarithmic time, plus the time to pass the submissions between the old and the
//! new deciding one. The total cost is therefore near linear even if one team makes all
//! submissions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use judging::ids::{SubmissionId, Timestamp};
use judging::verdicts::Verdict;

use super::points::{Points, Unrounded, to_points};
use super::{Outcome, ProblemValuation};
use crate::Scoring;

/// Orders submissions: by time received, then by id.
pub(super) type Moment = (Timestamp, SubmissionId);
/// The outcome of a submission, or `None` if it is pending, hidden or a judge error.
pub(super) type Attempt = Option<Arc<Outcome>>;
/// Submissions with the highest points first, and the earliest among equals.
type Best<Score> = BTreeSet<(Reverse<Score>, Moment)>;

/// The fingerprint and the full score of the versions of a problem whose subtasks can be added.
type Version = (Option<u64>, Option<Points>);

/// How one problem is scored.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rule {
    pub(super) scoring: Scoring,
    pub(super) valuation: ProblemValuation,
}

/// What the attempts are worth.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Worth {
    pub(super) judged: u32,
    pub(super) penalised: u32,
    pub(super) pending: u32,
    pub(super) solved: bool,
    pub(super) points: Points,
    /// What the points add to the team's total.
    pub(super) share: Unrounded,
    /// When the points were reached.
    pub(super) at: Option<Timestamp>,
    /// The submission with which the subtasks reached the full score, or the last one if only
    /// that counts and it is a solution.
    pub(super) completed: Option<Moment>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Attempts {
    all: BTreeMap<Moment, Attempt>,
    /// The submissions with points.
    best: Best<Points>,
    /// Only for [`Scoring::IoiLast`]: the judged submissions that compile.
    compiled: BTreeSet<Moment>,
    /// Only for [`Scoring::Ioi`].
    subtasks: BTreeMap<Version, BTreeMap<String, Best<Unrounded>>>,
    /// The number of submissions that solve the problem by themselves.
    solutions: u32,
    total: Counts,
    /// The first of `best`.
    deciding: Option<Moment>,
    /// The counts of the submissions after `deciding`.
    later: Counts,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    judged: u32,
    compiled: u32,
    pending: u32,
}

impl Rule {
    /// Returns the points of a submission. Under ICPC rules every success has the same.
    fn points(self, outcome: &Outcome) -> Points {
        match (outcome.verdict, self.scoring) {
            (Verdict::Ac, Scoring::Icpc) if self.valuation.is_unsolvable(outcome) => 0,
            (Verdict::Ac, Scoring::Icpc) => {
                let required = self
                    .valuation
                    .required_score(outcome.max_score, outcome.needs_full_score());
                Outcome::is_solving_score(outcome.score, required).into()
            }
            (Verdict::Ac, _) => to_points(self.score(outcome)),
            _ => 0,
        }
    }

    /// Returns the score of an accepted submission.
    fn score(self, outcome: &Outcome) -> f64 {
        outcome.score.unwrap_or(self.valuation.points.into())
    }

    /// Returns what a submission adds to the total if it alone counts.
    fn share(self, outcome: &Outcome) -> Unrounded {
        let points = self.points(outcome);
        if self.valuation.is_exact && self.scoring != Scoring::Icpc && points > 0 {
            Unrounded::of(self.score(outcome))
        } else {
            Unrounded::of_points(points)
        }
    }

    fn subtask_score(self, score: f64) -> Unrounded {
        if self.valuation.is_exact {
            Unrounded::of(score)
        } else {
            Unrounded::of_older_subtask(score)
        }
    }

    /// Returns the points for a sum of subtasks, and what they add to the total.
    fn subtask_sum(self, sum: Unrounded, full: Option<Points>) -> (Points, Unrounded) {
        let limit = full.unwrap_or(Points::MAX);
        if self.valuation.is_exact && sum.rounded() <= limit {
            return (sum.rounded(), sum);
        }
        let points = sum.rounded_without_tolerance().min(limit);
        (points, Unrounded::of_points(points))
    }

    /// Whether a submission solves the problem by itself.
    pub(super) fn solves(self, outcome: &Outcome) -> bool {
        self.is_full(self.points(outcome), outcome)
    }

    /// Whether a later submission can undo a solve, and with it a first solve.
    pub(super) fn is_revocable(self) -> bool {
        self.scoring == Scoring::IoiLast && !self.valuation.is_legacy
    }

    fn version(self, outcome: &Outcome) -> Version {
        match self.valuation.is_legacy {
            true => (None, None),
            false => (outcome.scheme, outcome.max_score.map(to_points)),
        }
    }

    fn is_full(self, points: Points, outcome: &Outcome) -> bool {
        let max = outcome.max_score.filter(|_| self.scoring != Scoring::Icpc);
        let is_reached = points > 0 && max.is_none_or(|max| points >= to_points(max));
        is_reached && !self.valuation.is_unsolvable(outcome)
    }
}

impl Counts {
    fn add(&mut self, attempt: &Attempt, by: i32) {
        let count = |count: &mut u32| *count = count.saturating_add_signed(by);
        match attempt {
            None => count(&mut self.pending),
            Some(outcome) => {
                count(&mut self.judged);
                if outcome.verdict != Verdict::Ce {
                    count(&mut self.compiled);
                }
            }
        }
    }
}

impl Attempts {
    /// Adds or replaces a submission, or removes it if `attempt` is `None`.
    pub(super) fn set(&mut self, rule: Rule, moment: Moment, attempt: Option<Attempt>) {
        if let Some(old) = self.all.remove(&moment) {
            self.index(rule, moment, &old, false);
        }
        if let Some(new) = attempt {
            self.index(rule, moment, &new, true);
            self.all.insert(moment, new);
        }
        let deciding = self.best.first().map(|(_, moment)| *moment);
        // Without a deciding submission, none is later.
        let (range, by) = match (std::mem::replace(&mut self.deciding, deciding), deciding) {
            (old, new) if old == new => return,
            (Some(old), Some(new)) if old < new => ((Excluded(old), Included(new)), -1),
            (Some(old), Some(new)) => ((Excluded(new), Included(old)), 1),
            (None, Some(new)) => ((Excluded(new), Unbounded), 1),
            (_, None) => return self.later = Counts::default(),
        };
        for (_, attempt) in self.all.range(range) {
            self.later.add(attempt, by);
        }
    }

    /// Returns the submissions that the points come from, oldest first, each with its full score.
    /// They are those that remain after leaving out all that change nothing, so no rule is
    /// repeated.
    pub(super) fn contributing(mut self, rule: Rule) -> Vec<(SubmissionId, Option<f64>)> {
        let points = self.worth(rule).points;
        let mut needed = Vec::new();
        for (moment, attempt) in self.all.clone() {
            self.set(rule, moment, None);
            if self.worth(rule).points != points {
                needed.push((moment.1, attempt.as_ref().and_then(|it| it.max_score)));
                self.set(rule, moment, Some(attempt));
            }
        }
        needed
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Counts the submissions other than compile errors.
    pub(super) fn tries(&self) -> u32 {
        self.total.compiled + self.total.pending
    }

    pub(super) fn pending(&self) -> impl Iterator<Item = Moment> {
        let pending = self.all.iter().filter(|(_, attempt)| attempt.is_none());
        pending.map(|(moment, _)| *moment)
    }

    pub(super) fn worth(&self, rule: Rule) -> Worth {
        let counted = match rule.scoring {
            Scoring::IoiLast => self.compiled.last().copied(),
            _ => self.deciding,
        };
        let outcome = counted.and_then(|moment| self.all.get(&moment)?.as_ref());
        let mut points = outcome.map_or(0, |it| rule.points(it));
        let mut share = outcome.map(|it| rule.share(it)).unwrap_or_default();
        let mut at = counted.map(|moment| moment.0);
        let mut completed = None;
        for ((_, full), subtasks) in &self.subtasks {
            let parts = subtasks.values().filter_map(Best::first);
            let scores = parts.clone().map(|(Reverse(score), _)| *score);
            let (sum, share_of_sum) = rule.subtask_sum(scores.sum(), *full);
            let last = parts.map(|(_, moment)| *moment).max();
            if sum > points {
                points = sum;
                share = share_of_sum;
                at = last.map(|it| it.0);
            }
            if Some(sum) == *full {
                completed = completed.into_iter().chain(last).min();
            }
        }
        let solved = match rule.valuation.is_legacy || rule.scoring == Scoring::IoiLast {
            true => outcome.is_some_and(|it| rule.is_full(points, it)),
            false => self.solutions > 0 || completed.is_some(),
        };
        if rule.is_revocable() {
            completed = counted.filter(|_| solved);
        }
        let ignored = match rule.scoring {
            Scoring::Icpc => self.later,
            _ => Counts::default(),
        };
        let penalised = match rule.scoring {
            Scoring::Icpc | Scoring::Atcoder => {
                self.total.compiled - self.later.compiled - u32::from(self.deciding.is_some())
            }
            Scoring::Ioi | Scoring::IoiBest | Scoring::IoiLast => 0,
        };
        Worth {
            judged: self.total.judged - ignored.judged,
            pending: self.total.pending - ignored.pending,
            penalised,
            solved,
            completed,
            at: at.filter(|_| points > 0),
            points,
            share,
        }
    }

    fn index(&mut self, rule: Rule, moment: Moment, attempt: &Attempt, is_added: bool) {
        let by = if is_added { 1 } else { -1 };
        self.total.add(attempt, by);
        if self.deciding.is_some_and(|deciding| moment > deciding) {
            self.later.add(attempt, by);
        }
        let Some(outcome) = attempt else { return };
        let points = rule.points(outcome);
        if rule.scoring == Scoring::IoiLast && outcome.verdict != Verdict::Ce {
            toggle(&mut self.compiled, moment, is_added);
        }
        if points == 0 {
            return;
        }
        toggle(&mut self.best, (Reverse(points), moment), is_added);
        if rule.solves(outcome) {
            self.solutions = self.solutions.saturating_add_signed(by);
        }
        if rule.scoring == Scoring::Ioi {
            let subtasks = self.subtasks.entry(rule.version(outcome)).or_default();
            for (name, score) in outcome.subtasks.iter().filter(|(_, score)| *score > 0.0) {
                let best = subtasks.entry(name.clone()).or_default();
                toggle(
                    best,
                    (Reverse(rule.subtask_score(*score)), moment),
                    is_added,
                );
            }
        }
    }
}

fn toggle<T: Ord>(set: &mut BTreeSet<T>, item: T, is_added: bool) {
    if is_added {
        set.insert(item);
    } else {
        set.remove(&item);
    }
}
