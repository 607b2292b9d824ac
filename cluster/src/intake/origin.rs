//! Determines a message's producer, tenant and reply queue.
//!
//! Invariant: the identity comes from `user_id`, which the broker has verified. Other claims in a
//! message are not trusted.

use judging::ids::TenantId;
use judging::submissions::is_producer_or_key_name;
use uuid::Uuid;

use super::opened::{Opened, shortened};
use super::{Code, IncomingMessage, IntakeBounds, ProblemDetails, ProducerPermissions};
use crate::messages::ReplyTo;
use crate::outbound::is_named_by_broker;

/// The header that names the original producer of a replayed message.
pub(super) const FOR: &str = "x-gavel-user-id";
/// The producer of messages without `user_id`, which only a server without accounts accepts.
const ANONYMOUS: &str = "anonymous";

/// Returns the sender that the broker verified. A user who replays messages may name the original
/// sender, but only if that user is trusted.
pub(super) fn sender<'a>(incoming: &'a IncomingMessage, bounds: &IntakeBounds) -> Option<&'a str> {
    let user = incoming.user_id.as_deref()?;
    let other = incoming.text_header(FOR);
    let other = other.filter(|_| bounds.producer_permissions(user).may_impersonate);
    Some(other.unwrap_or(user)).filter(|name| !name.is_empty())
}

/// Returns the producer's broker user name, or the anonymous tenant.
pub(super) fn producer<'a>(incoming: &'a IncomingMessage, bounds: &IntakeBounds) -> &'a str {
    sender(incoming, bounds).unwrap_or(ANONYMOUS)
}

/// Returns the tenant whose quota the submission counts against.
pub(super) fn tenant(
    incoming: &IncomingMessage,
    opened: &Opened,
    producer: &str,
    bounds: &IntakeBounds,
) -> Result<TenantId, ProblemDetails> {
    let own = TenantId(producer.to_owned());
    let may = incoming.user_id.is_some() && bounds.producer_permissions(producer).may_impersonate;
    match incoming.text_header("x-gavel-tenant") {
        Some(named) if named == producer => Ok(own),
        Some(named) if may && is_producer_or_key_name(named) => Ok(TenantId(named.to_owned())),
        Some(named) => {
            let message = format!(
                "{producer:?} may not submit for the tenant {:?}",
                shortened(named)
            );
            Err(ProblemDetails::new(Code::ForbiddenTenant, message))
        }
        None => Ok(opened
            .tenant_hint
            .as_deref()
            .filter(|hint| may && is_producer_or_key_name(hint))
            .map_or(own, TenantId::from)),
    }
}

/// Validates the reply queue. The gateway may write to every queue, but producers may not. Without
/// this check a producer could direct a reply into a job queue, or send a forged verdict to another
/// producer.
pub(super) fn reply_to(
    incoming: &IncomingMessage,
    opened: &Opened,
    bounds: &IntakeBounds,
) -> Result<Option<ReplyTo>, ProblemDetails> {
    let queue = match incoming.reply_to.as_deref() {
        Some(queue) if !queue.is_empty() && !opened.silent => queue,
        _ => return Ok(None),
    };
    // An AMQP 1.0 producer gives an address, which older brokers do not turn into a name.
    let queue = queue.strip_prefix("/queues/").unwrap_or(queue);
    let producer = producer(incoming, bounds);
    if !may_reply_to(queue, producer, bounds.producer_permissions(producer)) {
        let unknown = match sender(incoming, bounds) {
            Some(_) => "",
            None => " (the message has no user_id: set it to the user name of your connection)",
        };
        let message = format!(
            "the reply queue {:?} is not allowed for {producer:?}{unknown}: use direct reply-to, a queue that the broker named, or one called \
             gavel.reply.{producer}.*; or allow it in amqp.producer_replies",
            shortened(queue)
        );
        return Err(ProblemDetails::new(Code::ForbiddenReplyTo, message));
    }
    Ok(Some(ReplyTo {
        queue: queue.to_owned(),
        correlation_id: opened
            .correlation_id
            .clone()
            .or_else(|| opened.message_id.clone()),
        form: opened.form,
        warnings: Vec::new(),
    }))
}

fn may_reply_to(queue: &str, producer: &str, rules: &ProducerPermissions) -> bool {
    let is_random = |digits: &str| digits.len() == 32 && Uuid::try_parse(digits).is_ok();
    // Direct reply-to, and the queues that the broker, RabbitMQ's AMQP 1.0 clients, aio-pika and
    // Celery name. A producer cannot guess such a name of another producer, so it cannot send
    // replies into that queue.
    let is_unguessable = queue.starts_with("amq.rabbitmq.reply-to.")
        || is_named_by_broker(queue)
        || queue.strip_prefix("client.gen-").is_some_and(is_base64_id)
        || queue.strip_prefix("amq_").is_some_and(is_random)
        || (queue.len() == 36 && Uuid::try_parse(queue).is_ok());
    let is_own = queue.starts_with(&format!("gavel.reply.{producer}."));
    let is_configured = rules
        .reply_prefixes
        .iter()
        .any(|prefix| queue.starts_with(prefix));
    is_unguessable || is_own || is_configured
}

/// Whether a text has at least 128 bits in URL-safe base64.
fn is_base64_id(text: &str) -> bool {
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    text.len() >= 22 && text.bytes().all(is_digit)
}
