//! Tracks which backend instance owns a container or volume.
//!
//! Each instance holds a file lock while it runs, and labels its resources with its name and the
//! location of that lock.
//!
//! **Invariant:** start-up cleanup removes only resources of dead instances, whose lock could be
//! acquired. A lock that is not visible from this process, because a service or container has
//! private directories, is assumed to be held until the host reboots.

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use bollard::Docker;
use bollard::models::{ContainerSummary, ContainerSummaryStateEnum, Volume};
use bollard::query_parameters::{
    ListContainersOptionsBuilder, ListVolumesOptionsBuilder, RemoveContainerOptionsBuilder,
    RemoveVolumeOptions,
};
use rustix::fs::{Mode, OFlags};

use super::engine::{failed, is_absent};
use crate::homes::{self, boot_id, home};
use crate::link::faults::step;
use crate::sandbox::BackendError;

/// The label that holds the instance's name.
pub(crate) const INSTANCE: &str = "gavel.instance";
/// The label that holds the location of the instance's lock, a [`Home`].
const LOCKS: &str = "gavel.locks";

/// A dangling symlink in the lock directory. Its target is a unique id of that directory.
const DIRECTORY_NAME: &str = "name";

/// How long to wait for a volume that is still in use or is being removed by another process.
const IN_USE: std::time::Duration = std::time::Duration::from_secs(10);

/// The name and lock of this backend instance.
pub(crate) struct Instance {
    name: String,
    home: Home,
    lock: PathBuf,
    /// Kept open only to hold the lock.
    _held: File,
}

/// Identifies a lock directory. It distinguishes instances that share a Docker daemon but cannot
/// see each other's locks.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Home {
    host: String,
    boot: String,
    /// The directory's unique id, which does not depend on the path used to reach it.
    directory: String,
}

impl Home {
    /// Identifies `directory`, creating it if necessary.
    fn of(directory: &Path) -> std::io::Result<Self> {
        homes::make(directory)?;
        let link = directory.join(DIRECTORY_NAME);
        if std::fs::symlink_metadata(&link).is_err() {
            let name = std::fs::read_to_string("/proc/sys/kernel/random/uuid")?;
            match std::os::unix::fs::symlink(name.trim(), &link) {
                // If another process created the link first, its id wins.
                Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => {
                    return Err(error);
                }
                _ => {}
            }
        }
        let host = rustix::system::uname();
        Ok(Self {
            host: host.nodename().to_string_lossy().into_owned(),
            boot: boot_id(),
            directory: std::fs::read_link(link)?.to_string_lossy().into_owned(),
        })
    }

    fn label(&self) -> String {
        format!("{} {} {}", self.host, self.boot, self.directory)
    }

    fn parse(label: &str) -> Option<Self> {
        let mut parts = label.splitn(3, ' ').map(str::to_owned);
        Some(Self {
            host: parts.next()?,
            boot: parts.next()?,
            directory: parts.next()?,
        })
    }
}

fn open(path: &Path, flags: OFlags) -> std::io::Result<File> {
    let flags = flags | OFlags::RDWR | OFlags::CLOEXEC | OFlags::NOFOLLOW;
    Ok(rustix::fs::open(path, flags, Mode::RUSR | Mode::WUSR)?.into())
}

fn take(lock: &File) -> bool {
    lock.try_lock().is_ok()
}

impl Instance {
    /// Creates an instance with a unique name and acquires its lock.
    pub(crate) fn new() -> Result<Self, BackendError> {
        let now = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .map_or(0, |time| time.as_micros());
        let name = format!("{}-{now:x}", std::process::id());
        let directory = home("docker");
        let home = Home::of(&directory).map_err(step("create the lock directory"))?;
        let lock = directory.join(&name);
        let held = open(&lock, OFlags::CREATE | OFlags::EXCL)
            .map_err(step("create the instance's lock"))?;
        if !take(&held) {
            return Err(step("take the instance's lock")(std::io::Error::other(
                "another process holds it",
            )));
        }
        Ok(Self {
            name,
            home,
            lock,
            _held: held,
        })
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The labels for all resources of this instance.
    pub(crate) fn labels(&self) -> HashMap<String, String> {
        HashMap::from([
            (INSTANCE.to_owned(), self.name.clone()),
            (LOCKS.to_owned(), self.home.label()),
        ])
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.lock);
    }
}

/// Whether the instance with these labels is dead. `here` identifies the local lock directory
/// `directory`, and `runs` says whether the instance has a running container. Removes the lock file
/// of a dead instance.
fn is_dead(here: &Home, directory: &Path, labels: &HashMap<String, String>, runs: bool) -> bool {
    let locks = labels.get(LOCKS).and_then(|label| Home::parse(label));
    let (Some(name), Some(locks)) = (labels.get(INSTANCE), locks) else {
        return false;
    };
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-';
    if locks.host != here.host || !name.chars().all(plain) {
        return false;
    }
    if locks.boot != here.boot {
        // The instance and its containers ended with the reboot, unless the label comes from
        // another host with the same name.
        return !runs;
    }
    if locks.directory != here.directory {
        return false;
    }
    let path = directory.join(name);
    match open(&path, OFlags::empty()) {
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
        Ok(lock) => {
            let dead = take(&lock);
            if dead {
                let _ = std::fs::remove_file(&path);
            }
            dead
        }
    }
}

/// Removes the containers and volumes of dead instances. Returns the number of containers removed.
pub(crate) async fn sweep(docker: &Docker) -> Result<usize, BackendError> {
    let directory = home("docker");
    let here = Home::of(&directory).map_err(step("create the lock directory"))?;
    let chosen = |labels: &HashMap<String, String>, runs| is_dead(&here, &directory, labels, runs);
    remove(docker, INSTANCE, chosen).await
}

