//! What scoring needs to know about a judgement.

use judging::amendments::OVERRIDE_MESSAGE;
use judging::grading::{PartScore, Scale, Scheme};
use judging::judgements::VerdictReport;
use judging::packages::Subtask;
use judging::verdicts::Verdict;
use serde::{Deserialize, Serialize};

use super::attempts::to_points;

/// The result of a judgement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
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
    /// Whether the jury has set the verdict and the score.
    pub is_overridden: bool,
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        Self {
            verdict,
            score: None,
            max_score: None,
            subtasks: Vec::new(),
            is_overridden: false,
        }
    }
}

impl Outcome {
    /// Returns the outcome of a judgement without its subtasks.
    #[must_use]
    pub fn new(verdict: Verdict, score: Option<f64>, is_overridden: bool, scale: Scale) -> Self {
        Self {
            verdict,
            score: score.filter(|_| !scale.minimises),
            max_score: scale.max_score,
            subtasks: Vec::new(),
            is_overridden,
        }
    }

    /// Returns the outcome of a judgement, given the rules of the version that judged it.
    #[must_use]
    pub fn of(report: &VerdictReport, scale: Scale, scheme: Option<&Scheme>) -> Self {
        let is_overridden = report.message == OVERRIDE_MESSAGE;
        let mut outcome = Self::new(report.verdict, report.score, is_overridden, scale);
        if let (Some(_), Some(scheme)) = (outcome.score, scheme) {
            let subtasks = Self::subtasks(report, scheme).into_iter();
            outcome.subtasks = subtasks
                .map(|it| (it.path, it.score.unwrap_or(0.0)))
                .collect();
            if outcome.subtasks.is_empty() {
                outcome.subtasks = scheme.subtasks().map(|it| (it.path(), 0.0)).collect();
            }
        }
        outcome
    }

    /// Returns the scale of its problem, if the outcome tells it. That of a problem that prefers
    /// lower scores is the one of a pass-fail problem.
    pub(super) fn scale(&self) -> Option<Scale> {
        (self.verdict == Verdict::Ac && !self.is_overridden).then(|| Scale {
            is_scored: self.score.is_some(),
            minimises: false,
            max_score: self.max_score,
            needs_full_score: self.required_score().is_some(),
        })
    }

    /// Returns [`Scale::required_score`]. It is derived from the subtasks, because they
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
    pub fn subtasks(report: &VerdictReport, scheme: &Scheme) -> Vec<PartScore> {
        let Some(score) = report.score else {
            return Vec::new();
        };
        let mut subtasks = scheme.part_scores(&report.runs);
        subtasks.retain(|it| it.is_subtask);
        let sum: f64 = subtasks.iter().filter_map(|it| it.score).sum();
        if (sum - score).abs() > 1e-6 * score.abs().max(1.0) {
            subtasks.clear();
        }
        subtasks
    }
}
