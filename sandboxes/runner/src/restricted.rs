//! Confines, measures and stops runs in restricted sandboxes, which have no namespaces or cgroups.
//!
//! The shim, the worker and the programs have one unprivileged user. The worker loads the seccomp
//! filter once. Each program enters a new Landlock domain, which the worker is outside of.
//!
//! **Invariant:** all processes of a run are in the process group of its first process, and are
//! descendants of the worker, which is their subreaper.

mod access;
mod hidden_work;
mod sampling;
mod storage;

use std::collections::HashMap;
use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::PathBuf;

use libc::pid_t;
use runner::protocol::RunRequest;

pub(crate) use self::access::Access;
use self::hidden_work::{HiddenWork, PROBE};
use self::sampling::Member;
use self::storage::Storage;
use crate::ended_run::Counters;
use crate::processes::{children, cpu_ns, peak, read_proc};
use crate::slot::Slot;
use crate::spawn::Launch;
use crate::withheld::CpuReading;
use crate::{files, runnable, sys};

/// How many threads the user's other processes may start during a run, before `RLIMIT_NPROC`
/// affects the program.
const SPARE_THREADS: u64 = 256;

/// The minimum interval between samples, however often a program wakes the worker.
const MIN_INTERVAL_NS: u64 = 2_000_000;

/// The CPU time of reaped children is the sum of two numbers that are rounded down to 10 ms.
const ROUNDING_NS: u64 = 20_000_000;

/// Mapped files beyond this count as memory. They could be new files of the program.
const MAX_LIBRARY_BYTES: u64 = 64 << 20;

/// More threads than ordinary programs have.
const CROWD: u64 = 32;

/// The state of one sandbox.
pub(crate) struct Restricted<'a> {
    proc: &'a OwnedFd,
    cpu: u32,
    pub(crate) access: Access,
    /// The work directory, without symbolic links.
    pub(crate) work_path: PathBuf,
    storage: Storage,
    run: Usage,
}

/// The limits of the current run, and what it has used.
#[derive(Default)]
struct Usage {
    group: Option<pid_t>,
    memory_limit: u64,
    thread_limit: usize,
    keeps_work: bool,
    /// When the next sample is due, and what the last one found.
    due: u64,
    cpu_ns: u64,
    threads: u64,
    host_threads: u64,
    reaped_ns: u64,
    /// The sum of all increases between samples. It includes processes that nobody reaps because
    /// their parent ignores `SIGCHLD`.
    sampled_ns: u64,
    last_ns: HashMap<pid_t, u64>,
    /// Whether the last sample found that such processes have existed.
    hides_cpu: bool,
    hidden_work: HiddenWork,
    peak: u64,
    input: Option<libc::stat>,
    /// How much of the input a process has mapped. That is not its own memory.
    mapped_input: u64,
    /// The same for the files of its toolchain.
    libraries: u64,
    was_above_limit: bool,
    is_full: bool,
    /// Whether the worker has left the slot's CPU for the rest of the run.
    has_moved: bool,
}

impl<'a> Restricted<'a> {
    /// The current directory must be the work directory.
    pub(crate) fn new(slot: &'a Slot, access: Access) -> Result<Self> {
        let own = PathBuf::from(std::process::id().to_string());
        if std::fs::read_link("/proc/self")? != own || children(&slot.proc).is_err() {
            return Err(Error::other("/proc does not list this process's children"));
        }
        sys::shorten_time_slice();
        let work_path = std::env::current_dir()?;
        Ok(Self {
            proc: &slot.proc,
            cpu: slot.setup.cpu,
            access,
            storage: Storage::new(&slot.setup)?,
            work_path,
            run: Usage::default(),
        })
    }

    pub(crate) fn begin(&mut self, run: &RunRequest, launch: &Launch) -> Result<()> {
        self.run = Usage {
            memory_limit: run.memory_bytes,
            thread_limit: run.processes as usize,
            keeps_work: run.keep_work,
            input: Some(sys::fstat(launch.stdin)?),
            host_threads: sys::host_threads(),
            ..Usage::default()
        };
        self.storage.begin(launch)
    }

    pub(crate) fn started(&mut self, program: pid_t) {
        self.run.group = Some(program);
    }

    /// Whether an id, as kill(2) reads it, names only processes or threads of the run.
    pub(crate) fn contains(&self, id: pid_t) -> bool {
        let group = match id {
            0 => return true,
            ..0 => id.checked_neg(),
            _ => sys::group_of(id),
        };
        group.is_some() && group == self.run.group
    }

