//! Determines the client address of a request that passed through trusted proxies.
//!
//! **Invariant**: the forwarding chain is read from the end, and only as far as trusted proxies
//! wrote it. Entries supplied by the client are never used.

use std::net::{IpAddr, SocketAddr};

use actix_web::HttpRequest;
use ipnet::IpNet;

use gavel_config::access::ProxyHeader;

/// The original client of a request.
pub(crate) struct Client {
    pub address: Option<IpAddr>,
    /// Whether a trusted proxy reports that the client used TLS.
    pub is_secure: bool,
}

/// Reads `Forwarded` (RFC 7239) and `X-Forwarded-For`.
pub(crate) fn client(request: &HttpRequest, trusted: &[IpNet], header: ProxyHeader) -> Client {
    let is_proxy = |address: &IpAddr| trusted.iter().any(|net| net.contains(address));
    let address = request.peer_addr().map(|peer| peer.ip().to_canonical());
    let Some(peer) = address.filter(is_proxy) else {
        return Client {
            address,
            is_secure: false,
        };
    };
    let origin = |hops: Vec<Option<IpAddr>>| {
        let mut reached = (!hops.is_empty()).then_some(peer)?;
        for hop in hops.into_iter().rev().map_while(|hop| hop) {
            if is_proxy(&reached) {
                reached = hop;
            }
        }
        Some(reached)
    };
    let standard = elements(request, "forwarded").map(|hop| node(parameter(hop, "for")?));
    let default = elements(request, "x-forwarded-for").map(node);
    let address = match (origin(standard.collect()), origin(default.collect())) {
        (one, _) if header == ProxyHeader::Forwarded => one.or(address),
        (_, other) if header == ProxyHeader::XForwardedFor => other.or(address),
        // A proxy that writes one header forwards the other unchanged, so either could be forged.
        (Some(one), Some(other)) if one != other => address,
        (one, other) => one.or(other).or(address),
    };
    let protocols = elements(request, "forwarded").filter_map(|hop| parameter(hop, "proto"));
    let is_secure = protocols
        .chain(elements(request, "x-forwarded-proto"))
        .any(|it| it.eq_ignore_ascii_case("https"));
    Client { address, is_secure }
}

fn elements<'a>(request: &'a HttpRequest, header: &'static str) -> impl Iterator<Item = &'a str> {
    let lines = request.headers().get_all(header);
    let elements = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    elements.map(|element| str::from_utf8(element).unwrap_or_default().trim())
}

fn parameter<'a>(element: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = element.split(';').filter_map(|pair| pair.split_once('='));
    let (_, value) = pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?;
    Some(value.trim().trim_matches('"'))
}

fn node(text: &str) -> Option<IpAddr> {
    let with_port = text.parse::<SocketAddr>().map(|address| address.ip());
    let address = with_port.or_else(|_| text.trim_matches(['[', ']']).parse());
    Some(address.ok()?.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(peer: &str, headers: &[(&str, &str)], expected: &str) {
        let peer = SocketAddr::new(peer.parse().unwrap(), 1);
        let request = actix_web::test::TestRequest::default().peer_addr(peer);
        let request = headers
            .iter()
            .fold(request, |request, one| request.append_header(*one));
        let found = client(
            &request.to_http_request(),
            &["10.0.0.0/8".parse().unwrap()],
            ProxyHeader::Both,
        );
        assert_eq!(found.address.unwrap().to_string(), expected, "{headers:?}");
    }

    #[test]
    fn forwarded_address_is_believed_only_from_trusted_proxies() {
        let default = "x-forwarded-for";
        let standard = "forwarded";
        check("192.0.2.9", &[(default, "192.0.2.1")], "192.0.2.9");
        check("10.0.0.1", &[], "10.0.0.1");
        check("::ffff:10.0.0.1", &[(default, "192.0.2.1:80")], "192.0.2.1");
        check(
            "10.0.0.1",
            &[(default, "10.6.6.6, 192.0.2.1, 10.0.0.2")],
            "192.0.2.1",
        );
        check(
            "10.0.0.1",
            &[(default, "192.0.2.6"), (default, "192.0.2.1")],
            "192.0.2.1",
        );
        check("10.0.0.1", &[(default, "192.0.2.6, unknown")], "10.0.0.1");
        check(
            "10.0.0.1",
            &[(
                standard,
                r#"for=192.0.2.6, proto=https;For="[2001:db8::1]:4""#,
            )],
            "2001:db8::1",
        );
        check(
            "10.0.0.1",
            &[(standard, "for=192.0.2.6"), (default, "192.0.2.1")],
            "10.0.0.1",
        );
    }
}
