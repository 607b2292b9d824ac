//! Checks the `Host` header of a server without accounts, against DNS rebinding. A site whose name
//! resolves to this machine can send reads without an `Origin`, but only under that name.

use std::net::IpAddr;

use actix_web::dev::RequestHead;
use actix_web::http::Uri;
use actix_web::http::header::HOST;
use actix_web::http::uri::Authority;
use gavel_config::model::Http;
use gavel_server::system::System;

use crate::compat::{CompatApi, refusals};
use crate::error::{ApiError, Code};

/// The names of the own machine, also from inside a container. No site can register them.
const LOCAL_NAMES: [&str; 3] = [
    "localhost",
    "host.docker.internal",
    "host.containers.internal",
];

const REFUSAL: &str = "a server without accounts answers only local host names; use localhost, add \
    this address to http.public_url or http.allowed_origins, or create an account";

/// Rejects a request for a host name that is neither local nor configured, unless there are
/// accounts. `only` is the API that has the listener to itself.
///
/// # Errors
/// [`Code::ForbiddenOrigin`].
pub(crate) fn check(
    request: &RequestHead,
    system: &System,
    only: Option<CompatApi>,
) -> Result<(), ApiError> {
    let header = request.headers().get(HOST);
    let header = header.map(|host| host.to_str().unwrap_or_default());
    // HTTP/2 has the name in the request's target instead.
    let target = request.uri.authority().map(Authority::as_str);
    let mut names = header.into_iter().chain(target);
    let access = system.service().access();
    // If the store cannot tell, the routes that need it fail, and the health checks say why.
    let is_open = access.is_authentication_disabled().unwrap_or(false);
    if !is_open || names.all(|name| is_allowed(name, &system.http)) {
        return Ok(());
    }
    if let Some(api) = only.or_else(|| CompatApi::of_path(request.uri.path())) {
        refusals::log(api, request, 403, REFUSAL);
    }
    Err(ApiError::new(Code::ForbiddenOrigin, REFUSAL))
}

/// The port does not matter, because tunnels and containers change it.
fn is_allowed(authority: &str, http: &Http) -> bool {
    let host = without_port(authority);
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let address = address.ok().map(|address| address.to_canonical());
    if address.is_some_and(|address| address.is_loopback() || address.is_unspecified()) {
        return true;
    }
    let name = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    if LOCAL_NAMES.contains(&name.as_str()) || name.ends_with(".localhost") {
        return true;
    }
    // Proxies and probes use addresses and the names of containers, which no site has either.
    let is_container_name = !host.is_empty() && !host.contains('.');
    if http.behind_access_control && (address.is_some() || is_container_name) {
        return true;
    }
    let urls = http.allowed_origins.iter().chain([&http.public_url]);
    let mut urls = urls.filter_map(|url| url.parse::<Uri>().ok());
    urls.any(|url| url.host().is_some_and(|it| it.eq_ignore_ascii_case(&name)))
}

fn without_port(authority: &str) -> &str {
    match authority.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => authority,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_local_and_configured_names_are_allowed() {
        let named = Http {
            public_url: "https://judge.example:8443/".to_owned(),
            allowed_origins: vec!["http://Contest.example".to_owned()],
            ..Http::default()
        };
        let proxied = Http {
            behind_access_control: true,
            ..named.clone()
        };
        let servers = [Http::default(), named, proxied];
        for (host, expected) in [
            ("localhost", [true; 3]),
            ("LOCALHOST.:8080", [true; 3]),
            ("judge.localhost:80", [true; 3]),
            ("host.docker.internal:2358", [true; 3]),
            ("127.0.80.1:8080", [true; 3]),
            ("0.0.0.0:8080", [true; 3]),
            ("[::1]", [true; 3]),
            ("[::1]:8080", [true; 3]),
            ("judge.example", [false, true, true]),
            ("contest.example:8080", [false, true, true]),
            ("192.0.2.1:8080", [false, false, true]),
            ("[2001:db8::1]:8080", [false, false, true]),
            ("gateway-1:8080", [false, false, true]),
            ("example.", [false; 3]),
            ("site.example:8080", [false; 3]),
            ("localhost.site.example", [false; 3]),
            ("notlocalhost.example", [false; 3]),
            ("127.0.0.1.site.example", [false; 3]),
            ("judge.example.site.example", [false; 3]),
            ("localhost:80@site.example", [false; 3]),
            ("", [false; 3]),
        ] {
            let allowed = servers.each_ref().map(|http| is_allowed(host, http));
            assert_eq!(allowed, expected, "{host}");
        }
    }
}
