//! The balloons to deliver: one for each solved problem.
//!
//! They are derived from the public scoreboard. Everybody in the hall sees a balloon, so none is
//! due for a frozen verdict.

mod index;

use std::sync::Arc;

use actors::scoreboard::{ScoreboardTable, View};
use contests::Search;
use judging::ids::{ContestId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

pub(super) use self::index::BalloonIndexes;
use self::index::{Key, solves};
use super::aggregates::Part;
use super::records::DELIVERED_BALLOONS;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::paging::PageQuery;
use crate::{Caller, Refusal, Scope, Service};

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Delivery {
    at: Timestamp,
    by: String,
}

/// Selects balloons.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct BalloonQuery {
    /// A part of the team's name or location. At most 200 bytes.
    search: Option<String>,
    /// Only those to deliver, or only the delivered ones with the latest delivery first.
    delivered: Option<bool>,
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
        query: &BalloonQuery,
        page: &PageQuery,
    ) -> Result<Balloons, Refusal> {
        self.may_deliver(caller, id, Scope::Read)?;
        let search = Search::new(query.search.as_deref())?;
        let delivered = query.delivered;
        let pager = page.to_pager::<Key>("balloons")?;
        let is_whole = page.is_unpaged();
        self.contests.boards.ensure_ready(id).await;
        let table = self.balloon_table(id)?;
        let indexes = Arc::clone(&self.contests.balloons);
        let records = self.contests.records.clone();
        let read = move || {
            indexes
                .current(&records, &table)
                .map(|it| it.page(&pager, is_whole, &search, delivered))
        };
        let page = self.blocking(move |_| Ok(read())).await??;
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
        self.contests.boards.ensure_ready(id).await;
        retrying(|| async {
            let mut tx = self.begin_in(id, &[Part::Balloons]).await?;
            self.may_deliver(caller, id, Scope::Judge)?;
            let table = self.balloon_table(id)?;
            let is_earned = table.standings.row_of_team(team).is_some_and(|line| {
                solves(line).any(|it| table.contest.problems[it.problem].id.as_str() == problem)
            });
            if !is_earned {
                return Err(Refusal::NoSuch("balloon"));
            }
            let key = DELIVERED_BALLOONS.key([id, &team, &problem]);
            let detail = format!("{problem} for {team}");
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
                at: self.now(),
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
        if !caller.delivers_balloons(&contest, self.now()) {
            return Err(caller.may_not("see or deliver the balloons of this contest"));
        }
        caller.require_scope(scope)
    }

    fn balloon_table(&self, id: &ContestId) -> Result<Arc<ScoreboardTable>, Refusal> {
        let snapshot = self.contests.boards.snapshot(id, View::Public);
        Ok(snapshot.ok_or_else(|| self.no_board(id))?.table)
    }
}
