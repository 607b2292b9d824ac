//! One side of an interaction (two programs connected by pipes), as seen by that program's worker.
//!
//! **Invariant:** the worker keeps the program's ends of both pipes open while the program runs.
//! The partner therefore sees end of file or a failed write only after the worker has seen the
//! program exit. The exception is an end that two consecutive checks find closed in all of the
//! program's processes. The worker then closes the writing end, or discards what arrives at the
//! reading end.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::faults::{Step, StepContext};
use crate::groups::Join;
use crate::processes::read_proc;
use crate::pump::Pump;
use crate::{files, sys};

/// The interval between checks of an interaction starts short, because most interactions end
/// quickly.
const FIRST_STATUS_INTERVAL_NS: u64 = 5_000_000;
const STATUS_INTERVAL_NS: u64 = 50_000_000;
/// The maximum number of reads to drain a pipe: enough for a full pipe plus concurrent writes.
const READS: usize = 32;

/// The pipes of an interaction and the results of the last check.
pub(crate) struct Interaction {
    ends: Ends,
    began: u64,
    next: u64,
    last: (u64, u64),
    /// The bytes that the child wrote before it executed the program.
    written_before: u64,
    written: u64,
}

enum Ends {
    /// Pipe ends whose other ends belong to the partner.
    Passed {
        input: Option<End>,
        output: Option<End>,
    },
    /// The data is relayed over a stream.
    Pumped(Pump),
}

struct End {
    fd: OwnedFd,
    /// The device and inode numbers of the pipe.
    pipe: (u64, u64),
    /// The number of consecutive checks that found this end closed by the program.
    closed: u32,
}

impl End {
    fn new(fd: OwnedFd) -> Step<Self> {
        let stat = sys::fstat(fd.as_raw_fd()).step("stat a pipe")?;
        Ok(Self {
            fd,
            pipe: (stat.st_dev, stat.st_ino),
            closed: 0,
        })
    }

    /// Records whether the program has this end open. Returns whether it has certainly closed it.
    fn look(&mut self, held: bool) -> bool {
        self.closed = if held { 0 } else { self.closed + 1 };
        self.closed > 1
    }
}

impl Interaction {
    pub(crate) fn new(input: Option<OwnedFd>, output: OwnedFd) -> Step<Self> {
        Ok(Self::over(Ends::Passed {
            input: input.map(End::new).transpose()?,
            output: Some(End::new(output)?),
        }))
    }

    pub(crate) fn pumped(number: u64, with_input: bool, uid: Option<u32>) -> Step<Self> {
        Ok(Self::over(Ends::Pumped(Pump::new(
            number, with_input, uid,
        )?)))
    }

    fn over(ends: Ends) -> Self {
        Self {
            ends,
            began: 0,
            next: 0,
            last: (0, 0),
            written_before: 0,
            written: 0,
        }
    }

    /// Returns the descriptor for the program's standard output.
    pub(crate) fn output(&self) -> RawFd {
        match &self.ends {
            Ends::Passed { output, .. } => output.as_ref().map_or(-1, |end| end.fd.as_raw_fd()),
            Ends::Pumped(pump) => pump.stdout(),
        }
    }

    /// Returns the descriptor for the program's standard input, if that is a pipe.
    pub(crate) fn input(&self) -> Option<RawFd> {
        match &self.ends {
            Ends::Passed { input, .. } => input.as_ref().map(|end| end.fd.as_raw_fd()),
            Ends::Pumped(pump) => pump.stdin(),
        }
    }

    /// Returns the pump, if the data is relayed over a stream.
    pub(crate) fn pump(&mut self) -> Option<&mut Pump> {
        match &mut self.ends {
            Ends::Passed { .. } => None,
            Ends::Pumped(pump) => Some(pump),
        }
    }

    /// Resets the state for a program that starts at `now`.
    pub(crate) fn begin(&mut self, now: u64, join: &Join) {
        self.written_before = match join {
            // The child writes one byte to join its cgroup.
            Join::Tasks(_) => 1,
            Join::Nothing | Join::Into(_) => 0,
        };
        self.began = now;
        self.last = (now, 0);
        self.next = now + FIRST_STATUS_INTERVAL_NS;
    }

