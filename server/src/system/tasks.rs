//! The list of all background tasks. Each is supervised under its own name, which
//! `/api/v1/system` shows.
//!
//! A task is an actor, unless it blocks or other work must not delay it. A task that repeats its
//! work is a job. [`LeaderDuty`] restricts the work that a cluster needs only once. The group of a
//! task decides when a shutdown stops it.

use std::net::TcpListener;
use std::sync::Arc;

use actors::janitor::Janitor;
use anyhow::Context;
use cluster::duty::LeaderDuty;
use cluster::gateway::{
    BrokenFileReporter, Housekeeping, LanguageRecordsJob, announce_and_listen, report_usage, roster,
};
use cluster::judgehost::DiskWatch;
use cluster::operating::{SelfCheck, erasures};
use cluster::outbound::OutboundSender;
use cluster::stream_log::{
    self, PaddingJob, PeerHistoryAccess, RevocationReplayRequest, RevocationReplayer,
};
use cluster::transfer::builds::BuildWorker;
use gavel_config::model::Config;
use gavel_service::access::Access;
use gavel_service::access::user_data::{ErasuresJob, TenantDataJob};
use gavel_service::contests::{ContestFilesJob, MissingFilesJob};
use gavel_service::operations::{CanaryJob, FullDiskJob, MaintenanceJob};
use gavel_service::problems::{
    ChangedDirectoriesJob, ImportRunner, LostImportsJob, ScoringRulesJob, UnusedVersionsJob,
    VersionFilesJob,
};
use gavel_service::webhooks::{WebhookHealthJob, WebhookKeysJob};
use gavel_service::{MigrationsJob, Service, StartupRecordsJob};
use store::Migration;
use supervision::Supervision;
use supervision::jobs::PassError;
use supervision::tasks::TaskGroup;
use workspaces::apps::AppListener;
use workspaces::tunnel;

use super::readiness::why_behind;
use super::storage::Storage;
use super::{LaunchOptions, System, judging};
use crate::amqp::{self, ClusterLink, Gateway};

/// The tasks, in the order in which they stop.
pub(super) struct Tasks {
    /// These stop before the pools do, so a shutdown never counts as a failed build.
    pub(super) early: TaskGroup,
    /// These stop after the last verdict.
    pub(super) service: TaskGroup,
    /// These stop last, because the others write through the cluster.
    pub(super) cluster: TaskGroup,
}

impl Tasks {
    pub(super) fn new(supervision: &Supervision) -> Self {
        Self {
            early: TaskGroup::new(supervision),
            service: TaskGroup::new(supervision),
            cluster: TaskGroup::new(supervision),
        }
    }
}

impl System {
    /// Starts the tasks that this process needs for its role.
    pub(super) fn start_tasks(
        &self,
        config: &Config,
        launch: &LaunchOptions,
    ) -> anyhow::Result<()> {
        self.follow_environments(config, launch)?;
        if let Some((storage, gateway)) = self.storage.as_ref().zip(self.gateway()) {
            self.share_limits_and_languages(storage, gateway);
            self.start_gateway_tasks(config, storage, gateway)?;
            self.share_broken_files(storage, gateway);
            self.start_housekeeping(config, gateway)?;
        }
        if let Some(storage) = &self.storage {
            self.start_janitor(config, storage);
        }
        if launch.in_background {
            if let Some(storage) = &self.storage {
                self.start_service_tasks(config);
                self.start_webhook_tasks();
                self.start_store_tasks(config, storage);
                self.start_bucket_tasks(config, storage)?;
            }
            self.start_erasure_tasks();
            let copies = self.program_copies(config);
            self.tasks.service.spawn_job("compile-cache", copies);
            self.start_workspace_tasks(config)?;
            self.start_import_tasks(config)?;
            self.start_prefetching(config);
        }
        match &self.link {
            Some(link) => self.start_member_tasks(config, link),
            None => Ok(()),
        }
    }

    /// Binds the contests of a single server and stores its changed problem directories before its
    /// first request. A gateway needs its broker for that, and leaves it to its background jobs,
    /// as does a server whose disk is full.
    pub(super) async fn prepare_identities(&self) {
        let storage = self.storage.as_ref();
        if self.gateway().is_some() || !storage.is_some_and(|it| it.store.has_disk_space()) {
            return;
        }
        if let Err(error) = self.service().prepare_identities().await {
            tracing::debug!(%error, "the contests are not bound yet");
        }
        if let Err(error) = self.service().record_taken_problems().await {
            tracing::debug!(%error, "the problems of private contests are not recorded yet");
        }
        if let Err(error) = self.service().adopt_changed_directories().await {
            tracing::debug!(%error, "the changed problem directories are not stored yet");
        }
    }

