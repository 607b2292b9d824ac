//! Lists the contents of a package for transfer to another machine: exactly the files that its hash
//! covers, and its directories.

use std::path::{Path, PathBuf};

use super::contents::KnownFiles;
use super::error::PackageError;
use super::hash::{self, DOT_TIMELIMIT};
use super::tree::{AllowedDeviations, Dir, Entry, File, PackageTree};
use crate::ids::ContentHash;

/// A file or directory of a package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageEntry {
    /// Path relative to the package, of UTF-8 parts.
    pub path: PathBuf,
    /// Whether it is a file or a directory.
    pub kind: PackageEntryKind,
}

/// The type of a [`PackageEntry`]. A link is reported as its target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackageEntryKind {
    /// A directory.
    Directory,
    /// A file.
    File {
        /// The resolved path, which is inside the package and contains no links.
        real: PathBuf,
        /// Its size.
        bytes: u64,
        /// Whether it may be executed.
        executable: bool,
    },
}

/// Lists the members of the package in `root` as it is read with `leniency`. The order is
/// deterministic, and each directory precedes its contents.
///
/// # Errors
/// [`PackageError`] if the directory cannot be listed or is not a valid package tree.
pub fn list_package_entries(
    root: &Path,
    leniency: &AllowedDeviations,
) -> Result<Vec<PackageEntry>, PackageError> {
    let tree = PackageTree::open(root, leniency)?;
    let top = tree.root_dir();
    let mut found = Vec::new();
    if let Some(Entry::File(_, file)) = tree.find(&top, DOT_TIMELIMIT)? {
        found.push(member(file));
    }
    walk(&tree, &top, &mut found)?;
    Ok(found)
}

/// Computes the content hash of a directory tree, reading every byte. For a transferred package,
/// this equals the hash from loading the original.
///
/// # Errors
/// [`PackageError`] if the directory cannot be read or is not a valid package tree.
pub fn content_hash(root: &Path) -> Result<ContentHash, PackageError> {
    let tree = PackageTree::open(root, &AllowedDeviations::for_imported())?;
    Ok(hash::package(&tree, &KnownFiles::default())?.package)
}

fn walk(tree: &PackageTree, dir: &Dir, found: &mut Vec<PackageEntry>) -> Result<(), PackageError> {
    for entry in tree.list(dir)? {
        match entry {
            Entry::File(_, file) => found.push(member(file)),
            Entry::Dir(_, dir) => {
                found.push(PackageEntry {
                    path: dir.path.clone(),
                    kind: PackageEntryKind::Directory,
                });
                walk(tree, &dir, found)?;
            }
        }
    }
    Ok(())
}

fn member(file: File) -> PackageEntry {
    PackageEntry {
        path: file.path,
        kind: PackageEntryKind::File {
            real: file.real,
            bytes: file.bytes,
            executable: file.executable,
        },
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[test]
    fn member_list_matches_the_hashed_files_and_resolves_links() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("sum");
        fs::create_dir_all(root.join("data/secret")).unwrap();
        fs::create_dir_all(root.join("submissions/accepted")).unwrap();
        fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
        fs::write(root.join(".timelimit"), "1\n").unwrap();
        fs::write(root.join(".hidden"), "x").unwrap();
        fs::write(root.join("data/secret/1.in"), "12").unwrap();
        fs::write(root.join("run"), "#!/bin/sh\n").unwrap();
        fs::set_permissions(root.join("run"), fs::Permissions::from_mode(0o755)).unwrap();
        symlink("1.in", root.join("data/secret/2.in")).unwrap();
        let real = fs::canonicalize(&root).unwrap();
        let shown: Vec<String> = list_package_entries(&root, &AllowedDeviations::default())
            .unwrap()
            .into_iter()
            .map(|member| match member.kind {
                PackageEntryKind::Directory => format!("{}/", member.path.display()),
                PackageEntryKind::File {
                    real: at,
                    bytes,
                    executable,
                } => format!(
                    "{} {bytes} {executable} at {}",
                    member.path.display(),
                    at.strip_prefix(&real).unwrap().display()
                ),
            })
            .collect();
        assert_eq!(
            shown,
            [
                ".timelimit 2 false at .timelimit",
                "data/",
                "data/secret/",
                "data/secret/1.in 2 false at data/secret/1.in",
                "data/secret/2.in 2 false at data/secret/1.in",
                "problem.yaml 10 false at problem.yaml",
                "run 10 true at run",
                "submissions/",
                "submissions/accepted/",
            ]
        );
    }

    #[test]
    fn content_hash_equals_the_hash_of_the_loaded_package() {
        let package = Path::new(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../testdata/problems/hello"
        ));
        let loaded = crate::packages::load(package).unwrap();
        assert_eq!(content_hash(package).unwrap(), loaded.hash);
    }
}
