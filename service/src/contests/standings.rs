//! JSON representations of scoreboards. `gavel watch` also parses them.

use contests::scoreboards::{Row, View};
use contests::{ContestProblem, Phase, Scoring};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A scoreboard, or a range of its rows.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StandingsView {
    pub contest_id: String,
    /// `public` or `jury`.
    #[serde(default = "default_view")]
    pub view: View,
    pub name: String,
    /// The sequence number of the last event that the scoreboard includes. Except for staff, it is
    /// that of the newest submission or verdict that the scoreboard shows.
    pub seq: u64,
    /// `before`, `running`, `frozen` or `over`.
    pub phase: Phase,
    pub(crate) start_time: String,
    pub(crate) end_time: String,
    #[serde(default)]
    pub scoring: Scoring,
    /// When the contest's clock was stopped, while it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused_at: Option<String>,
    /// When the results were declared final. Until then they are provisional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finalised_at: Option<String>,
    /// Explains why some results are hidden.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze_notice: Option<String>,
    /// Empty before the start, except for staff. The rows then have no cells.
    pub problems: Vec<ContestProblem>,
    /// Present if the request had `from`, `to` or a filter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<RangeView>,
    /// The rows, sorted by rank and then by name.
    pub rows: Vec<Row>,
}

/// Describes a scoreboard of which only a range is shown.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RangeView {
    /// The number of teams on the whole scoreboard, or of those that pass the filters.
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
        #[serde(default = "default_view")]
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

/// Returns the default scoreboard view.
pub fn default_view() -> View {
    View::Public
}
