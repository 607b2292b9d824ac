//! Creates the data directory, so that other users of the host cannot read sources and answers.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;

use gavel_config::model::Config;
use gavel_config::pools::BackendKind;

/// Creates the directory for its owner alone. An existing one keeps the mode that it was given.
/// A failure is left to the code that needs the directory, which has the better message.
pub(super) fn create(config: &Config) {
    // These compilers run as other users and without mounts, and must reach `prepared/`.
    let is_entered_by_compilers = rustix::process::geteuid().is_root()
        && config
            .pools
            .enabled()
            .any(|(_, pool)| pool.backend == BackendKind::Restricted);
    let mode = if is_entered_by_compilers {
        0o711
    } else {
        0o700
    };
    let data = &config.paths.data;
    let parents = data.parent().map_or(Ok(()), fs::create_dir_all);
    let _ = parents.and_then(|()| DirBuilder::new().mode(mode).create(data));
}

/// Like [`create`], for a command that needs only the environments, which may be elsewhere.
pub(super) fn create_for_environments(config: &Config) {
    if config.environments_dir().starts_with(&config.paths.data) {
        create(config);
    }
}
