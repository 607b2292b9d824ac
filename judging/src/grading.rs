//! Combines testcase results into the verdict of a judgement, and decides which testcase to run
//! next and when to stop.
//!
//! Results may arrive in any order when testcases are spread over idle slots. The grade is always
//! the same as in sequential judging: results that sequential judging would not have produced are
//! ignored.

mod achieved;
#[cfg(test)]
mod comparison;
mod custom;
mod exact;
mod full_score;
mod graders;
mod groups;
#[cfg(test)]
mod naive;
mod points;
mod replay;
mod samples;
mod scale;
mod subtasks;
#[cfg(test)]
mod tests;

use self::exact::{Exact, nearest};
use self::groups::{GroupGrading, largest_score};
use self::subtasks::SubtaskGrading;
use crate::packages::{ProblemKind, ProblemPackage, TestGroup};
use crate::verdicts::Verdict;
pub use achieved::{PARTIALLY_CORRECT, SolveStatus, score_text};
pub use custom::{GraderCall, GraderReply};
pub use points::{TestcasePoints, equal_share_of_remainder, sum_of_points};
pub use replay::{GroupOrSubtaskScore, PointLossReason, ScoringScheme, group_or_subtask_scores};
pub use scale::ScoreScale;

/// The result of judging one testcase.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TestcaseResult {
    /// AC, WA, TLE, MLE, OLE, RTE or JE.
    pub verdict: Verdict,
    /// The value that the output validator wrote to `score.txt`.
    pub score: Option<f64>,
    /// The value that the output validator wrote to `score_multiplier.txt`.
    pub multiplier: Option<f64>,
}

impl TestcaseResult {
    /// A result without a score of its own.
    #[must_use]
    pub fn from_verdict(verdict: Verdict) -> Self {
        Self {
            verdict,
            score: None,
            multiplier: None,
        }
    }
}

/// The overall result of a judgement.
#[derive(Clone, Debug, PartialEq)]
pub struct Grade {
    /// The verdict.
    pub verdict: Verdict,
    /// The score of an accepted submission to a scoring problem.
    pub score: Option<f64>,
    /// The first testcase with that verdict, unless it is AC. Its message becomes the judgement's
    /// message.
    pub deciding: Option<usize>,
    /// A note for staff. It explains a JE caused by the package's scoring rules, or reports a score
    /// outside its group's range, which does not affect the grade.
    pub note: Option<String>,
}

/// The state of grading one judgement. Testcases are named by their index in
/// [`ProblemPackage::testcases`].
#[derive(Clone, Debug)]
pub struct Grading(Rules);

/// A package is graded by `scoring.yaml` if it has that file, and otherwise by its groups.
#[derive(Clone, Debug)]
enum Rules {
    Groups(GroupGrading),
    Subtasks(SubtaskGrading),
}

/// The result of a testcase or group, from a walk in judging order. The score is 0 if the walk does
/// not compute scores.
#[derive(Clone, Debug, PartialEq)]
struct ItemResult {
    verdict: Verdict,
    score: Exact,
    /// First testcase with that verdict.
    deciding: Option<usize>,
    sample: bool,
    note: Option<String>,
}

/// A grader's result for the items of a group.
struct Tally {
    verdict: Verdict,
    score: Exact,
    fault: Option<String>,
}

impl Tally {
    fn of(verdict: Verdict, score: Exact) -> Self {
        Self {
            verdict,
            score,
            fault: None,
        }
    }
}

impl Grading {
    /// Starts grading a judgement of `package`. Grading stops early if the package's rules allow
    /// it.
    #[must_use]
    pub fn new(package: &ProblemPackage) -> Self {
        match package.scoring.clone() {
            Some(scoring) => Self(Rules::Subtasks(SubtaskGrading::new(scoring))),
            None => Self::from_groups(&package.groups, package.kind, package.testcases.len()),
        }
    }

    /// Judges every testcase, also those that cannot change the grade. The grade stays the same.
    #[must_use]
    pub fn with_all_testcases(mut self) -> Self {
        match &mut self.0 {
            Rules::Groups(grading) => grading.judge_all = true,
            Rules::Subtasks(grading) => grading.judge_all = true,
        }
        self
    }