/// Removes all containers and volumes of one instance.
pub(crate) async fn clear(docker: &Docker, name: &str) -> Result<usize, BackendError> {
    remove(docker, &format!("{INSTANCE}={name}"), |_, _| true).await
}

/// Lists the containers, including stopped ones, and the volumes that have `label`.
pub(crate) async fn labelled(
    docker: &Docker,
    label: &str,
) -> Result<(Vec<ContainerSummary>, Vec<Volume>), BackendError> {
    let filters = HashMap::from([("label", vec![label])]);
    let options = ListContainersOptionsBuilder::new()
        .all(true)
        .filters(&filters);
    let containers = docker
        .list_containers(Some(options.build()))
        .await
        .map_err(failed("list containers"))?;
    let options = ListVolumesOptionsBuilder::new().filters(&filters).build();
    let volumes = docker
        .list_volumes(Some(options))
        .await
        .map_err(failed("list volumes"))?;
    Ok((containers, volumes.volumes.unwrap_or_default()))
}

async fn remove(
    docker: &Docker,
    label: &str,
    chosen: impl Fn(&HashMap<String, String>, bool) -> bool,
) -> Result<usize, BackendError> {
    // List everything first, because the first check of a dead instance removes its lock file.
    let (containers, volumes) = labelled(docker, label).await?;
    let name = |labels: &HashMap<String, String>| labels.get(INSTANCE).cloned().unwrap_or_default();
    let running = containers
        .iter()
        .filter(|container| container.state == Some(ContainerSummaryStateEnum::RUNNING));
    let running: HashSet<String> = running
        .filter_map(|container| container.labels.as_ref().map(name))
        .collect();
    let mut judged: HashMap<String, bool> = HashMap::new();
    let mut is_chosen = |labels: &HashMap<String, String>| {
        let name = name(labels);
        let runs = running.contains(&name);
        *judged.entry(name).or_insert_with(|| chosen(labels, runs))
    };
    let mut removed = 0;
    for container in containers {
        if let (Some(id), true) = (
            container.id,
            is_chosen(&container.labels.unwrap_or_default()),
        ) {
            remove_container(docker, &id).await?;
            removed += 1;
        }
    }
    for volume in volumes {
        if is_chosen(&volume.labels) {
            remove_volume(docker, &volume.name).await?;
        }
    }
    Ok(removed)
}

/// Kills and removes a container. Succeeds if it is already gone.
pub(crate) async fn remove_container(docker: &Docker, id: &str) -> Result<(), BackendError> {
    let options = RemoveContainerOptionsBuilder::new()
        .force(true)
        .v(true)
        .build();
    match docker.remove_container(id, Some(options)).await {
        Err(error) if is_absent(&error) || is_under_way(&error) => Ok(()),
        outcome => outcome.map_err(failed("remove a container")),
    }
}

/// Removes a volume, with retries: it stays in use briefly after its containers are removed.
async fn remove_volume(docker: &Docker, name: &str) -> Result<(), BackendError> {
    let deadline = std::time::Instant::now() + IN_USE;
    loop {
        match docker
            .remove_volume(name, None::<RemoveVolumeOptions>)
            .await
        {
            Err(error) if is_absent(&error) => return Ok(()),
            Err(error) if is_under_way(&error) && std::time::Instant::now() < deadline => {
                tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            }
            outcome => return outcome.map_err(failed("remove a volume")),
        }
    }
}

/// Whether the error is a 409 conflict, which the daemon returns while a removal is in progress.
fn is_under_way(error: &bollard::errors::Error) -> bool {
    matches!(
        error,
        bollard::errors::Error::DockerResponseServerError {
            status_code: 409,
            ..
        }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks whether an instance with this lock location is considered dead.
    #[track_caller]
    fn check(here: &Path, locks: &Home, runs: bool, dead: bool) {
        let labels = HashMap::from([
            (INSTANCE.to_owned(), "7-a".to_owned()),
            (LOCKS.to_owned(), locks.label()),
        ]);
        let home = Home::of(here).unwrap();
        assert_eq!(is_dead(&home, here, &labels, runs), dead, "{locks:?}");
    }

    /// `gavel doctor` must not remove the containers of a running service that has a private
    /// `/tmp`.
    #[test]
    fn instance_with_an_invisible_lock_counts_as_alive() {
        let [ours, theirs] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let elsewhere = Home::of(theirs.path()).unwrap();
        check(ours.path(), &elsewhere, true, false);
        check(ours.path(), &elsewhere, false, false);
        let other_host = Home {
            host: "another".to_owned(),
            boot: "another".to_owned(),
            ..elsewhere.clone()
        };
        check(ours.path(), &other_host, false, false);
        let before = Home {
            boot: "before".to_owned(),
            ..elsewhere
        };
        check(ours.path(), &before, false, true);
        check(ours.path(), &before, true, false);
    }

    #[test]
    fn instance_with_a_free_lock_counts_as_dead() {
        let directory = tempfile::tempdir().unwrap();
        let home = Home::of(directory.path()).unwrap();
        let lock = directory.path().join("7-a");
        let held = open(&lock, OFlags::CREATE).unwrap();
        assert!(take(&held));
        check(directory.path(), &home, true, false);
        drop(held);
        check(directory.path(), &home, true, true);
        assert!(!lock.exists());
        check(directory.path(), &home, true, true);
    }
}
