//! Passes submission requests from RabbitMQ through the same admission path as HTTP requests.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::Receipt;
use cluster::gateway::Members;
use cluster::intake::acceptor::{AcceptedRequest, Acceptor, IntakeRefusal};
use cluster::intake::{Code, ProblemDetails, RequestedWork, SubmissionRequest};
use cluster::messages::ReplyTo;
use cluster::outbound::{OutboundSender, ReplyAddress};
use cluster::stream_log::{StreamLog, SubmissionMetadata};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use gavel_service::webhooks::WebhookRequest;
use gavel_service::{Caller, Draft, Refusal, RunDraft, Service};
use judging::drafts::{Interface, JsonFieldReader, ParsedSubmissionBody, RunRequestBody};
use judging::ids::{SubmissionId, TenantId, Timestamp};
use judging::trace::RequestTrace;
use serde_json::{Value, json};
use supervision::clock::wall_now;

/// The retry delay for a rejected request if the refusal specifies none.
const DEFAULT_RETRY_DELAY: Duration = Duration::from_secs(1);
/// How long a request for an unknown problem is retried. The problem may just have been uploaded to
/// another gateway and not been announced yet.
const UNKNOWN_PROBLEM_GRACE: Duration = Duration::from_secs(2);

/// Accepts submission requests. Cheap to clone.
#[derive(Clone)]
pub(super) struct RequestAcceptor {
    pub(super) service: Arc<Service>,
    pub(super) log: StreamLog,
    pub(super) outbound: OutboundSender,
    pub(super) members: Arc<Members>,
}

impl Acceptor for RequestAcceptor {
    fn accept(
        &self,
        order: SubmissionRequest,
    ) -> BoxFuture<'static, Result<AcceptedRequest, IntakeRefusal>> {
        let own = self.clone();
        let arrived_at = order.arrived_at;
        let at = order.at;
        let taken = async move { own.take(order).await };
        taken
            .map(move |taken| taken.map_err(|refusal| refused(refusal, arrived_at, at)))
            .boxed()
    }

    fn feed_queues(&self, producer: TenantId) -> BoxFuture<'static, Vec<String>> {
        let own = self.clone();
        let queues = async move {
            let access = own.service.access();
            let caller = access.producer_caller(&producer, "".into()).await?;
            Ok(own.outbound.feed_queues(caller.tenant.name_or_operator())?)
        };
        let or_none = |queues: Result<_, Refusal>| {
            queues
                .inspect_err(|error| tracing::warn!(%error, "the feeds lack a rejection"))
                .unwrap_or_default()
        };
        queues.map(or_none).boxed()
    }

    fn is_open(&self) -> bool {
        self.service.has_disk_space() && self.service.store_shortage().is_none()
    }

    fn has_passed(&self, time: Timestamp) -> bool {
        self.members.has_passed(time)
    }

    fn knows(&self, order: &SubmissionRequest) -> bool {
        // If the lookup fails, `accept` reports the error.
        !self.service.is_new_submission(order.id)
    }
}

/// Removes a submission's note from the log on drop, in case the submission was not appended.
struct Noted<'a>(&'a StreamLog, SubmissionId);

impl Drop for Noted<'_> {
    fn drop(&mut self) {
        self.0.remove_metadata(self.1);
    }
}

