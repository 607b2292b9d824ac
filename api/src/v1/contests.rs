//! Contests and their scoreboards.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::web;
use actors::scoreboard::View;
use judging::ids::ContestId;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::error::ApiError;
use crate::middleware::identity::Authenticated;
use gavel_service::Service;
use gavel_service::views::standings::{ContestList, ContestView, StandingsView, public};

/// Selects the scoreboard view.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct BoardQuery {
    /// `public` hides what was received after the freeze; `jury` shows everything.
    #[serde(default = "public")]
    #[param(inline)]
    view: View,
    /// Ignored. Browser clients add it to bypass caches.
    #[serde(rename = "_")]
    #[param(ignore)]
    _unique: Option<String>,
}

/// Lists the contests.
#[utoipa::path(get, path = "/api/v1/contests", operation_id = "list_contests", tag = "contests", responses((status = 200, body = ContestList)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
) -> Result<web::Json<ContestList>, ApiError> {
    Ok(web::Json(service.contests(&caller)?))
}

/// Returns a contest.
#[utoipa::path(get, path = "/api/v1/contests/{id}", operation_id = "read_contest", tag = "contests", params(("id" = String, Path, description = "a contest's id")),
    responses((status = 200, body = ContestView), (status = 404, body = crate::error::ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ContestView>, ApiError> {
    Ok(web::Json(
        service.contest(&caller, &ContestId(id.into_inner()))?,
    ))
}

/// Returns the scoreboard of a contest.
#[utoipa::path(get, path = "/api/v1/contests/{id}/scoreboard", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), BoardQuery),
    responses((status = 200, body = StandingsView), (status = 404, body = crate::error::ErrorBody)))]
pub(crate) async fn scoreboard(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<BoardQuery>,
) -> Result<web::Json<StandingsView>, ApiError> {
    let id = ContestId(id.into_inner());
    Ok(web::Json(service.scoreboard(&caller, &id, query.view)?))
}
