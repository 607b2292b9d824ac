//! The balloons to deliver: one for each solved problem.
//!
//! They are derived from the public scoreboard. Everybody in the hall sees a balloon, so none is
//! due for a frozen verdict.

use std::collections::HashMap;

use actors::scoreboard::View;
use judging::ids::{ContestId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::aggregates::Part;
use super::records::DELIVERED_BALLOONS;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::paging::{Page, PageQuery};
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

#[derive(Serialize, Deserialize)]
pub(super) struct Delivery {
    at: Timestamp,
    by: String,
}

/// The balloons of a contest: first those to deliver, each part in the order of the solves.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct Balloons {
    pub balloons: Vec<Balloon>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A balloon for a solved problem.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Balloon {
    pub team: String,
    pub team_name: String,
    /// Where the team sits.
    pub location: Option<String>,
    pub problem: String,
    pub label: String,
    pub rgb: Option<String>,
    pub color: Option<String>,
    /// The contest minute of the solve.
    pub minute: u64,
    pub first_to_solve: bool,
    /// Absent until it has been delivered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivered_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivered_by: Option<String>,
}

impl Service {
    /// Lists the balloons of a contest.
    pub async fn balloons(
        &self,
        caller: &Caller,
        id: &ContestId,
        page: &PageQuery,
    ) -> Result<Balloons, Refusal> {
        self.may_deliver(caller, id, Scope::Read)?;
        let delivered = self.records_below(DELIVERED_BALLOONS.below([id]));
        let delivered: HashMap<_, _> = delivered.await?.into_iter().collect();
        self.contests.boards.prepare(id).await;
        let page = self.earned_balloons(id, None, &delivered, page)?;
        Ok(Balloons {
            balloons: page.items,
            next_cursor: page.next_cursor,
        })
    }

    /// Marks a balloon as delivered, or as not delivered.
    pub async fn mark_balloon(
        &self,
        caller: &Caller,
        (id, team, problem): (&ContestId, &TeamId, &str),
        is_delivered: bool,
    ) -> Result<(), Refusal> {
        // A request that is refused anyway must not make others wait.
        self.may_deliver(caller, id, Scope::Judge)?;
        retrying(|| async {
            let mut tx = self.begin_in(id, &[Part::Balloons]).await?;
            self.may_deliver(caller, id, Scope::Judge)?;
            let all =
                self.earned_balloons(id, Some(team), &HashMap::new(), &PageQuery::default())?;
            let found = all.items.iter().find(|it| it.problem == problem);
            found.ok_or(Refusal::NoSuch("balloon"))?;
            let (key, detail) = (
                DELIVERED_BALLOONS.key([id, &team, &problem]),
                format!("{problem} for {team}"),
            );
            if !is_delivered {
                audit::add(
                    &mut tx,
                    caller,
                    Subject::Contest(id),
                    "balloon.undo",
                    &detail,
                );
                tx.delete(&key);
                return Ok(tx.commit().await?);
            }
            let delivery = Delivery {
                at: times::now(),
                by: caller.user.to_string(),
            };
            audit::add(
                &mut tx,
                caller,
                Subject::Contest(id),
                "balloon.deliver",
                &detail,
            );
            tx.set(&key, &delivery);
            Ok(tx.commit().await?)
        })
        .await
    }

    fn may_deliver(&self, caller: &Caller, id: &ContestId, scope: Scope) -> Result<(), Refusal> {
        let contest = self.visible_contest(caller, id)?;
        if !caller.delivers_balloons(&contest) {
            return Err(caller.may_not("see or deliver the balloons of this contest"));
        }
        caller.needs(scope)
    }

    /// Returns a page of the balloons of one team, or of all.
    fn earned_balloons(
        &self,
        id: &ContestId,
        only: Option<&TeamId>,
        delivered: &HashMap<String, Delivery>,
        query: &PageQuery,
    ) -> Result<Page<Balloon>, Refusal> {
        let snapshot = self.contests.boards.snapshot(id, View::Public);
        let table = snapshot.ok_or_else(|| self.no_board(id))?.table;
        let lines = match only {
            Some(team) => Vec::from_iter(table.standings.get(team)),
            None => Vec::from_iter(table.standings.all.lines()),
        };
        let mut earned = Vec::new();
        for line in lines.iter().filter(|it| !it.team.is_virtual) {
            for cell in line.results.cells.iter().filter(|it| it.solved) {
                let problem = &table.contest.problems[cell.problem];
                let delivery = delivered.get(&format!("{}/{}", line.team.id, problem.id));
                earned.push((line, cell, problem, delivery));
            }
        }
        let pager = query.open("balloons")?;
        let page = pager.sorted(earned, |(line, cell, problem, delivery)| {
            // Ties are in the order of the ranks, but that can change between two pages.
            let tie =
                (!query.is_whole()).then(|| (line.team.id.to_string(), problem.id.to_string()));
            (delivery.is_some(), cell.time.unwrap_or(0), tie)
        });
        Ok(page.map(|(line, cell, problem, delivery)| {
            let team = table.contest.teams.get(&line.team.id);
            Balloon {
                team: line.team.id.to_string(),
                team_name: line.team.name.clone(),
                location: team.and_then(|team| team.location.clone()),
                problem: problem.id.to_string(),
                label: problem.label.clone(),
                rgb: problem.rgb.clone(),
                color: problem.color.clone(),
                minute: cell.time.unwrap_or(0),
                first_to_solve: cell.first_to_solve,
                delivered_at: delivery.map(|it| times::iso(it.at)),
                delivered_by: delivery.map(|it| it.by.clone()),
            }
        }))
    }
}
