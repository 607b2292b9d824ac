//! The processes of the cluster that are there, by what they announce.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::pool::PoolKind;
use judging::ids::{JudgementId, LanguageId};
use judging::records::PACKAGE;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::rules::Millis;
use crate::rules::passing::Who;
use crate::rules::presence::{Member, Presence, Role};

/// A process that was silent for so long counts as gone.
pub(super) const FORGET_AFTER: Millis = 15_000;
/// Who has listened for so long has heard everybody: a little more than from one announcement to the next.
const ROUND: Millis = 2500;

/// When to ask again while all judgehosts are unfit, which do not say for how long.
const UNFIT: Millis = 5000;

/// What a process says of itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Announcement {
    /// What it is.
    pub role: Role,
    /// Its name, unique within its role.
    pub name: String,
    /// The version of the program.
    pub version: String,
    /// Gateways: where judgehosts and other gateways reach it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Gateways: how far they have read, as a sequence number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    /// Gateways: the digest of the uploaded packages that it has; others ask it when theirs is another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inventory: Option<String>,
    /// Gateways: the kinds of records that it acts on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reads: Vec<String>,
    /// Gateways: the digest of its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// Gateways: whether it leads.
    #[serde(default)]
    pub leads: bool,
    /// Judgehosts: programs at once.
    #[serde(default)]
    pub slots: usize,
    /// Judgehosts: pools it has, with the wall of each.
    #[serde(default)]
    pub walls: Vec<(PoolKind, String)>,
    /// Judgehosts: the kinds of work that it serves, by whatever pool.
    #[serde(default)]
    pub serves: Vec<PoolKind>,
    /// Judgehosts: those for which the breakers of all its pools are open, with the milliseconds until one may work again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<(PoolKind, u64)>,
    /// Judgehosts: languages that work, by id.
    #[serde(default)]
    pub languages: Vec<String>,
    /// Judgehosts: whether other languages are still being tried out.
    #[serde(default)]
    pub testing: bool,
    /// Judgehosts: what they judge.
    #[serde(default)]
    pub running: Vec<JudgementId>,
    /// Jobs that rest there: a judgehost fetches what they need, a gateway looks for a judgehost.
    #[serde(default)]
    pub resting: Vec<JudgementId>,
    /// The load of the machine over the last minute.
    #[serde(default)]
    pub load: f64,
    /// Whether it takes nothing more because it ends.
    #[serde(default)]
    pub draining: bool,
    /// Judgehosts: why they take nothing, if they do not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfit: Option<String>,
}

impl Announcement {
    /// Whether it is a gateway that would not act on records of a kind.
    fn passes_over(&self, kind: &str) -> bool {
        self.role == Role::Gateway && !self.reads.iter().any(|read| read == kind)
    }

    /// All judgements that it works on or keeps.
    pub(super) fn at(&self) -> impl Iterator<Item = &JudgementId> {
        self.running.iter().chain(&self.resting)
    }
}

/// A gateway that shows its uploaded packages to others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its name among gateways.
    pub name: String,
    /// Where it is asked.
    pub url: String,
    /// The digest of what it has.
    pub inventory: String,
}

/// The processes of the cluster that are there.
pub struct Members {
    clock: Arc<dyn Clock>,
    presence: Mutex<Presence<Announcement>>,
    gateways: watch::Sender<Vec<String>>,
    peers: watch::Sender<Vec<Peer>>,
    /// Gateways that the configuration names.
    configured: Vec<String>,
    /// Judgements whose jobs rest in this process.
    pub(super) resting: Mutex<Vec<JudgementId>>,
    /// Since when this process hears the others.
    listening: Mutex<Option<Millis>>,
}