    /// Samples the run, and kills it if it has too many threads, or too much memory or files.
    /// Returns its CPU time in nanoseconds.
    pub(crate) fn look(&mut self) -> u64 {
        if sys::now_ns() < self.run.due {
            return self.run.cpu_ns;
        }
        let is_crowded = self.is_crowded();
        self.run.host_threads = sys::host_threads();
        if is_crowded {
            self.signal(libc::SIGSTOP);
            self.leave_cpu();
        }
        // A fork bomb can also start during a sample. The kernel may then move the worker.
        let is_unpinned = !self.run.has_moved && sys::allow_any_cpu().is_ok();
        let began = sys::own_cpu_ns();
        self.run.cpu_ns = self.sample();
        self.run.due = sys::now_ns() + MIN_INTERVAL_NS.max(sys::own_cpu_ns() - began);
        if is_crowded {
            self.signal(libc::SIGCONT);
        }
        if is_unpinned && self.is_crowded() {
            self.leave_cpu();
        }
        if is_unpinned && !self.run.has_moved {
            // After a failure, `settle` tries again and reports the error.
            self.run.has_moved = sys::return_to_cpu(self.cpu).is_err();
        }
        self.run.cpu_ns
    }

    /// Moves the worker away from a crowd. After a sample, the scheduler would give each thread as
    /// much time as the worker took. This has no effect on a machine with one CPU.
    fn leave_cpu(&mut self) {
        self.run.has_moved = self.run.has_moved || sys::avoid_cpu(self.cpu).is_ok();
    }

    /// Whether to pause the run during a sample, because it has many threads or is forking quickly.
    /// The worker shares its CPU, and would otherwise wait for seconds behind a fork bomb.
    fn is_crowded(&self) -> bool {
        let has_forked = |pid| {
            self.run.last_ns.len() > 1
                || read_proc(self.proc, &format!("{pid}/task/{pid}/children"))
                    .is_ok_and(|children| !children.is_empty())
        };
        if self.run.threads > CROWD {
            return true;
        }
        // The host's count is cheap to read, but other programs raise it too.
        let host_has_more_threads = sys::host_threads() > self.run.host_threads + 2;
        host_has_more_threads && self.run.group.is_some_and(has_forked)
    }

    fn sample(&mut self) -> u64 {
        let Some(members) = sampling::members(self.proc, self.run.thread_limit) else {
            self.kill();
            return self.run.sampled_ns;
        };
        self.run.threads = members.iter().map(|member| member.threads).sum();
        self.sample_memory(&members);
        if !self.run.is_out_of_memory() {
            self.run.is_full = !self.storage.fits_while_running(self.proc, &members);
        }
        if self.run.is_out_of_memory() {
            self.kill();
        }
        self.run.count_cpu(&members)
    }

    fn sample_memory(&mut self, members: &[Member]) {
        let run = &mut self.run;
        let files = self.storage.memory_bytes();
        let sizes = Vec::from_iter(members.iter().map(|member| {
            let input = run
                .input
                .as_ref()
                .map(|input| member.mapped_input(self.proc, input));
            let (mapped, resident) = input.unwrap_or_default();
            run.mapped_input = run.mapped_input.max(mapped);
            let libraries = member
                .file_bytes()
                .saturating_sub(self.storage.bytes())
                .min(MAX_LIBRARY_BYTES);
            run.libraries = run.libraries.max(libraries);
            member.memory_bytes().saturating_sub(resident + libraries)
        }));
        let each = || sizes.iter().copied();
        run.peak = run.peak.max(files + each().max().unwrap_or(0));
        let mut total = files + each().sum::<u64>();
        if total > run.memory_limit && !run.is_out_of_memory() {
            total = files
                + members
                    .iter()
                    .map(|member| member.share_bytes(self.proc))
                    .sum::<u64>();
        }
        // Between `vfork` and `exec`, the parent's memory appears twice, so one sample is no proof.
        let is_above = total > run.memory_limit;
        if std::mem::replace(&mut run.was_above_limit, is_above) && is_above {
            run.peak = run.peak.max(total);
        }
    }

    /// Whether the run uses CPU time that is not counted, and so looks like other work of the host.
    pub(crate) fn hides_cpu(&self) -> bool {
        self.run.hides_cpu || self.run.hidden_work.is_found
    }

