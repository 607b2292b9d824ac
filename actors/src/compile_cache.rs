//! Compiles submissions and package programs through a disk cache. Concurrent requests for the same
//! program share one compilation, which runs in a fresh sandbox on the caller's slot.
//!
//! **Invariant**: any sources result in a [`CompileOutcome`]. An error is always an internal
//! failure.

mod disk;
mod erasure;
mod index;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant, SystemTime};

use judging::judgements::CompileReport;
use parking_lot::Mutex;
use sandboxes::languages::{
    Artifact, ArtifactError, BaseCompileLimits, CompileFailure, CompilePlan, CompiledProgram,
    Sources, Toolchain,
};
use sandboxes::sandbox::BackendError;
use store::disk_space;
use tokio::sync::watch;
use tokio::task::JoinError;

use self::disk::DiskCache;
pub use self::erasure::CompiledProgramEraser;
use crate::pool::SlotLease;
use crate::warm::{Finished, WarmCompilers, compile_plainly};

/// The result of a compilation.
#[derive(Clone, Debug)]
pub enum CompileOutcome {
    /// The compiled program.
    Ready(Artifact, CompileReport),
    /// A compile error.
    Failed(FailedCompilation),
}

/// A compilation that gave no program.
#[derive(Clone, Debug)]
pub struct FailedCompilation {
    /// What the submitter is told.
    pub report: CompileReport,
    /// The memory limit, if the compiler has exceeded it.
    pub exceeded_memory_bytes: Option<u64>,
}

