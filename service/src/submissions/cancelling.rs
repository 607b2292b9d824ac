//! Cancels submissions. The verdict is appended to the log first, and then the judgehost is
//! notified.
//!
//! **Invariant**: a cancellation is an ordinary verdict. The first verdict in the log counts, so
//! there is exactly one.

use std::sync::Arc;

use judging::events::Event;
use judging::ids::{JudgementId, ProblemId, SubmissionId};
use judging::judgements::Cancellation;
use store::SubmissionState;

use super::views::shapes::SubmissionView;
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::views::AudienceView;
use crate::{Caller, Refusal, Service};

/// Stops the work on a cancelled judgement, wherever it runs.
pub type CancelHook = Arc<dyn Fn(JudgementId) + Send + Sync>;

impl Service {
    /// Cancels a submission unless its verdict arrives first, and returns the updated submission.
    pub async fn cancel_submission(
        &self,
        caller: &Caller,
        id: SubmissionId,
    ) -> Result<AudienceView<SubmissionView>, Refusal> {
        let (found, visibility) = self.find(caller, id)?;
        caller.may_cancel(&found.submission, visibility)?;
        let judgement = match found.state {
            SubmissionState::Judged(summary) => summary.judgement,
            SubmissionState::Queued | SubmissionState::Judging { .. } => {
                if let Some(contest) = &found.submission.contest {
                    let head = &found.submission;
                    let about = audit::submission(head.team.as_ref(), head.problem_name());
                    let subject = Subject::Contest(contest);
                    let detail = format!("{about} ({id})");
                    audit::note(
                        &self.submissions.records,
                        caller,
                        subject,
                        "cancel",
                        &detail,
                    )
                    .await;
                }
                self.end(caller, id).await?
            }
        };
        if !self.submissions.store.is_cancelled(judgement) {
            return Err(Refusal::AlreadyJudged);
        }
        self.view(caller, id).await
    }

    /// Cancels a submission that was stored just after the deletion of its problem. Returns whether
    /// it did. The submission is accepted, so a failure is only logged.
    pub(super) async fn cancel_if_deleted(
        &self,
        caller: &Caller,
        problem: &ProblemId,
        id: SubmissionId,
    ) -> bool {
        if !matches!(self.has_deletion_mark(problem), Ok(true)) {
            return false;
        }
        // The allocation keeps the future of every submission small.
        let cancelled = Box::pin(async {
            if self.interrupt_deletion(problem).await? {
                return Ok(false);
            }
            let judgement = self.end(caller, id).await?;
            Ok::<_, Refusal>(self.submissions.store.is_cancelled(judgement))
        });
        cancelled.await.unwrap_or_else(|error| {
            tracing::warn!(submission = %id, %error, "failed to check for a deletion");
            false
        })
    }

    async fn end(&self, caller: &Caller, submission: SubmissionId) -> Result<JudgementId, Refusal> {
        if let Some(shortage) = self.store_shortage() {
            return Err(shortage.into());
        }
        if self.is_out_of_space() {
            return Err(Refusal::DiskFull);
        }
        let judgement = JudgementId {
            submission,
            generation: 1,
        };
        let cancellation = Cancellation {
            by: caller.user.clone(),
            at: self.now(),
        };
        let verdict = Event::Judged(Box::new(cancellation.to_verdict_report(judgement)));
        let appended = self.submissions.log.append(vec![verdict]);
        let stop = Arc::clone(&self.submissions.stop);
        // Use a separate task, so that the sandbox is killed even if the caller disconnects.
        let ended = tokio::spawn(async move { appended.await.map(|_| stop(judgement)) });
        let ended = self.unless_stalled(ended).await;
        let ended = ended.map_err(|_| Refusal::Unconfirmed)?;
        ended.map_err(|error| Refusal::internal("cancel", &error))??;
        Ok(judgement)
    }
}
