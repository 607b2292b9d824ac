//! The rules that all routes share: idempotency keys, pages, entity tags and the fields of errors.
//! `clients/check` tries them on a cluster whose gateways are killed.

mod keys;
mod submissions;
mod walk;

use serde_json::Value;

use crate::access::Site;
use crate::common::http::Response;
use crate::common::people::Caller;

/// Sends a request such as `POST contests {"name": "N"}`. A relative path is below `/api/v1/`.
fn send(site: &Site, who: &Caller, request: &str) -> Response {
    let (method, rest) = request.split_once(' ').unwrap();
    let (path, body) = rest.split_once(' ').unwrap_or((rest, "null"));
    let base = if path.starts_with('/') {
        ""
    } else {
        "/api/v1/"
    };
    who.send(
        site.url(),
        &format!("{method} {base}{path}"),
        &serde_json::from_str(body).unwrap(),
    )
}

/// Like [`send`] for a request that must succeed.
fn ok(site: &Site, who: &Caller, request: &str) -> Value {
    let response = send(site, who, request);
    assert!(response.status < 300, "{request}: {response:?}");
    serde_json::from_str(&response.text).unwrap_or_default()
}

fn keyed(who: &Caller, key: &str) -> Caller {
    who.with("idempotency-key", key)
}
