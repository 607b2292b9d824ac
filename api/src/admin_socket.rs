//! The server and client of the Unix socket through which `gavel admin` reaches a running server.
//! Each connection carries one JSON request and its response.
//!
//! **Invariant**: the socket's directory is accessible only to the server's user, regardless of the
//! umask.

pub mod streaming;

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};

use self::streaming::LongRequest;
use gavel_config::model::Paths;
use gavel_service::Service;
use gavel_service::access::admin_requests::AdminRequest;

/// The socket's directory, relative to the data directory.
const DIRECTORY: &str = "admin";
/// Larger than any request that can be stored as a record.
const MAX_REQUEST_BYTES: u64 = 1 << 20;
/// The delay after `accept` fails, for example for lack of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// The result, or an error message with its code.
pub type AdminResponse = Result<Value, String>;

/// Starts serving. The caller must hold the lock of the data directory.
pub(super) fn serve(paths: Paths, service: Arc<Service>) -> io::Result<()> {
    let directory = paths.data.join(DIRECTORY);
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&directory)?;
    fs::set_permissions(&directory, Permissions::from_mode(0o700))?;
    let directory = File::open(directory)?;
    // Remove the socket of a previous server.
    let _ = fs::remove_file(socket_in(&directory));
    let listener = UnixListener::bind(socket_in(&directory))?;
    actix::spawn(async move {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    actix::spawn(answer(stream, Arc::clone(&service), paths.clone()));
                }
                Err(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    });
    Ok(())
}

/// Sends a request to the server that uses `data`. Returns `None` if no server is running.
pub async fn send_request(
    data: &Path,
    request: &AdminRequest,
) -> io::Result<Option<AdminResponse>> {
    let Some(stream) = connect(data)? else {
        return Ok(None);
    };
    stream.set_nonblocking(true)?;
    let mut stream = UnixStream::from_std(stream)?;
    stream.write_all(&serde_json::to_vec(request)?).await?;
    stream.shutdown().await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    Ok(Some(serde_json::from_slice(&answer)?))
}

/// Connects to the server that uses `data`. Returns `None` if none runs.
fn connect(data: &Path) -> io::Result<Option<std::os::unix::net::UnixStream>> {
    let connected = File::open(data.join(DIRECTORY))
        .and_then(|directory| std::os::unix::net::UnixStream::connect(socket_in(&directory)));
    let absent = [io::ErrorKind::NotFound, io::ErrorKind::ConnectionRefused];
    match connected {
        Err(error) if absent.contains(&error.kind()) => Ok(None),
        connected => connected.map(Some),
    }
}

/// Returns a short path to the socket. Socket addresses are limited to 107 bytes, and the data
/// directory's path may be longer.
fn socket_in(directory: &File) -> String {
    format!("/proc/self/fd/{}/socket", directory.as_raw_fd())
}

async fn answer(mut stream: UnixStream, service: Arc<Service>, paths: Paths) -> io::Result<()> {
    let mut request = Vec::new();
    (&mut stream)
        .take(MAX_REQUEST_BYTES)
        .read_to_end(&mut request)
        .await?;
    if let Ok(request) = serde_json::from_slice::<LongRequest>(&request) {
        let stream = stream.into_std()?;
        let source = service.backup_source(paths);
        // The server does not wait for this thread when it stops. The client sees the end.
        let thread = std::thread::Builder::new().name("backup".to_owned());
        return thread
            .spawn(move || streaming::answer(&stream, request, &source))
            .map(drop);
    }
    let answer: AdminResponse = match serde_json::from_slice(&request) {
        Ok(request) => service
            .execute_admin_request(request)
            .await
            .map_err(|refusal| refusal.to_one_line()),
        Err(_) => Err(
            "the server cannot parse the request; check that it runs the same version".to_owned(),
        ),
    };
    stream.write_all(&serde_json::to_vec(&answer)?).await
}
