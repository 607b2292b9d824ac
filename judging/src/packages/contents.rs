//! Reads each file of test data once, for its hash and for the form of its text. A later load of
//! the same files reuses both.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};

use super::error::PackageError;
use super::load::load_knowing;
use super::package::ProblemPackage;
use super::tree::AllowedDeviations;
use crate::ids::ContentHash;
use crate::text;

/// The number of bytes that are read at a time. The first ones decide whether a file is binary.
pub(super) const PIECE_BYTES: usize = 64 << 10;

/// What a file of test data contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Form {
    /// It is no text.
    Binary,
    /// Text in UTF-8 or in marked UTF-16.
    Text(Quirks),
    /// Text in another encoding. The first invalid byte has this offset.
    Undecodable(u64),
}

/// How a text differs from what programs expect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Quirks {
    pub(super) is_utf16: bool,
    pub(super) has_mark: bool,
    pub(super) has_carriage_returns: bool,
    pub(super) lacks_last_break: bool,
}

/// What reading a file has found.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(super) struct Contents {
    pub(super) hash: ContentHash,
    pub(super) form: Form,
    identity: FileIdentity,
}

/// Recognises a file and its hard links, as long as nobody writes to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct FileIdentity {
    inode: u64,
    bytes: u64,
    modified: (i64, i64),
}

/// The contents of a package's test data, by the resolved paths in the package.
///
/// They hold for a copy of hard links too. They must not be used for files that somebody may change
/// in place, such as those of a configured directory.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct KnownFiles(BTreeMap<PathBuf, Contents>);

impl FileIdentity {
    fn of(file: &Metadata) -> Self {
        Self {
            inode: file.ino(),
            bytes: file.len(),
            modified: (file.mtime(), file.mtime_nsec()),
        }
    }
}

impl KnownFiles {
    /// Loads a package without reading the known files, and learns the others.
    ///
    /// # Errors
    /// [`PackageError`] naming the file and the rule it breaks.
    pub fn load(
        &mut self,
        root: &Path,
        leniency: &AllowedDeviations,
    ) -> Result<ProblemPackage, PackageError> {
        let package = load_knowing(root, leniency, self)?;
        self.clone_from(&package.known_files);
        Ok(package)
    }

    /// Returns the hash that a file had when it was read.
    #[must_use]
    pub fn hash_of(&self, path: &Path) -> Option<ContentHash> {
        self.0.get(path).map(|it| it.hash)
    }

    /// Returns the same contents for the files that have these paths in `root` now. The caller
    /// knows that they are equal.
    #[must_use]
    pub fn for_equal_files_in(&self, root: &Path) -> Self {
        let renewed = self.0.iter().filter_map(|(path, contents)| {
            let identity = FileIdentity::of(&fs::metadata(root.join(path)).ok()?);
            Some((
                path.clone(),
                Contents {
                    identity,
                    ..*contents
                },
            ))
        });
        Self(renewed.collect())
    }

    pub(super) fn get(&self, root: &Path, real: &Path) -> Option<&Contents> {
        self.0.get(key(root, real))
    }

    /// Adds the file `real` of the package in `root`. It is read unless `earlier` knows it.
    pub(super) fn add(&mut self, root: &Path, real: &Path, earlier: &Self) -> io::Result<Contents> {
        if let Some(contents) = self.get(root, real) {
            return Ok(*contents);
        }
        let is_unchanged = |known: &&Contents| {
            fs::metadata(real).is_ok_and(|file| FileIdentity::of(&file) == known.identity)
        };
        let contents = match earlier.get(root, real).filter(is_unchanged) {
            Some(known) => *known,
            None => read(&fs::File::open(real)?)?,
        };
        self.0.insert(key(root, real).to_owned(), contents);
        Ok(contents)
    }
}

fn key<'a>(root: &Path, real: &'a Path) -> &'a Path {
    real.strip_prefix(root).unwrap_or(real)
}

/// Returns whether the start of a file has a control character that no text has.
pub(super) fn is_binary(start: &[u8]) -> bool {
    let is_control = |byte: &u8| matches!(byte, 0..=6 | 14..=25 | 28..=31);
    !text::is_utf16(start) && start.iter().any(is_control)
}

pub(super) fn read(file: &fs::File) -> io::Result<Contents> {
    let identity = FileIdentity::of(&file.metadata()?);
    let mut hasher = blake3::Hasher::new();
    let mut scan = None;
    let mut piece = Vec::with_capacity(PIECE_BYTES.min(identity.bytes as usize + 1));
    loop {
        piece.clear();
        file.take(PIECE_BYTES as u64).read_to_end(&mut piece)?;
        hasher.update(&piece);
        scan.get_or_insert_with(|| Scan::new(&piece)).add(&piece);
        if piece.len() < PIECE_BYTES {
            break;
        }
    }
    Ok(Contents {
        hash: ContentHash(*hasher.finalize().as_bytes()),
        form: scan.map_or(Form::Binary, Scan::finish),
        identity,
    })
}

/// Finds the form of a file, piece by piece.
struct Scan {
    form: Form,
    /// The number of bytes that are valid UTF-8.
    checked: u64,
    /// The bytes after them. Between pieces, they are the start of a character.
    unchecked: Vec<u8>,
}

impl Scan {
    fn new(start: &[u8]) -> Self {
        let quirks = Quirks {
            is_utf16: text::is_utf16(start),
            has_mark: text::strip_bom(start).len() < start.len(),
            ..Quirks::default()
        };
        Self {
            form: if is_binary(start) {
                Form::Binary
            } else {
                Form::Text(quirks)
            },
            checked: 0,
            unchecked: Vec::new(),
        }
    }

    fn add(&mut self, piece: &[u8]) {
        let Form::Text(quirks) = &mut self.form else {
            return;
        };
        let Some(last) = piece.last().filter(|_| !quirks.is_utf16) else {
            return;
        };
        quirks.has_carriage_returns |= piece.contains(&b'\r');
        quirks.lacks_last_break = !b"\r\n".contains(last);
        self.unchecked.extend_from_slice(piece);
        let error = std::str::from_utf8(&self.unchecked).err();
        let valid = error.map_or(self.unchecked.len(), |it| it.valid_up_to());
        self.checked += valid as u64;
        self.unchecked.drain(..valid);
        if error.is_some_and(|it| it.error_len().is_some()) {
            self.form = Form::Undecodable(self.checked);
        }
    }

    fn finish(self) -> Form {
        match self.form {
            Form::Text(_) if !self.unchecked.is_empty() => Form::Undecodable(self.checked),
            form => form,
        }
    }
}
