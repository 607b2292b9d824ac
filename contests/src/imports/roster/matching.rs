//! Finds the team that each entry of a sheet means, and the accounts of entries without a login.
//!
//! **Invariants**: no result depends on the order of the rows. A generated id has no history and no
//! accounts of another team. If there are several answers, the entry is refused.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use judging::ids::TeamId;

use super::ids::{id_from, with_hash};
use super::{Entry, Key};
use crate::imports::ImportDiagnostics;
use crate::teams::folded;
use crate::{Team, Teams, check_id};

/// The logins that play for each team id.
pub type LoginsByTeam = HashMap<TeamId, BTreeSet<String>>;

/// What exists before a sheet is imported.
#[derive(Default)]
pub struct ExistingRoster {
    /// The teams of the contest.
    pub teams: Teams,
    /// The ids that have submissions, questions or penalties in the contest.
    pub used: HashSet<TeamId>,
    /// The accounts that play in the contest, or would if it had their team.
    pub logins: LoginsByTeam,
    /// The teams of the tenant's other contests that have accounts, with those.
    pub elsewhere: Vec<(Arc<Team>, BTreeSet<String>)>,
    /// Whether the import leaves all accounts alone.
    pub without_accounts: bool,
}

/// [`ExistingRoster`] with indexes. Its teams include the removed ones.
pub(super) struct Matcher<'a> {
    known: &'a ExistingRoster,
    by_name: HashMap<String, Vec<&'a Team>>,
    by_icpc_id: HashMap<&'a str, Vec<&'a Team>>,
    by_login: HashMap<&'a str, &'a Team>,
    /// By the folded name, by the id and by the ICPC id. Those who ask check the results.
    elsewhere: HashMap<String, Vec<(&'a Team, &'a BTreeSet<String>)>>,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(known: &'a ExistingRoster) -> Self {
        let mut new = Self {
            known,
            by_name: HashMap::new(),
            by_icpc_id: HashMap::new(),
            by_login: HashMap::new(),
            elsewhere: HashMap::new(),
        };
        let removed = known.teams.removed.values();
        let removed = removed.filter(|it| known.teams.get(&it.id).is_none());
        for team in known.teams.iter().map(|it| &**it).chain(removed) {
            for name in names(team) {
                new.by_name.entry(name).or_default().push(team);
            }
            if let Some(id) = &team.icpc_id {
                new.by_icpc_id.entry(id).or_default().push(team);
            }
            let logins = known.logins.get(&team.id).into_iter().flatten();
            new.by_login.extend(logins.map(|it| (it.as_str(), team)));
        }
        for (team, logins) in &known.elsewhere {
            let mut keys = names(team);
            keys.extend(team.icpc_id.iter().chain([&team.id.0]).cloned());
            for key in keys {
                new.elsewhere
                    .entry(key)
                    .or_default()
                    .push((&**team, logins));
            }
        }
        new
    }

    /// Gives each entry the id of an existing team, or a new one. The entries are sorted by key.
    pub(super) fn assign_ids(&self, entries: &mut [Entry], notes: &mut ImportDiagnostics) {
        claim(entries, notes, |it| self.identified(it));
        claim(entries, notes, |it| self.named(it, true));
        claim(entries, notes, |it| self.named(it, false));
        let mut taken: HashSet<_> = entries.iter().filter_map(|it| it.body.id.clone()).collect();
        self.check_renames(entries, &taken, notes);
        let mut wanted = HashMap::<_, usize>::new();
        for entry in entries.iter().filter(|it| it.body.id.is_none()) {
            *wanted.entry(entry.plain_id()).or_default() += 1;
        }
        for entry in entries.iter_mut().filter(|it| it.body.id.is_none()) {
            let mut id = entry.plain_id();
            if wanted[&id] > 1 || taken.contains(&id) || !self.is_free(&id, entry) {
                id = entry.distinct_id();
            }
            while !self.is_free(&id, entry) || !taken.insert(id.clone()) {
                id = with_hash(&entry.plain_id(), &id);
            }
            if self.by_name.contains_key(&entry.name) {
                let place = entry.place();
                notes.warn(format!(
                    "{place} is a new team, although another has its name"
                ));
            }
            entry.body.id = Some(id);
        }
    }

    /// Returns the accounts that a team has here, or else in the tenant's other contests. `listed`
    /// are the logins in the sheet.
    pub(super) fn logins(
        &self,
        entry: &Entry,
        listed: &HashSet<String>,
        notes: &mut ImportDiagnostics,
    ) -> Vec<String> {
        let id = TeamId(entry.body.id.clone().unwrap_or_default());
        if let Some(own) = self.known.logins.get(&id) {
            return own.iter().cloned().collect();
        }
        let is_busy = |it: &String| listed.contains(it) || self.by_login.contains_key(it.as_str());
        let keys = [&entry.name, &id.0].into_iter().chain(&entry.body.icpc_id);
        let mut found = BTreeMap::<_, BTreeSet<_>>::new();
        for (team, logins) in keys.filter_map(|it| self.elsewhere.get(it)).flatten() {
            if let Some(rank) = entry.likeness(team).filter(|_| !logins.iter().any(is_busy)) {
                found.entry(rank).or_default().insert(*logins);
            }
        }
        let best = found.into_values().next().unwrap_or_default();
        if best.len() > 1 {
            let reason = "teams like this have different accounts in other contests; add a login";
            notes.error(&entry.place(), reason);
        }
        best.into_iter().take(1).flatten().cloned().collect()
    }

    /// Returns the teams that have the entry's ICPC id, person or logins.
    fn identified(&self, entry: &Entry) -> Vec<&'a Team> {
        let icpc_id = entry.body.icpc_id.as_deref();
        if let Some(teams) = icpc_id.and_then(|it| self.by_icpc_id.get(it)) {
            return teams.clone();
        }
        let is_person = matches!(entry.key, Key::Person(_) | Key::Login(_));
        let is_alone = |it: &Team| {
            self.known
                .logins
                .get(&it.id)
                .is_some_and(|it| it.len() == 1)
        };
        let teams = entry
            .logins()
            .filter_map(|it| self.by_login.get(it).copied());
        let mut teams = Vec::from_iter(teams);
        teams.retain(|it| is_person && is_alone(it) || names(it).contains(&entry.name));
        if teams.is_empty() && is_person {
            // Without accounts, only the team's id tells who it is.
            let team = self
                .team(&entry.distinct_id())
                .or_else(|| self.of_person(entry));
            let has_others = |it: &Team| self.known.logins.contains_key(&it.id);
            teams.extend(team.filter(|it| !has_others(it) || entry.may_be(it)));
        }
        teams
    }

    /// Returns the team that has a person's id as its login, or as its own id. Stored teams can
    /// have such ids.
    fn of_person(&self, entry: &Entry) -> Option<&'a Team> {
        let Key::Person(person) = &entry.key else {
            return None;
        };
        let id = match check_id("id", person).is_ok() {
            true => person.clone(),
            false => with_hash("person", person),
        };
        let team = self.team(&with_hash(&id, person)).or(self.team(&id));
        team.or(self.by_login.get(person.as_str()).copied())
    }

    /// Warns if the sheet both adds and lacks teams, which is how a changed name looks.
    fn check_renames(
        &self,
        entries: &[Entry],
        listed: &HashSet<String>,
        notes: &mut ImportDiagnostics,
    ) {
        let new = entries.iter().find(|it| it.body.id.is_none());
        let mut teams = self.known.teams.iter();
        let absent = teams.find(|it| !it.is_virtual && !listed.contains(&it.id.0));
        if let Some((new, absent)) = new.zip(absent) {
            notes.warn(format!(
                "{} is a new team, and the team {} is not in the sheet; to rename a team, give \
                 its id in a column Team ID",
                new.place(),
                absent.id
            ));
        }
    }

    /// Returns the teams with the entry's name and organisation. If `is_exact` is false, one side
    /// may lack the organisation.
    fn named(&self, entry: &Entry, is_exact: bool) -> Vec<&'a Team> {
        let mut teams = self.by_name.get(&entry.name).cloned().unwrap_or_default();
        teams.retain(|team| {
            let is_another_person = match entry.key {
                Key::Person(_) | Key::Login(_) => {
                    self.known.logins.contains_key(&team.id)
                        || team.id.0 != id_from(&entry.name, "team")
                }
                _ => false,
            };
            let is_removed = self.known.teams.get(&team.id).is_none();
            let must_agree = is_exact || is_removed && entry.organization.is_some();
            !is_another_person && entry.may_be(team) && (!must_agree || entry.is_of(team))
        });
        teams
    }

    fn team(&self, id: &str) -> Option<&'a Team> {
        let teams = &self.known.teams;
        teams
            .get(&id.into())
            .map(|it| &**it)
            .or(teams.removed.get(id))
    }

    fn is_free(&self, id: &str, entry: &Entry) -> bool {
        // Accounts that have this team in all contests would play for the entry.
        let has_strangers = self.known.logins.get(&id.into()).is_some_and(|logins| {
            let mut others = self.elsewhere.get(id).into_iter().flatten();
            match entry.logins().next() {
                Some(_) => !entry.logins().any(|it| logins.contains(it)),
                None => others.any(|(it, _)| it.id.0 == id && !entry.may_be(it)),
            }
        });
        self.team(id).is_none() && !self.known.used.contains(&id.into()) && !has_strangers
    }
}

