//! Grades a judgement by the rules of `scoring.yaml`.
//!
//! A cursor moves over the testcases in judging order. It skips those that no open subtask needs,
//! and waits at the first one without a result. Only the cursor changes subtasks, so the order in
//! which results arrive has no effect. A whole judgement visits each membership and each dependency
//! a constant number of times.

#[cfg(test)]
mod comparison;
mod tally;

use std::collections::BTreeSet;
use std::sync::Arc;

use num_traits::Zero;

use self::tally::{Earned, Tally, caps};
use super::exact::{Exact, nearest, total};
use super::{Grade, TestcaseResult};
use crate::packages::{Aggregation, Scoring};
use crate::verdicts::Verdict;

/// The state of grading one judgement. [`super::Grading`] documents the methods.
#[derive(Clone, Debug)]
pub(super) struct SubtaskGrading {
    scoring: Arc<Scoring>,
    results: Vec<Option<TestcaseResult>>,
    recorded: usize,
    /// The testcases that have not started and may be needed.
    waiting: BTreeSet<usize>,
    /// The testcases that have not started and are known not to be needed.
    skipped: BTreeSet<usize>,
    cursor: usize,
    tallies: Vec<Tally>,
    /// For each subtask, a testcase ahead of the cursor at which it closes at the latest.
    closes_at: Vec<usize>,
    is_stopped: bool,
    /// The first rejected testcase that counts, or the one with a judge error.
    rejection: Option<(usize, Verdict)>,
    pub(super) judge_all: bool,
}

impl SubtaskGrading {
    pub(super) fn new(scoring: Arc<Scoring>) -> Self {
        let count = scoring.testcases.len();
        Self {
            results: vec![None; count],
            recorded: 0,
            waiting: (0..count).collect(),
            skipped: BTreeSet::new(),
            cursor: 0,
            tallies: vec![Tally::default(); scoring.subtasks.len()],
            closes_at: vec![count; scoring.subtasks.len()],
            is_stopped: false,
            rejection: None,
            judge_all: false,
            scoring,
        }
    }

    pub(super) fn take_next(&mut self) -> Option<usize> {
        while let Some(testcase) = self.waiting.pop_first() {
            if self.is_needed(testcase) {
                return Some(testcase);
            }
            self.skipped.insert(testcase);
        }
        self.judge_all.then(|| self.skipped.pop_first())?
    }

    pub(super) fn record(&mut self, testcase: usize, result: TestcaseResult) {
        if !self.lacks_result(testcase) {
            return;
        }
        self.results[testcase] = Some(result);
        self.recorded += 1;
        self.waiting.remove(&testcase);
        self.skipped.remove(&testcase);
        if testcase > self.cursor && result.verdict != Verdict::Ac {
            self.note_early_rejection(testcase, result);
        }
        while let Some(&result) = self.results.get(self.cursor) {
            match (self.is_needed(self.cursor), result) {
                (true, None) => return,
                (true, Some(result)) => self.count(result),
                (false, _) if self.is_stopped => self.add(&Earned::default()),
                (false, _) => {}
            }
            self.cursor += 1;
        }
    }

    pub(super) fn requeue(&mut self, testcase: usize) {
        if self.lacks_result(testcase) {
            self.waiting.insert(testcase);
        }
    }

    pub(super) fn still_needs(&self, testcase: usize) -> bool {
        self.lacks_result(testcase) && (self.judge_all || self.is_needed(testcase))
    }

    pub(super) fn is_finished(&self) -> bool {
        self.is_decided() && (!self.judge_all || self.recorded == self.results.len())
    }

