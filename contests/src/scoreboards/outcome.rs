//! What scoring needs to know about a judgement.

use judging::amendments::{Amendment, SubtaskScores};
use judging::grading::{GroupOrSubtaskScore, ScoreScale, ScoringScheme};
use judging::judgements::{Decider, VerdictReport};
use judging::packages::Subtask;
use judging::verdicts::Verdict;
use serde::{Deserialize, Serialize};

use super::points::to_points;

/// The result of a judgement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// The verdict.
    pub verdict: Verdict,
    /// The score, if the problem has scores and higher ones are better.
    pub score: Option<f64>,
    /// The highest possible score, if there is one.
    pub max_score: Option<f64>,
    /// See [`ScoreScale::is_max_derived`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_max_derived: bool,
    /// The name and score of each subtask. Unless their sum is `score`, groups are left out, and
    /// the subtasks of `scoring.yaml` have the score 0.
    pub subtasks: Vec<(String, f64)>,
    /// Whether the jury has set the verdict and the score.
    pub is_overridden: bool,
    /// The [`ScoringScheme::fingerprint`] of its subtasks. A kept result can lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scheme: Option<u64>,
    /// For an override, the subtasks that the jury has named, or else the measured ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earned: Vec<(String, f64)>,
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        Self {
            verdict,
            score: None,
            max_score: None,
            is_max_derived: false,
            subtasks: Vec::new(),
            is_overridden: false,
            scheme: None,
            earned: Vec::new(),
        }
    }
}

impl Outcome {
    /// Returns the outcome of a judgement without its subtasks.
    #[must_use]
    pub fn new(
        verdict: Verdict,
        score: Option<f64>,
        is_overridden: bool,
        scale: ScoreScale,
    ) -> Self {
        Self {
            score: score.filter(|_| !scale.minimises),
            max_score: scale.max_score,
            is_max_derived: scale.is_max_derived,
            is_overridden,
            ..verdict.into()
        }
    }

    /// Returns the outcome of a judgement, given the rules of the version that judged it.
    #[must_use]
    pub fn of(report: &VerdictReport, scale: ScoreScale, scheme: Option<&ScoringScheme>) -> Self {
        let is_overridden = report.decided_by == Decider::Jury;
        let mut outcome = Self::new(report.verdict, report.score, is_overridden, scale);
        if let (Some(_), Some(scheme)) = (outcome.score, scheme) {
            let subtasks = Self::regrade_subtasks(report, scheme).into_iter();
            outcome.subtasks = subtasks
                .map(|it| (it.path, it.score.unwrap_or(0.0)))
                .collect();
            if outcome.subtasks.is_empty() {
                outcome.subtasks = scheme.subtasks().map(|it| (it.path(), 0.0)).collect();
            }
        }
        if let Some(scheme) = scheme.filter(|_| is_overridden) {
            outcome.earned = measured_subtasks(report, scheme);
        }
        outcome
    }

    /// Adds the subtasks that the jury has named in these amendments of its submission.
    #[must_use]
    pub fn amended(mut self, amendments: &[Amendment]) -> Self {
        if let Some(named) = SubtaskScores::latest_override(amendments) {
            (self.scheme, self.earned) = (Some(named.scheme), named.scores.clone());
        }
        self
    }

    /// Returns the subtasks from which a further override starts.
    #[must_use]
    pub fn base_subtasks_for_override(&self) -> &[(String, f64)] {
        match self.earned.is_empty() {
            true => &self.subtasks,
            false => &self.earned,
        }
    }

    /// Returns the subtasks that count. An override below their sum counts as a whole, because
    /// nothing says which of them have lost points.
    #[must_use]
    pub fn counted_subtasks(&self) -> &[(String, f64)] {
        let earned = self.base_subtasks_for_override();
        let sum = earned.iter().map(|it| it.1).sum();
        let is_reached = self.score.is_none_or(|it| it > sum || is_close(sum, it));
        if self.verdict == Verdict::Ac && is_reached {
            earned
        } else {
            &[]
        }
    }

    /// Returns the scale of its problem, if the outcome tells it. That of a problem that prefers
    /// lower scores is the one of a pass-fail problem.
    pub(super) fn scale(&self) -> Option<ScoreScale> {
        (self.verdict == Verdict::Ac && !self.is_overridden).then(|| ScoreScale {
            is_scored: self.score.is_some(),
            minimises: false,
            max_score: self.max_score,
            is_max_derived: self.is_max_derived,
            needs_full_score: self.needs_full_score(),
        })
    }

    /// Returns [`ScoreScale::needs_full_score`]. It is derived from the subtasks, because they are
    /// stored with the result of a deleted submission.
    #[must_use]
    pub fn needs_full_score(&self) -> bool {
        self.subtasks
            .first()
            .is_some_and(|it| it.0.starts_with(Subtask::PATH_PREFIX))
    }

    /// Whether it has a score of a problem without a full score. The jury can give a score for a
    /// pass-fail problem too, which has no scheme.
    #[must_use]
    pub fn lacks_full_score(&self) -> bool {
        let is_scored = !self.is_overridden || self.scheme.is_some();
        is_scored && self.score.is_some() && self.max_score.is_none()
    }

    /// Returns whether an accepted submission with this score solves a problem under ICPC rules.
    #[must_use]
    pub fn is_solving_score(score: Option<f64>, required: Option<f64>) -> bool {
        score.is_none_or(|it| it > 0.0 && to_points(it) >= required.map_or(0, to_points))
    }

    /// Grades the subtasks again from the runs. Returns none unless their sum is the score. A
    /// subtask without a score counts as 0.
    #[must_use]
    pub fn regrade_subtasks(
        report: &VerdictReport,
        scheme: &ScoringScheme,
    ) -> Vec<GroupOrSubtaskScore> {
        let Some(score) = report.score else {
            return Vec::new();
        };
        let mut subtasks = scheme.group_or_subtask_scores(&report.runs);
        subtasks.retain(|it| it.is_subtask);
        let sum: f64 = subtasks.iter().filter_map(|it| it.score).sum();
        if !is_close(sum, score) {
            subtasks.clear();
        }
        subtasks
    }
}

/// Returns the subtasks that the runs have earned, unless the problem does not add them up.
fn measured_subtasks(report: &VerdictReport, scheme: &ScoringScheme) -> Vec<(String, f64)> {
    let mut parts = scheme.group_or_subtask_scores(&report.runs);
    let whole = parts
        .iter()
        .find(|it| it.path == "secret")
        .and_then(|it| it.score);
    parts.retain(|it| it.is_subtask);
    let sum = parts.iter().filter_map(|it| it.score).sum();
    if whole.is_some_and(|it| !is_close(sum, it)) {
        return Vec::new();
    }
    parts
        .into_iter()
        .map(|it| (it.path, it.score.unwrap_or(0.0)))
        .collect()
}

fn is_close(sum: f64, score: f64) -> bool {
    (sum - score).abs() <= 1e-6 * score.abs().max(1.0)
}
