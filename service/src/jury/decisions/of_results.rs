//! Overrides and ignores the [results of deleted submissions](contests::kept).

use contests::Contest;
use contests::decisions::Attribution;
use contests::kept::{JURY_DECIDED_RESULT_RECORDS, KeptResult};
use judging::amendments::{Action, Amendment};
use judging::ids::{ContestId, SubmissionId};

use super::key_reused;
use super::of_submissions::{audit_amendment, views_of};
use super::plan::{Plan, reversal};
use crate::contests::{Part, check_provisional};
use crate::jury::views::decisions::DecisionView;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Service};

/// With their reasons and their undoing, this many decisions fit into one record.
const MAX_DECISIONS: usize = 8;

impl Service {
    /// Makes or undoes a decision, given the id, the action and the signature of its amendment.
    pub(super) async fn amend_result(
        &self,
        caller: &Caller,
        (contest, submission): (&ContestId, SubmissionId),
        (id, action, signature): (String, Action, Attribution),
    ) -> Result<Plan, Refusal> {
        let (mut tx, contest) = self
            .begin_as_staff(caller, contest, &[Part::Decisions])
            .await?;
        let (_, mut result) = self
            .kept_result(caller, submission)
            .await?
            .ok_or(Refusal::Contended)?;
        let decision = match &action {
            Action::Undo { of } => of.clone(),
            _ => id.clone(),
        };
        let view = |result: &KeptResult| {
            let found = views(&contest, result)
                .into_iter()
                .find(|it| it.id == decision);
            found.ok_or(Refusal::NoSuch("decision"))
        };
        match result.amendments.iter().find(|it| it.id == id) {
            Some(earlier) if earlier.action != action => return Err(key_reused()),
            Some(earlier) => {
                let mut reversed = result.clone();
                reversed.amendments.push(reversal(earlier));
                return Ok(Plan::new(
                    None,
                    view(&result)?,
                    reversed.scoreboard_changes().into(),
                ));
            }
            None => self.check_result_decidable(&contest, &result, &action)?,
        }
        let amendment = Amendment {
            id,
            submission,
            action,
            at: Amendment::next_timestamp(&result.amendments, signature.at),
            by: signature.by,
            reason: Some(signature.reason),
        };
        let about = audit::submission(
            Some(&result.team),
            result.problem.name_seen_by_tenant(&contest.tenant),
        );
        audit_amendment(
            &mut tx,
            caller,
            Subject::Contest(&contest.id),
            &about,
            &amendment,
        );
        result.amendments.push(amendment);
        let decided = view(&result)?;
        let key = JURY_DECIDED_RESULT_RECORDS.key([&contest.id, &submission]);
        tx.set(&key, &result);
        Ok(Plan::new(
            Some(tx),
            decided,
            result.scoreboard_changes().into(),
        ))
    }

    fn check_result_decidable(
        &self,
        contest: &Contest,
        result: &KeptResult,
        action: &Action,
    ) -> Result<(), Refusal> {
        check_provisional(contest)?;
        let package = self.jury.library.get(&result.problem);
        let message = match *action {
            Action::Undo { .. } => return Ok(()),
            _ if views(contest, result).len() >= MAX_DECISIONS => {
                "this submission has been changed too often"
            }
            Action::Ignore if result.current_outcome().is_none() => {
                "this submission is ignored already"
            }
            Action::Override { score: Some(_), .. }
                if package.is_some_and(|it| it.score_scale().minimises) =>
            {
                "the scores of this problem do not count on the scoreboard; omit score"
            }
            Action::Override {
                score: Some(score), ..
            } => {
                let max = result.outcome.max_score;
                return self.check_override_score(Some(contest), &result.problem, max, score);
            }
            _ => return Ok(()),
        };
        Err(Refusal::Conflict(message.to_owned()))
    }
}

/// Returns the decisions that were made since a submission was deleted.
pub(super) fn views(contest: &Contest, result: &KeptResult) -> Vec<DecisionView> {
    let problem = result.problem.name_seen_by_tenant(&contest.tenant);
    views_of(
        &result.amendments,
        Some(&contest.id),
        Some(&result.team),
        problem,
    )
}
