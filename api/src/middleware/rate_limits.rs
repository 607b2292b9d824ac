//! The `RateLimit` and `RateLimit-Policy` headers (draft-ietf-httpapi-ratelimit-headers), on both
//! successful and failed responses.

use core::fmt::NumBuffer;
use std::time::Duration;

use actix_web::dev::ServiceResponse;
use actix_web::http::header::{HeaderMap, HeaderName, HeaderValue};
use actix_web::{HttpMessage, HttpRequest};
use actors::admission::LimitStatus;

pub(crate) const LEFT: HeaderName = HeaderName::from_static("ratelimit");
pub(crate) const POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");

/// Stores the rate limit state in the request, for its response.
pub(crate) fn note(request: &HttpRequest, standings: Vec<LimitStatus>) {
    if !standings.is_empty() {
        request.extensions_mut().insert(standings);
    }
}

/// Adds the headers for the stored state.
pub(crate) fn write<B>(response: &mut ServiceResponse<B>) {
    let noted = response
        .request()
        .extensions_mut()
        .remove::<Vec<LimitStatus>>();
    say(response.headers_mut(), &noted.unwrap_or_default());
}

/// Formats the limits and their remaining quotas as headers.
fn say(headers: &mut HeaderMap, all: &[LimitStatus]) {
    let policy = |one: &LimitStatus| {
        item(
            one.name,
            (";q=", one.limit),
            (";w=", seconds(one.window).max(1)),
        )
    };
    let left = |one: &LimitStatus| item(one.name, (";r=", one.left), (";t=", seconds(one.more_in)));
    let list = |before: String, item: String| before + ", " + &item;
    for (name, text) in [
        (POLICY, all.iter().map(policy).reduce(list)),
        (LEFT, all.iter().map(left).reduce(list)),
    ] {
        if let Some(Ok(value)) = text.map(HeaderValue::try_from) {
            headers.insert(name, value);
        }
    }
}

/// Formats a limit with two parameters: `"rate";r=9;t=1`.
fn item(name: &str, count: (&str, u32), time: (&str, u64)) -> String {
    let mut first = NumBuffer::new();
    let mut second = NumBuffer::new();
    let many = count.1.format_into(&mut first);
    let seconds = time.1.format_into(&mut second);
    ["\"", name, "\"", count.0, many, time.0, seconds].concat()
}

/// Rounds up to whole seconds.
pub(crate) fn seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}
