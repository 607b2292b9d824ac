//! Cancels the run of a synchronous request whose client has gone. That client never learned the
//! run's id, so it cannot ask for the result.

use std::sync::Arc;
use std::time::Duration;

use actix_web::{HttpRequest, web};
use judging::ids::SubmissionId;

use crate::middleware::connections;
use gavel_service::{Caller, Refusal, RunDraft, Service};

/// The delay before a failed cancellation is repeated. The run may not have been stored yet.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Awaits `work`, which creates the run `draft` and waits for it. Cancels the run if the client
/// disconnects first, unless a webhook or a repeated request can still deliver the result.
pub(crate) async fn watch<T, F: Future<Output = Result<T, Refusal>>>(
    request: &HttpRequest,
    caller: &Caller,
    draft: RunDraft,
    work: impl FnOnce(RunDraft) -> F,
) -> Result<T, Refusal> {
    if draft.webhook.is_some() || draft.idempotency_key.is_some() {
        return work(draft).await;
    }
    let mut guard = CancelOnDrop {
        service: request.app_data(),
        caller,
        run: draft.id,
    };
    tokio::select! {
        biased;
        result = work(draft) => {
            guard.service = None;
            result
        }
        () = connections::closed(request) => Err(Refusal::invalid("the client has disconnected")),
    }
}

/// Cancels on drop, because actix drops a handler when it sees that the connection was reset.
struct CancelOnDrop<'a> {
    /// `None` once the request has its response.
    service: Option<&'a web::Data<Service>>,
    caller: &'a Caller,
    run: SubmissionId,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(service) = self.service
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(cancel(Arc::clone(service), self.caller.clone(), self.run));
        }
    }
}

async fn cancel(service: Arc<Service>, caller: Caller, run: SubmissionId) {
    for delay in [Duration::ZERO, RETRY_AFTER] {
        tokio::time::sleep(delay).await;
        match service.cancel_submission(&caller, run).await {
            Ok(_) => return tracing::info!(%run, "cancelled a run whose client has disconnected"),
            Err(Refusal::AlreadyJudged) => return,
            Err(refusal) => tracing::debug!(%run, ?refusal, "failed to cancel an abandoned run"),
        }
    }
}
