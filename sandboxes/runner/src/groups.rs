//! The cgroups of one sandbox. Limits are written and counters are read through descriptors that
//! are opened in advance.
//!
//! A cgroup is reused for the runs of one submission and then for the next submission.
//!
//! **Invariant:** memory that an earlier run left charged (kept files, output that is still being
//! read) never counts against a later run. Above [`STALE_BYTES`], the next run gets a new cgroup.

mod parents;

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

pub(crate) use self::parents::Parents;
use self::parents::group_name;
use crate::descriptors::aside;
use crate::sys;

/// How much memory may stay charged between runs before the cgroup is replaced. The kernel frees
/// the page tables of dead processes, about 40 kB per run, only after a grace period of about 10
/// ms. A new cgroup costs a quarter of a short run, and a limit of 1 MiB would need one every
/// twentieth run.
const STALE_BYTES: u64 = 2 << 20;

/// An upper bound on a single charge to a cgroup. The kernel allocates at most 4 MiB in one piece.
const LARGEST_CHARGE_BYTES: u64 = 16 << 20;

/// Whether an OOM kill can have been caused by `limit`. The kernel kills only when a charge does
/// not fit, so the peak must be within one charge of the limit.
fn is_near(peak: u64, limit: u64) -> bool {
    peak.saturating_add(LARGEST_CHARGE_BYTES) >= limit
}

/// How the child of `clone` joins its cgroup.
pub(crate) enum Join {
    /// The child writes `0` to this `tasks` file of the memory hierarchy. A process that moves
    /// itself does not wait for a kernel grace period. It inherits the other hierarchies from the
    /// worker, because each move costs microseconds.
    Tasks(RawFd),
    /// The sandbox backend has no cgroups.
    Nothing,
    /// The child is created directly in the cgroup with this directory.
    Into(RawFd),
}

/// The resource usage of a run.
pub(crate) struct Used {
    pub(crate) cpu_ns: u64,
    /// The peak memory use.
    pub(crate) memory_bytes: u64,
    /// The number of OOM kills. Not read if the program succeeded and stayed far below the limit.
    pub(crate) oom_kills: u64,
    /// Whether the run's own limit can have caused the OOM kills.
    pub(crate) is_near_limit: bool,
}

/// The cgroup of the current run.
pub(crate) struct Group {
    name: String,
    generation: u32,
    files: Files,
    /// 1 if this process is itself in the pids and cpuacct cgroups (v1), otherwise 0.
    residents: u32,
    /// The parent of a fork server. It shares the worker's cgroups (v1), but belongs to no run.
    fork_parent: Option<libc::pid_t>,
    memory_limit: u64,
    process_limit: u32,
    oom_before: u64,
    cpu_before: u64,
    /// The peak memory use of the last run, in bytes.
    last_peak: u64,
    /// The CPU time of this process when it joined the cgroups.
    own_before: u64,
}

struct Files {
    peak: OwnedFd,
    peak_resets: bool,
    usage: OwnedFd,
    events: OwnedFd,
    limit: OwnedFd,
    /// The limit on memory plus swap, for cgroup v1 with swap accounting.
    swap_limit: Option<OwnedFd>,
    tasks_now: OwnedFd,
    tasks_max: OwnedFd,
    /// The directory with the list of processes.
    directory: OwnedFd,
    cpu: OwnedFd,
    join: JoinFiles,
}

enum JoinFiles {
    V1 {
        memory: OwnedFd,
        /// The `tasks` files of the hierarchies that the worker itself joins.
        others: [OwnedFd; 2],
    },
    V2(OwnedFd),
}

fn file(root: RawFd, path: &str, flags: libc::c_int) -> Result<OwnedFd> {
    sys::openat(root, &sys::c(path)?, flags, 0).and_then(aside)
}

/// The parent directory and the name of a cgroup.
type Place<'a> = (&'a OwnedFd, &'a str);

fn within((root, name): Place<'_>, path: &str, flags: libc::c_int) -> Result<OwnedFd> {
    file(root.as_raw_fd(), &format!("{name}/{path}"), flags)
}

fn make(root: &OwnedFd, name: &str) -> Result<()> {
    match sys::mkdirat(root.as_raw_fd(), &sys::c(name)?, 0o755) {
        Err(error) if error.raw_os_error() == Some(libc::EEXIST) => Ok(()),
        other => other,
    }
}

