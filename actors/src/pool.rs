//! The pool: slots to be leased, and a fresh sandbox ready on each before it is asked for.
//!
//! The actor talks to the sandbox back end, and is the parent of the [`Sandbox`] actors. Everybody else holds a [`PoolHandle`].
//! **Invariants**: a slot never holds more than [`SANDBOXES_PER_SLOT`] sandboxes. Making one never delays a submission that has its sandbox
//! already. If sandboxes fail again and again, the breaker opens, and work waits or goes elsewhere until a probe of the pool's own has
//! shown that they work again: no submission is risked for that.

mod cpus;
mod health;
mod host;
mod lease;
mod ledger;
mod load;
mod ping;
mod reuse;
mod router;
pub mod selection;
mod self_test;
mod slots;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::prelude::*;
use sandboxes::sandbox::{SANDBOXES_PER_SLOT, Sandbox as Walled, Slot, Wall, WallError};
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use self::cpus::{allowed_cpus, parse_list, slots};
pub use self::host::{Host, MemoryLease};
pub use self::lease::{PoolClosed, PoolHandle, SlotLease};
pub(crate) use self::load::Load;
pub use self::router::{Pools, Routing};
pub use self::selection::{Fallbacks, Needs, PoolKind, Step, select};
pub use self::slots::Urgency;
use crate::breaker::{BreakerConfig, BreakerState};
use crate::clock::Clock;
use crate::sandbox::{Sandbox, SandboxHandle, WallHealth};
use crate::supervision::{ChildDown, Supervision};
use crate::toolchains::Toolchains;

/// Messages that may wait: requests for sandboxes, and ends of children, a few for each slot.
const MAILBOX: usize = 256;

/// How long making a sandbox may take. Every back end gives its own steps less, so a sandbox that is not there by then never comes.
const PREPARE_WITHIN: Duration = Duration::from_secs(300);

/// What a run in a pool may ask for at most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolBounds {
    /// Memory of a run where the problem names none.
    pub default_memory_bytes: u64,
    /// Memory of a run, whatever the problem says.
    pub max_memory_bytes: u64,
    /// Memory of a compiler, whatever the problem says.
    pub max_compile_memory_bytes: u64,
    /// A compiled program, as large as its back end has room for.
    pub max_program_bytes: u64,
    /// CPU time of a run, whatever the problem says.
    pub max_cpu: Duration,
}

/// How many slots of a pool are kept ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WarmTarget {
    /// Also when there is nothing to do.
    pub min: usize,
    /// Beside those at work.
    pub spare: usize,
}

/// How a pool is made.
#[derive(Clone)]
pub struct PoolConfig {
    /// Its kind.
    pub kind: PoolKind,
    /// Its slots, each on a CPU of its own; those kept ready come first.
    pub slots: Vec<Slot>,
    /// Programs at once, at most. With fewer than slots it runs them where no other pool does.
    pub at_once: usize,
    /// Its bounds.
    pub bounds: PoolBounds,
    /// When the back end counts as broken.
    pub breaker: BreakerConfig,
    /// The machine it shares with the other pools.
    pub host: Host,
    /// Memory of all its programs together; 0 is all the machine has.
    pub memory_bytes: u64,
    /// How many slots are kept ready.
    pub target: WarmTarget,
    /// How often spares are asked whether they still work.
    pub health_check: Duration,
    /// The languages in its sandboxes.
    pub toolchains: Toolchains,
    /// Where these come from: `host`, or the digest of an image.
    pub origin: String,
    /// Memory that each sandbox takes, whatever runs in it: a virtual machine's. `None` if only the programs take memory.
    pub sandbox_bytes: Option<u64>,
}

/// A pool in numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct PoolReport {
    /// Its kind.
    pub kind: PoolKind,
    /// The name of its back end.
    pub wall: &'static str,
    /// How many slots are ever leased at once.
    pub slots: usize,
    /// How many of them are kept ready now.
    pub live: usize,
    /// How many sandboxes are ready and wait for work.
    pub spares: usize,
    /// How many slots are leased.
    pub busy: usize,
    /// How many wait for one.
    pub waiting: usize,
    /// Memory of all its programs together, at most.
    pub memory_budget_bytes: u64,
    /// Memory that programs may use now.
    pub memory_used_bytes: u64,
    /// How many times as long as directly on the host programs take.
    pub time_factor: f64,
    /// How long it took to make the last sandbox.
    pub cold_start: Option<Duration>,
    /// The breaker of its back end.
    pub breaker: BreakerState,
}

/// Asks for a fresh sandbox. Only the holder of the slot's lease does this.
#[derive(Message)]
#[rtype(result = "Result<SandboxHandle, WallError>")]
pub(crate) struct TakeSandbox {
    pub(crate) slot: usize,
    /// The program for which a [used one](reuse) will do.
    pub(crate) or_of: Option<judging::ids::ContentHash>,
}

/// Asks the pool to try a sandbox as soon as the breaker allows it, and to serve those who wait if it works.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct RetryGrant {
    pub(crate) after: Duration,
}

/// The number of slots to be kept ready has changed.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct SetLive;

/// Stops making sandboxes and destroys the spare ones. Answered when the last sandbox is gone, those in use included.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct ShutPool;

type Taker = oneshot::Sender<Result<SandboxHandle, WallError>>;

/// The sandboxes of one slot.
#[derive(Default)]
struct SlotSandboxes {
    spare: Option<SandboxHandle>,
    used: Option<reuse::Used>,
    preparing: bool,
    /// The spare one is being checked.
    checking: bool,
    live: usize,
    takers: VecDeque<Taker>,
}

