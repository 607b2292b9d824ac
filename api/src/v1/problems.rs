//! Lists and reads problems.

use actix_web::web;
use judging::ids::ProblemId;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;
use gavel_service::Service;
use gavel_service::problems::{ProblemList, ProblemQuery, ProblemView};

/// Lists the problems, or one page of them.
#[utoipa::path(get, path = "/api/v1/problems", operation_id = "list_problems", tag = "problems", params(ProblemQuery),
    responses((status = 200, body = ProblemList), (status = 400, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    query: web::Query<ProblemQuery>,
) -> Result<web::Json<ProblemList>, ApiError> {
    Ok(web::Json(service.problems(&caller, &query)?))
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
