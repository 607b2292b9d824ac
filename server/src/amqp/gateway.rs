//! The gateway's part of the cluster. It uses the stream as its event log, accepts submissions from
//! the broker, and recovers lost jobs and events.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::AdmissionGate;
use actors::pool::Routing;
use actors::problems::ProblemLibrary;
use cluster::broker::BrokerState;
use cluster::gateway::{Housekeeping, Leading, Sharing};
use cluster::intake::service::Intake;
use cluster::intake::{IntakeBounds, Producer};
use cluster::outbound::{Duty, Outbound, Sender};
use cluster::stream_log::{self, Destination, HistorySource, LogParts, StreamLog};
use cluster::transfer::Transfer;
use gavel_config::model::Config;
use gavel_service::Service;
use judging::packages::MAX_SUBMISSION_BYTES;
use judging::snippets::MaxLimits;
use judging::submissions::Submission;
use parking_lot::Mutex;
use store::Store;
use store::records::Records;
use supervision::clock::Clock;

use super::acceptor::Orders;
use super::link::ClusterLink;

/// The maximum lag behind the stream at which a gateway is still ready.
const MAX_LAG: Duration = Duration::from_secs(5);

/// The cluster components of a gateway.
pub struct Gateway {
    pub link: Arc<ClusterLink>,
    pub log: StreamLog,
    pub(crate) leading: Leading,
    clock: Arc<dyn Clock>,
    store: Store,
    stop_intake: tokio::sync::watch::Sender<bool>,
    /// The URL at which packages are served to judgehosts.
    pub url: Arc<Mutex<Option<String>>>,
}

/// The gateway's dependencies on the rest of the process.
pub struct GatewayParts<'a> {
    pub config: &'a Config,
    pub service: Arc<Service>,
    pub problems: &'a ProblemLibrary,
    pub records: &'a Records,
    pub(crate) gate: Arc<AdmissionGate>,
    /// Called after packages are received from another gateway or deleted there.
    pub problems_changed: Arc<dyn Fn() + Send + Sync>,
}

impl Gateway {
    /// Creates the gateway and its log without starting them.
    pub fn new(
        link: Arc<ClusterLink>,
        store: &Store,
        clock: Arc<dyn Clock>,
        problems: &ProblemLibrary,
        routing: Routing,
    ) -> Self {
        let leading = Leading::default();
        let log = StreamLog::new(LogParts {
            broker: link.broker.clone(),
            topology: link.topology.clone(),
            publisher: link.publisher.clone(),
            store: store.clone(),
            clock: Arc::clone(&clock),
            route: route(problems, routing),
            name: link.name.clone(),
        });
        Self {
            link,
            log,
            leading,
            clock,
            store: store.clone(),
            stop_intake: tokio::sync::watch::Sender::new(false),
            url: Arc::default(),
        }
    }

    /// Starts stream replication and cluster housekeeping.
    ///
    /// # Errors
    /// Fails if a thread cannot be started or the download cache cannot be used.
    pub fn start(&self, parts: GatewayParts<'_>) -> anyhow::Result<()> {
        let link = &self.link;
        let (log, peers) = (self.log.clone(), link.transfer(parts.config)?);
        self.share_packages(&parts, peers.as_ref())?;
        let history = HistorySource {
            peers,
            accept_missing: parts.config.cluster.accept_missing_history,
        };
        link.part("stream", move || {
            stream_log::run(log.clone(), history.clone())
        })?;
        let house = Housekeeping {
            log: self.log.clone(),
            leading: self.leading.clone(),
            members: Arc::clone(&link.members),
            sweep_after: Some(parts.config.debug.sweep_after.0).filter(|after| !after.is_zero()),
            reseed_after: Some(parts.config.debug.reseed_after.0).filter(|after| !after.is_zero()),
        };
        let own = house.clone();
        self.start_duty("leader", move || own.clone().lead())?;
        self.start_duty("housekeeping", move || {
            let (sweep, settle) = (house.clone(), house.clone());
            let (dead_letters, heal) = (house.clone(), house.clone());
            let release = house.clone();
            async move {
                tokio::join!(
                    sweep.sweep(),
                    settle.settle(),
                    dead_letters.handle_dead_letters(),
                    heal.heal(),
                    release.release()
                );
            }
        })?;
        let outbound = self.start_outbound(&parts)?;
        self.watch_broker(Arc::clone(&parts.gate))?;
        self.start_intake(&parts, outbound)
    }

    /// Starts work for the whole cluster, which this gateway leaves to others while it lacks its
    /// history.
    fn start_duty<F: Future<Output = ()>>(
        &self,
        name: &'static str,
        task: impl Fn() -> F + Clone + Send + 'static,
    ) -> anyhow::Result<()> {
        let log = self.log.clone();
        self.link
            .part(name, move || log.clone().while_complete(task.clone()))
    }

    /// Starts sending replies and filling feeds.
    fn start_outbound(&self, parts: &GatewayParts<'_>) -> anyhow::Result<Outbound> {
        let link = &self.link;
        let duty = Duty::new(
            self.log.clone(),
            self.leading.clone(),
            Arc::clone(&link.members),
        );
        let outbound = Outbound {
            sender: Sender::new(link.publisher.clone(), parts.config.amqp.reply_retry.0),
            topology: link.topology.clone(),
            store: self.store.clone(),
            records: parts.records.clone(),
            duty: Arc::new(duty),
            describe: gavel_service::submissions::views::messages::outcome,
            clock: Arc::clone(&self.clock),
            name: link.name.clone(),
            is_replying: Arc::clone(&link.is_replying),
            faults: link.supervision.faults().clone(),
        };
        let (replies, feeds) = (outbound.clone(), outbound.clone());
        link.part("answering", move || replies.clone().send_replies())?;
        link.part("feeds", move || feeds.clone().fill_feeds())?;
        Ok(outbound)
    }

