//! Orders of other services on their way through admission: the same path as an HTTP request takes.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::RefusalKind;
use actors::clock::wall_now;
use cluster::intake::acceptor::{Accepted, Acceptor, Refused};
use cluster::intake::answering::Answering;
use cluster::intake::{Code, Problem, SubmissionRequest};

use cluster::stream_log::{Note, StreamLog};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use judging::drafts::{self, Body};
use judging::ids::{SubmissionId, Timestamp};

use crate::service::{Draft, Refusal, Service};

/// When to offer an order again that was refused without a time.
const AGAIN: Duration = Duration::from_secs(1);
/// For so long an order may wait for a problem that nobody knows here: it may have just been uploaded to another gateway, and the order
/// have been faster than the news.
const NEWS: Duration = Duration::from_secs(2);

/// What takes orders; cheap to clone.
#[derive(Clone)]
pub(super) struct Orders {
    pub(super) service: Arc<Service>,
    pub(super) log: StreamLog,
    pub(super) answering: Answering,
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
        // Of one that cannot be looked for, accepting says more.
        !self.service.is_new(order.id)
    }
}

/// What its submission takes along; taken back when it was not appended.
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
        // Producers are services: what they may send is bounded by their queue and by shedding.
        let caller = self
            .service
            .access()
            .producer(&order.tenant, order.user.clone())
            .await;
        let caller = caller.map_err(|refusal| refused(refusal, arrived_at, at))?;
        let receipt = self.service.submit_by_id(&caller, draft(order)).await;
        let receipt = receipt.map_err(|refusal| refused(refusal, arrived_at, at))?;
        // Its producer may have been started anew, and then waits elsewhere.
        let again = reply.filter(|_| receipt.repeated);
        Ok(Accepted {
            seq: receipt.seq,
            repeated: receipt.repeated,
            verdict: again.and_then(|to| self.answering.wanted(id, to)),
        })
    }
}

/// What is refused now may be taken later; a mistake or a contradiction never. `at` is where the fields of the order lie in its message.
fn refused(refusal: Refusal, arrived_at: Timestamp, at: &str) -> Refused {
    let age = u128::try_from(wall_now().0 - arrived_at.0);
    let is_news = age.is_ok_and(|age| age < NEWS.as_millis());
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
            retry_after: refusal.retry_after().unwrap_or(AGAIN),
        },
    }
}

/// What an order hands in.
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
        // The id already is the same for each copy.
        idempotency_key: None,
        webhook: None,
    }
}
