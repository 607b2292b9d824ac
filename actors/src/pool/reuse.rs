//! Clients of runs send one program once for each of its tests. Making a sandbox costs more than such a run, so one that has run a
//! program is kept for a moment: a further run of the same program by the same user is to it what a further testcase is.
//!
//! **Invariant**: a used sandbox goes to nobody else, and is destroyed as soon as its slot is asked for any other.

use std::time::Duration;

use actix::{AsyncContext, Context, Handler, Message, SpawnHandle};
use judging::ids::ContentHash;

use super::Pool;
use crate::sandbox::SandboxHandle;

/// Enough for the next job of a queue, and for a client nearby that sends its next test.
const KEPT: Duration = Duration::from_millis(100);

/// Hands in a sandbox that has run a `program`: the hash of its user and all its files.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct KeepSandbox {
    pub(crate) slot: usize,
    pub(crate) program: ContentHash,
    pub(crate) sandbox: SandboxHandle,
}

pub(super) struct Used {
    kept: KeepSandbox,
    expiry: SpawnHandle,
}

impl Used {
    pub(super) fn take_for(
        self,
        program: Option<ContentHash>,
        ctx: &mut Context<Pool>,
    ) -> Option<SandboxHandle> {
        ctx.cancel_future(self.expiry);
        (program == Some(self.kept.program)).then_some(self.kept.sandbox)
    }
}

impl Handler<KeepSandbox> for Pool {
    type Result = ();

    fn handle(&mut self, kept: KeepSandbox, ctx: &mut Self::Context) {
        let slot = kept.slot;
        let expiry = ctx.run_later(KEPT, move |pool, _| pool.sandboxes[slot].used = None);
        self.sandboxes[slot].used = Some(Used { kept, expiry });
    }
}
