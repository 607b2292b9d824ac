//! The live exchange, which carries short-lived messages: process announcements, cancellations and
//! progress.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::UsageReport;
use futures_util::StreamExt;
use judging::events::Event;
use judging::ids::{JudgementId, Timestamp};
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection};
use tokio::sync::Notify;

use super::members::{Announcement, Members, key};
use super::usage::{USED, USED_KEY};
use crate::broker::{Broker, start_consumer};
use crate::messages::{PROGRESS_TYPE, StreamMessage, TIMESTAMP_HEADER, integer_header};
use crate::protocol::ForeignMember;
use crate::publisher::{Message, Publisher};
use crate::rules::presence::Role;
use crate::topology::Topology;

/// The message type of an announcement.
const ANNOUNCED: &str = "member.announced.v1";
/// The message type that notifies judgehosts of a cancelled judgement.
const CANCELLED: &str = "judgement.cancelled.v1";
/// Interval between announcements.
const EVERY: Duration = Duration::from_secs(2);
/// Delay before reconnecting.
const PAUSE: Duration = Duration::from_millis(300);

/// The dependencies of [`announce_and_listen`].
#[derive(Clone)]
pub struct MemberAnnouncerDependencies {
    /// The broker.
    pub broker: Broker,
    /// The names of the exchanges and queues.
    pub topology: Topology,
    /// Publishes the announcements.
    pub publisher: Publisher,
    /// The live processes of the cluster.
    pub members: Arc<Members>,
    /// Builds this process's announcements. A process can be both a gateway and a judgehost.
    pub announce: Arc<dyn Fn() -> Vec<Announcement> + Send + Sync>,
    /// Notify this to announce a change immediately.
    pub now: Arc<Notify>,
    /// Whether to receive messages from judgehosts too, as a gateway does.
    pub receives_all: bool,
    /// Called for each update about a judgement.
    pub news: Arc<dyn Fn(JudgementUpdate) + Send + Sync>,
    /// Called for each report of used rate limits.
    pub usage: Arc<dyn Fn(UsageReport) + Send + Sync>,
}

/// An update about a judgement.
pub enum JudgementUpdate {
    /// A progress event and its time.
    Progress(Event, Timestamp),
    /// A judgehost announced that it holds the judgement.
    Held(JudgementId),
    /// A gateway cancelled the judgement.
    Cancelled(JudgementId),
}

/// Builds the message that notifies judgehosts of a cancelled judgement. It uses the routing key of
/// the gateway's announcements, the only key that judgehosts may read.
#[must_use]
pub fn cancellation_message(topology: &Topology, gateway: &str, judgement: JudgementId) -> Message {
    Message {
        exchange: topology.live_progress_exchange(),
        key: format!("host.gateway.{gateway}"),
        body: serde_json::to_vec(&judgement).unwrap_or_default(),
        properties: BasicProperties::default().with_type(CANCELLED.into()),
    }
}

/// Announces this process and listens to the others. Runs forever.
pub async fn announce_and_listen(parts: MemberAnnouncerDependencies) {
    // Every process announces itself when a new one appears, so that the new one learns of the
    // others immediately.
    let now = &parts.now;
    let announcing = async {
        loop {
            for mut announcement in (parts.announce)() {
                if announcement.role == Role::Gateway {
                    announcement.resting = parts.members.resting.lock().clone();
                }
                announcement.status.sent_at = Some(parts.members.wall_now());
                parts
                    .publisher
                    .publish_transient(announcement_message(&parts.topology, &announcement));
            }
            let _ = tokio::time::timeout(EVERY, now.notified()).await;
            // Limits the rate when many processes appear together.
            tokio::time::sleep(PAUSE / 3).await;
        }
    };
    let listening = async {
        loop {
            let connection = parts.broker.shared_connection().await;
            if let Err(error) = listen(&parts, &connection, now).await {
                tracing::debug!(%error, "lost the connection to the live exchange");
            }
            parts.members.stop_listening();
            tokio::time::sleep(PAUSE).await;
        }
    };
    tokio::join!(announcing, listening);
}

