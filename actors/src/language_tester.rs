//! Runs language self-tests in each pool's sandboxes, in the background or on demand when a
//! submission needs the language.
//!
//! **Invariants**: a language has one self-test at a time, on a slot that the tester already holds,
//! so waiting for a self-test never means waiting for a slot. A sandbox failure says nothing about
//! the language, so the self-test is repeated until one completes.

mod preparing;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use backon::{BackoffBuilder, ExponentialBuilder};
use futures_util::future::BoxFuture;
use sandboxes::languages::{Language, LanguageState, Toolchain, self_test};
use sandboxes::sandbox::{Backend, BackendError, Sandbox, Slot};
use supervision::Supervision;

pub use self::preparing::prepare_for_command;
use self::preparing::{prepare_all, prepare_essentials, prepare_in_demand};
use crate::pool::{PoolClosed, PoolHandle, SlotLease, Urgency};
use crate::toolchains::{NoToolchain, Tested, ToolchainState, Toolchains};

/// The mailbox capacity. Further messages would only restart the same work.
const MAILBOX: usize = 16;
/// How many times in a row a self-test is attempted when sandboxes fail.
const TRIES: u32 = 3;
/// The delays before an incomplete self-test is retried in the background.
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(5))
    .with_max_delay(Duration::from_mins(10))
    .without_max_times();

/// How often the files of all toolchains are checked for changes. A judgement also checks its own
/// toolchain.
const WATCH_INTERVAL: Duration = Duration::from_secs(3);

impl SlotLease {
    /// Runs the self-test of a language that the pool does not offer yet.
    ///
    /// # Errors
    /// Why the language would be off, or the failure of the sandbox.
    pub async fn try_language(&self, language: &Arc<Language>) -> Result<(), String> {
        match try_out(language, self).await? {
            LanguageState::On { .. } => Ok(()),
            LanguageState::Off { reason } => Err(reason),
        }
    }

    /// The toolchain of a language in this lease's pool. If its self-test has not ended, waits for
    /// it or runs it on this slot, and likewise for its essential prepared files.
    ///
    /// # Errors
    /// [`NoToolchain`] with the reason.
    pub async fn toolchain(&self, name: &str) -> Result<Arc<Toolchain>, NoToolchain> {
        let unknown = || NoToolchain::Unknown(name.to_owned());
        let toolchains = self.pool().toolchains();
        let tested = toolchains.tested(name).ok_or_else(unknown)?;
        let id = || tested.language.id.clone();
        toolchains.refresh(tested);
        loop {
            prepare_essentials(tested, self).await;
            match tested.state() {
                ToolchainState::On { toolchain, .. } => return Ok(toolchain),
                ToolchainState::Off { reason } => {
                    return Err(NoToolchain::Off { id: id(), reason });
                }
                ToolchainState::Testing => {}
            }
            let tried = test(tested, self).await;
            tried.map_err(|reason| NoToolchain::Untried { id: id(), reason })?;
        }
    }
}

/// Runs a language's self-test, unless another task completed it in the meantime.
///
/// # Errors
/// The sandbox failure that prevented a result.
async fn test(tested: &Tested, lease: &SlotLease) -> Result<(), String> {
    let _guard = tested.test.lock().await;
    if !tested.is_open() {
        return Ok(());
    }
    lease.pool().toolchains().begin_test(tested);
    match try_out(&tested.language, lease).await {
        Ok(result) => {
            lease.pool().toolchains().enter(tested, result);
            Ok(())
        }
        Err(reason) => {
            tested.note_broken(&reason);
            Err(reason)
        }
    }
}

/// Runs a self-test, retrying after sandbox failures. Returns `Err` if every attempt had one.
async fn try_out(language: &Arc<Language>, lease: &SlotLease) -> Result<LanguageState, String> {
    let pool = lease.pool();
    let max = pool.bounds().max_compile_memory_bytes;
    let _memory = lease.reserve_memory(pool.memory_of(&[max], false)).await;
    let mut tries = 1;
    loop {
        let before = pool.backend_failures();
        let host = pool.toolchains().host();
        let state = self_test(language, host, &LeasedSlot(lease), lease.slot()).await;
        let sandboxes_failed = pool.backend_failures() != before;
        match state {
            LanguageState::Off { reason } if sandboxes_failed && tries == TRIES => {
                return Err(reason);
            }
            LanguageState::Off { .. } if sandboxes_failed => tries += 1,
            state => return Ok(state),
        }
    }
}

/// Adapts a leased slot to the sandbox backend interface that a self-test expects.
struct LeasedSlot<'a>(&'a SlotLease);

impl Backend for LeasedSlot<'_> {
    fn name(&self) -> &'static str {
        self.0.pool().backend()
    }

    fn prepare(&self, _: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        Box::pin(async {
            let sandbox = self.0.sandbox().await?;
            Ok(Box::new(sandbox) as Box<dyn Sandbox>)
        })
    }

    fn time_factor(&self) -> f64 {
        self.0.pool().time_factor()
    }
}

