//! A process's connection to the cluster: the broker, the topology and the publisher.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use actors::problems::ProblemLibrary;
use anyhow::Context;
use cluster::broker::{Broker, BrokerConfig, BrokerError, Secret};
use cluster::gateway::Members;
use cluster::protocol::{self, JoinError};
use cluster::publisher::Publisher;
use cluster::rules::presence::Role;
use cluster::topology::Topology;
use cluster::transfer::{self, PackageBucket, TransferClient, TransferConfig};
use gavel_config::model::Config;
use parking_lot::Mutex;
use supervision::clock::Clock;
use supervision::{Escalation, Supervision};
use tokio::runtime::Runtime;
use tokio::sync::Notify;

/// How long shutdown waits for replies to be published and their cursor to be stored.
const REPLY_FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before the members' protocols are checked again after the broker has failed.
const JOIN_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The interval between checks whether all members are known.
const DISCOVERY_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The connection to the cluster.
pub struct ClusterLink {
    pub broker: Broker,
    pub topology: Topology,
    pub(crate) publisher: Publisher,
    pub members: Arc<Members>,
    /// The secret of the cluster, for the listeners that gateways have announced.
    pub secret: Option<transfer::Secret>,
    /// Triggers an immediate announcement to the other members.
    pub speak: Arc<Notify>,
    pub name: String,
    /// See [`cluster::outbound::OutboundSender::is_replying`].
    pub(super) is_replying: Arc<AtomicBool>,
    /// The runtime for publishing and acknowledging, separate from judging and request handling.
    runtime: Mutex<Option<Runtime>>,
    /// Created only once, because its cache directory must have a single owner.
    transfer: Mutex<Option<TransferClient>>,
    problems: ProblemLibrary,
    /// Only gateways use the object store.
    is_gateway: bool,
    pub(super) supervision: Supervision,
}

impl ClusterLink {
    /// Checks the broker and starts connecting. An unreachable broker is only logged, because it
    /// may become available later.
    ///
    /// # Errors
    /// Fails on permanent errors: invalid URLs, credentials or certificates, a conflicting
    /// topology, a broker without streams, or a running member with another protocol.
    pub async fn open(
        config: &Config,
        role: &str,
        name: String,
        clock: Arc<dyn Clock>,
        supervision: &Supervision,
        problems: ProblemLibrary,
    ) -> anyhow::Result<Self> {
        let secret = load_cluster_secret(config)?;
        let broker = Broker::new(broker_config(config, role, &name)?);
        let topology =
            Topology::new(config.amqp.prefix.clone()).with_stream_bytes(config.amqp.stream_size.0);
        let check = async {
            let found = topology.check_broker_compatibility(&broker).await?;
            // Nothing may be changed while members of the earlier protocol run.
            if found.has_earlier_protocol {
                protocol::join(&broker, &topology).await?;
            }
            Ok(found)
        };
        match check.await {
            Ok(events) => tracing::info!(
                version = events.version,
                node = events.node,
                queues = events.queues,
                "connected to the broker"
            ),
            Err(JoinError::Foreign(member)) => anyhow::bail!("{member}"),
            Err(JoinError::Broker(error)) if may_pass(&error) => tracing::error!(
                error = %format!("{:#}", anyhow::Error::from(error)),
                "the broker cannot be used yet; local data can be read, and other work waits for the broker"
            ),
            Err(error) => return Err(error).context("the broker cannot be used (amqp.urls)"),
        }
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("amqp")
            .enable_all()
            .build()
            .context("failed to start the publisher threads")?;
        let publisher = {
            let _entered = runtime.enter();
            Publisher::start(&broker, &topology)
        };
        let members = Members::new(clock, config.cluster.gateways.clone());
        Ok(Self {
            broker,
            topology,
            publisher,
            secret: secret.map(|secret| secret.trusting(members.trusted_listeners())),
            members,
            speak: Arc::default(),
            name,
            is_replying: Arc::default(),
            runtime: Mutex::new(Some(runtime)),
            transfer: Mutex::default(),
            problems,
            is_gateway: role != "judgehost",
            supervision: supervision.clone(),
        })
    }

    /// Ends the process if a member with another protocol was running at its start. This also
    /// covers a broker that was unreachable then, or that does not show its protocol number.
    pub(crate) async fn check_protocol(self: Arc<Self>) {
        loop {
            match protocol::join(&self.broker, &self.topology).await {
                Ok(()) => return tracing::info!("no member has another protocol"),
                Err(JoinError::Foreign(member)) => {
                    return self.supervision.escalate(Escalation {
                        actor: "protocol".to_owned(),
                        reason: member.to_string(),
                    });
                }
                Err(JoinError::Broker(error)) => {
                    tracing::debug!(%error, "failed to listen for other members; will retry");
                    tokio::time::sleep(JOIN_RETRY_DELAY).await;
                }
            }
        }
    }

