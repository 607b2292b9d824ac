//! Converts the rows of a scoreboard into the rows and awards of the Contest API.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};

use super::{Version, hashed_identifier, to_api_identifier, without_nulls};
use crate::scoreboards::{Cell, Medal, Row};
use crate::{AffiliationDirectory, Contest, check_id};

/// The beginning of the ids of the awards that name a problem.
pub const FIRST_TO_SOLVE: &str = "first-to-solve-";

/// An award with the teams that would get it if the contest ended now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Award {
    /// One of the ids that the specification knows, such as `gold-medal`.
    pub id: String,
    /// The text to show.
    pub citation: String,
    /// The teams, best first. There may be none.
    pub team_ids: Vec<String>,
}

/// Returns the `rows` of a scoreboard object.
#[must_use]
pub fn scoreboard_rows(version: Version, rows: &[&Row]) -> Vec<Value> {
    rows.iter().map(|it| row(version, it)).collect()
}

fn row(version: Version, row: &Row) -> Value {
    let last = row.problems.iter().filter_map(|it| it.time).max();
    // Only 2026-01 allows null.
    let last = last.or((version == Version::V2023).then_some(0));
    let time = last.map(|minutes| version.minutes(minutes));
    let score = match row.score {
        Some(score) => json!({"score": score, "time": time}),
        None => {
            let total = version.minutes(row.total_time);
            json!({"num_solved": row.num_solved, "total_time": total, "time": time})
        }
    };
    let cell = |cell: &Cell| {
        without_nulls(json!({
            "problem_id": to_api_identifier(cell.problem_id.as_str()),
            "num_judged": cell.num_judged,
            "num_pending": cell.num_pending,
            "solved": row.score.is_none().then_some(cell.solved),
            "score": row.score.map(|_| cell.score.unwrap_or(0.0)),
            "time": cell.time.map(|minutes| version.minutes(minutes)),
        }))
    };
    let problems = Vec::from_iter(row.problems.iter().map(cell));
    json!({"rank": row.rank, "team_id": row.team_id, "score": score, "problems": problems})
}

/// Returns the winner, the medals, the first solves and the winners of groups.
#[must_use]
pub fn awards(contest: &Contest, rows: &[&Row]) -> Vec<Award> {
    let ranked = || rows.iter().filter(|row| row.status.is_ranked());
    let award = |id: &str, citation: &str, wins: &dyn Fn(&Row) -> bool| Award {
        id: id.to_owned(),
        citation: citation.to_owned(),
        team_ids: ranked()
            .filter(|row| wins(row))
            .map(|row| row.team_id.to_string())
            .collect(),
    };
    let leads = |row: &Row| row.rank == 1 && has_scored(row);
    let mut all = vec![award("winner", "Winner", &leads)];
    let medals = contest.settings.medals;
    for (id, citation, medal, count) in [
        ("gold-medal", "Gold medal", Medal::Gold, medals.gold),
        ("silver-medal", "Silver medal", Medal::Silver, medals.silver),
        ("bronze-medal", "Bronze medal", Medal::Bronze, medals.bronze),
    ] {
        all.extend((count > 0).then(|| award(id, citation, &|row| row.medal == Some(medal))));
    }
    for (index, problem) in contest.problems.iter().enumerate() {
        all.push(award(
            &award_id(FIRST_TO_SOLVE, problem.id.as_str()),
            &format!("First to solve problem {}", problem.label),
            &|row| row.problems.get(index).is_some_and(|it| it.first_to_solve),
        ));
    }
    let mut groups = BTreeMap::<&str, Vec<String>>::new();
    for row in ranked() {
        for group in &row.groups {
            let winner = (group.rank == 1 && has_scored(row)).then(|| row.team_id.to_string());
            groups.entry(&group.name).or_default().extend(winner);
        }
    }
    let directory = AffiliationDirectory::new(&contest.teams);
    all.extend(groups.into_iter().map(|(name, team_ids)| Award {
        id: match directory.group_id(name) {
            id if id == to_api_identifier(name) => award_id("group-winner-", name),
            id => award_id("group-winner-", &id),
        },
        citation: format!("Winner of {name}"),
        team_ids,
    }));
    all
}

fn has_scored(row: &Row) -> bool {
    row.score.map_or(row.num_solved > 0, |score| score > 0.0)
}

fn award_id(prefix: &str, name: &str) -> String {
    let id = format!("{prefix}{}", to_api_identifier(name));
    match check_id("id", &id) {
        Ok(()) => id,
        Err(_) => format!("{prefix}{}", hashed_identifier(name)),
    }
}
