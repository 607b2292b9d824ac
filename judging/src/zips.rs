//! Opens zip archives from clients with bounded memory, and lists and reads their entries.
//!
//! The zip crate loads the whole central directory before it tells the number of entries, and the
//! directory takes up to 16 times its size. The reader here sees each header of the directory as
//! the crate reads it, and fails when there are too many or they are too large.

use std::io::{self, Cursor, Read, Seek, SeekFrom};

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

/// Why the files of an archive are not read.
#[derive(Debug, PartialEq, Eq)]
pub enum ReadError {
    /// As [`OpenError::TooManyEntries`].
    TooManyEntries,
    /// The files exceed the limit on their total size.
    TooLarge,
    /// The archive is damaged, for this reason.
    Invalid(String),
}

/// A file, directory or link in an archive.
#[derive(Debug)]
pub struct Entry {
    /// Its position, for [`ZipArchive::by_index`].
    pub index: usize,
    /// Its name, with `/` as the separator. It may be absolute or contain `..`.
    pub path: String,
    /// The unpacked size that the archive declares, which may be false.
    pub declared_bytes: u64,
}

impl Entry {
    /// Returns the components of the path, without empty ones and `.`.
    pub fn path_components(&self) -> impl Iterator<Item = &str> {
        self.path
            .split('/')
            .filter(|part| !["", "."].contains(part))
    }

    /// Returns whether it is a directory.
    #[must_use]
    pub fn is_dir(&self) -> bool {
        self.path.ends_with('/')
    }

    /// Returns whether it is in a directory in which macOS stores the attributes of files.
    #[must_use]
    pub fn is_macos_metadata(&self) -> bool {
        self.path_components().any(|part| part == "__MACOSX")
    }

    /// Returns whether it is a named file that is neither hidden nor in a hidden directory.
    #[must_use]
    pub fn is_visible_file(&self) -> bool {
        let is_hidden = self
            .path_components()
            .any(|it| it.starts_with('.') && it != "..");
        let has_name = self.path_components().next().is_some();
        has_name && !is_hidden && !self.is_dir() && !self.is_macos_metadata()
    }
}

/// Opens an archive that has at most `max_entries` entries.
pub fn open<R: Read + Seek>(mut reader: R, max_entries: usize) -> Result<ZipArchive<R>, OpenError> {
    let mut metered = Metered {
        reader: &mut reader,
        left: Some((max_entries, max_entries.saturating_mul(ENTRY_BYTES))),
    };
    let metadata = ZipArchive::new(&mut metered).map(drop);
    if metered.left.is_none() {
        return Err(OpenError::TooManyEntries);
    }
    metadata.map_err(OpenError::Invalid)?;
    // Opened again without the meter, which could mistake the content of a file for a header.
    ZipArchive::new(reader).map_err(OpenError::Invalid)
}

/// Lists the entries in their stored order. Of several with the same name, the last one is used.
///
/// Some Windows programs separate directories with `\`. A name that is not UTF-8 is read in the DOS
/// encoding, which is the zip default (APPNOTE, appendix D).
///
/// # Errors
/// Fails if the header of an entry is damaged.
pub fn entries<R: Read + Seek>(archive: &mut ZipArchive<R>) -> Result<Vec<Entry>, ZipError> {
    let mut entries = Vec::with_capacity(archive.len());
    for index in 0..archive.len() {
        let file = archive.by_index_raw(index)?;
        entries.push(Entry {
            index,
            path: file.name()?.replace('\\', "/"),
            declared_bytes: file.size(),
        });
    }
    Ok(entries)
}

/// Describes the entries that share a name or their data, if there are any. The archive of a
/// problem must have none.
///
/// # Errors
/// Fails if the header of an entry is damaged.
pub fn find_duplicate_or_overlapping_entries<R: Read + Seek>(
    archive: &mut ZipArchive<R>,
) -> Result<Option<&'static str>, ZipError> {
    if archive.has_duplicate_names() {
        return Ok(Some("two entries with the same name"));
    }
    let overlaps = archive.has_overlapping_files()?;
    Ok(overlaps.then_some("overlapping entries"))
}

