//! `/api/v1/admin`: tenants, accounts and API keys. An admin manages their own tenant, and an
//! operator manages all tenants.
#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use actix_web::{HttpResponse, web};
use gavel_service::Service;
use gavel_service::access::account_list::AccountQuery;
use gavel_service::access::accounts::{NewRights, NewUser, UserView};
use gavel_service::access::keys::{KeyView, NewKey};
use gavel_service::access::tenants::TenantView;
use gavel_service::access::{Access, Secret};
use gavel_service::paging::PageQuery;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::error::{ApiError, ErrorBody};
use crate::middleware::bodies::Json;
use crate::middleware::identity::Authenticated;

type ApiResult = Result<HttpResponse, ApiError>;

/// Tenants, sorted by name.
#[derive(Serialize, ToSchema)]
struct Tenants {
    tenants: Vec<TenantView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// Accounts, sorted by name.
#[derive(Serialize, ToSchema)]
struct Users {
    users: Vec<UserView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// API keys, oldest first.
#[derive(Serialize, ToSchema)]
struct Keys {
    keys: Vec<KeyView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// The RabbitMQ users whose messages belong to a tenant.
#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Producers {
    broker_users: Vec<String>,
}

/// A new password.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPassword {
    /// At least 8 characters. If omitted, a password is generated.
    password: Option<Secret>,
}

/// Lists the tenants that the caller manages.
#[utoipa::path(get, path = "/api/v1/admin/tenants", tag = "admin", params(PageQuery),
    responses((status = 200, body = Tenants)))]
