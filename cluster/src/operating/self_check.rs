//! The task by which a process learns whether it is drained, whether it reaches the gateways, and
//! whether its secret is right. It pauses and resumes the process's judgehost.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::problems::ProblemLibrary;
use futures_util::future::join_all;
use store::records::Records;
use tokio::fs;
use tokio::sync::Notify;
use uuid::Uuid;

use super::drains::DrainList;
use super::probe;
use super::secrets::{Participant, SecretCheck, WRONG_SECRET_ADVICE};
use super::status::SelfCheckResults;
use crate::gateway::Members;
use crate::judgehost::AmqpJobs;
use crate::rules::presence::Role;
use crate::rules::sickness::ListenerReach;
use crate::transfer::Secret;

/// Interval between looks at the announcements.
const INTERVAL: Duration = Duration::from_millis(200);
/// Interval between checks of the secrets while no gateway starts or stops.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// The same while a judgehost has trouble with downloads.
const DOUBT_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of requests in one check. Each takes a thread.
const MAX_PROBES: usize = 64;
/// The maximum number of differing problems that a gateway names.
const MAX_NAMED_PROBLEMS: usize = 5;

/// The dependencies of the task.
#[derive(Clone)]
pub struct SelfCheck {
    /// The name of this process.
    pub name: String,
    /// The live processes of the cluster.
    pub members: Arc<Members>,
    /// The secret of this process, if it has one.
    pub secret: Option<Secret>,
    /// The records, if this process is a gateway.
    pub records: Option<Records>,
    /// The problems, if this process is a gateway.
    pub problems: Option<ProblemLibrary>,
    /// The job source, if this process is a judgehost.
    pub jobs: Option<AmqpJobs>,
    /// A file that exists while the judgehost is drained, for a start at which no gateway runs.
    pub drain_file: PathBuf,
    /// Triggers an announcement.
    pub announce: Arc<Notify>,
}

/// A gateway at which to try the secret.
#[derive(Clone, PartialEq)]
struct Target {
    gateway: String,
    url: Option<String>,
    /// A gateway that has restarted may have another secret.
    instance: Uuid,
}

