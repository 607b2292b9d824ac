//! Writes the files of a converted package. Test data becomes UTF-8 with Unix line endings.
//!
//! **Invariant**: a file that several links point to is stored once, so that a small archive cannot
//! fill the disk.

use std::collections::HashMap;
use std::fs::{self, Permissions};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::packages::error::PackageError;
use crate::packages::tree::{File, PackageTree};
use crate::reserve::DiskSpaceCheckedFile;
use crate::text;

/// The number of bytes that are read at a time. A NUL among the first ones marks a binary file.
const BUFFER_BYTES: usize = 64 << 10;
/// The maximum size of a file in UTF-16, which is decoded in memory.
const MAX_UTF16_BYTES: u64 = 64 << 20;

/// Writes files below one directory.
pub(super) struct Writer<'a> {
    tree: &'a PackageTree,
    target: &'a Path,
    /// The first copy of each source, by its resolved path and whether it is test data.
    written: HashMap<(PathBuf, bool), PathBuf>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(tree: &'a PackageTree, target: &'a Path) -> Self {
        Self {
            tree,
            target,
            written: HashMap::new(),
        }
    }

    /// Writes a generated file.
    pub(super) fn text(&self, path: &str, content: &str) -> Result<(), PackageError> {
        let created = create_package_file(&self.target.join(path), false);
        let written = created.and_then(|mut file| file.write_all(content.as_bytes()));
        written.map_err(|source| self.tree.read_error("write", Path::new(path), source))
    }

    /// Copies a file unchanged.
    pub(super) fn copy(&mut self, file: &File, path: &str) -> Result<(), PackageError> {
        self.transfer(file, path, false).map(drop)
    }

    /// Copies an input or an answer, and returns its new size.
    pub(super) fn test_data(&mut self, file: &File, path: &str) -> Result<u64, PackageError> {
        self.transfer(file, path, true)
    }

    fn transfer(&mut self, file: &File, path: &str, is_data: bool) -> Result<u64, PackageError> {
        let target = self.target.join(path);
        let key = (file.real.clone(), is_data);
        let written = match self.written.get(&key) {
            Some(first) => create_parent(&target).and_then(|()| fs::hard_link(first, &target)),
            None => copy(file, &target, is_data),
        };
        let size = written.and_then(|()| Ok(fs::metadata(&target)?.len()));
        self.written.entry(key).or_insert(target);
        size.map_err(|source| self.tree.read_error("convert", &file.path, source))
    }
}

/// Creates the directories above a file.
pub fn create_parent(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

/// Creates a file of a package.
pub fn create_package_file(path: &Path, executable: bool) -> io::Result<DiskSpaceCheckedFile> {
    create_parent(path)?;
    let file = fs::File::create_new(path)?;
    // Override the umask, because submissions run as other users and may reopen their input.
    let mode = if executable { 0o755 } else { 0o644 };
    file.set_permissions(Permissions::from_mode(mode))?;
    Ok(DiskSpaceCheckedFile::new(file, path))
}

fn copy(file: &File, target: &Path, is_data: bool) -> io::Result<()> {
    let mut from = fs::File::open(&file.real)?;
    let mut to = BufWriter::new(create_package_file(target, file.executable && !is_data)?);
    if is_data {
        copy_normalizing_text(from, &mut to, |start| start.contains(&0))?;
    } else {
        io::copy(&mut from, &mut to)?;
    }
    to.flush()
}

/// Copies text without a byte-order mark and with Unix line endings. UTF-16 becomes UTF-8. The
/// data is copied unchanged if `is_binary` is true of its first bytes.
pub fn copy_normalizing_text(
    mut from: impl Read,
    to: &mut impl Write,
    is_binary: fn(&[u8]) -> bool,
) -> io::Result<()> {
    let mut start = Vec::new();
    let mut first = from.by_ref().take(BUFFER_BYTES as u64);
    first.read_to_end(&mut start)?;
    let rest = BufReader::with_capacity(BUFFER_BYTES, from);
    if matches!(start[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
        copy_lines(decode_utf16(start.as_slice().chain(rest))?.as_bytes(), to)
    } else if is_binary(&start) {
        io::copy(&mut start.as_slice().chain(rest), to).map(drop)
    } else {
        copy_lines(text::strip_bom(&start).chain(rest), to)
    }
}

fn decode_utf16(from: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    from.take(MAX_UTF16_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_UTF16_BYTES {
        let max = MAX_UTF16_BYTES >> 20;
        let reason = format!("it is UTF-16 and larger than {max} MiB; save it as UTF-8");
        return Err(io::Error::other(reason));
    }
    let invalid = |_| io::Error::other("it is invalid UTF-16; save it as UTF-8");
    text::decode(&bytes).map_err(invalid)
}

/// Copies text and replaces CRLF and CR by LF.
fn copy_lines(mut from: impl BufRead, to: &mut impl Write) -> io::Result<()> {
    let mut piece = Vec::new();
    loop {
        piece.clear();
        let mut bounded = from.by_ref().take(BUFFER_BYTES as u64);
        if bounded.read_until(b'\r', &mut piece)? == 0 {
            return Ok(());
        }
        let ends_line = piece.pop_if(|last| *last == b'\r').is_some();
        if ends_line && !from.fill_buf()?.starts_with(b"\n") {
            piece.push(b'\n');
        }
        to.write_all(&piece)?;
    }
}
