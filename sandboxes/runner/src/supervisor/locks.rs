//! Takes file locks on behalf of a run's programs.
//!
//! **Invariant:** the kernel never executes a program's own request. The worker copies the
//! descriptor and acts on that copy, so a program cannot swap the file after it was checked. Only
//! files in the work directory are locked. On other files, which sandboxes share, every lock
//! succeeds without effect.

use std::fs::File;
use std::io::{Error, Result, Seek};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;

use super::listener::{Answer, Call};
use super::ranges::{Lock, Owner, Ranges};
use crate::sys;

/// The locks of one run.
#[derive(Default)]
pub(super) struct Locks(Ranges);

/// Whether an `fcntl` call only asks who holds a lock.
pub(super) fn is_query(call: &Call<'_>) -> bool {
    call.number == libc::SYS_fcntl && matches!(call.int(1), libc::F_GETLK | libc::F_OFD_GETLK)
}

impl Locks {
    /// Handles a call of `flock` or `fcntl`. Returns `None` if the caller has to wait.
    pub(super) fn handle(
        &mut self,
        call: &Call<'_>,
        proc: &OwnedFd,
        work: &OwnedFd,
    ) -> Option<Answer> {
        let may_wait = match call.number {
            libc::SYS_flock => call.int(1) & libc::LOCK_NB == 0,
            _ => matches!(call.int(1), libc::F_SETLKW | libc::F_OFD_SETLKW),
        };
        let Err(error) = self.attempt(call, proc, work) else {
            return Some(Answer::Success);
        };
        match error.raw_os_error() {
            Some(libc::EAGAIN) if may_wait => None,
            Some(errno @ (libc::EAGAIN | libc::EBADF | libc::EINVAL)) => Some(Answer::Error(errno)),
            // Reading an unmapped address through `/proc` fails in this way.
            Some(libc::EIO) => Some(Answer::Error(libc::EFAULT)),
            _ => Some(Answer::Error(libc::ENOLCK)),
        }
    }

    fn attempt(&mut self, call: &Call<'_>, proc: &OwnedFd, work: &OwnedFd) -> Result<()> {
        let owner = owner_of(call, proc)?;
        let file = file_of(owner)?;
        let memory = File::from(open_thread_file(call, proc, "mem", libc::O_RDWR)?);
        call.confirm()?;
        let stat = sys::fstat(file.as_raw_fd())?;
        let is_private = stat.st_dev == sys::fstat(work.as_raw_fd())?.st_dev
            && matches!(stat.st_mode & libc::S_IFMT, libc::S_IFREG | libc::S_IFDIR);
        if !is_private {
            return if is_query(call) {
                report(call, &memory, None)
            } else {
                Ok(())
            };
        }
        if call.number == libc::SYS_flock {
            // This lock belongs to the open file, so it stays when the copy is closed.
            return sys::flock(&file, call.int(1) | libc::LOCK_NB);
        }
        let wanted = read_request(call, &memory, &file, owner)?;
        self.0.release_closed(wanted.inode, is_open);
        let conflict = self.0.conflict(&wanted);
        if is_query(call) {
            return report(call, &memory, conflict);
        }
        let mode = control(&file, libc::F_GETFL, 0)? & libc::O_ACCMODE;
        if let (libc::F_RDLCK, libc::O_WRONLY) | (libc::F_WRLCK, libc::O_RDONLY) =
            (wanted.kind, mode)
        {
            return Err(Error::from_raw_os_error(libc::EBADF));
        }
        if conflict.is_some() {
            return Err(Error::from_raw_os_error(libc::EAGAIN));
        }
        control(&file, libc::F_SETOWN, mark())?;
        let fits = self.0.set(wanted);
        fits.ok_or_else(|| Error::from_raw_os_error(libc::ENOLCK))
    }
}

/// The value that `F_SETOWN` stores on an open file with a lock. It distinguishes that file from
/// one that was closed and opened again. Regular files send no signals to their owner.
fn mark() -> libc::c_int {
    std::process::id().cast_signed()
}

