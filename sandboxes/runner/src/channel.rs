//! The runner's end of a connection, with blocking I/O. Frames carry file descriptors over a Unix
//! socket, or attachments over a byte stream. [`Channel`] hides the difference.

mod socket;
mod stream;

use std::io::Result;
use std::os::fd::{OwnedFd, RawFd};

use bincode::{Decode, Encode};

use self::socket::Socket;
use self::stream::Stream;

/// A connection that carries frames.
pub(crate) struct Channel {
    form: Form,
    held: usize,
}

enum Form {
    Socket(Socket),
    Stream(Stream),
}

/// A file that is sent with a message.
#[derive(Clone, Copy)]
pub(crate) struct AttachedFile {
    pub(crate) file: RawFd,
    /// The maximum number of bytes to send over a stream.
    pub(crate) max_bytes: u64,
}

impl Channel {
    /// Creates a channel over a Unix socket, which can pass descriptors.
    pub(crate) fn new(socket: OwnedFd) -> Self {
        Self {
            form: Form::Socket(Socket::new(socket)),
            held: 0,
        }
    }

    /// Creates a channel over a pair of byte streams.
    pub(crate) fn over_stream(reader: OwnedFd, writer: OwnedFd) -> Self {
        Self {
            form: Form::Stream(Stream::new(reader, writer)),
            held: 0,
        }
    }

    /// Returns the descriptor to poll for incoming data.
    pub(crate) fn raw(&self) -> RawFd {
        match &self.form {
            Form::Socket(socket) => socket.raw(),
            Form::Stream(stream) => stream.raw(),
        }
    }

    /// Returns the next complete buffered message and its files, without making a system call.
    pub(crate) fn buffered<M: Decode<()>>(&mut self) -> Result<Option<(M, Vec<OwnedFd>)>> {
        match &mut self.form {
            Form::Socket(socket) => socket.buffered(),
            Form::Stream(stream) => stream.buffered(),
        }
    }

    /// Waits for the next message. Returns `None` if the peer has disconnected.
    pub(crate) fn receive<M: Decode<()>>(&mut self) -> Result<Option<(M, Vec<OwnedFd>)>> {
        loop {
            match self.buffered()? {
                None if self.fill(true)? => {}
                received => return Ok(received),
            }
        }
    }

    /// Reads available data into the buffer. Returns `Ok(false)` if the peer has disconnected.
    pub(crate) fn fill(&mut self, block: bool) -> Result<bool> {
        match &mut self.form {
            Form::Socket(socket) => socket.fill(block),
            Form::Stream(stream) => stream.fill(block),
        }
    }

    /// Flushes buffered messages, then sends one message with its files. Blocks until all is
    /// written.
    pub(crate) fn send<M: Encode>(&mut self, message: &M, files: &[RawFd]) -> Result<()> {
        self.flush()?;
        match &mut self.form {
            Form::Socket(socket) => {
                socket.hold(message, files.len())?;
                socket.transmit_all(files)
            }
            Form::Stream(stream) => {
                let enclosed: Vec<_> = files
                    .iter()
                    .map(|file| AttachedFile {
                        file: *file,
                        max_bytes: u64::MAX,
                    })
                    .collect();
                stream.hold(message, &enclosed)?;
                stream.transmit_all()
            }
        }
    }

    /// Buffers a message until the next [`Channel::flush`] or [`Channel::send`], because waking the
    /// peer once for several messages is much cheaper. Over a stream, the message may include a
    /// file, which may change as soon as this returns. If the buffer gets too large, it is flushed
    /// immediately.
    pub(crate) fn hold_back<M: Encode>(
        &mut self,
        message: &M,
        file: Option<AttachedFile>,
    ) -> Result<()> {
        self.held += 1;
        match &mut self.form {
            Form::Socket(socket) => socket.hold(message, 0),
            Form::Stream(stream) => {
                stream.hold(message, file.as_slice())?;
                if stream.holds_much() {
                    self.flush()?;
                }
                Ok(())
            }
        }
    }

    /// Returns the number of buffered outgoing messages.
    pub(crate) fn held(&self) -> usize {
        self.held
    }

    /// Sends the buffered messages.
    pub(crate) fn flush(&mut self) -> Result<()> {
        if self.held == 0 {
            return Ok(());
        }
        self.held = 0;
        match &mut self.form {
            Form::Socket(socket) => socket.transmit_all(&[]),
            Form::Stream(stream) => stream.transmit_all(),
        }
    }
}
