//! Follows one topic of a server's WebSocket feed and resumes after a lost connection.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use backon::{BackoffBuilder, ExponentialBuilder};
use futures_util::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};

use super::api::Api;

/// How long the client tries to reconnect before it gives up.
pub(super) const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// The idle timeout of a connection. The server pings more often than this.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A topic to subscribe to.
#[derive(Clone, Debug)]
pub(crate) enum Topic {
    /// A submission's events, up to its verdict.
    Submission(String),
    /// A submission's events and its queue position.
    Waiting(String),
    /// A contest's scoreboard.
    Contest(String),
}

/// One message of the feed.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct FeedEvent {
    /// The event type, such as `run_judged`.
    pub(crate) r#type: String,
    /// The sequence number in the event log, or 0 if the message has none.
    #[serde(default)]
    pub(crate) seq: u64,
    /// When it happened, ISO 8601 in UTC.
    #[serde(default)]
    pub(crate) at: String,
    /// The event's data.
    #[serde(default)]
    pub(crate) payload: Value,
}

/// Whether to keep following the topic.
pub(crate) enum Next {
    More,
    Done,
}

impl Topic {
    fn subscribe(&self, since: u64) -> String {
        let payload = match self {
            Self::Submission(id) => json!({"submissionId": id, "since": since}),
            Self::Waiting(id) => json!({"submissionId": id, "since": since, "queue": true}),
            Self::Contest(id) => json!({"contestId": id, "since": since}),
        };
        json!({"type": "subscribe", "payload": payload}).to_string()
    }
}

/// Calls `each` for every event of `topic` after sequence number `since`, in order and without gaps
/// or duplicates, until it returns `Next::Done`.
///
/// # Errors
/// When the server stays unreachable or rejects the topic, or `each` fails.
pub(crate) async fn follow(
    api: &Api,
    topic: &Topic,
    mut since: u64,
    each: &mut dyn FnMut(FeedEvent) -> anyhow::Result<Next>,
) -> anyhow::Result<()> {
    let mut lost = Instant::now();
    let backoff = ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(100))
        .with_max_delay(Duration::from_secs(2))
        .without_max_times();
    let mut delays = backoff.build();
    loop {
        let before = since;
        let mut received = false;
        match once(api, topic, &mut since, &mut received, each).await {
            Ok(()) => return Ok(()),
            Err(Broken::Final(error)) => return Err(error),
            Err(Broken::Connection(error)) => {
                if received {
                    lost = Instant::now();
                }
                if since > before {
                    delays = backoff.build();
                }
                if lost.elapsed() > RECONNECT_TIMEOUT {
                    return Err(
                        error.context(format!("lost the connection to {}", api.socket_url()))
                    );
                }
                tokio::time::sleep(delays.next().unwrap_or_default()).await;
            }
        }
    }
}

pub(super) enum Broken {
    Final(anyhow::Error),
    Connection(anyhow::Error),
}

async fn once(
    api: &Api,
    topic: &Topic,
    since: &mut u64,
    received: &mut bool,
    each: &mut dyn FnMut(FeedEvent) -> anyhow::Result<Next>,
) -> Result<(), Broken> {
    let broken = |error: anyhow::Error| Broken::Connection(error);
    let mut socket = connect(api).await?;
    socket
        .send(Message::text(topic.subscribe(*since)))
        .await
        .context("failed to subscribe")
        .map_err(broken)?;
    loop {
        let message = match tokio::time::timeout(IDLE_TIMEOUT, socket.next()).await {
            Ok(Some(Ok(message))) => message,
            Ok(Some(Err(error))) => return Err(broken(error.into())),
            Ok(None) => return Err(broken(anyhow::anyhow!("the server closed the connection"))),
            Err(_) => return Err(broken(anyhow::anyhow!("the connection timed out"))),
        };
        *received |= !message.is_close();
        let Message::Text(text) = message else {
            continue;
        };
        let event: FeedEvent = serde_json::from_str(&text)
            .context("the server sent an invalid event")
            .map_err(Broken::Final)?;
        match event.r#type.as_str() {
            "error" => return Err(Broken::Final(refused(&event.payload))),
            // The server dropped events because this client was too slow. Resubscribe from the last
            // event on a new connection, which has no later events buffered.
            "resync" => {
                return Err(broken(anyhow::anyhow!(
                    "the client fell behind the event feed"
                )));
            }
            _ => {
                // After a repair, another gateway may use different sequence numbers, so verdicts
                // and scoreboard snapshots are always delivered. In a cluster, progress messages
                // carry the number of the last stored event.
                let is_board = event.payload["kind"] == "snapshot";
                if event.seq != 0 && event.seq < *since && !is_board && event.r#type != "verdict" {
                    continue;
                }
                *since = if is_board {
                    event.seq
                } else {
                    event.seq.max(*since)
                };
                if let Next::Done = each(event).map_err(Broken::Final)? {
                    socket.close(None).await.ok();
                    return Ok(());
                }
            }
        }
    }
}

/// Opens the WebSocket. A rejected API key, certificate or upgrade is final and is not retried.
pub(super) async fn connect(
    api: &Api,
) -> Result<WebSocketStream<MaybeTlsStream<TcpStream>>, Broken> {
    let url = api.socket_url();
    let failed = |error| anyhow::Error::new(error).context(format!("failed to connect to {url}"));
    let request = url.as_str().into_client_request();
    let mut request = request.map_err(|error| Broken::Final(failed(error)))?;
    if let Some(key) = &api.key {
        request.headers_mut().insert("authorization", key.clone());
    }
    let error = match tokio_tungstenite::connect_async_with_config(request, None, true).await {
        Ok((socket, _)) => return Ok(socket),
        Err(error) => error,
    };
    Err(match &error {
        Error::Http(response) if matches!(response.status().as_u16(), 401 | 403) => {
            let problem = serde_json::from_slice(response.body().as_deref().unwrap_or_default());
            Broken::Final(problem.map_or_else(|_| failed(error), |problem| refused(&problem)))
        }
        Error::Http(response) if matches!(response.status().as_u16(), 200..=400 | 426) => {
            Broken::Final(anyhow::anyhow!(
                "{url} did not open a WebSocket (status {}); check the URL, and that a reverse \
                 proxy passes on the headers Upgrade and Connection",
                response.status().as_u16()
            ))
        }
        Error::Io(cause) if cause.kind() == std::io::ErrorKind::InvalidData => {
            Broken::Final(failed(error))
        }
        _ => Broken::Connection(failed(error)),
    })
}

pub(super) fn refused(payload: &Value) -> anyhow::Error {
    let text = |key: &str| payload[key].as_str().unwrap_or_default().to_owned();
    anyhow::anyhow!("{} ({})", text("message"), text("code"))
}

/// Runs [`follow`] on a thread that has no async runtime.
///
/// # Errors
/// As [`follow`].
pub(crate) fn follow_blocking(
    api: &Api,
    topic: &Topic,
    since: u64,
    each: &mut dyn FnMut(FeedEvent) -> anyhow::Result<Next>,
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("failed to start a runtime")?;
    let outcome = runtime.block_on(follow(api, topic, since, each));
    if let Err(error) = &outcome
        && error.to_string().is_empty()
    {
        bail!("the server refused the topic");
    }
    outcome
}
