//! Checks the `Origin` header against cross-site request forgery. Browsers send it with every
//! WebSocket handshake and POST. Other clients do not.

use actix_web::http::Uri;
use actix_web::http::header::{HOST, HeaderMap, ORIGIN};

use crate::error::{ApiError, Code};
use gavel_config::model::Http;
use gavel_server::system::System;

/// Rejects a request from another site, which could abuse its visitor's IP address or cookie.
///
/// # Errors
/// [`Code::ForbiddenOrigin`].
pub(crate) fn check(headers: &HeaderMap, system: &System) -> Result<(), ApiError> {
    let text = |name| headers.get(name).map(|it| it.to_str().unwrap_or_default());
    let Some(origin) = text(ORIGIN) else {
        return Ok(());
    };
    if is_allowed(
        origin,
        text(HOST),
        &system.http,
        system.service().access().is_authentication_disabled()?,
    ) {
        return Ok(());
    }
    Err(ApiError::new(
        Code::ForbiddenOrigin,
        "requests from this origin are not allowed; see http.public_url and http.allowed_origins",
    ))
}

/// Configured origins are always allowed. A server without accounts also allows local origins. It
/// cannot rely on `Host`, which matches in a DNS rebinding attack. A server with accounts compares
/// with `Host` instead: a rebinding site has no cookie, but a site on another local port does.
fn is_allowed(origin: &str, host: Option<&str>, http: &Http, is_open: bool) -> bool {
    let own = Some(http.public_url.trim_end_matches('/')).filter(|url| !url.is_empty());
    let mut named = http.allowed_origins.iter().map(String::as_str).chain(own);
    if named
        .any(|named| without_default_port(named).eq_ignore_ascii_case(without_default_port(origin)))
    {
        return true;
    }
    // An app controls the cookies of its host name on every port.
    if workspaces::apps::is_app_origin(origin) {
        return false;
    }
    if is_open {
        return is_local(origin);
    }
    let plain = origin.strip_prefix("http://").filter(|_| !http.tls.is_on());
    own.is_none() && host.is_some() && host == origin.strip_prefix("https://").or(plain)
}

fn without_default_port(origin: &str) -> &str {
    let port = if origin.starts_with("https:") {
        ":443"
    } else {
        ":80"
    };
    origin.strip_suffix(port).unwrap_or(origin)
}

fn is_local(origin: &str) -> bool {
    let Ok(uri) = origin.parse::<Uri>() else {
        return false;
    };
    let http = matches!(uri.scheme_str(), Some("http" | "https"));
    let local = match uri.host().unwrap_or_default() {
        "localhost" => true,
        host => host
            .trim_matches(['[', ']'])
            .parse::<std::net::IpAddr>()
            .is_ok_and(|address| address.is_loopback()),
    };
    http && local
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowed_origins_depend_on_public_url_and_accounts() {
        let bare = Http {
            allowed_origins: vec!["https://contest.example".to_owned()],
            ..Http::default()
        };
        let named = Http {
            public_url: "https://judge.example:443/".to_owned(),
            ..bare.clone()
        };
        for (origin, expected) in [
            ("http://localhost:3000", [true, false, false]),
            ("http://127.0.0.1:8080", [true, false, false]),
            ("https://[::1]", [true, false, false]),
            ("https://Contest.example", [true, true, true]),
            ("http://host.example", [false, true, false]),
            ("https://judge.example", [false, false, true]),
            ("http://judge.example", [false; 3]),
            ("http://contest.example", [false; 3]),
            ("https://contest.example.evil.example", [false; 3]),
            ("http://localhost.evil.example", [false; 3]),
            ("http://127.0.0.1.evil.example", [false; 3]),
            ("file://localhost", [false; 3]),
            ("null", [false; 3]),
            ("", [false; 3]),
        ] {
            let servers = [(&bare, true), (&bare, false), (&named, false)];
            let may = |(http, is_open)| is_allowed(origin, Some("host.example"), http, is_open);
            assert_eq!(servers.map(may), expected, "{origin}");
        }
    }
}
