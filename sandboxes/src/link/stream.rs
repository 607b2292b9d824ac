//! Sends and receives frames with attached files over a byte stream, using tokio. The stream is a
//! container's standard streams or a virtual machine's serial port.
//!
//! **Invariants:** all futures are cancel safe. Every wait both reads and writes, so two sides that
//! send a lot of data concurrently cannot deadlock. File contents are never held in memory; see
//! [`runner::stream`].

use std::collections::VecDeque;
use std::fs::File;
use std::future::poll_fn;
use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bincode::{Decode, Encode};
use runner::protocol::PipeMessage;
use runner::stream::{AttachedFile, FrameDecoder, WriteQueue};
use rustix::net::{RecvFlags, SendFlags};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::link::pump::Pump;

/// Size of the read buffer.
const PIECE_BYTES: usize = 64 << 10;

/// A bidirectional byte stream.
pub(crate) trait Duplex: Send {
    /// Reads the available data into `incoming`.
    fn poll_read(&mut self, cx: &mut Context<'_>, incoming: &mut FrameDecoder) -> Poll<Result<()>>;

    /// Writes some of `bytes`.
    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>>;
}

/// One end of a connection.
pub(crate) struct Stream {
    ends: Box<dyn Duplex>,
    incoming: FrameDecoder,
    outgoing: WriteQueue,
    pumps: Vec<Pump>,
}

impl Stream {
    pub(crate) fn new(ends: Box<dyn Duplex>) -> Self {
        Self {
            ends,
            incoming: FrameDecoder::default(),
            outgoing: WriteQueue::default(),
            pumps: Vec::new(),
        }
    }

    /// Starts forwarding the pipes of an interactive run.
    pub(crate) fn join(&mut self, pump: Pump) {
        self.pumps.push(pump);
    }

    /// Handles a pipe message from the worker for run `number`.
    pub(crate) fn piped(&mut self, number: u64, piped: PipeMessage) {
        if let Some(pump) = self.pumps.iter_mut().find(|pump| pump.number == number) {
            pump.receive_message(piped);
        }
    }

    /// Stops forwarding the pipes of a finished run.
    pub(crate) fn leave(&mut self, number: u64) {
        if let Some(at) = self.pumps.iter().position(|pump| pump.number == number) {
            self.pumps.swap_remove(at).finish();
        }
    }

    /// Sets the limit on the total size of the files in one incoming frame.
    pub(crate) fn set_max_bytes(&mut self, bytes: u64) {
        self.incoming.set_max_bytes(bytes);
    }

    /// Queues a message and flushes the queue. The files must not change until they are sent.
    pub(crate) async fn send<M: Encode>(&mut self, message: &M, files: &[Arc<File>]) -> Result<()> {
        let enclosed: Vec<_> = files
            .iter()
            .map(|file| AttachedFile {
                file: file.as_fd(),
                max_bytes: u64::MAX,
            })
            .collect();
        self.outgoing.push(message, &enclosed)?;
        while !self.outgoing.is_empty() {
            poll_fn(|cx| self.poll_work(cx)).await?;
        }
        Ok(())
    }

    /// Receives the next message and its files.
    pub(crate) async fn receive<M: Decode<()>>(&mut self) -> Result<(M, VecDeque<OwnedFd>)> {
        loop {
            if let Some((message, files)) = self.incoming.next_message()? {
                return Ok((message, files.into()));
            }
            poll_fn(|cx| self.poll_work(cx)).await?;
        }
    }

    /// Reads and writes as much as possible. Returns `Ready` if it made progress.
    fn poll_work(&mut self, cx: &mut Context<'_>) -> Poll<Result<()>> {
        // Read first, because a dying runner's last message is more useful than a write error.
        let mut moved = match self.ends.poll_read(cx, &mut self.incoming) {
            Poll::Ready(outcome) => {
                outcome?;
                true
            }
            Poll::Pending => false,
        };
        for pump in &mut self.pumps {
            moved |= pump.work(cx, &mut self.outgoing)?;
        }
        while !self.outgoing.is_empty() {
            match self.ends.poll_write(cx, self.outgoing.next_chunk()?) {
                Poll::Ready(count) => {
                    self.outgoing.advance(count?);
                    moved = true;
                }
                Poll::Pending => break,
            }
        }
        if moved {
            Poll::Ready(Ok(()))
        } else {
            Poll::Pending
        }
    }
}

/// Returns the error for EOF on a runner's stream.
pub(crate) fn closed() -> Error {
    Error::new(ErrorKind::UnexpectedEof, "the runner closed its stream")
}

/// A Unix stream socket. It registers with the runtime that first uses it, so it can be created on
/// another one.
pub(crate) struct SocketEnds {
    state: State,
    buffer: Vec<u8>,
}

enum State {
    Apart(OwnedFd),
    Joined(AsyncFd<OwnedFd>),
    /// A placeholder during a transition. It remains if registration failed.
    Gone,
}

impl SocketEnds {
    /// Wraps a socket and makes it non-blocking.
    pub(crate) fn new(fd: OwnedFd) -> Result<Self> {
        rustix::io::ioctl_fionbio(&fd, true)?;
        Ok(Self {
            state: State::Apart(fd),
            buffer: vec![0; PIECE_BYTES],
        })
    }

    fn join(state: &mut State) -> Result<&AsyncFd<OwnedFd>> {
        if matches!(state, State::Apart(_))
            && let State::Apart(fd) = std::mem::replace(state, State::Gone)
        {
            let interest = Interest::READABLE | Interest::WRITABLE;
            // SAFETY: an `OwnedFd` owns one open descriptor, which stays the same until the
            // `AsyncFd` is dropped.
            *state = State::Joined(unsafe { AsyncFd::register_with_interest(fd, interest) }?);
        }
        match state {
            State::Joined(fd) => Ok(fd),
            _ => Err(closed()),
        }
    }
}

impl Duplex for SocketEnds {
    fn poll_read(&mut self, cx: &mut Context<'_>, incoming: &mut FrameDecoder) -> Poll<Result<()>> {
        let fd = Self::join(&mut self.state)?;
        loop {
            let mut guard = ready!(fd.poll_read_ready(cx))?;
            let received = guard.try_io(|fd| {
                let flags = RecvFlags::DONTWAIT;
                Ok(rustix::net::recv(fd, self.buffer.as_mut_slice(), flags)?.1)
            });
            match received {
                Ok(Ok(0)) => return Poll::Ready(Err(closed())),
                Ok(Ok(count)) => return Poll::Ready(incoming.feed(&self.buffer[..count])),
                Ok(Err(error)) => return Poll::Ready(Err(error)),
                Err(_would_block) => {}
            }
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>> {
        let fd = Self::join(&mut self.state)?;
        loop {
            let mut guard = ready!(fd.poll_write_ready(cx))?;
            let flags = SendFlags::NOSIGNAL | SendFlags::DONTWAIT;
            match guard.try_io(|fd| Ok(rustix::net::send(fd, bytes, flags)?)) {
                Ok(sent) => return Poll::Ready(sent),
                Err(_would_block) => {}
            }
        }
    }
}
