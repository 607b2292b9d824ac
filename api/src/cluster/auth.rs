//! The routes by which a member checks its secrets.

use actix_web::http::header::AUTHORIZATION;
use actix_web::{HttpRequest, HttpResponse, web};

use super::ClusterState;
use crate::error::{ApiError, Code};

/// Succeeds for every request that the listener has authenticated.
pub(super) async fn member() -> HttpResponse {
    HttpResponse::NoContent().finish()
}

/// Succeeds for a request with the gateway secret.
pub(super) async fn gateway(
    state: web::Data<ClusterState>,
    request: HttpRequest,
) -> Result<HttpResponse, ApiError> {
    let given = request.headers().get(AUTHORIZATION);
    if !given.is_some_and(|given| state.secret.authenticates_gateway(given.as_bytes())) {
        return Err(ApiError::new(
            Code::Unauthorized,
            "the gateway secret is wrong",
        ));
    }
    Ok(HttpResponse::NoContent().finish())
}
