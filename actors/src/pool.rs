//! A pool leases slots and keeps a fresh sandbox ready on each.
//!
//! The pool actor uses the sandbox backend and is the parent of the [`Sandbox`] actors. Other code
//! uses a [`PoolHandle`].
//!
//! **Invariants**: a slot never has more than [`SANDBOXES_PER_SLOT`] sandboxes. Creating one never
//! delays a submission that already has its sandbox. Repeated sandbox failures open the circuit
//! breaker. Work then waits or uses another pool until the pool's own probe succeeds, so no
//! submission serves as a probe.

mod cpus;
mod health;
mod host;
mod lease;
mod ledger;
mod load;
mod memory;
mod ping;
mod reuse;
mod router;
pub mod selection;
mod self_test;
mod separate;
mod slots;
#[cfg(test)]
mod tests;
mod turn_lengths;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::prelude::*;
pub use sandboxes::resources;
use sandboxes::sandbox::{Backend, BackendError, SANDBOXES_PER_SLOT, Sandbox as Isolated, Slot};
use supervision::clock::Clock;
use supervision::{ChildDown, Supervision};
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use self::cpus::slots_on_cpus;
pub use self::host::{HostResources, MemoryLease};
pub use self::lease::{PoolClosed, PoolHandle, SlotLease};
pub(crate) use self::load::Load;
pub(crate) use self::memory::processes_of;
pub use self::memory::{MemoryOffer, memory_warning};
pub use self::router::{Pools, Routing};
pub use self::selection::{FallbackStep, Fallbacks, PoolKind, PoolRequirements, select_pool_kind};
pub use self::slots::Urgency;
use crate::breaker::{BreakerConfig, BreakerState};
use crate::sandbox::{BackendHealth, Sandbox, SandboxHandle};
use crate::toolchains::Toolchains;

/// The mailbox capacity, for a few sandbox requests and child exits per slot.
const MAILBOX: usize = 256;

/// The timeout for creating a sandbox. Every backend has shorter timeouts for its own steps, so
/// this one only catches a hang.
const PREPARE_WITHIN: Duration = Duration::from_mins(5);

/// The resource limits for runs in a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolBounds {
    /// The configured memory limit of a run if the problem sets none. It can be above the maximum.
    pub default_memory_bytes: u64,
    /// The maximum memory limit of a run.
    pub max_memory_bytes: u64,
    /// The maximum memory limit of a compiler.
    pub max_compile_memory_bytes: u64,
    /// The maximum size of a compiled program, which depends on the sandbox backend.
    pub max_program_bytes: u64,
}

/// How many slots of a pool are kept ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WarmTarget {
    /// The minimum number of ready slots, even when the pool is idle.
    pub min: usize,
    /// The number of slots kept ready in addition to the busy ones.
    pub spare: usize,
}

/// The settings of a pool.
#[derive(Clone)]
pub struct PoolConfig {
    /// The kind of pool.
    pub kind: PoolKind,
    /// Its slots, each on a CPU of its own; those kept ready come first.
    pub slots: Vec<Slot>,
    /// The maximum number of concurrent programs. If this is below the number of slots, the pool
    /// uses CPUs that other pools leave free.
    pub max_leases: usize,
    /// The resource limits for runs.
    pub bounds: PoolBounds,
    /// The circuit breaker of the sandbox backend.
    pub breaker: BreakerConfig,
    /// The machine it shares with the other pools.
    pub host: HostResources,
    /// The memory budget for all its programs together; 0 means all of the machine's memory for
    /// programs.
    pub memory_bytes: u64,
    /// See [`MemoryOffer::budget_cause`].
    pub budget_cause: String,
    /// How many slots are kept ready.
    pub target: WarmTarget,
    /// The interval between health checks of spare sandboxes.
    pub health_check: Duration,
    /// The languages in its sandboxes.
    pub toolchains: Toolchains,
    /// The origin of the toolchains: `host`, or the digest of an image.
    pub origin: String,
    /// The fixed memory use of each sandbox, as for a virtual machine. `None` if only the programs
    /// use memory.
    pub sandbox_bytes: Option<u64>,
}

