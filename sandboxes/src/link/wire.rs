//! The transport to a worker: a Unix socket that passes descriptors, or a plain byte stream.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Result;
use std::os::fd::OwnedFd;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::link::socket::Socket;
use crate::link::stream::Stream;

/// The host's end of the transport.
pub(crate) enum Wire {
    /// The host and the runner share a kernel.
    Socket(Socket),
    /// The host and the runner share only the stream.
    Stream(Box<Stream>),
}

impl Wire {
    /// Queues a message and flushes the queue. Cancel safe: the next call continues sending.
    pub(crate) async fn send<M: Encode>(
        &mut self,
        message: &M,
        files: Vec<Arc<File>>,
    ) -> Result<()> {
        match self {
            Self::Socket(socket) => socket.send(message, files).await,
            Self::Stream(stream) => stream.send(message, &files).await,
        }
    }

    /// Receives the next message and its files.
    pub(crate) async fn receive<M: Decode<()>>(&mut self) -> Result<(M, VecDeque<OwnedFd>)> {
        match self {
            Self::Socket(socket) => socket.receive().await,
            Self::Stream(stream) => stream.receive().await,
        }
    }
}
