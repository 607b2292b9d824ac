//! Sends and receives frames with file descriptors over a Unix stream socket, using tokio.
//!
//! **Invariants:** all futures are cancel safe: the next call sends any queued data, and received
//! data stays buffered. The socket registers with the runtime that first uses it, so it can be
//! created on another one.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{Error, ErrorKind, IoSlice, IoSliceMut, Result};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;

use bincode::{Decode, Encode};
use runner::frames::{self, FrameError, HEADER_BYTES, MAX_DESCRIPTORS};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, ReturnFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags,
};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

enum State {
    Apart(OwnedFd),
    /// Registered with a runtime for these events.
    Joined(AsyncFd<OwnedFd>, Interest),
    /// A placeholder during a transition. It remains if registration failed.
    Gone,
}

impl State {
    fn leave(&mut self) {
        *self = match std::mem::replace(self, Self::Gone) {
            Self::Joined(fd, _) => Self::Apart(fd.into_inner()),
            other => other,
        };
    }

    /// Registers the descriptor with the current runtime. Writability is watched only once it is
    /// `wanted`, because the kernel signals it whenever the runner reads a message, which would
    /// wake this thread for every run.
    fn join(&mut self, wanted: Interest) -> Result<&AsyncFd<OwnedFd>> {
        if matches!(self, Self::Joined(_, interest) if *interest | wanted != *interest) {
            self.leave();
        }
        if matches!(self, Self::Apart(_))
            && let Self::Apart(fd) = std::mem::replace(self, Self::Gone)
        {
            let interest = Interest::READABLE | wanted;
            // SAFETY: an `OwnedFd` owns one open descriptor, which stays the same until the
            // `AsyncFd` is dropped.
            let fd = unsafe { AsyncFd::register_with_interest(fd, interest) }?;
            *self = Self::Joined(fd, interest);
        }
        match self {
            Self::Joined(fd, _) => Ok(fd),
            _ => Err(closed()),
        }
    }
}

/// One end of a connection.
pub(crate) struct Socket {
    state: State,
    bytes: Vec<u8>,
    descriptors: VecDeque<OwnedFd>,
    unsent: VecDeque<Unsent>,
}

struct Unsent {
    bytes: Vec<u8>,
    sent: usize,
    descriptors: Vec<Arc<File>>,
}

fn broken(error: &FrameError) -> Error {
    Error::new(ErrorKind::InvalidData, error.to_string())
}

fn closed() -> Error {
    Error::new(ErrorKind::UnexpectedEof, "the runner closed its socket")
}

impl Socket {
    /// Wraps a socket and makes it non-blocking.
    pub(crate) fn new(fd: OwnedFd) -> Result<Self> {
        rustix::io::ioctl_fionbio(&fd, true)?;
        Ok(Self {
            state: State::Apart(fd),
            bytes: Vec::new(),
            descriptors: VecDeque::new(),
            unsent: VecDeque::new(),
        })
    }

    /// Deregisters from the runtime, so that the next call may come from another one.
    pub(crate) fn leave(&mut self) {
        self.state.leave();
    }

    /// Queues a message and flushes the queue.
    pub(crate) async fn send<M: Encode>(
        &mut self,
        message: &M,
        descriptors: Vec<Arc<File>>,
    ) -> Result<()> {
        self.hold(message, descriptors)?;
        self.flush().await
    }

    /// Queues a message for the next [`Socket::send`] or [`Socket::receive`]. Messages queued
    /// together need only one system call at each end.
    pub(crate) fn hold<M: Encode>(
        &mut self,
        message: &M,
        descriptors: Vec<Arc<File>>,
    ) -> Result<()> {
        let count = descriptors.len();
        let encode =
            |bytes: &mut _| frames::encode(message, count, bytes).map_err(|error| broken(&error));
        match self.unsent.back_mut() {
            Some(last) if last.sent == 0 && last.descriptors.len() + count <= MAX_DESCRIPTORS => {
                encode(&mut last.bytes)?;
                last.descriptors.extend(descriptors);
            }
            _ => {
                let mut bytes = Vec::new();
                encode(&mut bytes)?;
                self.unsent.push_back(Unsent {
                    bytes,
                    sent: 0,
                    descriptors,
                });
            }
        }
        Ok(())
    }