    fn duty(&self) -> LeaderDuty {
        self.gateway()
            .map_or_else(LeaderDuty::default, |it| it.duty.clone())
    }

    fn start_janitor(&self, config: &Config, storage: &Storage) {
        let tasks = &self.tasks.service;
        let janitor = Janitor::new(&config.retention, storage.cleaner.clone());
        tasks.spawn_job("janitor", janitor.cleanup);
        tasks.spawn_job("erased-submissions", janitor.erasures);
        tasks.spawn_job("expiry", janitor.expiry);
    }

    fn start_service_tasks(&self, config: &Config) {
        let tasks = &self.tasks.service;
        let service = || Arc::clone(self.service());
        let state = (tasks.runner("rejudgings"), self.duty(), service());
        tasks.spawn_actor("rejudgings", state, |(runner, duty, service)| {
            runner.repeat(duty.endless(move || {
                let service = Arc::clone(&service);
                async move { service.run_rejudgings().await }
            }))
        });
        tasks.spawn_job("canary", CanaryJob::new(service(), config.canary.clone()));
        tasks.spawn_job("contest-files", ContestFilesJob(service()));
        tasks.spawn_job("migrations", MigrationsJob(service()));
        tasks.spawn_job("startup-records", StartupRecordsJob(service()));
        tasks.spawn_job("changed-directories", ChangedDirectoriesJob(service()));
        tasks.spawn_job("problem-versions", VersionFilesJob::new(service()));
        tasks.spawn_job("unused-versions", UnusedVersionsJob(service()));
        tasks.spawn_job("scoring-rules", ScoringRulesJob::new(service()));
        tasks.spawn_actor("event-feeds", service(), Service::update_event_feeds);
        tasks.spawn_actor(
            "jwks",
            Arc::clone(self.service().access()),
            Access::fetch_issuer_keys,
        );
    }

    fn start_webhook_tasks(&self) {
        let tasks = &self.tasks.service;
        let service = || Arc::clone(self.service());
        let state = (tasks.runner("webhooks"), self.duty(), service());
        tasks.spawn_actor("webhooks", state, |(runner, duty, service)| {
            runner.repeat(duty.endless(move || {
                let service = Arc::clone(&service);
                async move { service.webhooks().run_deliveries(&service).await }
            }))
        });
        tasks.spawn_job("webhook-health", WebhookHealthJob(service()));
        tasks.spawn_job("webhook-keys", WebhookKeysJob::new(service()));
    }

    fn start_store_tasks(&self, config: &Config, storage: &Storage) {
        let tasks = &self.tasks.service;
        let store = || storage.store.clone();
        let maintenance = MaintenanceJob::new(
            Arc::clone(self.service()),
            config.store.clone(),
            self.duty(),
            storage.cleaner.clone(),
        );
        tasks.spawn_job("maintenance", maintenance);
        if config.store.auto_compact {
            tasks.spawn_job("full-disk", FullDiskJob::new(store()));
        }
        tasks.spawn_job("lookup-tables", store().derived_rows_job());
        tasks.spawn_job("disk-usage", store().disk_usage_job());
        tasks.spawn_job("disk-warning", store().disk_warning_job());
    }

    fn start_bucket_tasks(&self, config: &Config, storage: &Storage) -> anyhow::Result<()> {
        let tasks = &self.tasks.service;
        if let Some(link) = &self.link
            && let Some(bucket) = link.transfer_client(config)?.and_then(|it| it.bucket())
        {
            let sweeping = bucket.sweeping_job(storage.records.clone());
            tasks.spawn_job("package-bucket", self.duty().restrict(sweeping));
        }
        if storage.store.has_object_store() {
            let job = storage.store.clone().object_store_job();
            let state = (tasks.runner("object-store"), job);
            tasks.spawn_thread("object-store", state, |(runner, job)| runner.repeat(job))?;
        }
        Ok(())
    }

