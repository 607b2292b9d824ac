//! Answers the supervised calls of restricted programs: those that name a process, and those that
//! change the mode or times of a file.
//!
//! **Invariant:** the kernel never executes a program's own request to change a file. The worker
//! opens the file, checks where it is and changes it through that descriptor.

use std::ffi::{CStr, CString, OsStr};
use std::fs::File;
use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::listener::{Answer, Call};
use crate::restricted::Restricted;
use crate::{files, sys};

pub(super) fn decide(sandbox: &Restricted<'_>, call: &Call<'_>) -> Answer {
    let work = &sandbox.work_path;
    let [first, second, third, ..] = call.arguments;
    let changed = match call.number {
        #[cfg(target_arch = "x86_64")]
        libc::SYS_chmod => set_mode(call, work, libc::AT_FDCWD, first, second),
        libc::SYS_fchmod => set_mode(call, work, first as i32, 0, second),
        libc::SYS_fchmodat => set_mode(call, work, first as i32, second, third),
        libc::SYS_utimensat => set_times(call, work),
        number => {
            let process = call.int(usize::from(number == libc::SYS_setpriority));
            return if sandbox.contains(process) {
                Answer::Execute
            } else {
                Answer::Error(libc::ESRCH)
            };
        }
    };
    match changed {
        Ok(()) => Answer::Success,
        Err(error) => Answer::Error(error.raw_os_error().unwrap_or(libc::EPERM)),
    }
}

fn set_mode(call: &Call<'_>, work: &Path, directory: i32, path: u64, mode: u64) -> Result<()> {
    let file = open(call, directory, path, 0)?;
    let mode = (mode as u32 & 0o777) | files::owner_access(&sys::fstat(file.as_raw_fd())?);
    sys::chmod_at(libc::AT_FDCWD, &path_inside(call, &file, work)?, mode)
}

fn set_times(call: &Call<'_>, work: &Path) -> Result<()> {
    let follows = call.int(3) & libc::AT_SYMLINK_NOFOLLOW == 0;
    let flags = if follows { 0 } else { libc::O_NOFOLLOW };
    let file = open(call, call.int(0), call.arguments[1], flags)?;
    let mut times = [0, libc::UTIME_NOW, 0, libc::UTIME_NOW].map(i64::to_ne_bytes);
    if call.arguments[2] != 0 {
        memory(call)?.read_exact_at(times.as_flattened_mut(), call.arguments[2])?;
    }
    let path = path_inside(call, &file, work)?;
    sys::set_times(libc::AT_FDCWD, Some(&path), times.map(i64::from_ne_bytes))
}

fn memory(call: &Call<'_>) -> Result<File> {
    File::open(format!("/proc/{}/mem", call.thread))
}

/// Opens the path at `address` in the caller's memory, or `directory` itself if that is null.
fn open(call: &Call<'_>, directory: i32, address: u64, flags: i32) -> Result<OwnedFd> {
    let own = |name: &str| sys::open(&format!("/proc/{}/{name}", call.thread), libc::O_PATH);
    let start = match directory {
        libc::AT_FDCWD => own("cwd")?,
        _ => own(&format!("fd/{directory}"))?,
    };
    if address == 0 {
        return Ok(start);
    }
    let mut bytes = [0; libc::PATH_MAX as usize];
    let count = memory(call)?.read_at(&mut bytes, address)?;
    let path = CStr::from_bytes_until_nul(&bytes[..count]).map_err(Error::other)?;
    // The C library implements `lchmod` with such a path.
    match path
        .to_str()
        .ok()
        .and_then(|path| path.strip_prefix("/proc/self/"))
    {
        Some(name) => own(name),
        None => sys::openat(start.as_raw_fd(), path, libc::O_PATH | flags, 0),
    }
}

/// Returns a path that keeps naming `file`, or fails if that is outside `work`. Landlock prevents
/// programs from linking or moving other files into the work directory.
fn path_inside(call: &Call<'_>, file: &OwnedFd, work: &Path) -> Result<CString> {
    call.confirm()?;
    let path = sys::path_of(file)?;
    if std::fs::read_link(OsStr::from_bytes(path.as_bytes()))?.starts_with(work) {
        Ok(path)
    } else {
        Err(Error::from_raw_os_error(libc::EPERM))
    }
}
