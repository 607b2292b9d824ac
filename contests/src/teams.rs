//! The teams of a contest.

use std::sync::Arc;

use judging::ids::TeamId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The team under which staff submit to a contest without being ranked. It is not a valid id of a
/// real team.
pub const JURY_TEAM: &str = "@jury";
/// The most teams that requests can add to a contest.
pub const MAX_TEAMS: usize = 50_000;

/// A team of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Team {
    /// The id that identifies the team in submissions.
    #[schema(value_type = String)]
    pub id: TeamId,
    /// The name shown on the scoreboard.
    pub name: String,
    /// The team's university or other organisation.
    pub organization: Option<String>,
    /// Absent for ranked teams.
    #[serde(default, skip_serializing_if = "TeamStatus::is_ranked")]
    pub status: TeamStatus,
    /// The names of the groups in which the team is also ranked, such as sites or divisions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Where the team sits. Only staff see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// Identifies the team's logo, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logo: Option<String>,
    /// Orders the teams by the time at which they were added.
    #[serde(skip)]
    pub position: u64,
}

/// How a team takes part.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TeamStatus {
    /// It competes.
    #[default]
    Ranked,
    /// It is a guest: it is listed after the ranked teams, and wins nothing.
    Unranked,
    /// Only staff and the team itself know of it.
    Hidden,
    /// It is hidden and cannot submit.
    Disqualified,
}

impl TeamStatus {
    /// Whether the team competes for ranks, medals and first solves.
    #[must_use]
    pub fn is_ranked(&self) -> bool {
        *self == Self::Ranked
    }

    /// Whether the public sees the team.
    #[must_use]
    pub fn is_public(self) -> bool {
        matches!(self, Self::Ranked | Self::Unranked)
    }
}

impl Team {
    /// Creates a ranked team that is named after its id.
    #[must_use]
    pub fn new(id: TeamId, position: u64) -> Self {
        Self {
            name: id.0.clone(),
            id,
            organization: None,
            status: TeamStatus::Ranked,
            groups: Vec::new(),
            location: None,
            logo: None,
            position,
        }
    }
}

/// Teams, sorted by id. Versions of a contest share the teams that did not change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Teams(Vec<Arc<Team>>);

impl Teams {
    /// Returns a team.
    #[must_use]
    pub fn get(&self, id: &TeamId) -> Option<&Arc<Team>> {
        self.search(id).ok().map(|at| &self.0[at])
    }

    /// Returns the teams, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Team>> {
        self.0.iter()
    }

    /// Returns the teams in the order in which they were added.
    #[must_use]
    pub fn in_order(&self) -> Vec<&Arc<Team>> {
        let mut all = Vec::from_iter(&self.0);
        all.sort_by_key(|team| team.position);
        all
    }

    /// Returns the number of teams.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there is no team.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the position for the next team.
    #[must_use]
    pub fn next_position(&self) -> u64 {
        self.0.iter().map(|it| it.position + 1).max().unwrap_or(0)
    }

    /// Adds a team, or replaces the one with its id.
    pub fn put(&mut self, team: Team) {
        match self.search(&team.id) {
            Ok(at) if *self.0[at] == team => {}
            Ok(at) => self.0[at] = Arc::new(team),
            Err(at) => self.0.insert(at, Arc::new(team)),
        }
    }

    /// Removes a team. Returns whether it existed.
    pub fn remove(&mut self, id: &TeamId) -> bool {
        self.search(id).map(|at| self.0.remove(at)).is_ok()
    }

    /// Keeps only the teams for which `keep` holds.
    pub fn retain(&mut self, keep: impl Fn(&Team) -> bool) {
        self.0.retain(|team| keep(team));
    }

    /// Returns each team that differs from `old`, before and after.
    #[must_use]
    pub fn changes_since<'a>(&'a self, old: &'a Self) -> Vec<[Option<&'a Arc<Team>>; 2]> {
        let (mut old, mut changes) = (old.0.iter().peekable(), Vec::new());
        for team in &self.0 {
            if old.next_if(|it| Arc::ptr_eq(it, team)).is_some() {
                continue;
            }
            while let Some(removed) = old.next_if(|it| it.id < team.id) {
                changes.push([Some(removed), None]);
            }
            let before = old.next_if(|it| it.id == team.id);
            if before != Some(team) {
                changes.push([before, Some(team)]);
            }
        }
        changes.extend(old.map(|removed| [Some(removed), None]));
        changes
    }

    fn search(&self, id: &TeamId) -> Result<usize, usize> {
        self.0.binary_search_by(|team| team.id.cmp(id))
    }
}

impl FromIterator<Team> for Teams {
    fn from_iter<I: IntoIterator<Item = Team>>(teams: I) -> Self {
        let mut teams: Vec<_> = teams.into_iter().map(Arc::new).collect();
        teams.sort_by(|one, other| one.id.cmp(&other.id));
        Self(teams)
    }
}
