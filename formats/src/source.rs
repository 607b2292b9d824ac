//! Gives importers access to the files of a problem, and collects their warnings.
//!
//! **Invariants**: Paths are untrusted. They may use `\` and `..`, but neither a path nor a link
//! leads out of the problem. Text has no byte-order mark and has Unix line endings.

mod archive;
mod content;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use judging::packages::archives::foreign::{is_echo_generator_link, is_safe_to_omit};
use judging::packages::leftovers::keys::{MapContent, remedy_for_unknown_key};
use judging::packages::leftovers::{self, UnusedFile};
use judging::packages::report::{Absent, Resemblance};
use judging::packages::tree::{Dir, Entry, PackageTree};
use judging::packages::{AllowedDeviations, LintRule, PackageError, PackageWarning};
use judging::{one_line, text, yaml};
use serde_json::{Map, Value};

pub use self::archive::Archive;
pub use self::content::Content;
use super::model::{MAX_TESTS, NamedFile, Program};

/// The maximum size of a text that an importer parses.
const MAX_TEXT_BYTES: u64 = 4 << 20;
/// The maximum size of all texts that an importer reads, counting a file each time.
const MAX_TOTAL_TEXT_BYTES: u64 = 256 << 20;
/// The maximum length of a path, and of a message, which may quote the problem.
const MAX_CHARS: usize = 1024;

/// The directory of a problem. Paths are relative to it, and `""` is the directory itself.
#[derive(Debug)]
pub struct ProblemDir {
    tree: PackageTree,
    text_bytes: Cell<u64>,
    dir: PathBuf,
    linked: Vec<PathBuf>,
    /// The identities of the files that were parsed or copied.
    used: RefCell<HashSet<PathBuf>>,
    /// The paths of the members of archives with test data.
    members: RefCell<Vec<String>>,
    /// The paths of the files that the problem's own settings leave out.
    excused: RefCell<HashSet<String>>,
    /// What the problem's settings decide, so that no unused file can be a missing part of it.
    pub(crate) explicit: RefCell<Vec<Resemblance>>,
    /// The subtasks that have points and no tests.
    pub(crate) absent: RefCell<Vec<Absent>>,
    /// The inputs and answers that were copied, by their paths in the package.
    pub(crate) original_paths: RefCell<BTreeMap<String, String>>,
}

impl ProblemDir {
    /// Opens `dir`. Links may point into the resolved directories `linked`.
    pub fn open(dir: &Path, linked: &[PathBuf]) -> Result<Self, PackageError> {
        let leniency = AllowedDeviations {
            linked: linked.to_vec(),
            ..AllowedDeviations::for_imported()
        };
        Ok(Self {
            tree: PackageTree::open(dir, &leniency)?,
            text_bytes: Cell::new(0),
            dir: dir.to_owned(),
            linked: linked.to_vec(),
            used: RefCell::default(),
            members: RefCell::default(),
            excused: RefCell::default(),
            explicit: RefCell::default(),
            absent: RefCell::default(),
            original_paths: RefCell::default(),
        })
    }

    /// Returns the directory.
    pub(crate) fn path(&self) -> &Path {
        &self.dir
    }

    /// Returns the base name of the directory.
    pub fn name(&self) -> &str {
        &self.tree.name
    }

    /// Returns whether `path` is a file. A path that cannot be examined counts as one, so that
    /// reading it reports the cause.
    pub fn is_file(&self, path: &str) -> bool {
        !matches!(self.find(path), Ok(None))
    }

    /// Returns whether `path` is a directory, or cannot be examined.
    pub fn is_dir(&self, path: &str) -> bool {
        matches!(self.entry(path), Ok(Some(Entry::Dir(..))) | Err(_))
    }

    /// Returns the file `path` if it exists.
    pub fn find(&self, path: &str) -> Result<Option<Content>, PackageError> {
        Ok(match self.entry(path)? {
            Some(Entry::File(_, file)) => Some(Content::of_file(file)),
            _ => None,
        })
    }

    /// Returns the file `path`, which must exist.
    pub fn file(&self, path: &str) -> Result<Content, PackageError> {
        let found = self.find(path)?;
        found.ok_or_else(|| self.error(path, "the file is missing"))
    }

    /// Returns the file `path` under its base name.
    pub fn named_file(&self, path: &str) -> Result<NamedFile, PackageError> {
        Ok(NamedFile::new(base_name(path), self.file(path)?))
    }

