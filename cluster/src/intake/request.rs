//! Parses a message into a request: sender, source, expiry and reply queue. The acceptor checks
//! later whether the problem and the language exist.

use judging::drafts::{Bounds, Fields, Names, Source};
use judging::ids::{ContestId, ProblemId, SubmissionId, TeamId, TenantId, Timestamp, UserId};
use judging::submissions::{NAME_RULE, Priority, is_name};
use uuid::Uuid;

use super::opened::{CREATE, Opened, check_media_type, json, object, of_properties, shortened};
use super::origin::{is_traceparent, producer, reply_to, tenant};
use super::{Code, Incoming, IntakeBounds, Problem, celery, cloud_events};
use crate::messages::{ReplyForm, ReplyTo};

/// The UUID namespace for ids derived from producer and message id. It must never change, because a
/// repeated message must get the same id. It is public, so producers may not supply ids of this
/// version: they could take the id of another producer's next message.
const IDS: Uuid = Uuid::from_u128(0x6c1f_3b0e_52a7_4d58_9a3c_e07b_1d94_f826);

/// The UUID version of derived ids.
const DERIVED: usize = 5;
/// A send time more than a day old is considered wrong and is ignored.
const LONGEST_WAIT_MS: i64 = 24 * 3600 * 1000;

/// A valid message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubmissionRequest {
    /// The id from the body, or a UUIDv5 of producer and message id. Duplicates have the same id.
    pub id: SubmissionId,
    /// The tenant whose quota applies.
    pub tenant: TenantId,
    /// The submitting user within the tenant.
    pub user: UserId,
    /// The problem, which may not exist.
    pub problem: ProblemId,
    /// The id or alias of a language, which may not exist. Optional for submit-answer problems.
    pub language: Option<String>,
    /// Main file or main class.
    pub entry_point: Option<String>,
    /// The source to judge.
    pub source: Source,
    /// The contest and the team.
    pub entry: Option<(ContestId, TeamId)>,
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
    /// The W3C trace context, if it was valid.
    pub traceparent: Option<String>,
    /// The location of these fields in the message, as a JSON pointer.
    pub at: &'static str,
}

/// Parses and validates a message.
///
/// # Errors
/// A problem document if the message is invalid. Retrying does not help.
pub fn read(incoming: &Incoming, bounds: &IntakeBounds) -> Result<SubmissionRequest, Problem> {
    if incoming.body.len() > bounds.body_bytes {
        let (has, most) = (incoming.body.len(), bounds.body_bytes);
        let sentence = format!("the body has {has} bytes, more than the {most} allowed");
        return Err(Problem::new(Code::BodyTooLarge, sentence));
    }
    let producer = producer(incoming, bounds)?;
    let opened = open(incoming)?;
    check_kind(opened.kind.as_deref())?;
    if incoming.delivery_mode != Some(2) {
        let sentence =
            "delivery_mode must be 2 (persistent), so that the message survives a broker restart";
        return Err(Problem::new(Code::NotPersistent, sentence));
    }
    let message_id = message_id(opened.message_id.as_deref())?;
    let tenant = tenant(incoming, &opened, &producer, bounds)?;
    let reply = reply_to(incoming, &opened, bounds)?;
    let expires_at = expires_at(incoming, &opened)?;
    let asked = from_number(opened.priority)?;
    let sent_at = opened.sent_at;
    let at = opened.root;
    let placed = |refusal| Problem::of(refusal, at);
    let mut fields = Fields::of(opened.body.into(), Names::Bounded).map_err(placed)?;
    let id = match fields.text("id").map_err(placed)? {
        Some(text) => named_id(&text, at)?,
        None => derived_id(&producer, opened.source.as_deref(), &message_id),
    };
    let user = user(fields.text("user").map_err(placed)?, &tenant, at)?;
    let body = fields.body().map_err(placed)?;
    let most = Bounds {
        source_bytes: bounds.source_bytes,
        files: bounds.files,
    };
    body.source.check(most).map_err(placed)?;
    let received_at = match body.entry {
        Some(_) => submitted_at(incoming, sent_at),
        None => incoming.arrived_at,
    };
    let usual = Priority::usual(body.entry.is_some());
    let priority = body.priority.or(asked).unwrap_or(usual);
    Ok(SubmissionRequest {
        id,
        user,
        problem: body.problem,
        language: body.language,
        entry_point: body.entry_point,
        source: body.source,
        entry: body.entry,
        priority: priority.min(bounds.producer(&producer).highest),
        arrived_at: incoming.arrived_at,
        received_at,
        expires_at,
        message_id,
        reply,
        traceparent: opened.traceparent.filter(|text| is_traceparent(text)),
        at,
        tenant,
    })
}

