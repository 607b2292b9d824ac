//! Finds the sessions that follow the submissions of a contest. A contestant only gets its own and
//! those of its team, so a submission costs nothing for the other contestants.

use std::collections::HashMap;
use std::sync::Arc;

use judging::ids::{TeamId, UserId};
use judging::submissions::Submission;

use super::Outbox;
use crate::scoreboard::UpdateCost;

/// What a subscriber needs of a topic.
#[derive(Clone, Debug)]
pub enum TopicFilter {
    /// The whole topic.
    Everything,
    /// Of a contest's submissions, those of this user or team.
    Own(UserId, TeamId),
    /// Of a scoreboard, a compact form or a few rows.
    FewRows,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum Key {
    Everything,
    User(UserId),
    Team(TeamId),
}

/// The subscribers of one contest's submissions.
#[derive(Default)]
pub(super) struct Entrants {
    by_key: HashMap<Key, HashMap<u64, Arc<Outbox>>>,
    keys: HashMap<u64, Vec<Key>>,
}

impl TopicFilter {
    pub(super) fn traffic(&self) -> UpdateCost {
        match self {
            Self::FewRows => UpdateCost::Light,
            Self::Everything | Self::Own(..) => UpdateCost::Heavy,
        }
    }
}

impl Entrants {
    pub(super) fn add(&mut self, session: u64, outbox: &Arc<Outbox>, interest: TopicFilter) {
        let keys = match interest {
            TopicFilter::Own(user, team) => vec![Key::User(user), Key::Team(team)],
            TopicFilter::Everything | TopicFilter::FewRows => vec![Key::Everything],
        };
        for key in &keys {
            self.by_key
                .entry(key.clone())
                .or_default()
                .insert(session, Arc::clone(outbox));
        }
        self.keys.insert(session, keys);
    }

    /// Removes a session, and returns whether it was the last.
    pub(super) fn remove(&mut self, session: u64) -> bool {
        for key in self.keys.remove(&session).unwrap_or_default() {
            if let Some(sessions) = self.by_key.get_mut(&key) {
                sessions.remove(&session);
                if sessions.is_empty() {
                    self.by_key.remove(&key);
                }
            }
        }
        self.keys.is_empty()
    }

    /// Returns the sessions that a submission may concern.
    pub(super) fn of(&self, submission: &Submission) -> HashMap<&u64, &Arc<Outbox>> {
        let keys = [Key::Everything, Key::User(submission.user.clone())].into_iter();
        let keys = keys.chain(submission.team.clone().map(Key::Team));
        keys.filter_map(|key| self.by_key.get(&key))
            .flatten()
            .collect()
    }
}
