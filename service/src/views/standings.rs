//! JSON representations of contests and scoreboards. `gavel watch` also parses them.

use std::collections::BTreeMap;

use judging::contests::{Contest, ContestProblem, Phase};
use judging::scoreboards::{Row, View};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::times;

/// A scoreboard, or a range of its rows.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StandingsView {
    pub contest_id: String,
    /// `public` or `jury`.
    #[serde(default = "public")]
    pub view: View,
    pub name: String,
    /// The sequence number of the last event that the scoreboard includes.
    pub seq: u64,
    /// `before`, `running`, `frozen` or `over`.
    pub phase: Phase,
    pub(crate) start_time: String,
    pub(crate) end_time: String,
    /// Explains why some results are hidden.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze_notice: Option<String>,
    pub problems: Vec<ContestProblem>,
    /// Present if the request had `from` or `to`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<RangeView>,
    /// The rows, sorted by rank and then by name.
    pub rows: Vec<Row>,
}

/// Describes a scoreboard of which only a range is shown.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RangeView {
    /// The number of teams on the whole scoreboard.
    pub team_count: usize,
    /// The team whose row is included even if it is outside the range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team_id: Option<String>,
}

/// The payload of a `scoreboard` event.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum ScoreboardMessage {
    /// Replaces all rows that the client has.
    Snapshot {
        /// The scoreboard, or its first piece.
        standings: StandingsView,
        /// Whether the next message continues this update. Requires `pieceBytes`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        more: bool,
        /// Subscribe with it to resume after this update. Only the last piece has it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    },
    /// The rows that changed or entered the range, including their ranks.
    #[serde(rename_all = "camelCase")]
    Delta {
        contest_id: String,
        #[serde(default = "public")]
        view: View,
        rows: Vec<Row>,
        /// The ids of the teams that left the range.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        removed: Vec<String>,
        /// Whether the next message continues this update. Requires `pieceBytes`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        more: bool,
        /// Subscribe with it to resume after this update. Only the last piece has it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    },
}

/// A contest without its scoreboard.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContestView {
    id: String,
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    formal_name: Option<String>,
    start_time: String,
    end_time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    freeze_time: Option<String>,
    /// `before`, `running`, `frozen` or `over`.
    phase: Phase,
    penalty_minutes: u32,
    /// The tenant that owns the contest.
    tenant: String,
    /// Whether users outside the tenant may view the contest.
    public: bool,
    problems: Vec<ContestProblem>,
    /// For the id of each problem, the id that means the same problem to every tenant.
    pub(crate) problem_ids: BTreeMap<String, String>,
    teams: Vec<judging::contests::Team>,
}

impl From<&Contest> for ContestView {
    fn from(contest: &Contest) -> Self {
        Self {
            id: contest.id.to_string(),
            name: contest.name.clone(),
            formal_name: contest.formal_name.clone(),
            start_time: times::iso(contest.start),
            end_time: times::iso(contest.end()),
            freeze_time: contest.freeze_at().map(times::iso),
            phase: contest.phase(times::now()),
            penalty_minutes: contest.penalty_minutes,
            tenant: contest.tenant.clone(),
            public: contest.public,
            problems: contest.problems.clone(),
            problem_ids: BTreeMap::new(),
            teams: contest.teams.clone(),
        }
    }
}

/// Returns the default scoreboard view.
pub fn public() -> View {
    View::Public
}

/// Returns the view of a contest's scoreboard, without rows.
pub(crate) fn standings(
    contest: &Contest,
    view: View,
    seq: u64,
    freeze_notice: Option<String>,
    range: Option<RangeView>,
) -> StandingsView {
    StandingsView {
        contest_id: contest.id.to_string(),
        view,
        name: contest.name.clone(),
        seq,
        phase: contest.phase(times::now()),
        start_time: times::iso(contest.start),
        end_time: times::iso(contest.end()),
        freeze_notice,
        problems: contest.problems.clone(),
        range,
        rows: Vec::new(),
    }
}

/// All contests.
#[derive(Serialize, ToSchema)]
pub struct ContestList {
    /// The contests, sorted by id.
    pub contests: Vec<ContestView>,
    /// Contest files that could not be loaded.
    pub broken: Vec<BrokenContest>,
    /// Warnings about the loaded contests, such as a missing problem.
    pub warnings: Vec<ContestWarning>,
}

/// A possible error in a contest.
#[derive(Serialize, ToSchema)]
pub struct ContestWarning {
    /// The contest's id.
    pub contest: String,
    /// The warning text.
    pub message: String,
}

/// A contest file that could not be loaded.
#[derive(Serialize, ToSchema)]
pub struct BrokenContest {
    /// The file name.
    pub file: String,
    /// The reason why the file could not be loaded.
    pub message: String,
}
