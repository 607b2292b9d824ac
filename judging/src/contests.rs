//! Contests: their teams, problems and schedule, read from `contest.yaml`.
//!
//! The keys are those of the ICPC contest package (`contest.yaml`, `problems.yaml`, `teams.json`),
//! combined in one file:
//!
//! ```yaml
//! id: demo
//! name: Demo Contest
//! formal_name: The First Demo Contest          # optional
//! start_time: 2026-11-20T09:00:00+01:00        # TIME, or `now`, `now+0:05:00`, `now-1:00:00`
//! duration: 5:00:00                            # RELTIME
//! scoreboard_freeze_duration: 1:00:00          # optional: the last hour is frozen
//! scoreboard_thaw_time: 2026-11-20T15:00:00Z   # optional: without it, the thaw is manual
//! penalty_time: 20                             # optional, minutes, default 20
//! problems:                                    # label, rgb and color are optional
//!   - {id: hello, label: A, rgb: "#ff0000", color: red}
//! teams:                                       # organization is optional
//!   - {id: "1", name: First Team, organization: First University}
//! ```

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::{ContestId, ProblemId, TeamId, Timestamp};

/// A contest with ICPC rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Contest {
    /// The id used in URLs.
    pub id: ContestId,
    /// Short name.
    pub name: String,
    /// Full name.
    pub formal_name: Option<String>,
    /// The name of the tenant that it belongs to.
    pub tenant: String,
    /// Whether users outside its tenant may view it.
    pub public: bool,
    /// Whether teams can see the output of their programs on sample testcases.
    pub sample_outputs: bool,
    /// The start time.
    pub start: Timestamp,
    /// The length of the contest.
    pub duration: Duration,
    /// How long before its end the public scoreboard freezes.
    pub freeze: Option<Duration>,
    /// When the public scoreboard is unfrozen. With `None`, it must be thawed manually.
    pub thaw: Option<Timestamp>,
    /// The penalty for each penalised submission, in minutes.
    pub penalty_minutes: u32,
    /// The problems, in label order.
    pub problems: Vec<ContestProblem>,
    /// The teams, in file order.
    pub teams: Vec<Team>,
}

/// A problem of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContestProblem {
    /// The id of the problem package.
    #[schema(value_type = String)]
    pub id: ProblemId,
    /// The label that teams see, such as `A`.
    pub label: String,
    /// The balloon colour, such as `#ff0000`.
    pub rgb: Option<String>,
    /// The name of the balloon colour.
    pub color: Option<String>,
}

/// A team of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Team {
    /// The id that identifies the team in submissions.
    #[schema(value_type = String)]
    pub id: TeamId,
    /// The name shown on the scoreboard.
    pub name: String,
    /// The team's university or other organisation.
    pub organization: Option<String>,
}

/// The phase of a contest at a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// The contest has not started.
    Before,
    /// The contest is running, and the public scoreboard is live.
    Running,
    /// The contest is running, and the public scoreboard is frozen.
    Frozen,
    /// The contest has ended.
    Over,
}

/// The reason why a contest rejects a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The submission arrived before the start.
    #[error("the contest has not begun")]
    NotStarted,
    /// The submission arrived at or after the end.
    #[error("the contest is over")]
    Over,
    /// The problem is not part of the contest.
    #[error("the problem is not part of the contest")]
    UnknownProblem,
    /// The team is not registered for the contest.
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
    /// Returns the end time. A submission at exactly that time is too late.
    #[must_use]
    pub fn end(&self) -> Timestamp {
        Timestamp(self.start.0.saturating_add(millis(self.duration)))
    }

    /// Returns the time from which the public scoreboard shows submissions as pending.
    #[must_use]
    pub fn freeze_at(&self) -> Option<Timestamp> {
        self.freeze
            .map(|freeze| Timestamp(self.end().0.saturating_sub(millis(freeze))))
    }

    /// Returns the phase at time `at`.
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

    /// Checks that a submission by `team` for `problem`, received at `at`, belongs to this contest.
    ///
    /// # Errors
    /// Returns the reason why it does not.
    pub fn admits(&self, team: &TeamId, problem: &ProblemId, at: Timestamp) -> Result<(), Refusal> {
        if !self.teams.iter().any(|known| known.id == *team) {
            return Err(Refusal::UnknownTeam);
        }
        if !self.lists(problem) {
            return Err(Refusal::UnknownProblem);
        }
        match self.phase(at) {
            Phase::Before => Err(Refusal::NotStarted),
            Phase::Over => Err(Refusal::Over),
            Phase::Running | Phase::Frozen => Ok(()),
        }
    }

    /// Returns whether the contest lists a problem, under the id by which its tenant knows it.
    #[must_use]
    pub fn lists(&self, problem: &ProblemId) -> bool {
        let name = problem.name_for(&self.tenant);
        self.problems.iter().any(|it| it.id.as_str() == name)
    }

    /// Returns whether submissions received at `at` count.
    #[must_use]
    pub fn is_open(&self, at: Timestamp) -> bool {
        matches!(self.phase(at), Phase::Running | Phase::Frozen)
    }
}

/// All errors in a `contest.yaml`. Each is one sentence that starts with the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContestErrors(pub Vec<String>);

impl fmt::Display for ContestErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("; "))
    }
}

impl std::error::Error for ContestErrors {}

fn millis(length: Duration) -> i64 {
    i64::try_from(length.as_millis()).unwrap_or(i64::MAX)
}

mod reading;
#[cfg(test)]
mod tests;
