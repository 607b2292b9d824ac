//! The interface of all sandbox backends. A [`Backend`] creates fresh [`Sandbox`]es, each of which
//! serves one submission and is then destroyed.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
pub use runner::protocol::{ForkServer, Policy};

use crate::interaction::Interaction;
use crate::outcome::Outcome;

/// The box directory, which holds a program's read-only files: sources, class files or a
/// validator's testcase.
pub const BOX_DIR: &str = "/box";
/// The work directory: a program's writable working directory. It is emptied after every run.
pub const WORK_DIR: &str = "/tmp";

/// The directory that [`Sandbox::populate_dir`] creates, if it is writable.
pub const DIR_WITH_GIVEN_FILES: &str = "/tmp/here";

/// A place to run programs on one CPU of this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Slot {
    /// The zero-based index, which also determines the unprivileged uid.
    pub index: u32,
    /// The CPU the slot is pinned to.
    pub cpu: u32,
}

impl Slot {
    /// Returns the slot with this index. Slots are assigned round-robin to the CPUs that this
    /// process may use, which in a service or container may be a subset of the host's.
    #[must_use]
    pub fn nth(index: u32) -> Self {
        let cpus = crate::resources::allowed_cpus();
        let turn = index as usize % cpus.len().max(1);
        Self {
            index,
            cpu: cpus.get(turn).copied().unwrap_or(0),
        }
    }
}

/// The limits of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// CPU time of all of the run's processes together.
    pub cpu: Duration,
    /// Wall time, for programs that sleep. Time that the host withholds does not count.
    pub wall: Duration,
    /// Memory of all of the run's processes together, in bytes. This is also the stack limit.
    pub memory_bytes: u64,
    /// Standard output, in bytes. Exceeding it causes
    /// [`crate::outcome::RunStopReason::OutputLimit`].
    pub output_bytes: u64,
    /// How much of standard error is kept; the rest is discarded.
    pub stderr_bytes: u64,
    /// Processes and threads together.
    pub processes: u32,
    /// Open files per process.
    pub open_files: u32,
    /// Largest file the program may write.
    pub file_bytes: u64,
}

/// What to execute.
#[derive(Clone, Debug)]
pub enum Executable {
    /// A host file, executed by descriptor. It need not exist inside the sandbox.
    File(Arc<File>),
    /// A path inside the sandbox: an interpreter, or something under [`BOX_DIR`].
    Path(PathBuf),
}

/// One run of one program.
#[derive(Clone, Debug)]
pub struct Run {
    /// What to execute.
    pub executable: Executable,
    /// The whole argument vector, `argv[0]` included.
    pub args: Vec<String>,
    /// The whole environment, `NAME=value`.
    pub env: Vec<String>,
    /// Standard input: a regular file, or a pipe end in an interaction. `None` means empty input. A
    /// file is always read from offset 0, regardless of other readers.
    pub stdin: Option<Arc<File>>,
    /// Set if standard output is piped to another program instead of captured.
    pub interaction: Option<Interaction>,
    /// The resource limits.
    pub limits: Limits,
    /// Whether to keep the run's files in [`WORK_DIR`] for [`Sandbox::collect`] and later runs.
    /// Compilers and validators use this.
    pub keep_work: bool,
    /// Whether to start in the read-only [`BOX_DIR`] instead of [`WORK_DIR`]. A directory from
    /// [`Sandbox::populate_dir`] takes precedence.
    pub starts_in_box: bool,
    /// Options.
    pub options: RunOptions,
}

/// Options of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunOptions {
    /// What the program may do.
    pub policy: Policy,
    /// Disables idle detection, so that a sleeping program runs until its wall time limit.
    pub may_sleep: bool,
    /// Keeps the program from waking futexes that are shared between processes.
    pub private_futexes: bool,
    /// Redirects standard error to standard output.
    pub joins_errors: bool,
    /// Lets the sandbox start the program by a fork, from its second run on. A backend that cannot
    /// isolate the parent ignores this.
    pub fork_server: Option<Arc<ForkServer>>,
    /// Lets the sandbox fork from its first run on, because more will follow.
    pub is_one_of_many: bool,
    /// Runs nothing, but starts the fork server's interpreter for a later run with these settings.
    /// The sandbox must have no files yet. The outcome is `forked` if the interpreter is waiting.
    pub is_announcement: bool,
    /// Texts to search for in all of standard error, including the part that is discarded.
    pub markers: Vec<String>,
    /// The file in the start directory that holds the judged output, if there is one.
    pub output_file: Option<String>,
    /// Keeps the output from counting against the memory limit, at the cost of frequent checks.
    pub exempts_output: bool,
    /// Lifts the stack limit, so that only the memory limit bounds the stack.
    pub unlimited_stack: bool,
}

/// A file put into [`BOX_DIR`] before a run.
#[derive(Clone, Debug)]
pub struct PlacedFile {
    /// Relative path below [`BOX_DIR`]; no `..`, no absolute path.
    pub path: String,
    /// Content.
    pub content: Content,
    /// Whether it may be executed.
    pub executable: bool,
}

