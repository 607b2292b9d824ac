//! Sends frames over a plain byte stream, for sandbox backends that cannot pass descriptors. A
//! frame whose header counts `n` descriptors is followed by `n` attachments. Each consists of a
//! mode (1 byte, 1 means executable), a length (8 bytes, little endian) and the file's content.
//!
//! **Invariants:** a large file is never buffered as a whole. It is copied in chunks from the file
//! to the stream, and from the stream to a sealed memfd. Every length is checked before it is used.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{Error, ErrorKind, Result, Write};
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::os::unix::fs::{FileExt, MetadataExt};

use bincode::{Decode, Encode};

use crate::frames::{self, FrameError, HEADER_BYTES};

/// The size of an attachment's header.
const HEAD: usize = 9;

/// A file of up to this size is read when it is queued, so that it is written together with its
/// frame.
pub const MAX_INLINE_FILE_BYTES: u64 = 16 << 10;

/// The chunk size for larger files.
const PIECE_BYTES: usize = 128 << 10;

/// The maximum number of queued incoming frames. No valid connection has this many outstanding.
const MAX_FRAMES: usize = 1024;

fn broken(error: &FrameError) -> Error {
    Error::new(ErrorKind::InvalidData, error.to_string())
}

fn invalid(what: &str) -> Error {
    Error::new(ErrorKind::InvalidData, what.to_owned())
}

/// An incremental decoder of frames and attachments.
pub struct FrameDecoder {
    /// The frame being read, header included.
    frame: Vec<u8>,
    /// The attachments received so far, once the frame itself is complete.
    attachments: Option<Attachments>,
    whole: VecDeque<(Vec<u8>, Vec<OwnedFd>)>,
    max_bytes: u64,
}

struct Attachments {
    files: Vec<OwnedFd>,
    missing: usize,
    bytes: u64,
    head: Vec<u8>,
    current: Option<Current>,
}

struct Current {
    file: File,
    left: u64,
    executable: bool,
}

impl Default for FrameDecoder {
    fn default() -> Self {
        Self {
            frame: Vec::new(),
            attachments: None,
            whole: VecDeque::new(),
            max_bytes: u64::MAX,
        }
    }
}

impl FrameDecoder {
    /// Limits the total size of the attachments of each frame.
    pub fn set_max_bytes(&mut self, bytes: u64) {
        self.max_bytes = bytes;
    }

    /// Decodes bytes that were read from the stream.
    ///
    /// # Errors
    /// Fails if the data is not a valid frame, exceeds a limit, or a memfd cannot be created. The
    /// connection is then unusable.
    pub fn feed(&mut self, mut bytes: &[u8]) -> Result<()> {
        while !bytes.is_empty() {
            bytes = match &mut self.attachments {
                None => self.take_frame(bytes)?,
                Some(attachments) => attachments.take(bytes, self.max_bytes)?,
            };
            self.finish_frame()?;
        }
        Ok(())
    }

    fn take_frame<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8]> {
        let wanted = match frames::parse_header(&self.frame).map_err(|error| broken(&error))? {
            None => HEADER_BYTES - self.frame.len(),
            Some(header) => HEADER_BYTES + header.body - self.frame.len(),
        };
        let (now, rest) = bytes.split_at(wanted.min(bytes.len()));
        self.frame.extend_from_slice(now);
        Ok(rest)
    }

    /// Advances to the next state if the frame, or its last attachment, is complete.
    fn finish_frame(&mut self) -> Result<()> {
        if self.attachments.is_none() {
            let Some(header) = frames::parse_header(&self.frame).map_err(|error| broken(&error))?
            else {
                return Ok(());
            };
            if self.frame.len() < HEADER_BYTES + header.body {
                return Ok(());
            }
            self.attachments = Some(Attachments {
                files: Vec::new(),
                missing: header.descriptors,
                bytes: 0,
                head: Vec::new(),
                current: None,
            });
        }
        if let Some(attachments) = self.attachments.take_if(|all| all.missing == 0) {
            if self.whole.len() >= MAX_FRAMES {
                return Err(invalid("the peer sent too many unread frames"));
            }
            let frame = std::mem::take(&mut self.frame);
            self.whole.push_back((frame, attachments.files));
        }
        Ok(())
    }

    /// Returns the next complete message with its attached files.
    ///
    /// # Errors
    /// Fails if the frame is not a valid message of type `M`.
    pub fn next_message<M: Decode<()>>(&mut self) -> Result<Option<(M, Vec<OwnedFd>)>> {
        let Some((frame, files)) = self.whole.pop_front() else {
            return Ok(None);
        };
        let message = frames::decode(&frame[HEADER_BYTES..]).map_err(|error| broken(&error))?;
        Ok(Some((message, files)))
    }
}

