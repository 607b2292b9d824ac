//! The `POST` and `PATCH` routes of the Contest API.

use actix_web::http::header::{ALLOW, LOCATION};
use actix_web::web::{self, ThinData};
use actix_web::{HttpRequest, HttpResponse};
use contests::contest_api::Version;
use contests::parse_json;
use gavel_server::system::System;
use gavel_service::{Refusal, Scope};
use judging::ids::ContestId;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::ApiResult;
use crate::error::ApiError;
use crate::middleware::identity::{Authenticated, identify};
use crate::middleware::{bodies, rate_limits};
use crate::v1::submissions::create::{authenticate_and_read, idempotency_key, longest};

/// Enough for the longest clarification with every character escaped.
const MAX_BODY_BYTES: usize = 64 << 10;

pub(super) async fn patch(
    system: web::Data<System>,
    ThinData(version): ThinData<Version>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    payload: web::Payload,
) -> ApiResult {
    let service = system.service();
    service.require_organiser(&caller)?;
    let patch = read_json(&request, payload).await?;
    let contest = service
        .api_patch_contest(&caller, (version, &id), patch)
        .await?;
    Ok(match contest {
        Some(contest) => HttpResponse::Ok().json(contest),
        None => HttpResponse::NoContent().finish(),
    })
}

/// Creates a submission or a clarification.
pub(super) async fn create(
    system: web::Data<System>,
    ThinData(version): ThinData<Version>,
    request: HttpRequest,
    path: web::Path<(ContestId, String)>,
    payload: web::Payload,
) -> ApiResult {
    let (id, endpoint) = &*path;
    let object = match endpoint.as_str() {
        "submissions" => submit(&system, &request, id, payload).await?,
        "clarifications" => {
            let (caller, _) = identify(&system, &request).await?;
            caller
                .require_scope(Scope::Judge)
                .or(caller.require_scope(Scope::Submit))?;
            let body = read_json(&request, payload).await?;
            system
                .service()
                .api_create_clarification(&caller, (version, id), body)
                .await?
        }
        _ => {
            return Ok(HttpResponse::MethodNotAllowed()
                .insert_header((ALLOW, "GET, HEAD"))
                .finish());
        }
    };
    let location = [request.path(), object["id"].as_str().unwrap_or_default()].join("/");
    Ok(HttpResponse::Created()
        .insert_header((LOCATION, location))
        .json(object))
}

async fn submit(
    system: &System,
    request: &HttpRequest,
    id: &ContestId,
    payload: web::Payload,
) -> Result<Value, ApiError> {
    let service = system.service();
    let limit = longest(system, request);
    let (caller, body) = authenticate_and_read(system, request, payload, limit).await?;
    let bodies::Body {
        bytes,
        mut reservation,
    } = body;
    let submission = parse_json(&bytes).map_err(Refusal::from)?;
    drop(bytes);
    let mut packed = service.draft_from_api_submission(&caller, id, submission)?;
    packed.draft.idempotency_key = idempotency_key(request.headers())?;
    reservation.grow(packed.max_bytes)?;
    let submitted = service.api_submit(&caller, id, packed).await;
    rate_limits::note(request, service.submission_limit_statuses(&caller));
    Ok(submitted?)
}

async fn read_json<T: DeserializeOwned>(
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<T, ApiError> {
    if !bodies::is_of_type(request, "application/json") {
        return Err(ApiError::wrong_media_type());
    }
    let body = bodies::read(request, payload, MAX_BODY_BYTES).await?;
    Ok(parse_json(&body.bytes).map_err(Refusal::from)?)
}
