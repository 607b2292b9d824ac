//! Reads the jury's [decisions about contests](contests::decisions).

use contests::decisions::{ContestDecision, PAUSES};
use judging::ids::{ContestId, ProblemId};
use judging::records::DECISION;
use judging::submissions::Submission;

use super::{Store, StoreError};

impl Store {
    /// Returns the penalties or the pauses of a contest, including those that were undone. `which`
    /// is the beginning of their keys.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn decisions(
        &self,
        which: &str,
        contest: &ContestId,
    ) -> Result<Vec<ContestDecision>, StoreError> {
        let records = self.records(Some((DECISION, &format!("{which}{contest}/"))))?;
        let records = records.iter();
        Ok(records
            .filter_map(|it| serde_json::from_str(&it.value).ok())
            .collect())
    }

    /// Whether the judging of a contest's problem is paused. It is `None` if that never happened,
    /// or if the store cannot be read.
    #[must_use]
    pub fn pause_of(&self, contest: &ContestId, problem: &ProblemId) -> Option<bool> {
        let all = self.decisions(PAUSES, contest).ok()?.into_iter();
        let own = all.filter(|it| it.is_pause_of(problem));
        own.map(|it| it.undone.is_none()).max()
    }

    /// Whether a submission must wait because the judging of its problem is paused.
    #[must_use]
    pub fn is_paused(&self, submission: &Submission) -> bool {
        let contest = submission.contest.as_ref();
        contest.and_then(|contest| self.pause_of(contest, &submission.problem)) == Some(true)
    }
}
