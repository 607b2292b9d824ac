//! One address gets half of all connections at most, so that silent ones from there leave room for everybody else.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use actix_web::dev::Extensions;
use actors::admission::network;
use parking_lot::Mutex;
use tokio::net::TcpStream;

use crate::system::System;

/// The open connections of each address.
#[derive(Clone, Default)]
pub(super) struct Crowd(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// Lies with the data of a connection, and so ends with it.
struct Seat(Crowd, IpAddr);

impl Crowd {
    /// Counts a connection that has just been made, or ends it. The address of a proxy, and any address of an open server, is everybody's.
    pub(super) fn seat(&self, stream: &TcpStream, connection: &mut Extensions, system: &System) {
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
        connection.insert(Seat(self.clone(), address));
        if seated > system.http.max_connections.div_ceil(2) {
            metrics::counter!("gavel_http_crowded_total").increment(1);
            // It may have gone by itself.
            let _ = rustix::net::shutdown(stream, rustix::net::Shutdown::Both);
        }
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        let mut all = self.0.0.lock();
        if let Some(many @ 2..) = all.remove(&self.1) {
            all.insert(self.1, many - 1);
        }
    }
}
