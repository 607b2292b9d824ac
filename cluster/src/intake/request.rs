//! From a message to a request: who sent it, what is to be judged, until when, and where replies go. Whether problem and
//! language exist is asked later, by whoever takes the request.

use judging::drafts::{Bounds, Fields, Names, Source};
use judging::ids::{ContestId, ProblemId, SubmissionId, TeamId, TenantId, Timestamp, UserId};
use judging::submissions::{NAME_RULE, Priority, is_name};
use uuid::Uuid;

use super::opened::{CREATE, Opened, check_media_type, json, object, of_properties, shortened};
use super::origin::{is_traceparent, producer, reply_to, tenant};
use super::{Code, Incoming, IntakeBounds, Problem, celery, cloud_events};
use crate::messages::{ReplyForm, ReplyTo};

/// The space of ids made of a producer and its message ids; never changes, for a repeated message must get the same id. Everybody knows
/// it, so no producer may name an id of this version: it could be that of another one's next message.
const IDS: Uuid = Uuid::from_u128(0x6c1f_3b0e_52a7_4d58_9a3c_e07b_1d94_f826);

/// The version of these ids.
const DERIVED: usize = 5;
/// Older times of sending are taken for a mistake: a day.
const LONGEST_WAIT_MS: i64 = 24 * 3600 * 1000;

/// A sound message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubmissionRequest {
    /// The same for each copy of the message: a UUIDv5 of producer and message id, or what the body names.
    pub id: SubmissionId,
    /// Whose quota it counts against.
    pub tenant: TenantId,
    /// Who submits, within the tenant.
    pub user: UserId,
    /// The problem it is for; may not exist.
    pub problem: ProblemId,
    /// Id or alias of a language; may not exist, and may be missing for answers.
    pub language: Option<String>,
    /// Main file or main class.
    pub entry_point: Option<String>,
    /// What is to be judged.
    pub source: Source,
    /// The contest and the team; both or neither.
    pub entry: Option<(ContestId, TeamId)>,
    /// How urgent it is, within what its producer may ask for.
    pub priority: Priority,
    /// When it came; a redelivered message comes later.
    pub arrived_at: Timestamp,
    /// What counts: in a contest when it was sent, if its producer says so, else when it came.
    pub received_at: Timestamp,
    /// From then on nobody has use for a verdict.
    pub expires_at: Option<Timestamp>,
    /// The producer's name for it.
    pub message_id: String,
    /// Where replies go.
    pub reply: Option<ReplyTo>,
    /// W3C trace context, when it was a sound one.
    pub traceparent: Option<String>,
    /// Where these fields lie in the message, as a JSON pointer.
    pub at: &'static str,
}

/// Reads a message.
///
/// # Errors
/// A problem document, for a message that can never become a request.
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
        let sentence = "delivery_mode should be 2: others do not survive a restart of the broker";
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
        Some(_) => handed_in_at(incoming, sent_at),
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

/// Takes the wrapping off: the same request comes as plain JSON, as a call of Celery or as a CloudEvent.
///
/// # Errors
/// Another content type or encoding, bytes that are no JSON, a wrapping of another form.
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

/// A contest goes on while a message waits for a gateway: there it counts when it was sent, if its producer says so.
fn handed_in_at(incoming: &Incoming, sent_at: Option<Timestamp>) -> Timestamp {
    let arrived = incoming.arrived_at;
    let is_sound =
        |at: &Timestamp| (0..LONGEST_WAIT_MS).contains(&(arrived.0.saturating_sub(at.0)));
    sent_at.filter(is_sound).unwrap_or(arrived)
}

/// Where a refusal goes, for a message that [`read`] refused.
#[must_use]
pub fn address(incoming: &Incoming, bounds: &IntakeBounds) -> Option<ReplyTo> {
    // what is too large was not looked into, and will not be for this
    let opened = if incoming.body.len() > bounds.body_bytes {
        None
    } else {
        open(incoming).ok()
    };
    let opened = opened.unwrap_or_else(|| outside(incoming));
    reply_to(incoming, &opened, bounds).ok().flatten()
}

/// What is known of a message that could not be opened.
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
        let sentence = "message_id is needed: 1 to 64 letters, digits, '.', '_', ':' or '-', the same when it is sent again";
        Problem::new(Code::InvalidMessageId, sentence)
    })
}

/// The same id for the same message id of the same producer; ids of events are unique within their source. A step for each, so that no
/// name runs into the next.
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
        "id should be a UUID, of another version than 5; without it one is made of message_id";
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

/// `expiration` counts from when the producer sent the message, if it says when, else from when the message came: a clock may be ahead.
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
