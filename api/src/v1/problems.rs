//! Lists and reads problems.

pub(crate) mod editing;
pub(crate) mod problem_imports;
pub(crate) mod statements;
pub(crate) mod uploads;
pub(crate) mod verification;
pub(crate) mod versions;

use actix_web::web;
use gavel_service::Service;
use gavel_service::problems::{ProblemList, ProblemQuery, ProblemView};
use judging::ids::ProblemId;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;

/// Lists the problems, or one page of them.
#[utoipa::path(get, path = "/api/v1/problems", operation_id = "list_problems", tag = "problems", params(ProblemQuery),
    responses((status = 200, body = ProblemList), (status = 400, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    query: web::Query<ProblemQuery>,
) -> Result<web::Json<ProblemList>, ApiError> {
    Ok(web::Json(
        service
            .retry_while_fetching_problem_files(|| service.problems(&caller, &query))
            .await?,
    ))
}

/// Returns a problem with its statements.
#[utoipa::path(get, path = "/api/v1/problems/{id}", operation_id = "read_problem", tag = "problems", params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = ProblemView), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ProblemView>, ApiError> {
    let id = ProblemId(id.into_inner());
    Ok(web::Json(service.read_problem(&caller, &id).await?))
}
