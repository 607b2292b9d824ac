//! FIFOs that programs in different sandboxes open by a path.
//!
//! A FIFO has no name in any file system. A program inherits an `O_PATH` descriptor, which is
//! neither a reader nor a writer, and opens it through `/proc/self/fd`. That behaves as fifo(7)
//! describes, and needs no mount and no privilege.
//!
//! **Invariant:** only a run that lists a FIFO in [`crate::interaction::Interaction::fifos`] can
//! reach it. The host never blocks on one.

use std::fs::{File, Permissions};
use std::io::Result;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use runner::protocol::FIRST_FIFO_DESCRIPTOR;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{CWD, FileType, MemfdFlags, Mode, OFlags, fcntl_setfl, memfd_create, mknodat};
use rustix::io::Errno;
use rustix::pipe::{PipeFlags, SpliceFlags, pipe_with, tee};

/// The two programs of a FIFO may run as different users.
const MODE: u32 = 0o666;

/// A FIFO without a name.
#[derive(Debug)]
pub struct Fifo {
    handle: Arc<File>,
}

impl Fifo {
    /// Creates a FIFO, in memory if possible, because each write updates its timestamps.
    ///
    /// # Errors
    /// Fails if neither `/dev/shm` nor the temporary directory is writable.
    pub fn new() -> Result<Self> {
        Self::new_in(Path::new("/dev/shm")).or_else(|_| Self::new_in(&std::env::temp_dir()))
    }

    fn new_in(parent: &Path) -> Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix("gavel-fifo-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let path = directory.path().join("fifo");
        mknodat(CWD, &path, FileType::Fifo, Mode::empty(), 0)?;
        std::fs::set_permissions(&path, Permissions::from_mode(MODE))?;
        let handle = rustix::fs::open(&path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
        Ok(Self {
            handle: Arc::new(File::from(handle)),
        })
    }

    /// Returns the descriptor for [`crate::interaction::Interaction::fifos`].
    #[must_use]
    pub fn handle(&self) -> Arc<File> {
        Arc::clone(&self.handle)
    }

    /// Returns the path by which a program opens the FIFO at this position of its list.
    #[must_use]
    pub fn path(position: usize) -> String {
        format!(
            "/proc/self/fd/{}",
            usize::from(FIRST_FIFO_DESCRIPTOR) + position
        )
    }

    /// Opens a read end without waiting for a writer.
    ///
    /// # Errors
    /// Fails if the host is out of descriptors.
    pub fn reader(&self) -> Result<File> {
        self.open(OFlags::RDONLY)
    }

    /// Opens a write end.
    ///
    /// # Errors
    /// Fails if there is no reader.
    pub fn writer(&self) -> Result<File> {
        self.open(OFlags::WRONLY)
    }

    /// Opens both ends, which releases every program that waits in `open`. Until the file is
    /// dropped, no program gets an end of file or a broken pipe.
    ///
    /// # Errors
    /// Fails if the host is out of descriptors, or a program has removed the permissions.
    pub fn open_both_ends(&self) -> Result<File> {
        self.open(OFlags::RDWR)
    }

    fn open(&self, access: OFlags) -> Result<File> {
        let path = format!("/proc/self/fd/{}", self.handle.as_raw_fd());
        let flags = access | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let end = rustix::fs::open(path, flags, Mode::empty())?;
        // Programs expect blocking streams.
        fcntl_setfl(&end, OFlags::empty())?;
        Ok(File::from(end))
    }

    /// Whether a program that owns the FIFO has changed its permissions.
    #[must_use]
    pub fn has_changed_permissions(&self) -> bool {
        let metadata = self.handle.metadata();
        metadata.is_ok_and(|metadata| metadata.permissions().mode() & MODE != MODE)
    }
}

/// Whether a writer has opened the FIFO of `reader`. Before that, a read would report the end of
/// file instead of waiting. Consumes no data.
///
/// # Errors
/// Fails if the host is out of descriptors.
pub fn has_had_writer(reader: &File) -> Result<bool> {
    let (_scratch_reader, scratch) = pipe_with(PipeFlags::CLOEXEC)?;
    match tee(reader, &scratch, 1, SpliceFlags::NONBLOCK) {
        // There is no writer now. One that has left is reported as a hang-up.
        Ok(0) => {
            let mut watched = [PollFd::new(reader, PollFlags::IN)];
            Ok(poll(&mut watched, Some(&Timespec::default())).is_ok_and(|ready| ready > 0))
        }
        Ok(_) | Err(Errno::AGAIN) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

/// Creates a memory file for the standard output of a program that talks over FIFOs.
///
/// # Errors
/// Fails if the host is out of descriptors.
pub fn create_stdout_memfd() -> Result<File> {
    let file = memfd_create("gavel-output", MemfdFlags::CLOEXEC)?;
    Ok(File::from(file))
}