    fn start_erasure_tasks(&self) {
        let tasks = &self.tasks.service;
        let programs = || Arc::clone(&self.programs);
        if let Some(service) = &self.service {
            tasks.spawn_job(
                "erasures",
                ErasuresJob::new(Arc::clone(service), programs()),
            );
            let deleting = TenantDataJob(Arc::clone(service));
            tasks.spawn_job("tenant-data", self.duty().restrict(deleting));
        }
        if let Some(link) = &self.link {
            let members = Arc::clone(&link.members);
            let job =
                erasures::ErasedProgramsJob::new(programs(), members, Arc::clone(&link.speak));
            tasks.spawn_job("erased-programs", job);
        }
    }

    fn start_workspace_tasks(&self, config: &Config) -> anyhow::Result<()> {
        match (self.workspace_host.clone(), &self.link) {
            (Some(host), Some(link)) => {
                let secret = link
                    .secret
                    .clone()
                    .context("cluster.secret_file is not set")?;
                let path = format!("{}/workspaces", cluster::transfer::wire::BASE_PATH);
                let state = (host, link.members.watch_gateway_urls(), path, secret);
                self.tasks.cluster.spawn_thread(
                    "tunnels",
                    state,
                    |(host, gateways, path, secret)| {
                        tunnel::maintain_gateway_tunnels(
                            host,
                            gateways,
                            path,
                            secret.bearer(),
                            secret.tls_config(),
                        )
                    },
                )?;
            }
            (Some(host), None) => {
                let directory = Arc::clone(self.service().workspaces().directory());
                self.tasks
                    .early
                    .spawn_actor("workspace-updates", host, move |host| {
                        directory.register_host(host)
                    });
            }
            (None, _) => {}
        }
        if let Some(service) = &self.service {
            let directory = Arc::clone(service.workspaces().directory());
            let may_live = Arc::new(self.host_may_live());
            let job = directory.maintenance_job(config.workspaces.keep.0, may_live);
            self.tasks.early.spawn_job("workspace-records", job);
        }
        Ok(())
    }

    /// Starts the proxy for apps.
    ///
    /// # Errors
    /// Fails if its thread cannot be created.
    pub fn serve_apps(&self, apps: Arc<AppListener>, listener: TcpListener) -> anyhow::Result<()> {
        let state = (apps, Arc::new(listener));
        let started = self
            .tasks
            .early
            .spawn_thread("apps", state, |(apps, listener)| async move {
                match listener
                    .try_clone()
                    .and_then(tokio::net::TcpListener::from_std)
                {
                    Ok(listener) => apps.serve(listener).await,
                    Err(error) => tracing::error!(%error, "apps are not served"),
                }
            });
        started.context("failed to start the proxy for apps")
    }

    fn start_import_tasks(&self, config: &Config) -> anyhow::Result<()> {
        // A member that is told not to judge leaves builds to the others.
        let builds_here = config.pools.judging || self.link.is_none();
        let environment = self.judging().filter(|_| builds_here);
        let environment = environment.map(|it| Arc::clone(&it.environment));
        if let (Some(link), Some(environment)) = (&self.link, environment.clone())
            && let Some(jobs) = self.judging().and_then(|judging| judging.jobs.clone())
            && let Some(transfer) = link.transfer_client(config)?
        {
            let scratch = std::path::absolute(config.paths.data.join("builds"))?;
            let members = Arc::clone(&link.members);
            let worker = BuildWorker::new(environment, jobs, members, transfer, scratch);
            self.tasks
                .early
                .spawn_thread("builds", worker, BuildWorker::run)?;
        }
        if let Some(service) = self.service.clone() {
            let state = (Arc::clone(&service), environment.clone());
            self.tasks.early.spawn_actor(
                "directory-trials",
                state,
                |(service, environment)| async move {
                    service.try_directories(environment.as_deref()).await;
                },
            );
            let runner = ImportRunner {
                service,
                environment,
                problems_changed: judging::measure(self.judging()),
            };
            let lost = LostImportsJob(runner.clone());
            self.tasks.early.spawn_job("lost-imports", lost);
            self.tasks
                .early
                .spawn_thread("imports", runner, ImportRunner::run)?;
        }
        Ok(())
    }

