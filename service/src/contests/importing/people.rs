//! Applies the organisations, groups and teams of an import to a contest.

use std::collections::HashSet;

use contests::imports::{Import, ImportDiagnostics, SheetLayout, SheetPreview};
use contests::{MAX_AFFILIATIONS, MAX_TEAMS, Team, TeamSet, TeamStatus, Teams};
use judging::ids::{ContestId, TeamId};

use super::PreparedImport;
use crate::problems::blocking;
use crate::{Caller, Refusal, Service};

impl Service {
    /// Describes how the columns of a spreadsheet would be read.
    pub async fn preview_sheet(
        &self,
        caller: &Caller,
        id: &ContestId,
        (bytes, layout): (Vec<u8>, SheetLayout),
    ) -> Result<SheetPreview, Refusal> {
        self.organised(caller, id)?;
        blocking(move || layout.preview(&bytes).map_err(Refusal::invalid)).await
    }
}

impl PreparedImport {
    /// Fails if another team has taken an id since the rows of a sheet were matched.
    pub(super) fn check_ids_are_free(&self, teams: &Teams) -> Result<(), Refusal> {
        let Some(old) = self
            .old
            .as_ref()
            .filter(|_| self.import.contest.id.is_none())
        else {
            return Ok(());
        };
        let ids = self.import.teams.iter().filter_map(|it| it.body.id.clone());
        for id in ids.map(TeamId).filter(|id| old.teams.get(id).is_none()) {
            if let Some((theirs, ours)) = teams.get(&id).zip(self.new.teams.get(&id))
                && !(theirs.has_same_name_and_organization(ours) && self.accounts.is_empty())
            {
                let message = format!("a team {id} has just been added; repeat the import");
                return Err(Refusal::Conflict(message));
            }
        }
        Ok(())
    }
}

/// Errors go to `notes`.
pub(super) fn apply(import: &Import, teams: &mut Teams, notes: &mut ImportDiagnostics) {
    let set: &mut TeamSet = teams;
    for (records, listed) in [
        (&mut set.organizations, &import.organizations),
        (&mut set.groups, &import.groups),
    ] {
        // A package may give a known name another id.
        let names: HashSet<_> = listed.values().map(|it| &it.name).collect();
        records.retain(|it| !names.contains(&it.name));
        for (id, record) in listed {
            records.set(id, Some(record.clone()));
        }
        if records.len() > MAX_AFFILIATIONS {
            let rule = format!("it can have {MAX_AFFILIATIONS} organisations, and as many groups");
            notes.error("the contest", rule);
        }
    }
    let mut seen = HashSet::new();
    let before = teams.len();
    for (position, listed) in (teams.next_position()..).zip(&import.teams) {
        match listed
            .body
            .clone()
            .applied_to(teams, position, "the team's ")
        {
            Err(error) => notes.error(&listed.place, error),
            Ok(team) if !seen.insert(team.id.clone()) => {
                notes.error(&listed.place, "the team's id is used twice");
            }
            Ok(team) => {
                // A repeated import must not let a disqualified team back in.
                let was = teams.get(&team.id).map(|it| it.status);
                let kept = was.filter(|it| *it == TeamStatus::Disqualified);
                teams.put(Team {
                    logo: listed.body.logo.clone().or(team.logo.clone()),
                    status: kept.unwrap_or(team.status),
                    ..team
                });
            }
        }
    }
    if teams.len() > MAX_TEAMS.max(before) {
        notes.error(
            "the contest",
            format!("it can have at most {MAX_TEAMS} teams"),
        );
    }
}
