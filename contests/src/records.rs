//! The records of the kind [`judging::records::CONTEST`]. Each independent decision has its own, so
//! that edits at two gateways rarely overwrite each other.
//!
//! | Key | Value |
//! |---|---|
//! | `ID` | The owner. The contest exists once this is written. |
//! | `ID/settings`, `ID/schedule` | [`Settings`] and [`Schedule`] |
//! | `ID/problem/NAME`, `ID/team/TEAM` | One problem or team, with its position |
//! | `ID/file` | [`FileState`] |
//! | `ID/text/N` | A piece of the file that was last applied |

use std::collections::BTreeMap;

use judging::ids::ContestId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Contest, ContestProblem, FileState, Schedule, Settings, Team, Teams};

/// The key of a record and its JSON. An empty value deletes the record.
pub type Write = (String, String);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Head {
    tenant: String,
    external_id: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Placed<T> {
    position: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    granted: bool,
    #[serde(flatten)]
    item: T,
}

/// The records of one contest that have arrived so far.
#[derive(Debug, Default)]
pub struct Assembly {
    head: Option<Head>,
    settings: Option<Settings>,
    schedule: Option<Schedule>,
    problems: BTreeMap<String, Placed<ContestProblem>>,
    teams: Teams,
    file: Option<FileState>,
}

/// Returns the contest of a key, and the rest of the key.
#[must_use]
pub fn split_key(key: &str) -> (ContestId, &str) {
    let (id, part) = key.split_once('/').unwrap_or((key, ""));
    (id.into(), part)
}

impl Assembly {
    /// Applies a record. `part` is its key without the contest's id.
    ///
    /// # Errors
    /// Fails if the value does not match the key. Nothing changes then.
    pub fn set(&mut self, part: &str, value: &str) -> Result<(), serde_json::Error> {
        match part.split_once('/').unwrap_or((part, "")) {
            ("", _) => self.head = parse(value)?,
            ("settings", _) => self.settings = parse(value)?,
            ("schedule", _) => self.schedule = parse(value)?,
            ("file", _) => self.file = parse(value)?,
            ("problem", name) => match parse(value)? {
                Some(placed) => drop(self.problems.insert(name.to_owned(), placed)),
                None => drop(self.problems.remove(name)),
            },
            ("team", id) => match parse::<Placed<Team>>(value)? {
                Some(Placed { position, item, .. }) => self.teams.put(Team { position, ..item }),
                None => drop(self.teams.remove(&id.into())),
            },
            _ => {}
        }
        Ok(())
    }

    /// Returns the state of the contest's file, which outlives a deleted contest.
    #[must_use]
    pub fn file(&self) -> Option<&FileState> {
        self.file.as_ref()
    }

    /// Returns the contest, unless it is incomplete or was deleted.
    #[must_use]
    pub fn contest(&self, id: &ContestId) -> Option<Contest> {
        let head = self.head.clone()?;
        let mut problems = Vec::from_iter(self.problems.values());
        problems.sort_by_key(|placed| placed.position);
        let problems = problems.into_iter().map(|placed| ContestProblem {
            is_granted: placed.granted,
            ..placed.item.clone()
        });
        Some(Contest {
            id: id.clone(),
            tenant: head.tenant,
            external_id: head.external_id,
            settings: self.settings.clone()?,
            schedule: self.schedule.clone()?,
            problems: problems.collect(),
            teams: self.teams.clone(),
            file: self.file.clone(),
        })
    }
}

/// Returns the writes that turn `old` into `new`, in two steps. The second step completes the
/// change, so an interrupted creation shows no contest, and an interrupted import is repeated.
#[must_use]
pub fn writes(old: Option<&Contest>, new: &Contest) -> [Vec<Write>; 2] {
    let (mut before, after) = (old.map(parts).unwrap_or_default(), parts(new));
    let is_new = |(key, value): &Write| before.remove(key).as_ref() != Some(value);
    let mut all: Vec<Write> = after.into_iter().filter(is_new).collect();
    all.extend(before.into_keys().map(|key| (key, String::new())));
    let none = Teams::default();
    for change in new.teams.changes_since(old.map_or(&none, |it| &it.teams)) {
        all.extend(match change {
            [_, Some(team)] => Some(team_write(&new.id, team)),
            [team, None] => team.map(|it| (format!("{}/team/{}", new.id, it.id), String::new())),
        });
    }
    let is_early = |(key, _): &Write| !matches!(split_key(key).1, "" | "file");
    let (early, late) = all.into_iter().partition(is_early);
    [early, late]
}

/// Returns the write that adds or replaces a team.
#[must_use]
pub fn team_write(contest: &ContestId, team: &Team) -> Write {
    let placed = Placed {
        position: team.position,
        granted: false,
        item: team,
    };
    (format!("{contest}/team/{}", team.id), json(&placed))
}

/// Returns the records of a contest other than its teams.
fn parts(contest: &Contest) -> BTreeMap<String, String> {
    let id = &contest.id;
    let head = Head {
        tenant: contest.tenant.clone(),
        external_id: contest.external_id.clone(),
    };
    let mut all = BTreeMap::from([
        (id.to_string(), json(&head)),
        (format!("{id}/settings"), json(&contest.settings)),
        (format!("{id}/schedule"), json(&contest.schedule)),
    ]);
    all.extend(
        contest
            .file
            .iter()
            .map(|it| (format!("{id}/file"), json(it))),
    );
    for (position, problem) in (0..).zip(&contest.problems) {
        let placed = Placed {
            position,
            granted: problem.is_granted,
            item: problem,
        };
        all.insert(format!("{id}/problem/{}", problem.id), json(&placed));
    }
    all
}

fn parse<T: DeserializeOwned>(value: &str) -> Result<Option<T>, serde_json::Error> {
    let value = Some(value).filter(|it| !it.is_empty());
    value.map(serde_json::from_str).transpose()
}

pub(crate) fn json(value: &impl Serialize) -> String {
    // Serialisation fails only for maps with non-string keys, and no part has one.
    serde_json::to_string(value).unwrap_or_default()
}
