//! Lets a member check its secret, and tells gateways from judgehosts.

use actix_web::{HttpRequest, HttpResponse};
use cluster::transfer::wire;

use super::ClusterState;
use crate::error::{ApiError, Code};

/// Succeeds for every request that the listener has authenticated.
pub(super) async fn member() -> HttpResponse {
    HttpResponse::NoContent().finish()
}

/// Refuses a request without the token of a gateway. `action` is what the request asks for.
pub(super) async fn require_gateway(
    state: &ClusterState,
    request: &HttpRequest,
    action: &str,
) -> Result<(), ApiError> {
    let token = request.headers().get(wire::GATEWAY_TOKEN_HEADER);
    if let Some((members, token)) = state.members.as_ref().zip(token)
        && members.await_gateway_token(token.as_bytes()).await
    {
        return Ok(());
    }
    let message = format!("only a gateway that has announced itself on the broker may {action}");
    Err(ApiError::new(Code::Forbidden, message))
}
