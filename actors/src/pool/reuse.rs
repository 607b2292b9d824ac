//! Keeps a sandbox for a slot's next standalone run.
//!
//! API clients often send the same program once for each of its tests, and creating a sandbox costs
//! more than such a run. A used sandbox is therefore kept briefly, and another run of the same
//! program by the same user is treated like another testcase.
//!
//! If the slot stays idle, a fresh sandbox takes its place, in which a *spare interpreter* waits
//! for any program that starts like the last one.
//!
//! **Invariant**: a kept sandbox goes only to a run with its key, so a used one is never given to
//! another user or program. It is destroyed as soon as its slot needs a different sandbox.

use std::time::Duration;

use actix::prelude::*;
use judging::ids::ContentHash;
use sandboxes::sandbox::Run;

use super::{Pool, TakeSandbox};
use crate::sandbox::SandboxHandle;

/// How long a used sandbox is kept. This is enough for the next queued job, or for a nearby client
/// to send its next test.
const REUSE_WINDOW: Duration = Duration::from_millis(100);
/// How long a spare interpreter waits. This is enough for a person to edit a program.
const INTERPRETER_WINDOW: Duration = Duration::from_mins(10);

/// A sandbox or a run, and the key of the runs that may get it.
pub(crate) type Keyed<T> = (ContentHash, T);

/// What a finished run leaves for the next one on its slot.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct KeepSandbox {
    pub(crate) slot: usize,
    /// The key of a used one is the hash of the user and all files of the program.
    pub(crate) sandbox: Option<Keyed<SandboxHandle>>,
    /// Starts a spare interpreter. Its key is the hash of the tenant and of the run's settings.
    pub(crate) announcement: Option<Keyed<Run>>,
}

pub(super) struct Kept {
    sandbox: Option<Keyed<SandboxHandle>>,
    expiry: SpawnHandle,
}

impl Kept {
    pub(super) fn take_for(
        self,
        keys: &[ContentHash],
        ctx: &mut Context<Pool>,
    ) -> Option<SandboxHandle> {
        ctx.cancel_future(self.expiry);
        let (key, sandbox) = self.sandbox?;
        keys.contains(&key).then_some(sandbox)
    }
}

impl Pool {
    /// Keeps a sandbox for `window`, and then makes the announcement.
    fn keep(&mut self, kept: KeepSandbox, window: Duration, ctx: &mut Context<Self>) {
        let KeepSandbox {
            slot,
            sandbox,
            announcement,
        } = kept;
        if self.shutting.is_some() {
            return;
        }
        let expiry = ctx.run_later(window, move |pool, ctx| {
            pool.sandboxes[slot].kept = None;
            if let Some(announcement) = announcement {
                pool.start_interpreter(slot, announcement, ctx);
            }
        });
        if let Some(old) = self.sandboxes[slot].kept.replace(Kept { sandbox, expiry }) {
            ctx.cancel_future(old.expiry);
        }
    }

    fn start_interpreter(&mut self, slot: usize, (key, run): Keyed<Run>, ctx: &mut Context<Self>) {
        if self.handle.is_held(slot) {
            let later = KeepSandbox {
                slot,
                sandbox: None,
                announcement: Some((key, run)),
            };
            return self.keep(later, REUSE_WINDOW, ctx);
        }
        let place = self.handle.slots()[slot];
        let lease = self.handle.try_lease_idle_if(|it| it == place);
        let Some(lease) = lease.filter(|_| self.shutting.is_none()) else {
            return;
        };
        let or_of = Vec::new();
        let taken = Handler::handle(self, TakeSandbox { slot, or_of }, ctx);
        let starting = async move {
            let mut sandbox = taken.await.ok()?;
            let is_ready = sandbox.run(run).await.is_ok_and(|outcome| outcome.forked);
            is_ready.then_some((key, sandbox))
        };
        ctx.spawn(starting.into_actor(self).map(move |sandbox, pool, ctx| {
            if sandbox.is_some() {
                metrics::counter!("gavel_spare_interpreters_total").increment(1);
                let kept = KeepSandbox {
                    slot,
                    sandbox,
                    announcement: None,
                };
                pool.keep(kept, INTERPRETER_WINDOW, ctx);
            }
            drop(lease);
        }));
    }
}

impl Handler<KeepSandbox> for Pool {
    type Result = ();

    fn handle(&mut self, kept: KeepSandbox, ctx: &mut Self::Context) {
        self.keep(kept, REUSE_WINDOW, ctx);
    }
}