/// A snapshot of a pool's state.
#[derive(Clone, Debug, PartialEq)]
pub struct PoolReport {
    /// The kind of pool.
    pub kind: PoolKind,
    /// The name of its sandbox backend.
    pub backend: &'static str,
    /// The maximum number of slots leased concurrently.
    pub slots: usize,
    /// How many of them are kept ready now.
    pub live: usize,
    /// How many sandboxes are ready and wait for work.
    pub spares: usize,
    /// How many slots are leased.
    pub busy: usize,
    /// How many requests are waiting for a slot.
    pub waiting: usize,
    /// The memory budget for all its programs together.
    pub memory_budget_bytes: u64,
    /// The memory currently reserved for programs.
    pub memory_used_bytes: u64,
    /// The slowdown of programs compared with running directly on the host.
    pub time_factor: f64,
    /// How long it took to create the last sandbox.
    pub cold_start: Option<Duration>,
    /// The state of the sandbox backend's circuit breaker.
    pub breaker: BreakerState,
}

/// Asks for a fresh sandbox. Only the holder of the slot's lease does this.
#[derive(Message)]
#[rtype(result = "Result<SandboxHandle, BackendError>")]
pub(crate) struct TakeSandbox {
    pub(crate) slot: usize,
    /// A [kept sandbox](reuse) with one of these keys is acceptable too.
    pub(crate) or_of: Vec<judging::ids::ContentHash>,
}

/// Asks the pool to probe a sandbox as soon as the circuit breaker allows it, and to grant waiting
/// leases if the probe succeeds.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct RetryGrant {
    pub(crate) after: Duration,
}

/// The number of slots to be kept ready has changed.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct SetLive;

/// Stops creating sandboxes and destroys the spare ones. The response is sent when all sandboxes
/// are gone, including those in use.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct ShutPool;

type Taker = oneshot::Sender<Result<SandboxHandle, BackendError>>;

/// The sandboxes of one slot.
#[derive(Default)]
struct SlotSandboxes {
    spare: Option<SandboxHandle>,
    kept: Option<reuse::Kept>,
    preparing: bool,
    /// The spare one is being checked.
    checking: bool,
    live: usize,
    takers: VecDeque<Taker>,
}

/// The pool actor.
pub struct Pool {
    handle: PoolHandle,
    backend: Arc<dyn Backend>,
    supervision: Supervision,
    sandboxes: Vec<SlotSandboxes>,
    /// Slot of each live sandbox actor; `None` for a [separate] one.
    children: HashMap<u64, Option<usize>>,
    next_child: u64,
    /// The timer for the next probe.
    retry: Option<SpawnHandle>,
    /// Set during shutdown, when no more sandboxes are created. Holds the callers that wait for the
    /// last sandbox to be destroyed.
    shutting: Option<Vec<oneshot::Sender<()>>>,
}

impl Pool {
    /// Starts the pool under supervision on the current arbiter and prepares its first sandboxes.
    #[must_use]
    pub fn start(
        config: PoolConfig,
        backend: Arc<dyn Backend>,
        clock: Arc<dyn Clock>,
        supervision: &Supervision,
    ) -> PoolHandle {
        let sandboxes = config
            .slots
            .iter()
            .map(|_| SlotSandboxes::default())
            .collect();
        let kind = config.kind;
        let handle = PoolHandle::new(config, Arc::clone(&backend), clock);
        let pool = Self {
            handle: handle.clone(),
            backend,
            supervision: supervision.clone(),
            sandboxes,
            children: HashMap::new(),
            next_child: 0,
            retry: None,
            shutting: None,
        };
        handle.connect(supervision.supervise(kind.actor_name(), MAILBOX, |_| pool));
        handle
    }

    /// Creates a sandbox on `slot` if one is needed and the slot has capacity.
    fn refill(&mut self, slot: usize, ctx: &mut Context<Self>) {
        let ready = slot < self.handle.warm_slot_count() && self.shutting.is_none();
        let sandboxes = &mut self.sandboxes[slot];
        let wants_spare = ready && sandboxes.spare.is_none() && !sandboxes.checking;
        let wanted = !sandboxes.takers.is_empty() || wants_spare;
        if !wanted || sandboxes.preparing || sandboxes.live >= SANDBOXES_PER_SLOT {
            return;
        }
        sandboxes.preparing = true;
        ctx.spawn(
            self.prepare(slot)
                .into_actor(self)
                .map(move |result, pool, ctx| pool.prepared(slot, result, ctx)),
        );
    }