    /// Returns the file `path` as a program.
    pub fn program(&self, path: &str) -> Result<Program, PackageError> {
        Ok(Program::new(base_name(path), self.file(path)?))
    }

    /// Returns the files directly in `dir`, sorted by name, without hidden ones. A missing
    /// directory has none.
    pub fn files(&self, dir: &str) -> Result<Vec<NamedFile>, PackageError> {
        let files = self.list(dir)?.into_iter().filter_map(|entry| match entry {
            Entry::File(name, file) => Some(NamedFile::new(name, Content::of_file(file))),
            Entry::Dir(..) => None,
        });
        Ok(files.collect())
    }

    /// Returns the sorted names of the directories directly in `dir`.
    pub fn dirs(&self, dir: &str) -> Result<Vec<String>, PackageError> {
        let dirs = self.list(dir)?.into_iter().filter_map(|entry| match entry {
            Entry::Dir(name, _) => Some(name),
            Entry::File(..) => None,
        });
        Ok(dirs.collect())
    }

    /// Returns all files below `dir`, sorted and named by their paths relative to it.
    pub fn files_below(&self, dir: &str) -> Result<Vec<NamedFile>, PackageError> {
        let mut files = Vec::new();
        let mut pending = vec![(String::new(), self.list(dir)?)];
        while let Some((above, entries)) = pending.pop() {
            for entry in entries {
                let name = format!("{above}{}", entry.name());
                match entry {
                    Entry::File(_, it) => files.push(NamedFile::new(name, Content::of_file(it))),
                    Entry::Dir(_, it) => pending.push((name + "/", self.entries(&it)?)),
                }
            }
        }
        files.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(files)
    }

    /// Reads the file `path` like [`Self::text_of`]. It may have 4 MiB.
    pub fn text(&self, path: &str) -> Result<String, PackageError> {
        self.text_of(&self.file(path)?)
    }

    /// Reads settings or a statement. A file that is neither UTF-8 nor marked is refused.
    pub fn text_of(&self, content: &Content) -> Result<String, PackageError> {
        let refused = |message: String| self.error(content.path(), message);
        let bytes = self.text_bytes_of(content)?;
        let text = text::decode(&bytes).map_err(|error| refused(error.to_string()))?;
        text::check_no_nul(&text).map_err(refused)?;
        Ok(with_line_feeds(&text))
    }

    /// Reads a source in any encoding, to search it for ASCII. Other letters may be replaced.
    pub fn searchable_text_of(&self, content: &Content) -> Result<String, PackageError> {
        let (text, _) = text::decode_lossy(&self.text_bytes_of(content)?);
        Ok(with_line_feeds(&text))
    }

    /// Changes the ASCII parts of a source in any encoding, and keeps its other bytes. Returns
    /// `None` if `edit` does.
    pub(crate) fn edit_source(
        &self,
        content: &Content,
        edit: impl FnOnce(&str) -> Result<Option<String>, PackageError>,
    ) -> Result<Option<Content>, PackageError> {
        let bytes = self.text_bytes_of(content)?;
        if let Ok(text) = text::decode(&bytes) {
            return Ok(edit(&with_line_feeds(&text))?.map(Content::from_bytes));
        }
        // Each byte is edited as one character, and becomes the same byte again.
        let bytes = text::strip_bom(&bytes).iter().copied();
        let text = String::from_iter(bytes.map(char::from));
        let Some(edited) = edit(&with_line_feeds(&text))? else {
            return Ok(None);
        };
        let bytes = edited.chars().filter_map(|it| u8::try_from(it).ok());
        Ok(Some(Content::from_bytes(Vec::from_iter(bytes))))
    }

    fn text_bytes_of(&self, content: &Content) -> Result<Vec<u8>, PackageError> {
        self.mark_used(content);
        let path = Path::new(content.path());
        let bytes = content.read_prefix(MAX_TEXT_BYTES + 1);
        let bytes = bytes.map_err(|cause| self.tree.read_error("read", path, cause))?;
        if bytes.len() as u64 > MAX_TEXT_BYTES {
            return Err(self.tree.limit_error(path, "bytes", MAX_TEXT_BYTES));
        }
        self.text_bytes.update(|total| total + bytes.len() as u64);
        if self.text_bytes.get() > MAX_TOTAL_TEXT_BYTES {
            return Err(self.limit_error(
                "",
                "bytes of settings and sources",
                MAX_TOTAL_TEXT_BYTES,
            ));
        }
        Ok(bytes)
    }

