//! Handles one message of a producer: accepts or parks it, replies, and then acknowledges it.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use judging::ids::TenantId;
use judging::metadata::Metadata;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use supervision::clock::wall_now;
use tokio::time::Instant;

use super::acceptor::{AcceptedRequest, Acceptor, IntakeRefusal};
use super::waiting::{Waiting, Weight};
use super::{
    Code, IncomingMessage, IntakeBounds, ProblemDetails, SubmissionRequest, amqp, origin, parking,
    parse_submission_request, reply,
};
use crate::messages::{ReplyForm, ReplyTo, integer_header};
use crate::outbound::ReplySender;
use crate::publisher::Message;
use crate::topology::{INTAKE_LIMIT, Topology};

/// The timeout of one attempt to park a message.
const PARKING: Duration = Duration::from_secs(10);
/// The minimum delay before a deferred request is retried.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(50);
/// The maximum delay before a deferred request is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(30);

/// What is needed to settle a delivery.
pub(super) struct Shared {
    /// The total size of the held messages.
    pub(super) bytes: Arc<AtomicUsize>,
    pub(super) topology: Topology,
    pub(super) sender: ReplySender,
    pub(super) acceptor: Arc<dyn Acceptor>,
    pub(super) bounds: IntakeBounds,
    pub(super) gateway: String,
}

impl Shared {
    /// Processes one delivery and acknowledges or requeues it.
    pub(super) async fn settle(self: Arc<Self>, mut delivery: Delivery, waiting: Arc<Waiting>) {
        let incoming = amqp::from_delivery(&mut delivery, wall_now());
        let bytes = incoming.body.len() + amqp::header_bytes(&delivery.properties);
        let _weight = Weight::of(bytes, &self.bytes);
        let mut until = Instant::now() + self.bounds.hold;
        let returned = integer_header(&delivery.properties, "x-delivery-count").unwrap_or(0);
        let settled = match parse_submission_request(&incoming, &self.bounds) {
            Ok(request) => match self.offer(&request, until, &waiting).await {
                // After another requeue the broker would dead-letter it without notifying the
                // producer.
                Settled::Requeue if returned >= INTAKE_LIMIT => {
                    until += self.bounds.hold / 4;
                    let problem = ProblemDetails::new(
                        Code::Overloaded,
                        "the queue is full; send the message again later",
                    );
                    Settled::Refuse(Rejection::of(request, problem).into())
                }
                settled => settled,
            },
            Err(problem) => Settled::Refuse(Box::new(Rejection {
                problem,
                to: super::reply_address(&incoming, &self.bounds),
                message_id: incoming.message_id.clone(),
                producer: origin::producer(&incoming, &self.bounds).into(),
                metadata: None,
            })),
        };
        let settled = match settled {
            Settled::Refuse(refusal) => self.set_aside(&delivery, &incoming, *refusal, until).await,
            settled => settled,
        };
        let (outcome, answered) = match settled {
            Settled::Done(outcome) => (outcome, delivery.ack(BasicAckOptions::default()).await),
            Settled::Refuse(..) | Settled::Requeue => {
                // Since RabbitMQ 4.3, a reject counts towards the delivery limit and a nack does
                // not.
                let options = BasicRejectOptions { requeue: true };
                ("given_back", delivery.reject(options).await)
            }
        };
        // On failure the connection is gone, and the broker redelivers the message.
        if matches!(answered, Ok(true)) {
            metrics::counter!("gavel_intake_messages_total", "outcome" => outcome).increment(1);
        }
    }

