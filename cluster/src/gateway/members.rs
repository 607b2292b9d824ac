//! Tracks the live processes of the cluster through their announcements.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actors::calibration::Calibration;
use actors::pool::PoolKind;
use judging::ids::{JudgementId, LanguageId, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use supervision::clock::Clock;
use tokio::sync::watch;

use super::AnnouncedToolchain;
use crate::operating::{MemberStatus, SelfCheckResults};
use crate::protocol::ForeignMember;
use crate::rules::Millis;
use crate::rules::passing::HostAvailability;
use crate::rules::presence::{AnnouncementKind, Member, Presence, Role};
use crate::rules::reception::{Reception, SILENCE_THRESHOLD_MS};
use crate::transfer::{TrustedListeners, wire};

/// A process that has been silent for this long is considered gone.
pub(super) const FORGET_AFTER: Millis = 15_000;
/// The interval between checks whether all members are known.
const DISCOVERY_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The retry delay to report while all judgehosts are unfit. They do not announce when they will
/// recover.
const UNFIT: Millis = 5000;

/// The status that a process announces about itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Announcement {
    /// The role of the process.
    pub role: Role,
    /// Its name, unique within its role.
    pub name: String,
    /// The version of the program.
    pub version: String,
    /// Its protocol number. All members of a cluster have the same.
    pub protocol: u32,
    /// Its processor architecture, such as `aarch64`.
    #[serde(default)]
    pub architecture: String,
    /// Its readiness and the results of its checks.
    #[serde(default)]
    pub status: MemberStatus,
    /// Gateways only: the URL at which judgehosts and other gateways reach it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Gateways only: the sequence number of the last event that it has read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    /// Gateways only: the digest of its uploaded packages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inventory: Option<String>,
    /// Gateways only: the digest of its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// Gateways only: the number of imported problems whose tests wait for a judgehost.
    #[serde(default)]
    pub waiting_builds: usize,
    /// Gateways only: the number of uploads that wait for a judgehost to try them.
    #[serde(default)]
    pub waiting_trials: usize,
    /// Gateways only: whether it is about to publish changes that the others lack.
    #[serde(default)]
    pub repairing: bool,
    /// Gateways only: whether it is the leader.
    #[serde(default)]
    pub leads: bool,
    /// Judgehosts only: the number of programs that it can run concurrently.
    #[serde(default)]
    pub slots: usize,
    /// Judgehosts only: whether it tries uploaded problems.
    #[serde(default)]
    pub tries_uploads: bool,
    /// Judgehosts only: its pools, each with its sandbox backend.
    #[serde(default)]
    #[serde(rename = "walls")]
    pub backends: Vec<(PoolKind, String)>,
    /// Judgehosts only: the kinds of work that it serves, in any of its pools.
    #[serde(default)]
    pub serves: Vec<PoolKind>,
    /// Judgehosts only: the kinds of work for which the circuit breakers of all its pools are open,
    /// each with the milliseconds until a pool may work again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<(PoolKind, u64)>,
    /// Judgehosts only: the ids of the working languages.
    #[serde(default)]
    pub languages: Vec<String>,
    /// Judgehosts only: the toolchains of those languages, by id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub toolchains: BTreeMap<String, AnnouncedToolchain>,
    /// Judgehosts only: whether other languages are still being tested.
    #[serde(default)]
    pub testing: bool,
    /// Judgehosts only: the running judgements.
    #[serde(default)]
    pub running: Vec<JudgementId>,
    /// Jobs that the process holds without running them. A judgehost is fetching their files, and a
    /// gateway is looking for a judgehost.
    #[serde(default)]
    pub resting: Vec<JudgementId>,
    /// The machine's one-minute load average.
    #[serde(default)]
    pub load: f64,
    /// Whether the process accepts no more work: it is shutting down, or is a drained judgehost.
    #[serde(default)]
    pub draining: bool,
    /// Judgehosts only: the reason why it accepts no work, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfit: Option<String>,
    /// Why it leaves its work to other members until it has recovered, such as a full disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sick: Option<String>,
    /// Judgehosts only: the time of its calibration program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calibration: Option<Calibration>,
    /// Judgehosts only: the memory that its pools offer to programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub memory: Vec<actors::pool::MemoryOffer>,
}

impl Announcement {
    /// Whether it is neither unfit nor sick.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.unfit.is_none() && self.sick.is_none()
    }

    /// Returns all judgements that the process runs or holds.
    pub(super) fn at(&self) -> impl Iterator<Item = &JudgementId> {
        self.running.iter().chain(&self.resting)
    }
}

