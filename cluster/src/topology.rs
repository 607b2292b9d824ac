//! Exchanges, queues and bindings: their names, their arguments, and how they come to be.
//!
//! Every process declares everything at every start; what exists already with the same arguments is left as it is. Arguments cannot
//! be changed later, so the names carry a version: other arguments mean another prefix and a drain of the old queues.
//!
//! - **Invariant:** the stream is bound to each exact `job.<pool>.<priority>` and never to `job.#`: a message for an unknown pool
//!   must find no queue at all, so that its publisher hears of it.
//! - **Invariant:** no alternate exchange: it would swallow what should be returned.
//! - **Invariant:** every quorum queue names its delivery limit. The default differs between versions of RabbitMQ, and `-1` means
//!   "dead-letter at once" to 3.10; "without limit" is [`WITHOUT_LIMIT`].

mod arguments;
mod checking;
mod declaring;
mod job_queue;

pub(crate) use arguments::INTAKE_LIMIT;
pub use checking::BrokerFacts;
pub(crate) use declaring::{depth, is_refused};
pub(crate) use job_queue::JobQueue;

use lapin::{Channel, Connection};

use crate::broker::{Broker, BrokerError};

/// The kinds of pools, in the words of routing keys and queue names.
pub const KINDS: [&str; 3] = ["container", "microvm", "trusted"];
/// What follows the pool there: the priorities of submissions, and those of runs.
pub const PRIORITIES: [&str; 6] = ["high", "normal", "low", "run.high", "run.normal", "run.low"];
/// The prefix of everything this version declares.
pub const PREFIX: &str = "gavel.v1";
/// The routing key of verdicts, the only one of facts under which judgehosts may publish.
pub const VERDICTS: &str = "ev.judged";
/// The routing key of jobs that a judgehost could not begin; it leads to the dead letters.
pub const PASSED: &str = "passed";
/// A delivery limit nobody reaches; see the invariants above.
pub const WITHOUT_LIMIT: i64 = 1_000_000;

/// The names of one topology on a broker. Tests give each its own prefix and live side by side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    prefix: String,
}

impl Default for Topology {
    fn default() -> Self {
        Self::new(PREFIX)
    }
}

impl Topology {
    /// A topology whose every exchange and queue begins with `prefix`.
    pub fn new(prefix: impl Into<String>) -> Self {
        Self {
            prefix: prefix.into(),
        }
    }

    /// What every name begins with.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    fn named(&self, rest: &str) -> String {
        format!("{}.{rest}", self.prefix)
    }

    /// The topic exchange of jobs and facts.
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

    /// The fanout exchange that leads to the stream alone: facts that the stream lost come back through it.
    pub fn repair_exchange(&self) -> String {
        self.named("repair")
    }

    /// The topic exchange of transient progress; keys `run.…` and `host.…`.
    pub fn live_exchange(&self) -> String {
        self.named("live")
    }

    /// The topic exchange that wakes idle judgehosts; keys as [`Topology::job_key`].
    pub fn wake_exchange(&self) -> String {
        self.named("wake")
    }

    /// The queue of jobs of one pool and priority.
    pub fn job_queue(&self, pool: &str, priority: &str) -> String {
        self.named(&format!("job.{pool}.{priority}"))
    }

    /// Jobs that ended too many judgehosts, or that too many gave back.
    pub fn quarantine(&self, pool: &str) -> String {
        self.named(&format!("quarantine.{pool}"))
    }

    /// Dead letters: jobs that even the quarantine gave up, and those that a judgehost could not begin. A gateway reads them.
    pub fn dead(&self) -> String {
        self.named("dead")
    }

    /// The stream of facts.
    pub fn events(&self) -> String {
        self.named("events")
    }

    /// Facts once more, in a queue that survives a power cut, until every gateway has them on disk.
    pub fn journal(&self) -> String {
        self.named("journal")
    }

    /// Submissions of external producers.
    pub fn intake(&self) -> String {
        self.named("intake")
    }

    /// Messages of producers that can never become a submission.
    pub fn invalid(&self) -> String {
        self.named("invalid")
    }

    /// The queue whose single active consumer is the leader.
    pub fn leader(&self) -> String {
        self.named("leader")
    }

    /// The routing key of a job, `job.<pool>.<priority>`: the same for the queue and for the stream.
    pub fn job_key(pool: &str, priority: &str) -> String {
        format!("job.{pool}.{priority}")
    }

    /// The routing key of a submission that waits for its tenant's turn; it goes to the stream alone.
    pub fn deferred_key(pool: &str, priority: &str) -> String {
        format!("deferred.{pool}.{priority}")
    }

    /// The routing key of dead letters of `pool`.
    pub fn quarantine_key(pool: &str) -> String {
        format!("quarantine.{pool}")
    }

    /// Declares everything that lasts. Idempotent; uses channels of its own and gives them back.
    ///
    /// # Errors
    /// [`BrokerError::Topology`] when something exists with other arguments, [`BrokerError::Permission`], or a lost connection.
    pub async fn declare(&self, connection: &Connection) -> Result<(), BrokerError> {
        match declaring::declare(self, connection).await {
            // Judgehosts may not declare what lasts: then it must be there.
            Err(BrokerError::Permission { .. }) => declaring::find(self, connection).await,
            declared => declared,
        }
    }

    /// Looks at the broker as `gavel doctor` and every start do: its version, whether it takes streams and quorum queues, and
    /// whether what already exists of this topology is what this version declares. Creates nothing that stays.
    ///
    /// # Errors
    /// As [`Broker::connect_once`]; [`BrokerError::Topology`] names the queue that differs and what to do.
    pub async fn check(&self, broker: &Broker) -> Result<BrokerFacts, BrokerError> {
        checking::check(self, broker).await
    }

    /// Declares one lasting queue of [`Topology::queue_names`] and its bindings again, for example the stream after a reseed.
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_one(
        &self,
        connection: &Connection,
        queue: &str,
    ) -> Result<(), BrokerError> {
        declaring::declare_one(self, connection, queue).await
    }

    /// The names of all lasting queues, in the order they are declared.
    pub fn queue_names(&self) -> Vec<String> {
        self.queues().into_iter().map(|queue| queue.name).collect()
    }

    /// The names of all exchanges.
    pub fn exchange_names(&self) -> Vec<String> {
        declaring::exchanges(self).map(|(name, _)| name).into()
    }

    /// Declares this process's queue of transient messages with these keys (`run.#`, `host.#`) and returns its name. It lives and dies with the connection.
    ///
    /// The name carries a random end: after a torn connection the broker keeps the old queue locked until it notices.
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_live(
        &self,
        channel: &Channel,
        node: &str,
        keys: &[&str],
    ) -> Result<String, BrokerError> {
        declaring::declare_live(self, channel, node, keys).await
    }

    /// Declares this process's queue of wake-up calls for jobs of `pools` and returns its name; else as [`Topology::declare_live`].
    ///
    /// # Errors
    /// As [`Topology::declare`].
    pub async fn declare_wake(
        &self,
        channel: &Channel,
        node: &str,
        pools: &[&str],
    ) -> Result<String, BrokerError> {
        declaring::declare_wake(self, channel, node, pools).await
    }
}
