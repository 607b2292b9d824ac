//! The webhooks of the caller's tenant, and its dead letters.

pub(crate) mod feeds;

use actix_web::{HttpResponse, web};
use gavel_service::Service;
use gavel_service::paging::PageQuery;
use gavel_service::webhooks::dead_letters::{DeadLetter, Resent};
use gavel_service::webhooks::{CallbackView, WebhookRequest, WebhookSecret, WebhookView, Webhooks};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::bodies::Json;
use crate::middleware::identity::Authenticated;

#[derive(Serialize, ToSchema)]
pub(crate) struct WebhookList {
    webhooks: Vec<WebhookView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct CallbackList {
    callbacks: Vec<CallbackView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DeadLetters {
    dead_letters: Vec<DeadLetter>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// The query of a secret's renewal.
#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct RenewalQuery {
    /// The tenant, if it is not the caller's own. Only an operator may name another one.
    tenant: Option<String>,
}

/// Lists the webhooks with their health.
#[utoipa::path(get, path = "/api/v1/webhooks", operation_id = "list_webhooks", tag = "webhooks", params(PageQuery), responses((status = 200, body = WebhookList)))]
pub(crate) async fn list(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<web::Json<WebhookList>, ApiError> {
    let page = webhooks.list(&caller, &page)?;
    Ok(web::Json(WebhookList {
        webhooks: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Lists the receivers that single requests have named, with their health.
#[utoipa::path(get, path = "/api/v1/webhooks/callbacks", operation_id = "list_callbacks", tag = "webhooks", params(PageQuery), responses((status = 200, body = CallbackList)))]
pub(crate) async fn callbacks(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<web::Json<CallbackList>, ApiError> {
    let page = webhooks.callbacks(&caller, &page)?;
    Ok(web::Json(CallbackList {
        callbacks: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Registers a webhook for all future submissions and runs of the tenant.
#[utoipa::path(post, path = "/api/v1/webhooks", operation_id = "add_webhook", tag = "webhooks", request_body = WebhookRequest,
    responses((status = 201, body = WebhookView), (status = 409, body = ErrorBody)))]
pub(crate) async fn add(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    asked: Json<WebhookRequest>,
) -> Result<HttpResponse, ApiError> {
    Ok(HttpResponse::Created().json(webhooks.add(&caller, asked.0).await?))
}

/// Deletes a webhook and drops its pending events.
#[utoipa::path(delete, path = "/api/v1/webhooks/{id}", operation_id = "remove_webhook", tag = "webhooks",
    params(("id" = String, Path, description = "a webhook's id")), responses((status = 204), (status = 404, body = ErrorBody)))]
pub(crate) async fn remove(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    webhooks.remove(&caller, &id).await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Enables a webhook that its receiver disabled with status 410.
#[utoipa::path(post, path = "/api/v1/webhooks/{id}/enable", operation_id = "enable_webhook", tag = "webhooks",
    params(("id" = String, Path, description = "a webhook's id")), responses((status = 200, body = WebhookView), (status = 404, body = ErrorBody)))]
pub(crate) async fn enable(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<WebhookView>, ApiError> {
    Ok(web::Json(webhooks.enable(&caller, &id).await?))
}

/// Returns the secret that signs per-request webhooks that have no secret of their own.
#[utoipa::path(get, path = "/api/v1/webhooks/secret", operation_id = "webhook_secret", tag = "webhooks",
    responses((status = 200, body = WebhookSecret), (status = 409, body = ErrorBody)))]
pub(crate) async fn secret(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
) -> Result<web::Json<WebhookSecret>, ApiError> {
    Ok(web::Json(webhooks.default_secret(&caller).await?))
}

/// Replaces the tenant's secret for per-request webhooks with a random one, and returns it.
#[utoipa::path(post, path = "/api/v1/webhooks/secret/renew", operation_id = "renew_webhook_secret", tag = "webhooks", params(RenewalQuery),
    responses((status = 200, body = WebhookSecret), (status = 404, body = ErrorBody)))]
pub(crate) async fn renew_secret(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    query: web::Query<RenewalQuery>,
) -> Result<web::Json<WebhookSecret>, ApiError> {
    let renewed = webhooks.renew_default_secret(&caller, query.tenant.as_deref());
    Ok(web::Json(renewed.await?))
}

/// Lists the events that could not be delivered, oldest first.
#[utoipa::path(get, path = "/api/v1/webhooks/dead-letters", tag = "webhooks", params(PageQuery), responses((status = 200, body = DeadLetters)))]
pub(crate) async fn dead_letters(
    webhooks: web::Data<Webhooks>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<web::Json<DeadLetters>, ApiError> {
    let page = webhooks.dead_letters(&caller, &page)?;
    Ok(web::Json(DeadLetters {
        dead_letters: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Retries the delivery of a dead letter and returns the result.
#[utoipa::path(post, path = "/api/v1/webhooks/dead-letters/{id}/resend", tag = "webhooks",
    params(("id" = u64, Path, description = "a dead letter's id")), responses((status = 200, body = Resent), (status = 404, body = ErrorBody)))]
pub(crate) async fn resend(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<u64>,
) -> Result<web::Json<Resent>, ApiError> {
    let resent = service.webhooks().resend(&service, &caller, *id).await?;
    Ok(web::Json(resent))
}