impl Attachments {
    fn take<'a>(&mut self, bytes: &'a [u8], max_bytes: u64) -> Result<&'a [u8]> {
        let Some(current) = &mut self.current else {
            let (now, rest) = bytes.split_at((HEAD - self.head.len()).min(bytes.len()));
            self.head.extend_from_slice(now);
            if self.head.len() == HEAD {
                self.begin(max_bytes)?;
            }
            return Ok(rest);
        };
        let wanted = usize::try_from(current.left).unwrap_or(usize::MAX);
        let (now, rest) = bytes.split_at(wanted.min(bytes.len()));
        current.file.write_all(now)?;
        current.left -= now.len() as u64;
        self.end_if_whole()?;
        Ok(rest)
    }

    fn begin(&mut self, max_bytes: u64) -> Result<()> {
        let mut length = [0; 8];
        length.copy_from_slice(&self.head[1..]);
        let left = u64::from_le_bytes(length);
        self.bytes = self.bytes.saturating_add(left);
        if self.bytes > max_bytes {
            return Err(invalid("an attachment is larger than agreed"));
        }
        self.current = Some(Current {
            file: memory_file()?,
            left,
            executable: self.head[0] & 1 != 0,
        });
        self.head.clear();
        self.end_if_whole()
    }

    fn end_if_whole(&mut self) -> Result<()> {
        if let Some(current) = self.current.take_if(|current| current.left == 0) {
            self.files.push(seal(current.file, current.executable)?);
            self.missing -= 1;
        }
        Ok(())
    }
}

fn memory_file() -> Result<File> {
    // SAFETY: the name is NUL-terminated.
    let fd = unsafe {
        libc::memfd_create(
            c"gavel-attachment".as_ptr(),
            libc::MFD_CLOEXEC | libc::MFD_ALLOW_SEALING,
        )
    };
    if fd < 0 {
        return Err(Error::last_os_error());
    }
    // SAFETY: the kernel has just created the descriptor, and nothing else owns it.
    Ok(unsafe { File::from_raw_fd(fd) })
}

/// Makes a memfd immutable and rewinds it.
fn seal(file: File, executable: bool) -> Result<OwnedFd> {
    let fd = file.as_raw_fd();
    let seals = libc::F_SEAL_SEAL | libc::F_SEAL_SHRINK | libc::F_SEAL_GROW | libc::F_SEAL_WRITE;
    let mode = if executable { 0o555 } else { 0o444 };
    // SAFETY: no pointers.
    let failed = unsafe {
        libc::fchmod(fd, mode) < 0
            || libc::fcntl(fd, libc::F_ADD_SEALS, seals) < 0
            || libc::lseek(fd, 0, libc::SEEK_SET) < 0
    };
    if failed {
        return Err(Error::last_os_error());
    }
    Ok(file.into())
}

/// The queue of data to write to a stream.
#[derive(Default)]
pub struct WriteQueue {
    parts: VecDeque<Part>,
}

enum Part {
    Bytes {
        bytes: Vec<u8>,
        sent: usize,
    },
    File {
        file: File,
        /// The offset of the next chunk.
        offset: u64,
        left: u64,
        piece: Vec<u8>,
        sent: usize,
    },
}