    /// Looks for work of the run that escapes every sample. This may stop the run for a moment.
    pub(crate) fn seek_hidden_work(&mut self) {
        // A probe would resume a program that has stopped itself.
        if self.run.hidden_work.is_due(sys::now_ns())
            && runnable::any(self.proc, &self.members())
            && let Some(now) = CpuReading::take(self.proc, self.cpu)
        {
            let mut search = std::mem::take(&mut self.run.hidden_work);
            search.examine(now, self.run.cpu_ns + sys::own_cpu_ns(), || {
                self.signal(libc::SIGSTOP);
                std::thread::sleep(PROBE);
                let after = CpuReading::take(self.proc, self.cpu);
                self.signal(libc::SIGCONT);
                after
            });
            self.run.hidden_work = search;
        }
    }

    /// The processes of the run.
    pub(crate) fn members(&self) -> Vec<pid_t> {
        let sampled = self.run.last_ns.keys().copied();
        let mut members = Vec::from_iter(sampled.chain(self.run.group));
        // Two samples are compared by the first runnable thread, so the order must not change.
        members.sort_unstable();
        members.dedup();
        members
    }

    pub(crate) fn kill(&self) {
        self.signal(libc::SIGKILL);
    }

    fn signal(&self, signal: libc::c_int) {
        if let Some(group) = self.run.group {
            let _ = sys::kill(-group, signal);
        }
    }

    /// Reaps dead orphans. Their number is bounded, because a program can keep creating them.
    pub(crate) fn reap_orphans(&mut self, program: pid_t) -> Result<()> {
        for _ in 0..self.run.thread_limit {
            let Some(dead) = sys::any_dead_child()?.filter(|dead| *dead != program) else {
                break;
            };
            if let Some((_, _, usage)) = sys::wait(dead, libc::WNOHANG)? {
                self.run.add(&usage);
            }
        }
        Ok(())
    }

    /// Kills and reaps all remaining processes. `usage` is that of the first process.
    pub(crate) fn settle(&mut self, usage: &libc::rusage) -> Result<Counters> {
        self.run.add(usage);
        // Without a child, the group is gone and its id may be reused.
        if sys::has_children() {
            self.kill();
        }
        self.run.group = None;
        let mut left_over = 0;
        while let Ok(Some((_, _, usage))) = sys::wait(-1, 0) {
            left_over += 1;
            self.run.add(&usage);
        }
        if self.run.has_moved {
            sys::return_to_cpu(self.cpu)?;
        }
        if self.run.keeps_work && !self.storage.fits_afterwards() {
            self.run.is_full = true;
            files::remove_all(self.storage.work.as_raw_fd())?;
        }
        Ok(Counters {
            cpu_ns: self.run.reaped_ns.max(self.run.sampled_ns),
            memory_bytes: self.run.peak,
            oom_kills: self.run.is_out_of_memory().into(),
            left_over,
        })
    }
}

impl Drop for Restricted<'_> {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Usage {
    fn add(&mut self, reaped: &libc::rusage) {
        self.reaped_ns += cpu_ns(reaped);
        self.peak = self
            .peak
            .max(peak(reaped).saturating_sub(self.mapped_input + self.libraries));
    }

    /// Files count as memory, as they do in a native sandbox.
    fn is_out_of_memory(&self) -> bool {
        self.is_full || self.peak > self.memory_limit
    }

    fn count_cpu(&mut self, members: &[Member]) -> u64 {
        let now = members
            .iter()
            .map(|member| (member.pid, member.own_ns))
            .collect();
        let last = std::mem::replace(&mut self.last_ns, now);
        let mut counted = self.reaped_ns;
        for member in members {
            let before = last.get(&member.pid).copied().unwrap_or(0);
            self.sampled_ns += member.own_ns.saturating_sub(before);
            counted += member.own_ns + member.children_ns;
        }
        self.hides_cpu = self.sampled_ns > counted + ROUNDING_NS * members.len() as u64;
        counted.max(self.sampled_ns)
    }
}

/// Returns the `RLIMIT_NPROC` that stops a fork bomb between two samples. That limit counts all
/// threads of the user, of which there are at most as many as on the whole host.
pub(crate) fn user_thread_limit(run: &RunRequest) -> u64 {
    let wanted = sys::host_threads() + u64::from(run.processes) + SPARE_THREADS;
    wanted.min(sys::hard_limit(libc::RLIMIT_NPROC))
}
