//! Reads and changes parts of a problem. Every change creates a new version.

use actix_web::http::header::IF_MATCH;
use actix_web::{HttpRequest, web};
use gavel_server::system::System;
use gavel_service::problems::{ProblemError, Source, UploadedView};
use gavel_service::{Caller, Refusal, Service};
use judging::definitions::{Definition, Edit, ProblemBody, TestcaseBody, TestcaseContent};
use judging::ids::ProblemId;

use super::uploads::{put_in_use, read_json};
use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;

type Edited = Result<web::Json<UploadedView>, ApiError>;

/// Returns the editable parts of a problem, and lists its testcases.
#[utoipa::path(get, path = "/api/v1/problems/{id}/definition", operation_id = "read_definition", tag = "problems",
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = Definition), (status = 404, body = ErrorBody)))]
pub(crate) async fn definition(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<Definition>, ApiError> {
    let id = ProblemId(id.into_inner());
    Ok(web::Json(service.definition(&caller, &id).await?))
}

/// Changes the given fields of a problem, such as a limit or the visibility.
#[utoipa::path(patch, path = "/api/v1/problems/{id}", operation_id = "edit_problem", tag = "problems", request_body = ProblemBody,
    params(("id" = String, Path, description = "a problem's id"), ("If-Match" = Option<String>, Header, description = "the hash of the version that must be in use")),
    responses((status = 200, body = UploadedView), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn edit(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<String>,
    body: web::Payload,
) -> Edited {
    let (fields, _reservation) =
        read_json::<Box<ProblemBody>>(&system, &caller, &request, body).await?;
    apply(
        &system,
        &caller,
        &request,
        id.into_inner(),
        Edit::Fields(fields),
    )
    .await
}

/// Adds a testcase after the last one of its kind or group.
#[utoipa::path(post, path = "/api/v1/problems/{id}/testcases", operation_id = "add_testcase", tag = "problems", request_body = TestcaseBody,
    params(("id" = String, Path, description = "a problem's id"), ("If-Match" = Option<String>, Header, description = "the hash of the version that must be in use")),
    responses((status = 200, body = UploadedView), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn add_testcase(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<String>,
    body: web::Payload,
) -> Edited {
    let (testcase, _reservation) =
        read_json::<TestcaseBody>(&system, &caller, &request, body).await?;
    apply(
        &system,
        &caller,
        &request,
        id.into_inner(),
        Edit::AddTestcase(testcase),
    )
    .await
}

/// Returns a testcase with its input and expected output.
#[utoipa::path(get, path = "/api/v1/problems/{id}/testcases/{number}", operation_id = "read_testcase", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), ("number" = usize, Path, description = "its position, from 1")),
    responses((status = 200, body = TestcaseContent), (status = 404, body = ErrorBody)))]
pub(crate) async fn read_testcase(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, usize)>,
) -> Result<web::Json<TestcaseContent>, ApiError> {
    let (id, number) = path.into_inner();
    Ok(web::Json(
        service.testcase(&caller, &ProblemId(id), number).await?,
    ))
}

/// Replaces the input of a testcase, its expected output, or both.
#[utoipa::path(patch, path = "/api/v1/problems/{id}/testcases/{number}", operation_id = "edit_testcase", tag = "problems", request_body = TestcaseBody,
    params(("id" = String, Path, description = "a problem's id"), ("number" = usize, Path, description = "its position, from 1"),
        ("If-Match" = Option<String>, Header, description = "the hash of the version that must be in use")),
    responses((status = 200, body = UploadedView), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn edit_testcase(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(String, usize)>,
    body: web::Payload,
) -> Edited {
    let (id, number) = path.into_inner();
    let (testcase, _reservation) = read_json(&system, &caller, &request, body).await?;
    apply(
        &system,
        &caller,
        &request,
        id,
        Edit::ReplaceTestcase(number, testcase),
    )
    .await
}

/// Removes a testcase. The later ones move up by one position.
#[utoipa::path(delete, path = "/api/v1/problems/{id}/testcases/{number}", operation_id = "delete_testcase", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), ("number" = usize, Path, description = "its position, from 1"),
        ("If-Match" = Option<String>, Header, description = "the hash of the version that must be in use")),
    responses((status = 200, body = UploadedView), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
pub(crate) async fn delete_testcase(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    path: web::Path<(String, usize)>,
) -> Edited {
    let (id, number) = path.into_inner();
    apply(&system, &caller, &request, id, Edit::RemoveTestcase(number)).await
}

async fn apply(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    id: String,
    edit: Edit,
) -> Edited {
    let condition = request.headers().get(IF_MATCH).filter(|it| *it != "*");
    let expected = condition.map(|value| {
        let hash = value
            .to_str()
            .ok()
            .and_then(|it| it.trim_matches('"').parse().ok());
        hash.ok_or(Refusal::from(ProblemError::Changed))
    });
    let source = Source::Edit {
        problem: ProblemId(id),
        edit,
        expected: expected.transpose()?,
    };
    Ok(web::Json(put_in_use(system, caller, source).await?))
}