/// The live processes of the cluster.
pub struct Members {
    clock: Arc<dyn Clock>,
    presence: Mutex<Presence<Announcement>>,
    gateways: watch::Sender<Vec<String>>,
    /// The revision of the environments that a gateway has announced last.
    pub(super) environments: watch::Sender<u64>,
    own: Mutex<SelfCheckResults>,
    /// The random token of this process, which is never announced or stored.
    pub(super) token: uuid::Uuid,
    /// The certificates that gateways have announced.
    pub(super) listeners: TrustedListeners,
    /// Gateway URLs from the configuration.
    configured: Vec<String>,
    /// The number of announcements received.
    pub(super) announcements: AtomicU64,
    /// Judgements whose jobs this process holds.
    pub(super) resting: Mutex<Vec<JudgementId>>,
    /// Has a further reference for each build or trial that this process works on.
    pub(crate) builds: Arc<()>,
    /// The process of each gateway that has last reported its start to this one.
    pub(super) started: Mutex<BTreeMap<String, uuid::Uuid>>,
    /// The queues that have more consumers than there are gateways, each with the difference.
    pub(crate) surplus_consumers: Mutex<BTreeMap<String, usize>>,
    /// The time at which a gateway has last announced that it leads.
    led_at: AtomicU64,
    /// It is `None` while this process has no subscription to announcements.
    reception: Mutex<Option<Reception>>,
    /// The last member that has announced another protocol, and when.
    foreign: Mutex<Option<(ForeignMember, Millis)>>,
}

