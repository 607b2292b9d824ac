//! Sandboxes that are plain directories of the host, for the restricted and trusted backends.
//!
//! The box and work directories cannot be mounted at their standard paths. Those paths are
//! therefore rewritten in arguments, environment variables and the executable's path; see
//! [`relocated`].

use std::collections::HashMap;
use std::fs::File;
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use regex_lite::Regex;
use runner::protocol::{Isolation, SlotSetup};
use rustix::fs::{Mode, OFlags};
use tokio::sync::Mutex;

use crate::link::faults::step;
use crate::link::holder::ShimSandbox;
use crate::link::sandbox::RunnerSandbox;
use crate::link::shim::Shim;
use crate::sandbox::{BOX_DIR, BackendError, Sandbox, Slot, WORK_DIR};

/// The first user of programs in a rootless container, which usually has only 65,536 user ids.
const LOW_FIRST_UID: u32 = 60_000;

/// What distinguishes the backends.
pub(crate) struct Plan {
    /// The name prefix of private directories. The process id and a timestamp follow it.
    pub(crate) prefix: &'static str,
    /// If the server is root, programs on slot `n` run with this uid and gid plus `n`.
    pub(crate) first_uid: u32,
    /// Returns the isolation of the slot with this directory.
    pub(crate) isolation: Box<dyn Fn(String) -> Isolation + Send + Sync>,
    /// Further directories to rewrite: their standard paths, and their paths on the host.
    pub(crate) moved: Vec<(String, String)>,
    pub(crate) work_bytes: u64,
    pub(crate) work_files: u64,
    pub(crate) huge_pages: bool,
}

/// A backend's private directory, and the shims that create sandboxes in it.
pub(crate) struct Directories {
    plan: Plan,
    base: PathBuf,
    /// The lock that marks the directory as in use.
    _held: File,
    first_uid: Option<u32>,
    shims: Mutex<HashMap<u32, Arc<Shim>>>,
}

