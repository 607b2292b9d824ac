//! The jury's evidence: testcases with their data, reruns and run times.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::{HttpResponse, web};
use gavel_service::jury::views::evidence::{
    FailedTestcaseView, RerunView, RunTimes, TestcaseEvidence,
};
use gavel_service::{Service, TestcaseFile, parse_submission_id};
use judging::ids::{ContestId, ProblemId, SubmissionId};
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

use crate::error::{ApiError, Code, ErrorBody};
use crate::middleware::identity::Authenticated;
use crate::v1::problems::statements::as_download;

/// The bytes of a file.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it only describes a download")]
#[schema(value_type = String, format = Binary)]
struct FileContent(Vec<u8>);

/// Selects a judgement.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct JudgementQuery {
    /// The generation of the judgement. Defaults to the current one.
    #[param(minimum = 1)]
    generation: Option<u32>,
}

/// Selects one of two runs of a testcase.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct RerunQuery {
    /// Prefers the run from `run-remaining` to that of the judgement.
    rerun: Option<bool>,
}

/// Returns the input, answer, output, diff and what the validator wrote. For the jury.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/runs/{ordinal}", operation_id = "read_testcase_evidence", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), ("ordinal" = u32, Path, description = "the number of a testcase, from 1", minimum = 1), JudgementQuery, RerunQuery),
    responses((status = 200, body = TestcaseEvidence), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn testcase(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<JudgementQuery>,
    which: web::Query<RerunQuery>,
) -> Result<web::Json<TestcaseEvidence>, ApiError> {
    let (id, ordinal) = parse(&path)?;
    let rerun = which.rerun.unwrap_or(false);
    let found = service.testcase_evidence(&caller, id, query.generation, ordinal, rerun);
    Ok(web::Json(found.await?))
}

/// Returns the data and the hint of a failed testcase, as far as the problem shows them.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/failed-testcase", operation_id = "read_failed_testcase", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id")),
    responses((status = 200, body = FailedTestcaseView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn failed_testcase(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<FailedTestcaseView>, ApiError> {
    let id = parse_submission_id(&id)?;
    Ok(web::Json(service.failed_testcase(&caller, id).await?))
}

/// Downloads the whole input of a testcase. For the jury.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/runs/{ordinal}/input", operation_id = "download_testcase_input", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), ("ordinal" = u32, Path, description = "the number of a testcase, from 1", minimum = 1), JudgementQuery),
    responses((status = 200, body = inline(FileContent), content_type = "application/octet-stream"), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn input(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<JudgementQuery>,
) -> Result<HttpResponse, ApiError> {
    let (id, ordinal) = parse(&path)?;
    let wanted = TestcaseFile::Input;
    let (name, file) = service
        .testcase_file(&caller, id, query.generation, ordinal, wanted)
        .await?;
    Ok(as_download(&format!("{name}.in"), file))
}

/// Downloads the whole answer of a testcase. For the jury.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/runs/{ordinal}/answer", operation_id = "download_testcase_answer", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), ("ordinal" = u32, Path, description = "the number of a testcase, from 1", minimum = 1), JudgementQuery),
    responses((status = 200, body = inline(FileContent), content_type = "application/octet-stream"), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn answer(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<JudgementQuery>,
) -> Result<HttpResponse, ApiError> {
    let (id, ordinal) = parse(&path)?;
    let wanted = TestcaseFile::Answer;
    let (name, file) = service
        .testcase_file(&caller, id, query.generation, ordinal, wanted)
        .await?;
    Ok(as_download(&format!("{name}.ans"), file))
}

/// Runs a submission on all testcases, without changing its verdict. For the jury.
#[utoipa::path(post, path = "/api/v1/submissions/{id}/run-remaining", operation_id = "run_remaining", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), JudgementQuery),
    responses((status = 202, body = RerunView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn run_remaining(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<JudgementQuery>,
) -> Result<HttpResponse, ApiError> {
    let started = service.start_rerun(&caller, parse_submission_id(&id)?, query.generation);
    Ok(HttpResponse::Accepted().json(started.await?))
}

/// Returns the results of running a submission on all testcases. For the jury.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/run-remaining", operation_id = "read_remaining_runs", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), JudgementQuery),
    responses((status = 200, body = RerunView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn remaining_runs(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<JudgementQuery>,
) -> Result<web::Json<RerunView>, ApiError> {
    let found = service.rerun_status(&caller, parse_submission_id(&id)?, query.generation);
    Ok(web::Json(found.await?))
}

/// Returns the slowest run of each submission to a problem, with the time limit. For staff.
#[utoipa::path(get, path = "/api/v1/contests/{id}/problems/{problem}/run-times", operation_id = "read_run_times", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("problem" = String, Path, description = "a problem's id, as the contest lists it")),
    responses((status = 200, body = RunTimes), (status = 404, body = ErrorBody)))]
pub(crate) async fn run_times(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> Result<web::Json<RunTimes>, ApiError> {
    let (contest, problem) = path.into_inner();
    let contest = ContestId(contest);
    let problem = ProblemId(problem);
    Ok(web::Json(
        service.run_times(&caller, &contest, &problem).await?,
    ))
}

fn parse((id, ordinal): &(String, String)) -> Result<(SubmissionId, u32), ApiError> {
    let invalid = |_| ApiError::new(Code::InvalidRequest, "the ordinal must be a number from 1");
    Ok((parse_submission_id(id)?, ordinal.parse().map_err(invalid)?))
}
