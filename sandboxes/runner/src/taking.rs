//! Copies named files out of a directory that a program wrote to, ignoring its other contents.

use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use runner::protocol::{Blob, FileRequest, FileResponse};

use crate::faults::{Step, StepContext, refused};
use crate::files::{components, kind_name, names, sealed_copy};
use crate::sys;

/// The number of directory entries that are compared with a pattern.
const MAX_SEARCHED: usize = 10_000;
/// The number of files that one pattern can match.
const MAX_MATCHES: usize = 100;

/// Copies the beginning of each wanted file that exists. Wanted files must be regular files. Other
/// files are not inspected, however many there are.
pub(crate) fn take(
    work: &OwnedFd,
    directory: &str,
    wanted: &[FileRequest],
) -> Step<Vec<(FileResponse, OwnedFd)>> {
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
        if file.name.contains('*') {
            taken.extend(take_matching(&directory_fd, file)?);
        } else {
            taken.extend(take_one(&directory_fd, file)?);
        }
    }
    Ok(taken)
}

/// Copies the regular files that match a pattern, in the order of their names. They share the
/// limit, and one that does not fit comes without content.
fn take_matching(directory: &OwnedFd, pattern: &FileRequest) -> Step<Vec<(FileResponse, OwnedFd)>> {
    let entries = names(directory.as_raw_fd(), MAX_SEARCHED).step("list a directory")?;
    let files = entries
        .into_iter()
        .filter(|(_, kind)| *kind == libc::DT_REG);
    let mut found: Vec<String> = files
        .filter_map(|(name, _)| name.into_string().ok())
        .filter(|name| matches(&pattern.name, name))
        .collect();
    found.sort_unstable();
    let mut taken = Vec::new();
    let mut remaining = pattern.most_bytes;
    for name in found.into_iter().take(MAX_MATCHES) {
        let flags = libc::O_PATH | libc::O_NOFOLLOW;
        let probe =
            sys::c(&name).and_then(|name| sys::openat(directory.as_raw_fd(), &name, flags, 0));
        let probe = permitted(probe, "stat a file")?;
        let stat = sys::fstat(probe.as_raw_fd()).step("stat a file")?;
        let len = stat.st_size.cast_unsigned();
        let max_bytes = if len <= remaining { len } else { 0 };
        remaining -= max_bytes;
        let wanted = FileRequest {
            name,
            most_bytes: max_bytes,
            remove: pattern.remove,
        };
        taken.extend(take_one(directory, &wanted)?);
    }
    Ok(taken)
}

/// Whether `name` matches a pattern that has at least one `*`.
fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    name.strip_prefix(parts.next().unwrap_or_default())
        .and_then(|rest| rest.strip_suffix(parts.next_back()?))
        .and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

fn take_one(directory: &OwnedFd, wanted: &FileRequest) -> Step<Option<(FileResponse, OwnedFd)>> {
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
    let taken = FileResponse {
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