/// The content of a file for a sandbox.
#[derive(Clone, Debug)]
pub enum Content {
    /// Small content, in memory.
    Bytes(Vec<u8>),
    /// A file of the host, read from offset 0 to its end.
    File(Arc<File>),
    /// Like `File`, but a large file is mounted instead of copied if the backend supports that.
    /// This works only in [`BOX_DIR`]. The content must not change while the sandbox exists.
    Shown(Arc<File>),
}

/// A file to retrieve from a sandbox, if it exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestedFile {
    /// The file name, a single path component. With `*`, it is a pattern for up to 100 regular
    /// files. These share `most_bytes`, and one that does not fit comes without content.
    pub name: String,
    /// The maximum number of bytes to retrieve. [`CollectedFile::len`] has the full size.
    pub max_bytes: u64,
    /// Whether it is removed from the sandbox.
    pub remove: bool,
}

/// A regular file retrieved from a sandbox. Sizes are limited, and links are refused.
#[derive(Debug)]
pub struct CollectedFile {
    /// Path relative to the collected directory.
    pub path: String,
    /// The content, readable from offset 0.
    pub file: File,
    /// Its size.
    pub len: u64,
    /// Whether it was executable.
    pub executable: bool,
}

/// The limits of [`Sandbox::collect`].
#[derive(Clone, Copy, Debug)]
pub struct CollectLimits {
    /// The maximum number of files.
    pub files: u32,
    /// The maximum total size.
    pub total_bytes: u64,
}

/// The maximum number of concurrent sandboxes per slot: the solution's, its validator's, one being
/// destroyed, and one spare.
pub const SANDBOXES_PER_SLOT: usize = 4;

/// A sandbox backend, which creates sandboxes of one kind.
pub trait Backend: Send + Sync {
    /// Returns the backend's name, such as `native` or `trusted`.
    fn name(&self) -> &'static str;

    /// Creates a fresh sandbox on `slot`, ahead of its use. A slot may have at most
    /// [`SANDBOXES_PER_SLOT`] sandboxes at a time.
    ///
    /// Programs may run concurrently in several of them. They share the slot's CPU, but each is
    /// measured and limited separately. None can see, signal or otherwise reach a program in
    /// another sandbox.
    ///
    /// # Errors
    /// Fails if the backend cannot create the sandbox. The message names the failed step.
    fn prepare(&self, slot: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>>;

    /// Returns how many times longer programs take in these sandboxes than directly on the host.
    /// Time limits must be multiplied by it, and verdicts must report it. If the backend has to
    /// measure it, it is known once the first sandbox is prepared and does not change afterwards.
    fn time_factor(&self) -> f64 {
        1.0
    }

    /// Whether its programs can open a [`crate::fifo::Fifo`] of the host.
    fn has_fifos(&self) -> bool {
        false
    }
}

/// A sandbox. It serves one submission and is then destroyed.
///
/// Runs are queued with [`Sandbox::start`] and finish in order. Queueing the next run before the
/// previous one finishes hides the round trip to the runner. Dropping a sandbox also destroys it,
/// without waiting.
pub trait Sandbox: Send {
    /// Puts files under [`BOX_DIR`].
    ///
    /// # Errors
    /// [`BackendError`] if the sandbox fails or a path escapes the directory.
    fn place(&mut self, files: Vec<PlacedFile>) -> BoxFuture<'_, Result<(), BackendError>>;

    /// Queues a run. At most [`Sandbox::window`] may be unfinished.
    ///
    /// # Errors
    /// [`BackendError`] when the runner is gone.
    fn start(&mut self, run: Run) -> BoxFuture<'_, Result<(), BackendError>>;

    /// Queues a run like [`Sandbox::start`], but may delay it until the caller waits for an
    /// outcome, so that several runs are sent in one batch. A sandbox that does not support this
    /// returns the run.
    ///
    /// # Errors
    /// [`BackendError`] when the runner is gone.
    fn hold(&mut self, run: Box<Run>) -> Result<Option<Box<Run>>, BackendError> {
        Ok(Some(run))
    }

    /// Waits for the oldest unfinished run. When this resolves, all processes of that run are dead.
    /// It is cancel safe: the next call waits for the same run.
    ///
    /// # Errors
    /// [`BackendError`] if the sandbox failed. It cannot be used afterwards.
    fn finish(&mut self) -> BoxFuture<'_, Result<Outcome, BackendError>>;

    /// Stops the current run and skips the queued ones. Each unfinished run still yields an
    /// outcome, with [`crate::outcome::RunStopReason::Cancelled`].
    ///
    /// # Errors
    /// [`BackendError`] when the runner is gone.
    fn cancel(&mut self) -> BoxFuture<'_, Result<(), BackendError>>;

    /// Returns how often a run has reported that it is still in progress. A run that the host
    /// starves does so about once a second.
    fn status_updates(&self) -> u64 {
        0
    }

    /// Returns how many unfinished runs a caller should have at most.
    fn window(&self) -> usize;

