//! Cancelling: the verdict goes into the log first, and then whoever judges is told to stop.
//!
//! **Invariant**: it is a verdict like any other, so the first one in the log counts and there is exactly one.

use std::sync::Arc;

use actors::store::State;
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::Cancellation;

use super::views::shapes::SubmissionView;
use super::views::{Seen, times};
use super::{Caller, Refusal, Service};

/// Ends the work on a judgement that was cancelled, wherever it is.
pub(crate) type Stop = Arc<dyn Fn(JudgementId) + Send + Sync>;

impl Service {
    /// Cancels a submission, unless its verdict comes first. Answers with what it is then.
    pub(crate) async fn cancel(
        &self,
        caller: &Caller,
        id: SubmissionId,
    ) -> Result<Seen<SubmissionView>, Refusal> {
        let (found, sight) = self.find(caller, id)?;
        caller.may_cancel(&found.submission, sight)?;
        let judgement = match found.state {
            State::Judged(summary) => summary.judgement,
            State::Queued | State::Judging { .. } => self.end(caller, id).await?,
        };
        if !self.parts.store.is_cancelled(judgement) {
            return Err(Refusal::AlreadyJudged);
        }
        self.view(caller, id).await
    }

    async fn end(&self, caller: &Caller, submission: SubmissionId) -> Result<JudgementId, Refusal> {
        let judgement = JudgementId {
            submission,
            generation: 1,
        };
        let cancellation = Cancellation {
            by: caller.user.clone(),
            at: times::now(),
        };
        let verdict = Event::Judged(Box::new(cancellation.verdict(judgement)));
        let (appended, stop) = (
            self.parts.log.append(vec![verdict]),
            Arc::clone(&self.parts.stop),
        );
        // A task of its own: the sandbox has to die although the caller hangs up.
        let ended = tokio::spawn(async move { appended.await.map(|_| stop(judgement)) }).await;
        ended.map_err(|error| Refusal::failed("cancel", &error))??;
        Ok(judgement)
    }
}
