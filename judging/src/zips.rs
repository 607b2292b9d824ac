//! Opens zip archives from clients with bounded memory.
//!
//! The zip crate loads the whole central directory before it tells the number of entries, and the
//! directory takes up to 16 times its size. The reader here sees each header of the directory as
//! the crate reads it, and fails when there are too many or they are too large.

use std::io::{self, Read, Seek, SeekFrom};

use zip::ZipArchive;
use zip::result::ZipError;

/// The fixed part of a header of the central directory (APPNOTE 4.3.12).
const HEADER_BYTES: usize = 46;
const SIGNATURE: &[u8] = b"PK\x01\x02";
/// The memory that an entry may take on average. One with a long path and the extra fields that
/// archivers write takes less than 1 KiB.
const ENTRY_BYTES: usize = 1280;

/// Why an archive is not opened.
#[derive(Debug)]
pub enum OpenError {
    /// It has too many entries, or its directory is larger than that many entries need.
    TooManyEntries,
    /// It is not a zip archive.
    Invalid(ZipError),
}

/// Opens an archive that has at most `most_entries` entries.
pub fn open<R: Read + Seek>(
    mut reader: R,
    most_entries: usize,
) -> Result<ZipArchive<R>, OpenError> {
    let mut metered = Metered {
        reader: &mut reader,
        left: Some((most_entries, most_entries.saturating_mul(ENTRY_BYTES))),
    };
    let metadata = ZipArchive::new(&mut metered).map(drop);
    if metered.left.is_none() {
        return Err(OpenError::TooManyEntries);
    }
    metadata.map_err(OpenError::Invalid)?;
    // Opened again without the meter, which could mistake the content of a file for a header.
    ZipArchive::new(reader).map_err(OpenError::Invalid)
}

struct Metered<R> {
    reader: R,
    /// Entries and bytes of memory; `None` once either is used up.
    left: Option<(usize, usize)>,
}

impl<R: Read> Read for Metered<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        if count == HEADER_BYTES && buffer.starts_with(SIGNATURE) {
            let length = |at: usize| usize::from(u16::from_le_bytes([buffer[at], buffer[at + 1]]));
            let (name, extra, comment) = (length(28), length(30), length(32));
            // An extra field may have four bytes only, and a comment is converted to UTF-8.
            let cost = 256 + name + 16 * extra + 3 * comment;
            self.left = self.left.and_then(|(entries, bytes)| {
                Some((entries.checked_sub(1)?, bytes.checked_sub(cost)?))
            });
        }
        let too_large = || io::Error::other("the central directory is too large");
        self.left.map(|_| count).ok_or_else(too_large)
    }
}

impl<R: Seek> Seek for Metered<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.reader.seek(to)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use zip::write::SimpleFileOptions;

    use super::*;

    /// Opens an archive with a limit of 100 entries.
    fn check(entries: usize, name_bytes: usize) -> Result<usize, OpenError> {
        let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for index in 0..entries {
            let name = format!("{index:0name_bytes$}");
            writer
                .start_file(name, SimpleFileOptions::default())
                .unwrap();
        }
        open(writer.finish().unwrap(), 100).map(|archive| archive.len())
    }

    /// Also fails if the zip crate changes how it reads headers, so that the meter misses them.
    #[test]
    fn entries_and_their_sizes_are_limited() {
        assert_eq!(check(100, 255).unwrap(), 100);
        assert!(matches!(check(101, 3), Err(OpenError::TooManyEntries)));
        assert!(matches!(check(3, 60_000), Err(OpenError::TooManyEntries)));
    }
}
