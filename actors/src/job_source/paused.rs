//! Holds the jobs of problems whose judging the jury has paused.

use std::collections::HashMap;

use judging::ids::{ContestId, JudgementId, ProblemId};
use judging::submissions::Submission;
use store::Store;

use super::queue::Queue;

/// Judgements that were taken from the queue but must wait, each with its next attempt.
#[derive(Default)]
pub(super) struct Paused(HashMap<(ContestId, ProblemId), Vec<(JudgementId, u32)>>);

impl Paused {
    pub(super) fn hold(&mut self, submission: &Submission, judgement: JudgementId, attempt: u32) {
        if let Some(contest) = submission.contest.clone() {
            let held = self.0.entry((contest, submission.problem.clone()));
            held.or_default().push((judgement, attempt));
        }
    }

    /// Returns the jobs of problems that are no longer paused to the queue, in their old order.
    pub(super) fn release(&mut self, store: &Store, queue: &mut Queue) {
        let resumed = self
            .0
            .extract_if(|(contest, problem), _| store.may_resume_judging(contest, problem));
        for (judgement, attempt) in resumed.flat_map(|(_, held)| held.into_iter().rev()) {
            queue.push_front(judgement, attempt);
        }
    }
}
