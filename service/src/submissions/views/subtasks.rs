//! The scores of a judgement's subtasks.

use contests::Feedback;
use judging::grading::PartScore;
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
}

impl SubmissionView {
    /// Adds the scores of subtasks. Their names may describe secret testcases.
    pub(crate) fn set_subtasks(&mut self, subtasks: &[PartScore], feedback: Feedback) {
        let view = |(part, number): (&PartScore, usize)| SubtaskView {
            name: match part.path.split_once('/') {
                Some((_, name)) if feedback == Feedback::Full => name.to_owned(),
                _ => number.to_string(),
            },
            score: part.score.unwrap_or(0.0),
            max_score: part.max_score,
        };
        self.subtasks = subtasks.iter().zip(1..).map(view).collect();
        self.subtask_scores = self.subtasks.iter().map(|it| it.score).collect();
    }
}
