//! The exit status and resource usage of a finished run.

use runner::protocol::StopReason;

/// How a program ended.
#[derive(Clone, Copy)]
pub(crate) struct ProgramExit {
    /// Why the runner ended it, if it did.
    pub(crate) stopped: Option<StopReason>,
    pub(crate) ended_ns: u64,
    pub(crate) piped_bytes: u64,
    pub(crate) status: libc::c_int,
    pub(crate) usage: libc::rusage,
}

impl ProgramExit {
    /// Whether the program got a `SIGKILL` that the runner did not send: from itself, from the OOM
    /// killer, or because its namespace ended.
    pub(crate) fn is_unexplained(&self) -> bool {
        let killed = libc::WIFSIGNALED(self.status) && libc::WTERMSIG(self.status) == libc::SIGKILL;
        self.stopped.is_none() && killed
    }
}

/// The resource usage of a run after all of its processes have ended.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counters {
    pub(crate) cpu_ns: u64,
    pub(crate) memory_bytes: u64,
    pub(crate) oom_kills: u64,
    pub(crate) left_over: u32,
}
