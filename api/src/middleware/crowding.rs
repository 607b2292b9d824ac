//! Limits each IP address to half of all connections, so that its idle connections cannot lock out
//! other clients.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use actix_web::dev::Extensions;
use actors::admission::network;
use parking_lot::Mutex;
use tokio::net::TcpStream;

use gavel_server::system::System;

/// The open connections of each address.
#[derive(Clone, Default)]
pub(crate) struct ConnectionCounts(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// A guard stored in the connection's extensions. It releases the count when the connection closes.
struct ConnectionGuard(ConnectionCounts, IpAddr);

impl ConnectionCounts {
    /// Counts a new connection, and closes it if its address is over the limit. Proxies and servers
    /// without accounts are exempt, because many users share an address there.
    pub(crate) fn seat(&self, stream: &TcpStream, connection: &mut Extensions, system: &System) {
        let Ok(address) = stream.peer_addr().map(|peer| peer.ip().to_canonical()) else {
            return;
        };
        if system.http.behind_access_control
            || system.proxies.iter().any(|net| net.contains(&address))
            || system.service().access().is_open().unwrap_or(true)
        {
            return;
        }
        let address = network(address);
        let seated = *self
            .0
            .lock()
            .entry(address)
            .and_modify(|many| *many += 1)
            .or_insert(1);
        connection.insert(ConnectionGuard(self.clone(), address));
        if seated > system.http.max_connections.div_ceil(2) {
            metrics::counter!("gavel_http_crowded_total").increment(1);
            // Ignore errors: the client may have disconnected.
            let _ = rustix::net::shutdown(stream, rustix::net::Shutdown::Both);
        }
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        let mut all = self.0.0.lock();
        if let Some(many @ 2..) = all.remove(&self.1) {
            all.insert(self.1, many - 1);
        }
    }
}
