//! Writes a package as a zip archive that unpacks to the same content hash.

use std::fs::File;
use std::io::{self, Seek, Write};

use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::files::{PackageEntry, PackageEntryKind};

/// Writes the members of a package below the directory `name`. Blocks.
///
/// # Errors
/// If a file cannot be read, or the archive cannot be written.
pub fn pack(members: &[PackageEntry], name: &str, archive: impl Write + Seek) -> io::Result<()> {
    let mut zip = ZipWriter::new(archive);
    pack_into(&mut zip, members, name)?;
    zip.finish()?.flush()
}

/// Like [`pack`], for an archive that also has other files.
///
/// # Errors
/// As [`pack`].
pub fn pack_into(
    zip: &mut ZipWriter<impl Write + Seek>,
    members: &[PackageEntry],
    name: &str,
) -> io::Result<()> {
    // Test data is large and repetitive, so the fastest level gains almost as much as the others.
    let options = SimpleFileOptions::default().compression_level(Some(1));
    for member in members {
        let path = format!("{name}/{}", member.path.display());
        match &member.kind {
            PackageEntryKind::Directory => zip.add_directory(path, options)?,
            PackageEntryKind::File {
                real,
                bytes,
                executable,
            } => {
                let mode = if *executable { 0o755 } else { 0o644 };
                zip.start_file(
                    path,
                    options.unix_permissions(mode).large_file(*bytes >= 1 << 31),
                )?;
                io::copy(&mut File::open(real)?, zip)?;
            }
        }
    }
    Ok(())
}
