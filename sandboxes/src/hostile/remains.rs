//! Detects resources that a program leaked on the host, by comparing snapshots taken before and
//! after it.
//!
//! Resources are counted for the slot's user or for this process, so other activity on the machine
//! does not matter. Only memory is counted for the whole host, excluding memory held by live
//! processes: the program's processes are all dead, so leaked memory belongs to no process. A
//! difference in memory must exceed a threshold and persist. Containers are also polled several
//! times, because the Docker daemon may still be removing them.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::site::HostVisibleResources;
use crate::docker::census;

/// The tolerated drop in available memory. It covers tables and buffers that the kernel allocated
/// in the meantime, and caches that it frees on demand. Every memory bomb in the suite uses more.
const AVAILABLE_NOISE_KIB: u64 = 160 << 10;
/// The tolerated growth of shared memory. It is less noisy, because only in-memory files and System
/// V segments count.
const SHARED_NOISE_KIB: u64 = 24 << 10;
/// How many times the host is polled before a leak is reported.
const POLL_ATTEMPTS: u32 = 20;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The tolerated number of idle keep-alive connections to the Docker daemon.
const CONNECTIONS: usize = 8;
/// The runtime directories in which backends keep files named after this process.
const HOMES: [&str; 2] = ["microvm", "docker"];

/// A snapshot of the host's state.
#[derive(Clone, Debug)]
pub(super) struct HostSnapshot {
    moment: SystemTime,
    /// The numbers of open files and sockets.
    descriptors: (usize, usize),
    /// For each of this process's shims: process id, descriptors, mounts, children.
    shims: Vec<(u32, usize, usize, usize)>,
    /// Other child processes, containers, and files named after this process.
    things: BTreeSet<String>,
    objects: BTreeSet<String>,
    groups: BTreeSet<PathBuf>,
    shared_kib: u64,
    available_kib: u64,
}

impl HostSnapshot {
    /// Takes a snapshot.
    pub(super) fn look(view: HostVisibleResources) -> Self {
        let (shared_kib, available_kib) = memory();
        Self {
            moment: SystemTime::now(),
            descriptors: descriptors(&entries("/proc/self/fd")),
            shims: if view.shims {
                shims(view.groups)
            } else {
                Vec::new()
            },
            things: things(view, SystemTime::now()),
            objects: view.anybody().map(objects).unwrap_or_default(),
            groups: if view.groups {
                groups()
            } else {
                BTreeSet::new()
            },
            shared_kib,
            available_kib,
        }
    }

    /// Describes the resources that have appeared since `before`.
    pub(super) fn left_since(view: HostVisibleResources, before: &Self) -> Vec<String> {
        let after = Self::look(view);
        let mut left = things_left(view, before);
        let (files, sockets) = after.descriptors;
        let (files_before, sockets_before) = before.descriptors;
        let spare = if view.containers { CONNECTIONS } else { 0 };
        if files > files_before || sockets > sockets_before + spare {
            left.push(format!(
                "this process has {files} files and {sockets} sockets instead of {files_before} and {sockets_before}"
            ));
        }
        if !before.shims.is_empty() && after.shims != before.shims {
            left.push(format!(
                "shims (pid, descriptors, mounts, children) are {:?} instead of {:?}",
                after.shims, before.shims
            ));
        }
        left.extend(
            after
                .objects
                .difference(&before.objects)
                .map(|object| format!("left {object}")),
        );
        left.extend(
            after
                .groups
                .difference(&before.groups)
                .map(|group| format!("left control group {}", group.display())),
        );
        left
    }

    /// Describes the memory lost since `before`, if it is not freed within a short wait.
    pub(super) fn memory_lost_since(before: &Self) -> Option<String> {
        let mut lost = None;
        for look in 0..POLL_ATTEMPTS {
            if look > 0 {
                std::thread::sleep(POLL_INTERVAL);
            }
            let (shared, available) = memory();
            lost = if shared > before.shared_kib + SHARED_NOISE_KIB {
                Some(format!(
                    "{} KiB more shared memory",
                    shared - before.shared_kib
                ))
            } else if available + AVAILABLE_NOISE_KIB < before.available_kib {
                Some(format!(
                    "{} KiB less memory available",
                    before.available_kib - available
                ))
            } else {
                return None;
            };
        }
        lost
    }
}

