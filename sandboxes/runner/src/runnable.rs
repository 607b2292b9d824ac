//! Distinguishes a sleeping program from one that is starved by a busy host. Neither uses CPU time,
//! but only the first is idle.

use std::os::fd::{AsRawFd, OwnedFd};

use crate::files;
use crate::processes::read_proc;
use crate::sys;

/// Where kernels let a parent wait for its child of `vfork`. It has the state `D`, but is asleep.
const VFORK_WAITS: [&str; 3] = ["kernel_clone", "_do_fork", "wait_for_vfork_done"];

/// A thread that is not asleep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Runnable {
    /// It runs or waits for the CPU (`R`), and has blocked `sleeps` times so far.
    Ready { thread: u64, sleeps: u64 },
    /// It waits inside the kernel (`D`), usually for a disk.
    InKernel,
}

/// Whether any thread of these processes is not asleep.
pub(crate) fn any(proc: &OwnedFd, processes: &[libc::pid_t]) -> bool {
    find(proc, processes).is_some()
}

/// Returns the first thread of these processes that is not asleep.
pub(crate) fn find(proc: &OwnedFd, processes: &[libc::pid_t]) -> Option<Runnable> {
    processes.iter().find_map(|pid| {
        let tasks = sys::c(&format!("{pid}/task")).and_then(|path| {
            sys::openat(
                proc.as_raw_fd(),
                &path,
                libc::O_RDONLY | libc::O_DIRECTORY,
                0,
            )
        });
        let threads = tasks
            .and_then(|tasks| files::names(tasks.as_raw_fd(), usize::MAX))
            .unwrap_or_default();
        threads.iter().find_map(|(thread, _)| {
            let thread = thread.to_string_lossy();
            let read = |file| read_proc(proc, &format!("{pid}/task/{thread}/{file}")).ok();
            let is_in_vfork = || read("wchan").is_some_and(|it| VFORK_WAITS.contains(&it.trim()));
            parse_status(&read("status")?).filter(|it| *it != Runnable::InKernel || !is_in_vfork())
        })
    })
}

/// Parses proc_pid_status(5). The kernel escapes line breaks in the name of a thread.
fn parse_status(status: &str) -> Option<Runnable> {
    let field = |name| Some(status.lines().find_map(|it| it.strip_prefix(name))?.trim());
    let number = |name| field(name).and_then(|it| it.parse().ok()).unwrap_or(0);
    match field("State:")?.chars().next()? {
        'R' => Some(Runnable::Ready {
            thread: number("Pid:"),
            sleeps: number("voluntary_ctxt_switches:"),
        }),
        'D' => Some(Runnable::InKernel),
        _ => None,
    }
}