    /// Reads a YAML map. Convert its scalars with the functions of [`judging::yaml`].
    pub fn yaml(&self, path: &str) -> Result<Map<String, Value>, PackageError> {
        let text = self.text(path)?;
        yaml::parse_untrusted(&text).map_err(|reason| PackageError::Yaml {
            path: self.shown(path),
            reason,
        })
    }

    /// Reads a JSON object.
    pub fn json(&self, path: &str) -> Result<Map<String, Value>, PackageError> {
        serde_json::from_str(&self.text(path)?)
            .map_err(|cause| self.error(path, format!("is not a valid JSON object: {cause}")))
    }

    /// Opens the zip archive `path`.
    pub fn archive(&self, path: &str) -> Result<Archive, PackageError> {
        match self.entry(path)? {
            Some(Entry::File(_, file)) => Archive::open(&file).map_err(|why| self.error(path, why)),
            _ => Err(self.error(path, "the archive is missing")),
        }
    }

    /// Opens the zip archive `path`, whose members count as files of the problem.
    pub(crate) fn data_archive(&self, path: &str) -> Result<Archive, PackageError> {
        let archive = self.archive(path)?;
        self.mark_used(&self.file(path)?);
        let members = archive.names().filter_map(|name| archive.find(name));
        self.members
            .borrow_mut()
            .extend(members.map(|it| it.path().to_owned()));
        Ok(archive)
    }

    /// Records that a file has an effect on the package.
    pub(crate) fn mark_used(&self, content: &Content) {
        self.used.borrow_mut().extend(content.canonical_path());
    }

    /// Records that the original system does not use the file `path` either.
    pub(crate) fn excuse(&self, path: &str) {
        self.excused.borrow_mut().insert(path.to_owned());
    }

    pub(crate) fn is_excused(&self, path: &str) -> bool {
        self.excused.borrow().contains(path)
    }

    /// Returns the files that were neither parsed nor copied.
    pub(crate) fn leftovers(&self) -> Result<Vec<UnusedFile>, PackageError> {
        let used = self.used.borrow();
        let mut found =
            leftovers::find_unused_files(&self.dir, &self.linked, |it| used.contains(it))?;
        found.retain(|it| !(it.is_under_any_of("gen") && self.is_echo(&it.path)));
        for path in self.members.take() {
            if !used.contains(Path::new(&path))
                && !path.split('/').any(leftovers::is_ignorable_name)
            {
                found.push(UnusedFile { path, real: None });
            }
        }
        Ok(found)
    }

    /// Returns whether the generator `path` is a link to `echo`, or a file that stands for one.
    pub(crate) fn is_echo(&self, path: &str) -> bool {
        let target = match std::fs::read_link(self.dir.join(path)) {
            Ok(target) => Some(target.into_os_string().into_encoded_bytes()),
            Err(_) => self.file(path).ok().and_then(|it| it.read_prefix(32).ok()),
        };
        target.is_some_and(|it| is_echo_generator_link(path, String::from_utf8_lossy(&it).trim()))
    }

    /// Returns the error for a fault in the file `path`.
    pub fn error(&self, path: &str, message: impl Into<String>) -> PackageError {
        PackageError::Rule {
            path: self.shown(path),
            rule: printable(&message.into()),
        }
    }

    /// Returns the error `PATH: cannot be imported: REASON` for what cannot be judged exactly.
    pub fn unsupported_error(&self, path: &str, reason: impl Into<String>) -> PackageError {
        PackageError::Unsupported {
            path: self.shown(path),
            reason: printable(&reason.into()),
        }
    }

    /// Returns the error `PATH has more than LIMIT WHAT`.
    pub fn limit_error(&self, path: &str, what: &'static str, limit: u64) -> PackageError {
        let path = self.shown(path);
        PackageError::TooMany { path, what, limit }
    }

    /// Fails if the file `path` asks for more than [`MAX_TESTS`] tests.
    pub fn check_test_count(&self, path: &str, count: usize) -> Result<(), PackageError> {
        if count > MAX_TESTS {
            return Err(self.limit_error(path, "tests", MAX_TESTS as u64));
        }
        Ok(())
    }

    /// Reports an omission that changes no verdict, under the general rule [`LintRule::Value`].
    pub fn warn(&self, path: &str, message: impl Into<String>) {
        self.warn_as(path, LintRule::Value, message);
    }

    /// Like [`Self::warn`], for an omission that has a more specific rule.
    pub(crate) fn warn_as(&self, path: &str, rule: LintRule, message: impl Into<String>) {
        let message = printable(&message.into());
        self.tree.warn(printable(path).as_ref(), rule, message);
    }

