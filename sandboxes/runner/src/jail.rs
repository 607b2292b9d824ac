//! What differs between the sandbox back ends while programs run: how a run is bounded, measured and ended.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::protocol::RunRequest;

use crate::ended_run::{Counters, Death};
use crate::faults::{Named, Step, broken};
use crate::groups::{Group, Join, Parents};
use crate::gvisor::Gvisor;
use crate::init::Init;
use crate::processes::{children, kill_everything};
use crate::sockets::Sockets;
use crate::trusted::{self, Trusted};
use crate::{files, sys};

/// How long the processes of a finished run may take to die.
const DEATH_NS: u64 = 10_000_000_000;

/// The mechanism that bounds and measures the programs of one sandbox.
pub(crate) enum Jail<'a> {
    Native {
        group: Group,
        parents: &'a Parents,
        first: First,
        sockets: Option<Sockets>,
        /// This kernel runs nothing but this sandbox: it is a virtual machine's.
        is_alone: bool,
    },
    Gvisor(Gvisor<'a>),
    Trusted(Trusted<'a>),
}

/// Which process is PID 1 of the programs' namespace.
pub(crate) enum First {
    /// A process of its own.
    Init(Init),
    /// The worker itself. Every other process in the namespace is a program's, and the worker reaps the orphans.
    Ourselves,
}

impl First {
    fn kill_all(&self) -> Step<()> {
        match self {
            Self::Init(init) => init.kill_all().step("kill the programs"),
            Self::Ourselves => {
                kill_everything().step("kill the programs")?;
                reap_all().step("reap what the program left")
            }
        }
    }
}

impl First {
    /// Reaps the worker's children: siblings that a program made of itself with `CLONE_PARENT`.
    fn reap_siblings(&self, proc: &OwnedFd) -> Step<()> {
        if matches!(self, Self::Ourselves) {
            return Ok(());
        }
        for child in children(proc).step("list children")? {
            let _ = sys::wait(child, libc::WNOHANG);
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
    /// Limits set, counters at zero.
    pub(crate) fn begin(&mut self, run: &RunRequest, first: bool) -> Step<Join> {
        match self {
            Self::Native { group, parents, .. } => {
                group
                    .begin(parents, run.memory_bytes, run.processes, first)
                    .step("set the limits of the group")?;
                Ok(group.join())
            }
            Self::Gvisor(gvisor) => {
                gvisor.begin(run.memory_bytes).step("read the counters")?;
                Ok(Join::Nothing)
            }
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
            Self::Trusted(trusted) => Ok(trusted.look(pid)),
        }
    }

    /// How often the worker has to look at a running program, if the kernel does not enforce every limit by itself.
    pub(crate) fn look_every_ns(&self) -> Option<u64> {
        match self {
            Self::Native { .. } => None,
            Self::Gvisor(gvisor) => Some(gvisor.look_every_ns()),
            Self::Trusted(_) => Some(trusted::LOOK_NS),
        }
    }

    /// The limit of CPU time that the kernel enforces, in whole seconds, in case the worker is held up. It is a quarter above the
    /// run's limit, because in an emulated machine the kernel's count was seen to run 8 % ahead of the group's. There is none under
    /// gVisor, whose clocks also run while a program waits for the processor.
    pub(crate) fn cpu_seconds(&self, limit_us: u64) -> u64 {
        match self {
            Self::Gvisor(_) => libc::RLIM_INFINITY,
            Self::Native { .. } | Self::Trusted(_) => {
                limit_us.saturating_add(limit_us / 4).div_ceil(1_000_000) + 1
            }
        }
    }

    /// A run may be asleep when it uses less than one part in this many of the time. Under gVisor reading the counters costs the run
    /// CPU time too, so the part is larger.
    pub(crate) fn asleep_part(&self) -> u64 {
        match self {
            Self::Gvisor(_) => 10,
            Self::Native { .. } | Self::Trusted(_) => 100,
        }
    }

    /// Reaps orphans that have died, but not the program itself. Where there is an init, it does this; in trusted sandboxes nobody
    /// counts processes.
    pub(crate) fn reap_orphans(&mut self, program: libc::pid_t) -> Step<()> {
        match self {
            Self::Native {
                first: First::Ourselves,
                ..
            } => {}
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

    /// The processes of the run, as the host numbers them.
    pub(crate) fn members(&self) -> Step<Vec<libc::pid_t>> {
        match self {
            Self::Native { group, .. } => group.processes().step("list processes"),
            Self::Gvisor(gvisor) => Ok(gvisor.members()),
            Self::Trusted(trusted) => Ok(trusted.members()),
        }
    }

    /// Sends the kill signal to everything of the run.
    pub(crate) fn kill(&mut self, pid: libc::pid_t) -> Step<()> {
        match self {
            // Only killed here: `watching.rs` reaps the program when it notices the death.
            Self::Native {
                first: First::Ourselves,
                ..
            } => kill_everything().step("kill the programs"),
            Self::Native { first, .. } => first.kill_all(),
            Self::Gvisor(gvisor) => gvisor.kill().step("kill the programs"),
            Self::Trusted(trusted) => {
                trusted.kill(pid);
                Ok(())
            }
        }
    }

    /// Ends what the program left behind and reads the counters; `proc` is the host's `/proc`. If nothing explains why the program was
    /// killed, the init may have died and its whole namespace with it, so this asks whether the init still answers.
    pub(crate) fn settle(&mut self, death: &Death, proc: &OwnedFd) -> Step<Counters> {
        match self {
            Self::Gvisor(gvisor) => gvisor
                .settle(&death.usage)
                .step("end what the program left"),
            Self::Trusted(trusted) => trusted
                .settle(&death.usage)
                .step("end what the program left"),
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
                    let deadline = sys::now_ns() + DEATH_NS;
                    while group.tasks().step("count processes")? != 0 {
                        if sys::now_ns() > deadline {
                            return Err(broken("end every process of the run within 10 s"));
                        }
                        first.kill_all()?;
                        first.reap_siblings(proc)?;
                        std::thread::sleep(std::time::Duration::from_micros(50));
                    }
                }
                if death.is_unexplained()
                    && let First::Init(init) = first
                {
                    init.kill_all().step("find the init alive")?;
                }
                if let Some(sockets) = sockets {
                    sockets.collect().step("collect sockets in flight")?;
                }
                let used = group
                    .settle(death.status == 0)
                    .step("read the counters of the group")?;
                if used.oom_kills > 0 && !used.is_near_limit {
                    // A container has a limit for all of its programs together; if they reached that one, it was not the host.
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

    /// Shows a file of the host in the box.
    pub(crate) fn show(&self, path: &str, mount: &OwnedFd) -> Step<()> {
        match self {
            Self::Native {
                first: First::Init(init),
                ..
            } => init.show(path, mount).step("show a file in the box"),
            Self::Native { .. } | Self::Gvisor(_) | Self::Trusted(_) => {
                Err(broken("mount a file without an init"))
            }
        }
    }

    /// Takes it out of the box.
    pub(crate) fn hide(&self, path: &str) -> Step<()> {
        match self {
            Self::Native {
                first: First::Init(init),
                ..
            } => init.hide(path).step("take a file out of the box"),
            Self::Native { .. } | Self::Gvisor(_) | Self::Trusted(_) => Ok(()),
        }
    }

    /// Empties the work directory. Returns its descriptor, which may be a new one.
    pub(crate) fn empty_work(&mut self, work: OwnedFd) -> Step<OwnedFd> {
        match self {
            Self::Gvisor(_)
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
                // Many entries: a fresh file system is cheaper than removing them one by one.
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

/// Opens a file again, so that its offset and flags are nobody else's; what cannot be opened again is used as it is.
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
