//! Binds addresses before the expensive part of startup, so that an address in use fails early.
//! Connections are refused until [`BoundAddress::listen`].

use std::io;
use std::net::{SocketAddr, TcpListener};

use rustix::net::{AddressFamily, SocketFlags, SocketType, sockopt};

/// The length of the accept queue.
const BACKLOG: i32 = 2048;

/// An error while binding or listening.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address} (choose another address with {setting})")]
pub(crate) struct Unavailable {
    address: SocketAddr,
    setting: &'static str,
    #[source]
    source: io::Error,
}

/// A socket that is bound but not yet listening.
pub(crate) struct BoundAddress {
    address: SocketAddr,
    setting: &'static str,
    socket: TcpListener,
}

impl BoundAddress {
    /// Binds `address`. `setting` is the flag or configuration key to name in errors.
    ///
    /// # Errors
    /// If the address is in use or permission is denied.
    pub(crate) fn bind(address: SocketAddr, setting: &'static str) -> Result<Self, Unavailable> {
        let bound = bind(address).map_err(|source| Unavailable {
            address,
            setting,
            source,
        })?;
        Ok(Self {
            address,
            setting,
            socket: bound,
        })
    }

    /// Starts listening.
    ///
    /// # Errors
    /// If another socket started listening on the address first.
    pub(crate) fn listen(self) -> Result<TcpListener, Unavailable> {
        // Connections inherit the option, which the next server on this port needs of them.
        let reusable = sockopt::set_socket_reuseaddr(&self.socket, true);
        match reusable.and_then(|()| rustix::net::listen(&self.socket, BACKLOG)) {
            Ok(()) => Ok(self.socket),
            Err(error) => Err(Unavailable {
                address: self.address,
                setting: self.setting,
                source: error.into(),
            }),
        }
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let family = if address.is_ipv4() {
        AddressFamily::INET
    } else {
        AddressFamily::INET6
    };
    let socket = rustix::net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    // Allows binding while connections of a previous server still linger. It also lets others take
    // the port until this socket listens, so a port that the kernel picks goes without it.
    sockopt::set_socket_reuseaddr(&socket, address.port() != 0)?;
    rustix::net::bind(&socket, &address)?;
    Ok(socket.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    #[test]
    fn a_port_that_the_kernel_has_picked_is_reserved() {
        let first = BoundAddress::bind(on(0), "--listen").unwrap();
        assert!(BoundAddress::bind(first.socket.local_addr().unwrap(), "apps.listen").is_err());
        first.listen().unwrap();
    }

    #[test]
    fn an_address_in_use_is_refused_before_and_after_it_was_bound() {
        let first = BoundAddress::bind(on(0), "--listen").unwrap();
        let address = first.socket.local_addr().unwrap();
        // As for a configured port.
        sockopt::set_socket_reuseaddr(&first.socket, true).unwrap();
        let second = BoundAddress::bind(address, "--listen").unwrap();
        let _first = first.listen().unwrap();
        let refusals = [
            second.listen().map(drop),
            BoundAddress::bind(address, "--listen").map(drop),
        ];
        for refusal in refusals {
            let refusal = refusal.unwrap_err();
            assert_eq!(refusal.source.kind(), io::ErrorKind::AddrInUse);
            assert!(refusal.to_string().contains(&address.to_string()));
        }
    }

    #[test]
    fn bound_address_refuses_connections_until_it_listens() {
        let bound = BoundAddress::bind(on(0), "--listen").unwrap();
        let address = bound.socket.local_addr().unwrap();
        assert!(std::net::TcpStream::connect(address).is_err());
        let _listener = bound.listen().unwrap();
        assert!(std::net::TcpStream::connect(address).is_ok());
    }
}
