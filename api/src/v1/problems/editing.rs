//! Reads and changes parts of a problem. Every change creates a new version.

use std::time::{Duration, Instant};

use actix_web::http::header::{ETAG, IF_MATCH};
use actix_web::{HttpRequest, HttpResponse, web};
use gavel_server::system::System;
use gavel_service::problems::{
    ImportView, ProblemError, UploadedView, VersionPrecondition, VersionSource,
};
use gavel_service::{Caller, Refusal, Service};
use judging::definitions::{Definition, Edit, ProblemBody, TestcaseBody, TestcaseContent};
use judging::ids::{ContentHash, ProblemId};

use super::problem_imports;
use super::uploads::{read_json, refuse_while_draining, stage_and_store};
use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;

/// How long an edit is applied again while edits at other gateways come first.
const CONTENTION_TIMEOUT: Duration = Duration::from_secs(25);

type Edited = Result<HttpResponse, ApiError>;

/// Returns the editable parts of a problem, and lists its testcases.
#[utoipa::path(get, path = "/api/v1/problems/{id}/definition", operation_id = "read_definition", tag = "problems",
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = Definition, headers(("ETag" = String, description = "the hash of the version in use"))), (status = 404, body = ErrorBody)))]
pub(crate) async fn definition(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let id = ProblemId(id.into_inner());
    let (hash, definition) = service.problem_definition(&caller, &id).await?;
    Ok(HttpResponse::Ok()
        .insert_header((ETAG, format!("\"{hash}\"")))
        .json(definition))
}

/// Changes the given fields of a problem, such as a limit or the visibility.
#[utoipa::path(patch, path = "/api/v1/problems/{id}", operation_id = "edit_problem", tag = "problems", request_body = ProblemBody,
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = UploadedView), (status = 202, body = ImportView, description = "the job at `Location` is trying the programs"), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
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
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = UploadedView), (status = 202, body = ImportView, description = "the job at `Location` is trying the programs"), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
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

/// Replaces the input or the expected output of a testcase, or moves it to the samples or a group.
#[utoipa::path(patch, path = "/api/v1/problems/{id}/testcases/{number}", operation_id = "edit_testcase", tag = "problems", request_body = TestcaseBody,
    params(("id" = String, Path, description = "a problem's id"), ("number" = usize, Path, description = "its position, from 1")),
    responses((status = 200, body = UploadedView), (status = 202, body = ImportView, description = "the job at `Location` is trying the programs"), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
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
    params(("id" = String, Path, description = "a problem's id"), ("number" = usize, Path, description = "its position, from 1")),
    responses((status = 200, body = UploadedView), (status = 202, body = ImportView, description = "the job at `Location` is trying the programs"), (status = 404, body = ErrorBody), (status = 412, body = ErrorBody), (status = 422, body = ErrorBody)))]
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
    let began = Instant::now();
    let stage = loop {
        refuse_while_draining(system)?;
        let problem = ProblemId(id.clone());
        let edit = edit.clone();
        let source = VersionSource::Edit { problem, edit };
        let expected = VersionPrecondition::Anything;
        match stage_and_store(system, caller, request, source, expected).await {
            Err(Refusal::Problem(ProblemError::Outdated))
                if began.elapsed() < CONTENTION_TIMEOUT => {}
            stage => break stage?,
        }
    };
    let respond = |view: UploadedView| {
        let tag = format!("\"{}\"", view.hash);
        HttpResponse::Ok().insert_header((ETAG, tag)).json(view)
    };
    problem_imports::finish(system, caller, request, stage, respond).await
}

/// Reads the `If-Match` of an upload. A proxy that compresses may have marked the tag as weak.
pub(super) fn expected(request: &HttpRequest) -> VersionPrecondition {
    match request
        .headers()
        .get(IF_MATCH)
        .map(|it| it.to_str().unwrap_or_default())
    {
        None => VersionPrecondition::Anything,
        Some("*") => VersionPrecondition::Existing,
        Some(tag) => {
            let hash = tag.trim_start_matches("W/").trim_matches('"').parse();
            // An invalid tag matches no version.
            VersionPrecondition::Version(hash.unwrap_or(ContentHash([0; 32])))
        }
    }
}
