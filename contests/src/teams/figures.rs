//! The counts that describe a contest's teams. A schedule and a list of contests need only these.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Team, TeamStatus};
use crate::SharedMap;

/// A property by which teams are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Figure {
    /// The team has this status.
    Status(TeamStatus),
    /// The team has a logo.
    Logo {
        /// Whether the public sees the team.
        is_public: bool,
    },
    /// The team takes part officially, and has this extra time. These sort last.
    ExtraTime(Duration),
}

impl Figure {
    /// Returns the properties of a team.
    pub fn all_of_team(team: &Team) -> impl Iterator<Item = Self> + use<> {
        let is_public = team.status.is_public();
        let is_official = !team.is_virtual && team.status != TeamStatus::Disqualified;
        let figures = [
            Some(Self::Status(team.status)),
            team.logo.as_ref().map(|_| Self::Logo { is_public }),
            team.extra_time.filter(|_| is_official).map(Self::ExtraTime),
        ];
        figures.into_iter().flatten()
    }
}

/// The number of teams with each property.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TeamCounts(SharedMap<Figure, usize>);

impl TeamCounts {
    /// Counts a team that was added or removed.
    pub fn adjust_counts(&mut self, team: &Team, is_added: bool) {
        for figure in Figure::all_of_team(team) {
            self.0.adjust_count(figure, is_added);
        }
    }

    /// Sets a count that is not 0.
    pub fn set(&mut self, figure: Figure, count: usize) {
        self.0.insert(figure, count);
    }

    /// Returns the number of teams with a property.
    #[must_use]
    pub fn get(&self, figure: Figure) -> usize {
        self.0.get(&figure).copied().unwrap_or(0)
    }

    pub(super) fn total(&self) -> usize {
        let statuses = self
            .0
            .iter()
            .take_while(|(figure, _)| matches!(figure, Figure::Status(_)));
        statuses.map(|(_, count)| count).sum()
    }

    pub(crate) fn longest_extra_time(&self) -> Duration {
        match self.0.last_key() {
            Some(Figure::ExtraTime(longest)) => *longest,
            _ => Duration::ZERO,
        }
    }
}
