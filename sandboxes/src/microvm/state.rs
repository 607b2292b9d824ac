//! The cache of probe results and VM snapshots, which survives restarts. Losing it only costs time.
//!
//! **Invariant:** only the server's user can access the directory, so no other user can plant a
//! snapshot in it.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::microvm::config::MicroVmConfig;
use crate::sandbox::BackendError;

/// The cache directory.
pub(crate) struct State {
    directory: PathBuf,
}

impl State {
    /// Creates the directory if necessary, and checks that this user owns it.
    pub(crate) fn open(config: &MicroVmConfig) -> Result<Self, BackendError> {
        let directory = config.cache.clone();
        let refuse = |reason: String| {
            let reason = format!("{}: {reason}", directory.display());
            config.refuse("the cache of virtual machines", "cache", reason)
        };
        let mut builder = std::fs::DirBuilder::new();
        builder.recursive(true).mode(0o700);
        builder
            .create(&directory)
            .map_err(|error| refuse(error.to_string()))?;
        let about = std::fs::metadata(&directory).map_err(|error| refuse(error.to_string()))?;
        if about.uid() != rustix::process::geteuid().as_raw() {
            return Err(refuse("belongs to another user".to_owned()));
        }
        if about.mode() & 0o077 != 0 {
            std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o700))
                .map_err(|error| refuse(error.to_string()))?;
        }
        Ok(Self { directory })
    }

    /// Returns the path of a file in the cache.
    pub(crate) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.directory.join(name)
    }

    /// Lists the files whose names start with `prefix`, except for the `newest` most recent ones.
    pub(crate) fn oldest(&self, prefix: &str, newest: usize) -> Vec<PathBuf> {
        let mut found: Vec<_> = std::fs::read_dir(&self.directory)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix))
            .filter_map(|entry| Some((entry.metadata().ok()?.modified().ok()?, entry.path())))
            .collect();
        found.sort();
        found.truncate(found.len().saturating_sub(newest));
        found.into_iter().map(|(_, path)| path).collect()
    }

    /// Reads the text cached under `name`.
    pub(crate) fn recall(&self, name: &str) -> Option<String> {
        std::fs::read_to_string(self.path(name)).ok()
    }

    /// Caches `text` under `name`. Failures are only logged.
    pub(crate) fn remember(&self, name: &str, text: &str) {
        if let Err(error) = crate::cache_file::replace(&self.path(name), text) {
            tracing::debug!(name, %error, "failed to write to the microVM cache");
        }
    }
}