/// An internal failure during compilation. The sources never cause one.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The sandbox failed.
    #[error(transparent)]
    Backend(#[from] BackendError),
    /// The compiled program could not be stored.
    #[error("failed to store a compiled program")]
    Keep(#[source] ArtifactError),
    /// The thread that accesses the cache died.
    #[error("the compile cache stopped working")]
    Thread,
}

impl From<JoinError> for BuildError {
    fn from(_: JoinError) -> Self {
        Self::Thread
    }
}

/// The cache scope of validators and other programs of the jury. No tenant has this name.
pub(crate) const JURY_SCOPE: &str = "~jury";
/// The last character of the keys in that scope. Other keys end with a hexadecimal digit.
const JURY_SUFFIX: char = 'j';

/// The retry interval while the disk is full.
const FULL_DISK_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// How long compile errors are cached, and how many. Otherwise a package's broken validator would
/// be compiled for every submission.
const REFUSED_FOR: Duration = Duration::from_secs(60);
const REFUSED: usize = 64;

/// The lock that concurrent requests for one program wait on. After a compile error it holds the
/// bounds and the report.
type Flight = tokio::sync::Mutex<Option<(BaseCompileLimits, FailedCompilation)>>;

/// Compilations that ended with a compile error, and their times, oldest first.
type Refused = VecDeque<(Instant, Arc<Flight>)>;

/// The shared compile cache.
#[derive(Clone)]
pub struct CompileCache {
    disk: Arc<DiskCache>,
    flights: Arc<Mutex<HashMap<String, Weak<Flight>>>>,
    /// Keeps recent compile errors alive, so that requests reuse them until they expire.
    refused: Arc<Mutex<Refused>>,
    warm: Option<Arc<WarmCompilers>>,
    /// Has a subscriber for each program that finds no space even after an eviction.
    waiting_for_space: watch::Sender<()>,
}

impl CompileCache {
    /// Opens the cache in `root`, limited to `bound_bytes`. Blocks.
    ///
    /// # Errors
    /// If the directory cannot be created or listed.
    pub fn open(root: &Path, bound_bytes: u64) -> io::Result<Self> {
        Ok(Self {
            disk: Arc::new(DiskCache::open(root, bound_bytes)?),
            flights: Arc::default(),
            refused: Arc::default(),
            warm: None,
            waiting_for_space: watch::Sender::default(),
        })
    }

    /// Makes compilations use precompiled preambles and spare compilers.
    #[must_use]
    pub fn with_warm_compilers(self, warm: Option<Arc<WarmCompilers>>) -> Self {
        Self { warm, ..self }
    }

    /// Returns the number of entries and their total size in bytes.
    #[must_use]
    pub fn entry_count_and_bytes(&self) -> (usize, u64) {
        self.disk.size()
    }

    /// Whether a compiled program waits for disk space.
    #[must_use]
    pub fn is_waiting_for_space(&self) -> bool {
        self.waiting_for_space.receiver_count() > 0
    }

    /// Compiles `sources`, or returns the cached program for the same sources and toolchain.
    ///
    /// # Errors
    /// [`BuildError`], never because of the sources.
    pub async fn build(
        &self,
        toolchain: &Toolchain,
        sources: &Sources,
        bounds: &BaseCompileLimits,
        lease: &SlotLease,
    ) -> Result<CompileOutcome, BuildError> {
        let plan = match toolchain.compile_plan(sources, bounds) {
            Ok(plan) => plan,
            Err(refused) => {
                return Ok(CompileOutcome::Failed(FailedCompilation {
                    report: refused_sources(&refused.to_string()),
                    exceeded_memory_bytes: None,
                }));
            }
        };
        let key = key(&plan, lease.pool().toolchain_origin(), &sources.cache_scope);
        if let Some(artifact) = self.disk.get_open(&key) {
            return Ok(found(artifact));
        }
        self.forget_refused();
        let flight = self.flight(&key);
        let mut ended = flight.lock().await;
        if let Some((_, failed)) = ended.as_ref().filter(|(held, _)| held == bounds) {
            return Ok(CompileOutcome::Failed(failed.clone()));
        }
        let disk = Arc::clone(&self.disk);
        let on_disk = key.clone();
        if let Some(artifact) = supervision::blocking(move || disk.get(&on_disk)).await? {
            return Ok(found(artifact));
        }
        let finished = match &self.warm {
            Some(warm) => Box::pin(warm.compile(toolchain, sources, &plan, lease)).await?,
            None => compile_plainly(&plan, lease).await?,
        };
        let (built, is_refused) = self.conclude(finished, key).await?;
        if let CompileOutcome::Failed(failed) = &built {
            *ended = Some((*bounds, failed.clone()));
            drop(ended);
            if is_refused {
                self.refused.lock().push_back((Instant::now(), flight));
            }
        }
        Ok(built)
    }

    /// Deletes everything except the jury's programs. Blocks.
    ///
    /// # Errors
    /// If a program cannot be deleted.
    pub fn remove_submitted_programs(&self) -> io::Result<()> {
        self.refused.lock().clear();
        if let Some(warm) = &self.warm {
            warm.clear_preambles();
        }
        self.disk.remove_submitted()
    }

    /// Evicts what exceeds the bound or takes the disk's reserve, and the submitted programs that
    /// were not used for `max_age`.
    pub async fn trim(&self, max_age: Option<Duration>) {
        self.forget_refused();
        let expiry = max_age.and_then(|it| SystemTime::now().checked_sub(it));
        let mut has_more = true;
        while has_more {
            let disk = Arc::clone(&self.disk);
            has_more = supervision::blocking(move || disk.trim(expiry))
                .await
                .unwrap_or(false);
            let (count, bytes) = self.entry_count_and_bytes();
            metrics::gauge!("gavel_compile_cache_entries").set(count as f64);
            metrics::gauge!("gavel_compile_cache_bytes").set(bytes as f64);
        }
    }

    fn forget_refused(&self) {
        let mut refused = self.refused.lock();
        let is_old = |(since, _): &(Instant, _)| since.elapsed() > REFUSED_FOR;
        while refused.len() > REFUSED || refused.front().is_some_and(is_old) {
            refused.pop_front();
        }
    }

    /// Returns the cached program for these sources if its entry is already open. `origin`
    /// identifies the installation that `toolchain` belongs to.
    #[must_use]
    pub fn get_if_open(
        &self,
        toolchain: &Toolchain,
        sources: &Sources,
        bounds: &BaseCompileLimits,
        origin: &str,
    ) -> Option<CompileOutcome> {
        let plan = toolchain.compile_plan(sources, bounds).ok()?;
        self.disk
            .get_open(&key(&plan, origin, &sources.cache_scope))
            .map(found)
    }

    /// Stores the program, and also returns whether the compiler rejected the sources, which is
    /// deterministic. A compilation ended by a limit or a signal may succeed next time.
    async fn conclude(
        &self,
        finished: Finished,
        key: String,
    ) -> Result<(CompileOutcome, bool), BuildError> {
        let (report, sandbox, _memory) = finished;
        let outcome = CompileReport {
            success: report.result.is_ok(),
            message: report.message,
            cpu: report.cpu,
            wall: report.wall,
            cached: false,
        };
        let compiled = match report.result {
            Ok(compiled) => compiled,
            Err(failure) => {
                let message = explained(&failure.to_string(), &outcome.message);
                let is_refused = matches!(
                    failure,
                    CompileFailure::Rejected(_) | CompileFailure::NoProgram(_)
                );
                let failed = FailedCompilation {
                    report: CompileReport { message, ..outcome },
                    exceeded_memory_bytes: match failure {
                        CompileFailure::MemoryLimit(bytes) => Some(bytes),
                        _ => None,
                    },
                };
                return Ok((CompileOutcome::Failed(failed), is_refused));
            }
        };
        // The collected files are in the sandbox's memory, so the sandbox must live until they are
        // stored.
        let kept = self.keep(key, compiled).await;
        drop(sandbox);
        Ok((CompileOutcome::Ready(kept?, outcome), false))
    }

    /// Stores a program. If the disk is full, evicts others and retries until there is space.
    async fn keep(&self, key: String, compiled: CompiledProgram) -> Result<Artifact, BuildError> {
        let key = Arc::new(key);
        let compiled = Arc::new(compiled);
        let mut has_evicted = false;
        let mut _waiting = None;
        loop {
            let disk = Arc::clone(&self.disk);
            let key = key.clone();
            let compiled = compiled.clone();
            match supervision::blocking(move || disk.insert(&key, &compiled)).await? {
                Err(ArtifactError::Io { source, .. }) if disk_space::is_disk_full(&source) => {
                    tracing::warn!(
                        "the disk is full; waiting for space to store a compiled program"
                    );
                    if std::mem::replace(&mut has_evicted, true) {
                        _waiting = Some(self.waiting_for_space.subscribe());
                    }
                    if let Some(warm) = &self.warm {
                        warm.clear_preambles();
                    }
                    let disk = Arc::clone(&self.disk);
                    supervision::blocking(move || disk.make_space()).await?;
                    tokio::time::sleep(FULL_DISK_RETRY_INTERVAL).await;
                }
                kept => return kept.map_err(BuildError::Keep),
            }
        }
    }

    /// Returns the lock for compiling the program with this key. It is dropped when it is no longer
    /// used.
    fn flight(&self, key: &str) -> Arc<Flight> {
        let mut flights = self.flights.lock();
        if let Some(flight) = flights.get(key).and_then(Weak::upgrade) {
            return flight;
        }
        flights.retain(|_, flight| flight.strong_count() > 0);
        let flight = Arc::new(Flight::default());
        flights.insert(key.to_owned(), Arc::downgrade(&flight));
        flight
    }
}

/// Computes a program's cache key from the plan's key and the toolchain's origin. Two hosts can
/// have different libraries even if their compiler versions match.
fn key(plan: &CompilePlan, origin: &str, scope: &str) -> String {
    let mut hasher = blake3::Hasher::new();
    hasher.update(plan.cache_key.as_bytes());
    hasher.update(origin.as_bytes());
    // A data directory may be restored on another kind of machine.
    hasher.update(std::env::consts::ARCH.as_bytes());
    if !scope.is_empty() {
        hasher.update(b"\0").update(scope.as_bytes());
    }
    let mut key = hasher.finalize().to_hex().to_string();
    if scope == JURY_SCOPE {
        key.pop();
        key.push(JURY_SUFFIX);
    }
    key
}

fn found(artifact: Artifact) -> CompileOutcome {
    let manifest = artifact.manifest();
    let report = CompileReport {
        success: true,
        message: manifest.message.clone(),
        cpu: manifest.cpu,
        wall: manifest.wall,
        cached: true,
    };
    CompileOutcome::Ready(artifact, report)
}

pub(crate) fn refused_sources(reason: &str) -> CompileReport {
    CompileReport {
        success: false,
        message: reason.to_owned(),
        cpu: Duration::ZERO,
        wall: Duration::ZERO,
        cached: false,
    }
}

/// Returns the reason for the failure, followed by the compiler's output if there is any.
fn explained(failure: &str, message: &str) -> String {
    if message.trim().is_empty() {
        failure.to_owned()
    } else {
        format!("{failure}\n{message}")
    }
}
