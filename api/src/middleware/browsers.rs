//! Recognises the requests of browsers, to keep HTTP Basic authentication away from the web UI.
//!
//! A browser answers a Basic challenge with its own login box. It then adds those credentials to
//! every request until it is closed, and no page can make it forget them. These checks only choose
//! among the credentials that a client has sent, so a false header gains nothing.

use actix_web::http::header::{ACCEPT_LANGUAGE, HeaderMap, HeaderName, UPGRADE, USER_AGENT};

/// The web UI sends this header with the value [`WEB_UI`].
const CLIENT: HeaderName = HeaderName::from_static("x-gavel-client");
const WEB_UI: &str = "web-ui";

/// Whether a browser has sent the request.
pub(super) fn is_browser(headers: &HeaderMap) -> bool {
    // Browsers send `Sec-Fetch-Site` only to HTTPS and loopback addresses. PowerShell also calls
    // itself Mozilla and needs the challenge, but names no language.
    let is_mozilla = headers
        .get(USER_AGENT)
        .is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"));
    is_web_ui(headers)
        || headers.contains_key("sec-fetch-site")
        || (is_mozilla && headers.contains_key(ACCEPT_LANGUAGE))
}

/// Whether Basic credentials may be those of an earlier user of the browser. Another site's script
/// can still send its own.
pub(super) fn ignores_basic(headers: &HeaderMap, has_session_cookie: bool) -> bool {
    // The web UI cannot add its header to pictures, downloads and WebSockets.
    let is_websocket = headers.contains_key(UPGRADE);
    is_web_ui(headers) || (is_browser(headers) && (has_session_cookie || is_websocket))
}

fn is_web_ui(headers: &HeaderMap) -> bool {
    headers.get(CLIENT).is_some_and(|client| client == WEB_UI)
}