/// Whether the descriptor through which a lock was taken is still open.
fn is_open(lock: &Lock) -> bool {
    file_of(lock.owner).is_ok_and(|file| {
        sys::fstat(file.as_raw_fd()).is_ok_and(|stat| stat.st_ino == lock.inode)
            && control(&file, libc::F_GETOWN, 0).is_ok_and(|owner| owner == mark())
    })
}

fn control(file: &File, command: libc::c_int, value: libc::c_int) -> Result<libc::c_int> {
    // SAFETY: this module passes only commands that take no pointer.
    sys::check(unsafe { libc::fcntl(file.as_raw_fd(), command, value) })
}

fn file_of(owner: Owner) -> Result<File> {
    sys::copy_descriptor(&sys::pidfd_open(owner.process)?, owner.descriptor).map(File::from)
}

fn open_thread_file(call: &Call<'_>, proc: &OwnedFd, name: &str, flags: i32) -> Result<OwnedFd> {
    let path = sys::c(&format!("{}/{name}", call.thread))?;
    sys::openat(proc.as_raw_fd(), &path, flags, 0)
}

fn owner_of(call: &Call<'_>, proc: &OwnedFd) -> Result<Owner> {
    let status = open_thread_file(call, proc, "status", libc::O_RDONLY)?;
    let mut buffer = [0; 1024];
    // The kernel escapes line breaks in the process's name, so a program cannot forge this line.
    let text = String::from_utf8_lossy(sys::pread(status.as_raw_fd(), &mut buffer, 0)?);
    let line = text.lines().find_map(|line| line.strip_prefix("NStgid:"));
    let mut ids = line
        .unwrap_or_default()
        .split_whitespace()
        .flat_map(str::parse);
    let process = ids
        .next()
        .ok_or_else(|| Error::from_raw_os_error(libc::ESRCH))?;
    Ok(Owner {
        process,
        inner_process: ids.next_back().unwrap_or(process),
        descriptor: call.int(0),
        is_descriptor: call.int(1) >= libc::F_OFD_GETLK,
    })
}

/// Reads the caller's `struct flock`.
fn read_request(call: &Call<'_>, memory: &File, mut file: &File, owner: Owner) -> Result<Lock> {
    let invalid = || Error::from_raw_os_error(libc::EINVAL);
    // The type and the origin share the first word. The start and the length follow.
    let mut words = [[0; 8]; 3];
    memory.read_exact_at(words.as_flattened_mut(), call.arguments[2])?;
    let [head, start, length] = words.map(i64::from_le_bytes);
    let stat = sys::fstat(file.as_raw_fd())?;
    let origin = match i32::from((head >> 16) as i16) {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => file.stream_position()?.cast_signed(),
        libc::SEEK_END => stat.st_size,
        _ => return Err(invalid()),
    };
    let start = origin.checked_add(start).ok_or_else(invalid)?;
    let range = match length {
        0 => Some((start, i64::MAX)),
        1.. => Some(start).zip(start.checked_add(length - 1)),
        _ => start.checked_add(length).zip(start.checked_sub(1)),
    };
    match (i32::from(head as i16), range) {
        (kind @ (libc::F_RDLCK | libc::F_WRLCK | libc::F_UNLCK), Some((first @ 0.., last))) => {
            Ok(Lock {
                inode: stat.st_ino,
                owner,
                kind,
                first,
                last,
            })
        }
        _ => Err(invalid()),
    }
}

/// Writes the answer to a query into the caller's `struct flock`.
fn report(call: &Call<'_>, memory: &File, conflict: Option<&Lock>) -> Result<()> {
    call.confirm()?;
    let Some(lock) = conflict else {
        return memory.write_all_at(&(libc::F_UNLCK as i16).to_le_bytes(), call.arguments[2]);
    };
    let length = lock.last.checked_add(1).map_or(0, |end| end - lock.first);
    let process = if lock.owner.is_descriptor {
        -1
    } else {
        lock.owner.inner_process
    };
    let words = [lock.kind.into(), lock.first, length, process.into()].map(i64::to_le_bytes);
    memory.write_all_at(words.as_flattened(), call.arguments[2])
}
