//! Accepts tunnels from workspace hosts: a WebSocket on the cluster listener, passed on as raw
//! bytes.

use actix_web::{Error, HttpRequest, HttpResponse, web};
use futures_util::TryStreamExt;
use tokio_util::io::{ReaderStream, StreamReader};
use workspaces::directory::WorkspaceDirectory;

const PIECE: usize = 64 << 10;

pub(super) async fn open(
    directory: web::Data<WorkspaceDirectory>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Error> {
    let mut response = actix_web_actors::ws::handshake(&request)?;
    let (ours, theirs) = tokio::io::duplex(PIECE);
    let (reader, mut writer) = tokio::io::split(ours);
    actix::spawn(async move {
        let mut coming = StreamReader::new(payload.map_err(std::io::Error::other));
        tokio::select! { _ = tokio::io::copy(&mut coming, &mut writer) => {}, () = workspaces::tunnel::accept(theirs, directory.into_inner()) => {} }
    });
    Ok(response.streaming(ReaderStream::with_capacity(reader, PIECE)))
}