/// A file that is sent with a message.
#[derive(Clone, Copy)]
pub struct AttachedFile<'a> {
    /// The file. It is read from offset 0 while it is sent, so it must not change until then.
    pub file: BorrowedFd<'a>,
    /// The maximum number of bytes to send.
    pub max_bytes: u64,
}

impl WriteQueue {
    /// Queues a message and its attached files.
    ///
    /// # Errors
    /// Fails if the message is too long, or if a file is unreadable or not a regular file. The
    /// queue is then unusable.
    pub fn push<M: Encode>(&mut self, message: &M, files: &[AttachedFile<'_>]) -> Result<()> {
        frames::encode(message, files.len(), self.tail()).map_err(|error| broken(&error))?;
        for enclosed in files {
            let file = File::from(enclosed.file.try_clone_to_owned()?);
            let metadata = file.metadata()?;
            if !metadata.is_file() {
                return Err(invalid("only regular files can be sent over a stream"));
            }
            let length = metadata.len().min(enclosed.max_bytes);
            let tail = self.tail();
            tail.push(u8::from(metadata.mode() & 0o111 != 0));
            tail.extend_from_slice(&length.to_le_bytes());
            if length <= MAX_INLINE_FILE_BYTES {
                let start = tail.len();
                tail.resize(start + usize::try_from(length).unwrap_or(0), 0);
                file.read_exact_at(&mut tail[start..], 0)?;
            } else {
                self.parts.push_back(Part::File {
                    file,
                    offset: 0,
                    left: length,
                    piece: Vec::new(),
                    sent: 0,
                });
            }
        }
        Ok(())
    }

    /// Returns the buffer at the end of the queue, for appending.
    fn tail(&mut self) -> &mut Vec<u8> {
        if !matches!(self.parts.back(), Some(Part::Bytes { .. })) {
            self.parts.push_back(Part::Bytes {
                bytes: Vec::new(),
                sent: 0,
            });
        }
        match self.parts.back_mut() {
            Some(Part::Bytes { bytes, .. }) => bytes,
            _ => unreachable!("the last part is always a byte buffer here"),
        }
    }

    /// Whether everything has been written.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Returns the number of queued bytes, including those of large files.
    #[must_use]
    pub fn len(&self) -> u64 {
        let waiting = |part: &Part| match part {
            Part::Bytes { bytes, sent } => (bytes.len() - sent) as u64,
            Part::File {
                left, piece, sent, ..
            } => left + (piece.len() - sent) as u64,
        };
        self.parts.iter().map(waiting).sum()
    }

    /// Returns the next bytes to write, or an empty slice if the queue is empty.
    ///
    /// # Errors
    /// Fails if a file cannot be read or has become shorter.
    pub fn next_chunk(&mut self) -> Result<&[u8]> {
        match self.parts.front_mut() {
            None => Ok(&[]),
            Some(Part::Bytes { bytes, sent }) => Ok(&bytes[*sent..]),
            Some(Part::File {
                file,
                offset,
                left,
                piece,
                sent,
            }) => {
                if *sent == piece.len() {
                    let count =
                        usize::try_from(*left).map_or(PIECE_BYTES, |left| left.min(PIECE_BYTES));
                    piece.resize(count, 0);
                    file.read_exact_at(piece, *offset)?;
                    *offset += count as u64;
                    *left -= count as u64;
                    *sent = 0;
                }
                Ok(&piece[*sent..])
            }
        }
    }

    /// Records that `count` bytes of [`WriteQueue::next_chunk`] were written.
    pub fn advance(&mut self, count: usize) {
        let done = match self.parts.front_mut() {
            None => false,
            Some(Part::Bytes { bytes, sent }) => {
                *sent += count;
                *sent == bytes.len()
            }
            Some(Part::File {
                left, piece, sent, ..
            }) => {
                *sent += count;
                *sent == piece.len() && *left == 0
            }
        };
        if done {
            self.parts.pop_front();
        }
    }
}

#[cfg(test)]
mod tests;
