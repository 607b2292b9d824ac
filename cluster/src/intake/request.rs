//! Parses a message into a request: sender, source, expiry and reply queue. The acceptor checks
//! later whether the problem and the language exist.

use judging::drafts::{
    DraftError, Interface, JsonFieldReader, ParsedSubmissionBody, RunRequestBody,
    SubmissionSizeLimits, prefers_strict_handling, unknown_field_warnings,
};
use judging::ids::{SubmissionId, TenantId, Timestamp, UserId};
use judging::metadata::Metadata;
use judging::submissions::Priority;
use judging::trace::is_traceparent;
use serde_json::Value;
use uuid::Uuid;

use super::message_type::MessageType;
use super::opened::{Opened, check_media_type, json, object, of_properties};
use super::origin::{producer, reply_to, sender, tenant};
use super::{
    Code, IncomingMessage, IntakeBounds, ProblemDetails, amqp_value, celery, cloud_events, nestjs,
    properties,
};
use crate::messages::{ReplyForm, ReplyTo};

/// The UUID namespace for ids derived from producer and message id. It must never change, because a
/// repeated message must get the same id. It is public, so producers may not supply ids of this
/// version: they could take the id of another producer's next message.
const IDS: Uuid = Uuid::from_u128(0x6c1f_3b0e_52a7_4d58_9a3c_e07b_1d94_f826);

/// The UUID version of derived ids.
const DERIVED: usize = 5;

/// What a message asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestedWork {
    /// Judging against a problem, which may not exist.
    Submission(ParsedSubmissionBody),
    /// A run on the request's own input.
    Run(Box<RunRequestBody>),
}

impl RequestedWork {
    fn read(
        fields: &mut JsonFieldReader,
        message_type: MessageType,
        bounds: &IntakeBounds,
    ) -> Result<Self, DraftError> {
        if message_type == MessageType::Run {
            return Ok(Self::Run(Box::new(
                fields.read_run_request(bounds.run_limits)?,
            )));
        }
        let body = fields
            .read_submission()
            .map_err(|error| message_type.explain(error))?;
        body.source.check(SubmissionSizeLimits {
            source_bytes: bounds.source_bytes,
            files: bounds.files,
        })?;
        Ok(Self::Submission(body))
    }

    fn is_in_contest(&self) -> bool {
        matches!(
            self,
            Self::Submission(ParsedSubmissionBody { entry: Some(_), .. })
        )
    }

    /// The sender's own data.
    pub(super) fn metadata(&self) -> Option<&Metadata> {
        match self {
            Self::Submission(body) => body.metadata.as_ref(),
            Self::Run(body) => body.metadata.as_ref(),
        }
    }

    /// The priority that the body asks for.
    fn priority(&self) -> Option<Priority> {
        match self {
            Self::Submission(body) => body.priority,
            Self::Run(body) => body.priority,
        }
    }
}

/// A valid message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubmissionRequest {
    /// The id from the body, or a UUIDv5 of producer and message id. Duplicates have the same id.
    pub id: SubmissionId,
    /// The tenant whose quota applies.
    pub tenant: TenantId,
    /// Whether the message has a `user_id`. A server with accounts needs it to find the tenant.
    pub names_producer: bool,
    /// The submitting user within the tenant.
    pub user: UserId,
    /// The submission or the run.
    pub work: RequestedWork,
    /// The field `webhook`, which the acceptor validates.
    pub webhook: Option<Value>,
    /// What was ignored or may be unintended.
    pub warnings: Vec<String>,
    /// Whether a field that cannot be obeyed is an error instead of a warning.
    pub is_strict: bool,
    /// The priority, capped at the producer's maximum.
    pub priority: Priority,
    /// The time of this delivery. A redelivered message has a later one.
    pub arrived_at: Timestamp,
    /// The official submission time: the send time for a contest submission that has one, otherwise
    /// the arrival time.
    pub received_at: Timestamp,
    /// The time after which the producer no longer needs a verdict.
    pub expires_at: Option<Timestamp>,
    /// The producer's message id.
    pub message_id: String,
    /// The reply address.
    pub reply: Option<ReplyTo>,
    /// Whether the reply that confirms the acceptance is left out.
    pub final_reply_only: bool,
    /// The W3C trace context, if it was valid.
    pub traceparent: Option<String>,
    /// The location of these fields in the message, as a JSON pointer.
    pub at: &'static str,
}

