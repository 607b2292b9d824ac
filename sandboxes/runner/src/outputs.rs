//! Where a program's two outputs go: standard output into a file in memory or to another program, standard error into a pipe of
//! ours.

use std::io::{ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::markers::MarkerSearch;

use crate::descriptors::{self, ERRORS, aside};
use crate::dialogue::Dialogue;
use crate::faults::{Named, Step};
use crate::pump::Pump;
use crate::sys;

/// The file that the runs of a sandbox write their standard output into, one after the other.
#[derive(Default)]
pub(crate) struct Outputs {
    own: Option<OwnedFd>,
}

impl Outputs {
    /// Gives the file away; the next run gets a new one.
    pub(crate) fn take(&mut self) -> Option<OwnedFd> {
        self.own.take()
    }

    /// The file, made when it is first asked for.
    pub(crate) fn own(&mut self, uid: Option<u32>) -> Result<RawFd> {
        if let Some(file) = &self.own {
            return Ok(file.as_raw_fd());
        }
        let file = aside(sys::memfd(c"gavel-output", 0)?)?;
        let raw = file.as_raw_fd();
        // A program may open /dev/stdout; nobody else may open it.
        // SAFETY: no pointers.
        sys::check(unsafe { libc::fchmod(raw, 0o600) })?;
        if let Some(uid) = uid {
            // SAFETY: no pointers.
            sys::check(unsafe { libc::fchown(raw, uid, uid) })?;
        }
        self.own = Some(file);
        Ok(raw)
    }
}

/// What a run's standard output is connected to.
pub(crate) enum OutputFile {
    Kept(RawFd),
    /// Nothing is kept: another program reads it.
    Piped(Dialogue),
}

impl OutputFile {
    pub(crate) fn raw(&self) -> i32 {
        match self {
            Self::Kept(fd) => *fd,
            Self::Piped(dialogue) => dialogue.output(),
        }
    }

    /// What standard input is connected to in a dialogue.
    pub(crate) fn input(&self) -> Option<i32> {
        match self {
            Self::Piped(dialogue) => dialogue.input(),
            Self::Kept(_) => None,
        }
    }

    pub(crate) fn dialogue(&mut self) -> Option<&mut Dialogue> {
        match self {
            Self::Piped(dialogue) => Some(dialogue),
            Self::Kept(_) => None,
        }
    }

    pub(crate) fn pump(&mut self) -> Option<&mut Pump> {
        self.dialogue().and_then(Dialogue::pump)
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

/// Makes an output file ready for a run: empty, written from its beginning, and without what the last program may have set on
/// the description they share.
pub(crate) fn rewind(output: RawFd) -> Result<()> {
    let stat = sys::fstat(output)?;
    if stat.st_size != 0 || stat.st_blocks != 0 {
        sys::ftruncate(output, 0)?;
    }
    if stat.st_mode & !libc::S_IFMT != 0o600 {
        // It is its owner, and the next one has to be able to open it.
        // SAFETY: no pointers.
        sys::check(unsafe { libc::fchmod(output, 0o600) })?;
    }
    // SAFETY: no pointers.
    if unsafe { libc::lseek(output, 0, libc::SEEK_SET) } < 0 {
        return Err(std::io::Error::last_os_error());
    }
    // SAFETY: no pointers.
    sys::check(unsafe { libc::fcntl(output, libc::F_SETFL, 0) }).map(drop)
}

/// Nobody hears of what happens to this file. Linux forgets who did when he is dead, gVisor does not.
pub(crate) fn disown(output: RawFd) -> Result<()> {
    // SAFETY: no pointers.
    sys::check(unsafe { libc::fcntl(output, libc::F_SETOWN, 0) }).map(drop)
}

/// Standard error: kept up to a cap, read and thrown away beyond it, so that a flood neither blocks nor kills the program. The
/// writing end is at [`ERRORS`].
pub(crate) struct StandardError {
    reader: OwnedFd,
    kept: Vec<u8>,
    cap: usize,
    /// Bytes read in this run, kept or not.
    written: u64,
    search: MarkerSearch,
    pipe_bytes: i32,
    /// Kept between reads: clearing it each time would cost more than an empty read.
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
        // A program may open /dev/stderr to write. Where pipes have no mode to change, nothing keeps it from that.
        // SAFETY: no pointers.
        unsafe { libc::fchmod(ERRORS, 0o622) };
        // SAFETY: no pointers.
        sys::check(unsafe { libc::fcntl(reader.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) })?;
        // SAFETY: no pointers.
        let bytes = sys::check(unsafe { libc::fcntl(ERRORS, libc::F_GETPIPE_SZ) })?;
        Ok((reader, bytes))
    }

    /// Makes it ready for a run. A program shares the writing end with later ones: if it changed anything, there is a new pipe.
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

    /// Reads what is there, but not without end: a program may write as fast as we read. Says whether the pipe is empty.
    pub(crate) fn drain(&mut self) -> Result<bool> {
        for _ in 0..4 {
            match sys::read(self.reader.as_raw_fd(), &mut self.buffer) {
                Ok(0) => return Ok(true),
                Ok(count) => {
                    self.written += count as u64;
                    self.search.feed(&self.buffer[..count]);
                    let room = self.cap - self.kept.len();
                    self.kept.extend_from_slice(&self.buffer[..count.min(room)]);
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
        self.search.found()
    }

    /// What was kept, and how much was written, when every writer is dead: the pipe gets no fuller.
    pub(crate) fn finish(&mut self) -> Result<(Vec<u8>, u64)> {
        while !self.drain()? {}
        Ok((std::mem::take(&mut self.kept), self.written))
    }
}
