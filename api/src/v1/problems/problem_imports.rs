//! Imports the problems of other systems, and serves the jobs that build tests and try programs.

use std::time::Duration;

use actix_web::http::header::{LOCATION, RETRY_AFTER};
use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::FutureExt;
use futures_util::future::join_all;
use gavel_server::system::System;
use gavel_service::Caller;
use gavel_service::paging::PageQuery;
use gavel_service::problems::{
    ForeignFormatProblem, ImportList, ImportView, StartedImport, TRIAL_WAIT, UploadedView,
    VersionSource,
};
use serde::Serialize;
use utoipa::ToSchema;

use super::editing::expected;
use super::uploads::{put_in_use, refuse_while_draining, source_hash, stored};
use crate::error::{ApiError, ErrorBody};
use crate::middleware::connections;
use crate::middleware::identity::Authenticated;

/// How long an upload waits for its jobs.
const MAX_WAIT: Duration = Duration::from_mins(5);

/// The version that an upload has put in use.
#[derive(Serialize, ToSchema)]
pub(crate) struct UploadStored {
    #[serde(flatten)]
    first: UploadedView,
    #[serde(skip_serializing_if = "Option::is_none")]
    collection: Option<Collection>,
}

/// The job that builds the tests of an upload, or tries its programs.
#[derive(Serialize, ToSchema)]
pub(crate) struct UploadAccepted {
    #[serde(flatten)]
    first: ImportView,
    #[serde(skip_serializing_if = "Option::is_none")]
    collection: Option<Collection>,
}

/// All problems of an archive that has several. The other fields describe the first of them.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = ProblemCollection)]
struct Collection {
    stored: Vec<UploadedView>,
    /// The jobs that have not ended yet.
    building: Vec<ImportView>,
    refused: Vec<RefusedProblem>,
}

/// A problem that was not imported.
#[derive(Serialize, ToSchema)]
struct RefusedProblem {
    id: String,
    code: &'static str,
    message: String,
}

#[expect(clippy::large_enum_variant, reason = "each uploaded problem has one")]
pub(super) enum Stage {
    Stored(UploadedView),
    Building(StartedImport),
}

/// Lists the jobs that build the tests of new versions, or try their programs.
#[utoipa::path(get, path = "/api/v1/problem-imports", operation_id = "list_problem_imports", tag = "problems", params(PageQuery),
    responses((status = 200, body = ImportList)))]
pub(crate) async fn list(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<web::Json<ImportList>, ApiError> {
    Ok(web::Json(
        system.service().problem_imports(&caller, &page).await?,
    ))
}

/// Returns the progress or the result of an import job.
#[utoipa::path(get, path = "/api/v1/problem-imports/{id}", operation_id = "read_problem_import", tag = "problems",
    params(("id" = String, Path, description = "a job's id")),
    responses((status = 200, body = ImportView), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ImportView>, ApiError> {
    Ok(web::Json(
        system.service().problem_import(&caller, &id).await?,
    ))
}

/// Cancels an import job.
#[utoipa::path(post, path = "/api/v1/problem-imports/{id}/cancel", operation_id = "cancel_problem_import", tag = "problems",
    params(("id" = String, Path, description = "a job's id")),
    responses((status = 200, body = ImportView), (status = 404, body = ErrorBody),
        (status = 409, body = ErrorBody), (status = 503, body = ErrorBody)))]