impl Files {
    fn make(parents: &Parents, base: &str, generation: u32) -> Result<Self> {
        let name = group_name(base, generation);
        match parents {
            Parents::V1 {
                memory,
                pids,
                cpuacct,
            } => {
                make(memory, &name)?;
                make(pids, base)?;
                make(cpuacct, base)?;
                Self::open_v1((memory, &name), (pids, base), (cpuacct, base))
            }
            Parents::V2 { unified } => {
                make(unified, &name)?;
                Self::open_v2((unified, &name))
            }
        }
    }

    fn open_v1(memory: Place<'_>, pids: Place<'_>, cpu: Place<'_>) -> Result<Self> {
        // This setting is deprecated, but still honoured on hosts with swap. It may be missing.
        if let Ok(swappiness) = within(memory, "memory.swappiness", libc::O_WRONLY) {
            let _ = sys::pwrite(swappiness.as_raw_fd(), b"0");
        }
        Ok(Self {
            peak: within(memory, "memory.max_usage_in_bytes", libc::O_RDWR)?,
            peak_resets: true,
            usage: within(memory, "memory.usage_in_bytes", libc::O_RDONLY)?,
            events: within(memory, "memory.oom_control", libc::O_RDONLY)?,
            limit: within(memory, "memory.limit_in_bytes", libc::O_WRONLY)?,
            swap_limit: within(memory, "memory.memsw.limit_in_bytes", libc::O_WRONLY).ok(),
            tasks_now: within(pids, "pids.current", libc::O_RDONLY)?,
            tasks_max: within(pids, "pids.max", libc::O_WRONLY)?,
            directory: within(pids, ".", libc::O_RDONLY | libc::O_DIRECTORY)?,
            cpu: within(cpu, "cpuacct.usage", libc::O_RDONLY)?,
            join: JoinFiles::V1 {
                memory: within(memory, "tasks", libc::O_WRONLY)?,
                others: [
                    within(pids, "tasks", libc::O_WRONLY)?,
                    within(cpu, "tasks", libc::O_WRONLY)?,
                ],
            },
        })
    }

    fn open_v2(group: Place<'_>) -> Result<Self> {
        if let Ok(swap) = within(group, "memory.swap.max", libc::O_WRONLY) {
            sys::pwrite(swap.as_raw_fd(), b"0")?;
        }
        // The peak can be reset since Linux 6.12. On older kernels, each run gets its own cgroup.
        // Root can open the file for writing on any kernel, so only a write shows whether resetting
        // works.
        let peak = within(group, "memory.peak", libc::O_RDWR)
            .or_else(|_| within(group, "memory.peak", libc::O_RDONLY))?;
        let peak_resets = sys::pwrite(peak.as_raw_fd(), b"0").is_ok();
        let directory = || within(group, ".", libc::O_RDONLY | libc::O_DIRECTORY);
        Ok(Self {
            peak,
            peak_resets,
            usage: within(group, "memory.current", libc::O_RDONLY)?,
            events: within(group, "memory.events", libc::O_RDONLY)?,
            limit: within(group, "memory.max", libc::O_WRONLY)?,
            swap_limit: None,
            tasks_now: within(group, "pids.current", libc::O_RDONLY)?,
            tasks_max: within(group, "pids.max", libc::O_WRONLY)?,
            directory: directory()?,
            cpu: within(group, "cpu.stat", libc::O_RDONLY)?,
            join: JoinFiles::V2(directory()?),
        })
    }
}

impl Group {
    /// Creates the cgroup and opens its files.
    pub(crate) fn make(parents: &Parents, name: &str) -> Result<Self> {
        let files = Files::make(parents, name, 0)?;
        Ok(Self {
            name: name.to_owned(),
            generation: 0,
            residents: u32::from(matches!(files.join, JoinFiles::V1 { .. })),
            fork_parent: None,
            files,
            memory_limit: u64::MAX,
            process_limit: u32::MAX,
            oom_before: 0,
            cpu_before: 0,
            last_peak: u64::MAX,
            own_before: 0,
        })
    }

    /// Takes over the cgroup for this process's programs. Another worker may have used it before.
    pub(crate) fn enter(&mut self) -> Result<()> {
        self.own_before = sys::own_cpu_ns();
        if let JoinFiles::V1 { others, .. } = &self.files.join {
            for tasks in others {
                sys::pwrite(tasks.as_raw_fd(), b"0")?;
            }
        }
        self.reset_counters()
    }

    /// Resets the counters, so that programs of an earlier sandbox are not counted.
    pub(crate) fn reset_counters(&mut self) -> Result<()> {
        self.cpu_before = self.cpu_total()?;
        self.new_oom_kills().map(drop)
    }

    /// Whether the cgroup can be reused for several runs.
    pub(crate) fn lasts(&self) -> bool {
        self.files.peak_resets
    }