    /// Ends a gateway without a listener if another gateway was running at its start, because that
    /// one could not fetch its uploads.
    pub(crate) async fn check_is_sole_gateway(self: Arc<Self>) {
        while !self.members.is_discovery_complete() {
            tokio::time::sleep(DISCOVERY_POLL_INTERVAL).await;
        }
        let mut other = None;
        self.members.for_each_member(|member| {
            if member.role == Role::Gateway && member.name != self.name {
                other = Some(member.name.to_owned());
            }
        });
        if let Some(other) = other {
            self.supervision.escalate(Escalation {
                actor: "sole-gateway".to_owned(),
                reason: format!(
                    "gateway {other} could not fetch the problems that are uploaded here; set \
                     cluster.listen and cluster.secret_file on every gateway"
                ),
            });
        }
    }

    /// Runs `make` in the context of the publisher's runtime.
    pub(crate) fn enter<T>(&self, make: impl FnOnce() -> T) -> T {
        let runtime = self.runtime.lock();
        let _entered = runtime.as_ref().map(Runtime::enter);
        make()
    }

    /// Returns the client that downloads from gateways, if a cluster secret is configured.
    ///
    /// # Errors
    /// Fails if the cache cannot be used.
    pub fn transfer_client(&self, config: &Config) -> anyhow::Result<Option<TransferClient>> {
        let Some(secret) = self.secret.clone() else {
            return Ok(None);
        };
        let mut made = self.transfer.lock();
        if made.is_some() {
            return Ok(made.clone());
        }
        let cache = config.paths.data.join("fetched");
        let mut settings = TransferConfig::new(self.members.watch_gateway_urls(), secret, cache);
        settings.cache_bytes = config.cluster.package_cache.0;
        settings.library = Some(self.problems.clone());
        if self.is_gateway {
            let tier = config.object_store.tier().context("object_store")?;
            settings.bucket = tier.map(PackageBucket::new);
        }
        let transfer = TransferClient::new(settings);
        let transfer = transfer.context("failed to open the cache of fetched packages")?;
        *made = Some(transfer);
        Ok(made.clone())
    }

    /// Waits briefly until the replies that were sent are in the stored cursor.
    pub(crate) async fn flush_replies(&self) {
        let began = std::time::Instant::now();
        while began.elapsed() < REPLY_FLUSH_TIMEOUT && self.is_replying.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Stops the publisher.
    pub fn close(&self) {
        if let Some(runtime) = self.runtime.lock().take() {
            runtime.shutdown_background();
        }
    }
}

impl Drop for ClusterLink {
    fn drop(&mut self) {
        self.close();
    }
}

/// Loads the cluster secret, if configured, together with the one that is accepted during a
/// rotation.
///
/// # Errors
/// Fails if a secret file cannot be used.
pub(crate) fn load_cluster_secret(config: &Config) -> anyhow::Result<Option<transfer::Secret>> {
    let cluster = &config.cluster;
    let read = |file: &Path, key: &'static str| {
        let is_named = !file.as_os_str().is_empty();
        let secret = is_named.then(|| transfer::Secret::from_file(file));
        secret.transpose().context(key)
    };
    let Some(shared) = read(&cluster.secret_file, "cluster.secret_file")? else {
        return Ok(None);
    };
    let other = read(
        &cluster.accepted_secret_file,
        "cluster.accepted_secret_file",
    )?;
    Ok(Some(match other {
        Some(other) => shared.also_accepting(other),
        None => shared,
    }))
}

/// Builds the broker configuration, including credentials and certificates.
///
/// # Errors
/// Fails if a URL or a file cannot be used.
pub fn broker_config(config: &Config, role: &str, name: &str) -> anyhow::Result<BrokerConfig> {
    let amqp = &config.amqp;
    let client = format!("gavel-{role}@{name}");
    let mut broker = BrokerConfig::new(&amqp.urls, &client).context("amqp.urls")?;
    if !amqp.password_file.as_os_str().is_empty() {
        let text = judging::text::read(&amqp.password_file).with_context(|| {
            format!(
                "amqp.password_file: failed to read {}",
                amqp.password_file.display()
            )
        })?;
        broker.password = Some(Secret::new(text.trim_end_matches(['\r', '\n'])));
    }
    if !amqp.ca_file.as_os_str().is_empty() {
        broker.ca_file = Some(amqp.ca_file.clone());
    }
    Ok(broker)
}

/// Whether an error may be transient, so that it can clear without a configuration change.
fn may_pass(error: &BrokerError) -> bool {
    matches!(
        error,
        BrokerError::Refused { .. }
            | BrokerError::Timeout { .. }
            | BrokerError::Host { .. }
            | BrokerError::Missing { .. }
            | BrokerError::Protocol { .. }
    )
}
