//! Tracks the gateways and judgehosts that have announced themselves recently, for `/api/v1/system`
//! and for decisions that depend on live hosts.
//!
//! Every process announces itself over the live exchange, and is forgotten after a period of
//! silence. The table is bounded, so that a flood of names cannot exhaust memory.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Millis;

/// Maximum number of members, far above any real cluster. The member that has been silent the
/// longest is evicted first.
pub const MEMBERS_MAX: usize = 4096;

/// The role of a process in the cluster.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    serde::Deserialize,
    utoipa::ToSchema,
)]
#[serde(rename_all = "lowercase")]
#[schema(as = MemberRole)]
pub enum Role {
    /// Accepts submissions and serves verdicts.
    Gateway,
    /// Judges submissions.
    Judgehost,
}

/// One process as the system page shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Member<'a, T> {
    /// Its name, unique within its role.
    pub name: &'a str,
    /// The role of the process.
    pub role: Role,
    /// Milliseconds since its last announcement.
    pub silent_ms: Millis,
    /// Its last announcement.
    pub state: &'a T,
}

/// The table of live processes. `T` is the type of their announcements.
#[derive(Clone, Debug)]
pub struct Presence<T> {
    forget_after: Millis,
    members: BTreeMap<(Role, String), (Millis, T)>,
}

impl<T> Presence<T> {
    /// An empty table that forgets members that were silent for `forget_after`.
    #[must_use]
    pub fn new(forget_after: Millis) -> Self {
        Self {
            forget_after,
            members: BTreeMap::new(),
        }
    }

    /// Records an announcement.
    pub fn heard(&mut self, role: Role, name: &str, state: T, now: Millis) {
        self.forget(now);
        let key = (role, name.to_owned());
        if self.members.len() >= MEMBERS_MAX
            && !self.members.contains_key(&key)
            && let Some(quietest) = self
                .members
                .iter()
                .min_by_key(|(_, (heard, _))| *heard)
                .map(|(key, _)| key.clone())
        {
            self.members.remove(&quietest);
        }
        self.members.insert(key, (now, state));
    }

    /// Removes a process that has shut down.
    pub fn left(&mut self, role: Role, name: &str) {
        self.members.remove(&(role, name.to_owned()));
    }

    /// Drops members that were silent for too long.
    pub fn forget(&mut self, now: Millis) {
        let forget_after = self.forget_after;
        self.members
            .retain(|_, (heard, _)| now.saturating_sub(*heard) < forget_after);
    }

    /// Returns the members that are live at `now`, gateways first, sorted by name.
    pub fn members(&self, now: Millis) -> impl Iterator<Item = Member<'_, T>> {
        self.members
            .iter()
            .filter_map(move |((role, name), entry)| {
                let silent_ms = now.saturating_sub(entry.0);
                (silent_ms < self.forget_after).then_some(Member {
                    name,
                    role: *role,
                    silent_ms,
                    state: &entry.1,
                })
            })
    }

    /// Returns whether the named process is live at `now`.
    #[must_use]
    pub fn is_there(&self, role: Role, name: &str, now: Millis) -> bool {
        self.members
            .get(&(role, name.to_owned()))
            .is_some_and(|(heard, _)| now.saturating_sub(*heard) < self.forget_after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(presence: &Presence<u32>, now: Millis) -> Vec<(&str, Millis, u32)> {
        presence
            .members(now)
            .map(|member| (member.name, member.silent_ms, *member.state))
            .collect()
    }

    #[test]
    fn the_silent_are_forgotten_and_the_latest_word_counts() {
        let mut presence = Presence::new(15_000);
        presence.heard(Role::Judgehost, "b", 1, 0);
        presence.heard(Role::Judgehost, "b", 2, 5_000);
        presence.heard(Role::Gateway, "a", 3, 10_000);
        assert_eq!(names(&presence, 10_000), [("a", 0, 3), ("b", 5_000, 2)]);
        assert_eq!(names(&presence, 20_000), [("a", 10_000, 3)]);
        assert!(!presence.is_there(Role::Judgehost, "b", 20_000));
        assert!(!presence.is_there(Role::Judgehost, "a", 20_000));
        presence.left(Role::Gateway, "a");
        assert_eq!(names(&presence, 20_000), []);
    }

    #[test]
    fn the_table_is_bounded_and_the_quietest_makes_room() {
        let mut presence = Presence::new(1_000_000);
        for host in 0..=MEMBERS_MAX as u64 {
            presence.heard(Role::Judgehost, &format!("h{host}"), 0, host);
        }
        let now = MEMBERS_MAX as u64;
        assert_eq!(presence.members(now).count(), MEMBERS_MAX);
        assert!(!presence.is_there(Role::Judgehost, "h0", now));
        assert!(presence.is_there(Role::Judgehost, "h1", now));
    }
}
