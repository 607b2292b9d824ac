//! Unpacks an archive from a gateway. The archive is untrusted: only the format that
//! [`super::pack`] produces is accepted, and every limit is checked before resources are used.
//!
//! **Invariant**: nothing is written outside the given directory, and no link is ever created in
//! it.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use judging::reserve::DiskSpaceCheckedFile;
use tar::EntryType;

/// Maximum number of files, directories and long names, as for a package on disk.
pub(super) const MAX_ENTRIES: u64 = 1_000_000;
/// Maximum directory depth, as for a package.
const MAX_DEPTH: usize = 32;
/// Maximum bytes of a path component, the usual file system limit.
const MAX_PART: usize = 255;
/// Maximum bytes of a path, as on Linux.
const MAX_NAME: u64 = 4096;
/// A file's disk overhead for its inode and its last block, rounded up.
pub(super) const FILE_COST: u64 = 4096;

/// Why an archive cannot be unpacked.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnpackError {
    /// The stream is truncated or is not an archive.
    #[error("the archive broke off: {0}")]
    Stream(io::Error),
    /// An entry is not allowed in a package.
    #[error("the archive holds {entry:?}, which {rule}")]
    Entry {
        /// Its name.
        entry: String,
        /// The rule that it violates.
        rule: &'static str,
    },
    /// More entries than a package may have.
    #[error("the archive has more than {MAX_ENTRIES} entries")]
    TooMany,
    /// The cache has no more room.
    #[error("{0}")]
    NoSpace(super::TransferError),
    /// A local disk operation failed.
    #[error("failed to write {path}", path = .path.display())]
    Disk {
        /// The path that was being written.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
}

/// Creates the directory `into` and unpacks `archive` into it. Calls `take` to reserve disk space
/// before using it.
pub(super) fn unpack(
    archive: impl Read,
    into: &Path,
    mut take: impl FnMut(u64) -> Result<(), super::TransferError>,
) -> Result<(), UnpackError> {
    fs::create_dir(into).map_err(|source| disk(into, source))?;
    let mut archive = tar::Archive::new(archive);
    let mut long_name = None;
    // Raw mode lets this code limit long names and similar extensions before they are loaded into
    // memory.
    let entries = archive.entries().map_err(UnpackError::Stream)?.raw(true);
    for (count, entry) in entries.enumerate() {
        let mut entry = entry.map_err(UnpackError::Stream)?;
        if count as u64 >= MAX_ENTRIES {
            return Err(UnpackError::TooMany);
        }
        let kind = entry.header().entry_type();
        if kind == EntryType::GNULongName {
            long_name = Some(read_name(&mut entry)?);
            continue;
        }
        let name = match long_name.take() {
            Some(name) => name,
            None => short_name(entry.header()),
        };
        let path = into.join(checked(&name)?);
        match kind {
            EntryType::Directory => {
                take(FILE_COST).map_err(UnpackError::NoSpace)?;
                make_dir(&path)?;
            }
            EntryType::Regular => {
                let bytes = entry.size();
                take(bytes.saturating_add(FILE_COST)).map_err(UnpackError::NoSpace)?;
                let executable = entry.header().mode().is_ok_and(|mode| mode & 0o111 != 0);
                write(&mut entry, bytes, &path, executable)?;
            }
            _ => return Err(broken(&name, "is neither a file nor a directory")),
        }
    }
    Ok(())
}

/// Reads a name that does not fit into a header.
fn read_name(entry: &mut impl Read) -> Result<Vec<u8>, UnpackError> {
    let mut name = Vec::new();
    let read = entry.take(MAX_NAME + 1).read_to_end(&mut name);
    read.map_err(UnpackError::Stream)?;
    while name.last() == Some(&0) {
        name.pop();
    }
    if name.len() as u64 > MAX_NAME {
        name.truncate(100);
        return Err(broken(&name, "has a name that is too long"));
    }
    Ok(name)
}

