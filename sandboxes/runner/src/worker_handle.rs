//! The shim's handle for a worker: assigns it a sandbox, waits for it to leave and kills it.

use std::os::fd::RawFd;
use std::time::Duration;

use crate::channel::Channel;
use crate::faults::{Step, StepContext, broken};
use crate::slot::{FromWorker, Placement, ToWorker};
use crate::sys;

/// How long a worker may take to leave a sandbox that the host has ended. One that takes longer is
/// in the middle of a run.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(5);

/// One worker, a child of this process.
pub(crate) struct WorkerHandle {
    pub(crate) pid: libc::pid_t,
    pub(crate) placement: Placement,
    /// Readable when the worker has left its sandbox, or has died.
    pub(crate) channel: Channel,
}

impl WorkerHandle {
    /// Assigns a sandbox to the worker and waits until it has entered.
    pub(crate) fn enter(&mut self, descriptors: &[RawFd]) -> Step<()> {
        // Ignore send errors: a worker that has already failed may have sent the reason.
        let _ = self.channel.send(&ToWorker::Enter, descriptors);
        match self.channel.receive().step("read the worker's status")? {
            Some((FromWorker::Entered(result), _)) => result,
            _ => Err(broken("start the worker (it died)")),
        }
    }

    /// Waits briefly for the worker to leave its sandbox. Returns whether it did and can be reused.
    pub(crate) fn leaves(&mut self) -> bool {
        let mut watched = [sys::readable(self.channel.raw())];
        sys::poll(&mut watched, Some(LEAVE_TIMEOUT)).is_ok_and(|ready| ready > 0)
            && matches!(self.channel.receive(), Ok(Some((FromWorker::Left, _))))
    }

    /// Kills and reaps the worker.
    pub(crate) fn end(self) -> Step<Placement> {
        let _ = sys::kill(self.pid, libc::SIGKILL);
        sys::wait(self.pid, 0).step("reap the worker")?;
        Ok(self.placement)
    }
}