    /// Returns the elapsed time and CPU time since the last check, in nanoseconds, and schedules
    /// the next check.
    pub(crate) fn since_last_look(&mut self, now: u64, cpu_ns: u64) -> (u64, u64) {
        let (then, before) = self.last;
        self.last = (now, cpu_ns);
        self.next =
            now + ((now - self.began) / 2).clamp(FIRST_STATUS_INTERVAL_NS, STATUS_INTERVAL_NS);
        (now - then, cpu_ns.saturating_sub(before))
    }

    /// Returns the nanoseconds until the next check.
    pub(crate) fn next_in(&self, now: u64) -> u64 {
        self.next.saturating_sub(now)
    }

    /// Returns the bytes that the program wrote to any file, according to the kernel. This also
    /// works for an unreaped zombie. Children are included once the program has waited for them.
    pub(crate) fn written(&mut self, proc: &OwnedFd, pid: libc::pid_t) -> u64 {
        let counted = read_proc(proc, &format!("{pid}/io")).ok();
        let counted = counted.and_then(|text| written_in(&text)).unwrap_or(0);
        self.inherited(counted);
        let passed_on = self.pump().map_or(0, |pump| pump.written());
        self.written = self.written.max(passed_on);
        self.written
    }

    /// Records the kernel's count of bytes written by the process, and returns the program's total.
    pub(crate) fn inherited(&mut self, counted: u64) -> u64 {
        let counted = counted.saturating_sub(self.written_before);
        self.written = self.written.max(counted);
        self.written
    }

    /// Releases the pipe ends that the program has closed.
    pub(crate) fn let_go(&mut self, proc: &OwnedFd, members: &[libc::pid_t]) {
        let Ends::Passed { input, output } = &mut self.ends else {
            // A pump does not hold the program's ends, so it notices directly when they are closed.
            return;
        };
        let mut reads = false;
        let mut writes = false;
        let mut seen = false;
        for (pipe, mode) in members.iter().flat_map(|pid| open_files(proc, *pid)) {
            seen = true;
            let is = |end: &Option<End>| end.as_ref().is_some_and(|end| end.pipe == pipe);
            reads |= mode & libc::S_IRUSR != 0 && is(input);
            writes |= mode & libc::S_IWUSR != 0 && is(output);
        }
        if !seen {
            // The program is exiting or its descriptors are unreadable, so the check is
            // inconclusive.
            return;
        }
        if output.as_mut().is_some_and(|end| end.look(writes)) {
            *output = None;
        }
        if let Some(end) = input
            && end.look(reads)
        {
            empty(end.fd.as_raw_fd());
        }
    }
}

/// Reads the number of bytes written from an open `/proc/PID/io`.
pub(crate) fn account(file: &OwnedFd) -> Option<u64> {
    let mut buffer = [0_u8; 512];
    let text = sys::pread(file.as_raw_fd(), &mut buffer, 0).ok()?;
    written_in(&String::from_utf8_lossy(text))
}

fn written_in(account: &str) -> Option<u64> {
    let line = account.lines().find(|line| line.starts_with("wchar: "))?;
    line.trim_start_matches("wchar: ").parse().ok()
}

/// Drains a pipe and discards the data, so that the partner can keep writing.
fn empty(pipe: RawFd) {
    // SAFETY: no pointers. The program has closed this end, so the flag affects only this process.
    if unsafe { libc::fcntl(pipe, libc::F_SETFL, libc::O_NONBLOCK) } < 0 {
        return;
    }
    let mut buffer = vec![0; 64 << 10];
    for _ in 0..READS {
        if !sys::read(pipe, &mut buffer).is_ok_and(|count| count > 0) {
            return;
        }
    }
}

/// Lists the open files of a process: device and inode numbers, and the access mode as owner
/// permission bits.
fn open_files(proc: &OwnedFd, pid: libc::pid_t) -> Vec<((u64, u64), libc::mode_t)> {
    let directory = sys::c(&format!("{pid}/fd")).and_then(|path| {
        let flags = libc::O_RDONLY | libc::O_DIRECTORY;
        sys::openat(proc.as_raw_fd(), &path, flags, 0)
    });
    let Ok(directory) = directory else {
        return Vec::new();
    };
    let names = files::names(directory.as_raw_fd(), usize::MAX).unwrap_or_default();
    let stat = |name, flags| sys::fstatat(directory.as_raw_fd(), name, flags);
    names
        .iter()
        .filter_map(|(name, _)| {
            let link = stat(name, libc::AT_SYMLINK_NOFOLLOW).ok()?;
            let file = stat(name, 0).ok()?;
            Some(((file.st_dev, file.st_ino), link.st_mode))
        })
        .collect()
}