/// Returns the name in a header, ignoring the extensions of other tar formats.
fn short_name(header: &tar::Header) -> Vec<u8> {
    let name = &header.as_old().name;
    let end = name.iter().position(|byte| *byte == 0);
    name[..end.unwrap_or(name.len())].to_vec()
}

/// Checks that a name is a relative path that stays inside the package and is allowed in it.
pub(super) fn checked(name: &[u8]) -> Result<&Path, UnpackError> {
    let Ok(text) = std::str::from_utf8(name) else {
        return Err(broken(name, "has a name that is not UTF-8"));
    };
    if text.starts_with('/') || text.contains('\0') {
        return Err(broken(name, "has an absolute name"));
    }
    let text = text.strip_suffix('/').unwrap_or(text);
    let parts = || text.split('/');
    if parts().any(|part| part == "..") {
        return Err(broken(name, "has a name that leads out of the package"));
    }
    if parts().count() > MAX_DEPTH || parts().any(|part| part.len() > MAX_PART) {
        return Err(broken(name, "has a name that is too long or too deep"));
    }
    let absent = |part: &str| part.is_empty() || part.starts_with(['.', '-']);
    if text != ".timelimit" && parts().any(absent) {
        return Err(broken(name, "has a name that is no part of a package"));
    }
    Ok(Path::new(text))
}

/// Returns the permissions of a file in a package.
pub(super) fn mode(executable: bool) -> u32 {
    if executable { 0o755 } else { 0o644 }
}

/// Creates a file from the next `bytes` of `entry`.
pub(super) fn write(
    entry: &mut impl Read,
    bytes: u64,
    path: &Path,
    executable: bool,
) -> Result<(), UnpackError> {
    let mode = mode(executable);
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .map_err(|source| not_made(path, source))?;
    // Override the umask, because submissions run as other users and reopen their input files.
    file.set_permissions(Permissions::from_mode(mode))
        .map_err(|source| disk(path, source))?;
    copy(
        entry,
        bytes,
        &mut DiskSpaceCheckedFile::new(file, path),
        path,
    )
}

pub(super) fn make_dir(path: &Path) -> Result<(), UnpackError> {
    fs::create_dir(path).map_err(|source| not_made(path, source))
}

/// Classifies a failure to create a path. The directory started empty, so a conflict or a missing
/// parent is the archive's fault.
fn not_made(path: &Path, source: io::Error) -> UnpackError {
    let name = path.as_os_str().as_encoded_bytes();
    match source.kind() {
        io::ErrorKind::AlreadyExists => broken(name, "is there twice"),
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
            broken(name, "is in no directory of the archive")
        }
        _ => disk(path, source),
    }
}

/// Copies the declared size of an entry. Distinguishes read errors, which are the gateway's fault,
/// from local write errors.
fn copy(
    from: &mut impl Read,
    mut left: u64,
    to: &mut DiskSpaceCheckedFile,
    path: &Path,
) -> Result<(), UnpackError> {
    let mut piece = vec![0; 64 << 10];
    while left > 0 {
        let remaining = piece.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        let read = match from.read(&mut piece[..remaining]) {
            Ok(0) => {
                return Err(UnpackError::Stream(io::ErrorKind::UnexpectedEof.into()));
            }
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(UnpackError::Stream(error)),
        };
        io::Write::write_all(to, &piece[..read]).map_err(|source| disk(path, source))?;
        left -= read as u64;
    }
    Ok(())
}

fn disk(path: &Path, source: io::Error) -> UnpackError {
    UnpackError::Disk {
        path: path.to_owned(),
        source,
    }
}

fn broken(name: &[u8], rule: &'static str) -> UnpackError {
    UnpackError::Entry {
        entry: String::from_utf8_lossy(name).into_owned(),
        rule,
    }
}

#[cfg(test)]
#[path = "unpack_tests.rs"]
mod tests;
