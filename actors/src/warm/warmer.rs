//! The actor that precompiles preambles and starts spare compilers, one of each at a time.
//!
//! **Invariant**: it uses a CPU only while it holds that slot. It gives up its work as soon as a
//! job waits for a slot or for memory, except for a preamble that saves more than it costs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::prelude::*;
use sandboxes::languages::{Preamble, PrecompileError};
use sandboxes::sandbox::{BackendError, format_error_chain};
use store::disk_space;
use supervision::Supervision;
use tokio::time::{sleep, timeout};

use super::WarmCompilers;
use super::spares::Demand;
use crate::language_tester::StopBackgroundWork;
use crate::pool::{PoolHandle, SlotLease, Urgency};

/// The mailbox capacity. The only message of its own is the request to stop.
const MAILBOX: usize = 4;
/// How often the tables are examined while they have entries.
const INTERVAL: Duration = Duration::from_millis(100);
/// How often running work checks whether a job needs its slot.
const YIELD_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The pause after work was given up, so that a busy server rarely starts any.
const BACKOFF: Duration = Duration::from_secs(2);
/// A compiler that is not ready after this time counts as stuck.
const WARM_UP_TIMEOUT: Duration = Duration::from_mins(2);

/// The actor behind [`WarmCompilers`].
pub struct CompilerWarmer {
    work: Arc<Work>,
    running: Option<SpawnHandle>,
}

struct Work {
    warm: Arc<WarmCompilers>,
    pools: Vec<PoolHandle>,
}

impl CompilerWarmer {
    /// Starts the actor under supervision on the arbiter of the pools.
    pub fn start(
        warm: Arc<WarmCompilers>,
        pools: Vec<PoolHandle>,
        supervision: &Supervision,
    ) -> Addr<Self> {
        let warmer = Self {
            work: Arc::new(Work { warm, pools }),
            running: None,
        };
        supervision.supervise("warmer", MAILBOX, |_| warmer)
    }
}

impl Work {
    async fn run(self: Arc<Self>) {
        tokio::join!(
            self.repeat(async || self.next_preamble().await),
            self.repeat(async || self.next_spare().await),
            self.repeat(async || {
                self.release();
                Ok(())
            }),
        );
    }

    async fn repeat(&self, step: impl AsyncFn() -> Result<(), Yielded>) {
        let mut is_active = self.warm.is_active.subscribe();
        while is_active.wait_for(|it| *it).await.is_ok() {
            sleep(INTERVAL).await;
            if step().await.is_err() {
                sleep(BACKOFF).await;
            }
        }
    }

    /// Releases what has expired, and all spare compilers if a program needs their memory.
    fn release(&self) {
        let warm = &self.warm;
        let mut preambles = warm.preambles.lock();
        let mut spares = warm.spares.lock();
        preambles.expire(warm.config.idle_timeout, Instant::now());
        spares.expire(warm.config.idle_timeout);
        if self.pools.iter().any(PoolHandle::lacks_memory) {
            spares.clear();
        }
        let (count, bytes) = preambles.size();
        metrics::gauge!("gavel_preambles").set(count as f64);
        metrics::gauge!("gavel_preamble_bytes").set(bytes as f64);
        if preambles.is_empty() && spares.is_empty() {
            warm.is_active.send_replace(false);
        }
    }

    async fn next_preamble(&self) -> Result<(), Yielded> {
        let Some(next) = self.warm.preambles.lock().candidate() else {
            return Ok(());
        };
        let (preamble, pool) = &next.recipe;
        if next.is_frequent {
            let lease = pool.lease(Urgency::Foreground).await.map_err(|_| Yielded)?;
            let _memory = lease
                .reserve_memory(preamble.precompile_memory_bytes())
                .await;
            self.precompile(next.key, preamble, &lease).await;
        } else if let Some(lease) = pool.try_lease_idle() {
            let _memory = lease
                .try_reserve_memory(preamble.precompile_memory_bytes())
                .ok_or(Yielded)?;
            let work = self.precompile(next.key, preamble, &lease);
            self.while_idle(work).await?;
        }
        Ok(())
    }