    /// Retries a request until it is accepted, permanently rejected or held too long.
    async fn offer(
        &self,
        request: &SubmissionRequest,
        until: Instant,
        waiting: &Arc<Waiting>,
    ) -> Settled {
        let mut waits = None;
        loop {
            let is_late = request
                .expires_at
                .is_some_and(|at| self.acceptor.has_passed(at));
            if is_late && !self.acceptor.knows(request) {
                let problem = ProblemDetails::new(
                    Code::Expired,
                    "the message expired before it was accepted",
                );
                return Settled::Refuse(Rejection::of(request.clone(), problem).into());
            }
            match self.acceptor.accept(request.clone()).await {
                Ok(accepted) => {
                    let repeated = accepted.repeated;
                    self.notify(request, accepted).await;
                    return Settled::Done(if repeated { "repeated" } else { "accepted" });
                }
                Err(IntakeRefusal::Never(problem)) => {
                    return Settled::Refuse(Rejection::of(request.clone(), problem).into());
                }
                Err(IntakeRefusal::Later { retry_after }) => {
                    let again =
                        Instant::now() + retry_after.clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY);
                    if again >= until {
                        return Settled::Requeue;
                    }
                    waits.get_or_insert_with(|| waiting.begin());
                    tokio::time::sleep_until(again).await;
                }
            }
        }
    }

    async fn notify(&self, request: &SubmissionRequest, accepted: AcceptedRequest) {
        let Some(to) = &request.reply else {
            if !accepted.warnings.is_empty() {
                let submission = request.id;
                let warnings = accepted.warnings.join("; ");
                tracing::info!(%submission, warnings, "a message without a reply queue has warnings");
            }
            return;
        };
        let message = |reply| {
            amqp::with_traceparent(
                amqp::message_from_reply(reply),
                request.traceparent.as_deref(),
            )
        };
        let taken = reply::accepted_reply(to, request, &accepted).map(message);
        let Some(outcome) = accepted.verdict else {
            // Best effort suffices here, because the final reply implies acceptance.
            let publisher = self.sender.publisher();
            return taken
                .into_iter()
                .for_each(|one| publisher.publish_transient(one));
        };
        let to = ReplyTo {
            warnings: accepted.warnings,
            ..to.clone()
        };
        for message in taken.into_iter().chain([message(outcome.into_reply(&to))]) {
            self.sender.send(message).await;
        }
    }

    /// Parks a copy of a rejected message and notifies its producer.
    async fn set_aside(
        &self,
        delivery: &Delivery,
        incoming: &IncomingMessage,
        refusal: Rejection,
        until: Instant,
    ) -> Settled {
        let code = refusal.problem.code;
        let copy = parking::copy(
            &self.topology,
            &self.gateway,
            &delivery.properties,
            incoming,
            &refusal.problem,
            &self.bounds,
        );
        while let Err(error) = self.sender.publisher().publish(copy.clone(), PARKING).await {
            if error == crate::publisher::PublishError::TooLarge {
                tracing::error!(%error, code, "no copy of a rejected message is kept");
                break;
            }
            tracing::warn!(%error, code, "failed to park a rejected message; retrying");
            let again = Instant::now() + MAX_RETRY_DELAY.min(PARKING);
            if again >= until {
                // The message is not at fault, and another gateway may be able to park it.
                return Settled::Requeue;
            }
            tokio::time::sleep_until(again).await;
        }
        let addresses = self.addresses_for(&refusal).await;
        let can_reply = !addresses.is_empty();
        metrics::counter!("gavel_intake_rejected_total", "code" => code, "told" => can_reply.to_string())
            .increment(1);
        if can_reply {
            tracing::info!(
                code,
                user = incoming.user_id,
                message_id = incoming.message_id,
                "rejected and parked a message"
            );
            for to in &addresses {
                self.sender.send(refusal.message_for(to)).await;
            }
        } else {
            tracing::warn!(
                code,
                user = incoming.user_id,
                message_id = incoming.message_id,
                "rejected and parked a message (gavel admin invalid list); its producer cannot be notified: {}",
                refusal.problem.detail
            );
        }
        Settled::Done("rejected")
    }

    /// Returns the reply queue of a rejected message, and the feeds of its tenant.
    async fn addresses_for(&self, refusal: &Rejection) -> Vec<ReplyTo> {
        let feeds = self.acceptor.feed_queues(refusal.producer.clone()).await;
        let feeds = feeds.into_iter().map(|queue| ReplyTo {
            queue,
            correlation_id: None,
            form: ReplyForm::Gavel,
            warnings: Vec::new(),
        });
        refusal.to.clone().into_iter().chain(feeds).collect()
    }
}

/// The outcome for a message.
enum Settled {
    /// Acknowledge it.
    Done(&'static str),
    /// Park it, then acknowledge it.
    Refuse(Box<Rejection>),
    /// Requeue it.
    Requeue,
}

/// The reason for a rejection, and the reply address.
struct Rejection {
    problem: ProblemDetails,
    to: Option<ReplyTo>,
    message_id: Option<String>,
    producer: TenantId,
    /// Known only if the body was valid.
    metadata: Option<Metadata>,
}

impl Rejection {
    fn of(request: SubmissionRequest, problem: ProblemDetails) -> Self {
        Self {
            problem,
            to: request.reply,
            message_id: Some(request.message_id),
            metadata: request.work.metadata().cloned(),
            producer: request.tenant,
        }
    }

    fn message_for(&self, to: &ReplyTo) -> Message {
        let mut reply = reply::rejected_reply(to, self.message_id.as_deref(), &self.problem);
        if let (Some(metadata), ReplyForm::Gavel) = (&self.metadata, to.form) {
            reply.body["metadata"] = serde_json::json!(metadata);
        }
        amqp::message_from_reply(reply)
    }
}
