//! The storage subsystem: the store, the actors that follow its event log, and the service layer.

use std::sync::Arc;

use actix::Addr;
use actors::admission::{AdmissionActor, AdmissionGate, SubmissionAcceptor};
use actors::contests::Registry;
use actors::janitor::{Cleaner, ExpiryStream};
use actors::scoreboard::{Boards, ScoreboardActor};
use actors::sessions::{Hub, HubFeeder};
use anyhow::Context;
use cluster::stream_log::StreamExpiry;
use gavel_config::model::Http;
use gavel_service::access::{Access, Issuers};
use gavel_service::contests::contest_files;
use gavel_service::problems::ImportJobs;
use gavel_service::webhooks::PendingEvents;
use gavel_service::workspaces::Workspaces;
use gavel_service::{LanguageAvailability, Service, ServiceDependencies};
use sandboxes::languages::Catalogue;
use store::event_log::EventLog;
use store::records::Records;
use store::retention::guard::RetentionGuard;
use store::{Store, StoreConfig};
use workspaces::directory::WorkspaceDirectory;

use super::judging::{JudgingSubsystem, SubsystemBuilder};
use super::{live, pools, settings};
use crate::amqp::{ClusterLink, Gateway};

/// Mailbox capacity of actors that follow the log. They receive only pings and injected faults.
const FOLLOWER_MAILBOX: usize = 16;

/// The storage subsystem.
pub(super) struct Storage {
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) hub: Arc<Hub>,
    pub(super) cluster: Option<Gateway>,
    pub(super) gate: Arc<AdmissionGate>,
    pub(super) records: Records,
    pub(super) cleaner: Cleaner,
    pending_events: Arc<PendingEvents>,
    boards: Arc<Boards>,
    pub(super) contests: Arc<Registry>,
    _followers: Followers,
}

/// Keeps alive the actors that receive no messages. An actor stops when its last address is
/// dropped.
struct Followers {
    _admission: Addr<AdmissionActor>,
    _scoreboard: Addr<ScoreboardActor>,
    _sessions: Addr<HubFeeder>,
}

