//! `POST /api/v1/submissions`: from a body to a durable `202`. The hot path: nothing here locks or logs without need.

use std::time::Duration;

use actix_web::http::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};

use serde::Serialize;
use utoipa::ToSchema;

use super::error::{ApiError, Code};
use super::intake::{self, CreateBody};
use super::{bodies, identity, rate_limits, unknown_fields};
use crate::service::{Caller, Scope, Taken};
use crate::system::System;

/// How far a replica must have read to know of it: pass it as `min_offset` to another gateway.
pub(super) const OFFSET: HeaderName = HeaderName::from_static("x-gavel-offset");
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// What a `202` says.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(examples(json!({"id": "019b52c4-7a10-7c3e-9d41-6f0e8a2b5c17", "status": "queued", "problem": "hello", "language": "python3", "seq": 1})))]
pub(crate) struct Accepted {
    /// Names the submission from now on.
    id: String,
    /// `queued`.
    status: &'static str,
    problem: String,
    language: String,
    /// Its place in the log.
    seq: u64,
    /// Whether the `Idempotency-Key` was used before: then nothing new was made.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    repeated: bool,
    /// Fields of the body that mean nothing here.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Takes a submission in: when the answer comes, it is on disk and will be judged.
#[utoipa::path(post, path = "/api/v1/submissions", tag = "submissions",
    params(
        ("Prefer" = Option<String>, Header, description = "`handling=strict` refuses unknown fields"),
        ("Idempotency-Key" = Option<String>, Header, description = "makes a repeated request of the same user harmless"),
        ("X-Gavel-User" = Option<String>, Header, description = "for whom a service submits; without accounts anybody may say, and the default is the client's address"),
    ),
    request_body = CreateBody,
    responses(
        (status = 202, body = Accepted),
        (status = 400, body = super::error::ErrorBody),
        (status = 409, body = super::error::ErrorBody),
        (status = 413, body = super::error::ErrorBody),
        (status = 422, body = super::error::ErrorBody),
        (status = 429, body = super::error::ErrorBody),
        (status = 503, body = super::error::ErrorBody),
    ))]
pub(crate) async fn create(
    system: web::Data<System>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, ApiError> {
    let (caller, body) = handed_in(&system, &request, payload, longest(&system, &request)).await?;
    let (json, mut reservation) = body.json()?;
    let (mut draft, unknown) = intake::draft(json)?;
    reservation.grow(system.service().unpacked_bytes(&draft))?;
    let warnings = unknown_fields::warnings(&request, &unknown)?;
    draft.idempotency_key = idempotency_key(request.headers())?;

    let taken = system.service().submit(&caller, draft).await;
    rate_limits::note(&request, system.service().allowances(&caller));
    Ok(answer(taken?, warnings))
}

/// Who hands something in, and the body, which has at most `most` bytes.
pub(super) async fn handed_in(
    system: &System,
    request: &HttpRequest,
    payload: web::Payload,
    most: usize,
) -> Result<(Caller, bodies::Body), ApiError> {
    let (caller, _) = identity::identify(system, request).await?;
    // Before a byte of the body is read.
    caller.needs(Scope::Submit)?;
    if !bodies::is_of_type(request, "application/json") {
        return Err(ApiError::wrong_media_type());
    }
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping")
            .retry_after(Duration::from_secs(5)));
    }
    Ok((caller, bodies::read(request, payload, most).await?))
}

pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let Some(key) = headers.get(IDEMPOTENCY_KEY) else {
        return Ok(None);
    };
    key.to_str()
        .ok()
        .filter(|key| (1..=128).contains(&key.len()))
        .map(|key| Some(key.to_owned()))
        .ok_or_else(|| {
            ApiError::new(
                Code::InvalidRequest,
                "Idempotency-Key is 1 to 128 printable characters",
            )
        })
}

/// The longest body. One that is larger than usual may be for a problem whose package asks for that.
fn longest(system: &System, request: &HttpRequest) -> usize {
    let usual = system.http.max_body.bytes();
    match bodies::length(request) {
        Some(length) if length <= usual => usual,
        _ => usual.max(in_json(system.problems.most_handed_in())),
    }
}

/// How long JSON with so many bytes of files may be: base64 makes them a third longer.
fn in_json(bytes: u64) -> usize {
    const REST: u64 = 64 << 10;
    usize::try_from(bytes / 3 * 4 + REST).unwrap_or(usize::MAX)
}

fn answer(taken: Taken, warnings: Vec<String>) -> HttpResponse {
    let receipt = taken.receipt;
    let id = receipt.submission.to_string();
    HttpResponse::Accepted()
        .insert_header((LOCATION, ["/api/v1/submissions/", &id].concat()))
        .insert_header((OFFSET, receipt.seq))
        .insert_header((
            CONTENT_TYPE,
            const { HeaderValue::from_static("application/json") },
        ))
        .json(Accepted {
            id,
            status: "queued",
            problem: taken.problem.0,
            language: taken.language.0,
            seq: receipt.seq,
            repeated: receipt.repeated,
            warnings,
        })
}
