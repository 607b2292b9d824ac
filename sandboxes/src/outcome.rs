//! What one program did, measured from outside it.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// It returned this exit code.
    Code(i32),
    /// This signal ended it.
    Signal(i32),
}

/// Why a program was stopped that had not ended by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// CPU time reached the limit.
    CpuLimit,
    /// Wall time reached the limit.
    WallLimit,
    /// It used less than 1 % of a CPU for too long.
    Idle,
    /// It wrote more than its output cap.
    OutputLimit,
    /// The host asked for it ([`crate::sandbox::Sandbox::cancel`]).
    Cancelled,
}

/// Captured output, which nobody writes any more; cheap to clone.
#[derive(Clone, Debug)]
pub struct Captured {
    held: Held,
    /// How many bytes there are.
    pub len: u64,
}

#[derive(Clone, Debug)]
enum Held {
    Bytes(Arc<Vec<u8>>),
    /// Its offset is unspecified, and it may be longer than the output.
    File(Arc<File>),
}

impl Captured {
    /// These bytes.
    #[must_use]
    pub fn of_bytes(bytes: Vec<u8>) -> Self {
        Self {
            len: bytes.len() as u64,
            held: Held::Bytes(Arc::new(bytes)),
        }
    }

    /// The first `len` bytes of a file.
    #[must_use]
    pub fn of_file(file: File, len: u64) -> Self {
        Self {
            held: Held::File(Arc::new(file)),
            len,
        }
    }

    /// Its first bytes, at most so many.
    ///
    /// # Errors
    /// When its file cannot be read.
    pub fn start(&self, most: u64) -> io::Result<Vec<u8>> {
        let len = usize::try_from(self.len.min(most)).map_err(io::Error::other)?;
        match &self.held {
            Held::Bytes(bytes) => Ok(bytes[..len.min(bytes.len())].to_vec()),
            Held::File(file) => {
                let mut bytes = vec![0; len];
                file.read_exact_at(&mut bytes, 0)?;
                Ok(bytes)
            }
        }
    }

    /// All of it.
    ///
    /// # Errors
    /// When its file cannot be read.
    pub fn bytes(&self) -> io::Result<Vec<u8>> {
        self.start(self.len)
    }

    /// A file that begins with it, for another program or to be read with `pread`.
    ///
    /// # Errors
    /// When it has no file, and none can be made.
    pub fn file(&self) -> io::Result<Arc<File>> {
        match &self.held {
            Held::Bytes(bytes) => sealed_file(bytes),
            Held::File(file) => Ok(Arc::clone(file)),
        }
    }
}

/// A file in memory with this content, which nobody can change.
///
/// # Errors
/// When there is no memory or no descriptor for it.
pub fn sealed_file(content: &[u8]) -> io::Result<Arc<File>> {
    let flags = MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING;
    let file = File::from(memfd_create("gavel-content", flags)?);
    file.write_all_at(content, 0)?;
    let seals = SealFlags::WRITE | SealFlags::GROW | SealFlags::SHRINK;
    fcntl_add_seals(&file, seals)?;
    Ok(Arc::new(file))
}

/// What one run did. This includes a program's misbehaviour; a failure of the sandbox is a [`crate::sandbox::WallError`].
#[derive(Clone, Debug)]
pub struct Outcome {
    /// How it ended.
    pub exit: Exit,
    /// Set when it was stopped.
    pub stop: Option<Stop>,
    /// CPU time of the whole group of processes (cgroup counter), not only of the first process.
    pub cpu: Duration,
    /// Wall time, monotonic clock.
    pub wall: Duration,
    /// Peak memory of the group, bytes.
    pub memory_bytes: u64,
    /// Processes of the group the kernel killed at the memory limit.
    pub oom_kills: u64,
    /// Processes that were still alive when the first one had ended, and were killed.
    pub left_over_processes: u32,
    /// When its first process was seen to end, on a clock that all runs of one host share; says who of two ended first.
    pub ended_at: Duration,
    /// Standard output, at most the cap; empty in a dialogue.
    pub stdout: Captured,
    /// What a program in a dialogue wrote: to its partner, to standard error and into files, as far as the kernel counts it.
    pub piped_bytes: u64,
    /// First bytes of standard error, at most the cap.
    pub stderr: Vec<u8>,
    /// How many there were.
    pub stderr_len: u64,
    /// Bit `i` is set if standard error contained marker `i` of [`crate::sandbox::Manner::markers`].
    pub markers_found: u64,
}
