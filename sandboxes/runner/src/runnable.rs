//! Distinguishes a sleeping program from one that is starved by a busy host. Neither uses CPU time,
//! but only the first is idle.

use std::os::fd::{AsRawFd, OwnedFd};

use libc::pid_t;

use crate::files;
use crate::processes::read_proc;
use crate::sys;

/// Where kernels let a parent wait for its child of `vfork`. It has the state `D`, but is asleep.
const VFORK_WAITS: [&str; 3] = ["kernel_clone", "_do_fork", "wait_for_vfork_done"];

/// A thread that is not asleep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Runnable {
    /// It runs or waits for the CPU (`R`).
    Ready(ReadyThread),
    /// It waits inside the kernel (`D`), usually for a disk.
    InKernel,
}

/// A thread that runs or waits for the CPU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadyThread {
    pub(crate) id: u64,
    /// How often it has blocked.
    pub(crate) sleeps: u64,
    /// How often it has left the CPU without blocking, because it was preempted or yielded.
    pub(crate) turns: u64,
}

impl Runnable {
    /// Returns the turns on the CPU since an earlier reading, if this is the same thread and it has
    /// not blocked meanwhile.
    pub(crate) fn turns_since(self, earlier: Self) -> Option<u64> {
        let (Self::Ready(now), Self::Ready(before)) = (self, earlier) else {
            return None;
        };
        let never_blocked = now.id == before.id && now.sleeps == before.sleeps;
        never_blocked.then(|| now.turns.saturating_sub(before.turns))
    }
}

/// Whether any thread of these processes is not asleep.
pub(crate) fn any(proc: &OwnedFd, processes: &[pid_t]) -> bool {
    all(proc, processes).next().is_some()
}

/// Lists the threads of these processes that are not asleep.
pub(crate) fn all(proc: &OwnedFd, processes: &[pid_t]) -> impl Iterator<Item = Runnable> {
    threads(proc, processes).filter_map(|thread| {
        let read = |file| read_proc(proc, &format!("{thread}/{file}")).ok();
        let runnable = parse_status(&read("status")?)?;
        let is_in_vfork = runnable == Runnable::InKernel
            && read("wchan").is_some_and(|place| VFORK_WAITS.contains(&place.trim()));
        (!is_in_vfork).then_some(runnable)
    })
}

/// Whether a thread of these processes sleeps for a fixed time, and so will go on by itself.
pub(crate) fn any_on_timer(proc: &OwnedFd, processes: &[pid_t]) -> bool {
    threads(proc, processes).any(|thread| {
        let place = read_proc(proc, &format!("{thread}/wchan"));
        place.is_ok_and(|place| place.contains("nanosleep"))
    })
}

/// Adds up how long the threads of these processes have waited for the CPU, in nanoseconds. A wait
/// is included once it has ended. The sum is 0 on a kernel without `CONFIG_SCHED_INFO`.
pub(crate) fn waited_ns(proc: &OwnedFd, processes: &[pid_t]) -> u64 {
    let waited = |thread: String| {
        let schedstat = read_proc(proc, &format!("{thread}/schedstat")).ok()?;
        schedstat.split_whitespace().nth(1)?.parse::<u64>().ok()
    };
    threads(proc, processes).filter_map(waited).sum()
}

/// Lists the directories of all threads, relative to `/proc`.
fn threads(proc: &OwnedFd, processes: &[pid_t]) -> impl Iterator<Item = String> {
    processes.iter().flat_map(|pid| {
        let flags = libc::O_RDONLY | libc::O_DIRECTORY;
        let names = sys::c(&format!("{pid}/task"))
            .and_then(|path| sys::openat(proc.as_raw_fd(), &path, flags, 0))
            .and_then(|tasks| files::names(tasks.as_raw_fd(), usize::MAX))
            .unwrap_or_default();
        let names = names.into_iter();
        names.map(move |(name, _)| format!("{pid}/task/{}", name.to_string_lossy()))
    })
}

/// Parses proc_pid_status(5). The kernel escapes line breaks in the name of a thread.
fn parse_status(status: &str) -> Option<Runnable> {
    let field = |name| {
        Some(
            status
                .lines()
                .find_map(|line| line.strip_prefix(name))?
                .trim(),
        )
    };
    let number = |name| {
        field(name)
            .and_then(|value| value.parse().ok())
            .unwrap_or(0)
    };
    match field("State:")?.chars().next()? {
        'R' => Some(Runnable::Ready(ReadyThread {
            id: number("Pid:"),
            sleeps: number("voluntary_ctxt_switches:"),
            turns: number("nonvoluntary_ctxt_switches:"),
        })),
        'D' => Some(Runnable::InKernel),
        _ => None,
    }
}
