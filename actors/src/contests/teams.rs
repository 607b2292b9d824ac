//! Reads the teams and final entries of finished contests from the store, and decides when they
//! leave memory again.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use contests::records::{CONTEST_PARTS, split_key};
use contests::{
    Contest, FinalSubmissionIds, Phase, TeamCounts, TeamSet, TeamSource, Teams, TeamsUnavailable,
};
use judging::ids::{ContestId, Timestamp};
use judging::records::CONTEST;
use parking_lot::Mutex;
use store::{Store, StoreError};

use super::Contests;

/// How long the teams of a finished contest that nobody follows stay in memory.
const IDLE_TIMEOUT: Duration = Duration::from_mins(10);
/// Older contests drop their teams once newer ones have this many. Each takes about 1 kB.
const MAX_IDLE_TEAMS: usize = 50_000;

/// Keeps the teams of a contest in memory once they are read. Whoever compares versions of a
/// contest holds one, because teams that are read late are no earlier version.
#[derive(Clone, Debug)]
pub struct KeepTeamsLoaded(#[expect(dead_code, reason = "only its existence counts")] Arc<()>);

/// The contests that are being followed.
#[derive(Debug, Default)]
pub(super) struct Followers(Mutex<HashMap<ContestId, Weak<()>>>);

impl Followers {
    pub(super) fn add(&self, id: &ContestId) -> KeepTeamsLoaded {
        let mut all = self.0.lock();
        let token = all.get(id).and_then(Weak::upgrade).unwrap_or_default();
        all.insert(id.clone(), Arc::downgrade(&token));
        KeepTeamsLoaded(token)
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
            let entries = contest.schedule.final_entries.as_ref();
            let is_in_memory =
                teams.are_in_memory() || entries.is_some_and(FinalSubmissionIds::is_in_memory);
            if teams.are_unavailable() || entries.is_some_and(FinalSubmissionIds::is_unavailable) {
                due.push(&**contest);
            } else if is_in_memory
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
            if now.since(since) >= IDLE_TIMEOUT || newer_teams >= MAX_IDLE_TEAMS {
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
pub(super) fn in_store(store: &Store, contest: &ContestId, figures: TeamCounts) -> Teams {
    Teams::lazy(StoredTeams::source(store, contest), figures)
}

/// Returns final entries that are read from the store when they are used.
pub(super) fn entries_in_store(store: &Store, contest: &ContestId) -> FinalSubmissionIds {
    FinalSubmissionIds::lazy(StoredTeams::source(store, contest))
}

struct StoredTeams {
    store: Store,
    contest: ContestId,
}

impl StoredTeams {
    fn source(store: &Store, contest: &ContestId) -> Box<dyn TeamSource> {
        Box::new(Self {
            store: store.clone(),
            contest: contest.clone(),
        })
    }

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
            if let Err(error) = teams.apply_record(split_key(&record.key).1, &record.value) {
                tracing::error!(key = record.key, %error, "a record of a contest cannot be read");
            }
        }
        Ok(teams)
    }

    fn read_final_entries(&self) -> Result<Vec<String>, TeamsUnavailable> {
        let prefix = CONTEST_PARTS.key([&self.contest, &"final/"]);
        let records = self.store.records(Some((CONTEST, &prefix.text)));
        let records = records.map_err(|error| self.report(&error))?;
        Ok(records.into_iter().map(|record| record.value).collect())
    }

    fn read(&self, part: &str) -> Option<String> {
        let key = CONTEST_PARTS.key([&self.contest, &part]);
        let record = self.store.record(CONTEST, &key.text);
        Some(record.map_err(|error| self.report(&error)).ok()??.value)
    }
}
