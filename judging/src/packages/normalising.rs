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
use super::originals::Originals;
use super::package::{OutputValidation, ProblemPackage, Testcase};
use super::plain::copying::create_package_file;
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

    /// Saves the files that [`ProblemPackage::normalise`] replaces.
    pub(super) fn save_originals(&self, originals: &Originals) -> io::Result<()> {
        let mut files = self.text_files().filter(|file| file.quirks().is_some());
        files.try_for_each(|file| originals.save(&file.path, file.real))
    }

    /// Says what was changed in each file that was converted before the gate, by its path.
    pub(super) fn earlier_conversions(
        &self,
        originals: &Originals,
    ) -> io::Result<BTreeMap<String, String>> {
        let mut changes = BTreeMap::new();
        for (_, path) in originals.files(self) {
            let original = fs::File::open(originals.path_of(&path))?;
            let change = match contents::read(&original)?.form {
                Form::Text(quirks) => describe(quirks),
                Form::Binary | Form::Undecodable(_) => "line breaks".to_owned(),
            };
            changes.insert(path, change);
        }
        Ok(changes)
    }

    /// Converts the text files in place, and says what changed in each, by its path. The package
    /// must be loaded again.
    pub(super) fn normalise(&self) -> Result<BTreeMap<String, String>, PackageError> {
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
        Ok(changes)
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

/// What copying a text has found.
#[derive(Clone, Copy, Debug, Default)]
pub struct Copied {
    /// Whether the last line has no break.
    is_open: bool,
    /// Whether the copy differs from the original.
    is_changed: bool,
}

impl Copied {
    /// Gives the last line its break. Returns whether the copy differs from the original.
    ///
    /// # Errors
    /// If writing fails.
    pub fn end_last_line(self, to: &mut impl Write) -> io::Result<bool> {
        if self.is_open {
            to.write_all(b"\n")?;
        }
        Ok(self.is_changed || self.is_open)
    }
}

/// Copies an input or an answer in its normal form. Binary data is copied unchanged. Returns
/// whether the copy differs from the original.
///
/// # Errors
/// If reading or writing fails, or UTF-16 is invalid.
pub fn copy_test_data(from: impl Read, to: &mut impl Write) -> io::Result<bool> {
    copy_normalizing_text(from, to, contents::is_binary)?.end_last_line(to)
}

/// Copies text without a byte-order mark and with Unix line endings. UTF-16 becomes UTF-8. The
/// data is copied unchanged if `is_binary` is true of its first bytes.
///
/// # Errors
/// If reading or writing fails, or UTF-16 is invalid.
pub fn copy_normalizing_text(
    mut from: impl Read,
    to: &mut impl Write,
    is_binary: fn(&[u8]) -> bool,
) -> io::Result<Copied> {
    let mut start = Vec::new();
    let mut first = from.by_ref().take(PIECE_BYTES as u64);
    first.read_to_end(&mut start)?;
    let rest = BufReader::with_capacity(PIECE_BYTES, from);
    if text::is_utf16(&start) {
        let decoded = decode_utf16(start.as_slice().chain(rest))?;
        let mut copied = copy_lines(decoded.as_bytes(), to)?;
        copied.is_changed = true;
        return Ok(copied);
    }
    if is_binary(&start) {
        io::copy(&mut start.as_slice().chain(rest), to)?;
        return Ok(Copied::default());
    }
    let unmarked = text::strip_bom(&start);
    let mut copied = copy_lines(unmarked.chain(rest), to)?;
    copied.is_changed |= unmarked.len() < start.len();
    Ok(copied)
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

/// Copies text with LF for every line break. The CRs before an LF belong to its break, and any
/// other CR is a break of its own.
fn copy_lines(mut from: impl BufRead, to: &mut impl Write) -> io::Result<Copied> {
    let mut piece = Vec::new();
    let mut copied = Copied::default();
    // The CRs that directly precede the next piece.
    let mut returns = 0;
    loop {
        piece.clear();
        let mut bounded = from.by_ref().take(PIECE_BYTES as u64);
        let is_at_end = bounded.read_until(b'\r', &mut piece)? == 0;
        let has_return = piece.pop_if(|last| *last == b'\r').is_some();
        if is_at_end || !piece.is_empty() {
            if returns > 0 && !piece.starts_with(b"\n") {
                io::copy(&mut io::repeat(b'\n').take(returns), to)?;
                copied.is_open = false;
            }
            returns = 0;
        }
        if is_at_end {
            return Ok(copied);
        }
        returns += u64::from(has_return);
        copied.is_changed |= has_return;
        copied.is_open = piece.last().map_or(copied.is_open, |last| *last != b'\n');
        to.write_all(&piece)?;
    }
}
