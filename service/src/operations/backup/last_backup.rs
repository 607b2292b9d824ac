//! Remembers when a data directory was last backed up, as the modification time of an empty file.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::SystemTime;

const FILE: &str = "last-backup";

/// Records that a backup has reached its destination.
pub fn record(data: &Path) -> io::Result<()> {
    // Root may run this in another user's directory, so an existing name is never opened.
    let path = data.join(FILE);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => File::create_new(path).map(drop),
    }
}

/// Returns the time of the last backup, if there was one.
pub fn time(data: &Path) -> Option<SystemTime> {
    fs::metadata(data.join(FILE)).ok()?.modified().ok()
}
