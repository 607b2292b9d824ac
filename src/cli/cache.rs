//! The cache directory of the commands that judge without a server.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// Keeps compiled programs and measured time limits between invocations. Only one process can use
/// the directory at a time; the others run without a persistent cache.
pub(super) struct Cache {
    path: PathBuf,
    _lock: Option<File>,
}

impl Cache {
    /// Locks the given or default directory. Falls back to `scratch` if it cannot be locked.
    pub(super) fn open(given: Option<&Path>, scratch: &Path) -> Self {
        let default = || {
            let base = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
            base.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cache")))
        };
        let wanted = given
            .map(Path::to_owned)
            .or_else(|| Some(default()?.join("gavel")));
        match wanted.and_then(|path| Some((lock(&path)?, path))) {
            Some((lock, path)) => Self {
                path,
                _lock: Some(lock),
            },
            None => Self {
                path: scratch.to_owned(),
                _lock: None,
            },
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

fn lock(dir: &Path) -> Option<File> {
    // Compiled programs include the jury's solutions.
    let created = DirBuilder::new().recursive(true).mode(0o700).create(dir);
    created.ok()?;
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(dir.join("lock"))
        .ok()?;
    file.try_lock().ok()?;
    Some(file)
}
