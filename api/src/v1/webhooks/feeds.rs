//! `/api/v1/admin/feeds`: RabbitMQ queues that get every verdict of a tenant.

use actix_web::{HttpResponse, web};
use gavel_service::access::Access;
use gavel_service::access::feeds::{FeedView, NewFeed};
use gavel_service::paging::PageQuery;
use serde::Serialize;
use utoipa::ToSchema;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::bodies::Json;
use crate::middleware::identity::Authenticated;

/// Verdict feeds, sorted by broker user.
#[derive(Serialize, ToSchema)]
struct Feeds {
    feeds: Vec<FeedView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// Lists the verdict feeds of the tenants that the caller manages.
#[utoipa::path(get, path = "/api/v1/admin/feeds", operation_id = "list_feeds", tag = "admin", params(PageQuery),
    responses((status = 200, body = Feeds)))]
pub(crate) async fn list(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    page: web::Query<PageQuery>,
) -> Result<HttpResponse, ApiError> {
    let page = access.feeds(&caller, &page)?;
    Ok(HttpResponse::Ok().json(Feeds {
        feeds: page.items,
        next_cursor: page.next_cursor,
    }))
}

/// Creates a verdict feed: a RabbitMQ queue that gets every verdict of a tenant.
#[utoipa::path(post, path = "/api/v1/admin/feeds", operation_id = "add_feed", tag = "admin", request_body = NewFeed,
    responses((status = 201, body = FeedView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn add(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    body: Json<NewFeed>,
) -> Result<HttpResponse, ApiError> {
    Ok(HttpResponse::Created().json(access.add_feed(&caller, body.0).await?))
}

/// Removes a verdict feed, and deletes its queue with the verdicts in it.
#[utoipa::path(delete, path = "/api/v1/admin/feeds/{brokerUser}", operation_id = "remove_feed", tag = "admin",
    params(("brokerUser" = String, Path)),
    responses((status = 204), (status = 404, body = ErrorBody)))]
pub(crate) async fn remove(
    access: web::Data<Access>,
    Authenticated(caller): Authenticated,
    broker_user: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    access.remove_feed(&caller, &broker_user).await?;
    Ok(HttpResponse::NoContent().finish())
}
