//! The task by which a process learns whether it is drained and whether its secrets are right. It
//! pauses and resumes the process's judgehost.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use store::records::Records;
use tokio::fs;
use tokio::sync::Notify;
use uuid::Uuid;

use super::drains::DrainList;
use super::probe;
use super::secrets::{Participant, SecretCheck, SecretKind};
use super::status::OwnStatus;
use crate::gateway::Members;
use crate::judgehost::AmqpJobs;
use crate::rules::presence::Role;
use crate::transfer::Secret;

/// Interval between looks at the announcements.
const INTERVAL: Duration = Duration::from_millis(200);
/// Interval between checks of the secrets while no gateway starts or stops.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of requests in one check. Each takes a thread.
const MAX_PROBES: usize = 64;

/// The dependencies of the task.
#[derive(Clone)]
pub struct SelfCheck {
    /// The name of this process.
    pub name: String,
    /// The live processes of the cluster.
    pub members: Arc<Members>,
    /// The secrets of this process, if it has any.
    pub secret: Option<Secret>,
    /// Whether this is a gateway with `cluster.gateway_secret_file`.
    pub has_gateway_secret: bool,
    /// The records, if this process is a gateway.
    pub records: Option<Records>,
    /// The job source, if this process is a judgehost.
    pub jobs: Option<AmqpJobs>,
    /// A file that exists while the judgehost is drained, for a start at which no gateway runs.
    pub drain_file: PathBuf,
    /// Triggers an announcement.
    pub announce: Arc<Notify>,
}

/// A secret to try at a gateway.
#[derive(PartialEq)]
struct Target {
    gateway: String,
    url: Option<String>,
    /// A gateway that has restarted may have other secrets.
    instance: Uuid,
    kind: SecretKind,
}