/// Lists the processes of a user.
pub(super) fn processes(uid: u32) -> Vec<String> {
    let user = uid.to_string();
    let is_ours = |status: &String| {
        let uids = status.lines().find_map(|line| line.strip_prefix("Uid:"));
        uids.is_some_and(|uids| uids.split_whitespace().any(|uid| uid == user))
    };
    let statuses = entries("/proc")
        .into_iter()
        .filter_map(|path| fs::read_to_string(path.join("status")).ok());
    // The runner of a restricted sandbox has that user too.
    let is_runner = |status: &str| {
        status.starts_with("Name:\tgavel-shim\n") || status.starts_with("Name:\tgavel-worker\n")
    };
    let ours = statuses.filter(|status| is_ours(status) && !is_runner(status));
    ours.map(|status| status.lines().take(3).collect::<Vec<_>>().join(", "))
        .collect()
}

fn entries(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten();
    entries
        .filter_map(|entry| Some(entry.ok()?.path()))
        .collect()
}

fn count(directory: &str) -> usize {
    entries(directory).len()
}

/// Counts the files and sockets among these descriptors. Descriptors closed since they were listed,
/// such as connections to the Docker daemon, are skipped.
fn descriptors(listed: &[PathBuf]) -> (usize, usize) {
    let open = listed.iter().filter_map(|path| fs::read_link(path).ok());
    let (sockets, files): (Vec<_>, Vec<_>) =
        open.partition(|target| target.to_string_lossy().starts_with("socket:"));
    (files.len(), sockets.len())
}

/// Describes the children, containers and files that have appeared since `before`. With containers
/// it polls several times, because the Docker daemon may still be removing them.
fn things_left(view: HostVisibleResources, before: &HostSnapshot) -> Vec<String> {
    let mut left = Vec::new();
    for look in 0..POLL_ATTEMPTS {
        if look > 0 {
            std::thread::sleep(POLL_INTERVAL);
        }
        let now = things(view, before.moment);
        left = now
            .difference(&before.things)
            .map(|thing| format!("left {thing}"))
            .collect();
        if left.is_empty() || !view.containers {
            break;
        }
    }
    left
}

fn things(view: HostVisibleResources, since: SystemTime) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for pid in children(std::process::id()) {
        let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
        // Shims are compared separately, in more detail.
        if name.trim() != "gavel-shim" {
            found.insert(format!("child {pid}: {}", name.trim()));
        }
    }
    let own = format!("{}-", std::process::id());
    for home in HOMES {
        for path in entries(crate::homes::home(home)) {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if name.starts_with(&own) {
                found.extend(
                    entries(&path)
                        .iter()
                        .map(|path| format!("file {}", path.display())),
                );
                found.insert(format!("file {}", path.display()));
            }
        }
    }
    if view.containers {
        match census(since) {
            Ok(census) => found.extend(census),
            Err(error) => {
                found.insert(format!("an unresponsive Docker daemon: {error}"));
            }
        }
    }
    found
}

/// Returns the shared memory, and the memory that is available or held by other processes, in KiB.
/// Including other processes keeps an unrelated compiler from looking like a leak.
fn memory() -> (u64, u64) {
    let host = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let own = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let held_by_others = kib(&host, "AnonPages:").saturating_sub(kib(&own, "RssAnon:"));
    (
        kib(&host, "Shmem:"),
        kib(&host, "MemAvailable:") + held_by_others + kept_by_processors(),
    )
}

