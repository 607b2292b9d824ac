//! The only place that wires actors together: what is started in which order, and stopped in which.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::{Duration, Instant};

use actors::clock::{Clock, SystemClock};
use actors::pool::Pools;
use actors::problems::ProblemLibrary;
use actors::supervision::{RootConfig, Supervision, install_panic_hook};
use actors::toolchains::ToolchainState;
use anyhow::Context;
use cluster::broker::BrokerState;
use cluster::transfer::Secret;
use ipnet::IpNet;
use sandboxes::languages::Catalogue;
use tokio::sync::{Notify, watch};

use crate::amqp::{Gateway, Wire};
use crate::config::access::network;
use crate::config::model::{Config, Http, WebSocket};
use crate::http::cluster::ClusterState;
use crate::process::service_manager;
use crate::service::Service;

mod judging;
mod keeping;
mod live;
pub(crate) mod pools;
mod settings;
mod workspaces;

use judging::Half;
pub(crate) use judging::Judging;
use keeping::Keeping;
pub(crate) use settings::{catalogue, linking_to, name, problems, supervision};

/// What actors have to end in when not everything could be started.
const LAST_MOMENT: Duration = Duration::from_millis(100);

/// Which halves of the system a process has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Both; alone, or as one of a cluster when a broker is configured.
    Serve,
    /// Takes submissions and shows verdicts; others judge.
    Gateway,
    /// Judges for a cluster; no store, no API.
    Judgehost,
}

impl Role {
    /// Whether it has a store, and the service before it.
    pub(crate) fn keeps(self) -> bool {
        self != Self::Judgehost
    }

    /// Whether it has pools and a scheduler.
    fn judges(self) -> bool {
        self != Self::Gateway
    }

    fn name(self) -> &'static str {
        match self {
            Self::Serve => "serve",
            Self::Gateway => "gateway",
            Self::Judgehost => "judgehost",
        }
    }
}

/// How a system is started, besides its configuration.
pub(crate) struct Launch {
    /// Which halves it has.
    pub(crate) role: Role,
    /// Where measured time limits are kept.
    pub(crate) cache: PathBuf,
    /// Where compiled programs are kept, and what toolchains are prepared with.
    pub(crate) compiled: PathBuf,
    /// A CPU limit instead of the problems' own.
    pub(crate) time_limit: Option<Duration>,
    /// Whether languages are tested and time limits measured before somebody needs them.
    pub(crate) in_background: bool,
}

/// Everything that runs, as the edges see it.
pub(crate) struct System {
    /// Limits of the HTTP server.
    pub(crate) http: Http,
    /// Whose word on a client's address counts.
    pub(crate) proxies: Vec<IpNet>,
    /// Limits of WebSocket sessions.
    pub(crate) websocket: WebSocket,
    /// Largest request for a run or a batch.
    pub(crate) max_run_body: usize,
    /// The name of the cookie.
    pub(crate) session_cookie: &'static str,

    /// The problems.
    pub(crate) problems: ProblemLibrary,
    /// The definitions of all languages.
    pub(crate) catalogue: Catalogue,
    /// Where testlib's header is said to be.
    pub(crate) testlib: Option<PathBuf>,

    /// WebSocket sessions that are open.
    pub(crate) open_sessions: Arc<AtomicUsize>,
    /// Who lives and who was restarted.
    pub(crate) supervision: Supervision,
    /// When it was started.
    pub(crate) since: Instant,
    /// The half that judges; a gateway has none.
    judging: Option<Judging>,
    /// The half that keeps facts, and the door to it; a judgehost has neither.
    keeping: Option<Keeping>,
    service: Option<Arc<Service>>,
    /// The way to its cluster.
    wire: Option<Arc<Wire>>,
    workspaces: workspaces::Workspaces,
    stopping: watch::Sender<bool>,
    given_up: Arc<Notify>,
}

