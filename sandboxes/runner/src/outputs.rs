//! Captures a program's output. Standard output goes to a memfd or to another program, and standard
//! error goes to a pipe that the worker reads.

use std::io::{ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::markers::MarkerSearch;

use crate::descriptors::{self, ERRORS, aside};
use crate::faults::{Step, StepContext};
use crate::interaction::Interaction;
use crate::output_pipe::OutputPipe;
use crate::pump::Pump;
use crate::sys;

/// The standard output file, which successive runs in a sandbox reuse.
#[derive(Default)]
pub(crate) struct Outputs {
    own: Option<OwnedFd>,
    owner: Option<u32>,
}

impl Outputs {
    /// Takes ownership of the file. The next run gets a new one.
    pub(crate) fn take(&mut self) -> Option<OwnedFd> {
        self.own.take()
    }

    /// Returns the file of the last run.
    pub(crate) fn last(&self) -> Option<RawFd> {
        self.own.as_ref().map(AsRawFd::as_raw_fd)
    }

    /// Returns a file that belongs to `uid`, or else to the worker. It is created on first use.
    pub(crate) fn own(&mut self, uid: Option<u32>) -> Result<RawFd> {
        if let Some(file) = self.own.as_ref().filter(|_| self.owner == uid) {
            return Ok(file.as_raw_fd());
        }
        let file = aside(sys::memfd(c"gavel-output", 0)?)?;
        let raw = file.as_raw_fd();
        // Only the program's user may reopen it through /dev/stdout.
        sys::fchmod(raw, 0o600)?;
        if let Some(uid) = uid {
            // SAFETY: no pointers.
            sys::check(unsafe { libc::fchown(raw, uid, uid) })?;
        }
        (self.own, self.owner) = (Some(file), uid);
        Ok(raw)
    }
}

/// The destination of a run's standard output.
pub(crate) enum OutputFile {
    Kept(RawFd),
    /// The worker copies the output from a pipe to the file.
    Copied(OutputPipe),
    /// Another program reads the output, and it is not stored.
    Piped(Interaction),
}

impl OutputFile {
    pub(crate) fn raw(&self) -> i32 {
        match self {
            Self::Kept(fd) => *fd,
            Self::Copied(pipe) => pipe.file,
            Self::Piped(interaction) => interaction.output(),
        }
    }

    /// Returns the descriptor that the program writes to.
    pub(crate) fn writer(&self) -> RawFd {
        match self {
            Self::Copied(pipe) => pipe.writer.as_raw_fd(),
            _ => self.raw(),
        }
    }

    /// See [`OutputPipe::interest`].
    pub(crate) fn interest(&self) -> (RawFd, u64) {
        match self {
            Self::Copied(pipe) => pipe.interest(),
            _ => (-1, u64::MAX),
        }
    }

    /// Brings the file up to date.
    pub(crate) fn drain(&mut self) -> Step<()> {
        match self {
            Self::Copied(pipe) => pipe.drain().step("copy standard output"),
            _ => Ok(()),
        }
    }

    /// Returns the descriptor for standard input in an interaction.
    pub(crate) fn input(&self) -> Option<i32> {
        match self {
            Self::Piped(interaction) => interaction.input(),
            Self::Kept(_) | Self::Copied(_) => None,
        }
    }

    pub(crate) fn interaction(&mut self) -> Option<&mut Interaction> {
        match self {
            Self::Piped(interaction) => Some(interaction),
            Self::Kept(_) | Self::Copied(_) => None,
        }
    }

    pub(crate) fn pump(&mut self) -> Option<&mut Pump> {
        self.interaction().and_then(Interaction::pump)
    }

    pub(crate) fn bytes(&self) -> Step<u64> {
        if matches!(self, Self::Piped(_)) {
            return Ok(0);
        }
        Ok(sys::fstat(self.raw())
            .step("measure the output")?
            .st_size
            .cast_unsigned())
    }
}

/// Resets an output file for a run: its content, mode and offset, and any flags that the previous
/// program set on the shared file description.
pub(crate) fn rewind(output: RawFd) -> Result<()> {
    let stat = sys::fstat(output)?;
    if stat.st_size != 0 || stat.st_blocks != 0 {
        sys::ftruncate(output, 0)?;
    }
    if stat.st_mode & !libc::S_IFMT != 0o600 {
        // The previous program owned the file and changed its mode. The next one must be able to
        // open it.
        sys::fchmod(output, 0o600)?;
    }
    // SAFETY: no pointers.
    if unsafe { libc::lseek(output, 0, libc::SEEK_SET) } < 0 {
        return Err(std::io::Error::last_os_error());
    }
    // SAFETY: no pointers.
    sys::check(unsafe { libc::fcntl(output, libc::F_SETFL, 0) }).map(drop)
}

/// Clears the process that receives I/O signals for this file. Linux does so when that process
/// exits, but gVisor does not.
pub(crate) fn disown(output: RawFd) -> Result<()> {
    // SAFETY: no pointers.
    sys::check(unsafe { libc::fcntl(output, libc::F_SETOWN, 0) }).map(drop)
}

/// Captures an excerpt of standard error and discards the rest, so that excessive output neither
/// blocks nor kills the program. The writing end is at [`ERRORS`].
pub(crate) struct StandardError {
    reader: OwnedFd,
    kept: Vec<u8>,
    cap: usize,
    /// The bytes read in this run, including discarded ones.
    written: u64,
    search: MarkerSearch,
    pipe_bytes: i32,
    /// Reused between reads, because zeroing it each time would cost more than an empty read.
    buffer: Vec<u8>,
}

impl StandardError {
    pub(crate) fn new() -> Result<Self> {
        let (reader, pipe_bytes) = Self::make()?;
        Ok(Self {
            reader,
            kept: Vec::new(),
            cap: 0,
            written: 0,
            search: MarkerSearch::default(),
            pipe_bytes,
            buffer: vec![0; 16 << 10],
        })
    }

    fn make() -> Result<(OwnedFd, i32)> {
        let (reader, writer) = sys::pipe()?;
        let reader = aside(reader)?;
        descriptors::settle(writer, ERRORS)?;
        // Allow programs to open /dev/stderr for writing. Errors are ignored: if pipes have no
        // mode, nothing prevents that.
        let _ = sys::fchmod(ERRORS, 0o622);
        // SAFETY: no pointers.
        sys::check(unsafe { libc::fcntl(reader.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) })?;
        // SAFETY: no pointers.
        let bytes = sys::check(unsafe { libc::fcntl(ERRORS, libc::F_GETPIPE_SZ) })?;
        Ok((reader, bytes))
    }

    /// Prepares for a run. Successive programs share the writing end, so the pipe is replaced if
    /// one of them changed its flags or size.
    pub(crate) fn begin(&mut self, cap: u64, markers: Vec<String>) -> Result<()> {
        self.search = MarkerSearch::new(markers);
        self.kept = Vec::new();
        self.written = 0;
        self.cap = usize::try_from(cap).unwrap_or(usize::MAX);
        // SAFETY: no pointers.
        let flags = sys::check(unsafe { libc::fcntl(ERRORS, libc::F_GETFL) })?;
        // SAFETY: no pointers.
        let bytes = sys::check(unsafe { libc::fcntl(ERRORS, libc::F_GETPIPE_SZ) })?;
        let is_plain = flags & libc::O_ACCMODE == flags & !libc::O_LARGEFILE;
        if !is_plain || bytes != self.pipe_bytes {
            (self.reader, self.pipe_bytes) = Self::make()?;
        }
        Ok(())
    }

    pub(crate) fn reader(&self) -> RawFd {
        self.reader.as_raw_fd()
    }

    /// Reads a bounded amount, because a program can write as fast as the worker reads. Returns
    /// whether the pipe is empty.
    pub(crate) fn drain(&mut self) -> Result<bool> {
        for _ in 0..4 {
            match sys::read(self.reader.as_raw_fd(), &mut self.buffer) {
                Ok(0) => return Ok(true),
                Ok(count) => {
                    self.written += count as u64;
                    self.search.feed(&self.buffer[..count]);
                    runner::excerpt::append_bounded(
                        &mut self.kept,
                        &self.buffer[..count],
                        self.cap,
                    );
                }
                Err(error)
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
                {
                    return Ok(true);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// The markers that were found so far, one bit each.
    pub(crate) fn markers_found(&self) -> u64 {
        self.search.found_bitmask()
    }

    /// Returns the captured bytes and the total size. All writers must have exited.
    pub(crate) fn finish(&mut self) -> Result<(Vec<u8>, u64)> {
        while !self.drain()? {}
        let kept = std::mem::take(&mut self.kept);
        Ok((runner::excerpt::into_excerpt(kept, self.cap), self.written))
    }
}