pub(crate) async fn list_tenants(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> ApiResult {
    let page = access.tenants(&caller, &page)?;
    Ok(HttpResponse::Ok().json(Tenants {
        tenants: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Creates a tenant.
#[utoipa::path(post, path = "/api/v1/admin/tenants", tag = "admin", request_body = TenantView,
    responses((status = 201, body = TenantView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn add_tenant(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    body: Json<TenantView>,
) -> ApiResult {
    let response = access.add_tenant(&caller, body.0).await?;
    Ok(HttpResponse::Created().json(response))
}

/// Returns a tenant.
#[utoipa::path(get, path = "/api/v1/admin/tenants/{name}", tag = "admin", params(("name" = String, Path)),
    responses((status = 200, body = TenantView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn read_tenant(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<String>,
) -> Result<web::Json<TenantView>, ApiError> {
    Ok(web::Json(access.read_tenant(&caller, &path)?))
}

/// Replaces the RabbitMQ users of a tenant.
#[utoipa::path(patch, path = "/api/v1/admin/tenants/{name}", tag = "admin", request_body = Producers, params(("name" = String, Path)),
    responses((status = 200, body = TenantView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn set_tenant(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<String>,
    body: Json<Producers>,
) -> ApiResult {
    let response = access
        .set_tenant_broker_users(
            &caller,
            TenantView {
                name: path.into_inner(),
                broker_users: body.0.broker_users,
            },
        )
        .await?;
    Ok(HttpResponse::Ok().json(response))
}

/// The query of a tenant's removal.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(crate) struct RemovalQuery {
    /// Also deletes its contests, problems and users' data. The tenant may be removed already.
    #[serde(default)]
    delete_data: bool,
    /// With `deleteData`, deletes its problems even if other tenants are using them.
    #[serde(default)]
    force: bool,
}

/// Removes a tenant, which must have no accounts and no API keys. Its contests and problems are no
/// longer served.
#[utoipa::path(delete, path = "/api/v1/admin/tenants/{name}", tag = "admin", params(("name" = String, Path), RemovalQuery),
    responses((status = 204), (status = 202, description = "the server is deleting the data"),
        (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn remove_tenant(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<String>,
    query: web::Query<RemovalQuery>,
) -> ApiResult {
    if query.delete_data {
        service.delete_tenant(&caller, &path, query.force).await?;
        return Ok(HttpResponse::Accepted().finish());
    }
    service.access().remove_tenant(&caller, &path).await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Assigns the data that was stored before the first account existed to a tenant.
#[utoipa::path(post, path = "/api/v1/admin/tenants/{name}/adopt", tag = "admin", params(("name" = String, Path)),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn adopt(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<String>,
) -> ApiResult {
    access.adopt_unowned_data(&caller, &path).await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Lists accounts.
#[utoipa::path(get, path = "/api/v1/admin/users", tag = "admin", params(AccountQuery, PageQuery),
    responses((status = 200, body = Users)))]
pub(crate) async fn list_users(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    query: web::Query<AccountQuery>,
    page: web::Query<PageQuery>,
) -> ApiResult {
    let page = access.into_inner().users(caller, query.0, page.0).await?;
    Ok(HttpResponse::Ok().json(Users {
        users: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Creates an account.
#[utoipa::path(post, path = "/api/v1/admin/users", tag = "admin", request_body = NewUser,
    responses((status = 201, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn add_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    body: Json<NewUser>,
) -> ApiResult {
    let response = access.add_user(&caller, body.0).await?;
    Ok(HttpResponse::Created().json(response))
}

/// Returns an account.
#[utoipa::path(get, path = "/api/v1/admin/users/{tenant}/{name}", tag = "admin", params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 200, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn read_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> Result<web::Json<UserView>, ApiError> {
    Ok(web::Json(access.read_user(&caller, &login(&path))?))
}

/// Changes the permissions of an account.
#[utoipa::path(patch, path = "/api/v1/admin/users/{tenant}/{name}", tag = "admin", request_body = NewRights, params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 200, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn set_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    body: Json<NewRights>,
) -> ApiResult {
    let response = access
        .set_user_rights(&caller, &login(&path), body.0)
        .await?;
    Ok(HttpResponse::Ok().json(response))
}

/// Deletes an account and its API keys.
#[utoipa::path(delete, path = "/api/v1/admin/users/{tenant}/{name}", tag = "admin", params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn remove_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> ApiResult {
    access.remove_user(&caller, &login(&path)).await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Sets or generates a password, and ends the account's sessions.
#[utoipa::path(post, path = "/api/v1/admin/users/{tenant}/{name}/password", tag = "admin", request_body = NewPassword, params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 200, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn set_password(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    body: Json<NewPassword>,
) -> ApiResult {
    let response = access
        .set_password(&caller, &login(&path), body.0.password)
        .await?;
    Ok(HttpResponse::Ok().json(response))
}

/// Disables an account. Its sessions end, and its password and API keys are refused.
#[utoipa::path(post, path = "/api/v1/admin/users/{tenant}/{name}/disable", tag = "admin", params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 200, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn disable_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> ApiResult {
    let response = access.set_disabled(&caller, &login(&path), true).await?;
    Ok(HttpResponse::Ok().json(response))
}

/// Enables an account that was disabled.
#[utoipa::path(post, path = "/api/v1/admin/users/{tenant}/{name}/enable", tag = "admin", params(("tenant" = String, Path), ("name" = String, Path)),
    responses((status = 200, body = UserView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn enable_user(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> ApiResult {
    let response = access.set_disabled(&caller, &login(&path), false).await?;
    Ok(HttpResponse::Ok().json(response))
}

/// Lists API keys, without their tokens.
#[utoipa::path(get, path = "/api/v1/admin/keys", tag = "admin", params(PageQuery),
    responses((status = 200, body = Keys)))]
pub(crate) async fn list_keys(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> ApiResult {
    let page = access.keys(&caller, &page)?;
    Ok(HttpResponse::Ok().json(Keys {
        keys: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Creates an API key.
#[utoipa::path(post, path = "/api/v1/admin/keys", tag = "admin", request_body = NewKey,
    responses((status = 201, body = KeyView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn add_key(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    body: Json<NewKey>,
) -> ApiResult {
    let response = access.add_key(&caller, body.0).await?;
    Ok(HttpResponse::Created().json(response))
}

/// Revokes an API key.
#[utoipa::path(delete, path = "/api/v1/admin/keys/{id}", tag = "admin", params(("id" = String, Path)),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn revoke_key(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    path: web::Path<String>,
) -> ApiResult {
    access.revoke_key(&caller, &path).await?;
    Ok(HttpResponse::NoContent().finish())
}

fn login((tenant, name): &(String, String)) -> String {
    format!("{tenant}/{name}")
}
