//! Copies small toolchain files from outside `/usr` into the sandbox root.
//!
//! A copy is made once per slot, whereas a mount slows down every sandbox.
//!
//! **Invariant:** only world-readable files are copied, because this code may run as root.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::host::HostFs;
use super::plan::GeneratedRootFile;

/// The limit on all copies together. Each slot keeps its root in memory.
const MAX_BYTES: u64 = 8 << 20;
const MAX_FILES: usize = 4096;
const DEEPEST: usize = 8;

/// The copied files, by their path in the sandbox.
#[derive(Default)]
pub(crate) struct Copies {
    files: BTreeMap<PathBuf, Vec<u8>>,
    bytes: u64,
}

impl Copies {
    /// Copies a file, or a directory recursively. Symlinks are resolved on the host.
    pub(crate) fn add(&mut self, host: &HostFs, path: &Path) {
        self.walk(host, path, DEEPEST);
    }

    fn walk(&mut self, host: &HostFs, path: &Path, depth: usize) {
        let Some(resolved) = host.resolve(path) else {
            return;
        };
        let real = host.at(&resolved);
        let Ok(metadata) = std::fs::metadata(&real) else {
            return;
        };
        let everybody_reads = metadata.permissions().mode() & 0o004 != 0;
        if !everybody_reads || self.files.contains_key(path) || depth == 0 {
            return;
        }
        if metadata.is_dir() {
            for name in host.names(&resolved) {
                self.walk(host, &path.join(name), depth - 1);
            }
        } else if metadata.is_file()
            && self.bytes + metadata.len() <= MAX_BYTES
            && self.files.len() < MAX_FILES
            && let Ok(bytes) = std::fs::read(&real)
        {
            self.bytes += bytes.len() as u64;
            self.files.insert(path.to_owned(), bytes);
        }
    }

    /// Returns the copied files.
    pub(crate) fn into_files(self) -> impl Iterator<Item = GeneratedRootFile> {
        self.files
            .into_iter()
            .map(|(inside, bytes)| GeneratedRootFile {
                inside,
                bytes,
                mode: 0o644,
            })
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{Permissions, create_dir_all, set_permissions, write};
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_world_readable_files_are_copied() {
        let home = tempfile::tempdir().unwrap();
        let at = |path: &str| home.path().join(path);
        create_dir_all(at("etc/toy/deep")).unwrap();
        write(at("etc/toy/config"), "public").unwrap();
        write(at("etc/toy/deep/more"), "more").unwrap();
        write(at("etc/toy/password"), "secret").unwrap();
        set_permissions(at("etc/toy/password"), Permissions::from_mode(0o600)).unwrap();
        symlink("/etc/toy/config", at("etc/toy/linked")).unwrap();
        symlink("/etc/toy/password", at("etc/toy/sneaky")).unwrap();
        symlink("/etc/toy", at("etc/toy/deep/loop")).unwrap();
        let mut copies = Copies::default();
        copies.add(&HostFs::rooted_at(home.path()), Path::new("/etc/toy"));
        let files: Vec<GeneratedRootFile> = copies.into_files().collect();
        let named = |name: &str| {
            let file = files.iter().find(|file| file.inside == Path::new(name))?;
            Some(String::from_utf8_lossy(&file.bytes).into_owned())
        };
        assert_eq!(named("/etc/toy/config").as_deref(), Some("public"));
        assert_eq!(named("/etc/toy/linked").as_deref(), Some("public"));
        assert_eq!(named("/etc/toy/deep/more").as_deref(), Some("more"));
        assert!(
            files.iter().all(|file| file.bytes != b"secret"),
            "{files:?}"
        );
        assert!(files.len() < 64, "a loop of links ends: {}", files.len());
    }
}
