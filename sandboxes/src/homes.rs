//! Runtime directories in which backend instances record what they are running, so that other
//! instances can distinguish live instances from dead ones. All instances of one user on a host
//! share the location, even if a service has a private `/tmp`.

use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

/// Returns the runtime directory for `kind`. For root it is below `/run`. For other users it is in
/// the service's `RuntimeDirectory=` (systemd.exec(5)), or else in the temporary directory.
pub(crate) fn home(kind: &str) -> PathBuf {
    let user = rustix::process::geteuid();
    let name = format!("gavel-{kind}");
    if user.is_root() {
        return PathBuf::from("/run").join(name);
    }
    let given = std::env::var_os("RUNTIME_DIRECTORY");
    let given = given.and_then(|list| std::env::split_paths(&list).next());
    match given {
        Some(directory) => directory.join(name),
        None => std::env::temp_dir().join(format!("{name}-{}", user.as_raw())),
    }
}

/// Creates a runtime directory and checks that no other user can write to it, because cleanup acts
/// on its contents.
pub(crate) fn make(directory: &Path) -> io::Result<()> {
    let mut builder = std::fs::DirBuilder::new();
    builder.recursive(true).mode(0o755).create(directory)?;
    let about = std::fs::symlink_metadata(directory)?;
    let is_ours = about.is_dir() && about.uid() == rustix::process::geteuid().as_raw();
    if !is_ours || about.mode() & 0o022 != 0 {
        let refusal = format!(
            "{} must be a directory that only this user owns and can write to",
            directory.display()
        );
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, refusal));
    }
    Ok(())
}

/// Returns the id of the host's current boot.
pub(crate) fn boot_id() -> String {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    id.trim().to_owned()
}
