//! The logos of teams.

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use actix_web::{HttpRequest, HttpResponse, web};
use gavel_service::Service;
use gavel_service::contests::views::{ContestForm, ContestView};
use judging::ids::{ContestId, TeamId};
use serde::Deserialize;

use super::contest_editing::{ApiResult, form_of, respond};
use super::contest_imports::read_file;
use crate::error::ErrorBody;
use crate::middleware::identity::Authenticated;
use crate::v1::submissions::intake::Archive;

/// More than a logo may have, so that a usual image gets the message that names the limit.
const MAX_BODY_BYTES: usize = 4 << 20;

#[derive(Deserialize)]
pub(crate) struct Version {
    v: Option<String>,
}

/// Returns the logo of a team: a PNG, JPEG or WebP image.
#[utoipa::path(get, path = "/api/v1/contests/{id}/teams/{team}/logo", operation_id = "read_team_logo", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"),
        ("v" = Option<String>, Query, description = "the team's `logo`; with it, the response may be cached")),
    responses((status = 200), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId)>,
    version: web::Query<Version>,
) -> ApiResult {
    let logo = service.team_logo(&caller, &path.0, &path.1)?;
    let mut response = HttpResponse::Ok();
    if version.v == Some(logo.hash()) {
        response.insert_header((CACHE_CONTROL, "private, max-age=604800, immutable"));
    }
    Ok(response
        .insert_header((CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'"))
        .content_type(logo.media_type.as_str())
        .body(logo.bytes()))
}

/// Sets the logo of a team.
#[utoipa::path(post, path = "/api/v1/contests/{id}/teams/{team}/logo", operation_id = "set_team_logo", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ContestForm),
    request_body(content((inline(Archive) = "application/octet-stream")), description = "a PNG, JPEG or WebP image of at most 47 KiB"),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn set(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(ContestId, TeamId)>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read_file(&request, body, MAX_BODY_BYTES).await?;
    let form = form_of(&request)?;
    let contest = service.set_team_logo(&caller, (&path.0, &path.1), form, Some(&body.bytes));
    Ok(respond(StatusCode::OK, &contest.await?))
}

/// Removes the logo of a team.
#[utoipa::path(delete, path = "/api/v1/contests/{id}/teams/{team}/logo", operation_id = "remove_team_logo", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ContestForm),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn remove(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(ContestId, TeamId)>,
) -> ApiResult {
    let form = form_of(&request)?;
    let contest = service.set_team_logo(&caller, (&path.0, &path.1), form, None);
    Ok(respond(StatusCode::OK, &contest.await?))
}
