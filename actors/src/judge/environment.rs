//! The state that all judgements on a judgehost share.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use judging::ids::ContentHash;
use lru::LruCache;
use parking_lot::Mutex;
use store::event_log::EventLog;
use supervision::clock::Clock;

use super::options::{OptionsBySubmission, TranscriptMode};
use crate::compile_cache::CompileCache;
use crate::job_source::JobSource;
use crate::pool::Pools;
use crate::problems::ProblemLibrary;

/// A package that was forgotten costs one more look into the compile cache.
const MAX_PRECOMPILED: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not zero");

/// The packages whose programs have been precompiled since this process started.
#[derive(Debug)]
pub struct PrecompiledPackages(Mutex<LruCache<ContentHash, ()>>);

impl Default for PrecompiledPackages {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_PRECOMPILED)))
    }
}

impl PrecompiledPackages {
    /// Whether the package with this hash is one of them.
    #[must_use]
    pub fn contains(&self, package: ContentHash) -> bool {
        self.0.lock().get(&package).is_some()
    }

    pub(super) fn insert(&self, package: ContentHash) {
        self.0.lock().put(package, ());
    }
}

/// Everything a judge needs besides its job.
pub struct JudgeEnvironment {
    /// The name of this judgehost, part of every verdict.
    pub judgehost: String,
    /// The problems.
    pub library: ProblemLibrary,
    /// Compiled programs.
    pub cache: CompileCache,
    /// The pools that provide slots.
    pub pools: Pools,
    /// The event log.
    pub events: Arc<dyn EventLog>,
    /// The job queue.
    pub jobs: Arc<dyn JobSource>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The path of testlib's header, for package programs that include it but do not ship it.
    pub testlib: Option<PathBuf>,
    /// Time limits being measured.
    pub measuring: MeasurementLocks,
    /// Packages whose programs have already been precompiled.
    pub precompiled_packages: PrecompiledPackages,
    /// Judging options for individual submissions.
    pub options: OptionsBySubmission,
    /// Which interactions of interactive problems are recorded.
    pub transcripts: TranscriptMode,
    /// Where fork servers are used.
    pub fork_policy: super::ForkPolicy,
    /// A run that exceeds its CPU limit by at most this fraction is repeated.
    pub repeat_margin: f64,
    /// Whether idle slots take over testcases.
    pub spreads: bool,
    /// The CPU time of one run while tests are built.
    pub build_time_limit: Duration,
}

/// Prevents concurrent measurements of the same package's time limit.
#[derive(Debug, Default)]
pub struct MeasurementLocks {
    locks: Mutex<HashMap<ContentHash, Weak<tokio::sync::Mutex<()>>>>,
}

impl MeasurementLocks {
    /// The lock under which the limit of `package` is measured.
    pub(super) fn lock(&self, package: ContentHash) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.locks.lock();
        if let Some(lock) = locks.get(&package).and_then(Weak::upgrade) {
            return lock;
        }
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = Arc::default();
        locks.insert(package, Arc::downgrade(&lock));
        lock
    }
}
