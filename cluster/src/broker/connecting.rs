//! Opens one connection to one node, with a timeout and without retries.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::io::{AsyncRead, AsyncWrite};
use lapin::tcp::{AsyncTcpStream, RustlsConnector, RustlsConnectorConfig};
use lapin::uri::{AMQPScheme, AMQPUri};
use lapin::{Connection, ConnectionProperties};
use parking_lot::Mutex;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

use super::{BrokerConfig, BrokerError, NodeUrl};

/// The purpose of a connection. A resource alarm blocks a whole connection, so publishing and
/// consuming never share one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ConnectionPurpose {
    /// Publishing with confirms.
    Publish,
    /// Consuming jobs, dead letters and live messages.
    Consume,
    /// Consuming submissions from other services.
    Intake,
    /// Reading the event stream.
    Stream,
    /// Ticks of the leader queue. This connection detects a dead peer twice as fast.
    Leader,
    /// Checking whether a node is partitioned from its cluster.
    Lookout,
}

impl ConnectionPurpose {
    /// Returns whether accepting or judging submissions needs this connection. The other
    /// connections can fail on their own, because of an undecodable message or a shorter heartbeat.
    pub(super) fn is_vital(self) -> bool {
        match self {
            Self::Publish | Self::Consume | Self::Stream => true,
            Self::Intake | Self::Leader | Self::Lookout => false,
        }
    }

    /// Returns the part of the connection name after the slash.
    pub fn name(self) -> &'static str {
        match self {
            Self::Publish => "pub",
            Self::Consume => "sub",
            Self::Intake => "intake",
            Self::Stream => "stream",
            Self::Leader => "leader",
            Self::Lookout => "lookout",
        }
    }
}

/// A node that does not complete the handshake within this time is treated as down.
pub(super) const HANDSHAKE: Duration = Duration::from_secs(5);

/// Opens a connection. Also returns a duplicate of its socket, for shutting it down from outside.
pub(super) async fn open(
    config: &BrokerConfig,
    url: &NodeUrl,
    purpose: ConnectionPurpose,
) -> Result<(Connection, Option<OwnedFd>), BrokerError> {
    let tls = Tls::of(config, url)?;
    let trusted = tls.trusted.clone();
    let mut uri = url.uri().clone();
    if let Some(password) = &config.password {
        password
            .reveal()
            .clone_into(&mut uri.authority.userinfo.password);
    }
    let heartbeat = if purpose == ConnectionPurpose::Leader {
        config.heartbeat / 2
    } else {
        config.heartbeat
    };
    uri.query.heartbeat = Some(u16::try_from(heartbeat.as_secs().max(1)).unwrap_or(u16::MAX));
    let name = format!("{}/{}", config.client_name, purpose.name());
    let properties = ConnectionProperties::default()
        .with_connection_name(name.into())
        .with_client_property("product".into(), "gavel".into())
        .with_client_property("version".into(), env!("CARGO_PKG_VERSION").into());
    let failed = |source| BrokerError::of_connecting(url, trusted.clone(), source);
    let runtime = lapin::runtime::default_runtime().map_err(failed)?;
    let socket = Socket::default();
    let kept = Arc::clone(&socket.0);
    let reactor = runtime.clone();
    let connect = async move |uri: AMQPUri, _| {
        let address = reactor.to_socket_addrs((uri.authority.host.clone(), uri.authority.port));
        let plain = AsyncTcpStream::connect(&reactor, address).await?;
        if let AsyncTcpStream::Plain(stream) = &plain {
            *kept.lock() = Some(stream.get_ref().as_fd().try_clone_to_owned()?);
        }
        Ok(tls.wrap(&uri, plain).await?)
    };
    let connecting = Connection::connector(uri, runtime, connect, properties);
    match tokio::time::timeout(HANDSHAKE, connecting).await {
        Ok(result) => {
            let connection = result.map_err(failed)?;
            let socket = socket.0.lock().take();
            Ok((connection, socket))
        }
        Err(_) => Err(BrokerError::Timeout {
            node: url.host_and_port(),
            seconds: HANDSHAKE.as_secs(),
        }),
    }
}