    pub(super) fn grade(&self) -> Option<Grade> {
        let score = total(self.exact_scores()?);
        let is_perfect = self.scoring.points == 0.0 && !self.tallies.iter().any(|it| it.has_failed);
        let (verdict, deciding) = match self.rejection {
            Some((testcase, verdict)) if verdict == Verdict::Je || score.is_zero() => {
                (verdict, Some(testcase))
            }
            None if score.is_zero() && !is_perfect => (Verdict::Wa, None),
            _ => (Verdict::Ac, None),
        };
        let has_score = verdict == Verdict::Ac && !self.tallies.is_empty();
        Some(Grade {
            verdict,
            score: has_score.then(|| nearest(&score)),
            deciding,
            note: None,
        })
    }

    /// Returns the score of each subtask once the grade is known.
    pub(super) fn scores(&self) -> Option<Vec<f64>> {
        Some(self.exact_scores()?.map(|it| nearest(&it)).collect())
    }

    fn exact_scores(&self) -> Option<impl Iterator<Item = Exact>> {
        let tallies = self.tallies.iter().zip(&self.scoring.subtasks);
        let caps = self
            .is_decided()
            .then(|| caps(&self.scoring, &self.tallies))?;
        Some(tallies.zip(caps).map(|((tally, subtask), cap)| match cap {
            // A lower fraction is not a worse result in a threshold subtask.
            Some(cap) if !matches!(subtask.aggregation, Aggregation::Threshold(_)) => {
                tally.capped_score(&self.scoring, subtask, cap)
            }
            _ => tally.score(&self.scoring, subtask),
        }))
    }

    fn is_decided(&self) -> bool {
        self.cursor == self.results.len()
    }

    fn lacks_result(&self, testcase: usize) -> bool {
        self.results.get(testcase).is_some_and(Option::is_none)
    }

    /// Once this is false for a testcase, it stays false.
    fn is_needed(&self, testcase: usize) -> bool {
        let subtasks = &self.scoring.testcases[testcase].subtasks;
        let is_open = |(subtask, _): &(usize, f64)| {
            self.tallies[*subtask].is_open() && testcase <= self.closes_at[*subtask]
        };
        !self.is_stopped && (subtasks.is_empty() || subtasks.iter().any(is_open))
    }

    /// Lets the later runs of a subtask stop while earlier ones go on.
    fn note_early_rejection(&mut self, testcase: usize, result: TestcaseResult) {
        let scoring = &*self.scoring;
        let earned = Earned::of(scoring, testcase, result);
        for &(subtask, points) in &scoring.testcases[testcase].subtasks {
            let mut alone = Tally::default();
            alone.add(scoring, &scoring.subtasks[subtask], points, &earned);
            if !alone.is_open() {
                self.closes_at[subtask] = self.closes_at[subtask].min(testcase);
            }
        }
    }

    /// Applies the result of the testcase at the cursor.
    fn count(&mut self, result: TestcaseResult) {
        let earned = Earned::of(&self.scoring, self.cursor, result);
        let is_error = result.verdict == Verdict::Je;
        if is_error || (result.verdict != Verdict::Ac && self.rejection.is_none()) {
            self.rejection = Some((self.cursor, result.verdict));
        }
        // A pass-fail problem has no subtasks, and ends at its first failure.
        let stops = self.tallies.is_empty() || self.scoring.testcases[self.cursor].stop_on_failure;
        self.is_stopped = is_error || (stops && !earned.has_passed);
        self.add(&earned);
    }

    /// Adds the testcase at the cursor to its subtasks, and blocks those that need a failed one.
    fn add(&mut self, earned: &Earned) {
        let scoring = &*self.scoring;
        let mut failed = Vec::new();
        for &(subtask, points) in &scoring.testcases[self.cursor].subtasks {
            let tally = &mut self.tallies[subtask];
            if tally.is_open() && !tally.add(scoring, &scoring.subtasks[subtask], points, earned) {
                failed.push(subtask);
            }
        }
        while let Some(subtask) = failed.pop() {
            if !std::mem::replace(&mut self.tallies[subtask].has_failed, true) {
                for &dependent in &scoring.dependents[subtask] {
                    self.tallies[dependent].is_blocked = true;
                    failed.push(dependent);
                }
            }
        }
    }
}
