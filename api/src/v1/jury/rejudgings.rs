//! Rejudgings, and the generations of a submission.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::http::header::LOCATION;
use actix_web::{HttpRequest, HttpResponse, web};
use gavel_service::jury::views::rejudgings::{
    Generations, RejudgingPreview, RejudgingSelection, RejudgingView, Rejudgings,
};
use gavel_service::paging::PageQuery;
use gavel_service::submissions::views::shapes::SubmissionView;
use gavel_service::{Scope, Service, parse_submission_id};
use judging::ids::{ContestId, JudgementId};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::error::{ApiError, Code, ErrorBody};
use crate::middleware::identity::Authenticated;
use crate::v1::contests::contest_editing::{ApiResult, MAX_SMALL_BYTES, read as read_body};

/// Selects rejudgings.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct RejudgingsQuery {
    /// Only those that can change this contest.
    #[param(value_type = Option<String>)]
    contest: Option<ContestId>,
    /// The maximum number of items. The server may lower it.
    #[param(minimum = 1)]
    limit: Option<usize>,
    /// The `nextCursor` of the previous page.
    cursor: Option<String>,
}

/// Judges submissions again. Nothing changes until the rejudging is applied.
#[utoipa::path(post, path = "/api/v1/rejudgings", operation_id = "create_rejudging", tag = "rejudgings", request_body = RejudgingSelection,
    responses((status = 202, body = RejudgingView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn create(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    body: web::Payload,
) -> ApiResult {
    service.require_staff(&caller, Scope::Judge)?;
    let selection = read_body(&request, body, MAX_SMALL_BYTES).await?;
    let created = service.create_rejudging(&caller, selection).await?;
    let location = (LOCATION, format!("/api/v1/rejudgings/{}", created.id));
    Ok(HttpResponse::Accepted()
        .insert_header(location)
        .json(created))
}

/// Lists the newest 200 rejudgings.
#[utoipa::path(get, path = "/api/v1/rejudgings", operation_id = "list_rejudgings", tag = "rejudgings", params(RejudgingsQuery),
    responses((status = 200, body = Rejudgings), (status = 404, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    query: web::Query<RejudgingsQuery>,
) -> ApiResult {
    let page = PageQuery {
        limit: query.limit,
        cursor: query.cursor.clone(),
    };
    Ok(HttpResponse::Ok().json(
        service
            .rejudgings(&caller, query.contest.as_ref(), &page)
            .await?,
    ))
}

/// Returns a rejudging with its progress.
#[utoipa::path(get, path = "/api/v1/rejudgings/{id}", operation_id = "read_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingView), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.rejudging(&caller, &id).await?))
}

/// Returns the verdicts and ranks that applying would change.
#[utoipa::path(get, path = "/api/v1/rejudgings/{id}/preview", operation_id = "preview_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingPreview), (status = 404, body = ErrorBody)))]
pub(crate) async fn preview(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.preview_rejudging(&caller, &id).await?))
}

/// Returns a submission with the judgement that the rejudging has made.
#[utoipa::path(get, path = "/api/v1/rejudgings/{id}/submissions/{submission}", operation_id = "preview_rejudged_submission", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id"), ("submission" = String, Path, description = "a submission's id")),
    responses((status = 200, body = SubmissionView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn submission(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> ApiResult {
    let found =
        service.preview_rejudged_submission(&caller, &path.0, parse_submission_id(&path.1)?);
    Ok(HttpResponse::Ok().json(found.await?))
}

/// Stops queuing the jobs of a rejudging.
#[utoipa::path(post, path = "/api/v1/rejudgings/{id}/pause", operation_id = "pause_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn pause(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.set_rejudging_paused(&caller, &id, true).await?))
}

/// Continues a paused rejudging.
#[utoipa::path(post, path = "/api/v1/rejudgings/{id}/resume", operation_id = "resume_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn resume(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.set_rejudging_paused(&caller, &id, false).await?))
}

/// Makes all new judgements count, in one step.
#[utoipa::path(post, path = "/api/v1/rejudgings/{id}/apply", operation_id = "apply_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn apply(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.apply_rejudging(&caller, &id).await?))
}

/// Ends a rejudging without changing anything.
#[utoipa::path(post, path = "/api/v1/rejudgings/{id}/discard", operation_id = "discard_rejudging", tag = "rejudgings",
    params(("id" = String, Path, description = "a rejudging's id")),
    responses((status = 200, body = RejudgingView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn discard(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(service.discard_rejudging(&caller, &id).await?))
}

/// Lists the generations of a submission, oldest first.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/judgements", operation_id = "list_judgements", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), PageQuery),
    responses((status = 200, body = Generations), (status = 404, body = ErrorBody)))]
pub(crate) async fn generations(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    page: web::Query<PageQuery>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(
        service
            .list_judgement_generations(&caller, parse_submission_id(&id)?, &page)
            .await?,
    ))
}

/// Returns a submission as it was in one generation.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/judgements/{generation}", operation_id = "read_judgement", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), ("generation" = u32, Path, description = "the generation, from 1", minimum = 1)),
    responses((status = 200, body = SubmissionView), (status = 404, body = ErrorBody)))]
pub(crate) async fn generation(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> ApiResult {
    let invalid = |_| {
        ApiError::new(
            Code::InvalidRequest,
            "the generation must be a number from 1",
        )
    };
    let judgement = JudgementId {
        submission: parse_submission_id(&path.0)?,
        generation: path.1.parse().map_err(invalid)?,
    };
    Ok(HttpResponse::Ok().json(service.read_generation(&caller, judgement).await?))
}
