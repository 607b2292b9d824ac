//! Writes the files of a package.
//!
//! **Invariants**: Every path is valid in a package, so none leaves it or is ignored later. A file
//! that is used many times is stored once, but counts each time, because hashing and transferring
//! the package read it each time.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use judging::packages::archives::ArchiveLimits;
use judging::packages::normalising::{copy_normalizing_text, copy_test_data};
use judging::packages::plain::copying::{create_package_file, create_parent};
use judging::packages::{IO_FILE_NAME_RULE, PackageError, is_valid_io_file_name};
use serde_json::{Map, Value};

use super::yaml;
use crate::WORK_DIR;
use crate::finishing::ORIGINALS_DIR;
use crate::model::{Content, DataKind, Program};
use crate::source::ProblemDir;

/// How often the files of a problem may be repeated on average, beyond
/// [`ArchiveLimits::free_bytes`].
const MAX_REPEATS: u64 = 16;
/// The maximum number of parts of a path.
const MAX_DEPTH: usize = 24;

/// A package that is being written.
pub(crate) struct Output<'a> {
    source: &'a ProblemDir,
    target: &'a Path,
    max_bytes: u64,
    stored_bytes: u64,
    repeated_bytes: u64,
    files: usize,
    /// The first copy of each file, for each way of normalising it.
    written: HashMap<(PathBuf, Option<DataKind>), String>,
    settings: BTreeMap<String, Map<String, Value>>,
    types: Vec<&'static str>,
}

impl<'a> Output<'a> {
    pub(crate) fn new(source: &'a ProblemDir, target: &'a Path, max_bytes: u64) -> Self {
        Self {
            source,
            target,
            max_bytes,
            stored_bytes: 0,
            repeated_bytes: 0,
            files: 0,
            written: HashMap::new(),
            settings: BTreeMap::new(),
            types: Vec::new(),
        }
    }

    /// Writes a generated file.
    pub(crate) fn text(&mut self, path: &str, text: &str) -> Result<(), PackageError> {
        self.data(path, &Content::from_bytes(text), DataKind::Binary)
    }

    /// Copies a source, image or attachment. It is normalised if it is text.
    pub(crate) fn copy(&mut self, path: &str, content: &Content) -> Result<(), PackageError> {
        self.transfer(path, content, None)
    }

    /// Copies an input or an answer.
    pub(crate) fn data(
        &mut self,
        path: &str,
        content: &Content,
        kind: DataKind,
    ) -> Result<(), PackageError> {
        if !content.path().is_empty() {
            let mut originals = self.source.original_paths.borrow_mut();
            originals.insert(path.to_owned(), content.path().to_owned());
        }
        self.transfer(path, content, Some(kind))
    }

    /// Copies the files of a program into `dir`.
    pub(crate) fn program(&mut self, dir: &str, program: &Program) -> Result<(), PackageError> {
        let mut files = program.files.iter();
        files.try_for_each(|file| self.copy(&format!("{dir}/{}", file.name), &file.content))
    }

    /// Sets a key of the YAML file `path`. A map is merged into the map that the key has.
    pub(crate) fn set(&mut self, path: &str, key: &str, value: Value) {
        let settings = self.settings.entry(path.to_owned()).or_default();
        match (settings.entry(key).or_insert(Value::Null), value) {
            (Value::Object(old), Value::Object(new)) => old.extend(new),
            (old, new) => *old = new,
        }
    }

    /// Adds a word to the `type` of the problem.
    pub(crate) fn add_type(&mut self, word: &'static str) {
        if !self.types.contains(&word) {
            self.types.push(word);
            self.set("problem.yaml", "type", self.types.clone().into());
        }
    }

    /// Returns the error for a fault of the problem as a whole.
    pub(crate) fn error(&self, message: impl Into<String>) -> PackageError {
        self.source.error("", message)
    }

    /// Reports an omission that changes no verdict.
    pub(crate) fn warn(&self, message: impl Into<String>) {
        self.source.warn("", message);
    }

    /// Writes the YAML files.
    pub(crate) fn close(mut self) -> Result<(), PackageError> {
        let mut files = std::mem::take(&mut self.settings).into_iter();
        files.try_for_each(|(path, settings)| self.text(&path, &yaml::document(&settings)))
    }

