//! Restores a backup into an empty data directory.
//!
//! **Invariants**: nothing is written before the whole archive has matched its checksum. A restore
//! that fails leaves the directory empty. One that is killed leaves it marked, so that no server
//! starts on it and the next restore starts over.

use std::fs::{DirBuilder, File};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use actors::store::{Loader, Progress, Restoring};

use super::BackupError;
use super::archive::{BUFFER_BYTES, CHECKSUM, MANIFEST, Manifest, ROWS, verify};

/// Far above the size of the entries with rows that a backup writes.
const MAX_ROWS_BYTES: u64 = 64 << 20;

/// Restores the backup `path` into `data`. `finish` is called when all files are written and
/// before a server can use them.
pub fn restore(
    path: &Path,
    data: &Path,
    progress: &dyn Progress,
    finish: impl FnOnce() -> io::Result<()>,
) -> Result<Manifest, BackupError> {
    let failed = unpacking(data);
    let (file, manifest) = verify(path, progress)?;
    // The directory will hold password hashes and keys.
    let created = DirBuilder::new().recursive(true).mode(0o700).create(data);
    created.map_err(&failed)?;
    let restoring = Restoring::begin(data)?;
    let restored = unpack(path, file, data, progress).and_then(|()| {
        finish()
            .and_then(|()| restoring.complete())
            .map_err(&failed)
    });
    if restored.is_err() {
        // If this fails too, the directory stays marked as incomplete.
        let _ = restoring.abort();
    }
    restored.map(|()| manifest)
}

fn unpacking(data: &Path) -> impl Fn(io::Error) -> BackupError + '_ {
    move |source| BackupError::Unpack {
        path: data.to_owned(),
        source,
    }
}

fn unpack(
    path: &Path,
    file: File,
    data: &Path,
    progress: &dyn Progress,
) -> Result<(), BackupError> {
    let unreadable = BackupError::reading(path);
    let total = file.metadata().map_err(&unreadable)?.len();
    let mut loader = Loader::create(&data.join("store"))?;
    let mut archive = tar::Archive::new(BufReader::with_capacity(BUFFER_BYTES, file));
    for entry in archive.entries().map_err(&unreadable)? {
        let mut entry = entry.map_err(&unreadable)?;
        progress.report("Restoring", entry.raw_file_position(), Some(total));
        let name = entry.path().map_err(&unreadable)?.into_owned();
        let is_restored = if name.starts_with(ROWS) {
            let mut rows = Vec::new();
            let read = entry.by_ref().take(MAX_ROWS_BYTES).read_to_end(&mut rows);
            read.map_err(&unreadable)?;
            loader.add_exported(&rows)?;
            entry.size() <= MAX_ROWS_BYTES
        } else if name == Path::new(MANIFEST) || name == Path::new(CHECKSUM) {
            true
        } else {
            // This refuses paths and links that lead out of the directory.
            entry.unpack_in(data).map_err(unpacking(data))?
        };
        if !is_restored {
            return Err(BackupError::Archive {
                path: path.to_owned(),
                reason: format!("its entry {name:?} is not valid"),
            });
        }
    }
    progress.report("Opening the restored store", 0, None);
    Ok(loader.finish()?)
}
