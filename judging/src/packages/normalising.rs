//! Turns test data into the text that programs expect: UTF-8 without a byte-order mark, with LF at
//! the end of every line.
//!
//! **Invariant**: a file is replaced, never written to, because it may be a hard link into a stored
//! version.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::contents::{self, Contents, Form, PIECE_BYTES, Quirks};
use super::error::PackageError;
use super::package::{OutputValidation, ProblemPackage, Testcase};
use super::plain::copying::create_package_file;
use super::report::Normalised;
use crate::text;
use crate::validation::ComparisonPreset;

/// The maximum size of a file in UTF-16, which is decoded in memory.
const MAX_UTF16_BYTES: u64 = 64 << 20;
/// The name of a new file until it replaces the old one. Names with a leading dot are never read.
const UNFINISHED: &str = ".normalising";

/// An input or an answer of a package.
pub(super) struct DataFile<'a> {
    /// Its path in the package.
    pub(super) path: String,
    real: &'a Path,
    pub(super) contents: &'a Contents,
    /// Whether output is compared with the answer byte for byte.
    compares_bytes: bool,
}

impl DataFile<'_> {
    fn quirks(&self) -> Option<Quirks> {
        match self.contents.form {
            Form::Text(quirks) => Some(quirks).filter(|it| *it != Quirks::default()),
            Form::Binary | Form::Undecodable(_) => None,
        }
    }

    /// Returns the line of the first invalid byte, if the file is text in an unknown encoding.
    pub(super) fn undecodable_line(&self) -> Option<usize> {
        let Form::Undecodable(offset) = self.contents.form else {
            return None;
        };
        let before = fs::File::open(self.real).map(|file| BufReader::new(file.take(offset)));
        let bytes = before
            .into_iter()
            .flat_map(Read::bytes)
            .map_while(Result::ok);
        Some(1 + bytes.filter(|byte| *byte == b'\n').count())
    }
}

impl ProblemPackage {
    /// Returns whether [`Gate::pass`](super::Gate::pass) would convert any test data.
    #[must_use]
    pub fn needs_normalising(&self) -> bool {
        self.text_files().any(|it| it.quirks().is_some())
    }

    /// Returns the inputs and answers that are to be plain text.
    pub(super) fn text_files(&self) -> impl Iterator<Item = DataFile<'_>> {
        self.data_files().filter(|it| !it.compares_bytes)
    }

    /// Returns the files that keep Windows text, which no usual program prints.
    pub(super) fn windows_text_compared_as_bytes(&self) -> Vec<String> {
        let is_from_windows = |it: Quirks| it.is_utf16 || it.has_mark || it.has_carriage_returns;
        let kept = self.data_files().filter(|it| it.compares_bytes);
        let kept = kept.filter(|it| it.quirks().is_some_and(is_from_windows));
        kept.map(|it| it.path).collect()
    }

    /// Converts the text files in place, and says what changed. The package must be loaded again.
    pub(super) fn normalise(&self) -> Result<Vec<Normalised>, PackageError> {
        let mut done = HashSet::new();
        // Links stay links, so that a small archive cannot fill the disk.
        let mut converted = HashMap::new();
        let mut changes = BTreeMap::new();
        for file in self.text_files() {
            let Some(quirks) = file.quirks() else {
                continue;
            };
            if done.insert(file.real) {
                replace(file.real, &mut converted).map_err(|source| PackageError::Read {
                    step: "convert",
                    path: Path::new(self.id.as_str()).join(&file.path),
                    source,
                })?;
            }
            changes.insert(file.path, describe(quirks));
        }
        let entry = |(path, changes)| Normalised { path, changes };
        Ok(changes.into_iter().map(entry).collect())
    }

    /// Returns the inputs and answers, except those that the package lists under `keep_bytes`.
    fn data_files(&self) -> impl Iterator<Item = DataFile<'_>> {
        self.testcases.iter().flat_map(move |testcase| {
            let both = [("in", &testcase.input), ("ans", &testcase.answer)];
            both.into_iter().filter_map(move |(extension, real)| {
                let path = format!("data/{}.{extension}", testcase.name);
                let contents = self.known_files.get(&self.root, real)?;
                (!self.exceptions.keeps_bytes(&path)).then(|| DataFile {
                    path,
                    real,
                    contents,
                    compares_bytes: self.compares_bytes(testcase),
                })
            })
        })
    }

    fn compares_bytes(&self, testcase: &Testcase) -> bool {
        let flags = &testcase.flags;
        matches!(self.validation, OutputValidation::Default(_))
            && self.function.is_none()
            && (flags.space_change_sensitive || flags.preset == Some(ComparisonPreset::Identical))
    }
}

