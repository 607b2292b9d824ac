//! Connects a host to a gateway on another machine. The host opens one WebSocket to the gateway, so
//! it needs no listening port. Each call is a yamux stream with its own flow control window, so a
//! slow reader does not block other calls.

mod gateway;
mod host;

use std::future::poll_fn;
use std::io;
use std::task::Poll;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_util::compat::{Compat, FuturesAsyncReadCompatExt, TokioAsyncReadCompatExt};
use uuid::Uuid;

pub use self::gateway::accept;
pub use self::host::maintain_gateway_tunnels;
use crate::link::{ByteStream, HostOrder, StreamTarget};

/// The maximum message size. An order with the largest allowed files fits.
const LONGEST: u32 = 32 << 20;
const PIECE: usize = 64 << 10;
/// The heartbeat interval. The connection is closed after three intervals without a message.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(4);
/// The maximum number of streams between one host and one gateway.
const STREAMS: usize = 2048;

type Stream = Compat<yamux::Stream>;

/// The first message of a stream.
#[derive(Serialize, Deserialize)]
enum Call {
    Greeting,
    Changes,
    Order(HostOrder),
    Attach(Uuid),
    Open(Uuid, StreamTarget),
}

async fn send(to: &mut (impl AsyncWrite + Unpin), message: &impl Serialize) -> io::Result<()> {
    let body = serde_json::to_vec(message)?;
    to.write_all(&[&(body.len() as u32).to_be_bytes(), &body[..]].concat())
        .await?;
    to.flush().await
}

async fn receive<T: DeserializeOwned>(from: &mut (impl AsyncRead + Unpin)) -> io::Result<T> {
    let length = from.read_u32().await?;
    let mut body = Vec::new();
    from.take(length.min(LONGEST).into())
        .read_to_end(&mut body)
        .await?;
    Ok(serde_json::from_slice(&body)?)
}

/// Runs a connection until it closes. Opens a stream for each request on `wanted`, and passes
/// streams that the peer opens to `opened`.
async fn drive(
    socket: WebSocketStream<impl ByteStream>,
    mode: yamux::Mode,
    mut wanted: mpsc::Receiver<oneshot::Sender<Stream>>,
    mut opened: impl FnMut(Stream),
) -> io::Result<()> {
    let (ours, theirs) = tokio::io::duplex(PIECE);
    let mut config = yamux::Config::default();
    // yamux closes the connection if its stream limit is exceeded, so callers get only half of it.
    config.set_max_num_streams(2 * STREAMS);
    let mut connection = yamux::Connection::new(ours.compat(), config, mode);
    let mut waiting = None;
    let streams = poll_fn(|cx| {
        loop {
            if waiting.is_none()
                && let Poll::Ready(next) = wanted.poll_recv(cx)
            {
                waiting = next;
            }
            if waiting.is_some()
                && let Poll::Ready(stream) = connection.poll_new_outbound(cx)?
            {
                drop(waiting.take().map(|it| it.send(stream.compat())));
                continue;
            }
            match std::task::ready!(connection.poll_next_inbound(cx)) {
                Some(stream) => opened(stream?.compat()),
                None => return Poll::Ready(yamux::Result::Ok(())),
            }
        }
    });
    tokio::select! { end = streams => end.map_err(io::Error::other), end = carry(socket, theirs) => end }
}

/// Transports a byte stream as binary WebSocket messages.
async fn carry(socket: WebSocketStream<impl ByteStream>, bytes: DuplexStream) -> io::Result<()> {
    let (mut sink, mut messages) = socket.split();
    let (mut reader, mut writer) = tokio::io::split(bytes);
    let sending = async {
        let mut piece = vec![0; PIECE];
        loop {
            let message = match timeout(HEARTBEAT_INTERVAL, reader.read(&mut piece))
                .await
                .ok()
                .transpose()?
            {
                Some(0) => return Ok(()),
                Some(count) => Message::binary(piece[..count].to_vec()),
                None => Message::Ping(Vec::new().into()),
            };
            sink.send(message).await.map_err(io::Error::other)?;
        }
    };
    let receiving = async {
        while let Some(message) = timeout(3 * HEARTBEAT_INTERVAL, messages.next()).await? {
            if let Message::Binary(bytes) = message.map_err(io::Error::other)? {
                writer.write_all(&bytes).await?;
            }
        }
        Ok(())
    };
    tokio::select! { end = sending => end, end = receiving => end }
}
