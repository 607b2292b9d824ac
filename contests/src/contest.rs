//! A contest and its problems.

use std::collections::BTreeMap;

use judging::codes::Code;
use judging::drafts;
use judging::identities::ProblemBinding;
use judging::ids::{ContestId, ProblemId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::body::check_id;
use crate::clocks::ClockState;
use crate::files::FileState;
use crate::schedule::{Phase, Schedule};
use crate::settings::Settings;
use crate::teams::{MAX_TEAMS, TeamStatus, Teams};

/// A contest.
#[derive(Clone, Debug, PartialEq)]
pub struct Contest {
    /// The id used in URLs.
    pub id: ContestId,
    /// The name of the tenant that it belongs to.
    pub tenant: String,
    /// The id that its creator asked for, if `id` differs from it.
    pub external_id: Option<String>,
    /// Its name and rules.
    pub settings: Settings,
    /// Its times.
    pub schedule: Schedule,
    /// The problems, in the order of the scoreboard.
    pub problems: Vec<ContestProblem>,
    /// What the names of its problems mean. An entry stays when its problem is taken off the list,
    /// because the submissions stay too. A name without an entry means what it means to the tenant.
    pub bindings: BTreeMap<ProblemId, ProblemBinding>,
    /// The teams.
    pub teams: Teams,
    /// The version of its file that was last applied, if it has a file.
    pub file: Option<FileState>,
}

/// A problem of a contest.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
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
    /// The points for the full score. The default is the problem's own full score, or else 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub points: Option<u32>,
    /// Whether the operator listed it. The contest then restricts the problem, and its staff see
    /// the problem's secrets, even if another tenant owns it.
    #[serde(skip)]
    pub is_granted: bool,
}

impl ContestProblem {
    /// Returns the points for solving it, if it has no scores of its own.
    #[must_use]
    pub fn full_points(&self) -> u32 {
        self.points.unwrap_or(100)
    }
}

/// The reason why a contest rejects a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmissionRejection {
    /// The submission arrived before the start.
    #[error("the contest has not begun")]
    NotStarted,
    /// The submission arrived before the team's own start.
    #[error("the team has not started its clock")]
    ClockNotStarted,
    /// The submission arrived during a pause.
    #[error("the contest is paused")]
    Paused,
    /// The submission arrived at or after the end.
    #[error("the contest is over")]
    Over,
    /// The problem is not part of the contest.
    #[error("the problem is not part of the contest")]
    UnknownProblem,
    /// The team is not registered for the contest.
    #[error("the team does not take part in the contest")]
    UnknownTeam,
    /// Open registration cannot add a team with this id.
    #[error(
        "a new team's id must be 1 to 36 characters from A-Z a-z 0-9 _ . - and begin with neither \
         . nor -; leave out the team to enter a user with any name"
    )]
    InvalidTeamId,
    /// The team was disqualified.
    #[error("the team is disqualified")]
    Disqualified,
}

impl Contest {
    /// Returns a contest that has only its owner.
    #[must_use]
    pub fn blank(tenant: &str) -> Self {
        Self {
            id: "".into(),
            tenant: tenant.to_owned(),
            external_id: None,
            settings: Settings::default(),
            schedule: Schedule::default(),
            problems: Vec::new(),
            teams: Teams::default(),
            bindings: BTreeMap::new(),
            file: None,
        }
    }

    /// Returns the phase at time `at`.
    #[must_use]
    pub fn phase(&self, at: Timestamp) -> Phase {
        self.schedule.phase(at)
    }

    /// Returns whether the contest has started and not ended. It may be paused.
    #[must_use]
    pub fn is_open(&self, at: Timestamp) -> bool {
        matches!(self.phase(at), Phase::Running | Phase::Frozen)
    }

