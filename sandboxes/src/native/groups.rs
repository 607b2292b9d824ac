//! Manages this server's cgroups: `gavel/<instance>` in each hierarchy.
//!
//! **Invariants:** an instance holds a lock on its directory while it runs. A directory whose lock
//! can be acquired is therefore orphaned, and the next start removes it and kills its processes. A
//! directory in use is never touched.

pub(super) mod workspaces;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use runner::protocol::CgroupDirs;
use rustix::fs::{Mode, OFlags};
use rustix::process::{Pid, Signal};

use crate::link::holder::Exhausted;
use crate::native::delegation::ASIDE;
use crate::native::hierarchy::Hierarchy;
use crate::resources::CgroupLimits;
use crate::sandbox::BackendError;

/// The parent cgroup of all instances that judge.
const JUDGING: &str = "gavel";

/// How long to wait for killed processes to leave a cgroup that is being removed.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(3);

/// The cgroups of one backend instance.
pub(crate) struct InstanceGroups {
    hierarchy: Hierarchy,
    /// Other cgroup v1 hierarchies, in which a container engine creates cgroups below this
    /// instance's.
    elsewhere: Vec<PathBuf>,
    /// The parent cgroup of all instances.
    parent: &'static str,
    name: String,
    /// Kept open only to hold the lock.
    _lock: File,
}

fn step(step: &'static str) -> impl FnOnce(std::io::Error) -> BackendError {
    move |source| BackendError::Step { step, source }
}

fn open_directory(path: &Path) -> std::io::Result<File> {
    Ok(rustix::fs::open(
        path,
        OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC,
        Mode::empty(),
    )?
    .into())
}

fn make(path: &Path) -> std::io::Result<()> {
    match std::fs::create_dir(path) {
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(()),
        other => other,
    }
}

/// How often creation is retried when another instance's shutdown removes the parent cgroup.
const RACES: u32 = 20;
const BETWEEN_RACES: Duration = Duration::from_millis(5);

/// A counter for the instances in this process.
static INSTANCES: AtomicU32 = AtomicU32::new(0);

/// Returns an instance name that is unique on this host.
fn unique_name() -> String {
    let now = std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .map_or(0, |time| time.as_micros());
    let instance = INSTANCES.fetch_add(1, Ordering::Relaxed);
    format!("{}-{now:x}-{instance}", std::process::id())
}

/// Whether `path` still refers to the open `directory`.
fn is_at(directory: &File, path: &Path) -> bool {
    let held = rustix::fs::fstat(directory);
    let found = rustix::fs::stat(path);
    matches!((held, found), (Ok(held), Ok(found)) if (held.st_dev, held.st_ino) == (found.st_dev, found.st_ino))
}

impl InstanceGroups {
    /// Creates this instance's cgroups and removes those of dead instances.
    ///
    /// An instance that shuts down removes the parent cgroup if it is empty, possibly while this
    /// one is starting. Creation is then retried.
    pub(crate) fn make() -> Result<Self, BackendError> {
        let groups = Self::below(JUDGING)?;
        groups.hierarchy.require_memory_peak()?;
        Ok(groups)
    }

    fn below(top: &'static str) -> Result<Self, BackendError> {
        for _ in 0..RACES {
            match Self::try_make(top) {
                Err(BackendError::Step { source, .. })
                    if source.kind() == std::io::ErrorKind::NotFound =>
                {
                    std::thread::sleep(BETWEEN_RACES);
                }
                made => return made,
            }
        }
        Self::try_make(top)
    }

