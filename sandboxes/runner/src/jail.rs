//! Limits, measures and stops a run in the way that each sandbox backend requires.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::protocol::RunRequest;

use crate::ended_run::{Counters, ProgramExit};
use crate::faults::{Step, StepContext, broken};
use crate::groups::{Group, Join, Parents};
use crate::gvisor::Gvisor;
use crate::init::Init;
use crate::judged_output::kernel_limit;
use crate::processes::{children, kill_everything};
use crate::restricted::{Access, Restricted};
use crate::sockets::Sockets;
use crate::trusted::{self, Trusted};
use crate::{files, sys};

/// How long the processes of a finished run may take to die.
const DEATH_NS: u64 = 10_000_000_000;

/// The mechanism that limits and measures the programs of one sandbox.
pub(crate) enum Jail<'a> {
    Native {
        group: Group,
        parents: &'a Parents,
        first: First,
        sockets: Option<Sockets>,
        /// Whether this sandbox is alone on its kernel, as in a virtual machine.
        is_alone: bool,
    },
    Gvisor(Gvisor<'a>),
    Restricted(Box<Restricted<'a>>),
    Trusted(Trusted<'a>),
}

/// Which process is PID 1 of the programs' namespace.
pub(crate) enum First {
    /// A separate init process.
    Init(Init),
    /// The worker itself. Every other process in the namespace belongs to a program, and the worker
    /// reaps the orphans.
    Ourselves,
}

impl First {
    fn kill_all(&self) -> Step<()> {
        match self {
            Self::Init(init) => init.kill_all().step("kill the programs"),
            Self::Ourselves => {
                kill_everything().step("kill the programs")?;
                reap_all().step("reap the remaining processes")
            }
        }
    }
}

impl First {
    /// Kills the processes of a run and waits until they are gone.
    fn end_all(&self, group: &Group, proc: &OwnedFd) -> Step<()> {
        let deadline = sys::now_ns() + DEATH_NS;
        while group.tasks().step("count processes")? != 0 {
            if sys::now_ns() > deadline {
                return Err(broken("end every process of the run within 10 s"));
            }
            self.kill_all()?;
            self.reap_siblings(proc, group.fork_parent())?;
            std::thread::sleep(std::time::Duration::from_micros(50));
        }
        Ok(())
    }

    /// Reaps the worker's children that a program created with `CLONE_PARENT`.
    fn reap_siblings(&self, proc: &OwnedFd, spared: Option<libc::pid_t>) -> Step<()> {
        if matches!(self, Self::Ourselves) {
            return Ok(());
        }
        for child in children(proc).step("list children")? {
            if Some(child) != spared {
                let _ = sys::wait(child, libc::WNOHANG);
            }
        }
        Ok(())
    }
}

/// Reaps every child that is dead.
fn reap_all() -> std::io::Result<()> {
    loop {
        match sys::wait(-1, libc::WNOHANG) {
            Ok(Some(_)) => {}
            Ok(None) => return Ok(()),
            Err(error) if error.raw_os_error() == Some(libc::ECHILD) => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

impl Jail<'_> {
    /// Returns the Landlock rules for programs, if this is a restricted sandbox.
    pub(crate) fn access(&self) -> Option<&Access> {
        match self {
            Self::Restricted(sandbox) => Some(&sandbox.access),
            _ => None,
        }
    }

    /// Sets the limits and resets the counters for a run.
    pub(crate) fn begin(&mut self, run: &RunRequest, first: bool) -> Step<Join> {
        match self {
            Self::Native { group, parents, .. } => {
                group
                    .begin(parents, kernel_limit(run), run.processes, first)
                    .step("set the cgroup limits")?;
                Ok(group.join())
            }
            Self::Gvisor(gvisor) => {
                gvisor.begin(kernel_limit(run)).step("read the counters")?;
                Ok(Join::Nothing)
            }
            Self::Restricted(_) => Ok(Join::Nothing),
            Self::Trusted(trusted) => {
                trusted.begin(run.memory_bytes);
                Ok(Join::Nothing)
            }
        }
    }

    /// CPU time so far, nanoseconds.
    pub(crate) fn cpu_ns(&mut self, pid: libc::pid_t) -> Step<u64> {
        match self {
            Self::Native { group, .. } => group.cpu_ns().step("read the CPU counter"),
            Self::Gvisor(gvisor) => gvisor.look().step("read the counters"),
            Self::Restricted(sandbox) => Ok(sandbox.look()),
            Self::Trusted(trusted) => Ok(trusted.look(pid)),
        }
    }

    /// Whether the files that a program writes to memory are charged to it.
    pub(crate) fn charges_output(&self) -> bool {
        matches!(self, Self::Native { .. } | Self::Gvisor(_))
    }

    /// Returns the peak memory so far, if it includes the output.
    pub(crate) fn charged_peak(&self) -> Step<Option<u64>> {
        match self {
            Self::Native { group, .. } => group.peak().map(Some).step("read the memory counter"),
            Self::Gvisor(gvisor) => Ok(Some(gvisor.peak())),
            Self::Restricted(_) | Self::Trusted(_) => Ok(None),
        }
    }

    /// Returns how often the worker must check a running program, or `None` if the kernel enforces
    /// all limits.
    pub(crate) fn look_every_ns(&self) -> Option<u64> {
        match self {
            Self::Native { .. } => None,
            Self::Gvisor(gvisor) => Some(gvisor.look_every_ns()),
            Self::Restricted(_) | Self::Trusted(_) => Some(trusted::SAMPLE_INTERVAL_NS),
        }
    }

    /// Whether the sandbox is in a virtual machine of its own.
    pub(crate) fn is_virtual_machine(&self) -> bool {
        matches!(self, Self::Native { is_alone: true, .. })
    }

    /// Returns `RLIMIT_CPU` in seconds, a fallback in case the worker is delayed. It is a quarter
    /// above the run's limit, because on an emulated host the kernel's count can be 8 % ahead of
    /// the cgroup's. There is no limit under gVisor or in a virtual machine, whose clocks also run
    /// while a program waits for the CPU.
    pub(crate) fn cpu_seconds(&self, limit_us: u64) -> u64 {
        match self {
            Self::Gvisor(_) | Self::Native { is_alone: true, .. } => libc::RLIM_INFINITY,
            Self::Native { .. } | Self::Restricted(_) | Self::Trusted(_) => {
                limit_us.saturating_add(limit_us / 4).div_ceil(1_000_000) + 1
            }
        }
    }

    /// A run may be asleep if its share of the CPU is below one divided by this number. The
    /// threshold is higher under gVisor, where reading the counters adds to the run's CPU time.
    pub(crate) fn asleep_part(&self) -> u64 {
        match self {
            Self::Gvisor(_) => 10,
            Self::Native { .. } | Self::Restricted(_) | Self::Trusted(_) => 100,
        }
    }

    /// Reaps dead orphans, but not the program itself. This is unnecessary if there is an init, and
    /// in trusted sandboxes, which do not count processes.
    pub(crate) fn reap_orphans(&mut self, program: libc::pid_t) -> Step<()> {
        match self {
            Self::Native {
                first: First::Ourselves,
                ..
            } => {}
            Self::Restricted(sandbox) => {
                return sandbox.reap_orphans(program).step("reap an orphan");
            }
            Self::Gvisor(gvisor) => return gvisor.reap_orphans(program).step("reap an orphan"),
            Self::Native { .. } | Self::Trusted(_) => return Ok(()),
        }
        while let Some(dead) = sys::any_dead_child().step("look for orphans")? {
            if dead == program {
                break;
            }
            sys::wait(dead, libc::WNOHANG).step("reap an orphan")?;
        }
        Ok(())
    }

    /// Returns the host pids of the run's processes.
    pub(crate) fn members(&self) -> Step<Vec<libc::pid_t>> {
        match self {
            Self::Native { group, .. } => group.processes().step("list processes"),
            Self::Gvisor(gvisor) => Ok(gvisor.members()),
            Self::Restricted(sandbox) => Ok(sandbox.members()),
            Self::Trusted(trusted) => Ok(trusted.members()),
        }
    }

    /// Returns the processes whose wait for the CPU can be blamed on the host.
    pub(crate) fn accountable_members(&self) -> Vec<libc::pid_t> {
        match self {
            Self::Restricted(sandbox) if sandbox.hides_cpu() => Vec::new(),
            _ => self.members().unwrap_or_default(),
        }
    }

    /// Sends `SIGKILL` to all processes of the run.
    pub(crate) fn kill(&mut self, pid: libc::pid_t) -> Step<()> {
        match self {
            // Do not reap here. `watching.rs` reaps the program when it notices the exit.
            Self::Native {
                first: First::Ourselves,
                ..
            } => kill_everything().step("kill the programs"),
            Self::Native { first, .. } => first.kill_all(),
            Self::Gvisor(gvisor) => gvisor.kill().step("kill the programs"),
            Self::Restricted(sandbox) => {
                sandbox.kill();
                Ok(())
            }
            Self::Trusted(trusted) => {
                trusted.kill(pid);
                Ok(())
            }
        }
    }

    /// Kills the run's remaining processes and reads the counters. `proc` is the host's `/proc`.
    /// After an unexplained `SIGKILL`, this also checks that the init still responds, because its
    /// death kills the whole namespace.
    pub(crate) fn settle(&mut self, death: &ProgramExit, proc: &OwnedFd) -> Step<Counters> {
        match self {
            Self::Gvisor(gvisor) => gvisor
                .settle(&death.usage)
                .step("kill the remaining processes"),
            Self::Restricted(sandbox) => sandbox
                .settle(&death.usage)
                .step("empty the work directory"),
            Self::Trusted(trusted) => trusted
                .settle(&death.usage)
                .step("kill the remaining processes"),
            Self::Native {
                group,
                parents,
                first,
                sockets,
                is_alone,
            } => {
                let mut left_over = 0;
                if group.tasks().step("count processes")? != 0 {
                    left_over = u32::try_from(group.processes().step("count processes")?.len())
                        .unwrap_or(u32::MAX);
                    first.end_all(group, proc)?;
                }
                if death.is_unexplained()
                    && let First::Init(init) = first
                {
                    init.kill_all().step("check that the init is alive")?;
                }
                if let Some(sockets) = sockets {
                    sockets.collect().step("collect sockets in flight")?;
                }
                let used = group
                    .settle(death.status == 0)
                    .step("read the cgroup counters")?;
                if used.oom_kills > 0 && !used.is_near_limit {
                    // A container has a combined limit for its programs. If they reached it, the
                    // host was not out of memory.
                    let sandbox_is_full = matches!(first, First::Ourselves) && parents.are_full();
                    if !sandbox_is_full && !*is_alone {
                        return Err(broken("keep a program alive: the host ran out of memory"));
                    }
                }
                Ok(Counters {
                    cpu_ns: used.cpu_ns,
                    memory_bytes: used.memory_bytes,
                    oom_kills: used.oom_kills,
                    left_over,
                })
            }
        }
    }

    /// Kills what a fork server has left, and discards what it has used.
    pub(crate) fn clear(&mut self, proc: &OwnedFd) -> Step<()> {
        let Self::Native { group, first, .. } = self else {
            return Ok(());
        };
        // With cgroup v2, a child that has not joined the run's cgroup is not counted there.
        first.kill_all()?;
        first.end_all(group, proc)?;
        // The init cannot exit until that child is reaped.
        let deadline = sys::now_ns() + DEATH_NS / 10;
        while !children(proc).step("list children")?.is_empty() && sys::now_ns() < deadline {
            first.reap_siblings(proc, None)?;
            std::thread::sleep(std::time::Duration::from_micros(50));
        }
        group
            .settle(false)
            .map(drop)
            .step("read the cgroup counters")
    }

    /// Mounts a host file in the box.
    pub(crate) fn show(&self, path: &str, mount: &OwnedFd) -> Step<()> {
        match self {
            Self::Native {
                first: First::Init(init),
                ..
            } => init.show(path, mount).step("mount a file in the box"),
            Self::Native { .. } | Self::Gvisor(_) | Self::Restricted(_) | Self::Trusted(_) => {
                Err(broken("mount a file without an init"))
            }
        }
    }

    /// Unmounts a file from the box.
    pub(crate) fn hide(&self, path: &str) -> Step<()> {
        match self {
            Self::Native {
                first: First::Init(init),
                ..
            } => init.hide(path).step("unmount a file from the box"),
            Self::Native { .. } | Self::Gvisor(_) | Self::Restricted(_) | Self::Trusted(_) => {
                Ok(())
            }
        }
    }

    /// Empties the work directory. Returns its descriptor, which may be a new one.
    pub(crate) fn empty_work(&mut self, work: OwnedFd) -> Step<OwnedFd> {
        match self {
            Self::Gvisor(_)
            | Self::Restricted(_)
            | Self::Trusted(_)
            | Self::Native {
                first: First::Ourselves,
                ..
            } => {
                files::remove_all(work.as_raw_fd()).step("empty the work directory")?;
                files::make_plain(work.as_raw_fd()).step("empty the work directory")?;
                Ok(work)
            }
            Self::Native {
                first: First::Init(init),
                ..
            } => {
                if files::remove_few(work.as_raw_fd()).step("empty the work directory")? {
                    files::make_plain(work.as_raw_fd()).step("empty the work directory")?;
                    return Ok(work);
                }
                // With many entries, a new file system is cheaper than removing them individually.
                sys::chdir("/").step("leave the work directory")?;
                drop(work);
                init.fresh_work().step("replace the work directory")?;
                sys::chdir("/tmp").step("enter the work directory")?;
                sys::open("/tmp", libc::O_RDONLY | libc::O_DIRECTORY)
                    .step("open the work directory")
            }
        }
    }
}

/// Reopens a regular file to get a private offset and flags. Returns `None` for other file types,
/// which are used as they are.
pub(crate) fn reopen(
    own: &OwnedFd,
    fd: RawFd,
    flags: libc::c_int,
) -> std::io::Result<Option<OwnedFd>> {
    let kind = sys::fstat(fd)?.st_mode & libc::S_IFMT;
    if kind != libc::S_IFREG {
        return Ok(None);
    }
    sys::openat(
        own.as_raw_fd(),
        &sys::c(&fd.to_string())?,
        flags | libc::O_NOCTTY,
        0,
    )
    .map(Some)
}
