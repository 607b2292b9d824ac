//! The trusted backend uses the same runner without namespaces, cgroups or seccomp. It limits and
//! measures programs, but does not isolate them from the host.
//!
//! The box and work directories cannot be mounted at their standard paths. Those paths are
//! therefore rewritten in arguments, environment variables and the executable's path; see
//! [`relocated`].

use std::collections::HashMap;
use std::fs::Permissions;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::{BoxFuture, FutureExt};
use runner::protocol::{Isolation, Setup};
use rustix::fs::{FlockOperation, Mode, OFlags};
use tokio::sync::Mutex;

use crate::link::faults::step;
use crate::link::holder::ShimSandbox;
use crate::link::sandbox::RunnerSandbox;
use crate::link::shim::Shim;
use crate::sandbox::{BOX_DIR, Backend, BackendError, Sandbox, Slot, WORK_DIR};

/// The name prefix of private directories. The process id and a timestamp follow it.
const PREFIX: &str = "gavel-trusted-";

/// The first user of programs in a rootless container, which usually has only 65,536 user ids.
const LOW_FIRST_UID: u32 = 60_000;

/// Configuration of the trusted backend.
#[derive(Clone, Debug)]
pub struct TrustedConfig {
    /// An existing directory in which to create the private directory. `None` means the system's
    /// temporary directory.
    pub base: Option<PathBuf>,
    /// If the server is root, programs on slot `n` run with this uid and gid plus `n`.
    pub first_uid: u32,
}

impl Default for TrustedConfig {
    fn default() -> Self {
        Self {
            base: None,
            first_uid: 70_000,
        }
    }
}

/// The sandbox backend for trusted programs.
pub struct TrustedBackend {
    base: PathBuf,
    /// The lock that marks the directory as in use.
    _held: OwnedFd,
    first_uid: Option<u32>,
    shims: Mutex<HashMap<u32, Arc<Shim>>>,
}

impl TrustedBackend {
    /// Creates the backend and its private directory.
    ///
    /// # Errors
    /// [`BackendError::Step`] if the directory cannot be created.
    pub fn new(config: TrustedConfig) -> Result<Self, BackendError> {
        let parent = config.base.unwrap_or_else(std::env::temp_dir);
        let base = parent.join(format!("{PREFIX}{}-{:x}", std::process::id(), unique()));
        sweep(&parent);
        directory(&base).map_err(step("create the private directory"))?;
        let held = lock(&base).map_err(step("lock the private directory"))?;
        let first_uid = rustix::process::geteuid().is_root().then(|| {
            let uid_map = std::fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
            usable_uid(config.first_uid, &uid_map)
        });
        Ok(Self {
            base,
            _held: held,
            first_uid,
            shims: Mutex::new(HashMap::new()),
        })
    }

    async fn shim(&self, slot: Slot) -> Result<Arc<Shim>, BackendError> {
        let mut shims = self.shims.lock().await;
        if let Some(shim) = shims.get(&slot.index).filter(|shim| !shim.is_lost()) {
            return Ok(Arc::clone(shim));
        }
        let base = self.base.join(slot.index.to_string());
        directory(&base).map_err(step("create the slot's directory"))?;
        let base = text(&base)?;
        let setup = Setup {
            cpu: slot.cpu,
            uid: self.first_uid.map(|first| first + slot.index),
            isolation: Isolation::Trusted { base },
            work_bytes: 0,
            work_files: 0,
            box_bytes: 0,
            over_stream: false,
        };
        let shim = Arc::new(Shim::start(setup).await?);
        shims.insert(slot.index, Arc::clone(&shim));
        Ok(shim)
    }

    async fn make(&self, slot: Slot) -> Result<Box<dyn Sandbox>, BackendError> {
        let shim = self.shim(slot).await?;
        let (id, socket) = shim.prepare().await?;
        let own = text(&self.base.join(slot.index.to_string()).join(id.to_string()))?;
        let relocate = Arc::new(move |text: &str| relocated(text, &own));
        let uid = self.first_uid.map(|first| first + slot.index);
        Ok(Box::new(RunnerSandbox::new(
            Box::new(ShimSandbox { shim, id }),
            socket,
            uid,
            Some(relocate),
        )?))
    }
}

/// Returns `wanted`, unless the user namespace with this `uid_map` has only lower ids.
fn usable_uid(wanted: u32, uid_map: &str) -> u32 {
    let numbers = Vec::from_iter(uid_map.split_whitespace().flat_map(str::parse::<u64>));
    let end = numbers
        .chunks_exact(3)
        .map(|range| range[0] + range[2])
        .max();
    match end {
        Some(end) if end <= u64::from(wanted) => LOW_FIRST_UID,
        _ => wanted,
    }
}

/// Creates a directory if necessary, and lets other users enter it regardless of the umask.
fn directory(path: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(path)?;
    std::fs::set_permissions(path, Permissions::from_mode(0o755))
}

impl Backend for TrustedBackend {
    fn name(&self) -> &'static str {
        "trusted"
    }

    fn has_fifos(&self) -> bool {
        true
    }

    fn prepare(&self, slot: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        self.make(slot).boxed()
    }
}

