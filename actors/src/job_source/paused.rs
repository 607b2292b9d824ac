//! Holds the jobs of problems whose judging the jury has paused, or whose trial has not ended.

use std::collections::HashMap;

use judging::ids::{ContestId, JudgementId, ProblemId};
use judging::submissions::Submission;
use store::Store;

use super::queue::Queue;
use crate::problems::{ProblemLibrary, TrialState};

/// Judgements in the order in which they were taken, each with its next attempt.
type HeldJobs = Vec<(JudgementId, u32)>;

/// Judgements that were taken from the queue but must wait.
#[derive(Default)]
pub(super) struct Paused {
    by_jury: HashMap<(ContestId, ProblemId), HeldJobs>,
    for_trial: HashMap<ProblemId, HeldJobs>,
    /// Knows the trials.
    pub(super) library: Option<ProblemLibrary>,
}

impl Paused {
    /// Holds a job if it must wait, and returns whether it does.
    pub(super) fn hold(
        &mut self,
        store: &Store,
        submission: &Submission,
        judgement: JudgementId,
        attempt: u32,
    ) -> bool {
        let problem = &submission.problem;
        let is_untried = |library: &ProblemLibrary| {
            library.trial_state(submission) == TrialState::Pending && library.request_trial(problem)
        };
        let held = match &submission.contest {
            Some(contest) if store.must_defer_judging(submission) => {
                let key = (contest.clone(), problem.clone());
                self.by_jury.entry(key).or_default()
            }
            _ if self.library.as_ref().is_some_and(is_untried) => {
                self.for_trial.entry(problem.clone()).or_default()
            }
            _ => return false,
        };
        held.push((judgement, attempt));
        true
    }

    /// Returns the jobs that need wait no longer to the queue, in their old order.
    pub(super) fn release(&mut self, store: &Store, queue: &mut Queue) {
        let resumed = self
            .by_jury
            .extract_if(|(contest, problem), _| store.may_resume_judging(contest, problem));
        let library = self.library.as_ref();
        let tried = self
            .for_trial
            .extract_if(|problem, _| library.is_none_or(|it| !it.is_trial_pending(problem)));
        let released = resumed.map(|(_, held)| held);
        for held in released.chain(tried.map(|(_, held)| held)) {
            for (judgement, attempt) in held.into_iter().rev() {
                queue.push_front(judgement, attempt);
            }
        }
    }
}
