//! What scoring needs to know about a judgement.

use judging::grading::{PartScore, part_scores};
use judging::judgements::VerdictReport;
use judging::packages::{ProblemPackage, Subtask};
use judging::verdicts::Verdict;

use super::attempts::to_points;

/// The result of a judgement.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// The verdict.
    pub verdict: Verdict,
    /// The score, if the problem has scores and higher ones are better.
    pub score: Option<f64>,
    /// The highest possible score, if the package states it.
    pub max_score: Option<f64>,
    /// The name and score of each subtask. Unless their sum is `score`, groups are left out, and
    /// the subtasks of `scoring.yaml` have the score 0.
    pub subtasks: Vec<(String, f64)>,
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        Self {
            verdict,
            score: None,
            max_score: None,
            subtasks: Vec::new(),
        }
    }
}

impl Outcome {
    /// Returns the outcome of a judgement. `package` is the version with which it was judged.
    #[must_use]
    pub fn of(report: &VerdictReport, package: Option<&ProblemPackage>) -> Self {
        let mut outcome = Self::from(report.verdict);
        let minimises = package.is_some_and(|it| it.kind.minimise);
        outcome.score = report.score.filter(|_| !minimises);
        if let (Some(_), Some(package)) = (outcome.score, package) {
            outcome.max_score = package.max_score();
            let subtasks = Self::subtasks(report, package).into_iter();
            outcome.subtasks = subtasks
                .map(|it| (it.path, it.score.unwrap_or(0.0)))
                .collect();
            if outcome.subtasks.is_empty() {
                let all = package.scoring.iter().flat_map(|it| &it.subtasks);
                outcome.subtasks = all.map(|it| (it.path(), 0.0)).collect();
            }
        }
        outcome
    }

    /// Returns [`ProblemPackage::required_score`]. It is derived from the subtasks, because they
    /// are stored with the result of a deleted submission.
    #[must_use]
    pub fn required_score(&self) -> Option<f64> {
        let (path, _) = self.subtasks.first()?;
        self.max_score.filter(|_| path.starts_with(Subtask::PREFIX))
    }

    /// Returns whether an accepted submission with this score solves a problem under ICPC rules.
    #[must_use]
    pub fn is_enough(score: Option<f64>, required: Option<f64>) -> bool {
        score.is_none_or(|it| it > 0.0 && to_points(it) >= required.map_or(0, to_points))
    }

    /// Grades the subtasks again from the runs. Returns none unless their sum is the score. A
    /// subtask without a score counts as 0.
    #[must_use]
    pub fn subtasks(report: &VerdictReport, package: &ProblemPackage) -> Vec<PartScore> {
        let Some(score) = report.score.filter(|_| !package.kind.minimise) else {
            return Vec::new();
        };
        let mut subtasks = part_scores(package, &report.runs);
        subtasks.retain(|it| it.is_subtask);
        let sum: f64 = subtasks.iter().filter_map(|it| it.score).sum();
        if (sum - score).abs() > 1e-6 * score.abs().max(1.0) {
            subtasks.clear();
        }
        subtasks
    }
}
