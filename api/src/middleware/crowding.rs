//! Limits the connections of a listener, and refuses further clients with the reason. Each IP
//! address gets half of them, so that its idle connections cannot lock out other clients.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::{Extensions, ServiceRequest};
use actors::admission::client_network;
use parking_lot::Mutex;
use tokio::net::TcpStream;

use super::connections::ConnectionTimeouts;
use crate::error::{ApiError, Code};
use gavel_server::system::System;

/// How long a connection beyond the limit may take to send its request.
const SURPLUS_TIMEOUT: Duration = Duration::from_secs(1);
/// These are answered beyond the limit too, so that a full server is not taken for a dead one.
const PROBES: [&str; 3] = ["/healthz", "/readyz", "/metrics"];

/// A connection within the limit holds a reference to its listener's `Place`.
#[derive(Default)]
struct Place;

/// Marks a connection beyond the limit. It is closed after one response.
pub(super) struct Surplus;

impl Surplus {
    pub(super) fn refusal(&self, request: &ServiceRequest) -> Option<ApiError> {
        if PROBES.contains(&request.path()) {
            return None;
        }
        metrics::counter!("gavel_http_connections_refused_total").increment(1);
        let message =
            "too many connections for http.max_connections or the server's limit of open files";
        Some(ApiError::new(Code::TooManyClients, message).retry_after(Duration::from_secs(5)))
    }
}

/// The open connections of a listener.
#[derive(Clone, Default)]
pub(crate) struct ConnectionCounts {
    by_address: Arc<Mutex<HashMap<IpAddr, usize>>>,
    place: Arc<Mutex<Arc<Place>>>,
}

/// A guard stored in the connection's extensions. It releases the count when the connection closes.
struct ConnectionGuard(ConnectionCounts, IpAddr);

impl ConnectionCounts {
    /// Gives a new connection one of `limit` places or marks it as surplus, and returns its
    /// timeouts.
    pub(crate) fn admit(
        &self,
        connection: &mut Extensions,
        limit: usize,
        timeouts: ConnectionTimeouts,
    ) -> ConnectionTimeouts {
        let place = self.place.lock();
        if Arc::strong_count(&place) <= limit {
            connection.insert(Arc::clone(&place));
            return timeouts;
        }
        connection.insert(Surplus);
        ConnectionTimeouts {
            request: SURPLUS_TIMEOUT,
            idle: Duration::ZERO,
            ..timeouts
        }
    }

    /// Counts a new connection, and closes it if its address is over the limit. Proxies and servers
    /// without accounts are exempt, because many users share an address there.
    pub(crate) fn seat(&self, stream: &TcpStream, connection: &mut Extensions, system: &System) {
        let Ok(address) = stream.peer_addr().map(|peer| peer.ip().to_canonical()) else {
            return;
        };
        if system.http.behind_access_control
            || system.proxies.iter().any(|net| net.contains(&address))
            || system
                .service()
                .access()
                .is_authentication_disabled()
                .unwrap_or(true)
        {
            return;
        }
        let address = client_network(address);
        let seated = *self
            .by_address
            .lock()
            .entry(address)
            .and_modify(|many| *many += 1)
            .or_insert(1);
        connection.insert(ConnectionGuard(self.clone(), address));
        if seated > system.connections.api.div_ceil(2) {
            metrics::counter!("gavel_http_crowded_total").increment(1);
            // Ignore errors: the client may have disconnected.
            let _ = rustix::net::shutdown(stream, rustix::net::Shutdown::Both);
        }
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        let mut all = self.0.by_address.lock();
        if let Some(many @ 2..) = all.remove(&self.1) {
            all.insert(self.1, many - 1);
        }
    }
}