    /// Warns about those `keys` of the file `path` that are in none of `known`, which are lists of
    /// words. The report of the import lists them.
    pub(crate) fn warn_unknown<'k>(
        &self,
        path: &str,
        keys: impl Iterator<Item = &'k str>,
        known: &[&str],
        content: MapContent,
    ) {
        let known = Vec::from_iter(known.iter().flat_map(|list| list.split_whitespace()));
        for key in keys.filter(|key| !known.contains(key)) {
            let key = printable(&format!("{key:.200}"));
            let message = format!("the unknown key \"{key}\" is ignored");
            let remedy = remedy_for_unknown_key(&key, &known, content);
            let path = printable(path);
            self.tree
                .warn_of_name(path.as_ref(), LintRule::UnknownKey, &key, message, remedy);
        }
    }

    /// Warns about a key of the file `path` that is ignored although it could change a verdict.
    pub(crate) fn warn_ignored(&self, path: &str, key: &str, message: &str, remedy: &str) {
        self.tree.warn_of_name(
            printable(path).as_ref(),
            LintRule::UnusedKey,
            key,
            printable(message),
            Some(printable(remedy)),
        );
    }

    /// Records that the file `path` gives points to a `subtask` without tests.
    pub(crate) fn note_unreachable_points(&self, path: &str, subtask: &str) {
        let reason = format!("{subtask} has no testcase, so nobody can earn its points");
        self.absent.borrow_mut().push(Absent {
            path: path.to_owned(),
            reason: printable(&reason),
        });
    }

    /// Returns the warnings.
    pub fn into_warnings(self) -> Vec<PackageWarning> {
        self.tree.into_warnings_and_ignored_paths().0
    }

    /// Returns a path as messages show it.
    pub(crate) fn shown(&self, path: &str) -> PathBuf {
        match path {
            "" => self.name().into(),
            _ => self.tree.display_path(printable(path).as_ref()),
        }
    }

    fn list(&self, dir: &str) -> Result<Vec<Entry>, PackageError> {
        match self.entry(dir)? {
            Some(Entry::Dir(_, dir)) => self.entries(&dir),
            _ => Ok(Vec::new()),
        }
    }

    fn entries(&self, dir: &Dir) -> Result<Vec<Entry>, PackageError> {
        let mut names = self.tree.entry_names(dir)?;
        let litter = ["__MACOSX", "__pycache__", "Thumbs.db", "desktop.ini"];
        names.retain(|name| !litter.contains(&name.as_str()));
        let mut entries = Vec::new();
        for name in names {
            let path = dir.path.join(&name).to_string_lossy().into_owned();
            match self.tree.find(dir, &name) {
                Err(PackageError::EscapingLink { .. }) if self.is_echo(&path) => {}
                Err(PackageError::EscapingLink { .. }) if is_safe_to_omit(&path) => {
                    self.warn(&path, "is a link out of the problem and is left out");
                }
                found => entries.extend(found?),
            }
        }
        Ok(entries)
    }

    fn entry(&self, path: &str) -> Result<Option<Entry>, PackageError> {
        let invalid = |why| self.error("", format!("the path \"{path:.200}\" {why}"));
        let mut found = Some(Entry::Dir(String::new(), self.tree.root_dir()));
        for part in parts(path).map_err(invalid)? {
            let Some(Entry::Dir(_, dir)) = &found else {
                return Ok(None);
            };
            found = self.tree.find(dir, part)?;
        }
        Ok(found)
    }
}

/// Returns the last part of a path.
#[must_use]
pub fn base_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}

/// Splits a relative path and resolves `.` and `..` in it.
fn parts(path: &str) -> Result<Vec<&str>, &'static str> {
    const ESCAPES: &str = "leads out of the package";
    if path.len() > MAX_CHARS || path.contains('\0') {
        return Err("is too long or contains a NUL byte");
    }
    if matches!(path.as_bytes(), [b'/' | b'\\', ..] | [_, b':', ..]) {
        return Err(ESCAPES);
    }
    let mut parts = Vec::new();
    for part in path.split(['/', '\\']) {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop().ok_or(ESCAPES)?,
            _ => parts.push(part),
        }
    }
    Ok(parts)
}

fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

/// Shortens a message and removes the control characters that a terminal would obey.
fn printable(text: &str) -> String {
    one_line::cleaned(&format!("{text:.MAX_CHARS$}"))
}
