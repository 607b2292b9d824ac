//! The problem packages available to a judgehost: its own, and those fetched for jobs.
//!
//! Fetched packages are not added to the library. In a process that is also a gateway, a job for
//! another version of a problem must not change the version used for other submissions.

use std::collections::VecDeque;
use std::sync::Arc;

use actors::problems::ProblemLibrary;
use cluster::judgehost::LocalContent;
use cluster::transfer::PinnedPackage;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::{self, AllowedDeviations, ProblemPackage};
use parking_lot::Mutex;
use store::Store;

/// The maximum number of fetched packages kept open, which is more than any contest has. Others
/// stay in the cache and are reopened on demand.
const MAX_OPEN: usize = 256;

/// A judgehost's own and fetched packages.
pub struct LocalContentStore {
    problems: ProblemLibrary,
    store: Option<Store>,
    /// Fetched packages, newest last, each with the pin that keeps its files in the cache.
    open: Mutex<VecDeque<(Arc<ProblemPackage>, PinnedPackage)>>,
}

impl LocalContentStore {
    /// Creates a shelf from the library and this process's store, if it has one.
    pub fn new(problems: ProblemLibrary, store: Option<Store>) -> Self {
        Self {
            problems,
            store,
            open: Mutex::default(),
        }
    }

    /// Returns the open package with the given version, or the latest if `version` is `None`.
    fn at_hand(
        &self,
        problem: &ProblemId,
        version: Option<ContentHash>,
    ) -> Option<Arc<ProblemPackage>> {
        let is_it = |package: &Arc<ProblemPackage>| {
            package.id == *problem && version.is_none_or(|hash| package.hash == hash)
        };
        let own = self.problems.get(problem).filter(is_it);
        own.or_else(|| {
            let open = self.open.lock();
            let mut fetched = open.iter().rev().map(|(package, _)| package);
            fetched.find(|package| is_it(package)).cloned()
        })
    }
}

fn is_idle((package, _): &(Arc<ProblemPackage>, PinnedPackage)) -> bool {
    Arc::strong_count(package) == 1
}

impl LocalContent for LocalContentStore {
    fn has(&self, problem: &ProblemId, package: ContentHash) -> bool {
        self.at_hand(problem, Some(package)).is_some()
    }

    fn package(
        &self,
        problem: &ProblemId,
        package: Option<ContentHash>,
    ) -> Result<Option<Arc<ProblemPackage>>, String> {
        let open = self.at_hand(problem, package);
        match (open, package) {
            (None, Some(hash)) => {
                // An upload may have replaced this version.
                let found = self.problems.version(problem, hash);
                found.map_err(|error| format!("package {hash}: {error}"))
            }
            (open, _) => Ok(open),
        }
    }

    fn install(&self, problem: &ProblemId, package: PinnedPackage) -> Result<(), String> {
        let loaded = packages::load_with(package.path(), &AllowedDeviations::for_imported());
        let loaded = loaded.map_err(|error| format!("package {}: {error}", package.hash()))?;
        if loaded.id != *problem {
            return Err(format!(
                "package {} belongs to problem {}",
                package.hash(),
                loaded.id
            ));
        }
        let limits = self.problems.measured_limits();
        limits.adopt(&loaded, package.measured_limits());
        let mut open = self.open.lock();
        open.push_back((Arc::new(loaded), package));
        if open.len() > MAX_OPEN {
            // Only close a package that no judgement is using.
            if let Some(oldest) = open.iter().take(MAX_OPEN).position(is_idle) {
                open.remove(oldest);
            }
        }
        Ok(())
    }

    /// Closes the older half, so that a download is repeated only a few times.
    fn close_idle(&self) -> bool {
        let mut open = self.open.lock();
        let idle = open.iter().filter(|it| is_idle(it)).count();
        for _ in 0..idle.div_ceil(2) {
            if let Some(oldest) = open.iter().position(is_idle) {
                open.remove(oldest);
            }
        }
        idle > 0
    }

    fn artifact(&self, hash: ContentHash) -> Option<Vec<u8>> {
        self.store.as_ref()?.artifact(hash).ok()?
    }
}
