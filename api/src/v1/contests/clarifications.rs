//! The questions, answers and announcements of a contest.

use actix_web::{HttpRequest, HttpResponse, web};
use gavel_service::Service;
use gavel_service::contests::{
    AnnouncementBody, AnswerBody, ClarificationQuery, ClarificationView, Clarifications,
    QuestionBody,
};
use gavel_service::paging::PageQuery;
use judging::ids::ContestId;

use super::contest_editing::{ApiResult, MAX_SMALL_BYTES, read};
use crate::error::ErrorBody;
use crate::middleware::identity::Authenticated;

/// Lists the announcements, the public answers and your team's questions. Staff get all.
#[utoipa::path(get, path = "/api/v1/contests/{id}/clarifications", operation_id = "list_clarifications", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ClarificationQuery, PageQuery),
    responses((status = 200, body = Clarifications), (status = 404, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<ContestId>,
    query: web::Query<ClarificationQuery>,
    page: web::Query<PageQuery>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(
        service
            .find_clarifications(&caller, &id, &query, &page)
            .await?,
    ))
}

/// Asks the jury a question.
#[utoipa::path(post, path = "/api/v1/contests/{id}/clarifications", operation_id = "ask_question", tag = "contests", request_body = QuestionBody,
    params(("id" = String, Path, description = "a contest's id")),
    responses((status = 201, body = ClarificationView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn ask(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    let body = read(&request, body, MAX_SMALL_BYTES).await?;
    Ok(HttpResponse::Created().json(service.ask_question(&caller, &id, body).await?))
}

/// Answers a question. Earlier answers stay visible.
#[utoipa::path(post, path = "/api/v1/contests/{id}/clarifications/{clarification}/answer", operation_id = "answer_question", tag = "contests", request_body = AnswerBody,
    params(("id" = String, Path, description = "a contest's id"), ("clarification" = String, Path, description = "a clarification's id")),
    responses((status = 200, body = ClarificationView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn answer(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(ContestId, String)>,
    body: web::Payload,
) -> ApiResult {
    let body = read(&request, body, MAX_SMALL_BYTES).await?;
    Ok(HttpResponse::Ok().json(
        service
            .answer_question(&caller, (&path.0, &path.1), body)
            .await?,
    ))
}

/// Deletes a question or an announcement.
#[utoipa::path(delete, path = "/api/v1/contests/{id}/clarifications/{clarification}", operation_id = "delete_clarification", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("clarification" = String, Path, description = "a clarification's id")),
    responses((status = 204), (status = 404, body = ErrorBody)))]
pub(crate) async fn delete(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, String)>,
) -> ApiResult {
    service
        .delete_clarification(&caller, &path.0, &path.1)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Sends a message to everybody, or to one team.
#[utoipa::path(post, path = "/api/v1/contests/{id}/announcements", operation_id = "announce", tag = "contests", request_body = AnnouncementBody,
    params(("id" = String, Path, description = "a contest's id")),
    responses((status = 201, body = ClarificationView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn announce(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    let body = read(&request, body, MAX_SMALL_BYTES).await?;
    Ok(HttpResponse::Created().json(service.announce(&caller, &id, body).await?))
}
