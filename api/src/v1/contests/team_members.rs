//! The accounts that play for a team.

use actix_web::{HttpResponse, web};
use gavel_service::Service;
use gavel_service::access::importing::ImportedAccount;
use gavel_service::contests::{MemberChange, TeamMembers};
use gavel_service::paging::PageQuery;
use judging::ids::{ContestId, TeamId};

use super::contest_editing::ApiResult;
use crate::error::ErrorBody;
use crate::middleware::identity::Authenticated;

/// Lists the accounts that play for a team.
#[utoipa::path(get, path = "/api/v1/contests/{id}/teams/{team}/members", operation_id = "list_team_members", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), PageQuery),
    responses((status = 200, body = TeamMembers), (status = 404, body = ErrorBody)))]
pub(crate) async fn list(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId)>,
    page: web::Query<PageQuery>,
) -> ApiResult {
    let members = service
        .team_members(&caller, (&path.0, &path.1), &page)
        .await?;
    Ok(HttpResponse::Ok().json(members))
}

/// Creates an account that plays for a team in this contest.
///
/// Its login is made from the team's id, and is new. The password is shown only once.
#[utoipa::path(post, path = "/api/v1/contests/{id}/teams/{team}/members", operation_id = "create_team_member", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id")),
    responses((status = 201, body = ImportedAccount), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn create(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId)>,
) -> ApiResult {
    let account = service.create_member(&caller, (&path.0, &path.1)).await?;
    Ok(HttpResponse::Created().json(account))
}

/// Lets an account play for a team in this contest, in place of any other team.
#[utoipa::path(post, path = "/api/v1/contests/{id}/teams/{team}/members/{name}", operation_id = "add_team_member", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ("name" = String, Path, description = "an account's name")),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn add(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId, String)>,
) -> ApiResult {
    service
        .change_member(&caller, (&path.0, &path.1), &path.2, MemberChange::Add)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Removes an account from a team.
#[utoipa::path(delete, path = "/api/v1/contests/{id}/teams/{team}/members/{name}", operation_id = "remove_team_member", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("team" = String, Path, description = "a team's id"), ("name" = String, Path, description = "an account's name")),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn remove(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(ContestId, TeamId, String)>,
) -> ApiResult {
    service
        .change_member(&caller, (&path.0, &path.1), &path.2, MemberChange::Remove)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}