    /// Retrieves the regular files below `dir`, an absolute path inside [`WORK_DIR`].
    ///
    /// # Errors
    /// [`BackendError::Refused`] for a link, a device or an exceeded limit. Other [`BackendError`]s
    /// mean that the sandbox failed.
    fn collect<'a>(
        &'a mut self,
        dir: &'a str,
        limits: CollectLimits,
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>>;

    /// Retrieves the named files from `dir`, an absolute path inside [`WORK_DIR`]. Missing files
    /// are skipped, and other files are ignored.
    ///
    /// # Errors
    /// [`BackendError::Refused`] if one of them is a link, a device or a directory. Other
    /// [`BackendError`]s mean that the sandbox failed.
    fn take<'a>(
        &'a mut self,
        dir: &'a str,
        wanted: &'a [RequestedFile],
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>>;

    /// Creates a directory with these files inside [`WORK_DIR`]. Runs start in it until the work
    /// directory is emptied, which happens after the next run unless that run keeps it. Until then,
    /// further calls add files to it, and a call without files empties it.
    ///
    /// Programs may write to the directory if `writable` is set, and can always write to
    /// [`WORK_DIR`] itself. Call this only when no run is unfinished.
    ///
    /// # Errors
    /// [`BackendError::Refused`] if a path escapes the directory or the files do not fit. Other
    /// [`BackendError`]s mean that the sandbox failed.
    fn populate_dir(
        &mut self,
        files: Vec<PlacedFile>,
        writable: bool,
    ) -> BoxFuture<'_, Result<(), BackendError>>;

    /// Empties [`WORK_DIR`] and creates the writable directories `dirs` in it, such as a
    /// validator's feedback directory. Each name is one path component. Call this only when no run
    /// is unfinished.
    ///
    /// # Errors
    /// [`BackendError`] when the sandbox failed.
    fn reset_work<'a>(&'a mut self, dirs: &'a [&'a str])
    -> BoxFuture<'a, Result<(), BackendError>>;

    /// Kills all processes in the sandbox and releases its resources on the host.
    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>>;
}

/// A failure of the sandbox, as opposed to the program. The run is retried in a fresh sandbox, and
/// then on another host.
#[derive(Debug, thiserror::Error)]
pub enum BackendError {
    /// A prerequisite is missing on this host, so the backend cannot start.
    #[error("{mechanism} is not available: {reason}")]
    Missing {
        /// The prerequisite, such as `cgroup memory controller` or `seccomp`.
        mechanism: &'static str,
        /// Why it is unavailable, and how to fix that.
        reason: String,
    },
    /// An operation on the host failed.
    #[error("failed to {step}")]
    Step {
        /// The operation that failed.
        step: &'static str,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
    /// The runner reported that one of its steps failed.
    #[error("the runner failed to {step}: {cause}")]
    Runner {
        /// The operation that failed.
        step: String,
        /// The underlying I/O error.
        cause: std::io::Error,
    },
    /// The host withheld more than [`crate::outcome::max_time_lost_to_host`] from a run. A fresh
    /// sandbox on the same CPU would fare no better.
    #[error("a program got too little CPU time: the host is overloaded or was paused")]
    Starved,
    /// The runner violated the protocol or has exited.
    #[error("lost the runner: {0}")]
    Lost(String),
    /// The kernel refused to execute the program, because it is missing, has an invalid format or
    /// lacks permission. The sandbox continues with the next run. If the submission built the file,
    /// this is the submission's fault.
    #[error("failed to execute the program: {cause}")]
    NotExecutable {
        /// The underlying I/O error.
        cause: std::io::Error,
    },
    /// Files that the program created violate a rule, such as `symbolic link "a.out"` or
    /// `more than 64 MiB`.
    #[error("{0}")]
    Refused(String),
}

/// Formats an error and all its sources on one line.
#[must_use]
pub fn format_error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        text.push_str(": ");
        text.push_str(&inner.to_string());
        cause = inner.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    use super::*;

    #[test]
    fn error_message_names_its_cause_once() {
        let cause = || std::io::Error::other("no room");
        let named = BackendError::NotExecutable { cause: cause() };
        assert_eq!(
            format_error_chain(&named),
            "failed to execute the program: no room"
        );
        let unnamed = BackendError::Step {
            step: "mount",
            source: cause(),
        };
        assert_eq!(format_error_chain(&unnamed), "failed to mount: no room");
    }

    /// A service may not be allowed to use the first CPU.
    #[test]
    fn slots_use_only_permitted_cpus() {
        let allowed = sched_getaffinity(None).unwrap();
        let last = (0..CpuSet::MAX_CPU).rfind(|cpu| allowed.is_set(*cpu));
        let last = last.unwrap();
        let mut only = CpuSet::new();
        only.set(last);
        // `None` means the calling thread.
        sched_setaffinity(None, &only).unwrap();
        for index in 0..3 {
            let slot = Slot::nth(index);
            assert_eq!((slot.index, slot.cpu as usize), (index, last));
        }
    }
}