    async fn flush(&mut self) -> Result<()> {
        while let Some(next) = self.unsent.front_mut() {
            let fd = self.state.join(Interest::READABLE)?;
            let sent = match transmit(fd.get_ref(), next) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    let fd = self.state.join(Interest::WRITABLE)?;
                    fd.async_io(Interest::WRITABLE, |fd| transmit(fd, next))
                        .await?
                }
                other => other?,
            };
            next.sent += sent;
            next.descriptors.clear();
            if next.sent == next.bytes.len() {
                self.unsent.pop_front();
            }
        }
        Ok(())
    }

    /// Receives the next message and its descriptors.
    pub(crate) async fn receive<M: Decode<()>>(&mut self) -> Result<(M, VecDeque<OwnedFd>)> {
        self.flush().await?;
        loop {
            if let Some(header) =
                frames::parse_header(&self.bytes).map_err(|error| broken(&error))?
            {
                let end = HEADER_BYTES + header.body;
                if self.bytes.len() >= end && self.descriptors.len() >= header.descriptors {
                    let message = frames::decode(&self.bytes[HEADER_BYTES..end])
                        .map_err(|error| broken(&error))?;
                    self.bytes.drain(..end);
                    let rest = self.descriptors.split_off(header.descriptors);
                    return Ok((message, std::mem::replace(&mut self.descriptors, rest)));
                }
            }
            let fd = self.state.join(Interest::READABLE)?;
            let bytes = &mut self.bytes;
            let descriptors = &mut self.descriptors;
            match fill(fd.get_ref(), bytes, descriptors) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    fd.async_io(Interest::READABLE, |fd| fill(fd, bytes, descriptors))
                        .await?;
                }
                other => other?,
            }
        }
    }
}

fn transmit(fd: &OwnedFd, next: &Unsent) -> Result<usize> {
    let vectors = [IoSlice::new(&next.bytes[next.sent..])];
    let borrowed: Vec<BorrowedFd<'_>> = next.descriptors.iter().map(|file| file.as_fd()).collect();
    let mut space = [MaybeUninit::<u8>::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !borrowed.is_empty() && !control.push(SendAncillaryMessage::ScmRights(&borrowed)) {
        return Err(Error::new(ErrorKind::InvalidInput, "too many descriptors"));
    }
    Ok(rustix::net::sendmsg(
        fd,
        &vectors,
        &mut control,
        SendFlags::NOSIGNAL | SendFlags::DONTWAIT,
    )?)
}

fn fill(fd: &OwnedFd, bytes: &mut Vec<u8>, descriptors: &mut VecDeque<OwnedFd>) -> Result<()> {
    let mut buffer = [0_u8; 16 << 10];
    let mut space = [MaybeUninit::<u8>::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let flags = RecvFlags::CMSG_CLOEXEC | RecvFlags::DONTWAIT;
    let received =
        rustix::net::recvmsg(fd, &mut [IoSliceMut::new(&mut buffer)], &mut control, flags)?;
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(found) = message {
            descriptors.extend(found);
        }
    }
    if received.flags.contains(ReturnFlags::CTRUNC) {
        return Err(Error::new(ErrorKind::InvalidData, "descriptors were lost"));
    }
    if received.bytes == 0 {
        return Err(closed());
    }
    bytes.extend_from_slice(&buffer[..received.bytes]);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixStream;

    use super::*;

    fn polls_for_writing(socket: &Socket) -> bool {
        matches!(socket.state, State::Joined(_, interest) if interest.is_writable())
    }

    #[tokio::test]
    async fn held_messages_arrive_in_order_each_with_its_descriptors() {
        let (ours, theirs) = UnixStream::pair().unwrap();
        let [mut ours, mut theirs] = [ours, theirs].map(|end| Socket::new(end.into()).unwrap());
        let of_length = |length: u64| {
            let file = tempfile::tempfile().unwrap();
            file.set_len(length).unwrap();
            Arc::new(file)
        };
        let counts = [1, 0, 100, 27, 1, 2];
        for (number, count) in (0_u64..).zip(counts) {
            ours.hold(&number, vec![of_length(number); count]).unwrap();
        }
        assert_eq!(ours.unsent.len(), 2);
        ours.send(&6_u64, Vec::new()).await.unwrap();
        for (number, count) in (0_u64..).zip(counts) {
            let (message, files) = theirs.receive::<u64>().await.unwrap();
            let length = |file| File::from(file).metadata().unwrap().len();
            let lengths: Vec<_> = files.into_iter().map(length).collect();
            assert_eq!((message, lengths), (number, vec![number; count]));
        }
        assert_eq!(theirs.receive::<u64>().await.unwrap().0, 6);
    }

    #[tokio::test]
    async fn socket_is_polled_for_writing_only_after_it_was_full() {
        let (ours, theirs) = UnixStream::pair().unwrap();
        let [mut ours, mut theirs] = [ours, theirs].map(|end| Socket::new(end.into()).unwrap());
        for (bytes, is_watched) in [(10, false), (900_000, true), (10, true)] {
            let message = vec![7_u8; bytes];
            let (sent, received) =
                tokio::join!(ours.send(&message, Vec::new()), theirs.receive::<Vec<u8>>());
            sent.unwrap();
            assert_eq!(received.unwrap().0, message);
            assert_eq!(polls_for_writing(&ours), is_watched, "{bytes} bytes");
        }
        theirs.send(&1_u8, Vec::new()).await.unwrap();
        assert_eq!(ours.receive::<u8>().await.unwrap().0, 1);
    }
}
