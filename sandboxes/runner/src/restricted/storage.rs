//! Bounds the files of a restricted run: those in the work directory, and those without a name that
//! its processes keep open or mapped.

use std::collections::HashSet;
use std::io::{ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::SlotSetup;

use super::sampling::{Member, list};
use crate::descriptors::{PROGRAM, aside};
use crate::processes::read_proc;
use crate::spawn::Launch;
use crate::{files, sys};

/// The minimum interval between counts.
const INTERVAL_NS: u64 = 20_000_000;
/// Each level takes a descriptor while the files are counted.
const MAX_DEPTH: usize = 256;
/// A process that executes a file which it cannot read hides its descriptors. So does every program
/// for a moment while it starts. Hidden processes may use this much CPU time.
const HIDDEN_CPU_NS: u64 = 50_000_000;

/// The limits on the files of one sandbox.
pub(super) struct Storage {
    pub(super) work: OwnedFd,
    max_bytes: u64,
    max_files: u64,
    file_bytes: u64,
    /// The run's executable and streams, which have their own limits.
    given: Vec<FileId>,
    due: u64,
    count: Count,
}

/// A device and an inode.
type FileId = (u64, u64);

#[derive(Default)]
struct Count {
    seen: HashSet<FileId>,
    files: u64,
    bytes: u64,
    /// The part of `bytes` that is in memfds.
    memory_bytes: u64,
}

impl Count {
    /// Counts a file's size once, and returns the bytes that were added.
    fn add(&mut self, stat: &libc::stat) -> u64 {
        let is_new = self.seen.insert((stat.st_dev, stat.st_ino));
        let bytes = if is_new {
            stat.st_blocks.cast_unsigned() * 512
        } else {
            0
        };
        self.bytes = self.bytes.saturating_add(bytes);
        bytes
    }
}

impl Storage {
    /// The current directory must be the work directory.
    pub(super) fn new(setup: &SlotSetup) -> Result<Self> {
        Ok(Self {
            work: aside(sys::open(".", libc::O_DIRECTORY)?)?,
            max_bytes: setup.work_bytes,
            max_files: setup.work_files,
            file_bytes: 0,
            given: Vec::new(),
            due: 0,
            count: Count::default(),
        })
    }

    pub(super) fn begin(&mut self, launch: &Launch) -> Result<()> {
        self.given.clear();
        for file in [PROGRAM, launch.stdin, launch.stdout] {
            let stat = sys::fstat(file)?;
            self.given.push((stat.st_dev, stat.st_ino));
        }
        self.file_bytes = launch.limits.file_bytes;
        self.due = sys::now_ns() + INTERVAL_NS;
        self.count = Count::default();
        Ok(())
    }

    /// The size of the run's files at the last count.
    pub(super) fn bytes(&self) -> u64 {
        self.count.bytes
    }

    /// The size of the run's memfds at the last count.
    pub(super) fn memory_bytes(&self) -> u64 {
        self.count.memory_bytes
    }

    /// Counts the files if that is due. Returns false if they exceed a limit.
    pub(super) fn fits_while_running(&mut self, proc: &OwnedFd, members: &[Member]) -> bool {
        if sys::now_ns() < self.due {
            return true;
        }
        let began = sys::own_cpu_ns();
        let mut count = Count::default();
        count.seen.extend(&self.given);
        let fits = self.walk(&self.work, 0, &mut count) && self.unnamed(proc, members, &mut count);
        self.count = count;
        // Leave most of the CPU to the program.
        self.due = sys::now_ns() + INTERVAL_NS.max(10 * (sys::own_cpu_ns() - began));
        fits
    }

    /// Whether the work directory is within its limits. If so, all of it is readable afterwards.
    pub(super) fn fits_afterwards(&self) -> bool {
        self.walk(&self.work, 0, &mut Count::default())
    }

    /// Counts a directory, which the programs may be changing. Returns false at a limit.
    fn walk(&self, directory: &OwnedFd, depth: usize, count: &mut Count) -> bool {
        let max = usize::try_from(self.max_files + 1).unwrap_or(usize::MAX);
        let names = files::names(directory.as_raw_fd(), max).unwrap_or_default();
        count.files += names.len() as u64;
        if count.files > self.max_files || depth > MAX_DEPTH {
            return false;
        }
        names.iter().all(|(name, _)| {
            let entry = sys::openat(
                directory.as_raw_fd(),
                name,
                libc::O_PATH | libc::O_NOFOLLOW,
                0,
            );
            match entry.and_then(|entry| visit(&entry, count)) {
                Ok(Some(inner)) => self.walk(&inner, depth + 1, count),
                _ => count.bytes <= self.max_bytes,
            }
        })
    }

    /// Counts deleted files and memfds. Returns false at a limit.
    fn unnamed(&self, proc: &OwnedFd, members: &[Member], count: &mut Count) -> bool {
        let mut hidden_ns = 0;
        let mut mapped = HashSet::new();
        // The descriptor of the executable is always a memfd.
        let memfds = self.given.first().map(|(device, _)| *device);
        for member in members {
            let maps = read_proc(proc, &format!("{}/maps", member.thread)).unwrap_or_default();
            let (directory, names) = match list(proc, &format!("{}/fd", member.thread)) {
                Ok(listed) => listed,
                Err(error) => {
                    if error.kind() == ErrorKind::PermissionDenied && member.is_alive(proc) {
                        hidden_ns += member.own_ns;
                    }
                    continue;
                }
            };
            mapped.extend(maps.lines().filter_map(deleted_inode));
            let open = names
                .iter()
                .flat_map(|name| sys::fstatat(directory.as_raw_fd(), name, 0));
            for stat in open.filter(|stat| stat.st_nlink == 0) {
                let bytes = count.add(&stat);
                if Some(stat.st_dev) == memfds {
                    count.memory_bytes += bytes;
                }
            }
        }
        // On some file systems, a mapping and stat(2) name different devices.
        for (_, inode) in &count.seen {
            mapped.remove(inode);
        }
        // The size of a file that is only mapped is unknown, so it counts as the largest possible.
        let mapped_bytes = self.file_bytes.saturating_mul(mapped.len() as u64);
        count.bytes = count.bytes.saturating_add(mapped_bytes);
        hidden_ns <= HIDDEN_CPU_NS && count.bytes <= self.max_bytes
    }
}

/// Counts an entry and restores its owner's access. Opens it if it is a directory.
fn visit(entry: &OwnedFd, count: &mut Count) -> Result<Option<OwnedFd>> {
    let stat = sys::fstat(entry.as_raw_fd())?;
    count.add(&stat);
    let needed = files::owner_access(&stat);
    if stat.st_mode & needed != needed {
        sys::chmod_at(libc::AT_FDCWD, &sys::path_of(entry)?, stat.st_mode | needed)?;
    }
    let is_directory = stat.st_mode & libc::S_IFMT == libc::S_IFDIR;
    let open = || sys::openat(entry.as_raw_fd(), c".", libc::O_DIRECTORY, 0);
    is_directory.then(open).transpose()
}

/// Returns the inode in a line of `/proc/PID/maps` if a program could have created and deleted that
/// file. Shared memory and libraries that were upgraded appear as deleted too.
fn deleted_inode(line: &str) -> Option<u64> {
    let mut fields = line.strip_suffix(" (deleted)")?.split_whitespace();
    let inode = fields.nth(4)?.parse().ok()?;
    (line.contains("/work/") || line.contains(" /memfd:")).then_some(inode)
}
