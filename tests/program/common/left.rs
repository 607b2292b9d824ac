//! Leak checks. Records a server's resources while it runs, and asserts that none remain on the
//! host after it exits.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::backends;

/// The timeout for processes and resources to disappear.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(20);

/// A process's id and start time. The start time is needed because ids are reused.
type Process = (u32, u64);

/// The resources that one test's servers have used.
#[derive(Default)]
pub(crate) struct LeakCheck {
    /// Whether the servers use Docker containers.
    docker: bool,
    servers: BTreeSet<u32>,
    processes: BTreeMap<Process, String>,
    /// The Docker daemon's mounts before the first server started.
    mounts: BTreeSet<String>,
}

/// Returns a process's parent and start time (proc(5), `stat`), or `None` if it is dead.
fn stat(pid: u32) -> Option<(u32, u64)> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut after = text.rsplit_once(") ")?.1.split(' ');
    let dead = matches!(after.next()?, "Z" | "X");
    let parent = after.next()?.parse().ok()?;
    let started = after.nth(17)?.parse().ok()?;
    (!dead).then_some((parent, started))
}

/// The command line of a process.
fn line(pid: u32) -> String {
    let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    format!(
        "{} {}",
        name.trim(),
        String::from_utf8_lossy(&line).replace('\0', " ")
    )
}

/// Every process below `root`, with its name and command line.
pub(crate) fn descendants(root: u32) -> Vec<(u32, String)> {
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let parents: BTreeMap<u32, u32> = pids.filter_map(|pid| Some((pid, stat(pid)?.0))).collect();
    let below = |pid: u32| {
        let mut at = pid;
        while let Some(parent) = parents.get(&at) {
            if *parent == root {
                return true;
            }
            at = *parent;
        }
        false
    };
    let pids: Vec<u32> = parents.keys().copied().filter(|pid| below(*pid)).collect();
    pids.into_iter().map(|pid| (pid, line(pid))).collect()
}

/// Kills a process that may already have exited.
pub(crate) fn kill(pid: u32) {
    let pid = rustix::process::Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
}

/// A server's container: its first process, and that process's parent, the daemon's shim.
#[derive(Debug)]
pub(crate) struct Container {
    pub(crate) first: u32,
    pub(crate) shim: u32,
}

/// Returns the containers of the server with this process id. Dead containers have process id 0.
pub(crate) fn containers(server: u32) -> Vec<Container> {
    let format = "{{.ID}} {{.Label \"gavel.instance\"}}";
    let filter = "label=gavel.instance";
    let listed = backends::docker(&[
        "ps",
        "--all",
        "--no-trunc",
        "--filter",
        filter,
        "--format",
        format,
    ]);
    let of_server = |line: &&str| {
        line.split(' ')
            .nth(1)
            .is_some_and(|name| name.starts_with(&format!("{server}-")))
    };
    let ids = listed.lines().filter(of_server);
    ids.map(|line| {
        let id = line.split(' ').next().unwrap_or_default();
        // The container may be disappearing.
        let pid = backends::try_docker(&["inspect", "--format", "{{.State.Pid}}", id]);
        let first = pid.and_then(|pid| pid.parse().ok()).unwrap_or(0);
        let shim = stat(first).map_or(0, |(parent, _)| parent);
        Container { first, shim }
    })
    .collect()
}

/// Mounts that the daemon made.
fn mounts() -> BTreeSet<String> {
    let root = backends::docker(&["info", "--format", "{{.DockerRootDir}}"]);
    let table = std::fs::read_to_string("/proc/self/mountinfo").unwrap();
    let place = |line: &str| line.split(' ').nth(4).unwrap_or_default().to_owned();
    table
        .lines()
        .map(place)
        .filter(|place| place.starts_with(&root))
        .collect()
}

impl LeakCheck {
    /// Starts tracking. Call it before the first server starts.
    pub(crate) fn begin(backend: &str) -> Self {
        let docker = backend.starts_with("docker/");
        Self {
            docker,
            mounts: if docker { mounts() } else { BTreeSet::new() },
            ..Self::default()
        }
    }

    /// Records the current resources of the server with this process id.
    pub(crate) fn note(&mut self, server: u32) {
        self.servers.insert(server);
        let mut roots = vec![server];
        if self.docker {
            let containers = containers(server);
            // Skip containers that are being created, whose parent may be any process.
            let shims = containers
                .iter()
                .map(|container| container.shim)
                .filter(|shim| line(*shim).contains("shim"));
            roots.extend(shims);
        }
        for root in roots {
            let itself = (root != server).then(|| (root, line(root)));
            for (pid, line) in descendants(root).into_iter().chain(itself) {
                if let Some((_, started)) = stat(pid) {
                    self.processes.insert((pid, started), line);
                }
            }
        }
    }

    /// Returns the recorded processes that are still running.
    fn alive(&self) -> Vec<String> {
        let lives = |(pid, started): &Process| stat(*pid).is_some_and(|(_, now)| now == *started);
        self.processes
            .iter()
            .filter(|(process, _)| lives(process))
            .map(|((pid, _), line)| format!("{pid} {line}"))
            .collect()
    }

    /// Waits until every recorded process has exited.
    pub(crate) fn no_process(&self, what: &str) {
        let deadline = Instant::now() + CLEANUP_TIMEOUT;
        loop {
            let alive = self.alive();
            if alive.is_empty() {
                return;
            }
            assert!(Instant::now() < deadline, "{what}: {alive:#?} live on");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Waits until all resources of the stopped servers are gone.
    pub(crate) fn nothing(&self, what: &str) {
        assert!(!self.processes.is_empty(), "{what}: nothing was noted");
        self.no_process(what);
        let deadline = Instant::now() + CLEANUP_TIMEOUT;
        loop {
            let left = self.servers.iter().flat_map(|server| self.of(*server));
            let left: Vec<String> = left.chain(self.new_mounts()).collect();
            if left.is_empty() {
                return;
            }
            assert!(Instant::now() < deadline, "{what}: {left:#?} left");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn new_mounts(&self) -> Vec<String> {
        let now = if self.docker {
            mounts()
        } else {
            BTreeSet::new()
        };
        now.difference(&self.mounts).cloned().collect()
    }

    /// Lists a server's remaining cgroups, locks, directories, containers and volumes.
    fn of(&self, server: u32) -> Vec<String> {
        let mut left = Vec::new();
        for (directory, prefix) in [
            ("/sys/fs/cgroup/memory/gavel", ""),
            ("/sys/fs/cgroup/cpuacct/gavel", ""),
            ("/sys/fs/cgroup/pids/gavel", ""),
            ("/sys/fs/cgroup/gavel", ""),
            ("/run/gavel-microvm", ""),
            ("/run/gavel-docker", ""),
            ("/tmp", "gavel-restricted-"),
            ("/tmp", "gavel-trusted-"),
        ] {
            let prefix = format!("{prefix}{server}-");
            for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
                if entry.file_name().to_string_lossy().starts_with(&prefix) {
                    left.push(entry.path().display().to_string());
                }
            }
        }
        if self.docker {
            left.extend(containers(server).iter().map(|one| format!("{one:?}")));
            let format = "{{.Name}} {{.Label \"gavel.instance\"}}";
            let volumes = backends::docker(&["volume", "ls", "--format", format]);
            let of_server = |line: &&str| line.contains(&format!(" {server}-"));
            left.extend(volumes.lines().filter(of_server).map(str::to_owned));
        }
        left
    }
}
