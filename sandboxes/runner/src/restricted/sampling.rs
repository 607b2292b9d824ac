//! Finds the processes of a restricted run in `/proc`, with their CPU time and memory.

use std::collections::HashSet;
use std::ffi::CString;
use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd};

use libc::pid_t;

use crate::processes::{children, parse_stat, read_proc};
use crate::{files, sys};

/// A process of the run.
pub(super) struct Member {
    pub(super) pid: pid_t,
    pub(super) threads: u64,
    pub(super) own_ns: u64,
    /// The CPU time of the children that it has reaped.
    pub(super) children_ns: u64,
    /// The directory of a live thread, below `/proc`. If only the first thread has exited, the
    /// process's own directory shows neither memory nor files.
    pub(super) thread: String,
    status: String,
}

impl Member {
    pub(super) fn memory_bytes(&self) -> u64 {
        sum_of(&self.status, &["VmRSS", "VmSwap", "VmPTE"])
    }

    /// Like [`Self::memory_bytes`], but divides shared pages among their users. This is slow.
    pub(super) fn share_bytes(&self, proc: &OwnedFd) -> u64 {
        match read_proc(proc, &format!("{}/smaps_rollup", self.thread)) {
            Ok(text) => sum_of(&text, &["Pss", "SwapPss"]) + sum_of(&self.status, &["VmPTE"]),
            Err(_) if self.is_alive(proc) => self.memory_bytes(),
            Err(_) => 0,
        }
    }

    /// Returns the resident part of the files that it has mapped, such as its libraries.
    pub(super) fn file_bytes(&self) -> u64 {
        sum_of(&self.status, &["RssFile"])
    }

    /// Returns how much of the input it has mapped, and how much of that is resident and unchanged.
    pub(super) fn mapped_input(&self, proc: &OwnedFd, input: &libc::stat) -> (u64, u64) {
        // Reading the mappings is slow, and the input is shared memory.
        let size = input.st_size.cast_unsigned();
        let shared = sum_of(&self.status, &["RssShmem"]);
        if shared.min(size) < 1 << 20 {
            return (0, 0);
        }
        let major = libc::major(input.st_dev);
        let minor = libc::minor(input.st_dev);
        let file = [format!("{major:02x}:{minor:02x}"), input.st_ino.to_string()];
        let smaps = read_proc(proc, &format!("{}/smaps", self.thread)).unwrap_or_default();
        let is_other = |line: &&str| line.split_whitespace().skip(3).take(2).ne(&file);
        let lines = smaps.lines().skip_while(is_other);
        let mapping =
            Vec::from_iter(lines.take_while(|line| !line.starts_with("VmFlags:"))).join("\n");
        let unchanged = |key| {
            let bytes = sum_of(&mapping, &[key]).min(size);
            bytes.saturating_sub(sum_of(&mapping, &["Anonymous"]))
        };
        // The process may have unmapped the input or ended since its status was read.
        let left =
            live_status(proc, &self.thread).map_or(0, |status| sum_of(&status, &["RssShmem"]));
        let released = shared.saturating_sub(left).min(size);
        (unchanged("Size"), unchanged("Rss").max(released))
    }

    pub(super) fn is_alive(&self, proc: &OwnedFd) -> bool {
        live_status(proc, &self.thread).is_some()
    }
}

/// Lists the worker's descendants, parents first. Returns `None` if they have too many threads.
pub(super) fn members(proc: &OwnedFd, max_threads: usize) -> Option<Vec<Member>> {
    let mut waiting = children(proc).unwrap_or_default();
    let mut seen: HashSet<pid_t> = waiting.iter().copied().collect();
    let mut found = Vec::new();
    let mut count = 0;
    while let Some(pid) = waiting.pop() {
        let Ok((_, names)) = list(proc, &format!("{pid}/task")) else {
            continue;
        };
        count += names.len();
        if count + waiting.len() > max_threads {
            return None;
        }
        let path = |name: &CString| format!("{pid}/task/{}", name.to_string_lossy());
        let threads: Vec<String> = names.iter().map(path).collect();
        found.extend(member(proc, pid, &threads));
        for thread in threads {
            let text = read_proc(proc, &format!("{thread}/children")).unwrap_or_default();
            let children = text.split_whitespace().flat_map(str::parse::<pid_t>);
            waiting.extend(children.filter(|child| seen.insert(*child)));
        }
    }
    Some(found)
}

/// Opens a directory below `/proc`, and lists it.
pub(super) fn list(proc: &OwnedFd, path: &str) -> Result<(OwnedFd, Vec<CString>)> {
    let directory = sys::openat(proc.as_raw_fd(), &sys::c(path)?, libc::O_DIRECTORY, 0)?;
    let entries = files::names(directory.as_raw_fd(), usize::MAX)?;
    Ok((
        directory,
        entries.into_iter().map(|(name, _)| name).collect(),
    ))
}

fn member(proc: &OwnedFd, pid: pid_t, threads: &[String]) -> Option<Member> {
    let stat = parse_stat(pid, &read_proc(proc, &format!("{pid}/stat")).ok()?)?;
    let live = threads
        .iter()
        .find_map(|thread| Some((thread.clone(), live_status(proc, thread)?)));
    let (thread, status) = live.unwrap_or_else(|| (pid.to_string(), String::new()));
    Some(Member {
        pid,
        threads: threads.len() as u64,
        own_ns: sys::cpu_ns_of(pid)?,
        children_ns: stat.children_ns,
        thread,
        status,
    })
}

fn live_status(proc: &OwnedFd, thread: &str) -> Option<String> {
    let status = read_proc(proc, &format!("{thread}/status")).ok()?;
    status.contains("\nVmRSS:").then_some(status)
}

/// Adds up the lines of the form `KEY: NUMBER kB`, in bytes.
fn sum_of(text: &str, keys: &[&str]) -> u64 {
    let bytes = |line: &str| {
        let (_, value) = line.split_once(':').filter(|(key, _)| keys.contains(key))?;
        Some(value.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
    };
    text.lines().filter_map(bytes).sum()
}
