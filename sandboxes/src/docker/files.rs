//! Packs and unpacks single files as tar archives, which Docker's copy API uses.

use std::io::{Error, ErrorKind, Read, Result};

/// The most that is read from a file in an image.
const MAX_BYTES: u64 = 64 << 20;

/// Creates an archive with one file that is read-only and executable for all users.
pub(crate) fn archive(name: &str, bytes: &[u8]) -> Result<Vec<u8>> {
    let mut header = tar::Header::new_ustar();
    header.set_size(bytes.len() as u64);
    header.set_mode(0o555);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    let mut builder = tar::Builder::new(Vec::with_capacity(bytes.len() + 2048));
    builder.append_data(&mut header, name, bytes)?;
    builder.into_inner()
}

/// Returns the text of the only file in an archive.
pub(crate) fn text(archive: &[u8]) -> Result<String> {
    let mut archive = tar::Archive::new(archive);
    let file = archive
        .entries()?
        .next()
        .ok_or_else(|| Error::new(ErrorKind::InvalidData, "the archive is empty"))??;
    let mut text = String::new();
    file.take(MAX_BYTES).read_to_string(&mut text)?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_round_trips_through_a_tar_archive() {
        let archive = archive("listing", b"f /usr/bin/python3\t\n").unwrap();
        assert_eq!(text(&archive).unwrap(), "f /usr/bin/python3\t\n");
        assert!(text(b"").is_err());
        assert!(text(&[7; 1024]).is_err());
    }
}