    fn try_make(top: &'static str) -> Result<Self, BackendError> {
        let hierarchy = Hierarchy::detect()?;
        let name = unique_name();
        let points: Vec<PathBuf> = hierarchy.points().into_iter().map(Path::to_owned).collect();
        let elsewhere = hierarchy.elsewhere();
        if let Hierarchy::V2 { unified } = &hierarchy {
            delegate_root(unified)?;
        }
        let parents: Vec<PathBuf> = points.iter().map(|point| point.join(top)).collect();
        // Instances start one at a time, so that none removes a cgroup that another has created but
        // not yet locked.
        make(&parents[0]).map_err(step("create the parent control group"))?;
        let parent = open_directory(&parents[0]).map_err(step("open the parent control group"))?;
        parent
            .lock()
            .map_err(step("lock the parent control group"))?;
        if !is_at(&parent, &parents[0]) {
            // The parent was removed while waiting for the lock. Once it is locked, no other
            // instance can remove it.
            return Err(step("lock the parent control group")(
                std::io::ErrorKind::NotFound.into(),
            ));
        }
        sweep(top, &points, &elsewhere);
        for parent in &parents {
            make(parent).map_err(step("create the parent control group"))?;
            let directory = parent.join(&name);
            make(&directory).map_err(step("create the instance's control group"))?;
            if matches!(hierarchy, Hierarchy::V2 { .. }) {
                delegate(parent)
                    .map_err(step("delegate controllers to the parent control group"))?;
                delegate(&directory)
                    .map_err(step("delegate controllers to the instance's control group"))?;
            } else {
                copy_limits(&directory).map_err(step("limit the instance's control group"))?;
            }
        }
        let lock = open_directory(&parents[0].join(&name))
            .map_err(step("open the instance's control group"))?;
        lock.try_lock()
            .map_err(|error| step("lock the instance's control group")(error.into()))?;
        Ok(Self {
            hierarchy,
            elsewhere,
            parent: top,
            name,
            _lock: lock,
        })
    }

    /// Returns the cgroups below which shims create those of sandboxes.
    pub(crate) fn for_runner(&self) -> CgroupDirs {
        let own = |point: &Path| {
            point
                .join(self.parent)
                .join(&self.name)
                .to_string_lossy()
                .into_owned()
        };
        match &self.hierarchy {
            Hierarchy::V1 {
                memory,
                pids,
                cpuacct,
            } => CgroupDirs::V1 {
                memory: own(memory),
                pids: own(pids),
                cpuacct: own(cpuacct),
            },
            Hierarchy::V2 { unified } => CgroupDirs::V2 {
                directory: own(unified),
            },
        }
    }
}

impl InstanceGroups {
    /// Returns the cgroup parent to pass to a local container engine for the sandbox `name`, if the
    /// engine can use it. This works only with cgroup v1, and prepares the cpuset hierarchy for it.
    pub(crate) fn for_engine(&self, name: &str) -> Option<String> {
        let prepared = self.hierarchy.cpuset().is_none_or(|point| {
            let parent = point.join(JUDGING);
            let copied = |file: &str| {
                let value = std::fs::read_to_string(point.join(file))?;
                std::fs::write(parent.join(file), value.trim())
            };
            make(&parent).is_ok()
                && copied("cpuset.cpus").is_ok()
                && copied("cpuset.mems").is_ok()
                && std::fs::write(parent.join("cgroup.clone_children"), "1").is_ok()
        });
        let is_whole = matches!(self.hierarchy, Hierarchy::V1 { .. }) && prepared;
        is_whole.then(|| format!("/{JUDGING}/{}/{name}", self.name))
    }
}

/// The cgroups of a sandbox whose processes a container engine starts. They are created and limited
/// here. Dropping them kills their processes and removes them.
pub(crate) struct SandboxGroups {
    directories: Vec<PathBuf>,
    /// The cgroups that a container engine may have created in other hierarchies.
    elsewhere: Vec<PathBuf>,
    paths: CgroupDirs,
}

