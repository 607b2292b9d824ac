//! Writes the files of a converted package.
//!
//! **Invariant**: a file that several links point to is stored once, so that a small archive cannot
//! fill the disk.

use std::collections::{BTreeMap, HashMap};
use std::fs::{self, Permissions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::packages::error::PackageError;
use crate::packages::tree::{File, PackageTree};
use crate::reserve::DiskSpaceCheckedFile;

/// Writes files below one directory.
pub(super) struct Writer<'a> {
    tree: &'a PackageTree,
    target: &'a Path,
    /// The first copy of each source, by its resolved path and whether it is test data.
    written: HashMap<(PathBuf, bool), PathBuf>,
    /// The source of each input and answer, by its new path.
    pub(super) original_paths: BTreeMap<String, String>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(tree: &'a PackageTree, target: &'a Path) -> Self {
        Self {
            tree,
            target,
            written: HashMap::new(),
            original_paths: BTreeMap::new(),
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

    /// Copies an input or an answer, and returns its size.
    pub(super) fn test_data(&mut self, file: &File, path: &str) -> Result<u64, PackageError> {
        let original = file.path.to_string_lossy().into_owned();
        self.original_paths.insert(path.to_owned(), original);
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
        size.map_err(|source| self.tree.read_error("copy", &file.path, source))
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
    io::copy(&mut from, &mut to)?;
    to.flush()
}
