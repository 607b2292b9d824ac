//! Values as a person writes them in a configuration: durations, sizes, addresses.

use std::net::SocketAddr;

pub(crate) use judging::units::{Size, Span, parse_size, parse_span};
use serde::{Deserialize, Deserializer, de};

/// Reads `127.0.0.1:8080`, `[::1]:8080`, and `localhost` for this machine's own address.
pub(crate) fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let port = text
        .strip_prefix("localhost:")
        .and_then(|port| port.parse().ok());
    let address = port.map(|port: u16| SocketAddr::from(([127, 0, 0, 1], port)));
    address.or_else(|| text.parse().ok()).ok_or_else(|| {
        format!("expected an address and a port, found {text:?}: 127.0.0.1:8080 for this machine only, 0.0.0.0:8080 for all")
    })
}

/// As [`parse_address`].
pub(crate) fn socket_address<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SocketAddr, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse_address(&text).map_err(de::Error::custom)
}
