//! Chooses the fastest way to compile that is ready.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sandboxes::languages::{
    CompilePlan, CompileReport, Preamble, PrecompiledPreamble, Sources, SpareCompilerPlan,
    Toolchain, compile,
};
use sandboxes::sandbox::{BackendError, Sandbox};
use tokio::sync::watch;

use super::preambles::PreambleCache;
use super::spares::Spares;
use crate::pool::{MemoryLease, PoolHandle, SlotLease};

/// The limits of both techniques.
#[derive(Clone, Debug)]
pub struct WarmCompilersConfig {
    /// Where precompiled preambles are stored. No sandbox may mount it.
    pub directory: PathBuf,
    /// Their maximum total size; 0 turns them off.
    pub preamble_bytes: u64,
    /// The maximum number of spare compilers; 0 turns them off.
    pub spare_compilers: usize,
    /// What has not been used for this long is released.
    pub idle_timeout: Duration,
}

/// The preambles and spare compilers of a machine.
pub struct WarmCompilers {
    pub(super) config: WarmCompilersConfig,
    pub(super) preambles: Mutex<PreambleCache<(Preamble, PoolHandle), PrecompiledPreamble>>,
    pub(super) spares: Mutex<Spares>,
    /// Whether either table has entries. The warmer sleeps otherwise.
    pub(super) is_active: watch::Sender<bool>,
}

/// A compilation's report, and the sandbox and memory that hold its files.
pub(crate) type Finished = (CompileReport, Box<dyn Sandbox>, MemoryLease);

impl WarmCompilers {
    /// Creates empty tables, and deletes the preambles of an earlier process. Blocks.
    #[must_use]
    pub fn new(config: WarmCompilersConfig) -> Self {
        // Usually there is no such directory. Leftovers are never read.
        let _ = std::fs::remove_dir_all(&config.directory);
        Self {
            preambles: Mutex::new(PreambleCache::new(config.preamble_bytes)),
            spares: Mutex::new(Spares::new(config.spare_compilers)),
            is_active: watch::Sender::new(false),
            config,
        }
    }

    /// Compiles `sources`, whose plan is `plan`, on the leased slot.
    pub(crate) async fn compile(
        &self,
        toolchain: &Toolchain,
        sources: &Sources,
        plan: &CompilePlan,
        lease: &SlotLease,
    ) -> Result<Finished, BackendError> {
        // A request to a spare compiler has paths that exist only with mounts.
        if self.config.spare_compilers > 0
            && lease.pool().backend() != "restricted"
            && let Some((wanted, request)) =
                SpareCompilerPlan::plan_and_request_for(toolchain, sources, plan)
        {
            let spare = self.spares.lock().take(&plan.language.id, wanted, lease);
            self.is_active.send_replace(true);
            if let Some(spare) = spare {
                let memory = memory(plan, lease).await;
                let compiled = spare.compile(plan, &request).await;
                count("spare", compiled.is_some());
                if let Some((report, sandbox)) = compiled {
                    return Ok((report, sandbox, memory));
                }
            }
        }
        if self.config.preamble_bytes > 0
            && let Some(preamble) = Preamble::from_sources(toolchain, sources, plan)
        {
            let keys = Vec::from_iter(preamble.cache_keys());
            let recipe = || (preamble.clone(), lease.pool().clone());
            let found = self.preambles.lock().find(&keys, recipe, Instant::now());
            self.is_active.send_replace(true);
            if let Some((key, precompiled)) = found {
                let memory = memory(plan, lease).await;
                let mut sandbox = lease.sandbox().await?;
                let report = preamble.compile(&mut sandbox, plan, &precompiled).await;
                let is_used = report.as_ref().is_some_and(|it| it.retries == 0);
                count("preamble", is_used);
                if let Some(report) = report {
                    count_retries(&report);
                    self.preambles.lock().used(key, Instant::now());
                    return Ok((report, Box::new(sandbox), memory));
                }
            }
        }
        compile_plainly(plan, lease).await
    }

    /// Deletes all precompiled preambles.
    pub(crate) fn clear_preambles(&self) {
        *self.preambles.lock() = PreambleCache::new(self.config.preamble_bytes);
    }
}

/// Compiles in a fresh sandbox with the language's ordinary commands.
pub(crate) async fn compile_plainly(
    plan: &CompilePlan,
    lease: &SlotLease,
) -> Result<Finished, BackendError> {
    let toolchains = lease.pool().toolchains();
    toolchains.count_compilation(&plan.language.id);
    let memory = memory(plan, lease).await;
    let mut sandbox = lease.sandbox().await?;
    let report = compile(&mut sandbox, plan).await?;
    count_retries(&report);
    Ok((report, Box::new(sandbox), memory))
}

async fn memory(plan: &CompilePlan, lease: &SlotLease) -> MemoryLease {
    let limit = plan.steps.iter().map(|step| step.limits.memory_bytes).max();
    let bytes = lease.pool().memory_of(&[limit.unwrap_or_default()], false);
    lease.reserve_memory(bytes).await
}

fn count_retries(report: &CompileReport) {
    metrics::counter!("gavel_compile_retries_total").increment(report.retries.into());
}

fn count(technique: &'static str, is_used: bool) {
    let result = if is_used { "used" } else { "repeated" };
    metrics::counter!("gavel_warm_compilations_total", "technique" => technique, "result" => result)
        .increment(1);
}