impl SubsystemBuilder<'_> {
    /// Starts the store and the actors that follow its event log.
    pub(super) fn storage(
        &self,
        link: Option<Arc<ClusterLink>>,
        catalogue: &Catalogue,
    ) -> anyhow::Result<Storage> {
        let SubsystemBuilder {
            config,
            supervision,
            clock,
            problems,
            ..
        } = *self;
        let store = self.store(link.is_some())?;
        problems.follow_records(
            &store,
            link.as_ref().is_some_and(|link| link.secret.is_some()),
        );
        let cluster = link
            .map(|link| {
                let routing = pools::pool_routing_rules(config)?;
                let clock = Arc::clone(clock);
                Gateway::new(config, link, &store, clock, problems, routing, catalogue)
            })
            .transpose()?;
        let log: Arc<dyn EventLog> = match &cluster {
            Some(gateway) => Arc::new(gateway.log.clone()),
            None => Arc::new(store.event_log()),
        };
        let gate = Arc::new(AdmissionGate::new(
            config.admission.clone(),
            &store,
            Arc::clone(clock),
        ));
        let admission = AdmissionActor::new(Arc::clone(&gate), Arc::clone(&log));
        let mut files =
            contest_files::load(&config.paths.contests, &config.paths.data, clock.now());
        files.is_in_cluster = cluster.is_some();
        let contests = Registry::open(&store, files).context("failed to read the contests")?;
        // The commands that judge by themselves make their own checks.
        if self.launch.in_background {
            problems.require_trials(&contests.current(), clock.now());
        }
        let boards = Boards::new(
            Arc::clone(clock),
            Arc::clone(&contests),
            &store,
            problems.clone(),
        );
        let scoreboard = ScoreboardActor::new(Arc::clone(&boards), Arc::clone(&log));
        let hub = Hub::new(Arc::clone(&log), &store, Arc::clone(&boards));
        let sessions = HubFeeder::new(Arc::clone(&hub), Arc::clone(&log));
        let records = match &cluster {
            Some(gateway) => gateway.records(config),
            None => Records::new(&store, store.clone()),
        };
        let pending_events = PendingEvents::new(&records);
        let cleaner = self.cleaner(
            &records,
            &boards,
            &contests,
            &pending_events,
            cluster.as_ref(),
        )?;
        Ok(Storage {
            records,
            cleaner,
            pending_events,
            _followers: Followers {
                _admission: supervision.supervise("admission", FOLLOWER_MAILBOX, |_| admission),
                _scoreboard: supervision.supervise("scoreboard", FOLLOWER_MAILBOX, |_| scoreboard),
                _sessions: supervision.supervise("sessions", FOLLOWER_MAILBOX, |_| sessions),
            },
            contests,
            store,
            log,
            gate,
            boards,
            hub,
            cluster,
        })
    }

    fn cleaner(
        &self,
        records: &Records,
        boards: &Arc<Boards>,
        contests: &Arc<Registry>,
        pending_events: &Arc<PendingEvents>,
        gateway: Option<&Gateway>,
    ) -> anyhow::Result<Cleaner> {
        let pending_events = Arc::clone(pending_events);
        let store = records.store();
        let guard = RetentionGuard::install(store, &self.config.retention, Arc::clone(self.clock));
        let boards = Arc::clone(boards);
        let stream = gateway.map(|gateway| -> Arc<dyn ExpiryStream> {
            Arc::new(StreamExpiry {
                log: gateway.log.clone(),
                duty: gateway.duty.clone(),
                records: records.clone(),
            })
        });
        let cleaner = Cleaner {
            store: store.clone(),
            records: records.clone(),
            guard: guard.context("failed to read the store")?,
            problems: self.problems.clone(),
            contests: Arc::clone(contests),
            followed: Arc::new(move || boards.applied_seq()),
            awaits_webhook: Arc::new(move |id, seq| pending_events.has(id, seq)),
            stream,
        };
        if let Some(gateway) = gateway {
            gateway.log.set_cleaner(cleaner.clone());
        }
        Ok(cleaner)
    }

    /// Opens the store.
    fn store(&self, is_replica: bool) -> anyhow::Result<Store> {
        let mut settings = StoreConfig::new(&self.config.paths.data);
        settings.cache_bytes = self.config.store.cache.0;
        let debug = self.config.debug.effective();
        if debug.redo_batch.0 > 0 {
            settings.redo_bytes = debug.redo_batch.0;
        }
        if debug.replay_limit.0 > 0 {
            settings.replay_bytes = debug.replay_limit.0;
        }
        settings.is_replica = is_replica;
        settings.raise_priority = sandboxes::precedence::raise_priority;
        settings.on_start_progress = crate::service_manager::extend_start;
        if self.launch.in_background {
            judging::reserve::install_disk_space_check(store::disk_space::has_space_after);
            settings.object_tier = self.config.object_store.tier().context("object_store")?;
        }
        if self.is_temporary {
            settings.reserve_bytes = 0;
        }
        let store = Store::open(settings, self.supervision, Arc::clone(self.clock))
            .context("failed to open the store")?;
        let state = store.replica_state().context("failed to read the store")?;
        if !is_replica && state.position.is_some() && !state.is_changed {
            tracing::warn!(
                "this was a gateway's data directory: it gets no more changes from its cluster, \
                 and hands its own over if it becomes a gateway again"
            );
            drop(store.mark_diverged_from_history());
        }
        Ok(store)
    }

    /// Creates the service layer.
    pub(super) fn service(
        &self,
        storage: &Storage,
        judging: Option<&JudgingSubsystem>,
        catalogue: &Catalogue,
        http: &Http,
    ) -> anyhow::Result<Arc<Service>> {
        let Storage {
            store, log, gate, ..
        } = storage;
        let gateway = storage.cluster.as_ref();
        let records = &storage.records;
        let issuers = match self.launch.in_background {
            true => Issuers::open(&self.config.access.issuers).context("access.issuers")?,
            false => Issuers::default(),
        };
        let reception = Arc::new(SubmissionAcceptor::new(
            Arc::clone(gate),
            Arc::clone(log),
            store,
        ));
        let webhooks = Arc::new(settings::webhooks(self.config, self.launch)?);
        let service = Service::new(ServiceDependencies {
            access: Access::new(
                self.config,
                records.clone(),
                Arc::clone(&storage.contests),
                issuers,
                Some(Arc::clone(&webhooks)),
            ),
            public_problems: self.config.access.public_problems,
            problem_quota: self.config.access.problem_quota.0,
            imports: Arc::new(self.imports(gateway)?),
            copies: gateway.map_or(Ok(None), |it| it.replicator(self.config))?,
            has_cluster_listener: self.config.cluster.listen.is_some(),
            reception: Arc::clone(&reception),
            store: store.clone(),
            log: Arc::clone(log),
            stream: gateway.map(|it| it.log.clone()),
            boards: Arc::clone(&storage.boards),
            hub: Arc::clone(&storage.hub),
            problems: self.problems.clone(),
            catalogue: catalogue.clone(),
            contests: Arc::clone(&storage.contests),
            availability: Arc::new(LanguageAvailability {
                routing: pools::pool_routing_rules(self.config)?,
                pools: judging.map(|it| it.pools.clone()),
                members: gateway.map(|gateway| Arc::clone(&gateway.link.members)),
                languages: gateway.map(|gateway| Arc::clone(&gateway.languages)),
            }),
            is_judging: self.config.pools.judging || gateway.is_some(),
            stop: gateway.map_or_else(
                || live::stop_here(judging),
                |it| live::stop_anywhere(&it.link),
            ),
            default_bounds: settings::bounds(http),
            ceilings: settings::ceilings(self.config, judging.filter(|_| gateway.is_none())),
            records: records.clone(),
            webhooks,
            pending_events: Arc::clone(&storage.pending_events),
            workspaces: Workspaces::new(
                self.config.workspaces.clone(),
                WorkspaceDirectory::open(records.clone())
                    .context("failed to read the workspaces")?,
                reception,
                records.clone(),
                gateway.is_some(),
            ),
        });
        for warning in service.contest_warnings() {
            tracing::warn!(contest = warning.contest, "{}", warning.message);
        }
        Ok(service)
    }

    fn imports(&self, gateway: Option<&Gateway>) -> anyhow::Result<ImportJobs> {
        let root = self.config.paths.data.join("packages/.imports");
        let name = gateway.map(|it| it.link.name.clone()).unwrap_or_default();
        ImportJobs::open(&root, name).with_context(|| format!("failed to open {}", root.display()))
    }
}
