//! Records the processes of running VMs on disk, so that the next server start can kill orphans.
//!
//! VMs die with their launcher and launchers die with the server, so orphans exist only if both
//! were killed abruptly.
//!
//! **Invariant:** a process is killed only if its start time matches the record, because process
//! ids are reused.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::process::{Pid, Signal};

use crate::homes::{self, home};
use crate::link::faults::step;
use crate::sandbox::BackendError;

/// The running VMs of this backend instance.
pub(crate) struct Registry {
    directory: PathBuf,
    next: AtomicU64,
}

/// The record of one VM. Dropping it removes the file.
pub(crate) struct Entry {
    path: PathBuf,
    /// Process ids with their start times.
    processes: Vec<(u32, u64)>,
    /// Keeps the registry's directory alive.
    _registry: Arc<Registry>,
}

impl Registry {
    /// Kills the VMs of dead instances and creates this instance's directory.
    pub(crate) fn open() -> Result<Arc<Self>, BackendError> {
        Self::open_below(&home("microvm"))
    }

    fn open_below(base: &Path) -> Result<Arc<Self>, BackendError> {
        static INSTANCES: AtomicU64 = AtomicU64::new(0);
        homes::make(base).map_err(step("create the registry of running virtual machines"))?;
        sweep(base);
        let own = std::process::id();
        let name = format!(
            "{own}-{}-{}",
            start_time(own).unwrap_or(0),
            INSTANCES.fetch_add(1, Ordering::Relaxed)
        );
        let directory = base.join(name);
        std::fs::create_dir(&directory)
            .map_err(step("create the registry of running virtual machines"))?;
        Ok(Arc::new(Self {
            directory,
            next: AtomicU64::new(0),
        }))
    }

    /// Records the processes of one VM.
    pub(crate) fn enter(self: &Arc<Self>, processes: &[u32]) -> std::io::Result<Entry> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let path = self.directory.join(number.to_string());
        let processes: Vec<(u32, u64)> = processes
            .iter()
            .filter_map(|pid| Some((*pid, start_time(*pid)?)))
            .collect();
        let lines: Vec<String> = processes
            .iter()
            .map(|(pid, started)| format!("{pid} {started}"))
            .collect();
        std::fs::write(&path, lines.join("\n"))?;
        Ok(Entry {
            path,
            processes,
            _registry: Arc::clone(self),
        })
    }
}

impl Entry {
    /// Whether all recorded processes have exited. If a launcher is killed, its VM dies slightly
    /// later.
    pub(crate) fn has_ended(&self) -> bool {
        !self
            .processes
            .iter()
            .any(|(pid, started)| lives(*pid, *started))
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir(&self.directory);
        // Succeeds for the last instance only.
        if let Some(base) = self.directory.parent() {
            let _ = std::fs::remove_dir(base);
        }
    }
}

/// Returns a process's start time in ticks since boot (proc(5), `stat`, field 22), or `None` if it
/// does not exist or is a zombie.
fn start_time(pid: u32) -> Option<u64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The process name may contain any character, but it ends at the last parenthesis.
    // The name of a process may contain spaces and brackets.
    let (_, after_name) = stat.rsplit_once(')')?;
    let mut after = after_name.split_whitespace();
    let dead = matches!(after.next()?, "Z" | "X");
    after.nth(18)?.parse().ok().filter(|_| !dead)
}

fn lives(pid: u32, started: u64) -> bool {
    start_time(pid) == Some(started)
}

/// Kills the VMs of dead instances.
fn sweep(base: &Path) {
    let Ok(instances) = std::fs::read_dir(base) else {
        return;
    };
    for instance in instances.flatten() {
        let name = instance.file_name().to_string_lossy().into_owned();
        let mut parts = name.split('-').map(|part| part.parse::<u64>().ok());
        let (Some(Some(pid)), Some(Some(started))) = (parts.next(), parts.next()) else {
            continue;
        };
        if u32::try_from(pid).is_ok_and(|pid| lives(pid, started)) {
            continue;
        }
        for entry in std::fs::read_dir(instance.path()).into_iter().flatten() {
            let Ok(entry) = entry else { continue };
            let text = std::fs::read_to_string(entry.path()).unwrap_or_default();
            text.lines().for_each(end);
            let _ = std::fs::remove_file(entry.path());
        }
        let _ = std::fs::remove_dir(instance.path());
    }
}

/// Kills the process of a `PID START` line, if its start time still matches.
fn end(line: &str) {
    let Some((pid, started)) = line.split_once(' ') else {
        return;
    };
    let (Ok(pid), Ok(started)) = (pid.parse::<u32>(), started.trim().parse::<u64>()) else {
        return;
    };
    let target = i32::try_from(pid).ok().and_then(Pid::from_raw);
    if let Some(target) = target.filter(|_| lives(pid, started)) {
        tracing::warn!(
            pid,
            "killing an orphaned virtual machine of a dead judgehost"
        );
        let _ = rustix::process::kill_process(target, Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command};

    use super::*;

    fn sleeper() -> Child {
        Command::new("sleep").arg("60").spawn().unwrap()
    }

    fn has_ended(child: &mut Child) -> bool {
        for _ in 0..200 {
            if child.try_wait().unwrap().is_some() {
                return true;
            }
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        false
    }

    #[test]
    fn only_machines_of_a_dead_judgehost_are_killed() {
        let base = tempfile::tempdir().unwrap();
        let mut orphan = sleeper();
        let mut reused = sleeper();
        let dead = base.path().join("999999999-1-0");
        std::fs::create_dir(&dead).unwrap();
        let line = format!("{} {}", orphan.id(), start_time(orphan.id()).unwrap());
        std::fs::write(dead.join("0"), line).unwrap();
        // The process id has been reused.
        std::fs::write(dead.join("1"), format!("{} 1", reused.id())).unwrap();
        let registry = Registry::open_below(base.path()).unwrap();
        assert!(has_ended(&mut orphan));
        assert!(reused.try_wait().unwrap().is_none());
        assert!(!dead.exists());
        reused.kill().unwrap();
        reused.wait().unwrap();
        drop(registry);
    }

    #[test]
    fn machines_of_a_live_judgehost_are_left_running() {
        let base = tempfile::tempdir().unwrap();
        let registry = Registry::open_below(base.path()).unwrap();
        let mut machine = sleeper();
        let entry = registry.enter(&[machine.id()]).unwrap();
        let other = Registry::open_below(base.path()).unwrap();
        assert!(machine.try_wait().unwrap().is_none());
        assert!(entry.path.exists());
        machine.kill().unwrap();
        machine.wait().unwrap();
        drop((entry, registry, other));
        assert!(
            !base.path().exists(),
            "the directories go with the last one"
        );
        std::fs::create_dir(base.path()).unwrap();
    }
}