impl RequestAcceptor {
    async fn take(&self, mut order: SubmissionRequest) -> Result<AcceptedRequest, Refusal> {
        // Producers are services, so they are limited by their queue and by load shedding.
        let access = self.service.access();
        let mut caller = access
            .producer_caller(&order.tenant, order.user.clone())
            .await?;
        if !order.names_producer {
            access.admit_unnamed_producer()?;
        }
        caller.request = Some(Box::new(RequestTrace {
            id: format!("{:.128}", order.message_id),
            traceparent: order.traceparent.clone(),
        }));
        let mut warnings = std::mem::take(&mut order.warnings);
        let webhook = match self.webhook(&caller, order.webhook.take()) {
            // Like an unknown field, it makes only a strict message invalid.
            Err(Refusal::Never(refusal)) if !order.is_strict => {
                let reason = refusal.message;
                warnings.push(format!("the field /webhook is ignored: {reason:.200}"));
                None
            }
            webhook => webhook?,
        };
        let id = order.id;
        let traceparent = order.traceparent.clone();
        let reply = order.reply.take().map(|to| ReplyTo {
            warnings: warnings.clone(),
            ..to
        });
        let note = SubmissionMetadata {
            reply: reply.clone(),
            expires_at: order.expires_at,
        };
        self.log.attach_metadata(id, note);
        let _noted = Noted(&self.log, id);
        let receipt = self.submit(&caller, order, webhook).await?;
        // The producer may have restarted and now be waiting on a different reply queue.
        let verdict = match reply.filter(|_| receipt.repeated) {
            Some(to) => {
                let address = ReplyAddress { to, traceparent };
                self.outbound.handle_repeated_request(id, address).await?
            }
            None => None,
        };
        Ok(AcceptedRequest {
            seq: receipt.seq,
            repeated: receipt.repeated,
            tenant: caller.tenant,
            warnings,
            verdict,
        })
    }

    fn webhook(
        &self,
        caller: &Caller,
        value: Option<Value>,
    ) -> Result<Option<Box<WebhookRequest>>, Refusal> {
        let mut fields = JsonFieldReader::of(json!({"webhook": value}), Interface::RabbitMq)?;
        let webhook = WebhookRequest::read(&mut fields)?;
        if let Some(webhook) = &webhook {
            self.service.webhooks().check_request(caller, webhook)?;
        }
        Ok(webhook)
    }

    /// Needs no idempotency key, because the id is the same for every copy of a message.
    async fn submit(
        &self,
        caller: &Caller,
        order: SubmissionRequest,
        webhook: Option<Box<WebhookRequest>>,
    ) -> Result<Receipt, Refusal> {
        let id = order.id;
        let priority = Some(order.priority);
        match order.work {
            RequestedWork::Submission(body) => {
                let draft = Draft {
                    id,
                    received_at: Some(order.received_at),
                    webhook,
                    ..Draft::new(ParsedSubmissionBody { priority, ..body })
                };
                self.service.submit_deduplicated_by_id(caller, draft).await
            }
            RequestedWork::Run(body) => {
                let draft = RunDraft {
                    id,
                    webhook,
                    ..RunDraft::new(RunRequestBody { priority, ..*body })
                };
                self.service
                    .runs()
                    .submit_deduplicated_by_id(caller, draft)
                    .await
            }
        }
    }
}

/// Classifies a refusal as temporary or permanent. Invalid and conflicting requests are permanent.
/// `at` is the path of the request's fields within the message.
fn refused(refusal: Refusal, arrived_at: Timestamp, at: &str) -> IntakeRefusal {
    let age = u128::try_from(wall_now().millis_since(arrived_at));
    let is_news = age.is_ok_and(|age| age < UNKNOWN_PROBLEM_GRACE.as_millis());
    match refusal {
        Refusal::Never(refusal) if !is_news || refusal.code != Code::UnknownProblem => {
            IntakeRefusal::Never(ProblemDetails::from_draft_error(refusal, at))
        }
        Refusal::NotNow(refusal)
            if matches!(refusal.code, Code::IdConflict | Code::IdempotencyConflict) =>
        {
            IntakeRefusal::Never(ProblemDetails::new(Code::IdConflict, refusal.message))
        }
        Refusal::NotNow(refusal) if refusal.code == Code::SourceTooLarge => {
            IntakeRefusal::Never(ProblemDetails::new(refusal.code, refusal.message))
        }
        // Such messages could wait for days, and would fill the intake.
        Refusal::Problem(lost @ gavel_service::problems::ProblemError::Lost) => {
            IntakeRefusal::Never(ProblemDetails::new(
                Code::ProblemUnavailable,
                lost.to_string(),
            ))
        }
        Refusal::Forbidden(message) => {
            IntakeRefusal::Never(ProblemDetails::new(Code::ForbiddenTenant, message))
        }
        refusal => IntakeRefusal::Later {
            retry_after: refusal.retry_after().unwrap_or(DEFAULT_RETRY_DELAY),
        },
    }
}