impl System {
    /// Starts everything on the current arbiter; ready when it returns. Languages are tested in the background.
    ///
    /// # Errors
    /// When the store, the back end or a directory cannot be used; the message says which and why.
    pub(crate) async fn start(config: &Config, launch: Launch) -> anyhow::Result<Self> {
        install_panic_hook();
        let started = Self::start_all(config, launch).await;
        if started.is_err() {
            // Actors that nobody holds any more end by themselves, for which they need an arbiter that still runs.
            tokio::time::sleep(LAST_MOMENT).await;
        }
        started
    }

    async fn start_all(config: &Config, launch: Launch) -> anyhow::Result<Self> {
        let since = Instant::now();
        let given_up = Arc::new(Notify::new());
        let supervision = supervision(config, &given_up);
        let clock: Arc<dyn Clock> = SystemClock::shared();
        let role = launch.role;
        anyhow::ensure!(
            role == Role::Serve || config.amqp.is_on(),
            "a {} needs a broker: --amqp amqp://user:password@host:5672/",
            role.name()
        );
        settings::data(config)?;
        let catalogue = catalogue(config)?;
        // What is refused most often comes before anything runs that would have to be ended.
        let walls = role
            .judges()
            .then(|| pools::walls(config, &catalogue, &launch));
        let walls = walls.transpose()?;
        let problems = problems(config, &launch)?;
        let wire = wire(config, &launch, &clock, &supervision).await?;

        let half = Half {
            config,
            launch: &launch,
            supervision: &supervision,
            clock: &clock,
            problems: &problems,
        };
        let keeping = role
            .keeps()
            .then(|| half.keeping(wire.clone()))
            .transpose()?;
        let judging = |walls| half.judging(keeping.as_ref(), wire.as_deref(), walls, &catalogue);
        let judging = walls.map(judging).transpose()?;
        let http = settings::http(config, wire.is_some());
        let service = |keeping| half.service(keeping, judging.as_ref(), &catalogue, &http);
        let proxies = config.http.trusted_proxies.iter();
        let mut system = Self {
            workspaces: workspaces::Workspaces::default(),
            service: keeping.as_ref().map(service).transpose()?,
            http,
            proxies: proxies.filter_map(|it| network(it)).collect(),
            websocket: config.websocket.clone(),
            max_run_body: config.runs.max_body.bytes(),
            catalogue,
            open_sessions: Arc::default(),
            session_cookie: crate::http::identity::session_cookie(config),
            problems,
            testlib: settings::testlib(config),
            supervision,
            since,
            judging,
            keeping,
            wire,
            stopping: watch::Sender::new(false),
            given_up,
        };
        if launch.in_background {
            system.start_workspaces(config).await?;
        }
        if let Some(wire) = &system.wire {
            system.be_heard(wire)?;
        }
        system
            .supervision
            .start_root(RootConfig::default(), service_manager::watchdog())
            .context("failed to start the watch over the actors")?;
        tracing::info!(after = ?since.elapsed(), problems = system.problems.list().len(), "ready");
        Ok(system)
    }

    /// The door for everything that callers ask.
    ///
    /// # Panics
    /// In a judgehost.
    pub(crate) fn service(&self) -> &Arc<Service> {
        let service = self.service.as_ref();
        service.expect("only a judgehost has no service, and it has no edge that would ask")
    }

    /// Its part in a cluster as a gateway.
    pub(crate) fn gateway(&self) -> Option<&Gateway> {
        self.keeping.as_ref()?.cluster.as_ref()
    }

    /// What a gateway serves to the other members, who prove themselves by `secret`.
    pub(crate) fn for_members(&self, secret: Secret) -> Option<ClusterState> {
        let store = self.keeping.as_ref()?.store.clone();
        let snapshots = Arc::new(store.clone());
        Some(ClusterState::new(
            secret,
            self.problems.clone(),
            store,
            snapshots,
        ))
    }

