//! Lists clarifications. A team's list reads only its own and the public ones.

use std::cmp::Reverse;

use actors::scoreboard::View;
use contests::Search;
use judging::ids::{ContestId, TeamId};
use serde::Deserialize;
use utoipa::IntoParams;

use super::index::{Ids, Tag};
use super::{ClarificationView, Clarifications};
use crate::paging::PageQuery;
use crate::{Caller, Refusal, Service};

/// Selects clarifications.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ClarificationQuery {
    /// The id of the team that asked or is addressed.
    team: Option<String>,
    /// The id of a problem.
    problem: Option<String>,
    /// Only the questions without an answer.
    #[serde(default)]
    unanswered: bool,
    /// A part of the question or the answer.
    search: Option<String>,
}

impl Service {
    /// Lists all clarifications of a contest that the caller may see.
    pub async fn clarifications(
        &self,
        caller: &Caller,
        id: &ContestId,
    ) -> Result<Clarifications, Refusal> {
        self.find_clarifications(
            caller,
            id,
            &ClarificationQuery::default(),
            &PageQuery::default(),
        )
        .await
    }

    /// Lists a page of the matching clarifications.
    pub async fn find_clarifications(
        &self,
        caller: &Caller,
        id: &ContestId,
        query: &ClarificationQuery,
        page: &PageQuery,
    ) -> Result<Clarifications, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        let pager = page.to_pager::<Reverse<String>>("clarifications")?;
        let search = Search::new(query.search.as_deref())?;
        let index = self.clarification_index(id).await?;
        let (ids, unanswered) = if caller.is_staff_of(&contest) {
            let tag = if query.unanswered {
                Tag::Unanswered
            } else {
                Tag::All
            };
            (
                index.ids(&tag(query.team.clone().map(TeamId))),
                index.ids(&Tag::Unanswered(None)),
            )
        } else if let team @ Some(_) = caller.team_in(&contest) {
            let mut ids = index.ids(&Tag::Public);
            for own in index.ids(&Tag::All(team.clone())).keys() {
                ids.insert(own.clone(), ());
            }
            (ids, index.ids(&Tag::Unanswered(team)))
        } else {
            (index.ids(&Tag::Public), Ids::default())
        };
        // The filters see only the view, so they reveal nothing that it hides.
        let is_listed = |it: &ClarificationView| {
            (query.team.is_none() || query.team == it.team)
                && (query.problem.is_none() || query.problem == it.problem)
                && (!query.unanswered || it.answer.is_none())
                && it
                    .question
                    .iter()
                    .chain(&it.answer)
                    .any(|text| search.matches(text))
        };
        let mut found = Vec::new();
        let mut rest = ids.iter_after(pager.after.as_ref());
        while found.len() <= pager.limit
            && let Some((Reverse(which), ())) = rest.next()
        {
            let view = self
                .clarification(id, which)?
                .and_then(|it| it.view(caller, &contest, self.now()));
            found.extend(view.filter(is_listed));
            tokio::task::coop::consume_budget().await;
        }
        let page = pager.page_of(found, |it| Reverse(it.id.clone()));
        Ok(Clarifications {
            clarifications: page.items,
            unanswered_count: unanswered.len(),
            next_cursor: page.next_cursor,
        })
    }
}
