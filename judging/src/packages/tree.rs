//! Walks a package directory in sorted order, within size limits and without leaving it.
//!
//! **Invariant**: Every returned path is resolved, and is inside the package or in a directory that
//! its owner allowed. Files with names that the format forbids are ignored (2025-09, "General
//! requirements").

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use bincode::enc::write::SizeWriter;
use bincode::{Decode, Encode};

use super::error::{PackageError, PackageWarning};
use super::lint_rules::LintRule;
use super::revision::Revision;
use super::warnings::Warnings;
use crate::text;

/// The maximum number of files and directories. A link counts each time it is followed.
pub(crate) const MAX_ENTRIES: u64 = 1_000_000;
/// The maximum directory depth.
pub(crate) const MAX_DEPTH: usize = 32;
/// The maximum size of a text file that is read into memory.
const MAX_TEXT: u64 = 4 << 20;
/// The maximum size of all settings, counting one again for each testcase or program that has it.
const MAX_EXPANDED_BYTES: u64 = 64 << 20;
/// Linux's `ELOOP`, the error for a loop of symbolic links.
const ELOOP: i32 = 40;

/// The deviations from the format that are allowed when a package is read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AllowedDeviations {
    /// Whether files with forbidden names are included. This is for packages that were imported
    /// before names were checked.
    pub all_names: bool,
    /// The resolved directories outside the package that its links may point to.
    pub linked: Vec<PathBuf>,
    /// The revision of the format that reads a package which states none.
    pub revision: Revision,
}

impl AllowedDeviations {
    /// Returns the settings for packages that are already imported, so that their contents do not
    /// change.
    #[must_use]
    pub fn for_imported() -> Self {
        Self {
            all_names: true,
            linked: Vec::new(),
            revision: Revision::FIRST,
        }
    }
}

/// An open package.
#[derive(Debug)]
pub struct PackageTree {
    /// The base name of the directory, before links are resolved.
    pub name: String,
    root: PathBuf,
    leniency: AllowedDeviations,
    entries: Cell<u64>,
    expanded_bytes: Cell<u64>,
    warnings: RefCell<Warnings>,
    /// The paths that are ignored because of their names, relative to the package.
    misnamed: RefCell<BTreeSet<PathBuf>>,
    /// The first text that could not be decoded, with the line of its first lost letter.
    pub(super) undecodable: OnceCell<(PathBuf, usize)>,
    /// The revision of the format that reads it.
    pub(super) revision: Revision,
    /// Whether [`PackageTree::is_revised`] was asked.
    pub(super) depends_on_revision: Cell<bool>,
}

/// A directory of the package.
#[derive(Clone, Debug)]
pub struct Dir {
    /// The path relative to the package, before links are resolved.
    pub path: PathBuf,
    /// Resolved paths of this directory and all above it.
    chain: Vec<PathBuf>,
}

/// A file of the package.
#[derive(Clone, Debug)]
pub struct File {
    /// The path relative to the package, before links are resolved.
    pub path: PathBuf,
    /// The resolved path.
    pub real: PathBuf,
    /// Its size.
    pub bytes: u64,
    pub(crate) executable: bool,
}

/// A member of a directory, with its base name.
#[derive(Clone, Debug)]
pub enum Entry {
    /// A file with its name.
    File(String, File),
    /// A directory with its name.
    Dir(String, Dir),
}

impl Entry {
    /// Returns the name within its directory.
    pub fn name(&self) -> &str {
        match self {
            Self::File(name, _) | Self::Dir(name, _) => name,
        }
    }
}

impl PackageTree {
    /// Opens the directory of a package.
    pub fn open(root: &Path, leniency: &AllowedDeviations) -> Result<Self, PackageError> {
        let read = |step| {
            move |source| PackageError::Read {
                step,
                path: root.to_owned(),
                source,
            }
        };
        let real = root.canonicalize().map_err(read("open"))?;
        if !real.is_dir() {
            return Err(read("list")(io::Error::from(io::ErrorKind::NotADirectory)));
        }
        let name = root.file_name().or_else(|| real.file_name());
        Ok(Self {
            name: name.map_or_else(String::new, |name| name.to_string_lossy().into_owned()),
            root: real,
            leniency: leniency.clone(),
            entries: Cell::new(0),
            expanded_bytes: Cell::new(0),
            warnings: RefCell::default(),
            misnamed: RefCell::default(),
            undecodable: OnceCell::new(),
            revision: leniency.revision,
            depends_on_revision: Cell::new(false),
        })
    }

