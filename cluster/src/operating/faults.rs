//! Finds what is wrong with a cluster whose members are all ready, by comparing their
//! announcements. `gavel cluster status` shows the messages, and a metric counts them by kind.

use std::collections::{BTreeMap, BTreeSet};

use super::MemberStatus;
use super::clocks::MAX_CLOCK_DIFFERENCE_MS;
use crate::gateway::{Announcement, Members};
use crate::rules::Millis;
use crate::rules::presence::Role;
use crate::rules::reception::SILENCE_THRESHOLD_MS;
use crate::transfer::wire;

/// An election takes a few seconds, or the heartbeat timeout after a machine has failed.
const MAX_ELECTION_MS: Millis = 15_000;
/// The maximum number of members that one list in a message names.
const MAX_NAMES: usize = 5;

/// What a [`Fault`] concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// A member has another protocol number.
    Version,
    /// A member cannot use a gateway's listener.
    Listener,
    /// A member's clock differs from the others.
    Clock,
    /// Gateways have different problem directories.
    Problems,
    /// Members differ in a setting that they should share.
    Settings,
    /// No gateway leads.
    Leader,
    /// A queue has a consumer that belongs to no live gateway.
    Consumer,
}

impl FaultKind {
    /// Each kind with its label in the metrics.
    pub const LABELS: [(Self, &str); 7] = [
        (Self::Version, "version"),
        (Self::Listener, "listener"),
        (Self::Clock, "clock"),
        (Self::Problems, "problems"),
        (Self::Settings, "settings"),
        (Self::Leader, "leader"),
        (Self::Consumer, "consumer"),
    ];
}

/// Something that an operator should correct.
#[derive(Debug)]
pub struct Fault {
    /// What it concerns.
    pub kind: FaultKind,
    /// Names the members, and says what to do.
    pub message: String,
}

/// A member that has announced itself recently.
struct Live {
    says: Announcement,
    status: MemberStatus,
}

impl Live {
    fn id(&self) -> String {
        format!("{} {}", self.says.role.name(), self.says.name)
    }
}

impl Members {
    /// Returns the faults that the recent announcements show. There are none while some
    /// announcements may be missing or delayed.
    #[must_use]
    pub fn faults(&self) -> Vec<Fault> {
        if !self.is_discovery_complete() {
            return Vec::new();
        }
        let mut live = Vec::new();
        self.for_each_member(|member| {
            if member.silent_ms < SILENCE_THRESHOLD_MS {
                let mut says = member.state.clone();
                let status = std::mem::take(&mut says.status);
                live.push(Live { says, status });
            }
        });
        let foreign = self.foreign_member().map(|member| member.to_string());
        let found = [
            (FaultKind::Version, Vec::from_iter(foreign)),
            (FaultKind::Listener, missing_listeners(&live)),
            (FaultKind::Listener, unreachable_listeners(&live)),
            (FaultKind::Clock, differing_clocks(&live)),
            (FaultKind::Problems, differing_problems(&live)),
            (FaultKind::Settings, differing_settings(&live)),
            (FaultKind::Leader, self.missing_leader()),
            (FaultKind::Consumer, self.surplus_consumers()),
        ];
        let mut faults = Vec::new();
        for (kind, messages) in found {
            faults.extend(messages.into_iter().map(|message| Fault { kind, message }));
        }
        faults
    }

    fn missing_leader(&self) -> Vec<String> {
        if self.time_without_leader() < MAX_ELECTION_MS {
            return Vec::new();
        }
        let message = "no gateway leads, so lost and deferred jobs are not queued; if a gateway is \
                       ready, check the consumers of the broker's queue `leader` with rabbitmqctl \
                       list_consumers";
        vec![message.to_owned()]
    }

    fn surplus_consumers(&self) -> Vec<String> {
        let describe = |(queue, surplus): (&String, &usize)| {
            format!(
                "the queue {queue} has more consumers than there are gateways ({surplus} more), so \
                 some of its messages reach none; find them with rabbitmqctl list_consumers and \
                 stop their programs, or restart the gateways one at a time"
            )
        };
        self.surplus_consumers.lock().iter().map(describe).collect()
    }
}

fn with_role(live: &[Live], role: Role) -> impl Iterator<Item = &Live> {
    live.iter().filter(move |member| member.says.role == role)
}

fn missing_listeners(live: &[Live]) -> Vec<String> {
    let mut messages = Vec::new();
    for gateway in with_role(live, Role::Gateway) {
        // A gateway announces no URL while it starts or stops.
        let is_serving = gateway.status.not_ready.is_none() && !gateway.says.draining;
        let has_others = live
            .iter()
            .any(|other| other.status.instance != gateway.status.instance);
        if gateway.says.url.is_none() && is_serving && has_others {
            messages.push(format!(
                "{}: it has no listener, so other members cannot fetch its problems; set \
                 cluster.listen",
                gateway.id()
            ));
        }
    }
    messages
}