/// Parses and validates a message.
///
/// # Errors
/// A problem document if the message is invalid. Retrying does not help.
pub fn parse_submission_request(
    incoming: &IncomingMessage,
    bounds: &IntakeBounds,
) -> Result<SubmissionRequest, ProblemDetails> {
    if incoming.body.len() > bounds.body_bytes {
        let has = incoming.body.len();
        let max = bounds.body_bytes;
        let message = format!("the body has {has} bytes, more than the {max} allowed");
        return Err(ProblemDetails::new(Code::BodyTooLarge, message));
    }
    let producer = producer(incoming, bounds);
    let opened = open(incoming)?;
    let message_type = MessageType::of(incoming, &opened)?;
    if incoming.delivery_mode != Some(2) {
        let message = "delivery_mode must be 2 (persistent; in AMQP 1.0, durable), \
                       so that the message survives a broker restart";
        return Err(ProblemDetails::new(Code::NotPersistent, message));
    }
    let message_id = properties::message_id(opened.message_id.as_deref())?;
    let tenant = tenant(incoming, &opened, producer, bounds)?;
    let reply = reply_to(incoming, &opened, bounds)?;
    let final_reply_only = properties::wants_final_reply_only(incoming, &opened)?;
    let expires_at = properties::expires_at(incoming, &opened)?;
    let at = opened.root;
    let placed = |refusal| ProblemDetails::from_draft_error(refusal, at);
    let mut fields =
        JsonFieldReader::of(opened.body.into(), Interface::RabbitMq).map_err(placed)?;
    let id = match fields.text("id").map_err(placed)? {
        Some(text) => named_id(&text, at)?,
        None => derived_id(producer, opened.source.as_deref(), &message_id),
    };
    let user = fields.read_user().map_err(placed)?;
    let user = user.unwrap_or_else(|| UserId(tenant.0.clone()));
    let work = RequestedWork::read(&mut fields, message_type, bounds).map_err(placed)?;
    let webhook = fields.value("webhook", "an object").map_err(placed)?;
    let mut warnings = unknown_field_warnings(&fields.unread_fields().map_err(placed)?);
    let is_strict = prefers_strict_handling(
        ["prefer", "Prefer"]
            .iter()
            .filter_map(|header| incoming.text_header(header)),
    );
    if is_strict && !warnings.is_empty() {
        return Err(ProblemDetails::new(
            Code::InvalidRequest,
            warnings.join("; "),
        ));
    }
    let (priority, warning) = properties::priority(opened.priority, work.is_in_contest())?;
    warnings.extend(
        warning
            .filter(|_| work.priority().is_none())
            .map(Into::into),
    );
    let priority = work.priority().unwrap_or(priority);
    let sent_at = opened.sent_at.filter(|_| work.is_in_contest());
    Ok(SubmissionRequest {
        id,
        names_producer: sender(incoming, bounds).is_some(),
        user,
        work,
        webhook,
        warnings,
        is_strict,
        priority: priority.min(bounds.producer_permissions(producer).highest),
        arrived_at: incoming.arrived_at,
        received_at: properties::submitted_at(incoming, sent_at),
        expires_at,
        message_id,
        reply,
        final_reply_only,
        traceparent: opened.traceparent.filter(|text| is_traceparent(text)),
        at,
        tenant,
    })
}

/// Removes the envelope. A request arrives as plain JSON, a Celery task, a CloudEvent or a NestJS
/// message.
///
/// # Errors
/// An unsupported content type or encoding, invalid JSON, or a malformed envelope.
fn open(incoming: &IncomingMessage) -> Result<Opened, ProblemDetails> {
    let incoming = &*amqp_value::decoded(incoming)?;
    if celery::is_call(incoming) {
        celery::open(incoming)
    } else if cloud_events::is_structured(incoming) {
        cloud_events::open_structured(incoming)
    } else if cloud_events::is_binary(incoming) {
        cloud_events::open_binary(incoming)
    } else {
        open_json(incoming)
    }
}

fn open_json(incoming: &IncomingMessage) -> Result<Opened, ProblemDetails> {
    let media_type = check_media_type(incoming, "application/json");
    // NestJS sets no content type.
    if incoming.content_type.is_some() {
        media_type.clone()?;
    }
    match json(&incoming.body).and_then(|body| object(body, "")) {
        Ok(body) if nestjs::is_message(&body) => nestjs::open(incoming, body),
        body => Ok(Opened {
            body: media_type.and(body)?,
            ..of_properties(incoming)
        }),
    }
}

/// Returns the reply address of a message that [`parse_submission_request`] rejected.
#[must_use]
pub fn reply_address(incoming: &IncomingMessage, bounds: &IntakeBounds) -> Option<ReplyTo> {
    // An oversized body is never parsed, not even to find the address.
    let opened = if incoming.body.len() > bounds.body_bytes {
        None
    } else {
        open(incoming).ok()
    };
    let opened = opened.unwrap_or_else(|| outside(incoming));
    reply_to(incoming, &opened, bounds).ok().flatten()
}

/// Returns the metadata of a message that could not be unwrapped.
fn outside(incoming: &IncomingMessage) -> Opened {
    let mut opened = of_properties(incoming);
    if celery::is_call(incoming) {
        opened.form = ReplyForm::Celery;
        opened.correlation_id = celery::task_id(incoming);
    }
    opened
}

/// Derives a deterministic id from producer and message id. CloudEvents ids are unique only within
/// their source. Each part is hashed separately, so that different parts cannot concatenate to the
/// same input.
fn derived_id(producer: &str, source: Option<&str>, message_id: &str) -> SubmissionId {
    let mut space = Uuid::new_v5(&IDS, producer.as_bytes());
    if let Some(source) = source {
        space = Uuid::new_v5(&space, source.as_bytes());
    }
    SubmissionId(Uuid::new_v5(&space, message_id.as_bytes()))
}

fn named_id(text: &str, at: &str) -> Result<SubmissionId, ProblemDetails> {
    const RULE: &str =
        "id must be a UUID of any version but 5; omit it to derive one from message_id";
    match Uuid::try_parse(text) {
        Ok(id) if !id.is_nil() && id.get_version_num() != DERIVED => Ok(SubmissionId(id)),
        _ => Err(ProblemDetails::new(Code::InvalidId, RULE).with_pointer(format!("{at}/id"))),
    }
}
