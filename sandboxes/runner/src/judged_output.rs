//! Keeps the judged output out of a program's memory.
//!
//! The output is a file in memory, and a cgroup charges its pages to the writer. The worker
//! subtracts them from the peak. The kernel still counts them against the limit, so the host
//! repeats a run that was killed there, with [`RunRequest::exempts_output`]. The kernel's limit
//! then has room for the output, and the worker enforces the real one.
//!
//! **Invariant:** output that the program has read back, mapped or truncated counts as its memory.

use std::ffi::CString;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

use runner::protocol::RunRequest;

use crate::descriptors::aside;
use crate::ended_run::Counters;
use crate::faults::{Step, StepContext};
use crate::outputs::OutputFile;
use crate::sys;

/// The interval between checks while the worker enforces the memory limit.
const ENFORCING_INTERVAL_NS: u64 = 1_000_000;

/// The output of one run.
pub(crate) struct JudgedOutput {
    /// Standard output, if the program writes to that file itself.
    stdout: Option<Watched>,
    /// The name of the problem's output file, until the program has created it.
    name: Option<CString>,
    named: Option<(OwnedFd, Watched)>,
    /// The memory limit, if the worker enforces it.
    limit: Option<u64>,
    /// The peak of the program's own memory.
    peak: u64,
}

/// A file, and its access time before the program could read it.
struct Watched {
    file: RawFd,
    accessed: (i64, i64),
}

impl Watched {
    fn new(file: RawFd) -> Step<Self> {
        let stat = sys::fstat(file).step("stat the output")?;
        Ok(Self {
            file,
            accessed: (stat.st_atime, stat.st_atime_nsec),
        })
    }
}

/// Returns the memory limit that the kernel enforces.
pub(crate) fn kernel_limit(run: &RunRequest) -> u64 {
    let files = 1 + u64::from(run.output_file.is_some());
    match run.exempts_output {
        true => run
            .memory_bytes
            .saturating_add(run.output_bytes.saturating_mul(files)),
        false => run.memory_bytes,
    }
}

/// Lets the program use a file of the worker. Only an owner can hide its reads.
fn share(file: RawFd) -> Step<()> {
    sys::fchmod(file, 0o666).step("set the mode of the output")?;
    let epoch = [libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    }; 2];
    // SAFETY: the pointer is to two times. After a failure, only a read in this clock tick is
    // missed.
    unsafe { libc::futimens(file, epoch.as_ptr()) };
    Ok(())
}

impl JudgedOutput {
    /// `here` is the directory in which the program starts.
    pub(crate) fn new(run: &RunRequest, stdout: &OutputFile, here: Option<&OwnedFd>) -> Step<Self> {
        let name = run.output_file.as_deref().map(sys::c).transpose();
        let mut output = Self {
            stdout: None,
            name: name.step("name the output file")?,
            named: None,
            limit: run.exempts_output.then_some(run.memory_bytes),
            peak: 0,
        };
        if let OutputFile::Kept(file) = *stdout {
            if run.exempts_output {
                share(file)?;
            }
            output.stdout = Some(Watched::new(file)?);
        }
        if let Some(here) = here.filter(|_| run.exempts_output) {
            output.create_named(here.as_fd())?;
        }
        Ok(output)
    }

    fn create_named(&mut self, here: BorrowedFd<'_>) -> Step<()> {
        let Some(name) = &self.name else {
            return Ok(());
        };
        let file = sys::open_beneath(here, name, libc::O_CREAT | libc::O_WRONLY, 0o600);
        let file = file.step("create the output file")?;
        share(file.as_raw_fd())?;
        self.watch_named(file)
    }

    fn watch_named(&mut self, file: OwnedFd) -> Step<()> {
        let file = aside(file).step("keep a descriptor")?;
        let watched = Watched::new(file.as_raw_fd())?;
        self.name = None;
        self.named = Some((file, watched));
        Ok(())
    }

    /// Returns the bytes that the program has only written, and those that it has also read.
    fn bytes(&mut self, here: Option<&OwnedFd>) -> Step<(u64, u64)> {
        if let (Some(name), Some(here)) = (&self.name, here)
            && let Ok(file) =
                sys::openat(here.as_raw_fd(), name, libc::O_PATH | libc::O_NOFOLLOW, 0)
        {
            self.watch_named(file)?;
        }
        let mut written = 0;
        let mut read = 0;
        for watched in self
            .stdout
            .iter()
            .chain(self.named.iter().map(|(_, watched)| watched))
        {
            let stat = sys::fstat(watched.file).step("measure the output")?;
            let bytes = stat.st_size.min(stat.st_blocks * 512).cast_unsigned();
            match (stat.st_atime, stat.st_atime_nsec) == watched.accessed {
                true => written += bytes,
                false => read += bytes,
            }
        }
        Ok((written, read))
    }

    /// Returns the nanoseconds until the next check, if the worker enforces the limit.
    pub(crate) fn next_in(&self) -> Option<u64> {
        self.limit.map(|_| ENFORCING_INTERVAL_NS)
    }

    /// Records the peak of all that is charged to the program. Returns whether it must be killed.
    pub(crate) fn sample(&mut self, charged: u64, here: Option<&OwnedFd>) -> Step<bool> {
        let (written, _) = self.bytes(here)?;
        self.peak = self.peak.max(charged.saturating_sub(written));
        Ok(self.limit.is_some_and(|limit| self.peak > limit))
    }

    /// Corrects the counters of a backend that charges the output.
    pub(crate) fn deduct_from(
        mut self,
        counters: &mut Counters,
        here: Option<&OwnedFd>,
    ) -> Step<()> {
        let is_over = self.sample(counters.memory_bytes, here)?;
        if counters.oom_kills == 0 || is_over {
            counters.memory_bytes = self.peak;
            counters.oom_kills = counters.oom_kills.max(is_over.into());
        }
        Ok(())
    }

    /// Corrects the counters of a backend that does not charge the output.
    pub(crate) fn add_reads_to(
        mut self,
        counters: &mut Counters,
        limit: u64,
        here: Option<&OwnedFd>,
    ) -> Step<()> {
        let (_, read_back) = self.bytes(here)?;
        counters.memory_bytes += read_back;
        counters.oom_kills = counters
            .oom_kills
            .max((counters.memory_bytes > limit).into());
        Ok(())
    }
}
