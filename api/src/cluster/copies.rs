//! Holds a copy of a problem version for the gateway that is about to commit it.

use actix_web::{HttpRequest, HttpResponse, web};
use judging::ids::ProblemId;
use serde::Deserialize;

use super::{ClusterState, absent, auth, parse};
use crate::error::ApiError;

#[derive(Deserialize)]
pub(super) struct CopyQuery {
    problem: ProblemId,
}

/// Responds when the version is durable here.
pub(super) async fn hold(
    state: web::Data<ClusterState>,
    request: HttpRequest,
    hash: web::Path<String>,
    query: web::Query<CopyQuery>,
) -> Result<HttpResponse, ApiError> {
    auth::require_gateway(&state, &request, "store a version").await?;
    let key = (query.into_inner().problem, parse(&hash)?);
    let copies = state.copies.as_ref().ok_or_else(absent)?;
    let held = copies.fetch_and_hold_for_peer(&state.problems, &key).await;
    held.map_err(|error| ApiError::internal("copy a version", &error))?;
    Ok(HttpResponse::NoContent().finish())
}
