//! Actor supervision. actix does not restart an actor that panicked, not even with its own
//! `Supervisor`.
//!
//! Long-lived actors run under [`Supervision::supervise`]. They keep their address and mailbox
//! across a panic, and rebuild their state in `Supervised::restarting`. They are restarted with a
//! growing delay at most [`Intensity::max`] times in [`Intensity::window`]. Another panic is
//! escalated.
//!
//! Actors for one judgement, sandbox or session are linked children
//! ([`Supervision::spawn_linked`]). Their parent gets a [`ChildDown`] with the reason and decides
//! what to do.
//!
//! The root watchdog ([`Supervision::start_root`]) pings every long-lived actor and reads every
//! thread's heartbeat. It escalates those that stay unresponsive. Escalation calls a callback once,
//! which drains the server and exits with a non-zero code.
//!
//! **Invariant**: an actor is never dropped while its own panic unwinds, so a second panic in
//! `stopping`, `stopped` or `Drop` does not abort the process.

#[cfg(panic = "abort")]
compile_error!("supervision needs panic = \"unwind\": with abort one bug ends every judgement");

mod faults;
mod intensity;
mod linked;
mod panics;
mod registry;
mod root;
mod supervised;
#[cfg(test)]
mod tests;
mod threads;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actix::prelude::*;

pub use faults::{Faults, InjectPanic, KillSwitch, PanicPlace};
pub use intensity::{Intensity, RestartWindow, Verdict as RestartVerdict};
pub use linked::{ChildDown, ExitReason};
pub use panics::{install_panic_hook, panic_text};
pub use registry::{ActorKind, ActorStatus, Adopted, Registry};
pub use root::{Heartbeat, RootConfig};

/// Checks that a long-lived actor still responds.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Ping;

/// A failure that the supervision tree cannot recover from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Escalation {
    /// The actor or thread that panicked too often or stopped responding.
    pub actor: String,
    /// A short description of the failure.
    pub reason: String,
}

/// A shared handle to the supervision tree. It starts supervised actors and linked children, keeps
/// the registry and escalates failures.
#[derive(Clone)]
pub struct Supervision {
    inner: Arc<Inner>,
}

struct Inner {
    registry: Registry,
    faults: Faults,
    intensity: Intensity,
    on_escalation: Box<dyn Fn(Escalation) + Send + Sync>,
    escalated: AtomicBool,
    beats: root::Beats,
}

impl Supervision {
    /// A tree with the default intensity. `on_escalation` is called at most once, from whatever
    /// thread noticed; it must not block.
    pub fn new(faults: Faults, on_escalation: impl Fn(Escalation) + Send + Sync + 'static) -> Self {
        Self::with_intensity(Intensity::default(), faults, on_escalation)
    }

    /// Like [`Supervision::new`], with a custom restart intensity.
    pub fn with_intensity(
        intensity: Intensity,
        faults: Faults,
        on_escalation: impl Fn(Escalation) + Send + Sync + 'static,
    ) -> Self {
        let inner = Inner {
            registry: Registry::default(),
            faults,
            intensity,
            on_escalation: Box::new(on_escalation),
            escalated: AtomicBool::new(false),
            beats: root::Beats::default(),
        };
        Self {
            inner: Arc::new(inner),
        }
    }

    /// The registry of actors and their panics.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.inner.registry
    }

    /// The fault injection settings.
    #[must_use]
    pub fn faults(&self) -> &Faults {
        &self.inner.faults
    }

    /// Whether a failure has been escalated.
    #[must_use]
    pub fn has_escalated(&self) -> bool {
        self.inner.escalated.load(Ordering::Acquire)
    }

    /// Starts a long-lived actor on the current arbiter under a supervisor that survives its
    /// panics.
    ///
    /// `mailbox` bounds the waiting messages (each sender holds one slot more). The factory runs
    /// once; after a panic actix calls `Supervised::restarting` on the same value, then
    /// `Actor::started` again, with spawned futures and intervals gone.
    pub fn supervise<A>(
        &self,
        name: &'static str,
        mailbox: usize,
        factory: impl FnOnce(&mut Context<A>) -> A,
    ) -> Addr<A>
    where
        A: Supervised + Actor<Context = Context<A>> + Handler<Ping> + Handler<InjectPanic>,
    {
        supervised::start(self, name, mailbox, factory)
    }

    /// Starts a child on the current arbiter; when it ends, for whatever reason, `parent` gets a
    /// [`ChildDown`] with `id`. Children of one `kind` share one line in the registry.
    pub fn spawn_linked<C>(
        &self,
        kind: &'static str,
        id: u64,
        parent: Recipient<ChildDown>,
        factory: impl FnOnce(&mut Context<C>) -> C,
    ) -> Addr<C>
    where
        C: Actor<Context = Context<C>> + Handler<InjectPanic>,
    {
        linked::spawn(self, kind, id, parent, factory)
    }

    /// Starts an OS thread whose `body` is restarted after a panic, with the same intensity as
    /// actors. The thread ends when `body` returns. It must tick its heartbeat at least every
    /// second, or the root considers it hung.
    ///
    /// # Errors
    /// If the operating system cannot create the thread.
    pub fn supervise_thread(
        &self,
        name: &'static str,
        body: impl FnMut(&Heartbeat) + Send + 'static,
    ) -> std::io::Result<std::thread::JoinHandle<()>> {
        threads::start(self, name, body)
    }

    /// Starts the root watchdog, a thread that pings every long-lived actor and reads every
    /// heartbeat until the tree is dropped or escalates. After each round it calls `lives`, which
    /// must not block.
    ///
    /// # Errors
    /// If the operating system cannot create the thread.
    pub fn start_root(
        &self,
        config: RootConfig,
        lives: impl Fn() + Send + 'static,
    ) -> std::io::Result<()> {
        root::start(self, config, lives)
    }

    /// Makes the named actor, or one live child of that kind, panic if fault injection is enabled.
    /// Returns whether one was found.
    #[must_use]
    pub fn inject_panic(&self, name: &str, place: PanicPlace) -> bool {
        self.inner.faults.is_on() && self.inner.registry.inject(name, place)
    }

    /// Escalates a failure. The first call runs the callback, and later calls only log.
    pub fn escalate(&self, escalation: Escalation) {
        let first = !self.inner.escalated.swap(true, Ordering::AcqRel);
        tracing::error!(actor = %escalation.actor, reason = %escalation.reason, first, "supervision escalates");
        metrics::counter!("gavel_escalations_total").increment(1);
        if first {
            (self.inner.on_escalation)(escalation);
        }
    }
}

/// Implements the two messages that [`Supervision::supervise`] and [`Supervision::spawn_linked`]
/// ask of an actor: [`Ping`] and [`InjectPanic`].
#[macro_export]
macro_rules! impl_supervision_handlers {
    ($actor:ty) => {
        impl ::actix::Handler<$crate::supervision::Ping> for $actor {
            type Result = ();
            fn handle(&mut self, _: $crate::supervision::Ping, _: &mut Self::Context) {}
        }

        impl ::actix::Handler<$crate::supervision::InjectPanic> for $actor {
            type Result = ();
            fn handle(
                &mut self,
                message: $crate::supervision::InjectPanic,
                ctx: &mut Self::Context,
            ) {
                message.fire::<Self>(ctx);
            }
        }
    };
}
