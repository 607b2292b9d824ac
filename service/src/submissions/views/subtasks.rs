//! The scores of a judgement's subtasks.

use std::collections::HashMap;

use contests::Feedback;
use contests::scoreboards::Outcome;
use judging::definitions::directory_display_name;
use judging::grading::{GroupOrSubtaskScore, PointLossReason, ScoringScheme};
use judging::judgements::VerdictReport;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::shapes::SubmissionView;

/// The result of one subtask.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SubtaskView {
    /// Its name, or its number from 1 if the contest limits feedback.
    pub name: String,
    /// The points that it earned.
    pub score: f64,
    /// Its full score. Null if the package states none.
    pub max_score: Option<f64>,
    /// Why it lost points. Absent if it did not, or if the contest shows only verdicts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl SubmissionView {
    /// Adds the scores of subtasks. Their names may describe secret testcases. `decided` is the
    /// outcome of an override.
    pub(crate) fn set_subtasks(
        &mut self,
        report: &VerdictReport,
        scheme: &ScoringScheme,
        decided: Option<&Outcome>,
        feedback: Feedback,
    ) {
        let subtasks = decided.map_or_else(
            || Outcome::regrade_subtasks(report, scheme),
            |it| counted(it, scheme),
        );
        let losses = scheme.point_loss_reasons(&subtasks, &report.runs);
        let view = |(part, number): (&GroupOrSubtaskScore, usize)| SubtaskView {
            name: match part.path.split_once('/') {
                Some((_, name)) if feedback == Feedback::Full => directory_display_name(name),
                _ => number.to_string(),
            },
            score: part.score.unwrap_or(0.0),
            max_score: part.max_score,
            message: losses[number - 1].and_then(|it| explain(it, feedback)),
        };
        self.subtasks = subtasks.iter().zip(1..).map(view).collect();
        self.subtask_scores = self.subtasks.iter().map(|it| it.score).collect();
    }
}

/// Returns the subtasks that an override keeps or names.
fn counted(outcome: &Outcome, scheme: &ScoringScheme) -> Vec<GroupOrSubtaskScore> {
    let is_comparable = outcome.scheme == Some(scheme.fingerprint());
    let scores: HashMap<_, _> = outcome.counted_subtasks().iter().cloned().collect();
    let parts = scheme
        .max_subtask_scores()
        .into_iter()
        .filter(|_| is_comparable);
    parts
        .filter_map(|it| {
            Some(GroupOrSubtaskScore {
                score: Some(*scores.get(&it.path)?),
                ..it
            })
        })
        .collect()
}

fn explain(loss: PointLossReason<'_>, feedback: Feedback) -> Option<String> {
    Some(match loss {
        _ if feedback == Feedback::Verdict => return None,
        PointLossReason::Rejected(run) => {
            let run = feedback.redact_run(run.clone())?;
            format!(
                "{}: {}",
                run.testcase,
                run.message.lines().next().unwrap_or_default()
            )
        }
        PointLossReason::Requirement => "a subtask that it requires did not pass".to_owned(),
        PointLossReason::Skipped => "not judged after an earlier failure".to_owned(),
        PointLossReason::Partial => "an output earned only a part of its points".to_owned(),
    })
}
