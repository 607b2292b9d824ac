//! Keeps precompiled files outside the data directory, for programs that run as other users without
//! mounts. They must be able to enter every parent of the files, and a data directory is private.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use super::PrecompiledCache;

/// Has a subdirectory for each data directory.
const ROOT: &str = "/var/cache/gavel";
/// A link in each subdirectory to its data directory.
const OWNER: &str = "owner";

impl PrecompiledCache {
    /// Opens a directory that programs of the `restricted` backend can reach. That is `relative`
    /// below `data`, unless the server is root.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn without_mounts(data: &Path, relative: &Path) -> io::Result<Self> {
        if rustix::process::geteuid().is_root() {
            Self::outside(Path::new(ROOT), data, relative)
        } else {
            Self::new(data.join(relative))
        }
    }

    fn outside(root: &Path, data: &Path, relative: &Path) -> io::Result<Self> {
        let data = data.canonicalize()?;
        let key = blake3::hash(data.as_os_str().as_bytes()).to_hex();
        let home = root.join(&key[..16]);
        for directory in [root, &home] {
            fs::create_dir_all(directory)?;
            fs::set_permissions(directory, Permissions::from_mode(0o755))?;
        }
        remove_orphans(root);
        if let Err(error) = symlink(&data, home.join(OWNER))
            && error.kind() != io::ErrorKind::AlreadyExists
        {
            return Err(error);
        }
        Self::new(home.join(relative.file_name().unwrap_or_default()))
    }
}

/// Removes the files of data directories that no longer exist.
fn remove_orphans(root: &Path) {
    for home in fs::read_dir(root).into_iter().flatten().flatten() {
        let owner = home.path().join(OWNER);
        if owner.is_symlink() && matches!(owner.try_exists(), Ok(false)) {
            // A leftover is harmless, and its removal is retried next time.
            let _ = fs::remove_dir_all(home.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_belong_to_one_data_directory_and_last_as_long_as_it() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("cache");
        let relative = Path::new("prepared/container");
        let open = |name: &str| {
            let data = dir.path().join(name);
            fs::create_dir_all(&data).unwrap();
            let cache = PrecompiledCache::outside(&root, &data, relative).unwrap();
            cache.bind_mount().host
        };
        let one = open("one");
        assert!(one.starts_with(&root));
        fs::create_dir(one.join("header")).unwrap();
        assert!(!open("two").join("header").exists());
        assert!(open("one").join("header").exists());

        fs::remove_dir_all(dir.path().join("one")).unwrap();
        assert!(open("two").exists());
        assert!(!one.exists());
    }
}