    async fn precompile(&self, key: String, preamble: &Preamble, lease: &SlotLease) {
        let root = &self.warm.config.directory;
        let built = async {
            let path = root.join(uuid::Uuid::now_v7().to_string());
            if !disk_space::has_space_after(
                root.parent().unwrap_or(root),
                preamble.max_precompiled_bytes(),
            ) {
                let source = std::io::ErrorKind::StorageFull.into();
                return Err(PrecompileError::Keep { path, source });
            }
            preamble.precompile(&mut lease.sandbox().await?, path).await
        };
        match built.await {
            Ok(files) => {
                let bytes = files.bytes();
                let now = Instant::now();
                self.warm.preambles.lock().insert(key, files, bytes, now);
                self.warm.is_active.send_replace(true);
            }
            Err(error) => {
                tracing::info!(
                    reason = format_error_chain(&error),
                    "a preamble was not precompiled"
                );
                self.warm.preambles.lock().failed(&key);
            }
        }
    }

    async fn next_spare(&self) -> Result<(), Yielded> {
        let missing = self.warm.spares.lock().missing();
        for demand in missing {
            if let Some(lease) = demand.pool.try_lease_idle_if(|slot| slot == demand.slot) {
                return self.warm_up(&demand, &lease).await;
            }
        }
        Ok(())
    }

    async fn warm_up(&self, demand: &Demand, lease: &SlotLease) -> Result<(), Yielded> {
        let plan = &demand.plan;
        let memory = lease
            .try_reserve_memory(plan.reserved_bytes)
            .ok_or(Yielded)?;
        // This also shows that a compilation still fits beside the waiting compiler.
        let _limit = lease
            .try_reserve_memory(plan.memory_bytes())
            .ok_or(Yielded)?;
        let start = async { plan.start(lease.separate_sandbox().await?).await };
        let started = self.while_idle(timeout(WARM_UP_TIMEOUT, start)).await?;
        let late = |_| Err(BackendError::Lost("timed out while warming up".to_owned()).into());
        match started.unwrap_or_else(late) {
            Ok(compiler) => self.warm.spares.lock().insert(demand, compiler, memory),
            Err(error) => {
                let language = &demand.language;
                let reason = format_error_chain(&error);
                tracing::warn!(language, reason, "failed to start a spare compiler");
                self.warm.spares.lock().failed(demand);
            }
        }
        Ok(())
    }

    /// Runs `work` until it ends or a job waits.
    async fn while_idle<T>(&self, work: impl Future<Output = T>) -> Result<T, Yielded> {
        let waits =
            |pool: &PoolHandle| (pool.is_healthy() && pool.has_waiters()) || pool.lacks_memory();
        let needed = async {
            while !self.pools.iter().any(waits) {
                sleep(YIELD_POLL_INTERVAL).await;
            }
        };
        // A client that sends one job after another leaves short gaps, which are not worth a start.
        let delayed = async {
            sleep(INTERVAL).await;
            work.await
        };
        tokio::select! {
            biased;
            () = needed => Err(Yielded),
            result = delayed => Ok(result),
        }
    }
}

/// Background work was given up because judging needs the resources.
struct Yielded;

impl Actor for CompilerWarmer {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let work = Arc::clone(&self.work).run();
        self.running = Some(ctx.spawn(work.into_actor(self)));
    }
}

impl Supervised for CompilerWarmer {}

impl Handler<StopBackgroundWork> for CompilerWarmer {
    type Result = ();

    fn handle(&mut self, _: StopBackgroundWork, ctx: &mut Self::Context) {
        if let Some(running) = self.running.take() {
            ctx.cancel_future(running);
        }
        self.work.warm.spares.lock().clear();
        self.work.warm.clear_preambles();
    }
}

supervision::impl_supervision_handlers!(CompilerWarmer);
