//! Connections to RabbitMQ: node selection, timeouts, retries and errors.
//!
//! A [`Broker`] is one process's view of a RabbitMQ cluster. Callers request one connection per
//! [`ConnectionPurpose`] and request a new one when it is lost. lapin's own recovery is disabled,
//! because a recovered channel hides which messages have an unknown outcome.
//!
//! - **Invariant:** user names, passwords and full URLs never appear in logs, `Debug` or `Display`.
//! - **Invariant:** only the broker's own watcher listens to a connection's events. lapin delivers
//!   each event to just one listener, so a second listener would steal `connection.blocked` from
//!   the watcher. Use [`Broker::state`] instead.

mod chunks;
mod config;
mod connecting;
mod consuming;
mod error;
mod lookout;
mod nodes;
mod probe;
mod properties;
mod sides;
mod state;
mod stored;

pub(crate) use chunks::{Chunks, ChunksError};
pub use config::{BrokerConfig, NodeUrl, Secret};
pub use connecting::ConnectionPurpose;
pub(crate) use consuming::start_consumer;
pub use error::BrokerError;
pub use state::BrokerState;
pub(crate) use stored::{Stored, value_body};

use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use backon::{BackoffBuilder, ExponentialBuilder};
use lapin::Connection;
use tokio::sync::watch;

use nodes::{Line, Node};

/// A RabbitMQ cluster. Cheap to clone; clones share their state.
#[derive(Clone, Debug)]
pub struct Broker {
    config: Arc<BrokerConfig>,
    health: Arc<state::Health>,
    /// The connection shared by all consumers in this process.
    consuming: Arc<tokio::sync::Mutex<Option<Arc<Connection>>>>,
    nodes: Arc<nodes::Nodes>,
}

impl Broker {
    /// Stores the configuration without connecting.
    pub fn new(config: BrokerConfig) -> Self {
        Self {
            nodes: Arc::new(nodes::Nodes::new(config.urls.len())),
            config: Arc::new(config),
            health: Arc::default(),
            consuming: Arc::default(),
        }
    }

    /// Tries each node once, in the configured order.
    ///
    /// # Errors
    /// Returns the most informative of the nodes' errors. For example, wrong credentials at one
    /// node take precedence over a refused connection at another.
    pub async fn connect_once(
        &self,
        purpose: ConnectionPurpose,
    ) -> Result<Connection, BrokerError> {
        let connected = self.connect_from(purpose, 0).await?;
        Ok(connected.connection)
    }

    async fn connect_from(
        &self,
        purpose: ConnectionPurpose,
        first: Node,
    ) -> Result<Connected, BrokerError> {
        let mut worst: Option<BrokerError> = None;
        let nodes = self.config.urls.len();
        for turn in 0..nodes {
            let node = (first + turn) % nodes;
            let line = self.nodes.line(node);
            match connecting::open(&self.config, &self.config.urls[node], purpose).await {
                Ok((connection, socket)) => {
                    return Ok(Connected {
                        connection,
                        socket,
                        line,
                    });
                }
                Err(error) if worst.as_ref().is_none_or(|w| error.weight() > w.weight()) => {
                    worst = Some(error)
                }
                Err(_) => {}
            }
        }
        Err(worst.unwrap_or(BrokerError::NoNodes))
    }

    /// Connects, retrying forever. Tries the nodes in turn, with a backoff of 0.2 s to 5 s (with
    /// jitter) between rounds.
    ///
    /// Logs the first failure and then one every 30 s. Both the attempts and the resulting
    /// connection update [`Broker::state`].
    pub async fn connect(&self, purpose: ConnectionPurpose) -> Connection {
        self.connect_watched(purpose).await.0
    }

    /// Returns the connection shared by all consumers, each of which opens its own channels. If it
    /// is lost, reconnects like [`Broker::connect`]. Callers must not close it.
    pub async fn shared_connection(&self) -> Arc<Connection> {
        let mut consuming = self.consuming.lock().await;
        if let Some(connection) = &*consuming
            && connection.status().connected()
        {
            return Arc::clone(connection);
        }
        let connection = Arc::new(self.connect(ConnectionPurpose::Consume).await);
        *consuming = Some(Arc::clone(&connection));
        connection
    }