/// Removes the envelope. A request arrives as plain JSON, a Celery task or a CloudEvent.
///
/// # Errors
/// An unsupported content type or encoding, invalid JSON, or a malformed envelope.
fn open(incoming: &Incoming) -> Result<Opened, Problem> {
    if celery::is_call(incoming) {
        celery::open(incoming)
    } else if cloud_events::is_structured(incoming) {
        cloud_events::open_structured(incoming)
    } else if cloud_events::is_binary(incoming) {
        cloud_events::open_binary(incoming)
    } else {
        check_media_type(incoming, "application/json")?;
        Ok(Opened {
            body: object(json(&incoming.body)?, "")?,
            ..of_properties(incoming)
        })
    }
}

/// Returns the send time if it is plausible. Time spent in the queue must not count against a
/// contestant.
fn submitted_at(incoming: &Incoming, sent_at: Option<Timestamp>) -> Timestamp {
    let arrived = incoming.arrived_at;
    let is_sound =
        |at: &Timestamp| (0..LONGEST_WAIT_MS).contains(&(arrived.0.saturating_sub(at.0)));
    sent_at.filter(is_sound).unwrap_or(arrived)
}

/// Returns the reply address of a message that [`read`] rejected.
#[must_use]
pub fn address(incoming: &Incoming, bounds: &IntakeBounds) -> Option<ReplyTo> {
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
fn outside(incoming: &Incoming) -> Opened {
    let mut opened = of_properties(incoming);
    if celery::is_call(incoming) {
        opened.form = ReplyForm::Celery;
        opened.correlation_id = celery::task_id(incoming);
    }
    opened
}

fn check_kind(kind: Option<&str>) -> Result<(), Problem> {
    match kind {
        None | Some(CREATE) => Ok(()),
        Some(kind) => {
            let sentence = format!("type is {:?}, not {CREATE}", shortened(kind));
            Err(Problem::new(Code::UnknownType, sentence))
        }
    }
}

fn message_id(id: Option<&str>) -> Result<String, Problem> {
    let sound = |id: &&str| {
        (1..=64).contains(&id.len())
            && id
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"._:-".contains(&byte))
    };
    id.filter(sound).map(ToOwned::to_owned).ok_or_else(|| {
        let sentence = "message_id must be 1 to 64 letters, digits, '.', '_', ':' or '-'; reuse it when retrying";
        Problem::new(Code::InvalidMessageId, sentence)
    })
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

fn user(named: Option<String>, tenant: &TenantId, at: &str) -> Result<UserId, Problem> {
    match named {
        None => Ok(UserId(tenant.0.clone())),
        Some(user) if is_name(&user) => Ok(UserId(user)),
        Some(_) => {
            let sentence = format!("user should be {NAME_RULE}");
            Err(Problem::new(Code::InvalidRequest, sentence).at(format!("{at}/user")))
        }
    }
}

fn named_id(text: &str, at: &str) -> Result<SubmissionId, Problem> {
    const RULE: &str =
        "id must be a UUID of any version but 5; omit it to derive one from message_id";
    match Uuid::try_parse(text) {
        Ok(id) if !id.is_nil() && id.get_version_num() != DERIVED => Ok(SubmissionId(id)),
        _ => Err(Problem::new(Code::InvalidId, RULE).at(format!("{at}/id"))),
    }
}

/// 7 to 9 is high, 4 to 6 normal, 0 to 3 low.
fn from_number(priority: Option<u8>) -> Result<Option<Priority>, Problem> {
    match priority {
        None => Ok(None),
        Some(0..=3) => Ok(Some(Priority::Low)),
        Some(4..=6) => Ok(Some(Priority::Normal)),
        Some(7..=9) => Ok(Some(Priority::High)),
        Some(other) => {
            let sentence = format!("priority is {other}, not 0 to 9");
            Err(Problem::new(Code::InvalidProperty, sentence))
        }
    }
}

/// `expiration` counts from the send time if there is one, but at the latest from the arrival,
/// because the producer's clock may be ahead.
fn expires_at(incoming: &Incoming, opened: &Opened) -> Result<Option<Timestamp>, Problem> {
    let Some(text) = incoming.expiration.as_deref() else {
        return Ok(opened.expires_at);
    };
    let ms: u32 = text.parse().map_err(|_| {
        let sentence = format!(
            "expiration is {:?}, not whole milliseconds",
            shortened(text)
        );
        Problem::new(Code::InvalidProperty, sentence)
    })?;
    let arrived_at = incoming.arrived_at;
    let since = opened.sent_at.unwrap_or(arrived_at).min(arrived_at);
    let at = Timestamp(since.0.saturating_add(i64::from(ms)));
    Ok(Some(opened.expires_at.map_or(at, |other| at.min(other))))
}