    /// Like [`Grading::new`], but from the groups, with the root first, and the number of
    /// testcases.
    #[must_use]
    pub fn from_groups(groups: &[TestGroup], kind: ProblemKind, testcases: usize) -> Self {
        Self(Rules::Groups(GroupGrading::of(groups, kind, testcases)))
    }

    /// Returns the next testcase to judge and marks it as running.
    ///
    /// Testcases are returned in order for as long as the earlier ones are accepted or still
    /// running. `None` means that nothing can be started now, which may change if a running
    /// testcase is rejected. Call this again after each [`Grading::record`] until
    /// [`Grading::is_finished`].
    pub fn start_next_testcase(&mut self) -> Option<usize> {
        match &mut self.0 {
            Rules::Groups(grading) => grading.take_next(),
            Rules::Subtasks(grading) => grading.take_next(),
        }
    }

    /// Records the result of a testcase. Only the first result counts.
    pub fn record(&mut self, testcase: usize, result: TestcaseResult) {
        match &mut self.0 {
            Rules::Groups(grading) => grading.record(testcase, result),
            Rules::Subtasks(grading) => grading.record(testcase, result),
        }
    }

    /// Requeues a testcase that was taken but not judged.
    pub fn requeue(&mut self, testcase: usize) {
        match &mut self.0 {
            Rules::Groups(grading) => grading.requeue(testcase),
            Rules::Subtasks(grading) => grading.requeue(testcase),
        }
    }

    /// Returns whether the result of a running testcase can still change the grade. If not, the run
    /// may be cancelled.
    #[must_use]
    pub fn still_needs(&self, testcase: usize) -> bool {
        match &self.0 {
            Rules::Groups(grading) => grading.still_needs(testcase),
            Rules::Subtasks(grading) => grading.still_needs(testcase),
        }
    }

    /// Returns whether all necessary testcases have been judged.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        match &self.0 {
            Rules::Groups(grading) => grading.is_finished(),
            Rules::Subtasks(grading) => grading.is_finished(),
        }
    }

    /// Returns the custom grader call that the grade is waiting for, if any. Call this after each
    /// [`Grading::record`] and [`Grading::record_grader_reply`]. Testcases may keep running
    /// meanwhile.
    #[must_use]
    pub fn next_grader_call(&self) -> Option<GraderCall> {
        match &self.0 {
            Rules::Groups(grading) => grading.next_grader(),
            Rules::Subtasks(_) => None,
        }
    }

    /// Records the reply of a group's grader. Only the first reply counts.
    pub fn record_grader_reply(&mut self, group: usize, reply: GraderReply) {
        match &mut self.0 {
            Rules::Groups(grading) => grading.record_grader(group, reply),
            Rules::Subtasks(_) => {}
        }
    }

    /// Returns the grade once no missing result can change it.
    #[must_use]
    pub fn grade(&self) -> Option<Grade> {
        match &self.0 {
            Rules::Groups(grading) => grading.grade(),
            Rules::Subtasks(grading) => grading.grade(),
        }
    }

    /// The score of each group whose result is known, in the order of the groups.
    #[must_use]
    pub fn group_scores(&self) -> Vec<Option<f64>> {
        match &self.0 {
            Rules::Groups(grading) => grading.group_scores(),
            Rules::Subtasks(_) => Vec::new(),
        }
    }
}

/// Returns the maximum score of a testcase as the nearest `f64`, or `None` if it is unbounded. A
/// validator's score is checked against it.
#[must_use]
pub fn largest_testcase_score(package: &ProblemPackage, testcase: usize) -> Option<f64> {
    if let Some(scoring) = &package.scoring {
        scoring.testcases.get(testcase)?;
        return Some(TestcasePoints::of(scoring, testcase).points);
    }
    let group = &package.groups[package.testcases.get(testcase)?.group];
    largest_score(group, testcase).map(|score| nearest(&score))
}
