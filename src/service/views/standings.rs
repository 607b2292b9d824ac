//! What a contest's scoreboard looks like on the wire; also read by `gavel watch`.

use actors::scoreboard::BoardSnapshot;
use judging::contests::{Contest, ContestProblem, Phase};
use judging::scoreboards::{Row, View};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::times;

/// A whole scoreboard.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StandingsView {
    pub(crate) contest_id: String,
    /// `public` or `jury`.
    #[serde(default = "public")]
    pub(crate) view: View,
    pub(crate) name: String,
    /// How often it changed; subscribe with it as `since` to miss nothing after it.
    pub(crate) seq: u64,
    /// `before`, `running`, `frozen` or `over`.
    pub(crate) phase: Phase,
    pub(crate) start_time: String,
    pub(crate) end_time: String,
    /// Why some results are not shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) freeze_notice: Option<String>,
    pub(crate) problems: Vec<ContestProblem>,
    /// By rank, then by name.
    pub(crate) rows: Vec<Row>,
}

/// The payload of a `scoreboard` event.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub(crate) enum ScoreboardMessage {
    /// Everything.
    Snapshot {
        /// The whole board.
        standings: StandingsView,
    },
    /// The rows that are different now, ranks included.
    #[serde(rename_all = "camelCase")]
    Delta {
        contest_id: String,
        #[serde(default = "public")]
        view: View,
        rows: Vec<Row>,
    },
}

/// A contest without its scoreboard.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ContestView {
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
    /// The tenant that it belongs to.
    tenant: String,
    /// Whether those outside of it may watch.
    public: bool,
    problems: Vec<ContestProblem>,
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
            teams: contest.teams.clone(),
        }
    }
}

/// The board that is meant where none is named.
pub(crate) fn public() -> View {
    View::Public
}

/// A snapshot with what the contest says about itself.
pub(in crate::service) fn standings(
    contest: &Contest,
    snapshot: &BoardSnapshot,
    freeze_notice: Option<String>,
) -> StandingsView {
    StandingsView {
        contest_id: contest.id.to_string(),
        view: snapshot.view,
        name: contest.name.clone(),
        seq: snapshot.seq,
        phase: contest.phase(times::now()),
        start_time: times::iso(contest.start),
        end_time: times::iso(contest.end()),
        freeze_notice,
        problems: contest.problems.clone(),
        rows: snapshot.rows.clone(),
    }
}

/// All contests.
#[derive(Serialize, ToSchema)]
pub(crate) struct ContestList {
    /// By id.
    pub(crate) contests: Vec<ContestView>,
    /// Files that describe no contest.
    pub(crate) broken: Vec<BrokenContest>,
    /// What somebody should know about those that are read, such as a problem that is not there.
    pub(crate) warnings: Vec<ContestWarning>,
}

/// Something about a contest that may be a mistake.
#[derive(Serialize, ToSchema)]
pub(crate) struct ContestWarning {
    /// The contest's id.
    pub(crate) contest: String,
    /// What it is.
    pub(crate) message: String,
}

/// A file that describes no contest.
#[derive(Serialize, ToSchema)]
pub(crate) struct BrokenContest {
    /// Its name.
    pub(crate) file: String,
    /// What is wrong with it.
    pub(crate) message: String,
}