    fn start_prefetching(&self, config: &Config) {
        let tasks = &self.tasks.early;
        if let (Some(storage), Some(link)) = (&self.storage, &self.link) {
            let problems = self.problems.clone();
            let contests = Arc::clone(&storage.contests);
            let store = storage.store.clone();
            let upcoming =
                move || problems.upcoming_versions(&contests.current(), store.clock().now());
            let state = (link.publisher.clone(), link.topology.clone(), upcoming);
            tasks.spawn_actor(
                "upcoming-packages",
                state,
                |(publisher, topology, upcoming)| {
                    cluster::gateway::announce_packages_to_prefetch(publisher, topology, upcoming)
                },
            );
        }
        if let Some(judging) = self.judging().filter(|_| config.pools.judging)
            && let Some(jobs) = judging.jobs.clone()
        {
            let state = (
                jobs,
                Arc::clone(&judging.environment),
                config.cluster.package_cache.0,
            );
            tasks.spawn_actor("prefetching", state, |(jobs, environment, cache_bytes)| {
                cluster::judgehost::prefetch(jobs, environment, cache_bytes)
            });
        }
    }

    fn start_member_tasks(&self, config: &Config, link: &Arc<ClusterLink>) -> anyhow::Result<()> {
        let tasks = &self.tasks.cluster;
        tasks.spawn_actor("protocol", Arc::clone(link), ClusterLink::check_protocol);
        let state = (link.broker.clone(), link.topology.clone());
        tasks.spawn_actor("partition-watch", state, |(broker, topology)| {
            broker.monitor_partitions(topology)
        });
        if let Some(judging) = self.judging()
            && let Some(jobs) = judging.jobs.clone()
        {
            // The self-check decides whether this host may take jobs.
            jobs.set_paused(true);
            let watch = DiskWatch {
                jobs: jobs.clone(),
                abandon: judging.abandon_hook(),
                programs: judging.environment.cache.clone(),
                directory: config.paths.data.clone(),
            };
            tasks.spawn_thread("jobs", jobs, cluster::judgehost::run)?;
            tasks.spawn_thread("disk-watch", watch, DiskWatch::run)?;
        }
        tasks.spawn_actor("self-check", self.self_check(link, config), SelfCheck::run);
        Ok(tasks.spawn_thread("live", self.live_parts(link, config), announce_and_listen)?)
    }

    fn start_gateway_tasks(
        &self,
        config: &Config,
        storage: &Storage,
        gateway: &Gateway,
    ) -> anyhow::Result<()> {
        let tasks = &self.tasks.cluster;
        let link = &gateway.link;
        if config.cluster.listen.is_none() {
            let check = ClusterLink::check_is_sole_gateway;
            tasks.spawn_actor("sole-gateway", Arc::clone(link), check);
        }
        let peers = link.transfer_client(config)?;
        let changed = judging::measure(self.judging());
        if let Some(sharing) = gateway.sharing(peers.as_ref(), &self.problems, changed) {
            let state = (sharing, link.members.watch_gateway_urls());
            tasks.spawn_thread("packages", state, |(sharing, gateways)| {
                sharing.run(gateways)
            })?;
        }
        let history = PeerHistoryAccess {
            members: Some(Arc::clone(&link.members)),
            announce: Arc::clone(&link.speak),
            peers,
            accept_missing: config.cluster.accept_missing_history,
            restrictions: Some(restrictions(self.service().access())),
        };
        tasks.spawn_thread(
            "stream",
            (gateway.log.clone(), history, Arc::clone(&gateway.barrier)),
            |(log, history, barrier)| async move {
                tokio::join!(stream_log::run(log, history), barrier.run());
            },
        )?;
        let known = roster::KnownGatewaysJob {
            records: storage.records.clone(),
            members: Arc::clone(&link.members),
            barrier: Arc::clone(&gateway.barrier),
        };
        tasks.spawn_job("known-gateways", known);
        let padding = PaddingJob {
            log: gateway.log.clone(),
            records: storage.records.clone(),
        };
        tasks.spawn_job("stream-padding", self.duty().restrict(padding));
        let outbound = gateway.outbound(config, &storage.records);
        self.start_outbound_tasks(&outbound)?;
        tasks.spawn_actor(
            "broker-watch",
            (
                link.broker.clone(),
                Arc::clone(&link.members),
                Arc::clone(&storage.gate),
            ),
            amqp::watch_broker,
        );
        let intake = gateway.intake(config, self.service(), outbound);
        let state = (intake, link.broker.clone(), gateway.stop_intake.subscribe());
        let log = gateway.log.clone();
        Ok(
            tasks.spawn_thread("intake", state, move |(intake, broker, stop)| {
                log.clone().run_while_history_is_complete(move || {
                    intake.clone().run(broker.clone(), stop.clone())
                })
            })?,
        )
    }