    /// Whether the cgroup of an ended sandbox can be reused. It must contain no process except the
    /// worker (if that `stays`), and little memory may still be charged to it.
    pub(crate) fn is_empty(&self, parents: &Parents, stays: bool) -> bool {
        let at_most = |file: &OwnedFd, max| number(file).is_ok_and(|value| value <= max);
        let residents = if stays { self.residents } else { 0 };
        !parents.have_later(&self.name)
            && at_most(&self.files.tasks_now, residents.into())
            && at_most(&self.files.usage, STALE_BYTES)
            && self.lasts()
            && sys::pwrite(self.files.peak.as_raw_fd(), b"0").is_ok()
    }

    /// Returns a cgroup for the next worker: this one if it is empty, otherwise a new one.
    pub(crate) fn emptied(self, parents: &Parents) -> Result<Self> {
        if self.is_empty(parents, false) {
            return Ok(self);
        }
        self.remove(parents)?;
        Self::make(parents, &self.name)
    }

    /// Removes the cgroup and its later generations.
    pub(crate) fn remove(&self, parents: &Parents) -> Result<()> {
        parents.remove(&self.name)
    }

    /// Prepares the cgroup for a run: sets the limits and resets the counters.
    pub(crate) fn begin(
        &mut self,
        parents: &Parents,
        memory_bytes: u64,
        processes: u32,
        first: bool,
    ) -> Result<()> {
        // The remaining charge cannot exceed the last peak, so reading it is usually unnecessary.
        let stale = self.last_peak > STALE_BYTES && number(&self.files.usage)? > STALE_BYTES;
        // An earlier run must not count towards the peak memory of this one.
        let would_inherit_usage = !self.files.peak_resets || stale;
        if !first && would_inherit_usage {
            self.replace(parents)?;
        }
        if self.memory_limit != memory_bytes {
            if self.limit_memory(memory_bytes).is_err() {
                self.replace(parents)?;
                self.limit_memory(memory_bytes)?;
            }
            self.memory_limit = memory_bytes;
        }
        if self.process_limit != processes {
            sys::pwrite(
                self.files.tasks_max.as_raw_fd(),
                processes
                    .saturating_add(self.outsiders())
                    .to_string()
                    .as_bytes(),
            )?;
            self.process_limit = processes;
        }
        if self.files.peak_resets {
            sys::pwrite(self.files.peak.as_raw_fd(), b"0")?;
        }
        Ok(())
    }

    /// The number of processes in the pids cgroup that do not belong to a run.
    fn outsiders(&self) -> u32 {
        self.residents * (1 + u32::from(self.fork_parent.is_some()))
    }

    pub(crate) fn fork_parent(&self) -> Option<libc::pid_t> {
        self.fork_parent
    }

    pub(crate) fn set_fork_parent(&mut self, pid: Option<libc::pid_t>) {
        self.fork_parent = pid;
        self.process_limit = u32::MAX;
    }

    /// Opens the file to which a running process writes `0` to join the cgroup.
    pub(crate) fn join_file(&self) -> Result<OwnedFd> {
        match &self.files.join {
            JoinFiles::V1 { memory, .. } => memory.try_clone(),
            JoinFiles::V2(group) => file(group.as_raw_fd(), "cgroup.procs", libc::O_WRONLY),
        }
    }

    /// Continues in a new cgroup. Processes and their memory stay in the old one.
    pub(crate) fn replace(&mut self, parents: &Parents) -> Result<()> {
        self.generation = parents.make_space(&self.name, self.generation + 1)?;
        self.files = Files::make(parents, &self.name, self.generation)?;
        self.memory_limit = u64::MAX;
        self.oom_before = 0;
        if matches!(self.files.join, JoinFiles::V2(_)) {
            self.process_limit = u32::MAX;
            self.cpu_before = 0;
        }
        Ok(())
    }

    fn limit_memory(&self, bytes: u64) -> Result<()> {
        let text = bytes.to_string();
        if let Some(both) = &self.files.swap_limit {
            // The limit on memory plus swap must never be below the memory limit, so lift it first.
            sys::pwrite(both.as_raw_fd(), b"-1")?;
        }
        sys::pwrite(self.files.limit.as_raw_fd(), text.as_bytes())?;
        if let Some(both) = &self.files.swap_limit {
            sys::pwrite(both.as_raw_fd(), text.as_bytes())?;
        }
        Ok(())
    }

