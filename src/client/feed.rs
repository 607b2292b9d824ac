//! Follows one topic of a server's feed over a WebSocket, and picks up where it was after a lost connection.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use futures_util::{SinkExt, StreamExt};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};

use super::api::Api;

/// How long a server may be away before the client gives up.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
/// The server pings more often than this.
pub(super) const SILENCE: Duration = Duration::from_secs(60);

/// What is followed.
#[derive(Clone, Debug)]
pub(crate) enum Topic {
    /// One submission, to its verdict.
    Submission(String),
    /// The same, and where it waits.
    Waiting(String),
    /// A contest's scoreboard.
    Contest(String),
}

/// One message of the feed.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct FeedEvent {
    /// `run_judged`, ...
    pub(crate) r#type: String,
    /// Its place in the log; 0 for messages that have none.
    #[serde(default)]
    pub(crate) seq: u64,
    /// When it happened, ISO 8601 in UTC.
    #[serde(default)]
    pub(crate) at: String,
    /// What it says.
    #[serde(default)]
    pub(crate) payload: Value,
}

/// Whether to go on.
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

/// Hands every event of `topic` after number `since` to `each`, in order, none missing, none twice, until `each` has enough.
///
/// # Errors
/// When the server stays away, refuses the topic, or `each` fails.
pub(crate) async fn follow(
    api: &Api,
    topic: &Topic,
    mut since: u64,
    each: &mut dyn FnMut(FeedEvent) -> anyhow::Result<Next>,
) -> anyhow::Result<()> {
    let mut lost = Instant::now();
    let mut delay = Duration::from_millis(100);
    loop {
        let (before, mut heard) = (since, false);
        match once(api, topic, &mut since, &mut heard, each).await {
            Ok(()) => return Ok(()),
            Err(Broken::Final(error)) => return Err(error),
            Err(Broken::Connection(error)) => {
                if heard {
                    lost = Instant::now();
                }
                if since > before {
                    delay = Duration::from_millis(100);
                }
                if lost.elapsed() > PATIENCE {
                    return Err(error.context(format!("lost the server at {}", api.socket_url())));
                }
                tokio::time::sleep(delay).await;
                delay = (delay * 2).min(Duration::from_secs(2));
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
    heard: &mut bool,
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
        let message = match tokio::time::timeout(SILENCE, socket.next()).await {
            Ok(Some(Ok(message))) => message,
            Ok(Some(Err(error))) => return Err(broken(error.into())),
            Ok(None) => return Err(broken(anyhow::anyhow!("the server closed the connection"))),
            Err(_) => return Err(broken(anyhow::anyhow!("the server is silent"))),
        };
        *heard |= !message.is_close();
        let Message::Text(text) = message else {
            continue;
        };
        let event: FeedEvent = serde_json::from_str(&text)
            .context("the server sent something that is no event")
            .map_err(Broken::Final)?;
        match event.r#type.as_str() {
            "error" => return Err(Broken::Final(refused(&event.payload))),
            // We were too slow and some events were dropped: ask again from the last one we have, on a connection where nothing later waits.
            "resync" => return Err(broken(anyhow::anyhow!("too slow to follow"))),
            _ => {
                // Another gateway may count differently after a repair: a verdict and a whole scoreboard are news whatever their number.
                // Progress in a cluster comes with the number of the last fact.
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

/// A key or a certificate that is refused will not be better in a moment.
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
        Error::Http(answer) if matches!(answer.status().as_u16(), 401 | 403) => {
            let said = serde_json::from_slice(answer.body().as_deref().unwrap_or_default());
            Broken::Final(said.map_or_else(|_| failed(error), |said| refused(&said)))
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

/// Follows from a thread that has no runtime of its own.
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
