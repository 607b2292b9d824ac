//! The names, arguments and declaration of exchanges, queues and bindings.
//!
//! Every process declares everything at startup, which leaves existing objects with the same
//! arguments unchanged. Arguments cannot be changed later, so the names include a version. Changing
//! arguments requires a new prefix and draining the old queues. Only the leader queue is replaced,
//! when the [protocol number](crate::protocol) rises. An existing stream keeps its size and age.
//!
//! - **Invariant:** the stream is bound to each exact `job.<pool>.<priority>` and never to `job.#`.
//!   A message for an unknown pool must match no queue, so that it is returned to its publisher.
//! - **Invariant:** there is no alternate exchange, because it would swallow messages that should
//!   be returned.
//! - **Invariant:** every quorum queue sets its delivery limit. The default differs between
//!   RabbitMQ versions, and 3.10 treats `-1` as "dead-letter immediately". Use
//!   [`UNLIMITED_DELIVERIES`] for no limit.

mod arguments;
mod checking;
mod declaring;
mod job_queue;
mod stream_retention;
mod wake_queue;

pub(crate) use arguments::INTAKE_LIMIT;
pub use checking::BrokerInfo;
pub(crate) use declaring::{declare_queue, depth, is_not_found, is_refused};
pub(crate) use job_queue::JobQueue;
pub(crate) use stream_retention::StreamRetention;
pub(crate) use wake_queue::WakeQueue;

use lapin::{Channel, Connection};

use crate::broker::{Broker, BrokerError};

/// The pool kinds as they appear in routing keys and queue names.
pub const POOL_KINDS: [&str; 3] = ["container", "microvm", "trusted"];
/// The part after the pool in those names: the priorities of submissions and of runs.
pub const PRIORITY_QUEUE_SUFFIXES: [&str; 6] =
    ["high", "normal", "low", "run.high", "run.normal", "run.low"];
/// The prefix of everything this version declares.
pub const DEFAULT_NAME_PREFIX: &str = "gavel.v1";
/// The routing key of verdicts. It is the only event key that judgehosts may publish with.
pub const VERDICT_ROUTING_KEY: &str = "ev.judged";
/// The routing key of jobs that a judgehost could not start. It is bound to the dead-letter queue.
pub const UNSTARTED_JOB_ROUTING_KEY: &str = "passed";
/// A delivery limit that is never reached; see the module's invariants.
pub const UNLIMITED_DELIVERIES: i64 = 1_000_000;
/// The default size of the stream.
pub const DEFAULT_STREAM_BYTES: u64 = 20_000_000_000;

/// The names of one topology on a broker. Tests use separate prefixes to share a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    prefix: String,
    stream_bytes: u64,
}

impl Default for Topology {
    fn default() -> Self {
        Self::new(DEFAULT_NAME_PREFIX)
    }
}

impl Topology {
    /// A topology whose every exchange and queue begins with `prefix`.
    pub fn new(prefix: impl Into<String>) -> Self {
        Self {
            prefix: prefix.into(),
            stream_bytes: DEFAULT_STREAM_BYTES,
        }
    }

    /// Sets the size with which the stream is created. An existing stream keeps its size.
    #[must_use]
    pub fn with_stream_bytes(self, stream_bytes: u64) -> Self {
        Self {
            stream_bytes,
            ..self
        }
    }

    /// Returns the size that the stream is created with.
    pub(crate) fn stream_bytes(&self) -> u64 {
        self.stream_bytes
    }