    /// Creates a sandbox and records how long that took.
    fn prepare(
        &self,
        slot: usize,
    ) -> impl Future<Output = Result<Box<dyn Isolated>, BackendError>> + 'static {
        let backend = Arc::clone(&self.backend);
        let handle = self.handle.clone();
        let place = handle.slots()[slot];
        async move {
            if handle.is_to_fail() {
                return Err(BackendError::Lost("failure injected by a test".to_owned()));
            }
            let began = Instant::now();
            let late = |_| {
                Err(BackendError::Lost(
                    "timed out while creating a sandbox".to_owned(),
                ))
            };
            let prepared = timeout(PREPARE_WITHIN, backend.prepare(place)).await;
            let prepared = prepared.unwrap_or_else(late);
            if prepared.is_ok() {
                handle.started_cold(began.elapsed());
            }
            prepared
        }
    }

    fn prepared(
        &mut self,
        slot: usize,
        result: Result<Box<dyn Isolated>, BackendError>,
        ctx: &mut Context<Self>,
    ) {
        self.sandboxes[slot].preparing = false;
        let sandbox = match result {
            Ok(sandbox) => self.adopt(slot, sandbox, ctx),
            Err(error) => return self.not_prepared(slot, error, ctx),
        };
        self.offer(slot, sandbox, ctx);
    }

    /// Gives a fresh sandbox to the first waiter, or keeps it as the spare.
    fn offer(&mut self, slot: usize, sandbox: SandboxHandle, ctx: &mut Context<Self>) {
        let ready = slot < self.handle.warm_slot_count() || self.handle.is_held(slot);
        let sandboxes = &mut self.sandboxes[slot];
        sandboxes.spare = Some(sandbox);
        while let Some(taker) = sandboxes.takers.pop_front() {
            let Some(sandbox) = sandboxes.spare.take() else {
                sandboxes.takers.push_front(taker);
                break;
            };
            // If the waiter is gone, keep the sandbox for the next one.
            if let Err(Ok(refused)) = taker.send(Ok(sandbox)) {
                sandboxes.spare = Some(refused);
            }
        }
        if self.shutting.is_some() || !ready {
            sandboxes.spare = None;
        }
        self.count_spares();
        self.refill(slot, ctx);
    }

    fn count_spares(&self) {
        let ready = self
            .sandboxes
            .iter()
            .filter(|sandboxes| sandboxes.spare.is_some());
        self.handle.set_spares(ready.count());
    }

    /// Passes the error to the first waiter and retries for the next. Creating a spare is not
    /// retried until a sandbox is requested.
    fn not_prepared(&mut self, slot: usize, error: BackendError, ctx: &mut Context<Self>) {
        self.handle.backend_failed(&error);
        let sandboxes = &mut self.sandboxes[slot];
        if let Some(taker) = sandboxes.takers.pop_front() {
            // The taker may be gone.
            let _ = taker.send(Err(error));
        }
        if !sandboxes.takers.is_empty() {
            self.refill(slot, ctx);
        }
        self.say_when_empty();
    }

    fn refill_all(&mut self, ctx: &mut Context<Self>) {
        for slot in 0..self.sandboxes.len() {
            self.refill(slot, ctx);
        }
    }

    fn say_when_empty(&mut self) {
        if !self.children.is_empty() || self.sandboxes.iter().any(|sandboxes| sandboxes.preparing) {
            return;
        }
        for waiting in self
            .shutting
            .iter_mut()
            .flat_map(|waiting| waiting.drain(..))
        {
            // The caller may be gone.
            let _ = waiting.send(());
        }
    }

    /// Starts the actor around a new sandbox.
    fn adopt(
        &mut self,
        slot: usize,
        sandbox: Box<dyn Isolated>,
        ctx: &mut Context<Self>,
    ) -> SandboxHandle {
        self.sandboxes[slot].live += 1;
        self.start_child(Some(slot), self.handle.slots()[slot], sandbox, ctx)
    }

    fn start_child(
        &mut self,
        slot: Option<usize>,
        place: Slot,
        sandbox: Box<dyn Isolated>,
        ctx: &mut Context<Self>,
    ) -> SandboxHandle {
        let health: Arc<dyn BackendHealth> = Arc::new(self.handle.clone());
        let (actor, handle) = Sandbox::new(sandbox, place, health);
        self.next_child += 1;
        self.children.insert(self.next_child, slot);
        let parent = ctx.address().recipient();
        self.supervision
            .spawn_linked("sandbox", self.next_child, parent, |_| actor);
        handle
    }
}