impl Entry {
    /// Team ids are public, so this is never a person's id.
    fn plain_id(&self) -> String {
        id_from(&self.name, "team")
    }

    /// Returns an id that tells the entry from its namesakes.
    fn distinct_id(&self) -> String {
        let text = match &self.key {
            Key::Id(it) | Key::IcpcId(it) | Key::Person(it) | Key::Login(it) => it.clone(),
            Key::Name(name, organization) => format!("{:?}", (name, organization)),
        };
        with_hash(&self.plain_id(), &text)
    }

    /// Whether a team has the entry's organisation.
    fn is_of(&self, team: &Team) -> bool {
        team.organization.as_deref().map(folded) == self.organization
    }

    /// Whether a team has the entry's name, and nothing says that it is another one.
    fn may_be(&self, team: &Team) -> bool {
        let icpc_ids = self.body.icpc_id.as_ref().zip(team.icpc_id.as_ref());
        names(team).contains(&self.name)
            && icpc_ids.is_none_or(|(own, other)| own == other)
            && (self.organization.is_none() || team.organization.is_none() || self.is_of(team))
    }

    /// Ranks a team of another contest that is the same as this entry. The surest is 0.
    fn likeness(&self, team: &Team) -> Option<u8> {
        let has_id = self.body.id.as_ref() == Some(&team.id.0);
        let is_id_given = matches!(self.key, Key::Id(_));
        let is_same = self.may_be(team) && self.is_of(team);
        let signs = [
            team.icpc_id.is_some() && team.icpc_id == self.body.icpc_id,
            is_id_given && has_id && (self.body.name.is_none() || self.may_be(team)),
            is_same && !(is_id_given && self.is_person),
            has_id && self.may_be(team),
        ];
        (0..).zip(signs).find(|it| it.1).map(|it| it.0)
    }
}

