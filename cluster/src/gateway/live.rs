//! The live exchange: announcements of all processes, cancellations and progress, which nobody needs a moment later.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use judging::events::Event;
use judging::ids::{JudgementId, Timestamp};
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection};
use tokio::sync::Notify;

use super::members::{Announcement, Members, key};
use crate::broker::Broker;
use crate::messages::{AT, PROGRESS, StreamMessage, number};
use crate::publisher::{Message, Publisher};
use crate::rules::presence::Role;
use crate::topology::Topology;

/// The type of an announcement.
const ANNOUNCED: &str = "member.announced.v1";
/// The type of the word to judgehosts that a judgement was cancelled.
const CANCELLED: &str = "judgement.cancelled.v1";
/// How often a process announces itself.
const EVERY: Duration = Duration::from_secs(2);
/// Between two connections.
const PAUSE: Duration = Duration::from_millis(300);

/// What announcing and listening need.
#[derive(Clone)]
pub struct LiveParts {
    /// The broker.
    pub broker: Broker,
    /// The names on it.
    pub topology: Topology,
    /// Where announcements go out.
    pub publisher: Publisher,
    /// The processes of the cluster that are there.
    pub members: Arc<Members>,
    /// Makes this process's announcements; it may be two members.
    pub announce: Arc<dyn Fn() -> Vec<Announcement> + Send + Sync>,
    /// Notified when the others should hear of a change at once.
    pub now: Arc<Notify>,
    /// Whether it hears judgehosts too, as a gateway does.
    pub hears_all: bool,
    /// Called with what is heard of judgements.
    pub news: Arc<dyn Fn(News) + Send + Sync>,
}

/// What is heard of a judgement.
pub enum News {
    /// It made a step, and when.
    Progress(Event, Timestamp),
    /// A judgehost announces that it has it.
    Held(JudgementId),
    /// A gateway says that it was cancelled.
    Cancelled(JudgementId),
}

/// Tells judgehosts that a judgement was cancelled. It goes under the key of the gateway's announcements, the only one that they may read.
#[must_use]
pub fn cancellation(topology: &Topology, gateway: &str, judgement: JudgementId) -> Message {
    Message {
        exchange: topology.live_exchange(),
        key: format!("host.gateway.{gateway}"),
        body: serde_json::to_vec(&judgement).unwrap_or_default(),
        properties: BasicProperties::default().with_type(CANCELLED.into()),
    }
}

/// Announces this process and listens to the others, for ever.
pub async fn announce_and_listen(parts: LiveParts) {
    // A process that is new should know the others at once, so everybody announces itself when one comes.
    let now = &parts.now;
    let announcing = async {
        loop {
            for mut announcement in (parts.announce)() {
                if announcement.role == Role::Gateway {
                    announcement.resting = parts.members.resting.lock().clone();
                }
                parts
                    .publisher
                    .transient(message(&parts.topology, &announcement));
            }
            let _ = tokio::time::timeout(EVERY, now.notified()).await;
            // However many come at once.
            tokio::time::sleep(PAUSE / 3).await;
        }
    };
    let listening = async {
        loop {
            let connection = parts.broker.shared().await;
            if let Err(error) = listen(&parts, &connection, now).await {
                tracing::debug!(%error, "lost the live exchange");
            }
            parts.members.listens(false);
            tokio::time::sleep(PAUSE).await;
        }
    };
    tokio::join!(announcing, listening);
}

/// What counts of an announcement that came under this key: nothing when it is in another member's name, and no address when it is not a
/// gateway's, because others would send the secret of the cluster there.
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

fn message(topology: &Topology, announcement: &Announcement) -> Message {
    Message {
        exchange: topology.live_exchange(),
        key: key(announcement),
        body: serde_json::to_vec(announcement).unwrap_or_default(),
        properties: BasicProperties::default()
            .with_type(ANNOUNCED.into())
            .with_content_type("application/json".into()),
    }
}

async fn listen(
    parts: &LiveParts,
    connection: &Connection,
    now: &Notify,
) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    let what = if parts.hears_all {
        &["run.#", "host.#"][..]
    } else {
        &["host.gateway.#"][..]
    };
    let queue = parts.topology.declare_live(&channel, "member", what).await;
    let queue = queue.map_err(std::io::Error::other)?;
    let options = BasicConsumeOptions {
        no_ack: true,
        ..BasicConsumeOptions::default()
    };
    let mut live = channel
        .basic_consume(queue.into(), "".into(), options, FieldTable::default())
        .await?;
    parts.members.listens(true);
    now.notify_one();
    while let Some(delivery) = live.next().await {
        let delivery = delivery?;
        let kind = delivery.properties.kind().as_ref();
        match kind.map(|kind| kind.as_str()) {
            Some(ANNOUNCED) => match serde_json::from_slice(&delivery.data) {
                Ok(announcement) => {
                    let under = delivery.routing_key.as_str();
                    let Some(announcement) = believed(announcement, under) else {
                        tracing::error!(under, "somebody announces himself as somebody else");
                        continue;
                    };
                    if announcement.role == Role::Judgehost {
                        announcement
                            .at()
                            .for_each(|id| (parts.news)(News::Held(*id)));
                    }
                    if parts.members.heard(announcement) {
                        now.notify_one();
                    }
                }
                Err(error) => tracing::debug!(%error, "an announcement cannot be read"),
            },
            Some(PROGRESS) => {
                let at = number(&delivery.properties, AT).unwrap_or(0);
                if let Ok(StreamMessage::Progress(event)) =
                    StreamMessage::read(PROGRESS, &delivery.data)
                {
                    (parts.news)(News::Progress(*event, Timestamp(at)));
                }
            }
            Some(CANCELLED) if delivery.routing_key.as_str().starts_with("host.gateway.") => {
                if let Ok(judgement) = serde_json::from_slice(&delivery.data) {
                    (parts.news)(News::Cancelled(judgement));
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