/// Returns the normalised path and the content of each entry that `is_wanted` selects. `max_bytes`
/// limits the bytes that are unpacked, whatever sizes the archive declares.
///
/// # Errors
/// [`ReadError`].
pub fn read_files(
    content: &[u8],
    max_entries: usize,
    max_bytes: u64,
    is_wanted: impl Fn(&Entry) -> bool,
) -> Result<Vec<(String, Vec<u8>)>, ReadError> {
    let mut archive = open(Cursor::new(content), max_entries).map_err(|error| match error {
        OpenError::TooManyEntries => ReadError::TooManyEntries,
        OpenError::Invalid(error) => invalid(error),
    })?;
    let entries = entries(&mut archive).map_err(invalid)?;
    let mut files = Vec::new();
    let mut left = max_bytes;
    for entry in entries.into_iter().filter(is_wanted) {
        let file = archive.by_index(entry.index).map_err(invalid)?;
        let mut limited = file.take(left.saturating_add(1));
        let mut bytes = Vec::new();
        let count = limited.read_to_end(&mut bytes).map_err(invalid)?;
        left = left.checked_sub(count as u64).ok_or(ReadError::TooLarge)?;
        files.push((Vec::from_iter(entry.path_components()).join("/"), bytes));
    }
    Ok(files)
}

fn invalid(error: impl std::error::Error) -> ReadError {
    ReadError::Invalid(error.to_string())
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
            let name = length(28);
            let extra = length(30);
            let comment = length(32);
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
pub(crate) mod tests {
    use std::io::Write;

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

    /// Packs files that each contain their position as one byte. The writer refuses repeated names
    /// and those that are not UTF-8, so the names are patched in afterwards.
    pub(crate) fn with_raw_names(names: &[&[u8]]) -> Vec<u8> {
        let placeholder = |index: u8, name: &[u8]| format!("{index:~>0$}", name.len());
        let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (index, name) in (0..).zip(names) {
            let options = SimpleFileOptions::default();
            writer
                .start_file(placeholder(index, name), options)
                .unwrap();
            writer.write_all(&[index]).unwrap();
        }
        let mut bytes = writer.finish().unwrap().into_inner();
        for (index, name) in (0..).zip(names) {
            let old = placeholder(index, name).into_bytes();
            while let Some(at) = bytes.windows(old.len()).position(|it| it == old) {
                bytes[at..at + old.len()].copy_from_slice(name);
            }
        }
        bytes
    }

    fn check_visible(names: &[&[u8]], expected: &[(&str, u8)]) {
        let files = read_files(&with_raw_names(names), 10, 10, Entry::is_visible_file).unwrap();
        let found = Vec::from_iter(files.iter().map(|(path, bytes)| (&**path, bytes[0])));
        assert_eq!(found, expected);
    }

    #[test]
    fn names_are_utf8_or_in_the_dos_encoding() {
        check_visible(
            &[b"src\\\x81.c", "./ä.c".as_bytes()],
            &[("src/ü.c", 0), ("ä.c", 1)],
        );
    }

    #[test]
    fn directories_and_hidden_files_are_not_visible() {
        check_visible(&[b"src/", b"lib\\", b".git/x", b"a/.b"], &[]);
        check_visible(&[b"__MACOSX/x", b"a/__MACOSX/x"], &[]);
        check_visible(&[b"../a.c"], &[("../a.c", 0)]);
    }

    #[test]
    fn repeated_name_is_a_conflict_and_the_last_entry_is_read() {
        let names: [&[u8]; 2] = [b"main.c"; 2];
        check_visible(&names, &[("main.c", 1)]);
        let mut archive = open(Cursor::new(with_raw_names(&names)), 10).unwrap();
        let conflict = find_duplicate_or_overlapping_entries(&mut archive).unwrap();
        assert_eq!(conflict, Some("two entries with the same name"));
    }

    #[test]
    fn only_wanted_files_count_against_the_size_limit() {
        let archive = with_raw_names(&[b"one.c", b".hidden", b"two.c"]);
        let read = |max_bytes| read_files(&archive, 3, max_bytes, Entry::is_visible_file);
        assert_eq!(read(2).unwrap().len(), 2);
        assert_eq!(read(1), Err(ReadError::TooLarge));
    }
}
