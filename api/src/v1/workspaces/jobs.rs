//! `/api/jobs`: races, in which several workspaces build the same repository.

use std::collections::BTreeMap;

use actix_web::http::header::LOCATION;
use actix_web::{HttpRequest, HttpResponse, web};
use gavel_service::paging::PageQuery;
use gavel_service::workspaces::Workspaces;
use gavel_service::workspaces::making::WorkspaceRequest;
use gavel_service::workspaces::views::JobView;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;
use workspaces::link::StartOptions;

use super::{Lifetime, body, duration};
use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;
use crate::v1::submissions::create::idempotency_key;

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct NewJob {
    repository_url: String,
    /// The branch, tag or commit of the repository. Defaults to its `HEAD`.
    #[serde(rename = "ref")]
    git_ref: Option<String>,
    /// The workspace profiles that compete.
    contenders: Option<Vec<String>>,
    /// A shell command that must succeed after each build. Defaults to the project's tests.
    check: Option<String>,
    /// Texts that replace the instructions of agents, by the names of their profiles.
    instructions: Option<BTreeMap<String, String>>,
    timeout: Option<Lifetime>,
    /// Whether several clients may type into a terminal at the same time.
    shared_input: Option<bool>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct JobCreated {
    job_id: String,
    message: &'static str,
}

#[derive(Serialize, Deserialize, ToSchema)]
pub struct OneJob {
    pub job: JobView,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct JobList {
    jobs: Vec<JobView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// Starts a race in which several profiles build a repository.
#[utoipa::path(post, path = "/api/jobs", operation_id = "create_job", tag = "workspaces", request_body = NewJob,
    responses((status = 201, body = JobCreated), (status = 409, body = ErrorBody)))]
pub(crate) async fn create(
    workspaces: web::Data<Workspaces>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, ApiError> {
    let (new, _reservation): (NewJob, _) = body(&request, payload, 1 << 20).await?;
    let options = StartOptions {
        repository: Some(new.repository_url.trim().to_owned()),
        git_ref: new.git_ref,
        check: new.check,
        instructions: new.instructions.unwrap_or_default(),
        ttl: duration(new.timeout, "/timeout")?,
        shared_input: new.shared_input == Some(true),
        ..StartOptions::default()
    };
    let asked = WorkspaceRequest {
        profiles: new.contenders,
        is_race: true,
        options,
        idempotency_key: idempotency_key(request.headers())?,
    };
    let job_id = workspaces
        .create(&caller, asked)
        .await?
        .job_id
        .unwrap_or_default();
    Ok(HttpResponse::Created()
        .insert_header((LOCATION, format!("/api/jobs/{job_id}")))
        .json(JobCreated {
            job_id,
            message: "Job created successfully",
        }))
}

/// Lists the latest races.
#[utoipa::path(get, path = "/api/jobs", operation_id = "list_jobs", tag = "workspaces", params(PageQuery), responses((status = 200, body = JobList)))]
pub(crate) async fn list(
    workspaces: web::Data<Workspaces>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<web::Json<JobList>, ApiError> {
    let page = workspaces.jobs(&caller, &page)?;
    Ok(web::Json(JobList {
        jobs: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Returns a race.
#[utoipa::path(get, path = "/api/jobs/{id}", operation_id = "read_job", tag = "workspaces",
    params(("id" = String, Path, description = "a race's id")),
    responses((status = 200, body = OneJob), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    workspaces: web::Data<Workspaces>,
    Authenticated(caller): Authenticated,
    id: web::Path<Uuid>,
) -> Result<web::Json<OneJob>, ApiError> {
    Ok(web::Json(OneJob {
        job: workspaces.job(&caller, *id)?,
    }))
}

/// Cancels a race. Responds when all its workspaces have stopped.
#[utoipa::path(post, path = "/api/jobs/{id}/cancel", operation_id = "cancel_job", tag = "workspaces",
    params(("id" = String, Path, description = "a race's id")),
    responses((status = 200, body = OneJob), (status = 404, body = ErrorBody)))]
pub(crate) async fn cancel(
    workspaces: web::Data<Workspaces>,
    Authenticated(caller): Authenticated,
    id: web::Path<Uuid>,
) -> Result<web::Json<OneJob>, ApiError> {
    Ok(web::Json(OneJob {
        job: workspaces.cancel_job(&caller, *id).await?,
    }))
}
