//! Keeps large files, such as packages and exports, out of the disk space that a store reserves.
//!
//! A process with a permanent store calls [`install_disk_space_check`]. In any other, nothing is
//! refused.

use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// A file checks the disk again after this many bytes.
const CHECK_INTERVAL_BYTES: usize = 128 << 10;

/// Says whether some more bytes fit on the disk of a path.
pub type DiskSpaceCheck = fn(&Path, u64) -> bool;

static RULE: OnceLock<DiskSpaceCheck> = OnceLock::new();

/// Applies `rule` for the rest of this process.
pub fn install_disk_space_check(rule: DiskSpaceCheck) {
    RULE.get_or_init(|| rule);
}

/// Checks that `bytes` may be written to the disk of `place`, which must exist.
///
/// # Errors
/// [`io::ErrorKind::StorageFull`].
pub fn require_disk_space(place: &Path, bytes: u64) -> io::Result<()> {
    if RULE.get().is_none_or(|fits| fits(place, bytes)) {
        return Ok(());
    }
    let reason = "the disk is nearly full, and the server needs the rest of it";
    Err(io::Error::new(io::ErrorKind::StorageFull, reason))
}

/// A file whose writes fail like [`require_disk_space`].
#[derive(Debug)]
pub struct DiskSpaceCheckedFile {
    file: File,
    place: PathBuf,
    /// The bytes that may be written before the next check.
    allowed: usize,
}

impl DiskSpaceCheckedFile {
    /// Wraps a file on the disk of `place`, which must exist while the file is written.
    #[must_use]
    pub fn new(file: File, place: &Path) -> Self {
        Self {
            file,
            place: place.to_owned(),
            allowed: 0,
        }
    }

    /// Creates or truncates a file.
    ///
    /// # Errors
    /// As [`File::create`].
    pub fn create(path: &Path) -> io::Result<Self> {
        Ok(Self::new(File::create(path)?, path))
    }
}

impl Write for DiskSpaceCheckedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.allowed == 0 {
            require_disk_space(&self.place, bytes.len().max(CHECK_INTERVAL_BYTES) as u64)?;
            self.allowed = CHECK_INTERVAL_BYTES;
        }
        let written = self.file.write(&bytes[..bytes.len().min(self.allowed)])?;
        self.allowed -= written;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Seek for DiskSpaceCheckedFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}
