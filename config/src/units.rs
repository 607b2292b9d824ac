//! Parsers for human-readable configuration values: durations, sizes and addresses.

use std::net::SocketAddr;

pub use judging::units::{Size, TimeSpan, parse_size, parse_span};
use serde::{Deserialize, Deserializer, de};

/// Parses `127.0.0.1:8080`, `[::1]:8080` or `localhost:8080`.
pub(crate) fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let port = text
        .strip_prefix("localhost:")
        .and_then(|port| port.parse().ok());
    let address = port.map(|port: u16| SocketAddr::from(([127, 0, 0, 1], port)));
    address.or_else(|| text.parse().ok()).ok_or_else(|| {
        format!("expected an address and a port, found {text:?}: use 127.0.0.1:8080 for this machine only, or 0.0.0.0:8080 for all interfaces")
    })
}

/// Deserialises an address with [`parse_address`].
pub(crate) fn socket_address<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SocketAddr, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse_address(&text).map_err(de::Error::custom)
}