/// Returns the free memory in the kernel's per-CPU page lists, in KiB. `/proc/meminfo` does not
/// count it. Since Linux 6.7 it can be hundreds of megabytes for several seconds after a large
/// program exits.
fn kept_by_processors() -> u64 {
    let zones = fs::read_to_string("/proc/zoneinfo").unwrap_or_default();
    let counts = zones
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("count:"));
    let pages: u64 = counts
        .filter_map(|count| count.trim().parse::<u64>().ok())
        .sum();
    // SAFETY: no pointers.
    pages * unsafe { libc::getauxval(libc::AT_PAGESZ) } / 1024
}

/// Returns the number on the line of a `/proc` file that starts with `key`, or 0 if there is none.
fn kib(text: &str, key: &str) -> u64 {
    let rest = text.lines().find_map(|line| line.strip_prefix(key));
    let number = rest.and_then(|rest| rest.split_whitespace().next()?.parse().ok());
    number.unwrap_or(0)
}

fn children(pid: u32) -> Vec<u32> {
    let tasks = entries(format!("/proc/{pid}/task")).into_iter();
    let lists = tasks.filter_map(|task| fs::read_to_string(task.join("children")).ok());
    lists
        .flat_map(|list| {
            list.split_whitespace()
                .filter_map(|pid| pid.parse().ok())
                .collect::<Vec<_>>()
        })
        .collect()
}

/// The shims of this process: process id, descriptors, mounts, children. Their mounts are counted
/// only if they have a mount namespace of their own.
fn shims(own_mounts: bool) -> Vec<(u32, usize, usize, usize)> {
    // Without root, the working native shim is the child of a waiting one. Any other child of a
    // shim is a worker, which has the shim's name until it first runs.
    let has_waiting_shim = own_mounts && !rustix::process::geteuid().is_root();
    let mut shims: Vec<_> = children(std::process::id())
        .into_iter()
        .flat_map(|pid| {
            children(pid)
                .into_iter()
                .filter(|_| has_waiting_shim)
                .chain([pid])
        })
        .filter(|pid| {
            fs::read_to_string(format!("/proc/{pid}/comm"))
                .is_ok_and(|name| name.trim() == "gavel-shim")
        })
        .map(|pid| {
            let mounts = fs::read_to_string(format!("/proc/{pid}/mountinfo")).unwrap_or_default();
            let mounts = if own_mounts {
                mounts.lines().count()
            } else {
                0
            };
            (
                pid,
                count(&format!("/proc/{pid}/fd")),
                mounts,
                children(pid).len(),
            )
        })
        .collect();
    shims.sort_unstable();
    shims
}

/// Lists a user's objects that outlive processes: System V objects, message queues, keys, and files
/// in world-writable directories.
fn objects(uid: u32) -> BTreeSet<String> {
    let user = uid.to_string();
    let mut found = BTreeSet::new();
    for (kind, owner) in [("shm", 7), ("msg", 7), ("sem", 4)] {
        let text = fs::read_to_string(format!("/proc/sysvipc/{kind}")).unwrap_or_default();
        for line in text.lines().skip(1) {
            let words: Vec<&str> = line.split_whitespace().collect();
            if words.iter().skip(owner).take(4).any(|word| *word == user) {
                found.insert(format!("System V {kind} {}", words.get(1).unwrap_or(&"")));
            }
        }
    }
    let keys = fs::read_to_string("/proc/key-users").unwrap_or_default();
    for line in keys.lines() {
        let mut words = line.split_whitespace();
        let is_ours = words
            .next()
            .is_some_and(|who| who.trim_end_matches(':') == user);
        // The field holds the number of keys, a slash, and the number of instantiated keys.
        if is_ours && words.nth(1).is_some_and(|keys| !keys.starts_with("0/")) {
            found.insert(format!("keys: {line}"));
        }
    }
    for place in ["/tmp", "/var/tmp", "/dev/shm", "/dev/mqueue", "/run/lock"] {
        files(Path::new(place), uid, 6, &mut found);
    }
    found
}