/// Validates an announcement against its routing key. Rejects it if it uses another member's name.
/// Removes the URL unless it comes from a gateway, because other processes would send the cluster
/// secret to that URL.
fn believed(announcement: Announcement, under: &str) -> Option<Announcement> {
    let url = announcement
        .url
        .clone()
        .filter(|_| announcement.role == Role::Gateway);
    (key(&announcement) == under).then_some(Announcement {
        url,
        ..announcement
    })
}

fn is_dead_letter(properties: &BasicProperties) -> bool {
    let headers = properties.headers().as_ref();
    headers.is_some_and(|headers| headers.inner().contains_key("x-death"))
}

/// Builds the message by which a process announces itself.
#[must_use]
pub fn announcement_message(topology: &Topology, announcement: &Announcement) -> Message {
    Message {
        exchange: topology.live_progress_exchange(),
        key: key(announcement),
        body: serde_json::to_vec(announcement).unwrap_or_default(),
        properties: BasicProperties::default()
            .with_type(ANNOUNCED.into())
            .with_content_type("application/json".into()),
    }
}

async fn listen(
    parts: &MemberAnnouncerDependencies,
    connection: &Connection,
    now: &Notify,
) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    let (role, what) = if parts.receives_all {
        (Role::Gateway, &["run.#", "host.#"][..])
    } else {
        (Role::Judgehost, &["host.gateway.#"][..])
    };
    let queue = parts
        .topology
        .declare_live_progress_queue(&channel, "member", what)
        .await;
    let queue = queue.map_err(std::io::Error::other)?;
    let options = BasicConsumeOptions {
        no_ack: true,
        ..BasicConsumeOptions::default()
    };
    let mut live = start_consumer(&channel, &queue, options, FieldTable::default()).await?;
    parts.members.start_listening(role);
    now.notify_one();
    let exchange = parts.topology.live_progress_exchange();
    while let Some(delivery) = live.next().await {
        let delivery = delivery?;
        if delivery.exchange.as_str() != exchange || is_dead_letter(&delivery.properties) {
            // The broker has not checked whether the sender may use this routing key.
            continue;
        }
        let kind = delivery.properties.kind().as_ref();
        match kind.map(|kind| kind.as_str()) {
            Some(ANNOUNCED) if let Some(member) = ForeignMember::of(&delivery.data) => {
                parts.members.record_foreign_member(member);
            }
            Some(ANNOUNCED) => match serde_json::from_slice(&delivery.data) {
                Ok(announcement) => {
                    let under = delivery.routing_key.as_str();
                    let Some(announcement) = believed(announcement, under) else {
                        tracing::error!(
                            under,
                            "ignoring an announcement whose name does not match its routing key"
                        );
                        continue;
                    };
                    if announcement.role == Role::Judgehost {
                        announcement
                            .at()
                            .for_each(|id| (parts.news)(JudgementUpdate::Held(*id)));
                    }
                    if parts.members.record_announcement(announcement) {
                        now.notify_one();
                    }
                }
                Err(error) => tracing::debug!(%error, "an announcement cannot be read"),
            },
            Some(PROGRESS_TYPE) => {
                let at = integer_header(&delivery.properties, TIMESTAMP_HEADER).unwrap_or(0);
                if let Ok(StreamMessage::Progress(event)) =
                    StreamMessage::read(PROGRESS_TYPE, &delivery.data)
                {
                    (parts.news)(JudgementUpdate::Progress(*event, Timestamp(at)));
                }
            }
            Some(CANCELLED) if delivery.routing_key.as_str().starts_with("host.gateway.") => {
                if let Ok(judgement) = serde_json::from_slice(&delivery.data) {
                    (parts.news)(JudgementUpdate::Cancelled(judgement));
                }
            }
            Some(USED) if delivery.routing_key.as_str() == USED_KEY => {
                if let Ok(report) = serde_json::from_slice(&delivery.data) {
                    (parts.usage)(report);
                }
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
#[path = "live_tests.rs"]
mod tests;
