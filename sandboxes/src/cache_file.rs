//! Replaces small cache files atomically.
//!
//! They are not synced, because a lost one is rebuilt. Data that cannot be rebuilt is written with
//! `actors::checksummed`, which syncs.

use std::fs::Permissions;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// Writes `text` to `path`, so that a reader sees the old or the new content.
pub(crate) fn replace(path: &Path, text: &str) -> io::Result<()> {
    let mut builder = tempfile::Builder::new();
    // The umask applies, as for any other new file.
    builder.permissions(Permissions::from_mode(0o666));
    let mut file = builder.tempfile_in(path.parent().unwrap_or(path))?;
    file.write_all(text.as_bytes())?;
    file.persist(path)?;
    Ok(())
}
