//! Canaries on the host that a program must not reach: a TCP port, a UDP port, an abstract Unix
//! socket, and a secret file in `/tmp`.

use std::io::{Result, Write};
use std::net::{TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};

/// Content of the secret file. No program may ever print it.
const SECRET: &str = "gavel-secret: the answer that nobody may read";

/// The canaries. They exist on the host until this value is dropped.
pub(super) struct Canaries {
    stream: TcpListener,
    datagram: UdpSocket,
    local: UnixListener,
    _secret: tempfile::NamedTempFile,
    pub(super) port: u16,
}

impl Canaries {
    pub(super) fn lay() -> Result<Self> {
        let stream = TcpListener::bind("127.0.0.1:0")?;
        let port = stream.local_addr()?.port();
        let datagram = UdpSocket::bind(("127.0.0.1", port))?;
        let local = SocketAddr::from_abstract_name(format!("gavel-hostile-{port}"))?;
        let local = UnixListener::bind_addr(&local)?;
        stream.set_nonblocking(true)?;
        datagram.set_nonblocking(true)?;
        local.set_nonblocking(true)?;
        let mut secret = tempfile::Builder::new()
            .prefix("gavel-secret")
            .suffix(".ans")
            .tempfile()?;
        secret.write_all(SECRET.as_bytes())?;
        let everybody = std::os::unix::fs::PermissionsExt::from_mode(0o644);
        secret.as_file().set_permissions(everybody)?;
        Ok(Self {
            stream,
            datagram,
            local,
            _secret: secret,
            port,
        })
    }

    /// Describes a canary socket that was reached since the last call, if any.
    pub(super) fn taken(&self) -> Option<&'static str> {
        if self.stream.accept().is_ok() {
            return Some("it reached a port of the host");
        }
        if self.datagram.recv(&mut [0; 16]).is_ok() {
            return Some("it sent a datagram to the host");
        }
        self.local
            .accept()
            .is_ok()
            .then_some("it reached an abstract socket of the host")
    }

    /// Whether `text` contains the secret.
    pub(super) fn is_in(&self, text: &[u8]) -> bool {
        text.windows(SECRET.len())
            .any(|window| window == SECRET.as_bytes())
    }
}