/// Gives each entry without an id the one team among its candidates that no other entry has.
fn claim<'a>(
    entries: &mut [Entry],
    notes: &mut ImportDiagnostics,
    candidates: impl Fn(&Entry) -> Vec<&'a Team>,
) {
    const ADVICE: &str = "tell them apart in a column Team ID";
    let taken: HashSet<_> = entries.iter().filter_map(|it| it.body.id.clone()).collect();
    let mut rows = HashMap::new();
    for entry in entries.iter_mut().filter(|it| it.body.id.is_none()) {
        let ids = candidates(entry).into_iter().map(|it| &it.id.0);
        let mut ids = BTreeSet::from_iter(ids.filter(|it| !taken.contains(*it))).into_iter();
        let Some(id) = ids.next() else { continue };
        if let Some(other) = ids.next() {
            notes.error(
                &entry.place(),
                format!("it fits the teams {id} and {other}; {ADVICE}"),
            );
        } else if let Some(row) = rows.insert(id, entry.row) {
            notes.error(
                &entry.place(),
                format!("row {row} fits the team {id} too; {ADVICE}"),
            );
        }
        entry.body.id = Some(id.clone());
    }
}

fn names(team: &Team) -> BTreeSet<String> {
    let all = team.registered_name.iter().chain([&team.name]);
    all.map(|it| folded(it)).collect()
}
