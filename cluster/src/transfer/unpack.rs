//! Unpacking what a gateway sent. It is believed nothing: exactly the kind of archive that [`super::pack`] makes is taken, and
//! everything about it is bounded before it costs anything.
//!
//! **Invariant**: nothing is written outside the directory that was given, and no link is ever made there.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use tar::EntryType;

/// Files, directories and long names: as many as a package may have on disk.
const MAX_ENTRIES: u64 = 1_000_000;
/// Levels of directories, as many as a package may have.
const MAX_DEPTH: usize = 32;
/// Letters of one part of a name: what file systems take.
const MAX_PART: usize = 255;
/// Letters of a whole name, as Linux has it.
const MAX_NAME: u64 = 4096;
/// What a file takes on disk beside its bytes, rounded up: its inode, and its last block.
const FILE_COST: u64 = 4096;

/// Why an archive is not unpacked.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnpackError {
    /// The stream broke off, or is no archive.
    #[error("the archive broke off: {0}")]
    Stream(io::Error),
    /// An entry that no package has.
    #[error("the archive holds {entry:?}, which {rule}")]
    Entry {
        /// Its name.
        entry: String,
        /// What is wrong with it.
        rule: &'static str,
    },
    /// More entries than a package may have.
    #[error("the archive has more than {MAX_ENTRIES} entries")]
    TooMany,
    /// Nothing more may be written.
    #[error("{0}")]
    NoRoom(super::TransferError),
    /// Our own disk failed.
    #[error("failed to write {path}", path = .path.display())]
    Disk {
        /// What was written.
        path: PathBuf,
        /// What the system said.
        #[source]
        source: io::Error,
    },
}

/// Unpacks `archive` into the directory `into`, which is made. `take` is asked for room on disk before it is used.
pub(super) fn unpack(
    archive: impl Read,
    into: &Path,
    mut take: impl FnMut(u64) -> Result<(), super::TransferError>,
) -> Result<(), UnpackError> {
    fs::create_dir(into).map_err(|source| disk(into, source))?;
    let mut archive = tar::Archive::new(archive);
    let mut long_name = None;
    // Raw: long names and the like are bounded here, before anything of them is in memory.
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
                take(FILE_COST).map_err(UnpackError::NoRoom)?;
                make_dir(&path)?;
            }
            EntryType::Regular => {
                let bytes = entry.size();
                take(bytes.saturating_add(FILE_COST)).map_err(UnpackError::NoRoom)?;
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

/// The name in a header, without what other formats add to it.
fn short_name(header: &tar::Header) -> Vec<u8> {
    let name = &header.as_old().name;
    let end = name.iter().position(|byte| *byte == 0);
    name[..end.unwrap_or(name.len())].to_vec()
}

/// The path below the package, proved to lead nowhere but down and to be one that packages have.
fn checked(name: &[u8]) -> Result<&Path, UnpackError> {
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

fn write(
    entry: &mut impl Read,
    bytes: u64,
    path: &Path,
    executable: bool,
) -> Result<(), UnpackError> {
    let mode = if executable { 0o755 } else { 0o644 };
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .map_err(|source| not_made(path, source))?;
    // Whatever the umask is: submissions, which are other users, open inputs once more.
    file.set_permissions(Permissions::from_mode(mode))
        .map_err(|source| disk(path, source))?;
    copy(entry, bytes, &mut file, path)
}

fn make_dir(path: &Path) -> Result<(), UnpackError> {
    fs::create_dir(path).map_err(|source| not_made(path, source))
}

/// Into a directory that was empty: what stands in the way was in the archive, and what is missing was not.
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

/// Copies what an entry claims to have. Failures of the two ends are told apart: one is the gateway's, one is ours.
fn copy(
    from: &mut impl Read,
    mut left: u64,
    to: &mut fs::File,
    path: &Path,
) -> Result<(), UnpackError> {
    let mut piece = vec![0; 64 << 10];
    while left > 0 {
        let room = piece.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        let read = match from.read(&mut piece[..room]) {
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