    /// Replicates uploaded packages between gateways.
    fn share_packages(
        &self,
        parts: &GatewayParts<'_>,
        peers: Option<&Transfer>,
    ) -> anyhow::Result<()> {
        let Some(transfer) = peers else {
            tracing::warn!(
                "cluster.secret_file is not set: packages uploaded to other gateways are not replicated here"
            );
            return Ok(());
        };
        if parts.config.cluster.listen.is_none() {
            tracing::warn!(
                "cluster.listen is not set: packages uploaded here are not replicated to other gateways"
            );
        }
        let link = &self.link;
        let sharing = Sharing {
            name: link.name.clone(),
            peers: link.members.peers(),
            transfer: transfer.clone(),
            library: parts.problems.clone(),
            clock: Arc::clone(&self.clock),
            speak: Arc::clone(&link.speak),
            changed: Arc::clone(&parts.problems_changed),
        };
        let (records, gateways) = (parts.records.clone(), link.members.gateways());
        link.part("packages", move || {
            sharing.clone().run_with(records.clone(), gateways.clone())
        })
    }

    /// Makes admission reject submissions immediately while the broker is unreachable or blocked.
    fn watch_broker(&self, gate: Arc<AdmissionGate>) -> anyhow::Result<()> {
        let broker = self.link.broker.clone();
        self.link.part("broker-watch", move || {
            let (broker, gate) = (broker.clone(), Arc::clone(&gate));
            async move {
                let mut state = broker.state();
                loop {
                    let now = state.borrow_and_update().clone();
                    gate.hold(match &now {
                        BrokerState::Up => None,
                        BrokerState::Blocked { reason } => {
                            Some(format!("the broker is not accepting messages ({reason})"))
                        }
                        BrokerState::Down { .. } => Some("the broker is unreachable".to_owned()),
                    });
                    if now != BrokerState::Up {
                        tracing::warn!(?now, "submissions are refused until the broker is back");
                    }
                    if state.changed().await.is_err() {
                        return;
                    }
                }
            }
        })
    }

    fn start_intake(&self, parts: &GatewayParts<'_>, outbound: Outbound) -> anyhow::Result<()> {
        let sender = outbound.sender.clone();
        let orders = Orders {
            service: parts.service.clone(),
            log: self.log.clone(),
            outbound,
        };
        let link = &self.link;
        let intake = Intake::new(
            link.topology.clone(),
            sender,
            Arc::new(orders),
            bounds(parts.config, parts.service.ceilings()),
            link.name.clone(),
        );
        let (broker, stop) = (link.broker.clone(), self.stop_intake.subscribe());
        self.start_duty("intake", move || {
            intake.clone().run(broker.clone(), stop.clone())
        })
    }

    /// Whether this replica is up to date. Time during which the broker was unreachable does not
    /// count as lag, because no gateway received newer events then.
    pub(crate) fn is_current(&self) -> bool {
        let behind = |lag: Duration| lag.saturating_sub(self.link.broker.away_within(lag));
        self.log.lag().is_some_and(|lag| behind(lag) <= MAX_LAG)
    }

    /// Stops accepting submissions from the broker.
    pub(crate) fn stop_intake(&self) {
        self.stop_intake.send_replace(true);
    }

    /// Returns a function that reports whether this gateway is currently the leader.
    pub fn leads_now(&self) -> impl Fn() -> bool + Send + Sync + use<> {
        let (clock, leading) = (Arc::clone(&self.clock), self.leading.clone());
        move || {
            let now = clock.monotonic_ms();
            leading.is_leader(now)
        }
    }
}

/// Returns a function that routes a submission using what is known before its package is opened for
/// judging.
fn route(problems: &ProblemLibrary, routing: Routing) -> stream_log::Route {
    let problems = problems.clone();
    Arc::new(move |submission: &Submission| {
        let package = problems.get(&submission.problem);
        let memory = submission.memory_asked(package.as_deref());
        let language = submission.language.as_str();
        Destination {
            pool: routing.wanted(&submission.full_user(), language, memory),
            package: submission.extras.version().or(package.map(|it| it.hash)),
        }
    })
}

fn bounds(config: &Config, run_limits: MaxLimits) -> IntakeBounds {
    let most = usize::try_from(MAX_SUBMISSION_BYTES).unwrap_or(usize::MAX);
    let mut bounds = IntakeBounds {
        // The problem's own size limit is checked when the message is processed.
        source_bytes: config.http.max_source.bytes().max(most),
        files: config.http.max_files,
        run_limits,
        ..IntakeBounds::default()
    };
    let producers = &mut bounds.producers;
    for user in &config.amqp.trusted_producers {
        let producer: &mut Producer = producers.entry(user.clone()).or_default();
        producer.may_impersonate = true;
    }
    for (user, highest) in config.amqp.highest_priorities().unwrap_or_default() {
        producers.entry(user).or_default().highest = highest;
    }
    for (user, beginning) in config.amqp.reply_queues().unwrap_or_default() {
        let producer = producers.entry(user).or_default();
        producer.reply_prefixes.push(beginning);
    }
    bounds
}
