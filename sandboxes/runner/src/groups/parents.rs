//! The parent cgroups of a slot, in which the cgroups of sandboxes are created and removed.

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::CgroupDirs;

use super::{file, is_near, make, number};
use crate::descriptors::aside;
use crate::sys;

/// With cgroup v2, the cgroup of a shim and its workers. It is a sibling of the programs' cgroups.
const SHIM: &str = "shim";

/// The maximum number of cgroups per sandbox when each run needs its own. Beyond that, the oldest
/// is removed. Removing a cgroup is as slow as creating one, so most sandboxes remove none before
/// they end.
const GENERATIONS: u32 = 64;

/// The directories in which cgroups are created.
pub(crate) enum Parents {
    V1 {
        memory: OwnedFd,
        pids: OwnedFd,
        cpuacct: OwnedFd,
    },
    V2 {
        unified: OwnedFd,
    },
}

impl Parents {
    pub(crate) fn open(groups: &CgroupDirs) -> Result<Self> {
        let directory =
            |path: &str| sys::open(path, libc::O_RDONLY | libc::O_DIRECTORY).and_then(aside);
        Ok(match groups {
            CgroupDirs::V1 {
                memory,
                pids,
                cpuacct,
            } => Self::V1 {
                memory: directory(memory)?,
                pids: directory(pids)?,
                cpuacct: directory(cpuacct)?,
            },
            CgroupDirs::V2 { directory: unified } => Self::V2 {
                unified: directory(unified)?,
            },
        })
    }

    /// With cgroup v2, creates the cgroup `name` that contains all cgroups of a slot.
    pub(crate) fn for_slot(self, name: &str) -> Result<Self> {
        Ok(match self {
            Self::V1 { .. } => self,
            Self::V2 { unified } => Self::V2 {
                unified: own_group(&unified, name)?,
            },
        })
    }

    /// Whether a worker has replaced this cgroup, because a run left too much memory charged or
    /// because each run needs its own.
    pub(super) fn have_later(&self, name: &str) -> bool {
        // The worker removes the oldest generation, so a single one may be missing.
        [1, 2].iter().any(|generation| {
            let later = sys::c(&group_name(name, *generation));
            later.is_ok_and(|later| sys::fstatat(self.memory().as_raw_fd(), &later, 0).is_ok())
        })
    }

    /// Removes the cgroups of one sandbox. Their processes are dead, but the kernel may need a
    /// moment to release them.
    pub(super) fn remove(&self, name: &str) -> Result<()> {
        let roots: Vec<&OwnedFd> = match self {
            Self::V1 {
                memory,
                pids,
                cpuacct,
            } => vec![memory, pids, cpuacct],
            Self::V2 { unified } => vec![unified],
        };
        for root in roots {
            let mut missing = 0;
            for generation in 0..GENERATIONS {
                let removed = remove_group(root, &group_name(name, generation))?;
                missing = if removed { 0 } else { missing + 1 };
                // A single generation may be missing: a worker removes the oldest before it creates
                // the next, and may have died in between.
                if missing > 1 {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Frees a cgroup name by removing its earlier generation. Returns `generation`, or the next
    /// one whose name could be freed.
    pub(super) fn make_space(&self, name: &str, generation: u32) -> Result<u32> {
        if generation < GENERATIONS {
            return Ok(generation);
        }
        for next in generation..generation + GENERATIONS {
            let name = sys::c(&group_name(name, next))?;
            match sys::unlinkat(self.memory().as_raw_fd(), &name, libc::AT_REMOVEDIR) {
                // A process in it has not ended yet.
                Err(error) if error.raw_os_error() == Some(libc::EBUSY) => {}
                Err(error) if error.raw_os_error() != Some(libc::ENOENT) => return Err(error),
                _ => return Ok(next),
            }
        }
        Err(Error::from_raw_os_error(libc::EBUSY))
    }

    fn memory(&self) -> &OwnedFd {
        match self {
            Self::V1 { memory, .. } => memory,
            Self::V2 { unified } => unified,
        }
    }

    /// Whether the programs in these cgroups have reached their combined memory limit.
    pub(crate) fn are_full(&self) -> bool {
        let read = |name: &str| {
            let file = file(self.memory().as_raw_fd(), name, libc::O_RDONLY);
            file.and_then(|file| number(&file))
        };
        let (limit, peak) = match self {
            Self::V1 { .. } => ("memory.limit_in_bytes", "memory.max_usage_in_bytes"),
            Self::V2 { .. } => ("memory.max", "memory.peak"),
        };
        // With cgroup v2, the file contains no number if there is no limit.
        let both = (read(limit), read(peak));
        matches!(both, (Ok(limit), Ok(peak)) if is_near(peak, limit))
    }
}

/// Creates a cgroup, makes it the root of a cgroup namespace and moves this process into a child of
/// it.
///
/// If the hierarchy is mounted with `nsdelegate`, as systemd does, not even root can start a
/// process in a cgroup outside its own cgroup namespace. The worker and the programs therefore
/// share a namespace whose root contains the cgroups of both. Moving a process takes milliseconds
/// on an idle machine, so this is done once per slot and not for each sandbox.
fn own_group(parent: &OwnedFd, name: &str) -> Result<OwnedFd> {
    make(parent, name)?;
    let own = file(parent.as_raw_fd(), name, libc::O_RDONLY | libc::O_DIRECTORY)?;
    let write = |path: &str, bytes: &[u8]| {
        let file = file(own.as_raw_fd(), path, libc::O_WRONLY)?;
        sys::pwrite(file.as_raw_fd(), bytes)
    };
    write("cgroup.procs", b"0")?;
    sys::unshare(libc::CLONE_NEWCGROUP)?;
    make(&own, SHIM)?;
    write(&format!("{SHIM}/cgroup.procs"), b"0")?;
    write("cgroup.subtree_control", b"+memory +pids")?;
    Ok(own)
}

/// Returns the cgroup name for a generation. Generations keep increasing, but names repeat after
/// [`GENERATIONS`].
pub(super) fn group_name(name: &str, generation: u32) -> String {
    match generation % GENERATIONS {
        0 => name.to_owned(),
        number => format!("{name}-{number}"),
    }
}

/// Removes a cgroup and returns whether it existed.
fn remove_group(root: &OwnedFd, name: &str) -> Result<bool> {
    let name = sys::c(name)?;
    let deadline = sys::now_ns() + 2_000_000_000;
    loop {
        match sys::unlinkat(root.as_raw_fd(), &name, libc::AT_REMOVEDIR) {
            Ok(()) => return Ok(true),
            Err(error) if error.raw_os_error() == Some(libc::ENOENT) => return Ok(false),
            Err(error) if error.raw_os_error() == Some(libc::EBUSY) && sys::now_ns() < deadline => {
                std::thread::sleep(std::time::Duration::from_micros(200));
            }
            Err(error) => return Err(error),
        }
    }
}