    /// Returns whether the latest revision reads the package. Ask only after finding something that
    /// the revisions read differently, because the package then has to state its revision.
    pub fn is_revised(&self) -> bool {
        self.depends_on_revision.set(true);
        self.revision == Revision::LATEST
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// Returns a path as messages show it, starting with the package name.
    pub fn display_path(&self, path: &Path) -> PathBuf {
        Path::new(&self.name).join(path)
    }

    /// Records a warning about a file.
    pub fn warn(&self, path: &Path, rule: LintRule, message: impl Into<String>) {
        self.add_warning(PackageWarning {
            path: self.display_path(path),
            rule,
            name: None,
            message: message.into(),
            remedy: None,
        });
    }

    /// Records a warning about a name that is unknown or ignored. With a `remedy`, it is a key that
    /// could change a verdict or reveal a secret.
    pub fn warn_of_name(
        &self,
        path: &Path,
        rule: LintRule,
        name: &str,
        message: String,
        remedy: Option<String>,
    ) {
        self.add_warning(PackageWarning {
            path: self.display_path(path),
            rule,
            name: Some(name.to_owned()),
            message,
            remedy,
        });
    }

    fn add_warning(&self, warning: PackageWarning) {
        self.warnings.borrow_mut().add(&self.name, warning);
    }

    pub(crate) fn first_warning(&self) -> Option<PackageWarning> {
        self.warnings.borrow().all.first().cloned()
    }

    /// Returns the warnings, and the paths that were ignored because of their names.
    pub fn into_warnings_and_ignored_paths(self) -> (Vec<PackageWarning>, BTreeSet<PathBuf>) {
        (self.warnings.into_inner().all, self.misnamed.into_inner())
    }

    /// Returns the first path below `dir` that was ignored because of its name.
    pub(crate) fn misnamed_in(&self, dir: &Dir) -> Option<PathBuf> {
        let misnamed = self.misnamed.borrow();
        let found = misnamed.iter().find(|path| path.starts_with(&dir.path));
        found.map(|path| self.display_path(path))
    }

    /// Records that a path is ignored because of its name.
    pub(crate) fn misname(&self, path: &Path, message: &str) {
        self.warn(path, LintRule::FileName, message);
        self.misnamed.borrow_mut().insert(path.to_owned());
    }

    /// Returns the root directory.
    pub fn root_dir(&self) -> Dir {
        Dir {
            path: PathBuf::new(),
            chain: vec![self.root.clone()],
        }
    }

    /// Returns the member `name` of a directory. This also finds names that start with a dot.
    pub fn find(&self, dir: &Dir, name: &str) -> Result<Option<Entry>, PackageError> {
        self.entry(dir, name)
    }

    pub(crate) fn find_dir(&self, dir: &Dir, name: &str) -> Result<Option<Dir>, PackageError> {
        Ok(match self.find(dir, name)? {
            Some(Entry::Dir(_, found)) => Some(found),
            Some(Entry::File(_, file)) => {
                self.warn(
                    &file.path,
                    LintRule::Value,
                    "is a file where a directory is expected; it is ignored",
                );
                None
            }
            None => None,
        })
    }

    pub(crate) fn find_file(&self, dir: &Dir, name: &str) -> Result<Option<File>, PackageError> {
        Ok(match self.find(dir, name)? {
            Some(Entry::File(_, file)) => Some(file),
            Some(Entry::Dir(_, found)) => {
                self.warn(
                    &found.path,
                    LintRule::Value,
                    "is a directory where a file is expected; it is ignored",
                );
                None
            }
            None => None,
        })
    }

    /// The members of a directory, sorted by name, without those that are to be ignored.
    pub(crate) fn list(&self, dir: &Dir) -> Result<Vec<Entry>, PackageError> {
        let names = self.entry_names(dir)?;
        let entries = names
            .iter()
            .filter_map(|name| self.entry(dir, name).transpose());
        entries.collect()
    }

    /// The sorted names in a directory, without those that are to be ignored.
    pub fn entry_names(&self, dir: &Dir) -> Result<Vec<String>, PackageError> {
        let real = dir.chain.last().unwrap_or(&self.root);
        let failed = |source| self.read_error("list", &dir.path, source);
        let mut names = Vec::new();
        for entry in fs::read_dir(real).map_err(failed)? {
            match entry.map_err(failed)?.file_name().into_string() {
                Ok(name) if name.starts_with(['.', '-']) => {}
                Ok(name) if !self.leniency.all_names && !is_name(&name) => {
                    self.misname(&dir.path.join(name), "is ignored because of its name, which may only contain letters, digits, dots, dashes and underscores");
                }
                Ok(name) => names.push(name),
                Err(name) => self.warn(
                    &dir.path.join(name),
                    LintRule::Encoding,
                    "has a name that is not UTF-8; it is ignored",
                ),
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    fn entry(&self, dir: &Dir, name: &str) -> Result<Option<Entry>, PackageError> {
        let path = dir.path.join(name);
        let named = dir.chain.last().unwrap_or(&self.root).join(name);
        let metadata = match fs::symlink_metadata(&named) {
            Ok(metadata) => metadata,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(self.read_error("read", &path, error)),
        };
        self.count(&path)?;
        let (real, metadata) = if metadata.is_symlink() {
            match self.resolve(&named, &path)? {
                Some(real) => {
                    let metadata = fs::metadata(&real)
                        .map_err(|error| self.read_error("read", &path, error))?;
                    (real, metadata)
                }
                None => return Ok(None),
            }
        } else {
            (named, metadata)
        };
        let name = name.to_owned();
        if metadata.is_dir() {
            if dir.chain.contains(&real) {
                return Err(PackageError::LinkLoop {
                    path: self.display_path(&path),
                });
            }
            if dir.chain.len() >= MAX_DEPTH {
                return Err(self.limit_error(&path, "levels of directories", MAX_DEPTH as u64));
            }
            let chain = dir.chain.iter().cloned().chain([real]).collect();
            return Ok(Some(Entry::Dir(name, Dir { path, chain })));
        }
        if !metadata.is_file() {
            return Err(PackageError::SpecialFile {
                path: self.display_path(&path),
            });
        }
        let file = File {
            path,
            real,
            bytes: metadata.len(),
            executable: metadata.permissions().mode() & 0o111 != 0,
        };
        Ok(Some(Entry::File(name, file)))
    }

    /// Resolves a link. Returns `None` for a dangling link whose target would be inside the
    /// package.
    fn resolve(&self, named: &Path, path: &Path) -> Result<Option<PathBuf>, PackageError> {
        let escapes = || PackageError::EscapingLink {
            path: self.display_path(path),
        };
        match named.canonicalize() {
            Ok(real) if self.may_have(&real) => Ok(Some(real)),
            Ok(_) => Err(escapes()),
            Err(error) if error.raw_os_error() == Some(ELOOP) => Err(PackageError::LinkLoop {
                path: self.display_path(path),
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let target =
                    fs::read_link(named).map_err(|error| self.read_error("read", path, error))?;
                let above = named.parent().unwrap_or(&self.root);
                if !self.may_have(&normal(&above.join(target))) {
                    return Err(escapes());
                }
                self.warn(
                    path,
                    LintRule::DanglingLink,
                    "is a dangling symbolic link; it is ignored",
                );
                Ok(None)
            }
            Err(error) => Err(self.read_error("resolve the symbolic link", path, error)),
        }
    }

    /// Returns whether a link may point to `path`.
    fn may_have(&self, path: &Path) -> bool {
        let mut places = self.leniency.linked.iter().chain([&self.root]);
        places.any(|place| path.starts_with(place))
    }

    fn count(&self, path: &Path) -> Result<(), PackageError> {
        self.entries.set(self.entries.get() + 1);
        if self.entries.get() > MAX_ENTRIES {
            return Err(self.limit_error(path, "files", MAX_ENTRIES));
        }
        Ok(())
    }

    /// Counts settings that were inherited or expanded. A small package could otherwise fill the
    /// memory with copies of them.
    pub(super) fn count_expanded(
        &self,
        path: &Path,
        settings: impl Encode,
    ) -> Result<(), PackageError> {
        let mut size = SizeWriter::default();
        // Only a path that is not UTF-8 cannot be encoded. What precedes it still counts.
        let _ = bincode::encode_into_writer(settings, &mut size, bincode::config::legacy());
        let total = self.expanded_bytes.get() + size.bytes_written as u64;
        self.expanded_bytes.set(total);
        if total > MAX_EXPANDED_BYTES {
            let what = "bytes of expanded settings, together with the rest of the package";
            return Err(self.limit_error(path, what, MAX_EXPANDED_BYTES));
        }
        Ok(())
    }

    /// Reads a whole text file and removes a byte-order mark. UTF-16 is decoded with a warning.
    /// Invalid bytes are replaced, because a stored version must load. The gate refuses them.
    pub(crate) fn text(&self, file: &File) -> Result<String, PackageError> {
        let failed = |source| self.read_error("read", &file.path, source);
        let mut bytes = Vec::new();
        let opened = fs::File::open(&file.real).map_err(failed)?;
        opened
            .take(MAX_TEXT + 1)
            .read_to_end(&mut bytes)
            .map_err(failed)?;
        if bytes.len() as u64 > MAX_TEXT {
            return Err(self.limit_error(&file.path, "bytes", MAX_TEXT));
        }
        let (text, error) = text::decode_lossy(&bytes);
        if let Some(error) = error {
            let first = || (file.path.clone(), error.line);
            self.undecodable.get_or_init(first);
        } else if text::is_utf16(&bytes) {
            let message = "is UTF-16, but the format requires UTF-8";
            self.warn(&file.path, LintRule::Encoding, message);
        }
        Ok(text)
    }

    /// Returns the error for a file that could not be read.
    pub fn read_error(&self, step: &'static str, path: &Path, source: io::Error) -> PackageError {
        PackageError::Read {
            step,
            path: self.display_path(path),
            source,
        }
    }

    /// Returns the error for an exceeded limit.
    pub fn limit_error(&self, path: &Path, what: &'static str, limit: u64) -> PackageError {
        PackageError::TooMany {
            path: self.display_path(path),
            what,
            limit,
        }
    }
}

/// Returns whether a file or directory in a package may have this name:
/// `^[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,254}$`. `lint` reports the stricter rules of the legacy formats.
pub(crate) fn is_name(name: &str) -> bool {
    let word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    let mut bytes = name.bytes();
    bytes.next().is_some_and(word) && bytes.all(|byte| word(byte) || b".-".contains(&byte))
}

/// Removes `.` and `..` from a path lexically, without accessing the file system.
fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                normal.pop();
            }
            Component::CurDir => {}
            part => normal.push(part),
        }
    }
    normal
}