impl Members {
    /// Knows nobody yet but the gateways of the configuration.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, configured: Vec<String>) -> Arc<Self> {
        Arc::new(Self {
            clock,
            presence: Mutex::new(Presence::new(FORGET_AFTER)),
            gateways: watch::Sender::new(configured.clone()),
            peers: watch::Sender::default(),
            configured,
            resting: Mutex::default(),
            listening: Mutex::default(),
        })
    }

    fn now(&self) -> Millis {
        self.clock.monotonic_ms()
    }

    /// Takes note of an announcement. Whether its process was not there before.
    pub(super) fn heard(&self, announcement: Announcement) -> bool {
        let now = self.now();
        let mut presence = self.presence.lock();
        let (role, name) = (announcement.role, announcement.name.clone());
        let is_new = !presence.is_there(role, &name, now);
        presence.heard(role, &name, announcement, now);
        let announced = presence
            .members(now)
            .filter_map(|member| member.state.url.clone());
        let mut urls: Vec<String> = self.configured.iter().cloned().chain(announced).collect();
        let is_older = |member: Member<'_, Announcement>| member.state.passes_over(PACKAGE);
        let by_lists = presence.members(now).any(is_older);
        let peers = presence.members(now).filter(|_| by_lists);
        let peers = peers.filter_map(peer).collect();
        drop(presence);
        urls.sort();
        urls.dedup();
        replace(&self.gateways, urls);
        replace(&self.peers, peers);
        is_new
    }

    /// Where gateways are reached, as they come and go.
    #[must_use]
    pub fn gateways(&self) -> watch::Receiver<Vec<String>> {
        self.gateways.subscribe()
    }

    /// Gateways that are to be asked for their uploaded packages, as they and what they have change: none once all read records.
    #[must_use]
    pub fn peers(&self) -> watch::Receiver<Vec<Peer>> {
        self.peers.subscribe()
    }

    /// Takes note that this process begins or ceases to hear the others.
    pub(super) fn listens(&self, listens: bool) {
        *self.listening.lock() = listens.then(|| self.now());
    }

    /// Whether everybody who is there has been heard.
    pub fn are_known(&self) -> bool {
        let since = *self.listening.lock();
        since.is_some_and(|since| self.now().saturating_sub(since) >= ROUND)
    }

    /// A gateway that would not act on records of a kind.
    pub fn passing_over(&self, kind: &str) -> Option<String> {
        let presence = self.presence.lock();
        let mut members = presence.members(self.now());
        let found = members.find(|member| member.state.passes_over(kind));
        found.map(|member| member.name.to_owned())
    }

    /// Looks at all members.
    pub fn each(&self, mut look: impl FnMut(&Member<'_, Announcement>)) {
        let now = self.now();
        let presence = self.presence.lock();
        presence.members(now).for_each(|member| look(&member));
    }

    /// Whether there are judgehosts, and none of them has a language or is still trying some out.
    #[must_use]
    pub fn lack(&self, language: &LanguageId) -> bool {
        let (mut hosts, mut may_have_it) = (0, false);
        self.each(|member| {
            if member.role == Role::Judgehost {
                hosts += 1;
                let mut spoken = member.state.languages.iter();
                may_have_it |= member.state.testing || spoken.any(|id| id == language.as_str());
            }
        });
        hosts > 0 && !may_have_it
    }

    /// When the first judgehost may work again, if all that could judge a kind of work in a language are unfit or have no pool for it. Without
    /// any such judgehost work waits for one.
    #[must_use]
    pub fn back_in(&self, kind: PoolKind, language: Option<&str>) -> Option<Duration> {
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

    /// What each member says that it works on.
    pub(super) fn running(&self) -> Vec<(String, Vec<JudgementId>)> {
        let mut running = Vec::new();
        self.each(|member| {
            let ids = member.state.at().copied();
            running.push((key(member.state), ids.collect()));
        });
        running
    }

    /// Whether a judgehost says that it is at this judgement.
    pub(super) fn is_judged(&self, judgement: JudgementId) -> bool {
        let mut is_judged = false;
        self.each(|member| {
            let host = member.role == Role::Judgehost;
            is_judged |= host && member.state.at().any(|id| *id == judgement);
        });
        is_judged
    }

    /// Whether a judgehost is there for work of this kind in a language, leaving out those that are `unable` to do it; and whether
    /// any judgehost has the language at all.
    pub(super) fn who_judges(
        &self,
        kind: PoolKind,
        language: &LanguageId,
        unable: &BTreeSet<String>,
    ) -> (Who, bool) {
        let (mut who, mut is_spoken) = (Who::Nobody, false);
        self.each(|member| {
            let state = member.state;
            let speaks = state.languages.iter().any(|id| id == language.as_str());
            is_spoken |= speaks;
            let could = state.serves.contains(&kind) && !unable.contains(member.name);
            if member.role != Role::Judgehost || !could {
                return;
            }
            if speaks && !state.draining && state.unfit.is_none() {
                who = Who::Now;
            } else if speaks || state.testing {
                who = who.max(Who::Later);
            }
        });
        (who, is_spoken)
    }

    /// Says that a job rests here, until the answer is dropped.
    pub(super) fn rests(&self, judgement: JudgementId) -> Rests<'_> {
        self.resting.lock().push(judgement);
        Rests {
            members: self,
            judgement,
        }
    }

    /// The slots of all judgehosts that take work of this kind.
    pub(super) fn slots_for(&self, kind: PoolKind) -> usize {
        let mut slots = 0;
        self.each(|member| {
            let state = member.state;
            let takes = member.role == Role::Judgehost && !state.draining && state.unfit.is_none();
            if takes && state.serves.contains(&kind) {
                slots += state.slots.max(1);
            }
        });
        slots
    }

    /// Whether a judgehost is there that takes work of this kind.
    pub(super) fn serves(&self, kind: PoolKind) -> bool {
        self.slots_for(kind) > 0
    }

    /// How many gateways are there, this one included.
    pub(super) fn gateway_count(&self) -> usize {
        let mut count = 0;
        self.each(|member| count += usize::from(member.role == Role::Gateway));
        count.max(1)
    }

    /// Whether a gateway is there.
    #[must_use]
    pub fn has_gateway(&self, name: &str) -> bool {
        let now = self.now();
        self.presence.lock().is_there(Role::Gateway, name, now)
    }
}

/// A job that rests in this process.
pub(super) struct Rests<'a> {
    members: &'a Members,
    judgement: JudgementId,
}

impl Drop for Rests<'_> {
    fn drop(&mut self) {
        let mut resting = self.members.resting.lock();
        if let Some(at) = resting.iter().position(|id| *id == self.judgement) {
            resting.swap_remove(at);
        }
    }
}

fn peer(member: Member<'_, Announcement>) -> Option<Peer> {
    Some(Peer {
        name: member.name.to_owned(),
        url: member.state.url.clone()?,
        inventory: member.state.inventory.clone()?,
    })
}

/// Sets a watched value, and notifies its receivers only when it changes.
fn replace<T: PartialEq>(sender: &watch::Sender<T>, new: T) {
    sender.send_if_modified(|known| {
        let changed = *known != new;
        *known = new;
        changed
    });
}

/// The routing key of an announcement. The broker lets judgehosts use none of a gateway.
pub(super) fn key(announcement: &Announcement) -> String {
    let role = match announcement.role {
        Role::Gateway => "gateway",
        Role::Judgehost => "judgehost",
    };
    format!("host.{role}.{}", announcement.name)
}
