//! Copies named files out of a directory that a program wrote to, ignoring its other contents.

use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use runner::protocol::{Blob, FileTaken, FileWanted};

use crate::faults::{Step, StepContext, refused};
use crate::files::{components, kind_name, sealed_copy};
use crate::sys;

/// Copies the beginning of each wanted file that exists. Wanted files must be regular files. Other
/// files are not inspected, however many there are.
pub(crate) fn take(
    work: &OwnedFd,
    directory: &str,
    wanted: &[FileWanted],
) -> Step<Vec<(FileTaken, OwnedFd)>> {
    let flags = libc::O_RDONLY | libc::O_DIRECTORY;
    let opened = sys::open_beneath(work.as_fd(), c".", flags, 0);
    let mut directory_fd = permitted(opened, "open the work directory")?;
    let parts = match directory {
        "" => Vec::new(),
        directory => components(directory)?,
    };
    for part in parts {
        directory_fd =
            sys::open_beneath(directory_fd.as_fd(), &part, flags, 0).map_err(|error| {
                refused(format!(
                    "{directory:?} cannot be opened as a directory: {error}"
                ))
            })?;
    }
    let mut taken = Vec::new();
    for file in wanted {
        taken.extend(take_one(&directory_fd, file)?);
    }
    Ok(taken)
}

fn take_one(directory: &OwnedFd, wanted: &FileWanted) -> Step<Option<(FileTaken, OwnedFd)>> {
    let parts = components(&wanted.name)?;
    let [name] = parts.as_slice() else {
        return Err(refused(format!("{:?} is not one component", wanted.name)));
    };
    let flags = libc::O_PATH | libc::O_NOFOLLOW;
    let probe = match sys::openat(directory.as_raw_fd(), name, flags, 0) {
        Err(error) if error.raw_os_error() == Some(libc::ENOENT) => return Ok(None),
        opened => permitted(opened, "stat a file")?,
    };
    let kind = sys::fstat(probe.as_raw_fd()).step("stat a file")?.st_mode & libc::S_IFMT;
    if kind != libc::S_IFREG {
        let kind = kind_name(kind);
        return Err(refused(format!(
            "{kind} {:?} is not a regular file",
            wanted.name
        )));
    }
    let flags = libc::O_RDONLY | libc::O_NONBLOCK;
    let opened = sys::open_beneath(directory.as_fd(), name, flags, 0);
    let file = permitted(opened, "open a file")?;
    let len = sys::fstat(file.as_raw_fd())
        .step("stat a file")?
        .st_size
        .cast_unsigned();
    let copy = sealed_copy(&file, len.min(wanted.most_bytes), false).step("copy a file")?;
    if wanted.remove {
        sys::unlinkat(directory.as_raw_fd(), name, 0).step("remove a file")?;
    }
    let taken = FileTaken {
        path: wanted.name.clone(),
        content: Blob::Descriptor,
        len,
        executable: false,
    };
    Ok(Some((taken, copy)))
}

/// A runner without privileges cannot open what a program has made unreadable. That is the
/// program's fault, not a failure of the sandbox.
fn permitted(opened: std::io::Result<OwnedFd>, step: &str) -> Step<OwnedFd> {
    match opened {
        Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
            Err(refused("an unreadable file or directory".to_owned()))
        }
        opened => opened.step(step),
    }
}