/// Tests every language that is not tested yet, in the background.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct TestLanguages;

/// Tests the languages that are off again, because something may have been installed.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct RetestLanguages;

/// Stops an actor's background work and releases its slot, because the process is shutting down.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct StopBackgroundWork;

/// The actor that tests languages before a submission needs them.
pub struct LanguageTester {
    pools: Vec<PoolHandle>,
    sweep: Option<SpawnHandle>,
}

impl LanguageTester {
    /// Starts the actor under supervision on the current arbiter. It begins testing immediately.
    pub fn start(pools: Vec<PoolHandle>, supervision: &Supervision) -> Addr<Self> {
        let tester = Self { pools, sweep: None };
        supervision.supervise("toolchains", MAILBOX, |_| tester)
    }

    fn stop_background_work(&mut self, ctx: &mut Context<Self>) {
        if let Some(running) = self.sweep.take() {
            ctx.cancel_future(running);
        }
    }

    fn sweep(&mut self, ctx: &mut Context<Self>) {
        self.stop_background_work(ctx);
        let pools = self.pools.clone();
        let work = async move {
            tokio::join!(sweep(&pools), prepare_in_demand(&pools));
        };
        self.sweep = Some(ctx.spawn(work.into_actor(self)));
    }
}

/// Tests all languages and prepares their toolchains, and repeats that whenever their files change.
/// Self-tests that hit a sandbox failure and interrupted preparations are retried. A pool with an
/// open circuit breaker leases no slots, so its languages wait until it recovers.
async fn sweep(pools: &[PoolHandle]) {
    loop {
        for pause in BACKOFF.build() {
            match test_and_prepare(pools).await {
                Err(PoolClosed) => return,
                Ok(true) => break,
                Ok(false) => tokio::time::sleep(pause).await,
            }
        }
        wait_for_work(pools).await;
    }
}

/// Returns whether all self-tests and preparations completed.
async fn test_and_prepare(pools: &[PoolHandle]) -> Result<bool, PoolClosed> {
    Ok(test_all(pools).await? && prepare_all(pools).await?)
}

/// Resolves when a language needs testing or preparing and no file has changed since the last
/// check. A self-test during an installation could disable the language.
async fn wait_for_work(pools: &[PoolHandle]) {
    loop {
        tokio::time::sleep(WATCH_INTERVAL).await;
        let all: Vec<Toolchains> = pools.iter().map(|it| it.toolchains().clone()).collect();
        let look = supervision::blocking(move || {
            let changed = all.iter().filter(|it| it.look_for_changes()).count();
            let has_work = |one: &Toolchains| one.all().any(|it| it.is_open() || one.lacks(it));
            changed == 0 && all.iter().any(has_work)
        });
        if look.await.unwrap_or(true) {
            return;
        }
    }
}

/// Tests languages one at a time, pool by pool. The slot is released after each, so that
/// submissions go first. Returns whether all self-tests completed.
async fn test_all(pools: &[PoolHandle]) -> Result<bool, PoolClosed> {
    let mut all_ended = true;
    for pool in pools {
        let toolchains = pool.toolchains();
        let mut missing = Vec::new();
        for tested in toolchains.all().filter(|tested| tested.is_open()) {
            let lease = pool.lease(Urgency::Background).await?;
            all_ended &= test(tested, &lease).await.is_ok();
            let is_off = matches!(tested.state(), ToolchainState::Off { .. });
            if is_off && !toolchains.is_installed(&tested.language) {
                missing.push(tested.language.id.as_str());
            }
        }
        if !missing.is_empty() {
            let pool = pool.kind().name();
            let languages = missing.join(" ");
            tracing::info!(name: "routine", pool, languages, "languages are not installed");
        }
    }
    Ok(all_ended)
}

impl Actor for LanguageTester {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.sweep(ctx);
    }
}

impl Supervised for LanguageTester {
    /// The language that was being tested is still [`ToolchainState::Testing`], so it is tested
    /// again.
    fn restarting(&mut self, _: &mut Self::Context) {
        self.sweep = None;
    }
}

impl Handler<TestLanguages> for LanguageTester {
    type Result = ();

    fn handle(&mut self, _: TestLanguages, ctx: &mut Self::Context) {
        self.sweep(ctx);
    }
}

impl Handler<StopBackgroundWork> for LanguageTester {
    type Result = ();

    fn handle(&mut self, _: StopBackgroundWork, ctx: &mut Self::Context) {
        self.stop_background_work(ctx);
    }
}

impl Handler<RetestLanguages> for LanguageTester {
    type Result = ();

    fn handle(&mut self, _: RetestLanguages, ctx: &mut Self::Context) {
        let toolchains = self.pools.iter().map(PoolHandle::toolchains);
        for tested in toolchains.flat_map(|toolchains| toolchains.all()) {
            tested.forget_off();
        }
        self.sweep(ctx);
    }
}

supervision::impl_supervision_handlers!(LanguageTester);