    /// Like [`Broker::connect`], but also returns the state of this connection.
    pub(crate) async fn connect_watched(
        &self,
        purpose: ConnectionPurpose,
    ) -> (Connection, watch::Receiver<BrokerState>) {
        let mut first = self.nodes.first();
        let mut waits = backoff();
        let mut logged: Option<Instant> = None;
        loop {
            match self.connect_from(purpose, first).await {
                Ok(connected) => {
                    if logged.is_some() {
                        tracing::info!(purpose = purpose.name(), "connected to the broker again");
                    }
                    self.nodes.arrived(purpose, &connected.line);
                    let line = connected.line.ends(connected.socket);
                    let state = self.health.watch(purpose, &connected.connection, line);
                    return (connected.connection, state);
                }
                Err(error) => {
                    self.health.down(purpose, error.to_string());
                    if logged.is_none_or(|at| at.elapsed() >= LOG_EVERY) {
                        tracing::warn!(purpose = purpose.name(), %error, "failed to connect to the broker; retrying");
                        logged = Some(Instant::now());
                    }
                }
            }
            first = self.nodes.after(first, 1);
            tokio::time::sleep(waits.next().unwrap_or(LONGEST_WAIT)).await;
        }
    }

    /// Returns the version and address of the first node that reports a version, or `unknown` if
    /// none does.
    pub(crate) async fn version(&self) -> (String, String) {
        properties::version_of_any(self).await
    }

    /// Returns the broker's state: the worst state among the connections that submissions need.
    pub fn state(&self) -> watch::Receiver<BrokerState> {
        self.health.subscribe()
    }

    /// Returns the user name with which this process logs in to the broker.
    #[must_use]
    pub fn user(&self) -> &str {
        let first = self.config.urls.first();
        first.map_or("", |url| url.uri().authority.userinfo.username.as_str())
    }

    /// Makes new connections try another node first, because the node of this connection responds
    /// but does not work.
    pub(crate) fn avoid_node_of(&self, purpose: ConnectionPurpose) {
        self.nodes.avoid_that_of(purpose);
    }

    /// Moves all connections of this process to `another`, because `node` responds but does not
    /// work.
    fn leave(&self, node: Node, another: Node) {
        let name = self.config.urls.get(node).map(NodeUrl::host_and_port);
        tracing::warn!(
            node = name,
            "a broker node is partitioned from its cluster; switching to another node"
        );
        self.nodes.leave(node, another);
    }

    /// Marks the connection for `purpose` as unusable although it is still open.
    pub(crate) fn note_down(&self, purpose: ConnectionPurpose, reason: String) {
        self.health.down(purpose, reason);
    }
}

/// How long the broker may take for one answer. It usually takes a millisecond, but seconds on a
/// cluster that has just lost a node.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Waits for the broker's answer to one request. No deadline covers several requests, because their
/// sum would keep a slow broker from ever being used.
pub(crate) async fn answer_to<T>(
    action: impl std::fmt::Display,
    request: impl Future<Output = T>,
) -> Result<T, BrokerError> {
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, request).await;
    answer.map_err(|_| BrokerError::Unanswered {
        action: action.to_string(),
    })
}

/// A newly opened connection.
struct Connected {
    connection: Connection,
    socket: Option<OwnedFd>,
    line: Line,
}

/// Interval between log messages about repeated failures.
const LOG_EVERY: Duration = Duration::from_secs(30);
/// Maximum backoff, and so the longest delay before a recovered broker is noticed.
const LONGEST_WAIT: Duration = Duration::from_secs(5);

/// Returns endless retry delays that double from 0.2 s to 5 s, with jitter.
pub(crate) fn backoff() -> impl Iterator<Item = Duration> {
    ExponentialBuilder::default()
        .with_min_delay(Duration::from_millis(200))
        .with_max_delay(LONGEST_WAIT)
        .with_jitter()
        .without_max_times()
        .build()
}
