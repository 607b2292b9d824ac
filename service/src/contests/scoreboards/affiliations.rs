//! Lists the groups and organisations by which a scoreboard can be filtered.

use actors::scoreboard::View;
use contests::Search;
use judging::ids::ContestId;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::contests::standings::default_view;
use crate::paging::PageQuery;
use crate::{Caller, Refusal, Service};

/// Selects groups or organisations.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AffiliationQuery {
    /// What to list. The default is `organization`.
    #[serde(default)]
    #[param(inline)]
    kind: AffiliationKind,
    /// `jury` includes those of hidden teams.
    #[serde(default = "default_view")]
    #[param(inline)]
    view: View,
    /// A part of the name.
    search: Option<String>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum AffiliationKind {
    Group,
    #[default]
    Organization,
}

/// Groups or organisations, sorted by name.
#[derive(Serialize, ToSchema)]
pub struct AffiliationList {
    affiliations: Vec<AffiliationView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A group or an organisation with the number of its rows.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct AffiliationView {
    name: String,
    team_count: usize,
}

impl Service {
    /// Lists the groups or organisations of the teams on a scoreboard.
    pub async fn affiliations(
        &self,
        caller: &Caller,
        id: &ContestId,
        query: &AffiliationQuery,
        page: &PageQuery,
    ) -> Result<AffiliationList, Refusal> {
        self.board_for(caller, id, query.view)?;
        let pager = page
            .clone()
            .with_default_limit(100)
            .to_pager::<String>("affiliations")?;
        let search = Search::new(query.search.as_deref())?;
        self.contests.boards.ensure_ready(id).await;
        let snapshot = self.contests.boards.snapshot(id, query.view);
        let table = snapshot.ok_or_else(|| self.no_board(id))?.table;
        let all = match query.kind {
            AffiliationKind::Group => &table.standings.groups,
            AffiliationKind::Organization => &table.standings.organizations,
        };
        let found = all
            .iter_after(pager.after.as_ref())
            .filter(|it| search.matches(it.0));
        let page = pager
            .page_of(found, |it| it.0.clone())
            .map(|(name, teams)| AffiliationView {
                name: name.clone(),
                team_count: teams.team_count(),
            });
        Ok(AffiliationList {
            affiliations: page.items,
            next_cursor: page.next_cursor,
        })
    }
}
