//! Tracks the gateways and judgehosts that have announced themselves recently, for `/api/v1/system`
//! and for decisions that depend on live hosts.
//!
//! Every process announces itself over the live exchange, and is forgotten after a period of
//! silence. The table is bounded, so that a flood of names cannot exhaust memory.
//!
//! A new process replaces the one that had its name, because that is usually a restart. If the
//! replaced process announces itself again, the name is a duplicate and both are listed.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::Serialize;
use uuid::Uuid;

use super::Millis;

/// Maximum number of members, far above any real cluster. The member that has been silent the
/// longest is evicted first.
pub const MAX_MEMBERS: usize = 4096;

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

impl Role {
    /// Returns the role's name in lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Gateway => "gateway",
            Self::Judgehost => "judgehost",
        }
    }
}

/// One process as the system page shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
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
    members: BTreeMap<Key, Entry<T>>,
}

/// The role, name and instance id of a process.
type Key = (Role, String, Uuid);

#[derive(Clone, Debug)]
struct Entry<T> {
    last_seen: Millis,
    is_replaced: bool,
    state: T,
}

/// What an announcement shows about its process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnnouncementKind {
    /// The process has started or returned.
    New,
    /// The process was already listed.
    Known,
    /// The process still runs, although another one has taken its name.
    Duplicate,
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
    pub fn record_announcement(
        &mut self,
        role: Role,
        name: &str,
        instance: Uuid,
        state: T,
        now: Millis,
    ) -> AnnouncementKind {
        self.remove_expired(now);
        let key = (role, name.to_owned(), instance);
        let received = match self.members.get(&key) {
            None => AnnouncementKind::New,
            Some(entry) if entry.is_replaced => AnnouncementKind::Duplicate,
            Some(_) => AnnouncementKind::Known,
        };
        if received == AnnouncementKind::New {
            for (_, entry) in self.members.range_mut(instances(role, name)) {
                entry.is_replaced = true;
            }
        }
        if self.members.len() >= MAX_MEMBERS
            && received == AnnouncementKind::New
            && let Some(quietest) = self
                .members
                .iter()
                .min_by_key(|(_, entry)| entry.last_seen)
                .map(|(key, _)| key.clone())
        {
            self.members.remove(&quietest);
        }
        self.members.insert(
            key,
            Entry {
                last_seen: now,
                is_replaced: false,
                state,
            },
        );
        received
    }

    /// Returns the last announcement of a process.
    #[must_use]
    pub fn state_of(&self, role: Role, name: &str, instance: Uuid) -> Option<&T> {
        let entry = self.members.get(&(role, name.to_owned(), instance))?;
        Some(&entry.state)
    }

    /// Drops members that were silent for too long.
    pub fn remove_expired(&mut self, now: Millis) {
        let forget_after = self.forget_after;
        self.members
            .retain(|_, entry| now.saturating_sub(entry.last_seen) < forget_after);
    }

    /// Returns the members that are live at `now`, gateways first, sorted by name.
    pub fn members(&self, now: Millis) -> impl Iterator<Item = Member<'_, T>> {
        self.members
            .iter()
            .filter_map(move |((role, name, _), entry)| {
                let silent_ms = now.saturating_sub(entry.last_seen);
                (silent_ms < self.forget_after && !entry.is_replaced).then_some(Member {
                    name,
                    role: *role,
                    silent_ms,
                    state: &entry.state,
                })
            })
    }

    /// Returns whether the named process is live at `now`.
    #[must_use]
    pub fn is_live(&self, role: Role, name: &str, now: Millis) -> bool {
        self.members
            .range(instances(role, name))
            .any(|(_, entry)| now.saturating_sub(entry.last_seen) < self.forget_after)
    }
}

fn instances(role: Role, name: &str) -> RangeInclusive<Key> {
    (role, name.to_owned(), Uuid::nil())..=(role, name.to_owned(), Uuid::max())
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
    fn silent_members_expire_and_the_latest_announcement_wins() {
        let mut presence = Presence::new(15_000);
        presence.record_announcement(Role::Judgehost, "b", Uuid::nil(), 1, 0);
        presence.record_announcement(Role::Judgehost, "b", Uuid::nil(), 2, 5_000);
        presence.record_announcement(Role::Gateway, "a", Uuid::nil(), 3, 10_000);
        assert_eq!(names(&presence, 10_000), [("a", 0, 3), ("b", 5_000, 2)]);
        assert_eq!(names(&presence, 20_000), [("a", 10_000, 3)]);
        assert!(!presence.is_live(Role::Judgehost, "b", 20_000));
        assert!(!presence.is_live(Role::Judgehost, "a", 20_000));
    }

    #[test]
    fn a_name_is_a_duplicate_only_if_the_replaced_process_is_heard_again() {
        let mut presence = Presence::new(15_000);
        let mut hear = |instance: u32, now| {
            let id = Uuid::from_u128(instance.into());
            (
                presence.record_announcement(Role::Judgehost, "a", id, instance, now),
                presence.members(now).count(),
            )
        };
        assert_eq!(hear(1, 0), (AnnouncementKind::New, 1));
        assert_eq!(hear(2, 1), (AnnouncementKind::New, 1));
        assert_eq!(hear(2, 2), (AnnouncementKind::Known, 1));
        assert_eq!(hear(1, 3), (AnnouncementKind::Duplicate, 2));
        assert_eq!(hear(2, 9_000), (AnnouncementKind::Known, 2));
        assert_eq!(hear(2, 16_000), (AnnouncementKind::Known, 1));
    }

    #[test]
    fn full_member_table_evicts_the_longest_silent_member() {
        let mut presence = Presence::new(1_000_000);
        for host in 0..=MAX_MEMBERS as u64 {
            presence.record_announcement(
                Role::Judgehost,
                &format!("h{host}"),
                Uuid::nil(),
                0,
                host,
            );
        }
        let now = MAX_MEMBERS as u64;
        assert_eq!(presence.members(now).count(), MAX_MEMBERS);
        assert!(!presence.is_live(Role::Judgehost, "h0", now));
        assert!(presence.is_live(Role::Judgehost, "h1", now));
    }
}
