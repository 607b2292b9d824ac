//! `RateLimit` and `RateLimit-Policy` (draft-ietf-httpapi-ratelimit-headers): on answers and refusals alike.

use std::fmt::Write;
use std::time::Duration;

use actix_web::dev::ServiceResponse;
use actix_web::http::header::{HeaderName, HeaderValue};
use actix_web::{HttpMessage, HttpRequest};
use actors::admission::Standing;

pub(super) const LEFT: HeaderName = HeaderName::from_static("ratelimit");
pub(super) const POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");

/// Keeps with a request what its answer has to say.
pub(super) fn note(request: &HttpRequest, standings: Vec<Standing>) {
    if !standings.is_empty() {
        request.extensions_mut().insert(standings);
    }
}

/// Writes what was noted.
pub(super) fn write<B>(response: &mut ServiceResponse<B>) {
    let Some(all) = response
        .request()
        .extensions_mut()
        .remove::<Vec<Standing>>()
    else {
        return;
    };
    let [mut policy, mut left] = [64; 2].map(String::with_capacity);
    for one in all {
        let (name, comma) = (one.name, if left.is_empty() { "" } else { ", " });
        let (window, more_in) = (seconds(one.window).max(1), seconds(one.more_in));
        // A string takes everything.
        let _ = write!(policy, "{comma}\"{name}\";q={};w={window}", one.limit);
        let _ = write!(left, "{comma}\"{name}\";r={};t={more_in}", one.left);
    }
    for (name, text) in [(POLICY, policy), (LEFT, left)] {
        if let Ok(value) = HeaderValue::try_from(text) {
            response.headers_mut().insert(name, value);
        }
    }
}

/// Whole seconds, never too early.
pub(super) fn seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}
