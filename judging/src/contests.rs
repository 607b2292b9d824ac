//! Contests: who competes, on what, from when to when. Read from `contest.yaml`.
//!
//! The names are those of the ICPC contest package (`contest.yaml`, `problems.yaml`, `teams.json`), in one file:
//!
//! ```yaml
//! id: demo
//! name: Demo Contest
//! formal_name: The First Demo Contest          # optional
//! start_time: 2026-11-20T09:00:00+01:00        # TIME; or `now`, `now+0:05:00`, `now-1:00:00` for a demonstration
//! duration: 5:00:00                            # RELTIME
//! scoreboard_freeze_duration: 1:00:00          # optional: the last hour is frozen
//! scoreboard_thaw_time: 2026-11-20T15:00:00Z   # optional: without it, frozen until somebody thaws it
//! penalty_time: 20                             # optional, minutes, default 20
//! problems:
//!   - {id: hello, label: A, rgb: "#ff0000", color: red}   # label, rgb and color are optional
//! teams:
//!   - {id: "1", name: First Team, organization: First University}   # organization is optional
//! ```

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::{ContestId, ProblemId, TeamId, Timestamp};

/// A contest with ICPC rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Contest {
    /// Names it in URLs.
    pub id: ContestId,
    /// Short name.
    pub name: String,
    /// Full name.
    pub formal_name: Option<String>,
    /// The name of the tenant that it belongs to.
    pub tenant: String,
    /// Whether those outside of its tenant may watch it.
    pub public: bool,
    /// Whether teams see what their programs wrote for samples.
    pub sample_outputs: bool,
    /// When it begins.
    pub start: Timestamp,
    /// How long it lasts.
    pub duration: Duration,
    /// How long before its end the public scoreboard freezes.
    pub freeze: Option<Duration>,
    /// When the public scoreboard shows everything again; `None`: when somebody says so.
    pub thaw: Option<Timestamp>,
    /// Minutes each penalised submission costs.
    pub penalty_minutes: u32,
    /// In order of their labels.
    pub problems: Vec<ContestProblem>,
    /// In order of the file.
    pub teams: Vec<Team>,
}

/// A problem of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContestProblem {
    /// The problem package.
    #[schema(value_type = String)]
    pub id: ProblemId,
    /// What teams call it: `A`.
    pub label: String,
    /// Its balloon: `#ff0000`.
    pub rgb: Option<String>,
    /// The name of that colour.
    pub color: Option<String>,
}

/// A team of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Team {
    /// Names it in submissions.
    #[schema(value_type = String)]
    pub id: TeamId,
    /// What the scoreboard shows.
    pub name: String,
    /// Its university.
    pub organization: Option<String>,
}

/// Where a contest stands at some moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// It has not begun.
    Before,
    /// It runs, and the public sees everything.
    Running,
    /// It runs, and the public scoreboard is frozen.
    Frozen,
    /// It has ended.
    Over,
}

/// Why a submission does not belong to a contest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// It came before the start.
    #[error("the contest has not begun")]
    NotStarted,
    /// It came at the end or later.
    #[error("the contest is over")]
    Over,
    /// The problem is not part of the contest.
    #[error("the problem is not part of the contest")]
    UnknownProblem,
    /// The team does not take part.
    #[error("the team does not take part in the contest")]
    UnknownTeam,
}

impl Refusal {
    /// A stable code for clients.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::NotStarted => "contest_not_started",
            Self::Over => "contest_over",
            Self::UnknownProblem => "problem_not_in_contest",
            Self::UnknownTeam => "team_not_in_contest",
        }
    }
}

impl Contest {
    /// When it ends; a submission at that moment comes too late.
    #[must_use]
    pub fn end(&self) -> Timestamp {
        Timestamp(self.start.0.saturating_add(millis(self.duration)))
    }

    /// From when on the public scoreboard shows submissions as pending.
    #[must_use]
    pub fn freeze_at(&self) -> Option<Timestamp> {
        self.freeze
            .map(|freeze| Timestamp(self.end().0.saturating_sub(millis(freeze))))
    }

    /// Where it stands at `at`.
    #[must_use]
    pub fn phase(&self, at: Timestamp) -> Phase {
        if at < self.start {
            Phase::Before
        } else if at >= self.end() {
            Phase::Over
        } else if self.freeze_at().is_some_and(|freeze| at >= freeze) {
            Phase::Frozen
        } else {
            Phase::Running
        }
    }

    /// Whole minutes from the start to `at`, rounded down; 0 before the start.
    #[must_use]
    pub fn minute(&self, at: Timestamp) -> u64 {
        u64::try_from(at.0.saturating_sub(self.start.0)).unwrap_or(0) / 60_000
    }

    /// Whether a submission of `team` for `problem` received at `at` belongs to this contest.
    ///
    /// # Errors
    /// Why it does not.
    pub fn admits(&self, team: &TeamId, problem: &ProblemId, at: Timestamp) -> Result<(), Refusal> {
        if !self.teams.iter().any(|known| known.id == *team) {
            return Err(Refusal::UnknownTeam);
        }
        if !self.problems.iter().any(|known| known.id == *problem) {
            return Err(Refusal::UnknownProblem);
        }
        match self.phase(at) {
            Phase::Before => Err(Refusal::NotStarted),
            Phase::Over => Err(Refusal::Over),
            Phase::Running | Phase::Frozen => Ok(()),
        }
    }

    /// Whether what is received at `at` counts.
    #[must_use]
    pub fn is_open(&self, at: Timestamp) -> bool {
        matches!(self.phase(at), Phase::Running | Phase::Frozen)
    }
}

/// Everything that is wrong with a `contest.yaml`, one sentence each, beginning with the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContestMistakes(pub Vec<String>);

impl fmt::Display for ContestMistakes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("; "))
    }
}

impl std::error::Error for ContestMistakes {}

fn millis(length: Duration) -> i64 {
    i64::try_from(length.as_millis()).unwrap_or(i64::MAX)
}

mod reading;
#[cfg(test)]
mod tests;
