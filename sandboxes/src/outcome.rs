//! The outcome of a run, measured from outside the program.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

pub use runner::protocol::{NotForkedReason, max_time_lost_to_host};
use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// It exited with this code.
    Code(i32),
    /// It was killed by this signal.
    Signal(i32),
}

/// Why the runner stopped a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunStopReason {
    /// CPU time reached the limit.
    CpuLimit,
    /// Wall time reached the limit.
    WallLimit,
    /// It used less than 1 % of a CPU for too long.
    Idle,
    /// It exceeded its output limit.
    OutputLimit,
    /// The host cancelled it with [`crate::sandbox::Sandbox::cancel`].
    Cancelled,
}

/// Captured output. It is immutable and cheap to clone.
#[derive(Clone, Debug)]
pub struct CapturedOutput {
    held: Held,
    /// The length in bytes.
    pub len: u64,
}

#[derive(Clone, Debug)]
enum Held {
    Bytes(Arc<Vec<u8>>),
    /// The file offset is unspecified, and the file may be longer than the output.
    File(Arc<File>),
}

impl CapturedOutput {
    /// Wraps output that is in memory.
    #[must_use]
    pub fn of_bytes(bytes: Vec<u8>) -> Self {
        Self {
            len: bytes.len() as u64,
            held: Held::Bytes(Arc::new(bytes)),
        }
    }

    /// Wraps the first `len` bytes of a file.
    #[must_use]
    pub fn of_file(file: File, len: u64) -> Self {
        Self {
            held: Held::File(Arc::new(file)),
            len,
        }
    }

    /// Returns up to `max` bytes from the start.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn read_prefix(&self, max: u64) -> io::Result<Vec<u8>> {
        let len = usize::try_from(self.len.min(max)).map_err(io::Error::other)?;
        match &self.held {
            Held::Bytes(bytes) => Ok(bytes[..len.min(bytes.len())].to_vec()),
            Held::File(file) => {
                let mut bytes = vec![0; len];
                file.read_exact_at(&mut bytes, 0)?;
                Ok(bytes)
            }
        }
    }

    /// Returns the whole output.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn bytes(&self) -> io::Result<Vec<u8>> {
        self.read_prefix(self.len)
    }

    /// Returns a file that starts with the output, to pass to another program or to read with
    /// `pread`.
    ///
    /// # Errors
    /// Fails if the output is in memory and no memfd can be created.
    pub fn file(&self) -> io::Result<Arc<File>> {
        match &self.held {
            Held::Bytes(bytes) => sealed_file(bytes),
            Held::File(file) => Ok(Arc::clone(file)),
        }
    }
}

/// Creates a sealed memfd with this content.
///
/// # Errors
/// Fails if the process is out of memory or file descriptors.
pub fn sealed_file(content: &[u8]) -> io::Result<Arc<File>> {
    let flags = MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING;
    let file = File::from(memfd_create("gavel-content", flags)?);
    file.write_all_at(content, 0)?;
    let seals = SealFlags::WRITE | SealFlags::GROW | SealFlags::SHRINK;
    fcntl_add_seals(&file, seals)?;
    Ok(Arc::new(file))
}

/// The outcome of one run, including any misbehaviour of the program. A failure of the sandbox is a
/// [`crate::sandbox::BackendError`] instead.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// How the program ended.
    pub exit: Exit,
    /// Why the runner stopped the program, if it did.
    pub stop: Option<RunStopReason>,
    /// CPU time of all of the run's processes, from the cgroup's counter.
    pub cpu: Duration,
    /// Wall time, monotonic clock.
    pub wall: Duration,
    /// The part of `wall` in which the host gave the program no CPU. No limit counts it. In an
    /// interaction, [`crate::interaction::InteractionClock`] measures it instead.
    pub withheld: Duration,
    /// Whether the host may have withheld more time, which this backend cannot see.
    pub may_be_starved: bool,
    /// An estimate of the time that a hypervisor stole while the program ran. On some kernels,
    /// `cpu` includes a part of it.
    pub stolen: Duration,
    /// Peak memory of all of the run's processes together, in bytes, without its input and output.
    pub memory_bytes: u64,
    /// The number of processes that the OOM killer killed at the memory limit.
    pub oom_kills: u64,
    /// The number of processes that outlived the main process and were killed.
    pub left_over_processes: u32,
    /// Whether a fork server started the program.
    pub forked: bool,
    /// Why a fork server that was asked to start the program did not.
    pub not_forked: Option<NotForkedReason>,
    /// When the main process's exit was observed. All runs on a host share this clock, so it shows
    /// which of two programs ended first.
    pub ended_at: Duration,
    /// Standard output, up to the limit. Empty in an interaction.
    pub stdout: CapturedOutput,
    /// The bytes that a program in an interaction wrote to its partner, to standard error and to
    /// files, as counted by the kernel.
    pub piped_bytes: u64,
    /// The start of standard error, up to the limit.
    pub stderr: Vec<u8>,
    /// The total length of standard error.
    pub stderr_len: u64,
    /// Bit `i` is set if standard error contained marker `i` of
    /// [`crate::sandbox::RunOptions::markers`].
    pub markers_found: u64,
}

/// A run that may have been starved gets this many times the usual wall time.
pub const RETRY_WALL_TIME_FACTOR: u32 = 3;

impl Outcome {
    /// Whether it reached its wall time limit on a backend that cannot see what the host withholds.
    /// Such a run is repeated once, with [`RETRY_WALL_TIME_FACTOR`].
    #[must_use]
    pub fn needs_wall_time_retry(&self) -> bool {
        self.may_be_starved && self.stop == Some(RunStopReason::WallLimit)
    }

    /// Whether it exceeded `cpu_limit`, and stolen time may be the reason. Less than a tenth of the
    /// limit is noise, which would have every endless loop on a virtual machine repeated.
    #[must_use]
    pub fn may_be_slowed_by_steal_time(&self, cpu_limit: Duration) -> bool {
        let is_too_slow = self.cpu > cpu_limit || self.stop == Some(RunStopReason::CpuLimit);
        let would_fit = self.cpu.saturating_sub(self.stolen) <= cpu_limit;
        is_too_slow && would_fit && self.stolen >= cpu_limit / 10
    }
}
