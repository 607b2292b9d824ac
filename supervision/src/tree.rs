//! The handle to the supervision tree, and the messages that supervised actors handle.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actix::prelude::*;

use crate::faults::{Faults, InjectPanic, PanicPlace};
use crate::intensity::RestartLimit;
use crate::jobs::JobRegistry;
use crate::linked::ChildDown;
use crate::registry::Registry;
use crate::root::{Heartbeat, WatchdogConfig};
use crate::{linked, root, supervised, threads};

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
    pub(crate) inner: Arc<Inner>,
}

pub(crate) struct Inner {
    registry: Registry,
    jobs: JobRegistry,
    faults: Faults,
    pub(crate) intensity: RestartLimit,
    on_escalation: Box<dyn Fn(Escalation) + Send + Sync>,
    escalated: AtomicBool,
    pub(crate) beats: root::Beats,
}

impl Supervision {
    /// A tree with the default intensity. `on_escalation` is called at most once, from whatever
    /// thread noticed; it must not block.
    pub fn new(faults: Faults, on_escalation: impl Fn(Escalation) + Send + Sync + 'static) -> Self {
        Self::with_restart_limit(RestartLimit::default(), faults, on_escalation)
    }

    /// Like [`Supervision::new`], with a custom restart intensity.
    pub fn with_restart_limit(
        intensity: RestartLimit,
        faults: Faults,
        on_escalation: impl Fn(Escalation) + Send + Sync + 'static,
    ) -> Self {
        let inner = Inner {
            registry: Registry::default(),
            jobs: JobRegistry::default(),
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

    /// The registry of background jobs and their failures.
    #[must_use]
    pub fn jobs(&self) -> &JobRegistry {
        &self.inner.jobs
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
    /// must not block. It calls `exit` if the tree outlives an escalation by
    /// [`WatchdogConfig::shutdown_timeout`].
    ///
    /// # Errors
    /// If the operating system cannot create the thread.
    pub fn start_watchdog(
        &self,
        config: WatchdogConfig,
        lives: impl Fn() + Send + 'static,
        exit: impl FnOnce() + Send + 'static,
    ) -> std::io::Result<()> {
        root::start(
            self,
            config,
            root::Watch::new(crate::activity::of),
            lives,
            exit,
        )
    }

    /// Makes the named actor or thread, or one live child of that kind, panic if fault injection is
    /// enabled. Returns whether one was found.
    #[must_use]
    pub fn inject_panic(&self, name: &str, place: PanicPlace) -> bool {
        self.inner.faults.is_on()
            && (self.inner.registry.inject(name, place) || self.inner.beats.inject(name))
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
        impl ::actix::Handler<$crate::Ping> for $actor {
            type Result = ();
            fn handle(&mut self, _: $crate::Ping, _: &mut Self::Context) {}
        }

        impl ::actix::Handler<$crate::InjectPanic> for $actor {
            type Result = ();
            fn handle(&mut self, message: $crate::InjectPanic, ctx: &mut Self::Context) {
                message.fire::<Self>(ctx);
            }
        }
    };
}