    fn start_outbound_tasks(&self, outbound: &OutboundSender) -> std::io::Result<()> {
        let tasks = &self.tasks.cluster;
        let service = Arc::clone(self.service());
        let state = (tasks.runner("answering"), outbound.clone(), service);
        tasks.spawn_thread("answering", state, |(runner, outbound, service)| {
            runner.repeat(outbound.duty.clone().endless(move || {
                let outbound = outbound.clone();
                let service = Arc::clone(&service);
                async move {
                    service.migrate_through(Migration::ReplyCursor).await?;
                    outbound.send_replies().await.map_err(PassError::from)
                }
            }))
        })?;
        let state = (tasks.runner("feeds"), outbound.clone());
        tasks.spawn_thread("feeds", state, |(runner, outbound)| {
            runner.repeat(outbound.duty.clone().endless(move || {
                let outbound = outbound.clone();
                async move { outbound.run_feeds().await }
            }))
        })
    }

    fn share_limits_and_languages(&self, storage: &Storage, gateway: &Gateway) {
        let link = &gateway.link;
        let outbox = Arc::clone(&gateway.usage);
        storage
            .gate
            .share_usage_with_other_gateways(Arc::clone(&outbox));
        self.service().access().report_limit_usage_to(&outbox);
        let state = (outbox, link.publisher.clone(), link.topology.clone());
        self.tasks
            .cluster
            .spawn_actor("limit-reports", state, report_usage);
        let languages = Arc::clone(&gateway.languages);
        let gateway = gateway.clone();
        let is_behind = move || why_behind(&gateway).is_some();
        let job = LanguageRecordsJob::new(languages, storage.records.clone(), is_behind);
        self.tasks.service.spawn_job("language-records", job);
    }

    fn share_broken_files(&self, storage: &Storage, gateway: &Gateway) {
        let reports = BrokenFileReporter {
            name: gateway.link.name.clone(),
            contests: Arc::clone(&storage.contests),
            records: storage.records.clone(),
            members: Arc::clone(&gateway.link.members),
            barrier: Arc::clone(&gateway.barrier),
        };
        let tasks = &self.tasks.service;
        tasks.spawn_job("broken-contest-files", reports.into_job());
        let missing = MissingFilesJob::new(Arc::clone(self.service()), gateway.link.name.clone());
        tasks.spawn_job("missing-contest-files", missing);
    }

    fn start_housekeeping(&self, config: &Config, gateway: &Gateway) -> anyhow::Result<()> {
        let tasks = &self.tasks.cluster;
        let state = || gateway.housekeeping(config);
        tasks.spawn_thread("leader", state(), |it| {
            with_history(it, Housekeeping::run_leader_election)
        })?;
        tasks.spawn_thread("waking", state(), Housekeeping::wake_judgehosts)?;
        tasks.spawn_actor(
            "consumer-counts",
            state(),
            Housekeeping::detect_foreign_consumers,
        );
        tasks.spawn_actor("lost-jobs", state(), |it| {
            with_history(it, Housekeeping::resend_lost_jobs)
        });
        tasks.spawn_actor("unconfirmed-jobs", state(), |it| {
            with_history(it, Housekeeping::requeue_unconfirmed_jobs)
        });
        tasks.spawn_actor("dead-letters", state(), |it| {
            with_history(it, Housekeeping::handle_dead_letters)
        });
        tasks.spawn_actor("stream-repair", state(), |it| {
            with_history(it, Housekeeping::repair_stream)
        });
        tasks.spawn_actor("deferred-jobs", state(), |it| {
            with_history(it, Housekeeping::release_deferred_jobs)
        });
        Ok(())
    }
}

/// Lets a handover repeat restrictions through the service layer.
fn restrictions(access: &Arc<Access>) -> RevocationReplayer {
    let access = Arc::clone(access);
    Arc::new(move |repeat: RevocationReplayRequest| {
        let access = Arc::clone(&access);
        Box::pin(async move {
            let lines = access.reapply_revocations_and_erasures(
                repeat.old,
                repeat.records,
                repeat.is_restore,
            );
            lines
                .await
                .map_err(|error| actors::format_error_chain(&error))
        })
    })
}

/// Runs work for the whole cluster, which a gateway leaves to others while it lacks its history.
async fn with_history<F: Future<Output = ()>>(state: Housekeeping, work: fn(Housekeeping) -> F) {
    state
        .log
        .clone()
        .run_while_history_is_complete(|| work(state.clone()))
        .await;
}
