//! The balloons of a contest.

use actix_web::{HttpResponse, web};
use gavel_service::Service;
use gavel_service::contests::{BalloonQuery, Balloons};
use gavel_service::paging::PageQuery;
use judging::ids::{ContestId, TeamId};

use super::contest_editing::ApiResult;
use crate::error::ErrorBody;
use crate::middleware::identity::Authenticated;

/// Lists a balloon for each solved problem that the public scoreboard shows.
#[utoipa::path(get, path = "/api/v1/contests/{id}/balloons", operation_id = "list_balloons", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), BalloonQuery, PageQuery),
    responses((status = 200, body = Balloons), (status = 404, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<ContestId>,
    query: web::Query<BalloonQuery>,
    page: web::Query<PageQuery>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.balloons(&caller, &id, &query, &page).await?))
}

/// Marks a balloon as delivered.
#[utoipa::path(post, path = "/api/v1/contests/{id}/balloons/{team}/{problem}", operation_id = "deliver_balloon", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ("problem" = String, Path, description = "a problem's id in the contest")),
    responses((status = 204), (status = 404, body = ErrorBody)))]
pub(crate) async fn deliver(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId, String)>,
) -> ApiResult {
    service
        .mark_balloon(&caller, (&path.0, &path.1, &path.2), true)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Marks a balloon as not delivered.
#[utoipa::path(delete, path = "/api/v1/contests/{id}/balloons/{team}/{problem}", operation_id = "recall_balloon", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ("problem" = String, Path, description = "a problem's id in the contest")),
    responses((status = 204), (status = 404, body = ErrorBody)))]
pub(crate) async fn recall(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId, String)>,
) -> ApiResult {
    service
        .mark_balloon(&caller, (&path.0, &path.1, &path.2), false)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}
