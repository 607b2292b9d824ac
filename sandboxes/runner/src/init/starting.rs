//! Starts inits in the shim's own address space. Copying and freeing that for each sandbox would be
//! a third of the cost of shim and init.
//!
//! **Invariant:** memory that an init uses is never freed, and its stack is reused only after it
//! has been reaped.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd};
use std::ptr::NonNull;

use runner::protocol::SlotSetup;

use super::plan::Plan;
use super::serving::{self, Given};
use crate::sys::{self, Sharing};

/// An init never recurses, and its largest variable is one request.
const STACK_BYTES: usize = 32 << 10;

/// The memory that belongs exclusively to one init.
struct Own {
    stack: [u128; STACK_BYTES / size_of::<u128>()],
    given: Given,
}

/// Starts the inits of one slot.
#[derive(Default)]
pub(crate) struct Inits {
    plan: Option<&'static Plan>,
    unused: Vec<NonNull<Own>>,
}

/// An init that has not been reaped.
pub(crate) struct Started {
    pub(crate) pid: libc::pid_t,
    own: NonNull<Own>,
}

impl Inits {
    /// Starts an init in new PID and mount namespaces. Returns it with the socket for
    /// [`super::Init::meet`].
    pub(crate) fn start(&mut self, setup: &SlotSetup) -> Result<(Started, OwnedFd)> {
        let plan = match self.plan {
            Some(plan) => plan,
            None => self.plan.insert(Box::leak(Box::new(Plan::of(setup)?))),
        };
        let (ours, theirs) = sys::packet_pair()?;
        let given = Given {
            plan,
            socket: theirs.as_raw_fd(),
        };
        let own = self.unused.pop().unwrap_or_else(|| {
            let fresh = Box::leak(Box::<Own>::new_uninit());
            NonNull::from(fresh).cast()
        });
        let place = own.as_ptr();
        // SAFETY: `own` is never freed, and no init is using it. It belongs to the new init until
        // `reaped` is called.
        let started = unsafe {
            (&raw mut (*place).given).write(given);
            let child = Sharing {
                flags: libc::CLONE_NEWPID | libc::CLONE_NEWNS,
                group: None,
                stack: &raw mut (*place).stack,
                entry: serving::entry,
                argument: (&raw mut (*place).given).cast(),
            };
            child.start()
        };
        let pid = started.inspect_err(|_| self.unused.push(own))?;
        Ok((Started { pid, own }, ours))
    }

    /// Reclaims the memory of an init.
    ///
    /// # Safety
    /// The init must have been reaped.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "its memory can be reclaimed only once"
    )]
    pub(crate) unsafe fn reaped(&mut self, init: Started) {
        self.unused.push(init.own);
    }
}