/// Finds the files of a user. It descends only into that user's and Gavel's directories, because
/// the user cannot have created files elsewhere.
fn files(directory: &Path, uid: u32, depth: u32, found: &mut BTreeSet<String>) {
    use std::os::unix::fs::MetadataExt;
    for path in entries(directory) {
        let Ok(metadata) = fs::symlink_metadata(&path) else {
            continue;
        };
        let is_theirs = metadata.uid() == uid;
        if is_theirs {
            found.insert(format!("file {}", path.display()));
        }
        let is_ours = path.to_string_lossy().contains("/gavel-");
        if metadata.is_dir() && depth > 0 && (is_theirs || is_ours) {
            files(&path, uid, depth - 1, found);
        }
    }
}

/// Lists the cgroups of this process's backends, recursively.
fn groups() -> BTreeSet<PathBuf> {
    let points = fs::read_to_string("/proc/mounts").unwrap_or_default();
    let own = format!("{}-", std::process::id());
    let mut found = BTreeSet::new();
    for line in points.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let [_, point, kind, ..] = words.as_slice() else {
            continue;
        };
        if !kind.starts_with("cgroup") {
            continue;
        }
        for instance in entries(Path::new(point).join("gavel")) {
            let name = instance
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned();
            if name.starts_with(&own) {
                below(&instance, &mut found);
            }
        }
    }
    found
}

fn below(group: &Path, found: &mut BTreeSet<PathBuf>) {
    for path in entries(group) {
        if path.is_dir() {
            below(&path, found);
            found.insert(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leftover_files_are_found_only_for_the_given_user() {
        let home = tempfile::Builder::new()
            .prefix("gavel-remains-")
            .tempdir()
            .unwrap();
        fs::create_dir(home.path().join("inner")).unwrap();
        fs::write(home.path().join("inner/left"), "").unwrap();
        let uid = std::os::unix::fs::MetadataExt::uid(&fs::metadata(home.path()).unwrap());
        let mut found = BTreeSet::new();
        files(home.path(), uid, 3, &mut found);
        assert_eq!(found.len(), 2, "{found:?}");
        found.clear();
        files(home.path(), uid + 1, 3, &mut found);
        assert!(found.is_empty(), "{found:?}");
    }

    #[test]
    fn processes_are_found_only_for_the_given_user() {
        let uid = rustix::process::getuid().as_raw();
        assert!(!processes(uid).is_empty());
        assert!(processes(u32::MAX - 7).is_empty());
    }

    #[test]
    fn memory_of_another_process_is_not_reported_as_leaked() {
        let before = HostSnapshot::look(HostVisibleResources::default());
        let mut other = std::process::Command::new("python3")
            .args([
                "-c",
                "held = b'x' * (512 << 20); print('held', flush=True); input()",
            ])
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let mut buffer = [0; 4];
        std::io::Read::read_exact(&mut other.stdout.take().unwrap(), &mut buffer).unwrap();
        assert_eq!(HostSnapshot::memory_lost_since(&before), None);
        drop(other.stdin.take());
        other.wait().unwrap();
        // Some of the freed memory is now in the per-CPU page lists.
        assert_eq!(HostSnapshot::memory_lost_since(&before), None);
    }

    #[test]
    fn leaked_memory_is_detected() {
        let before = HostSnapshot::look(HostVisibleResources::default());
        assert_eq!(HostSnapshot::memory_lost_since(&before), None);
        let richer = HostSnapshot {
            available_kib: before.available_kib + (64 << 20),
            ..before
        };
        assert!(HostSnapshot::memory_lost_since(&richer).is_some());
    }

    #[test]
    fn descriptor_closed_during_listing_is_not_counted_as_a_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let listed = ["3", "4", "5"].map(|name| dir.path().join(name));
        for (target, link) in ["socket:[7]", "pipe:[8]"].iter().zip(&listed) {
            std::os::unix::fs::symlink(target, link).expect("it links");
        }
        assert_eq!(descriptors(&listed), (1, 1));
    }
}