fn describe(quirks: Quirks) -> String {
    let all = [
        (quirks.is_utf16, "UTF-16"),
        (quirks.has_mark, "byte-order mark"),
        (quirks.has_carriage_returns, "CRLF or CR"),
        (quirks.lacks_last_break, "no last line break"),
    ];
    let found = all
        .into_iter()
        .filter_map(|(has, name)| has.then_some(name));
    Vec::from_iter(found).join(", ")
}

/// Replaces a file by its normal form. `converted` has the results so far, by the inode and the
/// time of their originals.
fn replace(file: &Path, converted: &mut HashMap<(u64, i64, i64), PathBuf>) -> io::Result<()> {
    let from = fs::File::open(file)?;
    let original = from.metadata()?;
    let key = (original.ino(), original.mtime(), original.mtime_nsec());
    let unfinished = file.with_file_name(UNFINISHED);
    // An archive can have a file of that name.
    let _ = fs::remove_file(&unfinished);
    if let Some(first) = converted.get(&key) {
        fs::hard_link(first, &unfinished)?;
    } else {
        let mut to = BufWriter::new(create_package_file(&unfinished, false)?);
        copy_test_data(from, &mut to)?;
        to.flush()?;
        converted.insert(key, file.to_owned());
    }
    fs::rename(unfinished, file)
}

/// Copies an input or an answer in its normal form. Binary data is copied unchanged.
///
/// # Errors
/// If reading or writing fails, or UTF-16 is invalid.
pub fn copy_test_data(from: impl Read, to: &mut impl Write) -> io::Result<()> {
    let is_open = copy_normalizing_text(from, to, contents::is_binary)?;
    if is_open {
        to.write_all(b"\n")?;
    }
    Ok(())
}

/// Copies text without a byte-order mark and with Unix line endings. UTF-16 becomes UTF-8. The
/// data is copied unchanged if `is_binary` is true of its first bytes. Returns whether it is text
/// whose last line has no break.
///
/// # Errors
/// If reading or writing fails, or UTF-16 is invalid.
pub fn copy_normalizing_text(
    mut from: impl Read,
    to: &mut impl Write,
    is_binary: fn(&[u8]) -> bool,
) -> io::Result<bool> {
    let mut start = Vec::new();
    let mut first = from.by_ref().take(PIECE_BYTES as u64);
    first.read_to_end(&mut start)?;
    let rest = BufReader::with_capacity(PIECE_BYTES, from);
    if text::is_utf16(&start) {
        copy_lines(decode_utf16(start.as_slice().chain(rest))?.as_bytes(), to)
    } else if is_binary(&start) {
        io::copy(&mut start.as_slice().chain(rest), to).map(|_| false)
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
    text::decode(&bytes).map_err(|_| io::Error::other("it is invalid UTF-16; save it as UTF-8"))
}

/// Copies text and replaces CRLF and CR by LF. Returns whether the last line has no break.
fn copy_lines(mut from: impl BufRead, to: &mut impl Write) -> io::Result<bool> {
    let mut piece = Vec::new();
    let mut is_open = false;
    loop {
        piece.clear();
        let mut bounded = from.by_ref().take(PIECE_BYTES as u64);
        if bounded.read_until(b'\r', &mut piece)? == 0 {
            return Ok(is_open);
        }
        let ends_line = piece.pop_if(|last| *last == b'\r').is_some();
        if ends_line && !from.fill_buf()?.starts_with(b"\n") {
            piece.push(b'\n');
        }
        is_open = piece.last().map_or(is_open, |last| *last != b'\n');
        to.write_all(&piece)?;
    }
}
