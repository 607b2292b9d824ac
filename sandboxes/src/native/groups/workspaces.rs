//! The cgroups of workspaces. They form a separate tree, which has the lowest CPU priority if
//! workspaces share CPUs with judging.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::{Hierarchy, InstanceGroups, JUDGING, make, remove_tree, step};
use crate::sandbox::BackendError;

/// The resource usage of a workspace.
#[derive(Clone, Copy, Debug, Default)]
pub struct WorkspaceResourceUsage {
    /// The total CPU time of its programs.
    pub cpu: Duration,
    /// The peak memory, including files.
    pub memory_bytes: u64,
    /// The memory in use now, including files.
    pub current_memory_bytes: u64,
    /// Whether the memory or process limit was reached.
    pub met_limit: bool,
    /// Whether any process is still running.
    pub is_alive: bool,
}

/// The cgroup of one workspace, or of all workspaces of this process. It has a directory in each
/// hierarchy.
pub(crate) struct WorkspaceGroups {
    directories: Vec<PathBuf>,
    instance: Arc<InstanceGroups>,
}

impl WorkspaceGroups {
    /// Creates the parent cgroup of all workspaces, with a limit on their total memory.
    pub(crate) fn of_all(memory_bytes: u64, gives_way: bool) -> Result<Self, BackendError> {
        let instance = Arc::new(InstanceGroups::below(if gives_way {
            "gavel-idle"
        } else {
            "gavel-workspaces"
        })?);
        let of_cpu = instance
            .elsewhere
            .iter()
            .map(PathBuf::as_path)
            .filter(|point| point.join("cpu.shares").exists());
        let parents = Vec::from_iter(
            instance
                .hierarchy
                .points()
                .into_iter()
                .chain(of_cpu)
                .map(|point| point.join(instance.parent)),
        );
        let all = Self {
            directories: parents
                .iter()
                .map(|parent| parent.join(&instance.name))
                .collect(),
            instance,
        };
        all.directories
            .iter()
            .try_for_each(std::fs::create_dir_all)
            .map_err(step("create the control group of workspaces"))?;
        if let Hierarchy::V2 { unified } = &all.instance.hierarchy {
            for group in [unified, &parents[0], &all.directories[0]] {
                // A missing controller is reported below if it is required.
                let _ = std::fs::write(group.join("cgroup.subtree_control"), "+cpu");
            }
        }
        if gives_way {
            let lowered = write(&parents, &["cpu.idle", "cpu.weight", "cpu.shares"], 1);
            lowered.map_err(|error| BackendError::Missing {
                mechanism: "cgroup cpu controller",
                reason: format!("without it ({error}) workspaces would take CPU time from judging; give them CPUs of their own with workspaces.cpus"),
            })?;
        }
        all.limit(memory_bytes, 8192)?;
        Ok(all)
    }

    /// Creates the cgroup of one workspace.
    pub(crate) fn child(&self, number: u32) -> Result<Self, BackendError> {
        let directories = self
            .directories
            .iter()
            .map(|parent| parent.join(number.to_string()))
            .collect();
        let made = Self {
            directories,
            instance: Arc::clone(&self.instance),
        };
        made.directories
            .iter()
            .try_for_each(|directory| make(directory))
            .map_err(step("create the workspace's control groups"))?;
        Ok(made)
    }

    /// Sets the memory and process limits. Call this only once.
    pub(crate) fn limit(&self, memory_bytes: u64, processes: u32) -> Result<(), BackendError> {
        write(
            &self.directories,
            &["memory.max", "memory.limit_in_bytes"],
            memory_bytes,
        )
        .map_err(step("limit the memory"))?;
        // Not every kernel accounts for swap, and only cgroup v1 accounts for socket buffers
        // separately.
        for (file, max) in [
            ("memory.swap.max", 0),
            ("memory.memsw.limit_in_bytes", memory_bytes),
            ("memory.kmem.tcp.limit_in_bytes", memory_bytes / 4),
        ] {
            let _ = write(&self.directories, &[file], max);
        }
        write(&self.directories, &["pids.max"], processes.into())
            .map_err(step("limit the processes"))
    }

