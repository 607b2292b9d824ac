//! Lists rejected (parked) messages for operators, and replays them once the cause is fixed.

use lapin::options::{BasicAckOptions, BasicGetOptions};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel};

use super::origin::FOR;
use crate::broker::{Broker, BrokerError, ConnectionPurpose};
use crate::messages::{string_header, string_value, with_header};
use crate::publisher::{Message, PublishError, Publisher};
use crate::topology::Topology;

/// The timeout for republishing one message.
const PUBLISH_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(10);
/// Headers added during parking, which are removed on replay.
const OURS: [&str; 5] = [
    "x-gavel-error",
    "x-gavel-gateway",
    FOR,
    "x-gavel-body-bytes",
    "x-death",
];

/// A parked message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParkedMessage {
    /// The producer's message id.
    pub message_id: Option<String>,
    /// The sender that the broker verified.
    pub user: Option<String>,
    /// The problem document (RFC 9457) with the reason.
    pub error: Option<String>,
    /// The size of the body.
    pub bytes: usize,
}

/// An error while listing or replaying.
#[derive(Debug, thiserror::Error)]
pub enum ParkedError {
    /// The broker is unavailable.
    #[error("failed to connect to the broker")]
    Broker(#[from] BrokerError),
    /// Reading failed.
    #[error("failed to read the queue of invalid messages")]
    Read(#[from] lapin::Error),
    /// The message was truncated when it was parked.
    #[error("message {0:?} cannot be replayed: it was too large and was truncated")]
    Cut(String),
    /// Republishing failed. The message is still parked.
    #[error("failed to republish a message")]
    Publish(#[source] PublishError),
}

/// Lists up to `limit` parked messages, oldest first, without removing them.
///
/// # Errors
/// [`ParkedError`].
pub async fn list(
    broker: &Broker,
    topology: &Topology,
    limit: usize,
) -> Result<Vec<ParkedMessage>, ParkedError> {
    let connection = broker.connect_once(ConnectionPurpose::Consume).await?;
    let channel = connection.create_channel().await?;
    let mut found = Vec::new();
    while found.len() < limit {
        let Some(message) = get(&channel, topology).await? else {
            break;
        };
        found.push(describe(
            &message.delivery.properties,
            message.delivery.data.len(),
        ));
    }
    // Closing the connection requeues the unacknowledged messages.
    let closed = connection.close(200, "looked".into()).await;
    closed?;
    Ok(found)
}

/// Replays up to `limit` of the oldest messages, optionally only those with the message id `only`.
/// Returns their number.
///
/// A message is republished by the replaying user on behalf of its producer (header
/// `x-gavel-user-id`). That user must be in `amqp.trusted_producers`.
///
/// # Errors
/// [`ParkedError`]. Messages replayed before the error are not rolled back.
pub async fn replay(
    broker: &Broker,
    topology: &Topology,
    only: Option<&str>,
    limit: usize,
) -> Result<usize, ParkedError> {
    let publisher = Publisher::start(broker, topology);
    let connection = broker.connect_once(ConnectionPurpose::Consume).await?;
    let channel = connection.create_channel().await?;
    let mut replayed = 0;
    // Skipped messages stay unacknowledged until the end, so that they are not delivered again.
    while replayed < limit {
        let Some(message) = get(&channel, topology).await? else {
            break;
        };
        let delivery = message.delivery;
        let id = delivery.properties.message_id().as_ref();
        let id = id.map(|id| id.as_str().to_owned());
        if only.is_some() && only != id.as_deref() {
            continue;
        }
        if string_header(&delivery.properties, "x-gavel-body-bytes").is_some() {
            return Err(ParkedError::Cut(id.unwrap_or_default()));
        }
        let again = Message {
            exchange: topology.intake_exchange(),
            key: "submit.replayed".to_owned(),
            body: delivery.data,
            properties: again(&delivery.properties, broker.user()),
        };
        let published = publisher.publish(again, PUBLISH_TIMEOUT).await;
        published.map_err(ParkedError::Publish)?;
        delivery.acker.ack(BasicAckOptions::default()).await?;
        replayed += 1;
    }
    let closed = connection.close(200, "replayed".into()).await;
    closed?;
    Ok(replayed)
}

async fn get(
    channel: &Channel,
    topology: &Topology,
) -> Result<Option<lapin::message::BasicGetMessage>, lapin::Error> {
    let queue = topology.invalid_message_queue();
    channel
        .basic_get(queue.into(), BasicGetOptions::default())
        .await
}

fn describe(properties: &BasicProperties, bytes: usize) -> ParkedMessage {
    let id = properties.message_id().as_ref();
    ParkedMessage {
        message_id: id.map(|id| id.as_str().to_owned()),
        user: sender(properties),
        error: string_header(properties, "x-gavel-error"),
        bytes,
    }
}

/// Returns the properties for a message that `user` replays.
fn again(properties: &BasicProperties, user: &str) -> BasicProperties {
    let mut headers = FieldTable::default();
    if let Some(kept) = properties.headers() {
        for (name, value) in kept.inner() {
            if !OURS.contains(&name.as_str()) {
                headers.insert(name.clone(), value.clone());
            }
        }
    }
    let again = properties.clone().with_headers(headers);
    match sender(properties) {
        Some(sender) => with_header(again, FOR, string_value(&sender)).with_user_id(user.into()),
        None => again,
    }
}

/// Returns the verified sender. A message that the broker dead-lettered keeps its `user_id`, and a
/// gateway's copy has the sender in a header.
fn sender(properties: &BasicProperties) -> Option<String> {
    let user = properties.user_id().as_ref();
    let user = user.map(|user| user.as_str().to_owned());
    let headers = properties.headers().as_ref();
    let is_copy = !headers.is_some_and(|headers| headers.inner().contains_key("x-death"));
    user.or_else(|| string_header(properties, FOR).filter(|_| is_copy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resubmitted_message_keeps_its_headers_and_original_sender() {
        let original = BasicProperties::default().with_message_id("m1".into());
        let original = with_header(original, "mine", string_value("kept"));
        let original = with_header(original, "x-gavel-error", string_value("{}"));
        let original = with_header(original, "x-gavel-user-id", string_value("shop"));
        let described = describe(&original, 7);
        assert_eq!(described.user.as_deref(), Some("shop"));
        assert_eq!(
            (described.error.as_deref(), described.bytes),
            (Some("{}"), 7)
        );
        let again = again(&original, "operator");
        assert_eq!(string_header(&again, "mine").as_deref(), Some("kept"));
        assert_eq!(string_header(&again, FOR).as_deref(), Some("shop"));
        let sender = again.user_id().as_ref();
        assert_eq!(sender.map(|user| user.as_str()), Some("operator"));
        assert_eq!(string_header(&again, "x-gavel-error"), None);
        assert_eq!(
            again.message_id().as_ref().map(|id| id.as_str()),
            Some("m1")
        );
    }
}
