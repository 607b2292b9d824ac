//! Connections that count towards a workspace's connection and traffic limits.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use uuid::Uuid;

/// The maximum number of open connections, inbound and outbound together.
const CONNECTIONS: usize = 256;

/// The remaining traffic in bytes, and the time of the last transfer.
pub(crate) struct Meter(Mutex<(u64, Instant)>);

pub(crate) struct Metered {
    stream: TcpStream,
    meter: Arc<Meter>,
    bytes: u64,
    /// The workspace and destination of an outbound connection, which are logged when it closes.
    pub(crate) to: Option<(Uuid, String)>,
}

impl Meter {
    pub(crate) fn new(bytes: u64) -> Arc<Self> {
        Arc::new(Self(Mutex::new((bytes, Instant::now()))))
    }

    pub(crate) fn used_at(&self) -> Instant {
        self.0.lock().1
    }

    pub(crate) fn count(self: &Arc<Self>, stream: TcpStream) -> io::Result<Metered> {
        if Arc::strong_count(self) > CONNECTIONS {
            return Err(io::Error::other("this workspace has too many connections"));
        }
        let mut made = Metered {
            stream,
            meter: Arc::clone(self),
            bytes: 0,
            to: None,
        };
        made.moved(0).map(|_| made)
    }
}

impl Metered {
    fn moved(&mut self, bytes: usize) -> io::Result<usize> {
        self.bytes += bytes as u64;
        let mut meter = self.meter.0.lock();
        *meter = (meter.0.saturating_sub(bytes as u64), Instant::now());
        (meter.0 > 0)
            .then_some(bytes)
            .ok_or_else(|| io::Error::other("this workspace has reached its traffic limit"))
    }
}

impl AsyncRead for Metered {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        Poll::Ready(
            self.moved(buffer.filled().len() - before)
                .map(drop)
                .inspect_err(|_| buffer.set_filled(before)),
        )
    }
}

impl AsyncWrite for Metered {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes))?;
        Poll::Ready(self.moved(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl Drop for Metered {
    fn drop(&mut self) {
        metrics::counter!("gavel_workspace_bytes_total", "way" => if self.to.is_some() { "out" } else { "port" }).increment(self.bytes);
        if let Some((workspace, host)) = &self.to {
            tracing::info!(%workspace, host, bytes = self.bytes, "an outbound workspace connection closed");
        }
    }
}
