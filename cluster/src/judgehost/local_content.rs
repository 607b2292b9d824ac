//! Access to the problem packages and files that are stored on a judgehost.

use std::sync::Arc;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;

use crate::transfer::PinnedPackage;

/// The problem packages and files on this machine.
pub trait LocalContent: Send + Sync + 'static {
    /// Returns whether this version of a problem's package is available without delay.
    fn has(&self, problem: &ProblemId, package: ContentHash) -> bool;

    /// Returns the given version of a problem's package, or this host's current version if
    /// `package` is `None`. Its files stay on disk while it is held. Blocks, because an old version
    /// is read in full.
    ///
    /// # Errors
    /// Returns the reason why the package cannot be used.
    fn package(
        &self,
        problem: &ProblemId,
        package: Option<ContentHash>,
    ) -> Result<Option<Arc<ProblemPackage>>, String>;

    /// Installs a package from a gateway, for the jobs that name it. Blocks, because the package is
    /// read in full.
    ///
    /// # Errors
    /// Returns the reason why the package cannot be used.
    fn install(&self, problem: &ProblemId, package: PinnedPackage) -> Result<(), String>;

    /// Closes some installed packages that no judgement uses, so that the cache can evict them.
    /// Returns whether there were any.
    fn close_idle(&self) -> bool {
        false
    }

    /// Returns an artifact if it is stored locally.
    fn artifact(&self, hash: ContentHash) -> Option<Vec<u8>>;
}

/// A shelf for benchmarks and tests that judge without problems. It claims to have everything that
/// a job names.
pub struct NoLocalContent;

impl LocalContent for NoLocalContent {
    fn has(&self, _: &ProblemId, _: ContentHash) -> bool {
        true
    }

    fn package(
        &self,
        _: &ProblemId,
        _: Option<ContentHash>,
    ) -> Result<Option<Arc<ProblemPackage>>, String> {
        Ok(None)
    }

    fn install(&self, _: &ProblemId, _: PinnedPackage) -> Result<(), String> {
        Ok(())
    }

    fn artifact(&self, _: ContentHash) -> Option<Vec<u8>> {
        None
    }
}
