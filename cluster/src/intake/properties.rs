//! Validates the properties and headers of a producer's message.

use judging::ids::Timestamp;
use judging::submissions::Priority;

use super::opened::{Opened, shortened};
use super::{Code, IncomingMessage, ProblemDetails};

/// The header that selects the replies: `all` or `final`.
const REPLY: &str = "x-gavel-reply";
/// A send time more than a day old is considered wrong and is ignored.
const LONGEST_WAIT_MS: i64 = 24 * 3600 * 1000;

/// Returns whether the producer wants only the verdict or the rejection.
pub(super) fn wants_final_reply_only(
    incoming: &IncomingMessage,
    opened: &Opened,
) -> Result<bool, ProblemDetails> {
    match incoming.text_header(REPLY) {
        Some("final") => Ok(true),
        text if text == Some("all") || !incoming.headers.contains_key(REPLY) => {
            Ok(opened.expects_one_reply)
        }
        _ => {
            let message = format!("the header {REPLY} must be final or all");
            Err(ProblemDetails::new(Code::InvalidProperty, message))
        }
    }
}

pub(super) fn message_id(id: Option<&str>) -> Result<String, ProblemDetails> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._:-".contains(&byte);
    let is_valid = |id: &&str| (1..=64).contains(&id.len()) && id.bytes().all(is_allowed);
    id.filter(is_valid).map(ToOwned::to_owned).ok_or_else(|| {
        let message = "message_id must be 1 to 64 letters, digits, '.', '_', ':' or '-'; reuse it when retrying";
        ProblemDetails::new(Code::InvalidMessageId, message)
    })
}

/// Returns the priority that the AMQP property asks for, and a warning if it may be unintended. 7
/// to 9 is high, 4 to 6 normal, and 0 to 3 low. aio-pika and Spring AMQP write 0 when the sender
/// chose nothing, so 0 does not demote a contest submission.
pub(super) fn priority(
    number: Option<u8>,
    in_contest: bool,
) -> Result<(Priority, Option<&'static str>), ProblemDetails> {
    const WARNING: &str = "the AMQP priority 0 means low, and some clients set it by default: \
        use priority 5 for normal, or the field priority in the body";
    match number {
        Some(0) if !in_contest => Ok((Priority::Low, Some(WARNING))),
        None | Some(0) => Ok((Priority::default_for(in_contest), None)),
        Some(1..=3) => Ok((Priority::Low, None)),
        Some(4..=6) => Ok((Priority::Normal, None)),
        Some(7..=9) => Ok((Priority::High, None)),
        Some(other) => {
            let message = format!("priority is {other}, not 0 to 9");
            Err(ProblemDetails::new(Code::InvalidProperty, message))
        }
    }
}

/// Returns the send time if it is plausible. Time spent in the queue must not count against a
/// contestant.
pub(super) fn submitted_at(incoming: &IncomingMessage, sent_at: Option<Timestamp>) -> Timestamp {
    let arrived = incoming.arrived_at;
    let is_sound = |at: &Timestamp| (0..LONGEST_WAIT_MS).contains(&arrived.millis_since(*at));
    sent_at.filter(is_sound).unwrap_or(arrived)
}

/// `expiration` counts from the send time if there is one, but at the latest from the arrival,
/// because the producer's clock may be ahead.
pub(super) fn expires_at(
    incoming: &IncomingMessage,
    opened: &Opened,
) -> Result<Option<Timestamp>, ProblemDetails> {
    let Some(text) = incoming.expiration.as_deref() else {
        return Ok(opened.expires_at);
    };
    let ms: u32 = text.parse().map_err(|_| {
        let message = format!(
            "expiration is {:?}, not whole milliseconds",
            shortened(text)
        );
        ProblemDetails::new(Code::InvalidProperty, message)
    })?;
    let arrived_at = incoming.arrived_at;
    let since = opened.sent_at.unwrap_or(arrived_at).min(arrived_at);
    let at = since.plus_millis(ms.into());
    Ok(Some(opened.expires_at.map_or(at, |other| at.min(other))))
}
