//! Creates, changes and deletes contests and their teams. Each change responds with the contest.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::http::StatusCode;
use actix_web::http::header::{ETag, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};
use contests::{ContestBody, TeamBody, parse_json};
use gavel_service::contests::previews::{ContestPreview, PreviewBody};
use gavel_service::contests::view_hash;
use gavel_service::contests::views::{ContestForm, ContestView};
use gavel_service::{Refusal, Scope, Service};
use judging::ids::{ContestId, TeamId};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use utoipa::IntoParams;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::bodies;
use crate::middleware::identity::Authenticated;
use crate::v1::conditional::entity_tag;

pub(crate) type ApiResult = Result<HttpResponse, ApiError>;

/// Enough for 50,000 teams with short names.
const MAX_CONTEST_BYTES: usize = 4 << 20;
/// Enough for 4,000 characters, even if all are escaped.
pub(crate) const MAX_SMALL_BYTES: usize = 64 << 10;

/// What a clone includes.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct CloneQuery {
    /// Whether the teams are copied too.
    #[serde(default)]
    teams: bool,
}

/// Creates a contest. Use the `id` of the response from then on.
#[utoipa::path(post, path = "/api/v1/contests", operation_id = "create_contest", tag = "contests", request_body = ContestBody,
    responses((status = 201, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn create(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read(&request, body, MAX_CONTEST_BYTES).await?;
    let contest = service.create_contest(&caller, body).await?;
    Ok(respond(StatusCode::CREATED, &contest))
}

/// Creates a contest with the settings, length and problems of this one. The body needs `name` and
/// `startTime`.
#[utoipa::path(post, path = "/api/v1/contests/{id}/clone", operation_id = "clone_contest", tag = "contests", request_body = ContestBody,
    params(("id" = String, Path, description = "a contest's id"), CloneQuery),
    responses((status = 201, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn clone(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    query: web::Query<CloneQuery>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read(&request, body, MAX_CONTEST_BYTES).await?;
    let contest = service
        .clone_contest(&caller, (&id, query.teams), body)
        .await?;
    Ok(respond(StatusCode::CREATED, &contest))
}

/// Changes the given fields of a contest.
#[utoipa::path(patch, path = "/api/v1/contests/{id}", operation_id = "edit_contest", tag = "contests", request_body = ContestBody,
    params(("id" = String, Path, description = "a contest's id"), ContestForm),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn edit(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read(&request, body, MAX_CONTEST_BYTES).await?;
    let form = form_of(&request)?;
    let contest = service.edit_contest(&caller, &id, form, body).await?;
    Ok(respond(StatusCode::OK, &contest))
}

/// Lists whose score, rank or clock an edit, an action or a decision would change. Changes nothing.
#[utoipa::path(post, path = "/api/v1/contests/{id}/preview", operation_id = "preview_correction", tag = "contests", request_body = PreviewBody,
    params(("id" = String, Path, description = "a contest's id")),
    responses((status = 200, body = ContestPreview), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn preview(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    service
        .require_organiser(&caller)
        .or_else(|_| service.require_staff(&caller, Scope::Judge))?;
    let body = read(&request, body, MAX_CONTEST_BYTES).await?;
    Ok(HttpResponse::Ok().json(service.preview_correction(&caller, &id, body).await?))
}

/// Deletes a contest that is not running. Its submissions are kept.
#[utoipa::path(delete, path = "/api/v1/contests/{id}", operation_id = "delete_contest", tag = "contests",
    params(("id" = String, Path, description = "a contest's id")),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn delete(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<ContestId>,
) -> ApiResult {
    service.delete_contest(&caller, &id).await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Adds a team, also while the contest is running.
#[utoipa::path(post, path = "/api/v1/contests/{id}/teams", operation_id = "add_team", tag = "contests", request_body = TeamBody,
    params(("id" = String, Path, description = "a contest's id"), ContestForm),
    responses((status = 201, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn add_team(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read(&request, body, MAX_SMALL_BYTES).await?;
    let form = form_of(&request)?;
    let contest = service.add_team(&caller, &id, form, body).await?;
    Ok(respond(StatusCode::CREATED, &contest))
}

/// Changes the given fields of a team, such as its `status`.
#[utoipa::path(patch, path = "/api/v1/contests/{id}/teams/{team}", operation_id = "edit_team", tag = "contests", request_body = TeamBody,
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ContestForm),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn edit_team(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(ContestId, TeamId)>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let body = read(&request, body, MAX_SMALL_BYTES).await?;
    let form = form_of(&request)?;
    let contest = service
        .edit_team(&caller, (&path.0, &path.1), form, body)
        .await?;
    if form.summary {
        // The response then gets the ETag of the team.
        return Ok(HttpResponse::Ok().json(contest));
    }
    Ok(respond(StatusCode::OK, &contest))
}

/// Removes a team. Its submissions are kept, and count again if it is added again.
#[utoipa::path(delete, path = "/api/v1/contests/{id}/teams/{team}", operation_id = "remove_team", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ContestForm),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn remove_team(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(ContestId, TeamId)>,
) -> ApiResult {
    let form = form_of(&request)?;
    let contest = service
        .remove_team(&caller, (&path.0, &path.1), form)
        .await?;
    Ok(respond(StatusCode::OK, &contest))
}

/// Reads a JSON body of at most `max` bytes. An error names the field that is wrong.
pub(crate) async fn read<T: DeserializeOwned>(
    request: &HttpRequest,
    body: web::Payload,
    max: usize,
) -> Result<T, ApiError> {
    if !bodies::is_of_type(request, "application/json")
        && !bodies::is_of_type(request, "application/merge-patch+json")
    {
        return Err(ApiError::wrong_media_type());
    }
    let body = bodies::read(request, body, max).await?;
    Ok(parse_json(&body.bytes).map_err(Refusal::from)?)
}

/// Reads `summary`.
pub(crate) fn form_of(request: &HttpRequest) -> Result<ContestForm, ApiError> {
    let form = web::Query::<ContestForm>::from_query(request.query_string());
    Ok(*form
        .map_err(|_| Refusal::invalid("summary must be true or false").with_field("summary"))?)
}

pub(crate) fn respond(status: StatusCode, contest: &ContestView) -> HttpResponse {
    let mut response = HttpResponse::build(status);
    if status == StatusCode::CREATED {
        response.insert_header((LOCATION, format!("/api/v1/contests/{}", contest.id)));
    }
    response
        .insert_header(ETag(entity_tag(view_hash(contest))))
        .json(contest)
}
