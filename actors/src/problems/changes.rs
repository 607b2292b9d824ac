//! Tracks which uploaded versions are in use, so that their files outlive their deletion.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;

/// The state that uploads and deletions change, one at a time.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// Packages that were loaded once: a judgement may hold one of them.
    loaded: BTreeMap<(ContentHash, ProblemId), Weak<ProblemPackage>>,
    /// The size of `loaded` when its unused entries were last removed.
    swept: usize,
    /// Deleted versions whose files are still there.
    pub(super) deleted: Vec<(ProblemId, ContentHash)>,
    /// No files are removed while this has other owners.
    pub(super) pause: Arc<()>,
}

impl Changes {
    /// Returns a version that is still in use, even if it was deleted.
    pub(super) fn held(
        &self,
        id: Option<&ProblemId>,
        hash: ContentHash,
    ) -> Option<Arc<ProblemPackage>> {
        let from = self.loaded.range((hash, ProblemId::from(""))..);
        from.take_while(|((version, _), _)| *version == hash)
            .filter(|((_, problem), _)| id.is_none_or(|id| id == problem))
            .find_map(|(_, held)| held.upgrade())
    }

    /// Returns the instance that all users of a version share. Its files are kept until the last of
    /// them drops it.
    pub(super) fn keep(&mut self, package: ProblemPackage) -> Arc<ProblemPackage> {
        let key = (package.hash, package.id.clone());
        if let Some(held) = self.loaded.get(&key).and_then(Weak::upgrade) {
            return held;
        }
        // Sweeping only after the map has doubled takes constant time per package on average.
        if self.loaded.len() > 2 * self.swept {
            self.loaded.retain(|_, held| held.strong_count() > 0);
            self.swept = self.loaded.len();
        }
        let package = Arc::new(package);
        self.loaded.insert(key, Arc::downgrade(&package));
        package
    }

    /// Returns the deleted versions that are no longer in use. The caller removes their files.
    pub(super) fn take_unused(&mut self) -> Vec<(ProblemId, ContentHash)> {
        if Arc::strong_count(&self.pause) > 1 {
            return Vec::new();
        }
        let is_unused = |(problem, hash): &mut (ProblemId, ContentHash)| {
            let held = self.loaded.get(&(*hash, problem.clone()));
            held.is_none_or(|held| held.strong_count() == 0)
        };
        self.deleted.extract_if(.., is_unused).collect()
    }
}
