//! Finds the results that match a selection but cannot be rejudged, because their source is gone.

use contests::kept::KeptResult;
use judging::ids::SubmissionId;

use super::selecting::{Criteria, MAX_NAMED};
use super::stored::{Reader, Rejudging};
use crate::contests::check_provisional;
use crate::{Caller, Refusal, Service};

impl Service {
    /// Returns the matching kept results in the caller's contests that are not final.
    pub(super) async fn select_deleted(
        &self,
        caller: &Caller,
        criteria: &Criteria,
    ) -> Result<Vec<SubmissionId>, Refusal> {
        let received = criteria.received.clone();
        let with_results =
            self.blocking(move |store| store.contests_that_may_have_kept_results(&received));
        let with_results = with_results.await?;
        let mut found = Vec::new();
        for contest in self.staffed_contests(caller) {
            let id = contest.id.clone();
            if criteria.filter.contest.as_ref().is_some_and(|it| *it != id)
                || with_results.as_ref().is_some_and(|all| !all.contains(&id))
                || check_provisional(&contest).is_err()
            {
                continue;
            }
            let all = self.blocking(move |store| store.results_of_deleted_submissions(&id, None));
            let matching = all.await?.into_iter().filter(|it| criteria.may_match(it));
            found.extend(matching.map(|it| it.judgement.submission));
        }
        Ok(found)
    }
}

impl Reader {
    /// Returns the ids of the first submissions that a rejudging skips for lack of a source.
    pub(super) fn deleted(&self, rejudging: Rejudging) -> Result<Vec<String>, Refusal> {
        let mut ids = rejudging.head.deleted;
        if rejudging.lost > 0 {
            for id in self
                .members(&rejudging.id)?
                .into_iter()
                .flat_map(|it| it.submissions)
            {
                ids.extend((!self.store.has_submission(id)?).then_some(id));
            }
        }
        Ok(ids
            .iter()
            .take(MAX_NAMED)
            .map(ToString::to_string)
            .collect())
    }
}

impl Criteria {
    /// A kept result has no language and no judgehost, so it may match any.
    pub(super) fn may_match(&self, result: &KeptResult) -> bool {
        let Some(outcome) = result.current_outcome() else {
            return false;
        };
        self.filter.team.iter().all(|it| *it == result.team)
            && self.filter.problem.iter().all(|it| *it == result.problem)
            && self.verdicts.iter().all(|it| it.contains(&outcome.verdict))
            && self.received.contains(&result.received_at)
    }
}
