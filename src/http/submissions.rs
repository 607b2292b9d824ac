//! Submissions: reading one, a list, the sources; cancelling one. Making one is in `create.rs`.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::web;
use actors::store::{Filter, Phase};
use judging::ids::{ContestId, LanguageId, ProblemId, TeamId, TenantId, UserId};
use judging::verdicts::Verdict;
use serde::Deserialize;
use utoipa::IntoParams;

use super::error::{ApiError, Code};

use crate::service::views::Seen;
use crate::service::views::lists::{Sources, SubmissionPage};
use crate::service::views::shapes::{Status, SubmissionView};
use crate::service::{Caller, Service, submission_id};

/// What to list. A filter that is not one of these would match everything, so it is refused.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListQuery {
    /// For this problem.
    #[serde(alias = "problemId")]
    problem: Option<String>,
    /// In this language, by id or alias.
    #[serde(alias = "languageId")]
    language: Option<String>,
    /// In this contest.
    #[serde(alias = "contestId")]
    contest: Option<String>,
    /// Of this team.
    #[serde(alias = "teamId")]
    team: Option<String>,
    /// By this user.
    #[serde(alias = "userId")]
    user: Option<String>,
    /// Of this tenant; for operators.
    tenant: Option<String>,
    /// With this verdict.
    verdict: Option<String>,
    /// That have come so far: `queued`, `judging` or `done`.
    #[param(inline)]
    status: Option<Status>,
    /// The `next` of the page before.
    before: Option<u64>,
    /// At most so many, 50 unless said otherwise, 200 at most.
    #[param(minimum = 1, maximum = 200)]
    limit: Option<usize>,
    /// Says nothing: pages add it lest an old answer is taken for a new one.
    #[serde(rename = "_")]
    #[param(ignore)]
    _unique: Option<String>,
}

/// Lists submissions, newest first.
#[utoipa::path(get, path = "/api/v1/submissions", operation_id = "list_submissions", tag = "submissions", params(ListQuery),
    responses((status = 200, body = SubmissionPage), (status = 400, body = super::error::ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    caller: Caller,
    query: web::Query<ListQuery>,
) -> Result<web::Json<SubmissionPage>, ApiError> {
    let ListQuery {
        problem,
        language,
        contest,
        team,
        user,
        tenant,
        verdict,
        status,
        before,
        limit,
        _unique: _,
    } = query.into_inner();
    let filter = Filter {
        snippets: Some(false),
        tenant: tenant.as_deref().map(TenantId::named),
        user: user.map(UserId),
        problem: problem.map(ProblemId),
        contest: contest.map(ContestId),
        team: team.map(TeamId),
        language: language.map(LanguageId),
        verdict: verdict.as_deref().map(parse_verdict).transpose()?,
        phase: status.map(|status| match status {
            Status::Queued => Phase::Queued,
            Status::Judging => Phase::Judging,
            Status::Done => Phase::Judged,
        }),
    };
    Ok(web::Json(
        service.list(&caller, filter, before, limit).await?,
    ))
}

/// What one submission is read with.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadQuery {
    /// The `x-gavel-offset` of an answer of any gateway: what was known there is known here, or this is refused.
    pub(super) min_offset: Option<u64>,
}

/// Reads one submission: its verdict with the evidence, or how far it has come.
#[utoipa::path(get, path = "/api/v1/submissions/{id}", operation_id = "read_submission", tag = "submissions",
    params(("id" = String, Path, description = "a submission's id"), ReadQuery),
    responses((status = 200, body = SubmissionView), (status = 404, body = super::error::ErrorBody),
        (status = 503, body = super::error::ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    caller: Caller,
    id: web::Path<String>,
    query: web::Query<ReadQuery>,
) -> Result<web::Json<Seen<SubmissionView>>, ApiError> {
    let id = submission_id(&id)?;
    if let Some(offset) = query.min_offset {
        service.read_up_to(offset).await?;
    }
    Ok(web::Json(service.read(&caller, id).await?))
}

/// Reads the sources of one submission.
#[utoipa::path(get, path = "/api/v1/submissions/{id}/source", tag = "submissions", params(("id" = String, Path, description = "a submission's id")),
    responses((status = 200, body = Sources), (status = 404, body = super::error::ErrorBody)))]
pub(crate) async fn source(
    service: web::Data<Service>,
    caller: Caller,
    id: web::Path<String>,
) -> Result<web::Json<Seen<Sources>>, ApiError> {
    let id = submission_id(&id)?;
    Ok(web::Json(service.sources(&caller, id).await?))
}

/// Cancels a submission that waits or runs: it ends as `JE` with `cancelled`, and scoreboards leave it out. Repeating it is harmless.
#[utoipa::path(post, path = "/api/v1/submissions/{id}/cancel", tag = "submissions", params(("id" = String, Path, description = "a submission's id")),
    responses((status = 200, body = SubmissionView, description = "it is cancelled"),
        (status = 404, body = super::error::ErrorBody, description = "there is no such submission"),
        (status = 409, body = super::error::ErrorBody, description = "its verdict came first"),
        (status = 503, body = super::error::ErrorBody, description = "the log cannot be written")))]
pub(crate) async fn cancel(
    service: web::Data<Service>,
    caller: Caller,
    id: web::Path<String>,
) -> Result<web::Json<Seen<SubmissionView>>, ApiError> {
    let id = submission_id(&id)?;
    Ok(web::Json(service.cancel(&caller, id).await?))
}

fn parse_verdict(text: &str) -> Result<Verdict, ApiError> {
    serde_json::from_value(serde_json::Value::from(text.to_uppercase())).map_err(|_| {
        ApiError::new(
            Code::InvalidRequest,
            "verdict is one of AC, WA, TLE, MLE, OLE, RTE, CE, JE",
        )
    })
}
