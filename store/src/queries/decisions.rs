//! Reads the jury's [decisions about contests](contests::decisions).

use contests::decisions::{ContestDecision, Effect, JUDGING_PAUSE_RECORDS};
use judging::ids::{ContestId, ProblemId, Timestamp};
use judging::records::{DECISION, RecordType};
use judging::submissions::Submission;

use crate::{Store, StoreError};
use supervision::format_error_chain;

impl Store {
    /// Returns the penalties or the pauses of a contest, including those that were undone.
    ///
    /// # Errors
    /// [`StoreError`] when the store or one of these decisions cannot be read.
    pub fn contest_decisions(
        &self,
        which: RecordType<ContestDecision, 2>,
        contest: &ContestId,
    ) -> Result<Vec<ContestDecision>, StoreError> {
        let all = self.parsed_records(DECISION, &which.with_prefix([contest]).text)?;
        Ok(all.into_iter().map(|(_, decision)| decision).collect())
    }

    /// Whether the judging of a contest's problem is paused. It is `None` if that never happened.
    ///
    /// # Errors
    /// [`StoreError`] when the store or one of the contest's pauses cannot be read.
    pub fn problem_pause_state(
        &self,
        contest: &ContestId,
        problem: &ProblemId,
    ) -> Result<Option<bool>, StoreError> {
        let all = self
            .contest_decisions(JUDGING_PAUSE_RECORDS, contest)?
            .into_iter();
        let own = all.filter(|decision| decision.is_pause_of(problem));
        Ok(own.map(|pause| pause.undone.is_none()).max())
    }

    /// Returns every readable pause, with its end if it has been undone.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn all_problem_pauses(
        &self,
    ) -> Result<Vec<(ContestId, ProblemId, Option<Timestamp>)>, StoreError> {
        let prefix = JUDGING_PAUSE_RECORDS.all().text;
        let all = self.records(Some((DECISION, &prefix)))?.into_iter();
        let pauses = all.filter_map(|record| {
            let (contest, _) = record.key.strip_prefix(prefix.as_str())?.rsplit_once('/')?;
            let decision: ContestDecision = serde_json::from_str(&record.value).ok()?;
            let Effect::Pause { problem } = decision.effect else {
                return None;
            };
            Some((
                ContestId(contest.to_owned()),
                problem,
                decision.undone.map(|undone| undone.at),
            ))
        });
        Ok(pauses.collect())
    }

    /// Whether a submission's problem has been paused at any time since it was received.
    ///
    /// # Errors
    /// As [`Store::problem_pause_state`].
    pub fn was_problem_paused_since_submission(
        &self,
        submission: &Submission,
    ) -> Result<bool, StoreError> {
        let Some(contest) = &submission.contest else {
            return Ok(false);
        };
        let all = self
            .contest_decisions(JUDGING_PAUSE_RECORDS, contest)?
            .into_iter();
        let mut own = all.filter(|decision| decision.is_pause_of(&submission.problem));
        Ok(own.any(|pause| {
            pause
                .undone
                .is_none_or(|end| end.at >= submission.received_at)
        }))
    }

    /// Whether the judging of a submission's problem is paused.
    ///
    /// # Errors
    /// As [`Store::problem_pause_state`].
    pub fn is_problem_paused(&self, submission: &Submission) -> Result<bool, StoreError> {
        let Some(contest) = &submission.contest else {
            return Ok(false);
        };
        Ok(self.problem_pause_state(contest, &submission.problem)? == Some(true))
    }

    /// Whether a submission must wait: its problem is paused, or the pauses cannot be read.
    #[must_use]
    pub fn must_defer_judging(&self, submission: &Submission) -> bool {
        self.is_problem_paused(submission).unwrap_or_else(|error| {
            let error = format_error_chain(&error);
            tracing::error!(submission = %submission.id, error, "failed to read pauses; waiting");
            true
        })
    }

    /// Whether the waiting submissions to a problem may be judged. It is false while the pauses
    /// cannot be read, which [`Store::must_defer_judging`] logs.
    #[must_use]
    pub fn may_resume_judging(&self, contest: &ContestId, problem: &ProblemId) -> bool {
        matches!(
            self.problem_pause_state(contest, problem),
            Ok(None | Some(false))
        )
    }
}
