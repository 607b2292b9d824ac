//! Publishes this process's announcements on the live exchange and handles the messages received
//! there.

use std::sync::Arc;

use actors::admission::{LimitUsage, UsageReport};
use actors::scheduler::CancelSubmission;
use cluster::gateway::{
    Announcement, JudgementUpdate, MemberAnnouncerDependencies, cancellation_message,
};
use cluster::operating::SelfCheck;
use cluster::rules::presence::Role;
use judging::events::Event;

use super::storage::Storage;
use super::{JudgingSubsystem, System};
use crate::amqp::{self, ClusterLink};
use gavel_config::model::Config;
use gavel_service::CancelHook;

/// Returns a function that cancels a judgement in this process's scheduler, if there is one.
pub(super) fn stop_here(judging: Option<&JudgingSubsystem>) -> CancelHook {
    let scheduler = judging.map(|it| it.scheduler.clone());
    Arc::new(move |judgement| {
        if let Some(scheduler) = &scheduler {
            tokio::spawn(scheduler.send(CancelSubmission(judgement)));
        }
    })
}

/// Returns a function that broadcasts a cancellation to all judgehosts. A judgehost that misses it
/// is notified again when it reports the judgement.
pub(super) fn stop_anywhere(link: &ClusterLink) -> CancelHook {
    let publisher = link.publisher.clone();
    let topology = link.topology.clone();
    let name = link.name.clone();
    Arc::new(move |judgement| {
        publisher.publish_transient(cancellation_message(&topology, &name, judgement))
    })
}

impl System {
    /// Returns the task that follows drains and checks the secret.
    pub(super) fn self_check(&self, link: &ClusterLink, config: &Config) -> SelfCheck {
        SelfCheck {
            name: link.name.clone(),
            members: Arc::clone(&link.members),
            secret: link.secret.clone(),
            records: self.storage.as_ref().map(|it| it.records.clone()),
            problems: self.storage.as_ref().map(|_| self.problems.clone()),
            jobs: self.judging().and_then(|it| it.jobs.clone()),
            drain_file: config.paths.data.join("drained"),
            announce: Arc::clone(&link.speak),
        }
    }

    /// Returns what announcing this process's roles and listening to the other members needs.
    pub(super) fn live_parts(
        &self,
        link: &ClusterLink,
        config: &Config,
    ) -> MemberAnnouncerDependencies {
        let mut announcers = Vec::new();
        if let (Some(storage), Some(gateway)) = (&self.storage, self.gateway()) {
            announcers.push(amqp::gateway_announcer(
                gateway,
                storage.store.clone(),
                &self.problems,
                self.service().build_queue(),
            ));
        }
        if let Some(judging) = &self.judging
            && let Some(jobs) = judging.jobs.clone()
        {
            announcers.push(amqp::host_announcer(
                link.name.clone(),
                judging.pools.clone(),
                jobs,
                judging.calibrations.clone(),
                config.workspaces.host && !config.pools.judging,
                config.pools.judging && !config.cluster.secret_file.as_os_str().is_empty(),
            ));
        }
        let stopping = self.stopping.subscribe();
        let readiness = self.readiness();
        let add_settings = settings_announcer(config);
        let announce = move || {
            let draining = *stopping.borrow();
            announcers
                .iter()
                .map(|announce| add_settings(readiness.add_status(announce(draining))))
                .collect()
        };
        let stop = stop_here(self.judging());
        let show = self
            .storage
            .as_ref()
            .map(|it| progress_handler(it, stop_anywhere(link)));
        let news = move |news| match (news, &show) {
            (JudgementUpdate::Cancelled(judgement), _) => stop(judgement),
            (news, Some(show)) => show(news),
            (_, None) => {}
        };
        MemberAnnouncerDependencies {
            broker: link.broker.clone(),
            topology: link.topology.clone(),
            publisher: link.publisher.clone(),
            members: Arc::clone(&link.members),
            announce: Arc::new(announce),
            now: Arc::clone(&link.speak),
            receives_all: self.storage.is_some(),
            news: Arc::new(news),
            usage: self.usage_handler(),
        }
    }

    /// Returns a handler that counts what other gateways have used of the rate limits.
    fn usage_handler(&self) -> Arc<dyn Fn(UsageReport) + Send + Sync> {
        let Some((storage, gateway)) = self.storage.as_ref().zip(self.gateway()) else {
            return Arc::new(|_| {});
        };
        let gate = Arc::clone(&storage.gate);
        let outbox = Arc::clone(&gateway.usage);
        let access = Arc::clone(self.service().access());
        Arc::new(move |report| {
            for usage in outbox.usage_from_other_gateway(report) {
                match &usage {
                    LimitUsage::Token(tenant, user, charge) => {
                        gate.charge_token_used_on_other_gateway(tenant, user, charge)
                    }
                    usage => access.count_remote_limit_usage(usage),
                }
            }
        })
    }
}

/// Returns a function that adds to an announcement what other members need to know of `config`.
fn settings_announcer(config: &Config) -> impl Fn(Announcement) -> Announcement + use<> {
    let of_gateway = config.shared_setting_digests(Role::Gateway);
    let of_judgehost = config.shared_setting_digests(Role::Judgehost);
    let is_judging_off = !config.pools.judging;
    move |mut announcement| {
        let status = &mut announcement.status;
        match announcement.role {
            Role::Gateway => status.settings.clone_from(&of_gateway),
            Role::Judgehost => {
                status.settings.clone_from(&of_judgehost);
                status.judging_off = is_judging_off;
            }
        }
        announcement
    }
}

/// Returns a handler that publishes judgehosts' progress and stops work on cancelled judgements.
fn progress_handler(storage: &Storage, stop: CancelHook) -> impl Fn(JudgementUpdate) + use<> {
    let store = storage.store.clone();
    let hub = Arc::clone(&storage.hub);
    let gate = Arc::clone(&storage.gate);
    move |news| match news {
        JudgementUpdate::Held(judgement)
        | JudgementUpdate::Progress(
            Event::JudgingStarted { judgement, .. }
            | Event::Compiled { judgement, .. }
            | Event::RunJudged { judgement, .. },
            _,
        ) if store.is_cancelled(judgement) => stop(judgement),
        JudgementUpdate::Progress(event, at) => {
            if let Event::JudgingStarted { judgement, .. } = &event {
                gate.record_started(judgement.submission);
            }
            hub.publish_progress(event, at);
        }
        JudgementUpdate::Held(_) | JudgementUpdate::Cancelled(_) => {}
    }
}
