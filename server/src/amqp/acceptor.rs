//! Passes submission requests from RabbitMQ through the same admission path as HTTP requests.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::RefusalKind;
use actors::clock::wall_now;
use cluster::intake::acceptor::{Accepted, Acceptor, Refused};
use cluster::intake::answering::VerdictSender;
use cluster::intake::{Code, Problem, SubmissionRequest};

use cluster::stream_log::{Note, StreamLog};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use judging::drafts::{self, Body};
use judging::ids::{SubmissionId, Timestamp};

use gavel_service::{Draft, Refusal, Service};

/// The retry delay for a rejected request if the refusal specifies none.
const DEFAULT_RETRY_DELAY: Duration = Duration::from_secs(1);
/// How long a request for an unknown problem is retried. The problem may just have been uploaded to
/// another gateway and not been announced yet.
const UNKNOWN_PROBLEM_GRACE: Duration = Duration::from_secs(2);

/// Accepts submission requests. Cheap to clone.
#[derive(Clone)]
pub(super) struct Orders {
    pub(super) service: Arc<Service>,
    pub(super) log: StreamLog,
    pub(super) answering: VerdictSender,
}

impl Acceptor for Orders {
    fn accept(&self, order: SubmissionRequest) -> BoxFuture<'static, Result<Accepted, Refused>> {
        let own = self.clone();
        async move { own.take(order).await }.boxed()
    }

    fn is_open(&self) -> bool {
        self.service.has_room()
    }

    fn knows(&self, order: &SubmissionRequest) -> bool {
        // If the lookup fails, `accept` reports the error.
        !self.service.is_new(order.id)
    }
}

/// Removes a submission's note from the log on drop, in case the submission was not appended.
struct Noted<'a>(&'a StreamLog, SubmissionId);

impl Drop for Noted<'_> {
    fn drop(&mut self) {
        self.0.forget_note(self.1);
    }
}

impl Orders {
    async fn take(&self, order: SubmissionRequest) -> Result<Accepted, Refused> {
        let (id, reply) = (order.id, order.reply.clone());
        let (arrived_at, at) = (order.arrived_at, order.at);
        let note = Note {
            reply: reply.clone(),
            traceparent: order.traceparent.clone(),
            expires_at: order.expires_at,
        };
        self.log.note(id, note);
        let _noted = Noted(&self.log, id);
        // Producers are services, so they are limited by their queue and by load shedding.
        let caller = self
            .service
            .access()
            .producer(&order.tenant, order.user.clone())
            .await;
        let caller = caller.map_err(|refusal| refused(refusal, arrived_at, at))?;
        let receipt = self.service.submit_by_id(&caller, draft(order)).await;
        let receipt = receipt.map_err(|refusal| refused(refusal, arrived_at, at))?;
        // The producer may have restarted and now be waiting on a different reply queue.
        let again = reply.filter(|_| receipt.repeated);
        Ok(Accepted {
            seq: receipt.seq,
            repeated: receipt.repeated,
            verdict: again.and_then(|to| self.answering.wanted(id, to)),
        })
    }
}

/// Classifies a refusal as temporary or permanent. Invalid and conflicting requests are permanent.
/// `at` is the path of the request's fields within the message.
fn refused(refusal: Refusal, arrived_at: Timestamp, at: &str) -> Refused {
    let age = u128::try_from(wall_now().0 - arrived_at.0);
    let is_news = age.is_ok_and(|age| age < UNKNOWN_PROBLEM_GRACE.as_millis());
    match refusal {
        Refusal::Never(refusal) if !is_news || refusal.code != drafts::Code::UnknownProblem => {
            Refused::Never(Problem::of(refusal, at))
        }
        Refusal::NotNow(refusal) if refusal.kind == RefusalKind::Conflict => {
            Refused::Never(Problem::new(Code::IdConflict, refusal.message))
        }
        Refusal::Forbidden(sentence) => {
            Refused::Never(Problem::new(Code::ForbiddenTenant, sentence))
        }
        refusal => Refused::Later {
            retry_after: refusal.retry_after().unwrap_or(DEFAULT_RETRY_DELAY),
        },
    }
}

/// Converts a request into a draft.
fn draft(order: SubmissionRequest) -> Draft {
    Draft {
        id: order.id,
        body: Body {
            problem: order.problem,
            language: order.language,
            source: order.source,
            entry_point: order.entry_point,
            entry: order.entry,
            priority: Some(order.priority),
        },
        received_at: order.received_at,
        // The id is already the same for every copy of the message.
        idempotency_key: None,
        webhook: None,
    }
}
