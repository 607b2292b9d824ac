//! Finds the accounts that the entries of a sheet have in the tenant's other contests.
//!
//! **Invariant**: a row number is no evidence that two entries are the same person, and neither is
//! a name alone. Without evidence, an entry gets a new account.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use judging::ids::ContestId;

use super::{Entry, Key};
use crate::Team;
use crate::imports::takeovers::is_numbering;
use crate::imports::{AccountDirectory, ImportDiagnostics, OtherTeam};

/// The teams of other contests that have the name or the ICPC id of an entry.
pub(super) struct Elsewhere<'a> {
    accounts: &'a dyn AccountDirectory,
    /// By each of their search keys.
    teams: HashMap<String, Vec<OtherTeam>>,
    /// The contests that have mostly the same people as the sheet.
    same_lists: HashSet<ContestId>,
}

impl<'a> Elsewhere<'a> {
    pub(super) fn new(accounts: &'a dyn AccountDirectory, entries: &[Entry]) -> Self {
        let keys = entries.iter().flat_map(Entry::search_keys).collect();
        let mut teams = HashMap::<_, Vec<_>>::new();
        for other in accounts.teams_elsewhere(&keys) {
            for key in other.team.search_keys() {
                teams.entry(key).or_default().push(other.clone());
            }
        }
        let mut shared = HashMap::<_, usize>::new();
        for entry in entries {
            let namesakes = teams.get(&entry.name).into_iter().flatten();
            let fitting = namesakes.filter(|it| entry.may_be(&it.team));
            let contests: HashSet<_> = fitting.map(|it| (&it.contest, it.contest_size)).collect();
            for contest in contests {
                *shared.entry(contest).or_default() += 1;
            }
        }
        shared.retain(|(_, size), count| is_same_list(*count, [*size, entries.len()]));
        let same_lists = shared.into_keys().map(|(id, _)| id.clone()).collect();
        Self {
            accounts,
            teams,
            same_lists,
        }
    }

    /// Returns the accounts of the teams that are the same as an entry. `listed` are the logins in
    /// the sheet.
    pub(super) fn logins(
        &self,
        entry: &Entry,
        listed: &HashSet<String>,
        plays_here: impl Fn(&str) -> bool,
        notes: &mut ImportDiagnostics,
    ) -> Vec<String> {
        let is_busy = |login: &String| listed.contains(login) || plays_here(login);
        let candidates = entry.search_keys().filter_map(|key| self.teams.get(key));
        let mut found = BTreeMap::<_, BTreeSet<_>>::new();
        for other in candidates.flatten() {
            let Some(rank) = self.likeness(entry, other) else {
                continue;
            };
            let logins = self.accounts.logins_elsewhere(other);
            if !logins.is_empty() && !logins.iter().any(is_busy) {
                found.entry(rank).or_default().insert(logins);
            }
        }
        let best = found.into_values().next().unwrap_or_default();
        if best.len() > 1 {
            let reason = "teams like this have different accounts in other contests; add a login";
            notes.error(&entry.place(), reason);
        }
        best.into_iter().take(1).flatten().collect()
    }

    /// Ranks a team that is the same as an entry. The surest is 0.
    fn likeness(&self, entry: &Entry, other: &OtherTeam) -> Option<u8> {
        let team = &*other.team;
        if team.icpc_id.is_some() && team.icpc_id == entry.body.icpc_id {
            return Some(0);
        }
        let is_same_list = self.same_lists.contains(&other.contest);
        if !entry.may_be(team) || !entry.has_more_than_a_name(team, is_same_list) {
            return None;
        }
        let has_id = entry.body.id.as_ref() == Some(&team.id.0);
        let is_id_given = matches!(entry.key, Key::Id(_));
        let signs = [
            is_id_given && has_id,
            entry.is_of(team) && !(is_id_given && entry.is_person),
            has_id,
        ];
        (1..).zip(signs).find(|it| it.1).map(|it| it.0)
    }
}

impl Entry {
    fn search_keys(&self) -> impl Iterator<Item = &str> {
        let icpc_id = self.body.icpc_id.as_deref();
        [self.name.as_str()].into_iter().chain(icpc_id)
    }

    /// Whether anything but the name says that a team is this entry.
    fn has_more_than_a_name(&self, team: &Team, is_same_list: bool) -> bool {
        // A school has many pupils with one name, but hardly two teams.
        let is_team_of_same_school =
            !self.is_person && self.organization.is_some() && self.is_of(team);
        if self.is_classmate_of(team) {
            true
        } else if is_numbering(&self.name) {
            is_team_of_same_school && is_same_list
        } else {
            is_team_of_same_school || is_same_list
        }
    }
}

/// Whether two lists of these sizes that share some names are about the same people. One shared
/// name can be chance, unless it is all that both have.
fn is_same_list(shared: usize, [one, other]: [usize; 2]) -> bool {
    shared >= one.max(other) || shared > 1 && shared * 2 > one.min(other)
}
