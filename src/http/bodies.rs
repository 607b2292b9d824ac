//! Reading the body of a request, up to a bound.

use actix_web::dev::Decompress;
use actix_web::error::PayloadError;
use actix_web::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use actix_web::{HttpRequest, web};
use futures_util::{Stream, StreamExt};
use judging::text::without_mark;

use super::error::{ApiError, Code};

/// How long it says that it is.
pub(super) fn length(request: &HttpRequest) -> Option<usize> {
    request
        .headers()
        .get(CONTENT_LENGTH)?
        .to_str()
        .ok()?
        .parse()
        .ok()
}

/// Whether it says that it has a media type.
pub(super) fn is_of_type(request: &HttpRequest, wanted: &str) -> bool {
    let kind = request
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|it| it.to_str().ok()?.split(';').next());
    kind.is_some_and(|it| it.trim().eq_ignore_ascii_case(wanted))
}

/// Reads it, if it has `most` bytes at most, packed and unpacked.
pub(super) async fn read(
    request: &HttpRequest,
    payload: web::Payload,
    most: usize,
) -> Result<web::BytesMut, ApiError> {
    if length(request).is_some_and(|length| length > most) {
        return Err(too_large());
    }
    if request.headers().contains_key(CONTENT_ENCODING) {
        // Boxed: it is rare, and large.
        return Box::pin(gather(
            Decompress::from_headers(payload, request.headers()),
            most,
        ))
        .await;
    }
    gather(payload, most).await
}

async fn gather(
    mut stream: impl Stream<Item = Result<web::Bytes, PayloadError>> + Unpin,
    most: usize,
) -> Result<web::BytesMut, ApiError> {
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

fn too_large() -> ApiError {
    ApiError::from(&PayloadError::Overflow)
}

pub(super) fn json(body: &[u8]) -> Result<serde_json::Value, ApiError> {
    serde_json::from_slice(without_mark(body)).map_err(|error| {
        ApiError::new(
            Code::MalformedJson,
            format!("the body is not JSON: {error}"),
        )
    })
}
