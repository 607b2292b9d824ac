//! Reuses a sandbox for consecutive runs of one program. API clients often send the same program
//! once for each of its tests, and creating a sandbox costs more than such a run. A used sandbox is
//! therefore kept briefly, and another run of the same program by the same user is treated like
//! another testcase.
//!
//! **Invariant**: a used sandbox is never given to another user or program. It is destroyed as soon
//! as its slot needs a different sandbox.

use std::time::Duration;

use actix::{AsyncContext, Context, Handler, Message, SpawnHandle};
use judging::ids::ContentHash;

use super::Pool;
use crate::sandbox::SandboxHandle;

/// How long a used sandbox is kept. This is enough for the next queued job, or for a nearby client
/// to send its next test.
const REUSE_WINDOW: Duration = Duration::from_millis(100);

/// Returns a used sandbox to the pool. `program` is the hash of its user and all its files.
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
        let expiry = ctx.run_later(REUSE_WINDOW, move |pool, _| {
            pool.sandboxes[slot].used = None
        });
        self.sandboxes[slot].used = Some(Used { kept, expiry });
    }
}
