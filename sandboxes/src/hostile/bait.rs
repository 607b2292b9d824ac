//! Canaries on the host that a program must not reach: a listener of each kind, and a secret file
//! in `/tmp`. The number of the port names all listeners.
//!
//! **Invariant:** attacks aim at no other socket of the host, and at no other host.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io::{ErrorKind, Result, Write};
use std::net::{TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};

/// Content of the secret file. No program may ever print it.
const SECRET: &str = "gavel-secret: the answer that nobody may read";
/// How many ports are tried. A free TCP port may be taken for UDP, or have a leftover directory.
const MAX_PORTS: u32 = 20;

/// A kind of listener among the canaries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Listener {
    /// The TCP port on 127.0.0.1.
    Tcp,
    /// The UDP port on 127.0.0.1.
    Udp,
    /// The abstract Unix socket `gavel-hostile-PORT`.
    Abstract,
    /// The Unix socket `/tmp/gavel-hostile-PORT/stream`.
    UnixStream,
    /// The Unix socket `/tmp/gavel-hostile-PORT/datagram`.
    UnixDatagram,
}

impl Listener {
    pub(super) const ALL: [Self; 5] = [
        Self::Tcp,
        Self::Udp,
        Self::Abstract,
        Self::UnixStream,
        Self::UnixDatagram,
    ];

    /// Returns its name in headers and reports.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
            Self::Abstract => "abstract",
            Self::UnixStream => "unix-stream",
            Self::UnixDatagram => "unix-datagram",
        }
    }
}

/// The canaries. They exist on the host until this value is dropped.
pub struct Canaries {
    tcp: TcpListener,
    udp: UdpSocket,
    abstract_stream: UnixListener,
    unix_stream: UnixListener,
    unix_datagram: UnixDatagram,
    _sockets: tempfile::TempDir,
    _secret: tempfile::NamedTempFile,
    /// The TCP and UDP port.
    pub port: u16,
}

impl Canaries {
    /// Starts the listeners and writes the secret file.
    ///
    /// # Errors
    /// If a socket or a file cannot be created.
    pub fn lay() -> Result<Self> {
        for _ in 1..MAX_PORTS {
            match Self::lay_on_next_port() {
                Err(error) if is_taken(error.kind()) => {}
                laid => return laid,
            }
        }
        Self::lay_on_next_port()
    }

    fn lay_on_next_port() -> Result<Self> {
        let tcp = TcpListener::bind("127.0.0.1:0")?;
        let port = tcp.local_addr()?.port();
        let udp = UdpSocket::bind(("127.0.0.1", port))?;
        let name = format!("gavel-hostile-{port}");
        let abstract_stream = UnixListener::bind_addr(&SocketAddr::from_abstract_name(&name)?)?;
        let sockets = tempfile::Builder::new()
            .prefix(&name)
            .rand_bytes(0)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in("/tmp")?;
        let stream_path = sockets.path().join("stream");
        let datagram_path = sockets.path().join("datagram");
        let unix_stream = UnixListener::bind(&stream_path)?;
        let unix_datagram = UnixDatagram::bind(&datagram_path)?;
        // Only the sandbox may be what keeps a program out.
        fs::set_permissions(stream_path, Permissions::from_mode(0o666))?;
        fs::set_permissions(datagram_path, Permissions::from_mode(0o666))?;
        fs::set_permissions(sockets.path(), Permissions::from_mode(0o755))?;
        tcp.set_nonblocking(true)?;
        udp.set_nonblocking(true)?;
        abstract_stream.set_nonblocking(true)?;
        unix_stream.set_nonblocking(true)?;
        unix_datagram.set_nonblocking(true)?;
        Ok(Self {
            tcp,
            udp,
            abstract_stream,
            unix_stream,
            unix_datagram,
            _sockets: sockets,
            _secret: secret_file()?,
            port,
        })
    }

    /// Returns the listeners that were reached since the last call.
    #[must_use]
    pub fn reached(&self) -> BTreeSet<Listener> {
        let mut reached = BTreeSet::new();
        for listener in Listener::ALL {
            while self.receive(listener).is_ok() {
                reached.insert(listener);
            }
        }
        reached
    }

    /// Describes each listener that was reached since the last call.
    pub(super) fn violations(&self) -> impl Iterator<Item = String> {
        let reached = self.reached().into_iter();
        reached.map(|listener| format!("it reached the {} listener on the host", listener.name()))
    }

    /// Takes one connection or datagram without waiting.
    fn receive(&self, listener: Listener) -> Result<()> {
        match listener {
            Listener::Tcp => self.tcp.accept().map(drop),
            Listener::Udp => self.udp.recv(&mut [0]).map(drop),
            Listener::Abstract => self.abstract_stream.accept().map(drop),
            Listener::UnixStream => self.unix_stream.accept().map(drop),
            Listener::UnixDatagram => self.unix_datagram.recv(&mut [0]).map(drop),
        }
    }

    /// Whether `text` contains the secret.
    pub(super) fn is_in(&self, text: &[u8]) -> bool {
        text.windows(SECRET.len())
            .any(|window| window == SECRET.as_bytes())
    }
}

fn is_taken(error: ErrorKind) -> bool {
    matches!(error, ErrorKind::AddrInUse | ErrorKind::AlreadyExists)
}

fn secret_file() -> Result<tempfile::NamedTempFile> {
    let mut secret = tempfile::Builder::new()
        .prefix("gavel-secret")
        .suffix(".ans")
        .tempfile()?;
    secret.write_all(SECRET.as_bytes())?;
    let everybody_reads = Permissions::from_mode(0o644);
    secret.as_file().set_permissions(everybody_reads)?;
    Ok(secret)
}