    /// Checks that a submission by `team` for `problem`, received at `at`, belongs to this contest.
    /// Before the team's start, the result does not depend on the problem, whose id is a secret.
    ///
    /// # Errors
    /// Returns the reason why it does not.
    pub fn check_submission(
        &self,
        team: &TeamId,
        problem: &ProblemId,
        at: Timestamp,
    ) -> Result<(), SubmissionRejection> {
        match self.teams.get(team).map(|team| team.status) {
            Some(TeamStatus::Disqualified) => return Err(SubmissionRejection::Disqualified),
            None if !self.would_auto_register(team) => return Err(self.reject_unknown_team(team)),
            _ => {}
        }
        let state = self.clock(team).state(at);
        match self.phase(at) {
            Phase::Before => Err(SubmissionRejection::NotStarted),
            Phase::Running | Phase::Frozen if state == ClockState::Waiting => {
                Err(SubmissionRejection::ClockNotStarted)
            }
            _ if !self.has_problem(problem) => Err(SubmissionRejection::UnknownProblem),
            _ if state != ClockState::Running => Err(SubmissionRejection::Over),
            phase if self.is_virtual(team) => {
                (phase == Phase::Over).ok_or(SubmissionRejection::Over)
            }
            Phase::Over => Err(SubmissionRejection::Over),
            // It has waited in a queue, and nothing else would keep it out of these results.
            _ if self.schedule.is_final_without_submission_ids() => Err(SubmissionRejection::Over),
            _ if self.schedule.is_paused(at) => Err(SubmissionRejection::Paused),
            Phase::Running | Phase::Frozen => Ok(()),
        }
    }

    /// Returns whether both have the same owner, settings, times and problems.
    #[must_use]
    pub fn has_same_setup(&self, other: &Self) -> bool {
        (&self.settings, &self.schedule) == (&other.settings, &other.schedule)
            && (&self.tenant, &self.problems) == (&other.tenant, &other.problems)
            && self.bindings == other.bindings
    }

    /// Returns whether a first submission adds this team to the contest.
    #[must_use]
    pub fn would_auto_register(&self, team: &TeamId) -> bool {
        self.settings.open_registration
            && self.teams.find(team).is_none()
            && self.teams.len() < MAX_TEAMS
            && check_id("team", team.as_str()).is_ok()
            && self.teams.current_id(team) == *team
    }

    /// Returns why the contest does not take a team that it neither has nor would add.
    #[must_use]
    pub fn reject_unknown_team(&self, team: &TeamId) -> SubmissionRejection {
        match self.settings.open_registration && check_id("team", team.as_str()).is_err() {
            true => SubmissionRejection::InvalidTeamId,
            false => SubmissionRejection::UnknownTeam,
        }
    }

    /// Returns the entry of a problem, which is listed under the id by which the tenant knows it.
    #[must_use]
    pub fn problem_entry(&self, problem: &ProblemId) -> Option<&ContestProblem> {
        let name = problem.name_seen_by_tenant(&self.tenant);
        self.problems.iter().find(|it| it.id.as_str() == name)
    }

    /// Returns whether the contest lists a problem.
    #[must_use]
    pub fn has_problem(&self, problem: &ProblemId) -> bool {
        self.problem_entry(problem).is_some()
    }
}

impl Contest {
    /// Removes the problems that fail a condition, and returns them. Labels that ran from `A`
    /// without a gap do so afterwards too.
    pub fn retain_problems(
        &mut self,
        stays: impl Fn(&Self, &ContestProblem) -> bool,
    ) -> Vec<ContestProblem> {
        let mut listed = self.problems.iter().enumerate();
        let has_default_labels = listed.all(|(index, it)| it.label == default_label(index));
        let all = self.problems.iter().cloned();
        let (kept, removed) = all.partition(|it| stays(self, it));
        self.problems = kept;
        if has_default_labels {
            for (index, problem) in self.problems.iter_mut().enumerate() {
                problem.label = default_label(index);
            }
        }
        removed
    }
}

/// Returns the default label of a problem: `A`, ..., `Z`, `AA`, `AB`, ...
pub(crate) fn default_label(index: usize) -> String {
    let letter = char::from(b'A' + (index % 26) as u8);
    if index < 26 {
        letter.to_string()
    } else {
        format!("{}{letter}", default_label(index / 26 - 1))
    }
}

impl From<SubmissionRejection> for drafts::DraftError {
    fn from(refusal: SubmissionRejection) -> Self {
        let code = match refusal {
            SubmissionRejection::NotStarted | SubmissionRejection::ClockNotStarted => {
                Code::ContestNotStarted
            }
            SubmissionRejection::Over => Code::ContestOver,
            SubmissionRejection::UnknownProblem => Code::ProblemNotInContest,
            SubmissionRejection::Paused => Code::ContestPaused,
            SubmissionRejection::UnknownTeam
            | SubmissionRejection::InvalidTeamId
            | SubmissionRejection::Disqualified => Code::UnknownTeam,
        };
        Self::new(code, refusal.to_string())
    }
}
