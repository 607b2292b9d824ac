//! The differences between two versions of a contest's results, as JSON and as warnings.

use std::collections::HashMap;

use contests::scoreboards::Row;
use contests::{Contest, Team};
use judging::ids::ContestId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::jury::views::rejudgings::{RankAndTotals, RankChange};
use crate::views::times::iso;

/// The most teams that one warning names.
const NAMED: usize = 5;

/// What a correction would change in the results, including frozen ones.
#[derive(Default, Serialize, Deserialize, ToSchema)]
pub struct ContestPreview {
    /// The teams whose rank or totals change, in their new order.
    pub ranks: Vec<RankChange>,
    /// The teams that join the public scoreboard.
    pub added: Vec<TeamResult>,
    /// The teams that leave it, because they are removed, hidden or disqualified.
    pub removed: Vec<TeamResult>,
    /// The teams whose clock starts or ends at another time.
    pub clocks: Vec<ClockChange>,
    /// The warnings that the correction would get.
    pub warnings: Vec<String>,
}

/// A team with its rank and totals.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TeamResult {
    pub team: String,
    pub team_name: String,
    pub result: RankAndTotals,
}

/// A change of a team's clock. A clock that has no start is null.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClockChange {
    pub team: String,
    pub team_name: String,
    pub before: Option<ClockSpan>,
    pub after: Option<ClockSpan>,
}

/// The time in which a team's submissions count.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClockSpan {
    pub start_time: String,
    pub end_time: String,
}

impl ContestPreview {
    /// Compares the jury's rows before and after a correction.
    pub(crate) fn between(contest: &ContestId, [old, new]: &[Vec<Row>; 2]) -> Self {
        let mut left: HashMap<_, _> = old.iter().map(|row| (&row.team_id, row)).collect();
        let result = |row: &Row| TeamResult {
            team: row.team_id.to_string(),
            team_name: row.team_name.clone(),
            result: row.into(),
        };
        let mut preview = Self::default();
        for row in new {
            let after = RankAndTotals::from(row);
            let before = left.get(&row.team_id).map(|it| RankAndTotals::from(*it));
            // The jury's scoreboard keeps a row that the public loses or gains.
            let before = before.filter(|it| it.status.is_public() == row.status.is_public());
            if before.is_some() {
                left.remove(&row.team_id);
            }
            match before {
                None if row.status.is_public() => preview.added.push(result(row)),
                None => {}
                Some(before) if looks_the_same(&before, &after) => {}
                Some(before) => preview.ranks.push(RankChange {
                    contest: contest.to_string(),
                    team: row.team_id.to_string(),
                    team_name: row.team_name.clone(),
                    before,
                    after,
                }),
            }
        }
        preview.removed.extend(
            old.iter()
                .filter(|it| it.status.is_public() && left.contains_key(&it.team_id))
                .map(result),
        );
        preview.warnings = preview.summary();
        preview
    }

    fn summary(&self) -> Vec<String> {
        let changes = |what, show: fn(&RankAndTotals) -> String| {
            warning(
                what,
                self.ranks.iter().filter_map(|it| {
                    let (before, after) = (show(&it.before), show(&it.after));
                    let team = name_and_id(&it.team_name, &it.team);
                    (before != after).then(|| format!("{team} from {before} to {after}"))
                }),
            )
        };
        let result = |it: &TeamResult| {
            let team = name_and_id(&it.team_name, &it.team);
            format!("{team} with {}", totals(&it.result))
        };
        let all = [
            changes("results change", totals),
            changes("ranks change", RankAndTotals::shown_rank),
            warning(
                "teams leave the scoreboard",
                self.removed.iter().map(result),
            ),
            warning("teams join the scoreboard", self.added.iter().map(result)),
        ];
        all.into_iter().flatten().collect()
    }
}

/// Returns the changes of the clocks of those teams that are listed before or after an edit.
pub(super) fn clock_changes(
    old: &Contest,
    new: &Contest,
    is_listed: impl Fn(&Team) -> bool,
) -> Vec<ClockChange> {
    let pairs = match old.schedule.has_same_team_clocks(&new.schedule) {
        true => new.teams.changes_since(&old.teams),
        false => new
            .teams
            .iter()
            .map(|it| [old.teams.get(&it.id), Some(it)])
            .collect(),
    };
    let changes = pairs.into_iter().filter_map(|[had, has]| {
        let (had, has) = had
            .zip(has)
            .filter(|it| is_listed(it.0) || is_listed(it.1))?;
        let before = old.schedule.clock_of(had).span;
        let after = new.schedule.clock_of(has).span;
        let view = |(start, end)| ClockSpan {
            start_time: iso(start),
            end_time: iso(end),
        };
        (before != after).then(|| ClockChange {
            team: has.id.to_string(),
            team_name: has.name.clone(),
            before: before.map(view),
            after: after.map(view),
        })
    });
    changes.collect()
}

/// Names the personal clocks that change. All others follow the times of the contest.
pub(super) fn clock_warning(old: &Contest, new: &Contest) -> Option<String> {
    let changes = clock_changes(old, new, |it| {
        it.started_at.is_some() || it.extra_time.is_some()
    });
    warning(
        "clocks change",
        changes.iter().map(|it| {
            let team = name_and_id(&it.team_name, &it.team);
            match &it.after {
                Some(span) => format!("{team} runs from {} to {}", span.start_time, span.end_time),
                None => format!("{team} loses its start"),
            }
        }),
    )
}

/// Names a team in a warning. People know its name, and commands take its id.
pub(in crate::contests) fn name_and_id(name: &str, id: &str) -> String {
    if name.eq_ignore_ascii_case(id) {
        id.to_owned()
    } else {
        format!("{name} ({id})")
    }
}

/// The number in the row of a team without a rank is not shown.
fn looks_the_same(before: &RankAndTotals, after: &RankAndTotals) -> bool {
    before.shown_rank() == after.shown_rank() && totals(before) == totals(after)
}

fn totals(row: &RankAndTotals) -> String {
    let solved = format!("{} solved", row.num_solved);
    let result = row
        .score
        .map(|it| format!("{it} points ({solved})"))
        .unwrap_or(solved);
    match row.total_time {
        0 => result,
        minutes => format!("{result} in {minutes} min"),
    }
}

/// Lists the first of `teams` after `what`, unless there are none.
pub(in crate::contests) fn warning(
    what: &str,
    mut teams: impl Iterator<Item = String>,
) -> Option<String> {
    let mut named = Vec::from_iter(teams.by_ref().take(NAMED));
    named.extend(
        Some(teams.count())
            .filter(|it| *it > 0)
            .map(|it| format!("and {it} more")),
    );
    (!named.is_empty()).then(|| format!("{what}: {}", named.join(", ")))
}
