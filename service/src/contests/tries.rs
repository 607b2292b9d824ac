//! Limits the tries of a team for each problem.
//!
//! The scoreboard counts the stored submissions. One that is not stored yet holds a reservation,
//! which is a commit, so two gateways cannot both give out the last try.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::Receipt;
use contests::JURY_TEAM;
use judging::codes::Code;
use judging::drafts::DraftError;
use judging::ids::{ContestId, ProblemId, SubmissionId, TeamId, Timestamp};
use judging::records::Aggregate;
use judging::submissions::Submission;
use serde::{Deserialize, Serialize};
use store::records::Transaction;

use super::records::RESERVED_TRIES;
use crate::commands::retrying;
use crate::{Caller, Refusal, Service};

/// After this time, the gateway that reserved a try is taken to have failed.
const RESERVATION_LIFETIME: Duration = Duration::from_mins(1);
/// The most reservations of one team, which keeps their record small.
const MAX_RESERVATIONS: usize = 100;

/// A try that was given to a submission.
#[derive(Serialize, Deserialize)]
pub(super) struct Reservation {
    submission: SubmissionId,
    problem: ProblemId,
    at: Timestamp,
}

type Entrant = (ContestId, TeamId);

impl Service {
    /// Passes a contest submission to admission, unless its team has no try left.
    pub(crate) async fn accept_within_tries(
        &self,
        caller: &Caller,
        submission: Box<Submission>,
    ) -> Result<Receipt, Refusal> {
        let is_limited = |(contest, team): &Entrant| {
            team.as_str() != JURY_TEAM
                && self
                    .find_contest(contest)
                    .is_some_and(|it| it.settings.max_tries.is_some())
        };
        let entrant = submission.contest.clone().zip(submission.team.clone());
        let Some(entrant) = entrant.filter(is_limited) else {
            return self.pass_to_admission(caller, submission).await;
        };
        if let Some(earlier) = retrying(|| self.reserve_try(&entrant, &submission)).await? {
            return Ok(earlier);
        }
        let id = submission.id;
        let result = self.pass_to_admission(caller, submission).await;
        let may_be_stored = match &result {
            Ok(receipt) => receipt.submission == id,
            Err(Refusal::NotNow(it)) => matches!(it.code, Code::StoreFailed | Code::StoreTimeout),
            Err(_) => false,
        };
        if !may_be_stored && let Err(error) = retrying(|| self.release_try(&entrant, id)).await {
            tracing::debug!(%error, "an unused try stays reserved until it expires");
        }
        result
    }

    /// Reserves a try, or returns the receipt of the submission that this one repeats.
    async fn reserve_try(
        &self,
        entrant: &Entrant,
        submission: &Submission,
    ) -> Result<Option<Receipt>, Refusal> {
        // The board is read second, so a submission that is stored meanwhile is never missed.
        let (mut tx, mut others) = self.other_reservations(entrant, submission.id).await?;
        let boards = Arc::clone(&self.contests.boards);
        let problem = submission.problem.clone();
        let (contest, team) = entrant.clone();
        let left = self.blocking(move |_| {
            Ok(boards.with_scoreboard(&contest, |it| it.tries_left(&team, &problem)))
        });
        let left = left
            .await?
            .ok_or_else(|| self.no_board(&entrant.0))?
            .unwrap_or(u32::MAX);
        if let Some(earlier) = self.earlier_receipt(submission)? {
            return Ok(Some(earlier));
        }
        if left == 0 {
            let message = "the team has used all its tries for this problem";
            return Err(DraftError::new(Code::NoTriesLeft, message).into());
        }
        let reserved = others
            .iter()
            .filter(|it| it.problem == submission.problem)
            .count();
        if reserved >= left as usize || others.len() >= MAX_RESERVATIONS {
            // Admission may still refuse the others.
            return Err(Refusal::Contended);
        }
        others.push(Reservation {
            submission: submission.id,
            problem: submission.problem.clone(),
            at: self.now(),
        });
        tx.set(&RESERVED_TRIES.key([&entrant.0, &entrant.1]), &others);
        tx.commit().await?;
        Ok(None)
    }

    async fn release_try(&self, entrant: &Entrant, id: SubmissionId) -> Result<(), Refusal> {
        let (mut tx, others) = self.other_reservations(entrant, id).await?;
        tx.set(&RESERVED_TRIES.key([&entrant.0, &entrant.1]), &others);
        Ok(tx.commit().await?)
    }

    /// Begins to change a team's reservations, and returns the valid ones except that of `own`.
    async fn other_reservations(
        &self,
        (contest, team): &Entrant,
        own: SubmissionId,
    ) -> Result<(Transaction, Vec<Reservation>), Refusal> {
        let records = &self.contests.records;
        let key = RESERVED_TRIES.key([contest, team]);
        let mut tx = records.begin([Aggregate::new("tries", &key.text)]).await?;
        tx.add_read_dependency(Aggregate::contest(contest))?;
        let mut others = Vec::new();
        for one in records.get(&key)?.unwrap_or_default() {
            if one.submission != own
                && self.now().since(one.at) < RESERVATION_LIFETIME
                && !self.contests.store.has_submission(one.submission)?
            {
                others.push(one);
            }
        }
        Ok((tx, others))
    }
}
