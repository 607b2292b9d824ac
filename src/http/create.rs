//! `POST /api/v1/submissions`: from a body to a durable `202`. The hot path: nothing here locks or logs without need.

use std::time::Duration;

use actix_web::dev::Decompress;
use actix_web::error::PayloadError;
use actix_web::http::header::{CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::StreamExt;

use serde::Serialize;
use utoipa::ToSchema;

use super::error::{ApiError, Code};
use super::intake::{self, CreateBody};
use super::{identity, rate_limits, unknown_fields};
use crate::service::{Draft, Scope, Taken};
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
    let (caller, _) = identity::identify(&system, &request).await?;
    // Before a byte of the body is read.
    caller.needs(Scope::Submit)?;
    check_content_type(request.headers())?;
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping")
            .retry_after(Duration::from_secs(5)));
    }
    let bytes = read(&system, &request, payload).await?;
    let (body, unknown) = intake::parse(&bytes)?;
    let warnings = unknown_fields::warnings(&request, &unknown)?;
    let mut draft = Draft::new(body);
    draft.idempotency_key = idempotency_key(request.headers())?;

    let taken = system.service().submit(&caller, draft).await;
    rate_limits::note(&request, system.service().allowances(&caller));
    Ok(answer(taken?, warnings))
}

fn idempotency_key(headers: &HeaderMap) -> Result<Option<String>, ApiError> {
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

/// Only JSON that says so: see [`ApiError::wrong_media_type`].
fn check_content_type(headers: &HeaderMap) -> Result<(), ApiError> {
    let kind = headers
        .get(CONTENT_TYPE)
        .and_then(|kind| kind.to_str().ok())
        .unwrap_or_default();
    let kind = kind.split(';').next().unwrap_or_default().trim();
    if kind.eq_ignore_ascii_case("application/json") {
        Ok(())
    } else {
        Err(ApiError::wrong_media_type())
    }
}

/// Reads the body. One that is larger than usual may be for a problem whose package asks for that.
async fn read(
    system: &System,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<web::BytesMut, ApiError> {
    let too_large = || ApiError::from(&PayloadError::Overflow);
    let length = request.headers().get(CONTENT_LENGTH);
    let length = length.and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    let usual = system.http.max_body.bytes();
    let most = match length {
        Some(length) if length <= usual => usual,
        _ => usual.max(in_json(system.problems.most_handed_in())),
    };
    if length.is_some_and(|length| length > most) {
        return Err(too_large());
    }
    let mut stream = Decompress::from_headers(payload.into_inner(), request.headers());
    let mut body = web::BytesMut::new();
    while let Some(chunk) = stream.next().await {
        let chunk = chunk.map_err(|error| ApiError::from(&error))?;
        if body.len() + chunk.len() > most {
            return Err(too_large());
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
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
        .insert_header((LOCATION, format!("/api/v1/submissions/{id}")))
        .insert_header((OFFSET, receipt.seq))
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
