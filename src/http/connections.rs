//! What is expected of whoever connects: requests that come whole and in time, and acknowledgements of what is sent, which is sent at once.
//!
//! The server library has a timeout for the first request's head only, and goes by the clock alone: after a pause of the whole
//! process (a suspended machine, a frozen container) it refuses clients that have done nothing wrong. Here time passes in naps, tenths
//! of a patience, so a pause counts for one of them at most.

use std::any::Any;
use std::cell::Cell;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use actix_tls::accept::rustls_0_23::TlsStream;
use actix_web::HttpMessage;
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{Extensions, Payload, ServiceRequest};
use actix_web::error::PayloadError;
use actix_web::http::{Method, Version};
use actix_web::web::Bytes;
use futures_util::Stream;
use rustix::net::{SendFlags, Shutdown};
use tokio::net::TcpStream;
use tokio::time::Sleep;

use super::error::{ApiError, Code};

/// In one patience.
const NAPS: u32 = 10;
/// Bytes per second of a body; the patience for a request comes on top.
const SLOWEST: u64 = 8 << 10;

/// How long a peer may be silent.
#[derive(Clone, Copy)]
pub(super) struct Patience {
    /// Until its first request is there, and between the pieces of a body.
    pub(super) request: Duration,
    /// Between an answer and the next request, which may take as long as the first to come.
    pub(super) idle: Duration,
    /// Until it acknowledges something of what it was sent, whatever waits behind it.
    pub(super) acknowledgement: Duration,
}

/// The other end of a connection.
struct Peer {
    socket: OwnedFd,
    /// Then nothing can be said to it past the server.
    is_encrypted: bool,
    patience: Patience,
    /// Requests that are not answered to the end.
    in_hand: Cell<u32>,
    /// Since it last brought a request, or was answered.
    naps: Cell<u32>,
    has_spoken: Cell<bool>,
    is_dismissed: Cell<bool>,
    /// Has begun to wait for a body without a timer, and is woken after the next nap: see [`Incoming::look_quietly`].
    untimed: Cell<Option<Waker>>,
}

/// Holds a connection that has just been made to a patience.
pub(super) fn watch(io: &dyn Any, connection: &mut Extensions, patience: Patience) {
    let Some(stream) = socket_of(io) else {
        return;
    };
    let acknowledgement = patience.acknowledgement.as_millis();
    let acknowledgement = u32::try_from(acknowledgement).unwrap_or(u32::MAX);
    if let Err(error) = rustix::net::sockopt::set_tcp_user_timeout(stream, acknowledgement) {
        tracing::warn!(%error, "a connection has no TCP_USER_TIMEOUT");
    }
    // Else a verdict over a WebSocket waits for 40 ms, until the client acknowledges the event before it.
    if let Err(error) = stream.set_nodelay(true) {
        tracing::warn!(%error, "a connection has no TCP_NODELAY");
    }
    let socket = match stream.as_fd().try_clone_to_owned() {
        Ok(socket) => socket,
        Err(error) => {
            tracing::warn!(%error, "a connection may be silent for ever");
            return;
        }
    };
    let peer = Rc::new(Peer {
        socket,
        is_encrypted: !io.is::<TcpStream>(),
        patience,
        in_hand: Cell::new(0),
        naps: Cell::new(0),
        has_spoken: Cell::new(false),
        is_dismissed: Cell::new(false),
        untimed: Cell::new(None),
    });
    // It ends with the connection, whose data it lies with.
    actix::spawn(await_requests(Rc::downgrade(&peer)));
    connection.insert(peer);
}

/// The socket of a connection, with or without TLS.
pub(super) fn socket_of(io: &dyn Any) -> Option<&TcpStream> {
    let encrypted = io.downcast_ref::<TlsStream<TcpStream>>();
    encrypted.map(|tls| tls.get_ref().0).or(io.downcast_ref())
}

async fn await_requests(peer: Weak<Peer>) {
    while let Some(nap) = peer.upgrade().map(|peer| peer.nap()) {
        tokio::time::sleep(nap).await;
        if peer.upgrade().is_some_and(|peer| peer.has_overslept()) {
            return;
        }
    }
}

impl Peer {
    fn nap(&self) -> Duration {
        let Patience { request, idle, .. } = self.patience;
        let patience = if self.has_spoken.get() {
            idle + request
        } else {
            request
        };
        patience / NAPS
    }

    /// Counts a nap; after the last one the connection ends.
    fn has_overslept(&self) -> bool {
        if let Some(task) = self.untimed.take() {
            task.wake();
        }
        if self.in_hand.get() == 0 {
            self.naps.set(self.naps.get() + 1);
        }
        let over = self.naps.get() >= NAPS;
        if over {
            self.dismiss();
        }
        over
    }

    fn dismiss(&self) {
        self.is_dismissed.set(true);
        // After an answer, another one that nobody asked for would be taken for that to the next request.
        if !self.has_spoken.get() && !self.is_encrypted {
            let answer = refusal();
            // Whoever has gone need not be told.
            let _ = rustix::net::send(
                &self.socket,
                &answer,
                SendFlags::DONTWAIT | SendFlags::NOSIGNAL,
            );
        }
        let _ = rustix::net::shutdown(&self.socket, Shutdown::Both);
    }
}

