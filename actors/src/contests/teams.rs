//! Reads the teams of finished contests from the store, and decides when they leave memory again.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

use contests::records::{CONTEST_PARTS, split_key};
use contests::{Contest, Figures, Phase, TeamSet, TeamSource, Teams, TeamsUnavailable};
use judging::ids::{ContestId, Timestamp};
use judging::records::CONTEST;
use parking_lot::Mutex;
use store::{Store, StoreError};

use super::Contests;

/// How long the teams of a finished contest that nobody follows stay in memory.
const IDLE_MS: i64 = 600_000;
/// Older contests drop their teams once newer ones have this many. Each takes about 1 kB.
const MAX_IDLE_TEAMS: usize = 50_000;

/// Keeps the teams of a contest in memory once they are read. Whoever compares versions of a
/// contest holds one, because teams that are read late are no earlier version.
#[derive(Clone, Debug)]
pub struct Following(#[expect(dead_code, reason = "only its existence counts")] Arc<()>);

/// The contests that are being followed.
#[derive(Debug, Default)]
pub(super) struct Followers(Mutex<HashMap<ContestId, Weak<()>>>);

impl Followers {
    pub(super) fn add(&self, id: &ContestId) -> Following {
        let mut all = self.0.lock();
        let token = all.get(id).and_then(Weak::upgrade).unwrap_or_default();
        all.insert(id.clone(), Arc::downgrade(&token));
        Following(token)
    }
}

/// Since when the teams of each finished contest have been in memory without a follower.
#[derive(Default)]
pub(super) struct IdleTeams(HashMap<ContestId, Timestamp>);

impl IdleTeams {
    /// Returns the contests whose teams should leave memory, or could not be read.
    pub(super) fn due<'a>(&mut self, contests: &'a Contests, now: Timestamp) -> Vec<&'a Contest> {
        let mut followed = contests.followers.0.lock();
        followed.retain(|_, token| token.strong_count() > 0);
        let mut due = Vec::new();
        let mut idle = Vec::new();
        for contest in contests.by_id.values().chain(contests.withheld.values()) {
            let teams = &contest.teams;
            if teams.are_unavailable() {
                due.push(&**contest);
            } else if teams.are_in_memory()
                && contest.phase(now) == Phase::Over
                && !followed.contains_key(&contest.id)
            {
                idle.push((self.0.get(&contest.id).copied().unwrap_or(now), &**contest));
            }
        }
        idle.sort_by_key(|(since, _)| Reverse(*since));
        self.0.clear();
        let mut newer_teams = 0;
        for (since, contest) in idle {
            if now.0 - since.0 >= IDLE_MS || newer_teams >= MAX_IDLE_TEAMS {
                due.push(contest);
            } else {
                newer_teams += contest.teams.len();
                self.0.insert(contest.id.clone(), since);
            }
        }
        due
    }
}

/// Returns teams that are read from the store when they are used.
pub(super) fn in_store(store: &Store, contest: &ContestId, figures: Figures) -> Teams {
    let source = StoredTeams {
        store: store.clone(),
        contest: contest.clone(),
    };
    Teams::stored(Box::new(source), figures)
}

struct StoredTeams {
    store: Store,
    contest: ContestId,
}

impl StoredTeams {
    fn report(&self, error: &StoreError) -> TeamsUnavailable {
        tracing::warn!(contest = %self.contest, %error, "failed to read the teams of a contest");
        TeamsUnavailable
    }
}

impl TeamSource for StoredTeams {
    fn read_all(&self) -> Result<TeamSet, TeamsUnavailable> {
        let records = self.store.team_records(&self.contest);
        let mut teams = TeamSet::default();
        for record in records.map_err(|error| self.report(&error))? {
            if let Err(error) = teams.apply(split_key(&record.key).1, &record.value) {
                tracing::error!(key = record.key, %error, "a record of a contest cannot be read");
            }
        }
        Ok(teams)
    }

    fn read(&self, part: &str) -> Option<String> {
        let key = CONTEST_PARTS.key([&self.contest, &part]);
        let record = self.store.record(CONTEST, &key.text);
        Some(record.map_err(|error| self.report(&error)).ok()??.value)
    }
}