    /// Returns a function that turns a quota of 2% of a CPU on or off, or `None` if the kernel has
    /// no CPU quotas.
    pub(crate) fn brake(&self) -> Option<impl Fn(bool) + use<>> {
        let file = find(&self.directories, &["cpu.max", "cpu.cfs_quota_us"])?;
        let free = if file.ends_with("cpu.max") {
            "max"
        } else {
            "-1"
        };
        Some(move |is_on| {
            if let Err(error) = std::fs::write(&file, if is_on { "2000" } else { free }) {
                tracing::warn!(%error, "failed to set the CPU quota of workspaces");
            }
        })
    }

    /// Returns a function that reads the total CPU time of programs judged by other processes on
    /// this machine, such as another judgehost or `gavel verify`.
    pub(crate) fn judged_by_others(&self) -> impl Fn() -> Duration + use<> {
        let (Hierarchy::V1 { cpuacct: top, .. } | Hierarchy::V2 { unified: top }) =
            &self.instance.hierarchy;
        let judging = top.join(JUDGING);
        let own = format!("{}-", std::process::id());
        move || {
            let all = std::fs::read_dir(&judging).into_iter().flatten().flatten();
            all.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
                .filter(|entry| !entry.file_name().to_string_lossy().starts_with(&own))
                .map(|entry| cpu_of(&[entry.path()]))
                .sum()
        }
    }

    /// Opens the files for joining the cgroup. A process joins by writing `0` to each of them.
    pub(crate) fn membership_files(&self) -> io::Result<Vec<Arc<File>>> {
        let open = |path| File::options().write(true).open(path);
        self.directories
            .iter()
            .map(|directory| {
                open(directory.join("tasks"))
                    .or_else(|_| open(directory.join("cgroup.procs")))
                    .map(Arc::new)
            })
            .collect()
    }

    /// Returns the CPU time so far, and the ids of all threads, one on each line.
    pub(crate) fn cpu_and_threads(&self) -> (Duration, String) {
        let list = find(&self.directories, &["tasks", "cgroup.threads"]);
        let threads = list.and_then(|path| std::fs::read_to_string(path).ok());
        (cpu_of(&self.directories), threads.unwrap_or_default())
    }

    pub(crate) fn usage(&self) -> WorkspaceResourceUsage {
        let number = |files: &[&str], key| number(&self.directories, files, key);
        WorkspaceResourceUsage {
            cpu: cpu_of(&self.directories),
            memory_bytes: number(&["memory.peak", "memory.max_usage_in_bytes"], "").unwrap_or(0),
            current_memory_bytes: number(&["memory.current", "memory.usage_in_bytes"], "")
                .unwrap_or(0),
            met_limit: number(&["memory.events", "memory.oom_control"], "oom_kill ")
                .max(number(&["pids.events"], "max "))
                > Some(0),
            is_alive: number(&["pids.current"], "") != Some(0),
        }
    }
}

impl Drop for WorkspaceGroups {
    fn drop(&mut self) {
        self.directories
            .iter()
            .for_each(|directory| remove_tree(directory));
    }
}

fn cpu_of(directories: &[PathBuf]) -> Duration {
    let nanos = number(directories, &["cpuacct.usage"], "")
        .or_else(|| Some(number(directories, &["cpu.stat"], "usage_usec ")? * 1000));
    Duration::from_nanos(nanos.unwrap_or(0))
}

/// Reads the number that follows `key` at the start of a line.
fn number(directories: &[PathBuf], files: &[&str], key: &str) -> Option<u64> {
    let text = std::fs::read_to_string(find(directories, files)?).ok()?;
    text.lines()
        .find_map(|line| line.strip_prefix(key))?
        .parse()
        .ok()
}

/// Returns the first of `files` that exists.
fn find(directories: &[PathBuf], files: &[&str]) -> Option<PathBuf> {
    files
        .iter()
        .flat_map(|file| {
            directories
                .iter()
                .map(move |directory| Path::join(directory, file))
        })
        .find(|path| path.exists())
}

fn write(directories: &[PathBuf], files: &[&str], value: u64) -> io::Result<()> {
    std::fs::write(
        find(directories, files).ok_or(io::ErrorKind::NotFound)?,
        value.to_string(),
    )
}