fn refusal() -> Vec<u8> {
    let body = late("no whole request came in time; connect again to send it").body();
    let head = format!(
        "HTTP/1.1 408 Request Timeout\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
        body.len()
    );
    [head.as_bytes(), &body].concat()
}

fn late(message: &str) -> ApiError {
    ApiError::new(Code::RequestTimeout, message)
}

/// A request that is being answered. Until then its peer may be silent.
pub(super) struct InHand(Option<Rc<Peer>>);

impl InHand {
    /// Takes a request in hand, and holds its body to the patience. `task` is the one that answers it.
    ///
    /// # Errors
    /// When its connection was given up a moment ago: whoever sent it was told so, and sends it again.
    pub(super) fn take(request: &mut ServiceRequest, task: Waker) -> Result<Self, ApiError> {
        // Tests have requests without a connection.
        let Some(peer) = request.conn_data::<Rc<Peer>>().cloned() else {
            return Ok(Self(None));
        };
        if peer.is_dismissed.get() {
            return Err(late("the request came too late"));
        }
        peer.has_spoken.set(true);
        peer.in_hand.set(peer.in_hand.get() + 1);
        // What comes after a GET is no body, but the frames of a WebSocket.
        if request.method() != Method::GET {
            let reader = (request.version() <= Version::HTTP_11).then(|| (task, Rc::clone(&peer)));
            let body = Incoming::new(request.take_payload(), peer.patience.request, reader);
            request.set_payload(Payload::Stream {
                payload: Box::pin(body),
            });
        }
        Ok(Self(Some(peer)))
    }
}

impl Drop for InHand {
    fn drop(&mut self) {
        if let Some(peer) = &self.0 {
            peer.in_hand.set(peer.in_hand.get() - 1);
            peer.naps.set(0);
        }
    }
}

/// An answer; its request is in hand until the last byte of it was taken.
pub(super) struct Answer {
    pub(super) body: BoxBody,
    pub(super) _in_hand: InHand,
}

impl MessageBody for Answer {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, Self::Error>>> {
        Pin::new(&mut self.get_mut().body).poll_next(cx)
    }
}

/// The body of a request, which keeps coming or ends in an error.
struct Incoming {
    body: Payload,
    patience: Duration,
    taken: u64,
    /// All in all, and since the last piece.
    naps: (u32, u32),
    nap: Option<Pin<Box<Sleep>>>,
    /// Until it is first looked at: the task that reads the connection, if that is the one that answers, as with HTTP/1.
    reader: Option<(Waker, Rc<Peer>)>,
}

impl Incoming {
    fn new(body: Payload, patience: Duration, reader: Option<(Waker, Rc<Peer>)>) -> Self {
        Self {
            body,
            patience,
            taken: 0,
            naps: (0, 0),
            nap: None,
            reader,
        }
    }

    fn look(&mut self, cx: &mut Context<'_>) -> Poll<Option<<Self as Stream>::Item>> {
        let piece = ready!(Pin::new(&mut self.body).poll_next(cx));
        if let Some(Ok(piece)) = &piece {
            self.taken += piece.len() as u64;
            self.naps.1 = 0;
        }
        Poll::Ready(piece)
    }

    /// The server hands a request over before it reads the body that came with it, and polls the handler again whenever it has read. That
    /// moment is not worth a timer, and a waking would have the whole request polled once more for nothing. If nothing is read any more,
    /// the peer's next nap ends the wait.
    fn look_quietly(&mut self, task: Waker, peer: &Peer) -> Poll<Option<<Self as Stream>::Item>> {
        peer.untimed.set(Some(task));
        self.look(&mut Context::from_waker(Waker::noop()))
    }

    fn is_too_slow(&self) -> bool {
        let (all, silent) = self.naps;
        let most = self.patience + Duration::from_secs(self.taken / SLOWEST);
        silent >= NAPS || self.patience / NAPS * all >= most
    }
}

impl Stream for Incoming {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        if let Some((task, peer)) = this.reader.take()
            && task.will_wake(cx.waker())
        {
            return this.look_quietly(task, &peer);
        }
        if let Poll::Ready(piece) = this.look(cx) {
            return Poll::Ready(piece);
        }
        while !this.is_too_slow() {
            let nap = this.patience / NAPS;
            let nap = this
                .nap
                .get_or_insert_with(|| Box::pin(tokio::time::sleep(nap)));
            ready!(nap.as_mut().poll(cx));
            this.nap = None;
            this.naps = (this.naps.0 + 1, this.naps.1 + 1);
        }
        Poll::Ready(Some(Err(PayloadError::Io(io::ErrorKind::TimedOut.into()))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each event but the first once waited for the client's acknowledgement of the one before.
    #[actix_web::test]
    async fn small_messages_are_sent_at_once() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (_client, accepted) = tokio::join!(TcpStream::connect(address), listener.accept());
        let (server, _) = accepted.unwrap();
        let patience = Patience {
            request: Duration::from_secs(1),
            idle: Duration::from_secs(1),
            acknowledgement: Duration::from_secs(1),
        };
        watch(&server, &mut Extensions::new(), patience);
        assert!(server.nodelay().unwrap());
    }
}