    fn transfer(
        &mut self,
        path: &str,
        content: &Content,
        kind: Option<DataKind>,
    ) -> Result<(), PackageError> {
        if !is_path(path) {
            let rule = format!("cannot be stored as \"{path}\"; it needs {IO_FILE_NAME_RULE}");
            return Err(self.source.error(content.path(), rule));
        }
        self.source.mark_used(content);
        let key = content.canonical_path().map(|identity| (identity, kind));
        let first = key.as_ref().and_then(|key| self.written.get(key)).cloned();
        self.count(content.size(), first.is_some())?;
        let written = match first {
            Some(first) => self.link(&first, path),
            None => self.store(content, path, kind),
        };
        self.written.extend(key.map(|key| (key, path.to_owned())));
        written.map_err(|source| match source.kind() {
            io::ErrorKind::AlreadyExists => self.error(format!("two files would become {path}")),
            _ => PackageError::Read {
                step: "convert",
                path: self.source.shown(content.path()),
                source,
            },
        })
    }

    /// Writes a file. Test data that this converts also leaves its original.
    fn store(&self, content: &Content, path: &str, kind: Option<DataKind>) -> io::Result<()> {
        let is_changed = store(content, &self.target.join(path), kind)?;
        if is_changed {
            store(content, &self.original_of(path), Some(DataKind::Binary))?;
        }
        Ok(())
    }

    fn link(&self, first: &str, path: &str) -> io::Result<()> {
        let link = |from: PathBuf, to: PathBuf| {
            create_parent(&to)?;
            fs::hard_link(from, to)
        };
        link(self.target.join(first), self.target.join(path))?;
        if self.original_of(first).exists() {
            link(self.original_of(first), self.original_of(path))?;
        }
        Ok(())
    }

    fn original_of(&self, path: &str) -> PathBuf {
        self.target.join(WORK_DIR).join(ORIGINALS_DIR).join(path)
    }

    fn count(&mut self, bytes: u64, is_repeated: bool) -> Result<(), PackageError> {
        let bounds = ArchiveLimits::default();
        let total = match is_repeated {
            true => &mut self.repeated_bytes,
            false => &mut self.stored_bytes,
        };
        *total = total.saturating_add(bytes);
        self.files += 1;
        let all = self.stored_bytes.saturating_add(self.repeated_bytes);
        let repeats = self.stored_bytes.saturating_mul(MAX_REPEATS);
        let repeats = repeats.saturating_add(bounds.free_bytes);
        for (what, count, limit) in [
            ("files", self.files as u64, bounds.entries as u64),
            ("bytes after conversion", all, self.max_bytes),
            ("bytes in repeated files", self.repeated_bytes, repeats),
        ] {
            if count > limit {
                return Err(self.source.limit_error("", what, limit));
            }
        }
        Ok(())
    }
}

/// Returns whether a package may have a file with this relative path.
pub(crate) fn is_path(path: &str) -> bool {
    path.split('/').count() <= MAX_DEPTH && path.split('/').all(is_valid_io_file_name)
}

/// Returns whether it has converted test data.
fn store(content: &Content, target: &Path, kind: Option<DataKind>) -> io::Result<bool> {
    // Archives from Windows have no execute bits, so the name decides.
    let is_script = target.ends_with("build") || target.ends_with("run");
    let mut to = BufWriter::new(create_package_file(target, is_script)?);
    let is_changed = content.read_with(|from| match kind {
        Some(kind) => kind.copy(from, &mut to),
        None => copy_normalizing_text(from, &mut to, is_binary).map(|_| false),
    })?;
    to.flush()?;
    Ok(is_changed)
}

impl DataKind {
    /// Copies an input or an answer, and normalises it. Returns whether that has changed it.
    ///
    /// # Errors
    /// If reading or writing fails.
    pub fn copy(self, from: &mut dyn io::Read, to: &mut impl Write) -> io::Result<bool> {
        match self {
            Self::Binary => io::copy(from, to).map(|_| false),
            Self::Text => copy_test_data(from, to),
            Self::Lines => copy_normalizing_text(from, to, |_| false)?.end_last_line(to),
        }
    }
}

/// PDF and PostScript may begin like text, but contain offsets and binary data.
fn is_binary(start: &[u8]) -> bool {
    start.starts_with(b"%PDF") || start.starts_with(b"%!") || start.iter().any(|byte| *byte < 7)
}