impl SelfCheck {
    /// Runs forever.
    pub async fn run(self) {
        let mut own = self.members.self_check_results();
        own.is_host_drained |= self.jobs.is_some() && fs::metadata(&self.drain_file).await.is_ok();
        let mut probed = Vec::new();
        let mut probed_at = Instant::now();
        let mut stored = None;
        let mut failed = Vec::new();
        let mut reach = ListenerReach::default();
        own.problem_directories = self.problem_directories();
        loop {
            own.is_checked |= self.members.is_discovery_complete();
            let all = self.participants();
            self.follow_drains(&mut own, &all).await;
            let targets = self.targets(&all);
            let jobs = self.jobs.as_ref();
            if jobs.is_some_and(AmqpJobs::take_download_trouble) {
                reach.record_trouble();
            }
            let interval = match reach.is_in_doubt() {
                true => DOUBT_PROBE_INTERVAL,
                false => PROBE_INTERVAL,
            };
            if targets != probed || probed_at.elapsed() >= interval {
                self.probe_all(&targets, &mut failed, &mut own, &mut reach)
                    .await;
                own.problem_directories = self.problem_directories();
                own.differing_problems = self.differing_problems(&all, &own).await;
                (probed, probed_at) = (targets, Instant::now());
            }
            // Without the gateways' announcements, a wrong secret would seem to be the only one.
            let has_gateways = all.iter().any(|member| member.role == Role::Gateway);
            let may_lack_members =
                own.wrong_secret && !(has_gateways && self.members.is_discovery_complete());
            if !may_lack_members {
                self.judge_secrets(&mut own, &all);
            }
            if let Some(jobs) = &self.jobs {
                let gateways = all.iter().filter(|member| member.role == Role::Gateway);
                let lists =
                    Vec::from_iter(gateways.filter_map(|gateway| gateway.status.pauses.as_deref()));
                if !lists.is_empty() {
                    jobs.set_problem_pauses(lists.concat());
                }
                jobs.set_has_substitute(self.has_substitute(&all));
                jobs.set_cut_off(reach.is_cut_off());
                own.sickness = jobs.sickness().as_ref().map(ToString::to_string);
                jobs.set_paused(own.reason_to_take_no_jobs().is_some());
            }
            let list = self.records.as_ref().map(|records| {
                (
                    DrainList::read(records).ok(),
                    records.store().all_problem_pauses().ok(),
                )
            });
            if own != self.members.self_check_results() || list != stored {
                stored = list;
                self.members.set_own_status(own.clone());
                self.announce.notify_one();
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Whether another judgehost can take this one's jobs, as far as the gateways know.
    fn has_substitute(&self, all: &[Participant]) -> bool {
        let gateways = all.iter().filter(|member| member.role == Role::Gateway);
        let mut lists = gateways.filter_map(|gateway| gateway.status.healthy_judgehosts.as_ref());
        lists.all(|names| names.iter().any(|name| *name != self.name))
    }

    fn role(&self) -> Role {
        match self.records {
            Some(_) => Role::Gateway,
            None => Role::Judgehost,
        }
    }

    fn participants(&self) -> Vec<Participant> {
        let mut all = Vec::new();
        self.members.for_each_member(|member| {
            all.push(Participant {
                role: member.role,
                name: member.name.to_owned(),
                url: member.state.url.clone(),
                status: member.state.status.clone(),
            });
        });
        all
    }

    /// Applies the newest list that a gateway announces. Without one, nothing changes.
    async fn follow_drains(&self, own: &mut SelfCheckResults, all: &[Participant]) {
        let newest = all
            .iter()
            .filter(|member| member.role == Role::Gateway)
            .filter_map(|gateway| gateway.status.drain_list.as_ref())
            .max_by_key(|list| list.version);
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
            .filter(|error| error.kind() != io::ErrorKind::NotFound)
        {
            tracing::warn!(%error, file = ?self.drain_file, "failed to save the drain state");
        }
    }

    fn targets(&self, all: &[Participant]) -> Vec<Target> {
        let mut targets = Vec::new();
        let is_host = self.role() == Role::Judgehost;
        let gateways = all.iter().filter(|member| member.role == Role::Gateway);
        for other in gateways.filter(|gateway| is_host || gateway.name != self.name) {
            targets.push(Target {
                gateway: other.name.clone(),
                url: other.url.clone(),
                instance: other.status.instance,
            });
        }
        let configured = self.members.configured_gateways().iter();
        let is_announced = |url: &String| all.iter().any(|member| member.url.as_ref() == Some(url));
        targets.extend(
            configured
                .filter(|url| is_host && !is_announced(url))
                .map(|url| Target {
                    gateway: url.clone(),
                    url: Some(url.clone()),
                    instance: Uuid::nil(),
                }),
        );
        targets.truncate(MAX_PROBES);
        targets
    }

    /// `failed` has the targets that could not be reached in the previous check. A listener is
    /// reported at its second failure in a row, so that a busy moment causes no warning.
    async fn probe_all(
        &self,
        targets: &[Target],
        failed: &mut Vec<Target>,
        own: &mut SelfCheckResults,
        reach: &mut ListenerReach,
    ) {
        let answers = join_all(targets.iter().map(|target| self.probe(target))).await;
        let unanswered = answers.iter().filter(|answer| answer.is_err()).count();
        let answered = answers.iter().flatten().flatten().count();
        reach.record_probes(answered + unanswered, answered);
        let earlier = std::mem::take(&mut own.secret_checks);
        let was_unreachable = std::mem::take(&mut own.unreachable);
        let failed_before = std::mem::take(failed);
        for (target, answer) in targets.iter().zip(answers) {
            let gateway = target.gateway.clone();
            let answer = match answer {
                Ok(answer) => answer,
                Err(error) => {
                    failed.push(target.clone());
                    if failed_before.contains(target) {
                        if !was_unreachable.contains_key(&gateway) {
                            let url = target.url.as_deref();
                            tracing::warn!(gateway, url, error, "a gateway cannot be reached");
                        }
                        own.unreachable.insert(gateway, error);
                    }
                    None
                }
            };
            own.secret_checks
                .extend(Self::check_of(target, answer, &earlier));
        }
    }

    async fn probe(&self, target: &Target) -> Result<Option<bool>, String> {
        let Some((url, secret)) = target.url.as_ref().zip(self.secret.as_ref()) else {
            return Ok(None);
        };
        // A URL in `cluster.gateways` has no name, and may lead to any gateway.
        let name = Some(target.gateway.as_str()).filter(|name| name != url);
        probe::accepts(url, name, secret).await.map(Some)
    }

    fn problem_directories(&self) -> Option<String> {
        let digest = self.problems.as_ref()?.directories_digest();
        Some(format!("{:.16}", digest.to_string()))
    }

    /// Names some problems in which the first gateway with other directories differs from this one.
    async fn differing_problems(&self, all: &[Participant], own: &SelfCheckResults) -> Vec<String> {
        let (Some(library), Some(secret)) = (&self.problems, &self.secret) else {
            return Vec::new();
        };
        let differs = |other: &&Participant| {
            let digest = &other.status.problem_directories;
            digest.is_some() && *digest != own.problem_directories
        };
        let Some(url) = all
            .iter()
            .filter(differs)
            .find_map(|member| member.url.as_ref())
        else {
            return Vec::new();
        };
        let Some(theirs) = probe::problems(url, secret).await else {
            return Vec::new();
        };
        let packages = library.list().into_iter();
        let ours = BTreeMap::from_iter(packages.map(|package| (package.id.clone(), package.hash)));
        BTreeSet::from_iter(ours.keys().chain(theirs.keys()))
            .into_iter()
            .filter(|id| ours.get(*id) != theirs.get(*id) && !library.is_uploaded(id))
            .take(MAX_NAMED_PROBLEMS)
            .map(|id| format!("{:.128}", id.as_str()))
            .collect()
    }

    /// If the gateway has not answered, its earlier answer stays valid.
    fn check_of(
        target: &Target,
        answer: Option<bool>,
        earlier: &[SecretCheck],
    ) -> Option<SecretCheck> {
        let gateway = target.gateway.clone();
        let earlier = earlier.iter().find(|check| check.gateway == gateway);
        let earlier = earlier.map(|check| check.accepted);
        if answer == Some(false) && earlier != answer {
            tracing::warn!(
                gateway,
                "a gateway refuses the secret in cluster.secret_file"
            );
        }
        let accepted = answer.or(earlier)?;
        Some(SecretCheck { gateway, accepted })
    }

    fn judge_secrets(&self, own: &mut SelfCheckResults, all: &[Participant]) {
        let this = Participant {
            role: self.role(),
            name: self.name.clone(),
            url: None,
            status: own.to_announcement(self.role()),
        };
        let wrong = this.has_wrong_secret(all);
        if std::mem::replace(&mut own.wrong_secret, wrong) != wrong {
            match wrong {
                true => tracing::error!("{WRONG_SECRET_ADVICE}"),
                false => tracing::info!("the secret of this member no longer counts as wrong"),
            }
        }
    }
}