impl SandboxGroups {
    /// Creates the cgroups below those of `instance`.
    pub(crate) fn make(
        instance: &InstanceGroups,
        name: &str,
        memory_bytes: u64,
        processes: u32,
    ) -> Result<Self, BackendError> {
        let own = |directory: &String| format!("{directory}/{name}");
        let (memory, pids, paths) = match instance.for_runner() {
            CgroupDirs::V1 {
                memory,
                pids,
                cpuacct,
            } => {
                let memory = own(&memory);
                let pids = own(&pids);
                let cpuacct = own(&cpuacct);
                let limit = "memory.limit_in_bytes";
                (
                    (memory.clone(), limit),
                    pids.clone(),
                    CgroupDirs::V1 {
                        memory,
                        pids,
                        cpuacct,
                    },
                )
            }
            CgroupDirs::V2 { directory } => {
                let directory = own(&directory);
                (
                    (directory.clone(), "memory.max"),
                    directory.clone(),
                    CgroupDirs::V2 { directory },
                )
            }
        };
        let directories: Vec<PathBuf> = match &paths {
            CgroupDirs::V1 {
                memory,
                pids,
                cpuacct,
            } => [memory, pids, cpuacct].map(PathBuf::from).to_vec(),
            CgroupDirs::V2 { directory } => vec![PathBuf::from(directory)],
        };
        let below = |point: &PathBuf| point.join(instance.parent).join(&instance.name).join(name);
        let made = Self {
            directories,
            elsewhere: instance.elsewhere.iter().map(below).collect(),
            paths,
        };
        for directory in &made.directories {
            make(directory).map_err(step("create the sandbox's control groups"))?;
        }
        let write = |directory: &str, file: &str, value: u64| {
            std::fs::write(Path::new(directory).join(file), value.to_string())
        };
        let (memory_directory, memory_file) = &memory;
        write(memory_directory, memory_file, memory_bytes)
            .map_err(step("limit the sandbox's memory"))?;
        write(&pids, "pids.max", processes.into())
            .map_err(step("limit the sandbox's processes"))?;
        if let CgroupDirs::V2 { directory } = &made.paths {
            delegate(Path::new(directory)).map_err(step("delegate controllers to the sandbox"))?;
        }
        Ok(made)
    }

    /// Returns the limit that the sandbox as a whole has reached, if any. It compares peak values,
    /// because cgroup v1's failure counters disappear with the child cgroups.
    pub(crate) fn exhausted(&self) -> Option<Exhausted> {
        /// The kernel charges memory in per-CPU batches of this size.
        const BATCH_BYTES: u64 = 1 << 20;
        let CgroupDirs::V1 { memory, pids, .. } = &self.paths else {
            return None;
        };
        let number = |directory: &str, file: &str| -> Option<u64> {
            let text = std::fs::read_to_string(Path::new(directory).join(file)).ok()?;
            text.trim().parse().ok()
        };
        let limit = number(memory, "memory.limit_in_bytes")?;
        if number(memory, "memory.max_usage_in_bytes")? + BATCH_BYTES >= limit {
            return Some(Exhausted::Memory);
        }
        let is_full = number(pids, "pids.peak")? >= number(pids, "pids.max")?;
        is_full.then_some(Exhausted::Processes)
    }

    /// Returns the cgroups' paths on the host.
    pub(crate) fn paths(&self) -> &CgroupDirs {
        &self.paths
    }
}

impl Drop for SandboxGroups {
    fn drop(&mut self) {
        for directory in self.directories.iter().chain(&self.elsewhere) {
            remove_tree(directory);
        }
    }
}

impl Drop for InstanceGroups {
    fn drop(&mut self) {
        let elsewhere = self.elsewhere.iter().map(PathBuf::as_path);
        let parents: Vec<PathBuf> = self
            .hierarchy
            .points()
            .into_iter()
            .chain(elsewhere)
            .map(|point| point.join(self.parent))
            .collect();
        for parent in &parents {
            remove_tree(&parent.join(&self.name));
        }
        // The last instance removes the parent cgroups. The lock keeps others from starting in the
        // meantime.
        let Ok(parent) = open_directory(&parents[0]) else {
            return;
        };
        let locked = parent.lock().is_ok();
        let others = std::fs::read_dir(&parents[0])
            .is_ok_and(|entries| entries.flatten().any(|entry| entry.path().is_dir()));
        if locked && !others && is_at(&parent, &parents[0]) {
            for parent in parents.iter().rev() {
                let _ = std::fs::remove_dir(parent);
            }
        }
    }
}

/// Gives a cgroup of version 1 the limits of this process, because it is outside of the cgroups
/// that set them. Sandboxes stay in those of the hierarchies that Gavel does not use.
fn copy_limits(directory: &Path) -> std::io::Result<()> {
    let limits = CgroupLimits::detect();
    // A new cgroup has a period of 100 ms.
    let quota_us = limits.cpu_millis.map(|millis| (millis * 100).max(1000));
    for (name, limit) in [
        ("cpu.cfs_quota_us", quota_us),
        ("memory.limit_in_bytes", limits.memory_bytes),
    ] {
        if let Some(limit) = limit.filter(|_| directory.join(name).exists()) {
            std::fs::write(directory.join(name), limit.to_string())?;
        }
    }
    Ok(())
}

