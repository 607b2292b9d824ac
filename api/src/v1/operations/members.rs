//! Drains, resumes and removes members of a cluster. `/api/v1/system` lists them.

use actix_web::web;
use cluster::operating::drains::MemberName;
use gavel_service::Service;
use gavel_service::operations::members::{DrainView, RoleQuery};

use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;

/// Drains a member until it is resumed.
///
/// A judgehost finishes its work and takes no more. A gateway fails `/readyz`, but still answers.
#[utoipa::path(post, path = "/api/v1/cluster/members/{name}/drain", operation_id = "drain_member", tag = "system",
    params(("name" = String, Path), RoleQuery),
    responses((status = 200, body = DrainView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn drain(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    name: web::Path<String>,
    query: web::Query<RoleQuery>,
) -> Result<web::Json<DrainView>, ApiError> {
    Ok(web::Json(
        service.set_drained(&caller, &name, &query, true).await?,
    ))
}

/// Lets a drained member work again.
#[utoipa::path(post, path = "/api/v1/cluster/members/{name}/resume", operation_id = "resume_member", tag = "system",
    params(("name" = String, Path), RoleQuery),
    responses((status = 200, body = DrainView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn resume(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    name: web::Path<String>,
    query: web::Query<RoleQuery>,
) -> Result<web::Json<DrainView>, ApiError> {
    Ok(web::Json(
        service.set_drained(&caller, &name, &query, false).await?,
    ))
}

/// Forgets a gateway that is gone. A live gateway cannot be removed.
#[utoipa::path(delete, path = "/api/v1/cluster/gateways/{name}", operation_id = "remove_gateway", tag = "system",
    params(("name" = String, Path)),
    responses((status = 200, body = MemberName), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn remove(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    name: web::Path<String>,
) -> Result<web::Json<MemberName>, ApiError> {
    Ok(web::Json(service.remove_gateway(&caller, &name).await?))
}
