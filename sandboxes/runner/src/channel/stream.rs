//! Sends frames with attachments over a pair of byte streams, such as a container's standard
//! streams or a virtual machine's serial port.

use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::time::Duration;

use bincode::{Decode, Encode};
use runner::stream::{self, FrameDecoder, MAX_INLINE_FILE_BYTES, WriteQueue};

use super::AttachedFile;
use crate::sys;

/// The size of one read.
const PIECE_BYTES: usize = 64 << 10;

pub(crate) struct Stream {
    reader: OwnedFd,
    writer: OwnedFd,
    incoming: FrameDecoder,
    outgoing: WriteQueue,
    /// The read buffer, reused between reads.
    buffer: Vec<u8>,
}

impl Stream {
    pub(crate) fn new(reader: OwnedFd, writer: OwnedFd) -> Self {
        Self {
            reader,
            writer,
            incoming: FrameDecoder::default(),
            outgoing: WriteQueue::default(),
            buffer: vec![0; PIECE_BYTES],
        }
    }

    pub(crate) fn raw(&self) -> RawFd {
        self.reader.as_raw_fd()
    }

    pub(crate) fn buffered<M: Decode<()>>(&mut self) -> Result<Option<(M, Vec<OwnedFd>)>> {
        self.incoming.next_message()
    }

    /// Reads available data into the buffer. Returns `Ok(false)` if the peer has disconnected.
    pub(crate) fn fill(&mut self, block: bool) -> Result<bool> {
        if !block && !self.is_readable()? {
            return Ok(true);
        }
        match sys::read(self.reader.as_raw_fd(), &mut self.buffer) {
            Ok(0) => Ok(false),
            Ok(count) => self.incoming.feed(&self.buffer[..count]).map(|()| true),
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(true),
            Err(error) if error.kind() == ErrorKind::ConnectionReset => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Whether a read would not block. There is no other reader, so the result stays valid.
    fn is_readable(&self) -> Result<bool> {
        let mut watched = [sys::readable(self.reader.as_raw_fd())];
        sys::poll(&mut watched, Some(Duration::ZERO))?;
        Ok(watched[0].revents != 0)
    }

    /// Buffers a message for the next [`Stream::transmit_all`].
    pub(crate) fn hold<M: Encode>(&mut self, message: &M, files: &[AttachedFile]) -> Result<()> {
        let files: Vec<_> = files
            .iter()
            .map(|enclosed| stream::AttachedFile {
                // SAFETY: the caller's file stays open during this call. Only a duplicate is kept
                // afterwards.
                file: unsafe { BorrowedFd::borrow_raw(enclosed.file) },
                max_bytes: enclosed.max_bytes,
            })
            .collect();
        self.outgoing.push(message, &files)
    }

    /// Whether the buffer should be flushed now, because it could fill the stream while a program
    /// runs.
    pub(crate) fn holds_much(&self) -> bool {
        self.outgoing.len() > MAX_INLINE_FILE_BYTES
    }

    /// Sends the buffer. Blocks until all is written.
    pub(crate) fn transmit_all(&mut self) -> Result<()> {
        while !self.outgoing.is_empty() {
            let chunk = self.outgoing.next_chunk()?;
            // SAFETY: pointer and length are those of the chunk.
            let count =
                unsafe { libc::write(self.writer.as_raw_fd(), chunk.as_ptr().cast(), chunk.len()) };
            match usize::try_from(count) {
                Ok(count) => self.outgoing.advance(count),
                Err(_) if sys::last_errno() == libc::EINTR => {}
                Err(_) => return Err(Error::last_os_error()),
            }
        }
        Ok(())
    }
}