impl Directories {
    /// Creates the private directory in `parent`.
    pub(crate) fn new(parent: &Path, plan: Plan) -> Result<Self, BackendError> {
        let base = parent.join(format!(
            "{}{}-{:x}",
            plan.prefix,
            std::process::id(),
            unique()
        ));
        sweep(parent, plan.prefix);
        directory(&base).map_err(step("create the private directory"))?;
        let held = lock(&base).map_err(step("lock the private directory"))?;
        let first_uid = rustix::process::geteuid().is_root().then(|| {
            let uid_map = std::fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
            usable_uid(plan.first_uid, &uid_map)
        });
        Ok(Self {
            plan,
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
        let uid = self.first_uid.map(|first| first + slot.index);
        let isolation = (self.plan.isolation)(text(&base)?);
        // The sandboxes hold sources, which other users of the host must not read.
        let (owner, mode) = match isolation {
            // Its shim runs as the programs' user.
            Isolation::Restricted { .. } => (uid, 0o700),
            _ if uid.is_some() => (None, 0o750),
            _ => (None, 0o700),
        };
        std::fs::set_permissions(&base, Permissions::from_mode(mode))
            .and_then(|()| std::os::unix::fs::chown(&base, owner, uid))
            .map_err(step("open the slot's directory only to the programs' user"))?;
        let setup = SlotSetup {
            cpu: slot.cpu,
            uid,
            isolation,
            work_bytes: self.plan.work_bytes,
            work_files: self.plan.work_files,
            box_bytes: 0,
            over_stream: false,
            huge_pages: self.plan.huge_pages,
        };
        let shim = Arc::new(Shim::start(setup).await?);
        shims.insert(slot.index, Arc::clone(&shim));
        Ok(shim)
    }

    pub(crate) async fn make(&self, slot: Slot) -> Result<Box<dyn Sandbox>, BackendError> {
        let shim = self.shim(slot).await?;
        let (id, socket) = shim.prepare().await?;
        let own = text(&self.base.join(slot.index.to_string()).join(id.to_string()))?;
        let moved = [&own_directories(&own)[..], &self.plan.moved].concat();
        let relocate = Arc::new(move |text: &str| relocated(text, &moved));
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
    let (ranges, _) = numbers.as_chunks();
    let end = ranges.iter().map(|[first, _, count]| first + count).max();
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

impl Drop for Directories {
    fn drop(&mut self) {
        // Drop the shims first, because each removes the directories of its sandboxes.
        self.shims.get_mut().clear();
        if let Err(error) = std::fs::remove_dir_all(&self.base) {
            tracing::warn!(path = %self.base.display(), %error, "failed to remove the private directory");
        }
    }
}

/// Opens a directory and locks it; fails when another process has the lock.
fn lock(directory: &Path) -> std::io::Result<File> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let held = File::from(rustix::fs::open(directory, flags, Mode::empty())?);
    held.try_lock()?;
    Ok(held)
}

/// Removes the directories that dead instances of the same user left.
fn sweep(parent: &Path, prefix: &str) {
    let own = rustix::process::geteuid().as_raw();
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let owner = name.to_str().and_then(|name| {
            let (pid, _) = name.strip_prefix(prefix)?.split_once('-')?;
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

fn own_directories(own: &str) -> [(String, String); 2] {
    [(BOX_DIR, "box"), (WORK_DIR, "work")]
        .map(|(path, name)| (path.to_owned(), format!("{own}/{name}")))
}

/// Replaces the `moved` directories in `text` wherever one of them begins a path (at the start, or
/// after a character that cannot be part of a path) and is a whole component.
fn relocated(text: &str, moved: &[(String, String)]) -> String {
    let mut result = String::with_capacity(text.len());
    let mut rest = text;
    let mut starts_path = true;
    while let Some(next) = rest.chars().next() {
        let continues_name = |next: char| next.is_alphanumeric() || "_-.".contains(next);
        let is_whole_component = |name: &str| {
            rest.strip_prefix(name)
                .is_some_and(|after| !after.starts_with(continues_name))
        };
        let found = moved
            .iter()
            .find(|(name, _)| starts_path && is_whole_component(name));
        if let Some((name, directory)) = found {
            result.push_str(directory);
            rest = &rest[name.len()..];
            starts_path = false;
        } else {
            result.push(next);
            rest = &rest[next.len_utf8()..];
            // A path may follow directly after an option such as `-I`.
            let after_option = rest.starts_with('/') && ends_with_option(&result);
            starts_path = after_option || !(next.is_alphanumeric() || "_-./".contains(next));
        }
    }
    result
}

/// Undoes [`relocated`] for the box in a compiler's message.
pub(crate) fn with_standard_box(message: &str) -> String {
    static BOX: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r"(/[\w.+@-]+)*/gavel-(restricted|trusted)-\d+-\w+/\d+/\d+/box";
        Regex::new(pattern).expect("the pattern is valid")
    });
    if message.contains("/gavel-") {
        BOX.replace_all(message, BOX_DIR).into_owned()
    } else {
        message.to_owned()
    }
}

/// Whether the last word of `text` is a dash with one or two letters.
fn ends_with_option(text: &str) -> bool {
    let before = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let starts_word = |before: &str| before.is_empty() || before.ends_with([' ', '=']);
    (1..=2).contains(&(text.len() - before.len()))
        && before.strip_suffix('-').is_some_and(starts_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREFIX: &str = "gavel-trusted-";

    #[test]
    fn programs_get_a_user_that_exists_in_a_rootless_container() {
        assert_eq!(usable_uid(70_000, "  0  0 4294967295\n"), 70_000);
        assert_eq!(usable_uid(70_000, ""), 70_000);
        assert_eq!(usable_uid(70_000, "0 1000 1\n1 100000 65536\n"), 60_000);
    }

    #[test]
    fn directories_of_dead_instances_are_removed_at_the_next_start() {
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
        sweep(parent.path(), PREFIX);
        assert!(!dead.exists());
        assert!(locked.exists() && alive.exists() && other.exists());
        // Closing is not enough while a child of another test still has a copy of the descriptor.
        held.unlock().unwrap();
        sweep(parent.path(), PREFIX);
        assert!(!locked.exists());
    }

    fn check(text: &str, expected: &str) {
        assert_eq!(relocated(text, &own_directories("/x/7")), expected);
    }

    #[test]
    fn standard_paths_are_mapped_to_the_sandbox_directories() {
        check("/box/main.py", "/x/7/box/main.py");
        check("-Djava.io.tmpdir=/tmp", "-Djava.io.tmpdir=/x/7/work");
        check("/box:/tmp/classes", "/x/7/box:/x/7/work/classes");
        check("-I/box", "-I/x/7/box");
        check("fpc -FU/tmp a-b/tmp", "fpc -FU/x/7/work a-b/tmp");
        check("/usr/box/a", "/usr/box/a");
        check("/boxes /tmp.d", "/boxes /tmp.d");
        check("HOME=/tmp", "HOME=/x/7/work");
        check("", "");
        let message = "In /tmp/gavel-restricted-7-1f/0/3/box/a.c:1";
        assert_eq!(with_standard_box(message), "In /box/a.c:1");
    }
}