pub(crate) async fn cancel(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ImportView>, ApiError> {
    Ok(web::Json(
        system.service().cancel_problem_import(&caller, &id).await?,
    ))
}

/// Imports each problem of an archive, and waits for the jobs for as long as the client wants.
pub(crate) async fn import(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    problems: Vec<ForeignFormatProblem>,
) -> Result<HttpResponse, ApiError> {
    let mut stages = Vec::new();
    for problem in problems {
        stages.push((
            problem.name.clone(),
            begin(system, caller, request, problem).await,
        ));
    }
    let begun = stages.iter().filter_map(|(_, stage)| stage.as_ref().ok());
    wait_for_jobs(system, request, begun).await;
    let mut all = Collection::default();
    let mut first_error = None;
    let has_several = stages.len() > 1;
    for (id, stage) in stages {
        match stage.and_then(refresh) {
            Ok(Stage::Stored(version)) => all.stored.push(version),
            Ok(Stage::Building(job)) => {
                all.building
                    .push(system.service().problem_import(caller, job.id()).await?);
            }
            Err(error) => {
                let code = error.code();
                let message = error.message().to_owned();
                all.refused.push(RefusedProblem { id, code, message });
                first_error.get_or_insert(error);
            }
        }
    }
    let job = all.building.first().cloned();
    let version = all.stored.first().cloned();
    let collection = has_several.then_some(all);
    match (job, version) {
        (Some(first), _) => Ok(accepted(first, collection)),
        (None, Some(first)) => Ok(stored(&first).json(UploadStored { first, collection })),
        (None, None) => Err(first_error.expect("there is at least one problem")),
    }
}

/// Waits for the job of one version, if it has a job. `respond` describes a stored version.
pub(super) async fn finish(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    stage: Stage,
    respond: impl FnOnce(UploadedView) -> HttpResponse,
) -> Result<HttpResponse, ApiError> {
    wait_for_jobs(system, request, std::iter::once(&stage)).await;
    Ok(match refresh(stage)? {
        Stage::Stored(version) => respond(version),
        Stage::Building(job) => {
            let job = system.service().problem_import(caller, job.id()).await?;
            accepted(job, None)
        }
    })
}

/// Returns how long a trial may take before it continues as a job.
pub(super) fn trial_wait(request: &HttpRequest) -> Duration {
    let mut all = preferences(request).flat_map(|line| line.split(','));
    let given = all.find_map(wait_of);
    given.map_or(TRIAL_WAIT, |it| it.min(TRIAL_WAIT))
}

async fn wait_for_jobs<'a>(
    system: &System,
    request: &HttpRequest,
    stages: impl Iterator<Item = &'a Stage>,
) {
    let jobs = Vec::from_iter(stages.filter_map(|stage| match stage {
        Stage::Building(job) => Some(job.wait()),
        Stage::Stored(_) => None,
    }));
    if jobs.is_empty() {
        return;
    }
    tokio::select! {
        _ = tokio::time::timeout(preferred_wait(preferences(request)), join_all(jobs)) => {}
        () = system.wait_until_draining() => {}
        () = connections::closed(request) => {}
    }
}

fn accepted(first: ImportView, collection: Option<Collection>) -> HttpResponse {
    HttpResponse::Accepted()
        .insert_header((LOCATION, format!("/api/v1/problem-imports/{}", first.id)))
        .insert_header((RETRY_AFTER, "1"))
        .json(UploadAccepted { first, collection })
}

async fn begin(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    problem: ForeignFormatProblem,
) -> Result<Stage, ApiError> {
    let expected = expected(request);
    refuse_while_draining(system)?;
    let mut problem = system.service().convert_problem(caller, problem).await?;
    problem.source_hash = source_hash(request);
    Ok(match problem.needs_build() {
        true => Stage::Building(
            system
                .service()
                .start_import(caller, problem, expected)
                .await?,
        ),
        false => {
            let source = VersionSource::Converted(problem);
            put_in_use(system, caller, request, source, expected).await?
        }
    })
}

/// Replaces a job that has ended with its outcome.
fn refresh(stage: Stage) -> Result<Stage, ApiError> {
    let Stage::Building(job) = &stage else {
        return Ok(stage);
    };
    let ended = tokio::task::unconstrained(job.wait()).now_or_never();
    match ended {
        Some(outcome) => outcome
            .map(Stage::Stored)
            .map_err(|it| ApiError::from(&*it)),
        None => Ok(stage),
    }
}

fn preferences(request: &HttpRequest) -> impl Iterator<Item = &str> {
    let lines = request.headers().get_all("prefer");
    lines.filter_map(|it| it.to_str().ok())
}

/// Reads `respond-async` and `wait=SECONDS` (RFC 7240, 4.1 and 4.3).
fn preferred_wait<'a>(lines: impl Iterator<Item = &'a str>) -> Duration {
    let mut given = None;
    let mut default = MAX_WAIT;
    for preference in lines.flat_map(|line| line.split(',')) {
        given = given.or(wait_of(preference));
        if words(preference)
            .next()
            .is_some_and(|it| it.eq_ignore_ascii_case("respond-async"))
        {
            default = Duration::ZERO;
        }
    }
    given.unwrap_or(default).min(MAX_WAIT)
}

fn wait_of(preference: &str) -> Option<Duration> {
    let mut words = words(preference);
    words.next().filter(|it| it.eq_ignore_ascii_case("wait"))?;
    words.next()?.parse().ok().map(Duration::from_secs)
}

fn words(preference: &str) -> impl Iterator<Item = &str> {
    let words = preference.split(['=', ';']);
    words.map(|it| it.trim().trim_matches('"'))
}

#[cfg(test)]
mod tests {
    #[test]
    fn prefer_header_can_shorten_but_not_extend_the_wait() {
        for (line, seconds) in [
            ("handling=strict", 300),
            ("Respond-Async", 0),
            ("wait = \"10\"; x, respond-async", 10),
            ("wait=9999", 300),
            ("wait=soon", 300),
        ] {
            assert_eq!(
                super::preferred_wait([line].into_iter()).as_secs(),
                seconds,
                "{line}"
            );
        }
    }
}
