//! Interactive runs (interactions): two programs connected by pipes, and their live status.
//!
//! Each program runs in its own sandbox, and both share one slot. A sandbox's worker keeps its
//! program's pipe ends open until all of the program's processes are dead, and reports when the
//! program ended. This makes the order of the two exits reliable: neither program can read EOF
//! before the other's exit has been recorded. If a running program closes a pipe end, its worker
//! closes that end too, within [`MAX_CLOSE_DELAY`].
//!
//! **Invariant:** a run in an interaction is never stopped for idling. The host decides whether
//! both programs are asleep.

mod clock;
mod recorder;

use std::fs::File;
use std::io::Result;
use std::sync::Arc;
use std::time::Duration;

use rustix::fs::{FileType, Gid, Uid};
use rustix::pipe::{PipeFlags, fcntl_setpipe_size, pipe_with};

pub use self::clock::{InteractionClock, LiveRunReading, LiveRunStatus};
pub use self::recorder::{RecordedMessage, Recorder, RecorderPipes, Recording};

/// Pipe capacity. This is the most that an unprivileged Linux user may request by default, and
/// other judges use the same size.
const PIPE_BYTES: usize = 1 << 20;

/// The longest delay between a running program closing a pipe end and its partner seeing that.
pub const MAX_CLOSE_DELAY: Duration = Duration::from_millis(120);

/// Makes a run one side of an interaction. The run's standard input is the read end of another
/// [`Pipe`].
#[derive(Clone, Debug)]
pub struct Interaction {
    /// Standard output: the write end of a [`Pipe`]. The output is not captured.
    pub stdout: Arc<File>,
    /// Receives the run's live status.
    pub meter: Arc<LiveRunStatus>,
    /// The handles of the [`crate::fifo::Fifo`]s that the program may open. With these, its
    /// standard streams may be regular files. See [`crate::sandbox::Backend::has_fifos`].
    pub fifos: Vec<Arc<File>>,
}

/// A pipe from one program to another.
#[derive(Clone, Debug)]
pub struct Pipe {
    /// The read end.
    pub reader: Arc<File>,
    /// The write end.
    pub writer: Arc<File>,
}

impl Pipe {
    /// Creates a pipe with a capacity of 1 MiB, if the host allows that.
    ///
    /// # Errors
    /// Fails if the host is out of file descriptors.
    pub fn new() -> Result<Self> {
        let (reader, writer) = pipe_with(PipeFlags::CLOEXEC)?;
        // If the host's limit is below the Linux default, the pipe keeps its standard size.
        let _ = fcntl_setpipe_size(&writer, PIPE_BYTES);
        Ok(Self {
            reader: Arc::new(File::from(reader)),
            writer: Arc::new(File::from(writer)),
        })
    }
}

/// Makes the sandbox user the owner of a pipe, so that programs can open `/dev/stdin` and
/// `/dev/stdout`. Does nothing if the file is not a pipe.
pub(crate) fn give_to(pipe: &File, uid: u32) -> Result<()> {
    let mode = rustix::fs::fstat(pipe)?.st_mode;
    if FileType::from_raw_mode(mode) != FileType::Fifo {
        return Ok(());
    }
    Ok(rustix::fs::fchown(
        pipe,
        Some(Uid::from_raw(uid)),
        Some(Gid::from_raw(uid)),
    )?)
}
