//! Applies a program's [`Policy`]: prepares the sandbox for it, and answers the system calls whose
//! result depends on it.
//!
//! **Invariant:** a judged program gets an error from every call that only runs may make.

mod listener;
mod locks;
mod ranges;
mod restricted;

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::policy::runs::{Policy, SUPERVISED_SYSCALLS, allows_socket};
use runner::protocol::RunRequest;

use self::listener::{Answer, Call};
use self::locks::Locks;
use crate::faults::{Step, StepContext, broken};
use crate::jail::{First, Jail};
use crate::loopback::Loopback;
use crate::machine_files::MachineFiles;
use crate::sockets::Sockets;
use crate::worker::Worker;
use crate::{seccomp, sys};

/// The minimum interval between attempts to take the locks that programs wait for. The worker has
/// to poll, because it does not see a program close a file.
const RETRY_NS: u64 = 1_000_000;

/// The supervision of one sandbox.
pub(crate) struct Supervisor<'a> {
    listener: Option<&'a OwnedFd>,
    pub(crate) loopback: Loopback<'a>,
    /// Present once a native sandbox has been prepared for runs.
    machine_files: Option<MachineFiles>,
    /// Whether a gVisor sandbox has been restricted for judging.
    denies_locks: bool,
    locks: Locks,
    /// The calls that wait for a lock, at most one for each thread.
    waiting: Vec<Call<'a>>,
    retry_at: u64,
}

impl<'a> Supervisor<'a> {
    pub(crate) fn new(listener: Option<&'a OwnedFd>, loopback: Loopback<'a>) -> Self {
        Self {
            listener,
            loopback,
            machine_files: None,
            denies_locks: false,
            locks: Locks::default(),
            waiting: Vec::new(),
            retry_at: 0,
        }
    }

    /// Returns the descriptor that is readable when a call has arrived, or -1.
    pub(crate) fn descriptor(&self) -> RawFd {
        self.listener.map_or(-1, AsRawFd::as_raw_fd)
    }

    /// Returns the nanoseconds until [`Worker::supervise`] is due even without a new call.
    pub(crate) fn next_in(&self, now: u64) -> Option<u64> {
        (!self.waiting.is_empty()).then(|| self.retry_at.saturating_sub(now))
    }
}

impl<'a> Worker<'a> {
    /// Prepares the sandbox for a run's policy. No program may be running.
    pub(crate) fn apply_policy(&mut self, run: &RunRequest) -> Step<()> {
        let supervisor = &mut self.supervisor;
        supervisor.locks = Locks::default();
        supervisor.waiting.clear();
        match (run.policy, &mut self.jail) {
            (
                Policy::Runs,
                Jail::Native {
                    first: First::Init(init),
                    sockets,
                    group,
                    ..
                },
            ) => {
                let files = if let Some(files) = &mut supervisor.machine_files {
                    files
                } else {
                    supervisor
                        .loopback
                        .enter()
                        .step("create the loopback network")?;
                    *sockets = Some(Sockets::count_from(self.proc).step("count sockets")?);
                    // Creating the network may have taken a process in the programs' cgroup.
                    group.reset_counters().step("reset the cgroup counters")?;
                    let files = MachineFiles::mount(init).step("mount /proc and /dev/pts")?;
                    supervisor.machine_files.insert(files)
                };
                files
                    .write(&run.proc_files)
                    .step("write the files in /proc")
            }
            (Policy::Judging, Jail::Gvisor(_)) if !supervisor.denies_locks => {
                supervisor.denies_locks = true;
                seccomp::deny_supervised_on_gvisor().step("load the filter for judging")
            }
            _ => Ok(()),
        }
    }

    /// Answers a new call if the listener is readable, and retries the waiting ones if that is due.
    pub(crate) fn supervise(&mut self, run: &RunRequest, is_readable: bool) -> Step<()> {
        if let Some(listener) = self.supervisor.listener.filter(|_| is_readable)
            && let Some(call) = Call::receive(listener).step("receive a system call")?
        {
            self.supervisor
                .waiting
                .retain(|waiting| waiting.thread != call.thread);
            self.answer(run, call)?;
        }
        let began = sys::now_ns();
        if self.supervisor.next_in(began) == Some(0) {
            for call in std::mem::take(&mut self.supervisor.waiting) {
                self.answer(run, call)?;
            }
            // Leave most of the CPU to the programs, however many of them wait.
            let now = sys::now_ns();
            self.supervisor.retry_at = now + RETRY_NS + 4 * (now - began);
        }
        Ok(())
    }

    fn answer(&mut self, run: &RunRequest, call: Call<'a>) -> Step<()> {
        if let Some(answer) = self.decide(run, &call)? {
            return call.answer(answer).step("answer a system call");
        }
        self.supervisor.waiting.push(call);
        Ok(())
    }

    /// Returns the answer to a call, or `None` if it has to wait.
    fn decide(&mut self, run: &RunRequest, call: &Call<'_>) -> Step<Option<Answer>> {
        if run.policy == Policy::Compiling && call.number == libc::SYS_flock {
            return Ok(Some(Answer::Success));
        }
        if let Jail::Restricted(sandbox) = &self.jail {
            return Ok(Some(restricted::decide(sandbox, call)));
        }
        let rule = SUPERVISED_SYSCALLS
            .iter()
            .find(|rule| rule.call == call.number);
        let denied = Answer::Error(
            rule.and_then(|rule| rule.action.errno())
                .unwrap_or(libc::EPERM),
        );
        let (
            Policy::Runs,
            Jail::Native {
                group,
                parents,
                first,
                ..
            },
        ) = (run.policy, &self.jail)
        else {
            return Ok(Some(denied));
        };
        let in_container = matches!(first, First::Ourselves);
        Ok(Some(match call.number {
            libc::SYS_socket => {
                // The steps have side effects, so each runs only if the one before has succeeded.
                let is_allowed = allows_socket(call.int(0), call.int(1), call.int(2))
                    && (in_container || self.supervisor.loopback.claim())
                    && group.limit_socket_buffers(parents).is_ok();
                if is_allowed { Answer::Execute } else { denied }
            }
            libc::SYS_ioctl => Answer::Execute,
            // A container's worker may not inspect programs, so locks have no effect there.
            _ if in_container && locks::is_query(call) => Answer::Execute,
            _ if in_container => Answer::Success,
            _ => {
                let work = self
                    .work
                    .as_ref()
                    .ok_or_else(|| broken("find the work directory"))?;
                return Ok(self.supervisor.locks.handle(call, self.proc, work));
            }
        }))
    }
}