impl SelfCheck {
    /// Runs forever.
    pub async fn run(self) {
        let mut own = self.members.own_status();
        own.is_host_drained |= self.jobs.is_some() && fs::metadata(&self.drain_file).await.is_ok();
        own.has_gateway_secret = self.has_gateway_secret;
        let (mut probed, mut probed_at, mut stored) = (Vec::new(), Instant::now(), None);
        loop {
            own.is_checked |= self.members.are_known();
            let all = self.participants();
            self.follow_drains(&mut own, &all).await;
            let targets = self.targets(&all);
            if targets != probed || probed_at.elapsed() >= PROBE_INTERVAL {
                self.probe_all(&targets, &mut own).await;
                (probed, probed_at) = (targets, Instant::now());
            }
            self.judge_secrets(&mut own, &all);
            if let Some(jobs) = &self.jobs {
                let gateways = all.iter().filter(|it| it.role == Role::Gateway);
                let lists = Vec::from_iter(gateways.filter_map(|it| it.status.pauses.as_deref()));
                if !lists.is_empty() {
                    jobs.set_problem_pauses(lists.concat());
                }
                jobs.set_paused(own.why_paused().is_some());
            }
            let list = self
                .records
                .as_ref()
                .map(|it| (DrainList::read(it).ok(), it.store().pauses().ok()));
            if own != self.members.own_status() || list != stored {
                stored = list;
                self.members.set_own_status(own.clone());
                self.announce.notify_one();
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    fn role(&self) -> Role {
        match self.records {
            Some(_) => Role::Gateway,
            None => Role::Judgehost,
        }
    }

    fn participants(&self) -> Vec<Participant> {
        let mut all = Vec::new();
        self.members.each(|member| {
            all.push(Participant {
                role: member.role,
                name: member.name.to_owned(),
                url: member.state.url.clone(),
                status: member.state.status.clone().unwrap_or_default(),
            });
        });
        all
    }

    /// Applies the newest list that a gateway announces. Without one, nothing changes.
    async fn follow_drains(&self, own: &mut OwnStatus, all: &[Participant]) {
        let newest = all
            .iter()
            .filter(|it| it.role == Role::Gateway)
            .filter_map(|it| it.status.drain_list.as_ref())
            .max_by_key(|it| it.version);
        let Some(list) = newest else {
            return;
        };
        own.is_checked = true;
        let is_drained = self.jobs.is_some() && list.contains(Role::Judgehost, &self.name);
        if std::mem::replace(&mut own.is_host_drained, is_drained) == is_drained {
            return;
        }
        let saved = if is_drained {
            tracing::info!("this judgehost is drained and takes no new work");
            fs::write(&self.drain_file, "").await
        } else {
            tracing::info!("this judgehost was resumed");
            fs::remove_file(&self.drain_file).await
        };
        if let Some(error) = saved
            .err()
            .filter(|it| it.kind() != io::ErrorKind::NotFound)
        {
            tracing::warn!(%error, file = ?self.drain_file, "failed to save the drain state");
        }
    }

    fn targets(&self, all: &[Participant]) -> Vec<Target> {
        let (mut targets, is_host) = (Vec::new(), self.role() == Role::Judgehost);
        let gateways = all.iter().filter(|it| it.role == Role::Gateway);
        for other in gateways.filter(|it| is_host || it.name != self.name) {
            let target = |kind| Target {
                gateway: other.name.clone(),
                url: other.url.clone(),
                instance: other.status.instance,
                kind,
            };
            targets.push(target(SecretKind::Cluster));
            // A gateway secret is added to one gateway at a time, and each must become ready.
            if self.has_gateway_secret && other.status.has_gateway_secret {
                targets.push(target(SecretKind::Gateway));
            }
        }
        let configured = self.members.configured_gateways().iter();
        let is_announced = |url: &String| all.iter().any(|it| it.url.as_ref() == Some(url));
        targets.extend(
            configured
                .filter(|url| is_host && !is_announced(url))
                .map(|url| Target {
                    gateway: url.clone(),
                    url: Some(url.clone()),
                    instance: Uuid::nil(),
                    kind: SecretKind::Cluster,
                }),
        );
        targets.truncate(MAX_PROBES);
        targets
    }

    async fn probe_all(&self, targets: &[Target], own: &mut OwnStatus) {
        let answers = join_all(targets.iter().map(|it| self.probe(it))).await;
        let earlier = std::mem::take(&mut own.secret_checks);
        let reported = std::mem::take(&mut own.certificate_errors);
        for (target, answer) in targets.iter().zip(answers) {
            let answer = answer.unwrap_or_else(|error| {
                let gateway = target.gateway.clone();
                if !reported.contains_key(&gateway) {
                    tracing::error!(gateway, error, "a certificate is not trusted");
                }
                own.certificate_errors.insert(gateway, error);
                None
            });
            own.secret_checks
                .extend(Self::check_of(target, answer, &earlier));
        }
    }

    async fn probe(&self, target: &Target) -> Result<Option<bool>, String> {
        match target.url.as_ref().zip(self.secret.as_ref()) {
            Some((url, secret)) => probe::accepts(url, secret, target.kind).await,
            None => Ok(None),
        }
    }

    /// If the gateway has not answered, its earlier answer stays valid.
    fn check_of(
        target: &Target,
        answer: Option<bool>,
        earlier: &[SecretCheck],
    ) -> Option<SecretCheck> {
        let (gateway, kind) = (target.gateway.clone(), target.kind);
        let earlier = earlier
            .iter()
            .find(|it| it.gateway == gateway && it.kind == kind);
        let earlier = earlier.map(|it| it.accepted);
        if answer == Some(false) && earlier != answer {
            tracing::warn!(
                gateway,
                setting = kind.setting(),
                "a gateway refuses a secret"
            );
        }
        let accepted = answer.or(earlier)?;
        Some(SecretCheck {
            gateway,
            kind,
            accepted,
        })
    }

    fn judge_secrets(&self, own: &mut OwnStatus, all: &[Participant]) {
        let this = Participant {
            role: self.role(),
            name: self.name.clone(),
            url: None,
            status: own.announced(self.role()),
        };
        let wrong = this.wrong_secret(all);
        if std::mem::replace(&mut own.wrong_secret, wrong) != wrong {
            match wrong {
                Some(kind) => tracing::error!("{}", kind.advice()),
                None => tracing::info!("the secrets of this member no longer count as wrong"),
            }
        }
    }
}
