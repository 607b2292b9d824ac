//! Gives files that root has written into a data directory to the user of the server.

use std::fs;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{Gid, Mode, OFlags, Uid, fchown, openat};
use rustix::io::Errno;

/// If root runs this and another user owns `data`, makes that user the owner of root's files in it.
pub(super) fn give_to_owner(data: &Path) -> io::Result<()> {
    let dir = fs::File::open(data)?;
    let owner = dir.metadata()?;
    if !rustix::process::geteuid().is_root() || owner.uid() == 0 {
        return Ok(());
    }
    give(
        dir.as_fd(),
        Uid::from_raw(owner.uid()),
        Gid::from_raw(owner.gid()),
    )
}

/// The user can change the directory meanwhile. Each file is therefore opened relative to its
/// directory without following links, and files with a second name are left alone.
fn give(dir: BorrowedFd, user: Uid, group: Gid) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    for entry in fs::read_dir(format!("/proc/self/fd/{}", dir.as_raw_fd()))? {
        let file = match openat(dir, entry?.file_name(), flags, Mode::empty()) {
            // A link or a socket.
            Err(Errno::LOOP | Errno::NXIO) => continue,
            file => fs::File::from(file?),
        };
        let metadata = file.metadata()?;
        if metadata.uid() != 0 {
            continue;
        }
        if metadata.is_dir() {
            give(file.as_fd(), user, group)?;
        }
        if metadata.is_dir() || metadata.nlink() == 1 {
            fchown(&file, Some(user), Some(group))?;
        }
    }
    Ok(())
}