    /// Limits the buffers of network sockets that are created from now on. cgroup v2 counts them as
    /// memory, but v1 counts them separately, and only if they have a limit.
    pub(crate) fn limit_socket_buffers(&self, parents: &Parents) -> Result<()> {
        let Parents::V1 { memory, .. } = parents else {
            return Ok(());
        };
        let name = group_name(&self.name, self.generation);
        let limit = within(
            (memory, &name),
            "memory.kmem.tcp.limit_in_bytes",
            libc::O_WRONLY,
        )?;
        sys::pwrite(limit.as_raw_fd(), self.memory_limit.to_string().as_bytes())
    }

    pub(crate) fn join(&self) -> Join {
        match &self.files.join {
            JoinFiles::V1 { memory, .. } => Join::Tasks(memory.as_raw_fd()),
            JoinFiles::V2(directory) => Join::Into(directory.as_raw_fd()),
        }
    }

    fn cpu_total(&self) -> Result<u64> {
        if self.residents == 0 {
            return Ok(field(&self.files.cpu, b"usage_usec ")? * 1000);
        }
        // The order matters: reading this thread's CPU clock updates the cgroup's counter.
        let own = sys::own_cpu_ns().saturating_sub(self.own_before);
        Ok(number(&self.files.cpu)?.saturating_sub(own))
    }

    /// CPU time of the run so far, nanoseconds.
    pub(crate) fn cpu_ns(&self) -> Result<u64> {
        Ok(self.cpu_total()?.saturating_sub(self.cpu_before))
    }

    /// The peak memory use of the run so far.
    pub(crate) fn peak(&self) -> Result<u64> {
        number(&self.files.peak)
    }

    /// Reads the resource usage of the run after all of its processes have ended.
    pub(crate) fn settle(&mut self, ended_well: bool) -> Result<Used> {
        let total = self.cpu_total()?;
        let cpu = total.saturating_sub(self.cpu_before);
        // Nothing runs in the group until the next run begins.
        self.cpu_before = total;
        let peak = self.peak()?;
        self.last_peak = peak;
        let is_near_limit = is_near(peak, self.memory_limit);
        // If the host runs out of memory, programs far below their limit are killed too.
        let oom_kills = if is_near_limit || !ended_well {
            self.new_oom_kills()?
        } else {
            0
        };
        Ok(Used {
            cpu_ns: cpu,
            memory_bytes: peak,
            oom_kills,
            is_near_limit,
        })
    }

    /// Returns the number of OOM kills since the last call.
    fn new_oom_kills(&mut self) -> Result<u64> {
        let total = field(&self.files.events, b"oom_kill ")?;
        let new = total.saturating_sub(self.oom_before);
        self.oom_before = total;
        Ok(new)
    }

    /// Returns the number of processes and threads in the cgroup, excluding the worker.
    pub(crate) fn tasks(&self) -> Result<u64> {
        Ok(number(&self.files.tasks_now)?.saturating_sub(u64::from(self.outsiders())))
    }

    /// Returns the host pids of the processes in the cgroup. This is slower than [`Group::tasks`].
    pub(crate) fn processes(&self) -> Result<Vec<libc::pid_t>> {
        let own = std::process::id().cast_signed();
        let mut buffer = vec![0_u8; 64 << 10];
        // Reopen the file each time, because cgroup v1 caches the content of an open file for up to
        // a second.
        let list = file(
            self.files.directory.as_raw_fd(),
            "cgroup.procs",
            libc::O_RDONLY,
        )?;
        let text = sys::pread(list.as_raw_fd(), &mut buffer, 0)?;
        Ok(String::from_utf8_lossy(text)
            .lines()
            .filter_map(|line| line.parse().ok())
            .filter(|pid| self.residents == 0 || *pid != own)
            .filter(|pid| Some(*pid) != self.fork_parent)
            .collect())
    }
}

fn number(fd: &OwnedFd) -> Result<u64> {
    let mut buffer = [0_u8; 32];
    leading_number(sys::pread(fd.as_raw_fd(), &mut buffer, 0)?)
}

/// The number after `key` at the start of a line.
fn field(fd: &OwnedFd, key: &[u8]) -> Result<u64> {
    let mut buffer = [0_u8; 1024];
    let text = sys::pread(fd.as_raw_fd(), &mut buffer, 0)?;
    let line = text
        .split(|byte| *byte == b'\n')
        .find(|line| line.starts_with(key));
    leading_number(
        line.and_then(|line| line.get(key.len()..))
            .unwrap_or_default(),
    )
}

fn leading_number(text: &[u8]) -> Result<u64> {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit());
    let mut value = None;
    for digit in digits {
        value = Some(
            value
                .unwrap_or(0_u64)
                .saturating_mul(10)
                .saturating_add(u64::from(digit - b'0')),
        );
    }
    value.ok_or_else(|| Error::from_raw_os_error(libc::EBADMSG))
}