impl Members {
    /// Creates a table that knows only the configured gateways.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, configured: Vec<String>) -> Arc<Self> {
        Arc::new(Self {
            clock,
            presence: Mutex::new(Presence::new(FORGET_AFTER)),
            // No listener is trusted before the first announcement.
            gateways: watch::Sender::default(),
            environments: watch::Sender::default(),
            own: Mutex::new(SelfCheckResults::starting()),
            token: uuid::Uuid::new_v4(),
            listeners: TrustedListeners::default(),
            configured: configured.iter().map(|url| wire::with_tls(url)).collect(),
            announcements: AtomicU64::new(0),
            resting: Mutex::default(),
            builds: Arc::default(),
            started: Mutex::default(),
            surplus_consumers: Mutex::default(),
            led_at: AtomicU64::new(0),
            reception: Mutex::default(),
            foreign: Mutex::default(),
        })
    }

    fn now(&self) -> Millis {
        self.clock.monotonic_ms()
    }

    /// Returns the time on the clock of this process.
    pub(crate) fn wall_now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Records an announcement. Returns whether the process is new.
    pub(crate) fn record_announcement(&self, announcement: Announcement) -> bool {
        let mut announcement = announcement.with_valid_languages();
        let now = self.now();
        if announcement.status.instance == self.process_instance_id()
            && let Some(reception) = &mut *self.reception.lock()
        {
            reception.record_echo(now);
        }
        let mut presence = self.presence.lock();
        let role = announcement.role;
        let name = announcement.name.clone();
        if role == Role::Gateway && announcement.leads {
            self.led_at.store(now, Ordering::Relaxed);
        }
        let status = &mut announcement.status;
        let instance = status.instance;
        let revision = status.environments.as_ref().map(|own| own.revision);
        if let Some(sent_at) = status.sent_at {
            if let Some(known) = presence.state_of(role, &name, instance) {
                status.clock = known.status.clock.clone();
            }
            let offset = sent_at.millis_since(self.wall_now());
            status.clock.add(offset);
        }
        let received = presence.record_announcement(role, &name, instance, announcement, now);
        if received == AnnouncementKind::Duplicate {
            tracing::error!(?role, name, "two members have the same cluster.name");
        }
        if role == Role::Gateway {
            let fingerprints = presence
                .members(now)
                .filter(|member| member.role == role && member.name == name)
                .filter_map(|member| member.state.status.certificate_fingerprint.clone());
            self.listeners.set(&name, fingerprints.collect());
        }
        let announced = presence
            .members(now)
            .filter_map(|member| member.state.url.clone());
        let mut urls: Vec<String> = self.configured.iter().cloned().chain(announced).collect();
        drop(presence);
        self.announcements.fetch_add(1, Ordering::Release);
        if let (Role::Gateway, Some(revision)) = (role, revision) {
            replace(&self.environments, revision);
        }
        urls.sort();
        urls.dedup();
        replace(&self.gateways, urls);
        received == AnnouncementKind::New
    }

    /// Returns what this process has found out about itself.
    #[must_use]
    pub fn self_check_results(&self) -> SelfCheckResults {
        self.own.lock().clone()
    }

    pub(crate) fn set_own_status(&self, status: SelfCheckResults) {
        *self.own.lock() = status;
    }

    /// Returns the gateway URLs from the configuration.
    pub(crate) fn configured_gateways(&self) -> &[String] {
        &self.configured
    }

    /// Returns the listeners that this process trusts, now and after later announcements.
    #[must_use]
    pub fn trusted_listeners(&self) -> TrustedListeners {
        self.listeners.clone()
    }

    /// Watches the URLs of the gateways.
    #[must_use]
    pub fn watch_gateway_urls(&self) -> watch::Receiver<Vec<String>> {
        self.gateways.subscribe()
    }

    /// Records that this process has subscribed to the announcements for a role.
    pub(crate) fn start_listening(&self, role: Role) {
        *self.reception.lock() = Some(Reception::new(role, self.now()));
    }

    /// Records that the subscription has ended.
    pub(super) fn stop_listening(&self) {
        *self.reception.lock() = None;
    }

    /// Returns whether this process knows all members. Otherwise, as during an alarm of the broker,
    /// nothing follows from the silence of a member.
    pub fn is_discovery_complete(&self) -> bool {
        let reception = *self.reception.lock();
        reception.is_some_and(|it| it.is_complete(self.now()))
    }

    /// Waits until this process knows all members.
    pub async fn wait_for_discovery(&self) {
        while !self.is_discovery_complete() {
            tokio::time::sleep(DISCOVERY_POLL_INTERVAL).await;
        }
    }

    /// Returns for how long this process has been receiving announcements, but none of a leader.
    pub(crate) fn time_without_leader(&self) -> Millis {
        let now = self.now();
        let reception = *self.reception.lock();
        let Some(receiving_since) = reception.and_then(|it| it.uninterrupted_since(now)) else {
            return 0;
        };
        let led_at = self.led_at.load(Ordering::Relaxed);
        now.saturating_sub(led_at.max(receiving_since))
    }

    /// Notes the announcement of a member with another protocol, which counts for nothing else.
    pub(super) fn record_foreign_member(&self, member: ForeignMember) {
        *self.foreign.lock() = Some((member, self.now()));
    }

    /// Returns the member with another protocol that was heard last, unless it is gone.
    pub(crate) fn foreign_member(&self) -> Option<ForeignMember> {
        let (member, heard_at) = self.foreign.lock().clone()?;
        (self.now().saturating_sub(heard_at) < FORGET_AFTER).then_some(member)
    }

    /// Calls `look` for each member.
    pub fn for_each_member(&self, mut look: impl FnMut(&Member<'_, Announcement>)) {
        let now = self.now();
        let presence = self.presence.lock();
        presence.members(now).for_each(|member| look(&member));
    }

    /// If every judgehost that could judge this kind of work and language is unfit or has no
    /// working pool for it, returns the time until the first may recover. Returns `None` if there
    /// is no such judgehost at all, so that the work waits for one.
    #[must_use]
    pub fn retry_after(&self, kind: PoolKind, language: Option<&str>) -> Option<Duration> {
        let presence = self.presence.lock();
        let could = |member: &Member<'_, Announcement>| {
            let state = member.state;
            let speaks =
                |language| state.testing || state.languages.iter().any(|id| id == language);
            state.serves.contains(&kind) && language.is_none_or(speaks)
        };
        let waits = presence.members(self.now()).filter(could).map(|member| {
            let broken = member.state.broken.iter().find(|(of, _)| *of == kind);
            let wait = broken.map(|(_, wait)| wait.saturating_sub(member.silent_ms));
            wait.or(member.state.unfit.as_ref().map(|_| UNFIT))
        });
        waits.min()?.map(Duration::from_millis)
    }

    /// Returns the judgements that each member has announced.
    pub(super) fn running(&self) -> Vec<(String, Vec<JudgementId>)> {
        let mut running = Vec::new();
        self.for_each_member(|member| {
            let ids = member.state.at().copied();
            running.push((key(member.state), ids.collect()));
        });
        running
    }

    /// Returns whether a judgehost has announced this judgement.
    pub(super) fn is_judged(&self, judgement: JudgementId) -> bool {
        let mut is_judged = false;
        self.for_each_member(|member| {
            let host = member.role == Role::Judgehost;
            is_judged |= host && member.state.at().any(|id| *id == judgement);
        });
        is_judged
    }

    /// Returns whether a judgehost that is not in `unable` is available for this kind of work and
    /// language, and whether any judgehost has the language at all.
    pub(super) fn who_judges(
        &self,
        kind: PoolKind,
        language: &LanguageId,
        unable: &BTreeSet<String>,
    ) -> (HostAvailability, bool) {
        // Answers to a submit-answer problem need no toolchain.
        let has = |all: &[String]| {
            language.as_str() == "answer" || all.iter().any(|id| id == language.as_str())
        };
        // A host that lacks the language says nothing about another one with the same name.
        let mut unable = unable.clone();
        self.for_each_member(|member| {
            let state = member.state;
            let speaks = has(&state.languages);
            if member.role == Role::Judgehost && !speaks && !state.testing {
                unable.remove(member.name);
            }
        });
        let mut who = match self.is_discovery_complete() {
            true => HostAvailability::Nobody,
            false => HostAvailability::Later,
        };
        let mut has_language = false;
        self.for_each_member(|member| {
            let state = member.state;
            let speaks = has(&state.languages);
            has_language |= speaks;
            let could = state.serves.contains(&kind) && !unable.contains(member.name);
            if member.role != Role::Judgehost || !could {
                return;
            }
            if speaks && !state.draining && state.is_healthy() {
                who = HostAvailability::Now;
            } else if speaks || state.testing {
                who = who.max(HostAvailability::Later);
            }
        });
        (who, has_language)
    }

    /// Announces that this process holds a job, until the returned guard is dropped.
    pub(super) fn rests(&self, judgement: JudgementId) -> RestingGuard<'_> {
        self.resting.lock().push(judgement);
        RestingGuard {
            members: self,
            judgement,
        }
    }

    /// Counts the slots of all judgehosts that accept this kind of work.
    pub(super) fn slots_for(&self, kind: PoolKind) -> usize {
        let mut slots = 0;
        self.for_each_member(|member| {
            let state = member.state;
            let takes = member.role == Role::Judgehost && !state.draining && state.is_healthy();
            if takes && state.serves.contains(&kind) {
                slots += state.slots.max(1);
            }
        });
        slots
    }

    /// Counts the slots that accept the kind of work with the most.
    #[must_use]
    pub fn slots(&self) -> usize {
        let kinds = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted].into_iter();
        kinds.map(|kind| self.slots_for(kind)).max().unwrap_or(0)
    }

    /// Returns whether any judgehost accepts this kind of work.
    pub(super) fn serves(&self, kind: PoolKind) -> bool {
        self.slots_for(kind) > 0
    }

    /// Returns the calibration of each judgehost that has one.
    #[must_use]
    pub fn calibrations(&self) -> Vec<(String, Calibration)> {
        let mut all = Vec::new();
        self.for_each_member(|member| {
            all.extend(
                member
                    .state
                    .calibration
                    .map(|calibration| (member.name.to_owned(), calibration)),
            );
        });
        all
    }

    /// Counts the live gateways, including this one.
    pub(super) fn gateway_count(&self) -> usize {
        let mut count = 0;
        self.for_each_member(|member| count += usize::from(member.role == Role::Gateway));
        count.max(1)
    }

    /// Names enough healthy judgehosts for each to tell whether there is another one. Returns
    /// `None` while some may not have been heard.
    #[must_use]
    pub fn some_healthy_judgehosts(&self) -> Option<Vec<String>> {
        let mut names = Vec::new();
        self.for_each_member(|member| {
            let state = member.state;
            let takes_jobs = !state.serves.is_empty() && !state.draining && state.is_healthy();
            if member.role == Role::Judgehost && takes_jobs && names.len() < 2 {
                names.push(member.name.to_owned());
            }
        });
        self.is_discovery_complete().then_some(names)
    }

    /// Returns whether a gateway with another name is ready and accepts submissions.
    #[must_use]
    pub fn has_other_accepting_gateway(&self, name: &str) -> bool {
        let mut found = false;
        self.for_each_member(|member| {
            let is_other = member.role == Role::Gateway && member.name != name;
            let accepts = member.state.status.not_ready.is_none() && member.state.is_healthy();
            found |= is_other && accepts && member.silent_ms < SILENCE_THRESHOLD_MS;
        });
        found
    }

    /// Returns whether the named gateway is live.
    #[must_use]
    pub fn is_gateway_live(&self, name: &str) -> bool {
        let now = self.now();
        self.presence.lock().is_live(Role::Gateway, name, now)
    }
}

/// A guard for a job that this process holds.
pub(super) struct RestingGuard<'a> {
    members: &'a Members,
    judgement: JudgementId,
}

impl Drop for RestingGuard<'_> {
    fn drop(&mut self) {
        let mut resting = self.members.resting.lock();
        if let Some(at) = resting.iter().position(|id| *id == self.judgement) {
            resting.swap_remove(at);
        }
    }
}

/// Sets a watched value, and notifies its receivers only when it changes.
fn replace<T: PartialEq>(sender: &watch::Sender<T>, new: T) {
    sender.send_if_modified(|known| {
        let changed = *known != new;
        *known = new;
        changed
    });
}

/// Returns the routing key of an announcement. The broker does not let judgehosts use a gateway's
/// key.
pub(super) fn key(announcement: &Announcement) -> String {
    let role = announcement.role.name();
    format!("host.{role}.{}", announcement.name)
}