/// Shuts down the socket of an abandoned connection attempt. lapin's thread waits for the handshake
/// without a timeout, so a frozen node would otherwise leak one thread per attempt.
#[derive(Default)]
struct Socket(Arc<Mutex<Option<OwnedFd>>>);

impl Drop for Socket {
    fn drop(&mut self) {
        if let Some(socket) = self.0.lock().take() {
            shut(&socket);
        }
    }
}

/// Closes a connection for its users and for lapin's thread, without waiting for the node.
pub(super) fn shut(socket: &OwnedFd) {
    // An error means that the socket is already disconnected.
    let _ = rustix::net::shutdown(socket, rustix::net::Shutdown::Both);
}

/// Opens a TCP stream to a node, with TLS if its URL requires it, for protocols that lapin does not
/// support.
pub(super) async fn stream(
    config: &BrokerConfig,
    url: &NodeUrl,
) -> Result<AsyncTcpStream<impl AsyncRead + AsyncWrite + Send + Unpin + 'static>, BrokerError> {
    let tls = Tls::of(config, url)?;
    let failed = |error| BrokerError::of_connecting(url, tls.trusted.clone(), error);
    let runtime = lapin::runtime::default_runtime().map_err(failed)?;
    let authority = &url.uri().authority;
    let address = runtime.to_socket_addrs((authority.host.clone(), authority.port));
    let connected = AsyncTcpStream::connect(&runtime, address).await;
    let plain = connected.map_err(|error| failed(error.into()))?;
    tls.wrap(url.uri(), plain)
        .await
        .map_err(|error| failed(error.into()))
}

/// The TLS settings of a connection.
struct Tls {
    connector: Option<RustlsConnector>,
    /// Describes the trusted certificates, for error messages.
    trusted: String,
}

impl Tls {
    /// A configured CA file replaces the host's certificates. An operator who names a CA wants only
    /// that one, and a container may have no certificates.
    fn of(config: &BrokerConfig, url: &NodeUrl) -> Result<Self, BrokerError> {
        let trusted = match &config.ca_file {
            Some(path) => path.display().to_string(),
            None => "a certificate of this host".to_owned(),
        };
        if url.uri().scheme == AMQPScheme::AMQP {
            return Ok(Self {
                connector: None,
                trusted,
            });
        }
        let roots = match &config.ca_file {
            Some(path) => {
                let mut roots = RustlsConnectorConfig::default();
                roots.add_parsable_certificates(certificates(path)?);
                roots
            }
            None => RustlsConnectorConfig::new_with_native_certs()
                .map_err(|source| BrokerError::NoRoots { source })?,
        };
        let connector = roots
            .connector_with_no_client_auth()
            .map_err(|source| BrokerError::NoRoots { source })?;
        Ok(Self {
            connector: Some(connector),
            trusted,
        })
    }

    async fn wrap<S>(
        &self,
        uri: &AMQPUri,
        plain: AsyncTcpStream<S>,
    ) -> io::Result<AsyncTcpStream<S>>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        match &self.connector {
            Some(connector) => plain.into_rustls(connector, &uri.authority.host).await,
            None => Ok(plain),
        }
    }
}

/// Reads the certificates of a PEM file.
///
/// # Errors
/// If the file cannot be read or has no certificate.
fn read_certificates(path: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let pem = std::fs::read(path)?;
    let found = CertificateDer::pem_slice_iter(judging::text::strip_bom(&pem));
    match found.collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it holds no certificate (PEM)",
        )),
        Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
    }
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, BrokerError> {
    read_certificates(path).map_err(|source| BrokerError::CaFile {
        path: path.to_owned(),
        source,
    })
}
