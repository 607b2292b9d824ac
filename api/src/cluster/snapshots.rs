//! Sends a snapshot of the store to another gateway.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;
use std::time::Duration;

use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse, web};
use actors::format_error_chain;
use cluster::stream_log::StreamLog;
use cluster::transfer::wire;
use futures_util::stream::poll_fn;
use store::Store;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::{ClusterState, auth};
use crate::error::{ApiError, Code};

const PIECE_BYTES: usize = 128 << 10;
/// Lets the export read its next megabyte of rows while the previous one is sent.
const QUEUED_PIECES: usize = 8;
/// The `Retry-After` value while no snapshot can be made.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// Streams a new snapshot. It contains all tenants' submissions, so only a gateway gets it.
pub(super) async fn send(
    state: web::Data<ClusterState>,
    request: HttpRequest,
) -> Result<HttpResponse, ApiError> {
    auth::require_gateway(&state, &request, "fetch a snapshot").await?;
    let busy = |message| ApiError::new(Code::Busy, message).retry_after(RETRY_AFTER);
    if state.log.as_ref().is_some_and(StreamLog::lacks_history) {
        return Err(busy("this gateway is waiting for a snapshot itself"));
    }
    let Ok(permit) = Arc::clone(&state.exporting).try_acquire_owned() else {
        return Err(busy("another snapshot is in progress; retry later"));
    };
    stream(state.store.clone(), permit)
        .map_err(|error| ApiError::internal("send a snapshot", &error))
}

/// Sends the snapshot while it is exported. A failure breaks the response off.
fn stream(store: Store, permit: OwnedSemaphorePermit) -> io::Result<HttpResponse> {
    let (sender, mut receiver) = mpsc::channel(QUEUED_PIECES);
    let export = move || {
        let _permit = permit;
        let mut out = BufWriter::with_capacity(PIECE_BYTES, BodyWriter(&sender));
        if let Err(error) = store.write_snapshot(&mut out) {
            tracing::error!(error = %format_error_chain(&error), "failed to send a snapshot");
            // The peer may be gone.
            let _ = sender.blocking_send(Err(io::Error::other(error)));
        }
    };
    std::thread::Builder::new()
        .name("snapshot".to_owned())
        .spawn(export)?;
    Ok(HttpResponse::Ok()
        .content_type("application/octet-stream")
        .insert_header((wire::SNAPSHOT_VERSION_HEADER, "2"))
        .streaming(poll_fn(move |context| receiver.poll_recv(context))))
}

struct BodyWriter<'a>(&'a mpsc::Sender<io::Result<Bytes>>);

impl Write for BodyWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = &bytes[..bytes.len().min(PIECE_BYTES)];
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(piece)));
        sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