impl Actor for Pool {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.refill_all(ctx);
        ctx.run_interval(self.handle.config().health_check, Self::check_spares);
        self.watch_breaker(ctx);
        self.handle.grant();
    }
}

impl Supervised for Pool {
    /// The panic dropped the futures that were creating sandboxes, so each waiter gets an error and
    /// retries. Leases and sandboxes in use are unaffected.
    fn restarting(&mut self, _: &mut Self::Context) {
        self.retry = None;
        for sandboxes in &mut self.sandboxes {
            sandboxes.preparing = false;
            sandboxes.checking = false;
            sandboxes.spare = None;
            sandboxes.takers.clear();
            sandboxes.kept = None;
        }
        self.count_spares();
    }
}

impl Handler<TakeSandbox> for Pool {
    type Result = ResponseFuture<Result<SandboxHandle, BackendError>>;

    fn handle(&mut self, message: TakeSandbox, ctx: &mut Self::Context) -> Self::Result {
        let sandboxes = &mut self.sandboxes[message.slot];
        let kept = sandboxes.kept.take();
        if let Some(kept) = kept.and_then(|it| it.take_for(&message.or_of, ctx)) {
            return Box::pin(std::future::ready(Ok(kept)));
        }
        let spare = sandboxes.spare.take();
        if let Some(spare) = spare {
            self.count_spares();
            self.refill(message.slot, ctx);
            return Box::pin(std::future::ready(Ok(spare)));
        }
        let (taker, taken) = oneshot::channel();
        sandboxes.takers.push_back(taker);
        self.refill(message.slot, ctx);
        Box::pin(async move {
            let lost = BackendError::Lost("the pool restarted".to_owned());
            taken.await.unwrap_or(Err(lost))
        })
    }
}

impl Handler<RetryGrant> for Pool {
    type Result = ();

    fn handle(&mut self, message: RetryGrant, ctx: &mut Self::Context) {
        self.probe_after(message.after, ctx);
    }
}

impl Handler<SetLive> for Pool {
    type Result = ();

    fn handle(&mut self, _: SetLive, ctx: &mut Self::Context) {
        for slot in self.handle.warm_slot_count()..self.sandboxes.len() {
            if !self.handle.is_held(slot) {
                self.sandboxes[slot].spare = None;
            }
        }
        self.count_spares();
        self.refill_all(ctx);
    }
}

impl Handler<ChildDown> for Pool {
    type Result = ();

    fn handle(&mut self, message: ChildDown, ctx: &mut Self::Context) {
        if let Some(slot) = self.children.remove(&message.id).flatten() {
            self.sandboxes[slot].live -= 1;
            self.refill(slot, ctx);
        }
        self.say_when_empty();
    }
}

impl Handler<ShutPool> for Pool {
    type Result = ResponseFuture<()>;

    fn handle(&mut self, _: ShutPool, _: &mut Self::Context) -> Self::Result {
        let (empty, emptied) = oneshot::channel();
        self.shutting.get_or_insert_default().push(empty);
        for sandboxes in &mut self.sandboxes {
            sandboxes.spare = None;
            sandboxes.kept = None;
        }
        self.count_spares();
        self.say_when_empty();
        Box::pin(async move {
            // A pool that is gone has no sandboxes either.
            let _ = emptied.await;
        })
    }
}

supervision::impl_supervision_handlers!(Pool);
supervision::impl_supervision_handlers!(Sandbox);
