//! What the resolver of the web UI shows. Only staff get it, because it has the frozen results.

use std::sync::Arc;

use contests::scoreboards::{Resolution, Row, ScoreboardInputs};
use contests::{Contest, ContestProblem, Phase, Scoring, contest_api};
use judging::ids::ContestId;
use serde::Serialize;
use utoipa::ToSchema;

use crate::{Caller, Refusal, Scope, Service};

/// Everything that a resolver needs.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResolverView {
    scoring: Scoring,
    problems: Vec<ContestProblem>,
    /// Whether the contest is over.
    has_ended: bool,
    #[serde(flatten)]
    resolution: Resolution,
    awards: Vec<AwardView>,
}

/// An award that at least one team has won.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct AwardView {
    /// As in the Contest API, such as `gold-medal`.
    id: String,
    pub(super) citation: String,
    pub(super) team_ids: Vec<String>,
}

impl Service {
    /// Returns the steps of the resolver and the awards.
    pub async fn resolver_view(
        &self,
        caller: &Caller,
        id: &ContestId,
    ) -> Result<ResolverView, Refusal> {
        self.staffed(caller, id, Scope::Read)?;
        let now = self.now();
        self.with_history(id, move |contest, history| {
            let resolution = history.plan_resolver_steps();
            ResolverView {
                scoring: contest.settings.scoring,
                problems: contest.problems.clone(),
                has_ended: contest.phase(now) == Phase::Over,
                awards: awards(&contest, &resolution.final_rows),
                resolution,
            }
        })
        .await
    }

    /// Computes something from the inputs of the official results, on a thread that may block.
    pub(super) async fn with_history<T: Send + 'static>(
        &self,
        id: &ContestId,
        work: impl FnOnce(Arc<Contest>, ScoreboardInputs) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let turn = Arc::clone(&self.contests.past_scoreboards);
        let turn = turn.acquire_owned().await;
        let boards = Arc::clone(&self.contests.boards);
        let own = id.clone();
        let done = self.blocking(move |_| {
            let _turn = turn;
            let found = boards
                .with_scoreboard(&own, |it| it.inputs().clone())
                .map(ScoreboardInputs::without_virtual_teams);
            Ok(found.map(|(contest, history)| work(contest, history)))
        });
        done.await?.ok_or_else(|| self.no_board(id))
    }
}

pub(super) fn ranked(rows: &[Row]) -> Vec<&Row> {
    rows.iter().filter(|row| row.status.is_ranked()).collect()
}

pub(super) fn awards(contest: &Contest, rows: &[Row]) -> Vec<AwardView> {
    let all = contest_api::awards(contest, &ranked(rows)).into_iter();
    let won = all
        .filter(|it| !it.team_ids.is_empty())
        .map(|it| AwardView {
            id: it.id,
            citation: it.citation,
            team_ids: it.team_ids,
        });
    won.collect()
}
