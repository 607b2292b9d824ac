//! What all judgements of a judgehost share.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use judging::ids::ContentHash;
use parking_lot::Mutex;

use super::options::{OptionsBySubmission, Transcripts};
use crate::clock::Clock;
use crate::compile_cache::CompileCache;
use crate::event_log::EventLog;
use crate::job_source::JobSource;
use crate::pool::Pools;
use crate::problems::ProblemLibrary;

/// The packages whose programs have been compiled ahead since this process began.
#[derive(Debug, Default)]
pub struct MadeAhead(pub(super) Mutex<HashSet<ContentHash>>);

/// Everything a judge needs besides its job.
pub struct Environment {
    /// The name of this judgehost, part of every verdict.
    pub judgehost: String,
    /// The problems.
    pub library: ProblemLibrary,
    /// Compiled programs.
    pub cache: CompileCache,
    /// Where slots come from.
    pub pools: Pools,
    /// Where events go.
    pub events: Arc<dyn EventLog>,
    /// Where jobs come from and are settled.
    pub jobs: Arc<dyn JobSource>,
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// testlib's header, for programs of packages that include it and do not bring it.
    pub testlib: Option<PathBuf>,
    /// Time limits being measured.
    pub measuring: Measuring,
    /// Packages whose programs need not be compiled ahead any more.
    pub made_ahead: MadeAhead,
    /// Options of single submissions.
    pub options: OptionsBySubmission,
    /// Which dialogues of interactive problems are recorded.
    pub transcripts: Transcripts,
}

/// Makes sure that the time limit of a package is measured only once at a time.
#[derive(Debug, Default)]
pub struct Measuring {
    locks: Mutex<HashMap<ContentHash, Weak<tokio::sync::Mutex<()>>>>,
}

impl Measuring {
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