impl Drop for TrustedBackend {
    fn drop(&mut self) {
        // Drop the shims first, because each removes the directories of its sandboxes.
        self.shims.get_mut().clear();
        if let Err(error) = std::fs::remove_dir_all(&self.base) {
            tracing::warn!(path = %self.base.display(), %error, "failed to remove the private directory");
        }
    }
}

/// Opens a directory and locks it; fails when another process has the lock.
fn lock(directory: &Path) -> std::io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let held = rustix::fs::open(directory, flags, Mode::empty())?;
    rustix::fs::flock(&held, FlockOperation::NonBlockingLockExclusive)?;
    Ok(held)
}

/// Removes the directories that dead instances of the same user left.
fn sweep(parent: &Path) {
    let own = rustix::process::geteuid().as_raw();
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let owner = name.to_str().and_then(|name| {
            let (pid, _) = name.strip_prefix(PREFIX)?.split_once('-')?;
            pid.parse::<u32>().ok()
        });
        let ours = entry.metadata().is_ok_and(|about| about.uid() == own);
        // Check both the process and the lock. A new directory is not locked yet, and the owner of
        // a locked one may be in another PID namespace, so its process id means nothing here.
        let dead = owner.is_some_and(|pid| !Path::new(&format!("/proc/{pid}")).exists());
        if !(ours && dead) {
            continue;
        }
        let path = entry.path();
        if let Ok(_held) = lock(&path) {
            tracing::info!(path = %path.display(), "removing the directory of a dead instance");
            if let Err(error) = std::fs::remove_dir_all(&path) {
                tracing::warn!(path = %path.display(), %error, "failed to remove the directory of a dead instance");
            }
        }
    }
}

fn text(path: &Path) -> Result<String, BackendError> {
    path.to_str()
        .map(str::to_owned)
        .ok_or_else(|| BackendError::Refused(format!("path {} is not UTF-8", path.display())))
}

fn unique() -> u128 {
    std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .map_or(0, |time| time.as_nanos())
}

/// Replaces [`BOX_DIR`] and [`WORK_DIR`] in `text` by this sandbox's own directories, wherever one
/// of them begins a path (at the start, or after a character that cannot be part of a path) and is
/// a whole component.
fn relocated(text: &str, own: &str) -> String {
    let mut result = String::with_capacity(text.len());
    let mut rest = text;
    let mut starts_path = true;
    while let Some(next) = rest.chars().next() {
        let found = [(BOX_DIR, "box"), (WORK_DIR, "work")]
            .into_iter()
            .find(|(name, _)| {
                starts_path
                    && rest.starts_with(name)
                    && !rest[name.len()..]
                        .starts_with(|c: char| c.is_alphanumeric() || "_-.".contains(c))
            });
        if let Some((name, directory)) = found {
            result.push_str(own);
            result.push('/');
            result.push_str(directory);
            rest = &rest[name.len()..];
            starts_path = false;
        } else {
            result.push(next);
            rest = &rest[next.len_utf8()..];
            // A path may follow directly after an option such as `-I`.
            let after_option =
                result.len() == 2 && result.starts_with('-') && next.is_ascii_alphabetic();
            starts_path = after_option || !(next.is_alphanumeric() || "_-./".contains(next));
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_get_a_user_that_exists_in_a_rootless_container() {
        assert_eq!(usable_uid(70_000, "  0  0 4294967295\n"), 70_000);
        assert_eq!(usable_uid(70_000, ""), 70_000);
        assert_eq!(usable_uid(70_000, "0 1000 1\n1 100000 65536\n"), 60_000);
    }

    #[test]
    fn what_dead_instances_left_goes_at_the_next_start() {
        let parent = tempfile::tempdir().unwrap();
        let make = |name: String| {
            let path = parent.path().join(name);
            std::fs::create_dir_all(path.join("0/1/work")).unwrap();
            path
        };
        let dead = make(format!("{PREFIX}999999999-1"));
        let locked = make(format!("{PREFIX}999999999-2"));
        let alive = make(format!("{PREFIX}{}-3", std::process::id()));
        let other = make("other-999999999-4".to_owned());
        let held = lock(&locked).unwrap();
        sweep(parent.path());
        assert!(!dead.exists());
        assert!(locked.exists() && alive.exists() && other.exists());
        drop(held);
        sweep(parent.path());
        assert!(!locked.exists());
    }

    fn check(text: &str, expected: &str) {
        assert_eq!(relocated(text, "/x/7"), expected);
    }

    #[test]
    fn the_seams_directories_become_the_sandboxs_own() {
        check("/box/main.py", "/x/7/box/main.py");
        check("-Djava.io.tmpdir=/tmp", "-Djava.io.tmpdir=/x/7/work");
        check("/box:/tmp/classes", "/x/7/box:/x/7/work/classes");
        check("-I/box", "-I/x/7/box");
        check("/usr/box/a", "/usr/box/a");
        check("/boxes /tmp.d", "/boxes /tmp.d");
        check("HOME=/tmp", "HOME=/x/7/work");
        check("", "");
    }
}