fn unreachable_listeners(live: &[Live]) -> Vec<String> {
    // For each gateway or configured URL, the error of each member that has tried it.
    let mut failures = BTreeMap::<&str, BTreeMap<&str, &str>>::new();
    for member in live {
        for (target, error) in &member.status.unreachable {
            let errors = failures.entry(target).or_default();
            errors.insert(&member.says.name, error);
        }
    }
    let mut messages = Vec::new();
    for (target, errors) in failures {
        let members = names(errors.keys().copied());
        let error = errors.values().next().copied().unwrap_or_default();
        let gateway = with_role(live, Role::Gateway).find(|gateway| gateway.says.name == target);
        // A gateway that is silent or stopping has its own state in the list of members.
        if let Some(url) = gateway.and_then(|gateway| gateway.says.url.as_ref()) {
            messages.push(format!(
                "gateway {target}: {members} cannot reach its listener at {url} ({error}); check \
                 its cluster.listen and cluster.advertise, and the firewall"
            ));
        } else if wire::is_url(target) {
            messages.push(format!(
                "{members} cannot reach the listener at {target} ({error}); check cluster.gateways"
            ));
        }
    }
    messages
}

/// Compares each clock with the median one, so that all gateways blame the same members.
fn differing_clocks(live: &[Live]) -> Vec<String> {
    let mut clocks: Vec<(i64, &Live)> = live
        .iter()
        .filter_map(|member| Some((member.status.clock.offset_ms()?, member)))
        .collect();
    clocks.sort_by_key(|(offset_ms, _)| *offset_ms);
    let Some(&(median_ms, median)) = clocks.get(clocks.len().saturating_sub(1) / 2) else {
        return Vec::new();
    };
    let mut messages = Vec::new();
    for (offset_ms, member) in clocks {
        let difference_ms = offset_ms.abs_diff(median_ms);
        if difference_ms > MAX_CLOCK_DIFFERENCE_MS {
            let direction = if offset_ms > median_ms {
                "ahead of"
            } else {
                "behind"
            };
            messages.push(format!(
                "{}: its clock is {} s {direction} that of {}; synchronise the clocks with NTP",
                member.id(),
                difference_ms.saturating_add(500) / 1000,
                median.id()
            ));
        }
    }
    messages
}

fn differing_problems(live: &[Live]) -> Vec<String> {
    let Some(groups) = groups(live, Role::Gateway, |status| {
        status.problem_directories.as_ref()
    }) else {
        return Vec::new();
    };
    let named =
        with_role(live, Role::Gateway).flat_map(|gateway| &gateway.status.differing_problems);
    let named = BTreeSet::from_iter(named.map(String::as_str));
    let examples = if named.is_empty() {
        String::new()
    } else {
        format!(" in {}", names(named))
    };
    vec![format!(
        "the problem directories of the gateways differ{examples} ({groups}), so verdicts depend \
         on the gateway; give paths.problems the same content everywhere, and restart the gateways \
         that you change"
    )]
}

fn differing_settings(live: &[Live]) -> Vec<String> {
    let mut messages = Vec::new();
    for role in [Role::Gateway, Role::Judgehost] {
        let keys = with_role(live, role).flat_map(|member| member.status.settings.keys());
        for key in BTreeSet::from_iter(keys) {
            if let Some(groups) = groups(live, role, |status| status.settings.get(key)) {
                messages.push(format!(
                    "{key} differs between the {}s ({groups}); give all the same value",
                    role.name()
                ));
            }
        }
    }
    messages
}

/// Lists the members with a role by their values, unless all that announce one agree.
fn groups<'a>(
    live: &'a [Live],
    role: Role,
    value_of: impl Fn(&'a MemberStatus) -> Option<&'a String>,
) -> Option<String> {
    let mut by_value = BTreeMap::<&String, Vec<&str>>::new();
    for member in with_role(live, role) {
        if let Some(value) = value_of(&member.status) {
            by_value.entry(value).or_default().push(&member.says.name);
        }
    }
    let mut groups = Vec::from_iter(by_value.into_values().map(names));
    groups.sort();
    (groups.len() > 1).then(|| groups.join(" versus "))
}

fn names<'a>(all: impl IntoIterator<Item = &'a str>) -> String {
    let all = Vec::from_iter(all);
    if all.len() <= MAX_NAMES {
        return all.join(", ");
    }
    let rest = all.len() - MAX_NAMES;
    format!("{} and {rest} more", all[..MAX_NAMES].join(", "))
}

#[cfg(test)]
mod tests;
