//! The owner of a sandbox, which can destroy it: a slot's shim, a container engine, or a virtual
//! machine's process.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};

use crate::link::shim::Shim;
use crate::sandbox::BackendError;

/// Lets a [`crate::link::sandbox::RunnerSandbox`] destroy its sandbox and find out why it died.
pub(crate) trait Holder: Send {
    /// Kills all processes in the sandbox and releases its resources. Dropping the holder does the
    /// same without waiting.
    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>>;

    /// Resolves when the holder detects that the sandbox has died, possibly before the stream
    /// closes. Cancel safe.
    fn death(&mut self) -> BoxFuture<'_, Death> {
        std::future::pending().boxed()
    }

    /// Returns why the sandbox died after its stream broke, if that can be determined within a few
    /// seconds.
    fn cause_of_death(&mut self) -> BoxFuture<'_, Option<Death>> {
        std::future::ready(None).boxed()
    }

    /// Returns the CPU time that the host has given to a sandbox with a kernel and a clock of its
    /// own.
    fn host_cpu(&self) -> Option<Duration> {
        None
    }
}

/// How a sandbox died.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Death {
    /// A description of the cause.
    pub(crate) reason: String,
    /// The sandbox-wide limit that killed it, if any. The running program is then to blame.
    pub(crate) exhausted: Option<Exhausted>,
}

/// A resource with a sandbox-wide limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exhausted {
    Memory,
    /// Processes and threads.
    Processes,
}

/// A sandbox created by a shim. Its socket closes as soon as it dies, so no other notification is
/// needed.
pub(crate) struct ShimSandbox {
    pub(crate) shim: Arc<Shim>,
    pub(crate) id: u64,
}

impl Holder for ShimSandbox {
    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>> {
        async move { self.shim.destroy(self.id).await }.boxed()
    }
}