    /// Returns the prefix of every name.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    fn named(&self, rest: &str) -> String {
        format!("{}.{rest}", self.prefix)
    }

    /// The topic exchange of jobs and events.
    pub fn exchange(&self) -> String {
        self.prefix.clone()
    }

    /// The topic exchange where external producers submit.
    pub fn intake_exchange(&self) -> String {
        self.named("intake")
    }

    /// The direct exchange of dead letters; keys `quarantine.<pool>`, `dead`, `invalid`.
    pub fn dead_letter_exchange(&self) -> String {
        self.named("dlx")
    }

    /// The fanout exchange that is bound only to the stream. Lost events are republished through
    /// it.
    pub fn stream_repair_exchange(&self) -> String {
        self.named("repair")
    }

    /// The topic exchange of transient progress; keys `run.…` and `host.…`.
    pub fn live_progress_exchange(&self) -> String {
        self.named("live")
    }

    /// The topic exchange that wakes idle judgehosts; keys as [`Topology::job_routing_key`].
    pub fn wake_exchange(&self) -> String {
        self.named("wake")
    }

    /// The queue of jobs of one pool and priority.
    pub fn job_queue(&self, pool: &str, priority: &str) -> String {
        self.named(&format!("job.{pool}.{priority}"))
    }

    /// The queue of jobs that crashed too many judgehosts or were requeued too often.
    pub fn quarantine_queue(&self, pool: &str) -> String {
        self.named(&format!("quarantine.{pool}"))
    }

    /// The dead-letter queue, which gateways consume. It receives jobs that also failed in
    /// quarantine, and jobs that a judgehost could not start.
    pub fn dead_letter_queue(&self) -> String {
        self.named("dead")
    }

    /// The event stream.
    pub fn event_stream(&self) -> String {
        self.named("events")
    }

    /// The queue that keeps a copy of each event until a gateway has it on disk. It survives a
    /// power cut.
    pub fn journal_queue(&self) -> String {
        self.named("journal")
    }

    /// The queue of submissions from external producers.
    pub fn intake_queue(&self) -> String {
        self.named("intake")
    }

    /// The queue of producers' messages that can never become a submission.
    pub fn invalid_message_queue(&self) -> String {
        self.named("invalid")
    }

    /// The queue of the verdict feed that a broker user reads. It is declared with the feed.
    pub fn verdict_feed_queue(&self, broker_user: &str) -> String {
        self.named(&format!("feed.{broker_user}"))
    }

    /// The queue whose single active consumer is the leader.
    pub fn leader_queue(&self) -> String {
        self.named("leader")
    }

    /// The routing key of a job, `job.<pool>.<priority>`: the same for the queue and for the
    /// stream.
    pub fn job_routing_key(pool: &str, priority: &str) -> String {
        format!("job.{pool}.{priority}")
    }

    /// The routing key of a submission that waits for its tenant's turn. It is bound to no job
    /// queue.
    pub fn deferred_routing_key(pool: &str, priority: &str) -> String {
        format!("deferred.{pool}.{priority}")
    }

    /// The routing key of dead letters of `pool`.
    pub fn quarantine_routing_key(pool: &str) -> String {
        format!("quarantine.{pool}")
    }

    /// Declares all durable exchanges and queues. Idempotent; opens and closes its own channels.
    ///
    /// # Errors
    /// [`BrokerError::Topology`] when something exists with other arguments,
    /// [`BrokerError::Permission`], or a lost connection.
    pub async fn declare(&self, connection: &Connection) -> Result<(), BrokerError> {
        self.declare_only(connection, |_| true).await
    }

    /// Declares the exchanges, and the durable queues that `is_needed` selects by name.
    pub(crate) async fn declare_only(
        &self,
        connection: &Connection,
        is_needed: impl Fn(&str) -> bool,
    ) -> Result<(), BrokerError> {
        let mut queues = self.queues();
        queues.retain(|queue| is_needed(&queue.name));
        match declaring::declare(self, connection, &queues).await {
            // Judgehosts may not declare durable objects, so those must already exist.
            Err(BrokerError::Permission { .. }) => declaring::find(connection, &queues).await,
            declared => declared,
        }
    }

    /// Replaces a leader queue that has an earlier protocol number.
    pub(crate) async fn raise_protocol(&self, connection: &Connection) -> Result<(), BrokerError> {
        declaring::raise_protocol(self, connection).await
    }

    /// Checks the broker, for `gavel doctor` and at startup: its version, its support for streams
    /// and quorum queues, and whether the existing queues match this version's declarations. Leaves
    /// nothing behind.
    ///
    /// # Errors
    /// As [`Broker::connect_once`]; [`BrokerError::Topology`] names the queue that differs and what
    /// to do.
    pub async fn check_broker_compatibility(
        &self,
        broker: &Broker,
    ) -> Result<BrokerInfo, BrokerError> {
        checking::check(self, broker).await
    }

    /// Declares one durable queue of [`Topology::queue_names`] and its bindings again, for example
    /// the stream after a reseed.
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_queue(
        &self,
        connection: &Connection,
        queue: &str,
    ) -> Result<(), BrokerError> {
        self.declare_only(connection, |name| name == queue).await
    }

    /// Whether a durable queue can hold jobs.
    pub(crate) fn holds_jobs(&self, name: &str) -> bool {
        let is_of_pool = |pool| {
            let mut priorities = PRIORITY_QUEUE_SUFFIXES.into_iter();
            name == self.quarantine_queue(pool)
                || priorities.any(|it| name == self.job_queue(pool, it))
        };
        name == self.dead_letter_queue() || POOL_KINDS.into_iter().any(is_of_pool)
    }

    /// The names of all durable queues, in the order they are declared.
    pub fn queue_names(&self) -> Vec<String> {
        self.queues().into_iter().map(|queue| queue.name).collect()
    }

    /// The names of all exchanges.
    pub fn exchange_names(&self) -> Vec<String> {
        declaring::exchanges(self).map(|(name, _)| name).into()
    }

    /// Declares this process's queue of transient messages with these keys (`run.#`, `host.#`) and
    /// returns its name. The queue is deleted when the connection closes.
    ///
    /// The name has a random suffix, because the broker keeps the old queue locked until it notices
    /// a broken connection.
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_live_progress_queue(
        &self,
        channel: &Channel,
        node: &str,
        keys: &[&str],
    ) -> Result<String, BrokerError> {
        declaring::declare_live(self, channel, node, keys).await
    }

    /// Like [`Topology::declare_live_progress_queue`], but declares the queue of wake-up messages
    /// for the jobs of `pools`.
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_wake_queue(
        &self,
        channel: &Channel,
        node: &str,
        pools: &[&str],
    ) -> Result<String, BrokerError> {
        declaring::declare_wake(self, channel, node, pools).await
    }
}