/// The actor.
pub struct Pool {
    handle: PoolHandle,
    wall: Arc<dyn Wall>,
    supervision: Supervision,
    sandboxes: Vec<SlotSandboxes>,
    /// Slot of each live sandbox actor.
    children: HashMap<u64, usize>,
    next_child: u64,
    /// The timer for the next probe.
    retry: Option<SpawnHandle>,
    /// Set during shutdown: who waits for the end of the last sandbox. Then no more are made.
    shutting: Option<Vec<oneshot::Sender<()>>>,
}

impl Pool {
    /// Starts the pool under supervision on the current arbiter and prepares its first sandboxes.
    #[must_use]
    pub fn start(
        config: PoolConfig,
        wall: Arc<dyn Wall>,
        clock: Arc<dyn Clock>,
        supervision: &Supervision,
    ) -> PoolHandle {
        let sandboxes = config
            .slots
            .iter()
            .map(|_| SlotSandboxes::default())
            .collect();
        let kind = config.kind;
        let handle = PoolHandle::new(config, Arc::clone(&wall), clock);
        let pool = Self {
            handle: handle.clone(),
            wall,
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

    /// Makes a sandbox on `slot` if one is needed and there is room for it.
    fn refill(&mut self, slot: usize, ctx: &mut Context<Self>) {
        let ready = slot < self.handle.live() && self.shutting.is_none();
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

    /// Makes a sandbox, and notes how long that took.
    fn prepare(
        &self,
        slot: usize,
    ) -> impl Future<Output = Result<Box<dyn Walled>, WallError>> + 'static {
        let (wall, handle) = (Arc::clone(&self.wall), self.handle.clone());
        let place = handle.slots()[slot];
        async move {
            if handle.is_to_fail() {
                return Err(WallError::Lost("a test wants it so".to_owned()));
            }
            let began = Instant::now();
            let late = |_| Err(WallError::Lost("a sandbox was not made in time".to_owned()));
            let prepared = timeout(PREPARE_WITHIN, wall.prepare(place)).await;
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
        result: Result<Box<dyn Walled>, WallError>,
        ctx: &mut Context<Self>,
    ) {
        self.sandboxes[slot].preparing = false;
        let sandbox = match result {
            Ok(sandbox) => self.adopt(slot, sandbox, ctx),
            Err(error) => return self.not_prepared(slot, error, ctx),
        };
        self.offer(slot, sandbox, ctx);
    }

    /// Gives a fresh sandbox to whoever waits for one; else it becomes the spare one.
    fn offer(&mut self, slot: usize, sandbox: SandboxHandle, ctx: &mut Context<Self>) {
        let ready = slot < self.handle.live() || self.handle.is_held(slot);
        let sandboxes = &mut self.sandboxes[slot];
        sandboxes.spare = Some(sandbox);
        while let Some(taker) = sandboxes.takers.pop_front() {
            let Some(sandbox) = sandboxes.spare.take() else {
                sandboxes.takers.push_front(taker);
                break;
            };
            // If the taker is gone, the sandbox comes back, for the next one.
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

    /// Passes the error to the first who waits, and tries again for the next. A spare sandbox is not tried again until one is asked for.
    fn not_prepared(&mut self, slot: usize, error: WallError, ctx: &mut Context<Self>) {
        self.handle.wall_failed(&error);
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
            // Whoever asked may be gone.
            let _ = waiting.send(());
        }
    }

    /// Starts the actor around a new sandbox.
    fn adopt(
        &mut self,
        slot: usize,
        sandbox: Box<dyn Walled>,
        ctx: &mut Context<Self>,
    ) -> SandboxHandle {
        let health: Arc<dyn WallHealth> = Arc::new(self.handle.clone());
        let (actor, handle) = Sandbox::new(sandbox, self.handle.slots()[slot], health);
        self.next_child += 1;
        self.children.insert(self.next_child, slot);
        self.sandboxes[slot].live += 1;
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
    /// The panic ended the futures that were making sandboxes, so whoever waits for one gets an error and asks again. Leases and
    /// sandboxes in use stay as they are.
    fn restarting(&mut self, _: &mut Self::Context) {
        self.retry = None;
        for sandboxes in &mut self.sandboxes {
            sandboxes.preparing = false;
            sandboxes.checking = false;
            sandboxes.spare = None;
            sandboxes.takers.clear();
            sandboxes.used = None;
        }
        self.count_spares();
    }
}

impl Handler<TakeSandbox> for Pool {
    type Result = ResponseFuture<Result<SandboxHandle, WallError>>;

    fn handle(&mut self, message: TakeSandbox, ctx: &mut Self::Context) -> Self::Result {
        let sandboxes = &mut self.sandboxes[message.slot];
        if let Some(used) = sandboxes
            .used
            .take()
            .and_then(|it| it.take_for(message.or_of, ctx))
        {
            return Box::pin(std::future::ready(Ok(used)));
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
            let lost = WallError::Lost("the pool restarted".to_owned());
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
        for slot in self.handle.live()..self.sandboxes.len() {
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
        if let Some(slot) = self.children.remove(&message.id) {
            self.sandboxes[slot].live -= 1;
            self.refill(slot, ctx);
            self.say_when_empty();
        }
    }
}

impl Handler<ShutPool> for Pool {
    type Result = ResponseFuture<()>;

    fn handle(&mut self, _: ShutPool, _: &mut Self::Context) -> Self::Result {
        let (empty, emptied) = oneshot::channel();
        self.shutting.get_or_insert_default().push(empty);
        for sandboxes in &mut self.sandboxes {
            sandboxes.spare = None;
        }
        self.count_spares();
        self.say_when_empty();
        Box::pin(async move {
            // A pool that is gone has no sandboxes either.
            let _ = emptied.await;
        })
    }
}

crate::answers_supervision!(Pool);
crate::answers_supervision!(Sandbox);