fn delegate(directory: &Path) -> std::io::Result<()> {
    std::fs::write(directory.join("cgroup.subtree_control"), "+memory +pids")
}

/// Enables the controllers for the children of the base cgroup.
///
/// In a container or a service, the base is an ordinary cgroup and may contain processes. The
/// kernel then refuses to enable controllers, so the processes are first moved to a leaf cgroup.
fn delegate_root(unified: &Path) -> Result<(), BackendError> {
    let outcome = delegate(unified);
    let Err(error) = outcome else { return Ok(()) };
    if rustix::io::Errno::from_io_error(&error) == Some(rustix::io::Errno::BUSY) {
        let aside = unified.join(ASIDE);
        make(&aside).map_err(step("create a control group for this daemon's processes"))?;
        let processes = std::fs::read_to_string(unified.join("cgroup.procs"))
            .map_err(step("list this daemon's processes"))?;
        for process in processes.lines() {
            // The process may have exited in the meantime.
            let _ = std::fs::write(aside.join("cgroup.procs"), process);
        }
        return delegate(unified).map_err(step("delegate controllers (did all processes move?)"));
    }
    Err(BackendError::Missing {
        mechanism: "cgroup controllers memory and pids",
        reason: format!(
            "{} does not delegate them ({error}); run as root, in a container with --privileged, or as a service with Delegate=yes",
            unified.display()
        ),
    })
}

/// Removes the cgroups of dead instances.
fn sweep(top: &str, points: &[PathBuf], elsewhere: &[PathBuf]) {
    let Ok(entries) = std::fs::read_dir(points[0].join(top)) else {
        return;
    };
    for entry in entries.flatten().filter(|entry| entry.path().is_dir()) {
        let Ok(directory) = open_directory(&entry.path()) else {
            continue;
        };
        if directory.try_lock().is_err() {
            continue;
        }
        tracing::info!(group = %entry.path().display(), "removing the control groups of a dead instance");
        for point in points.iter().chain(elsewhere) {
            remove_tree(&point.join(top).join(entry.file_name()));
        }
    }
    // Remove cgroups that exist only in other hierarchies, which an interrupted start or shutdown
    // leaves behind.
    for point in points[1..].iter().chain(elsewhere) {
        let Ok(entries) = std::fs::read_dir(point.join(top)) else {
            continue;
        };
        for entry in entries.flatten().filter(|entry| entry.path().is_dir()) {
            if !points[0].join(top).join(entry.file_name()).exists() {
                remove_tree(&entry.path());
            }
        }
    }
}

/// Removes a cgroup and its descendants, killing their processes.
fn remove_tree(directory: &Path) {
    if let Ok(entries) = std::fs::read_dir(directory) {
        for entry in entries.flatten().filter(|entry| entry.path().is_dir()) {
            remove_tree(&entry.path());
        }
    }
    let deadline = Instant::now() + REMOVE_TIMEOUT;
    loop {
        match std::fs::remove_dir(directory) {
            Ok(()) => return,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return,
            Err(error) if Instant::now() > deadline => {
                tracing::warn!(group = %directory.display(), %error, "failed to remove a control group");
                return;
            }
            Err(_) => {}
        }
        let processes = File::open(directory.join("cgroup.procs"))
            .and_then(std::io::read_to_string)
            .unwrap_or_default();
        for pid in processes
            .lines()
            .filter_map(|line| line.parse().ok())
            .filter_map(Pid::from_raw)
        {
            let _ = rustix::process::kill_process(pid, Signal::KILL);
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[cfg(feature = "system-tests")]
#[cfg(test)]
mod tests {
    use super::*;

    mod privileged {
        use super::*;

        /// An instance that shuts down may remove the parent cgroup while another one is starting.
        #[test]
        fn instances_can_start_while_others_shut_down() {
            let churn = || {
                for _ in 0..100 {
                    drop(InstanceGroups::make().expect("it begins"));
                }
            };
            std::thread::scope(|scope| {
                for _ in 0..4 {
                    scope.spawn(churn);
                }
            });
        }
    }
}
