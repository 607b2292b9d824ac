//! Lists processes and their CPU time and memory from `/proc`, and kills them.

use std::collections::HashMap;
use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd};

use crate::sys;

/// CPU time of a reaped process, nanoseconds.
pub(crate) fn cpu_ns(usage: &libc::rusage) -> u64 {
    let one = |time: libc::timeval| {
        time.tv_sec.cast_unsigned() * 1_000_000_000 + time.tv_usec.cast_unsigned() * 1000
    };
    one(usage.ru_utime) + one(usage.ru_stime)
}

/// The largest resident set of a reaped process, bytes.
pub(crate) fn peak(usage: &libc::rusage) -> u64 {
    usage.ru_maxrss.cast_unsigned() * 1024
}

/// Reads a file below `/proc`.
pub(crate) fn read_proc(proc: &OwnedFd, path: &str) -> Result<String> {
    let fd = sys::openat(proc.as_raw_fd(), &sys::c(path)?, libc::O_RDONLY, 0)?;
    let mut text = Vec::new();
    let mut buffer = [0_u8; 4096];
    loop {
        match sys::read(fd.as_raw_fd(), &mut buffer)? {
            0 => break,
            count => text.extend_from_slice(&buffer[..count]),
        }
    }
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// This process's children, dead but unreaped ones included.
pub(crate) fn children(proc: &OwnedFd) -> Result<Vec<libc::pid_t>> {
    let text = read_proc(proc, "thread-self/children")?;
    Ok(text
        .split_whitespace()
        .filter_map(|word| word.parse().ok())
        .collect())
}

/// Kills and reaps children until only `spared` remain. The children of a killed process are
/// reparented to this one, so they are killed too.
pub(crate) fn kill_children(proc: &OwnedFd, spared: &[libc::pid_t]) -> Result<Vec<libc::rusage>> {
    let mut reaped = Vec::new();
    let deadline = sys::now_ns() + 10_000_000_000;
    loop {
        let doomed: Vec<_> = children(proc)?
            .into_iter()
            .filter(|pid| !spared.contains(pid))
            .collect();
        if doomed.is_empty() {
            return Ok(reaped);
        }
        if sys::now_ns() > deadline {
            return Err(std::io::Error::from_raw_os_error(libc::ETIMEDOUT));
        }
        for pid in &doomed {
            let _ = sys::kill(*pid, libc::SIGKILL);
        }
        for pid in doomed {
            if let Ok(Some((_, _, usage))) = sys::wait(pid, 0) {
                reaped.push(usage);
            }
        }
    }
}

/// Kills the process groups of this process's children, other than its own. Killing the children
/// one by one might never catch up with a program that keeps forking.
pub(crate) fn kill_groups(proc: &OwnedFd) -> Result<()> {
    for group in children(proc)?.into_iter().filter_map(sys::group_of) {
        if group > 1 && Some(group) != sys::group_of(0) {
            let _ = sys::kill(-group, libc::SIGKILL);
        }
    }
    Ok(())
}

/// A process as `/proc` shows it.
pub(crate) struct Process {
    pub(crate) pid: libc::pid_t,
    /// Its own CPU time and that of the children it has reaped.
    pub(crate) cpu_ns: u64,
    /// The part of `cpu_ns` that those children used.
    pub(crate) children_ns: u64,
    pub(crate) memory_bytes: u64,
}

/// All children of this process, their children, and so on.
pub(crate) fn descendants(proc: &OwnedFd) -> Vec<Process> {
    let mut found = Vec::new();
    let mut waiting = children(proc).unwrap_or_default();
    let mut seen = HashMap::new();
    while let Some(pid) = waiting.pop() {
        if seen.insert(pid, ()).is_some() {
            continue;
        }
        if let Ok(text) = read_proc(proc, &format!("{pid}/task/{pid}/children")) {
            waiting.extend(
                text.split_whitespace()
                    .filter_map(|word| word.parse::<libc::pid_t>().ok()),
            );
        }
        if let Some(member) = read_proc(proc, &format!("{pid}/stat"))
            .ok()
            .and_then(|text| parse_stat(pid, &text))
        {
            found.push(member);
        }
    }
    found
}

/// Fields 14 to 17 (utime, stime, cutime, cstime, in ticks) and 24 (resident pages) of
/// `/proc/PID/stat`.
pub(crate) fn parse_stat(pid: libc::pid_t, text: &str) -> Option<Process> {
    const TICK_NS: u64 = 10_000_000;
    // SAFETY: no pointers.
    let page_bytes = unsafe { libc::getauxval(libc::AT_PAGESZ) };
    // The name of a process may contain spaces and brackets.
    let (_, after_name) = text.rsplit_once(')')?;
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    let number = |field: usize| {
        fields
            .get(field - 3)
            .and_then(|word| word.parse::<u64>().ok())
            .unwrap_or(0)
    };
    Some(Process {
        pid,
        cpu_ns: (14..=17).map(number).sum::<u64>() * TICK_NS,
        children_ns: (number(16) + number(17)) * TICK_NS,
        memory_bytes: number(24) * page_bytes,
    })
}

/// Kills every other process of a namespace whose PID 1 is this process.
pub(crate) fn kill_everything() -> Result<()> {
    match sys::kill(-1, libc::SIGKILL) {
        Err(error) if error.raw_os_error() == Some(libc::ESRCH) => Ok(()),
        other => other,
    }
}