    /// Why it is not worth asking, or takes no work, if so.
    pub(crate) fn trouble(&self) -> Option<String> {
        if self.is_draining() {
            return Some("it is stopping".to_owned());
        }
        if self.judging().is_some_and(|half| all_off(&half.pools)) {
            return Some("no language works here; gavel doctor says why".to_owned());
        }
        if let Some(gateway) = self.gateway() {
            let sentence = "this gateway is behind the others: it cannot read the stream";
            return (!gateway.is_current()).then(|| sentence.to_owned());
        }
        if let BrokerState::Down { reason } = &*self.wire.as_ref()?.broker.state().borrow() {
            return Some(format!("the broker is away: {reason}"));
        }
        self.judging()?.jobs.as_ref()?.unfit()
    }

    /// Notes that this process is asked to end: the attempts that end with it are no submission's fault.
    pub(crate) fn excuse(&self) {
        if let Some(keeping) = &self.keeping {
            keeping.store.excuse();
        }
    }

    /// The half that judges; a gateway of a cluster has none.
    pub(crate) fn judging(&self) -> Option<&Judging> {
        self.judging.as_ref()
    }

    /// The half that judges, for commands that were started with one.
    ///
    /// # Panics
    /// In a gateway.
    pub(crate) fn judges(&self) -> &Judging {
        self.judging
            .as_ref()
            .expect("only a gateway has no half that judges, and no such command starts one")
    }

    /// Whether it takes no more work.
    pub(crate) fn is_draining(&self) -> bool {
        *self.stopping.borrow()
    }

    /// Problems were added or removed: time limits that nobody knows yet are measured in the background.
    pub(crate) fn problems_changed(&self) {
        judging::measure(self.judging())();
    }

    /// Takes no more work from now on.
    pub(crate) fn begin_draining(&self) {
        self.stopping.send_replace(true);
    }

    /// Waits until it takes no more work.
    pub(crate) fn stopping(&self) -> impl Future<Output = ()> + 'static + use<> {
        let mut stopping = self.stopping.subscribe();
        async move {
            // Without a system there is nothing to wait for.
            let _ = stopping.wait_for(|stopping| *stopping).await;
        }
    }

    /// Waits until supervision gives up: something that must live does not.
    pub(crate) async fn gave_up(&self) {
        self.given_up.notified().await;
    }

    /// Lets running judgements end, gives the rest back, closes the store. What was accepted and has no verdict is on disk.
    pub(crate) async fn stop(&self, deadline: Duration) {
        self.begin_draining();
        if let Some(gateway) = self.gateway() {
            gateway.stop_intake();
        }
        self.stop_workspaces().await;
        if let Some(judging) = &self.judging {
            judging.stop(deadline).await;
        }
        self.keeping.iter().for_each(|half| half.closing.close());
        let store = self.keeping.as_ref().map(|half| half.store.clone());
        let wire = self.wire.clone();
        let closed = tokio::task::spawn_blocking(move || {
            if let Some(wire) = wire {
                wire.close();
            }
            if let Some(store) = store {
                store.close();
            }
        });
        if closed.await.is_err() {
            tracing::error!("closing the store panicked");
        }
    }
}

/// The wire to the cluster, where one is configured.
async fn wire(
    config: &Config,
    launch: &Launch,
    clock: &Arc<dyn Clock>,
    supervision: &Supervision,
) -> anyhow::Result<Option<Arc<Wire>>> {
    if !config.amqp.is_on() {
        return Ok(None);
    }
    let role = launch.role.name();
    let clock = Arc::clone(clock);
    let wire = Wire::open(config, role, name(config), clock, supervision).await?;
    Ok(Some(Arc::new(wire)))
}

/// Whether no language works behind any wall of this machine.
fn all_off(pools: &Pools) -> bool {
    let languages = pools.all().iter().flat_map(|pool| pool.toolchains().list());
    languages
        .into_iter()
        .all(|(_, state)| matches!(state, ToolchainState::Off { .. }))
}
