//! What the library knows about uploaded versions: which exist, and whose files are here.
//!
//! **Invariant**: no file is read or written while this state is locked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::packages::ProblemPackage;

use super::BrokenPackage;
use super::inventory::{Inventory, VersionMark};

/// After this many failed fetches, a version is reported as lost. It is still requested.
const MAX_FAILURES: u32 = 4;

/// A problem and the content hash of one of its versions.
pub type VersionKey = (ProblemId, ContentHash);

#[derive(Default)]
pub(super) struct State {
    /// The marks of the records, with `unrecorded` on top of them.
    pub(super) known: Inventory,
    /// Marks from the disk that the records have not reached.
    pub(super) unrecorded: Inventory,
    /// The versions on disk.
    pub(super) files: BTreeMap<VersionKey, Files>,
    /// The versions on disk that a commit may still name.
    pub(super) held: BTreeMap<VersionKey, Hold>,
    /// The versions that exist and have no usable files here.
    pub(super) missing: BTreeMap<VersionKey, Fetches>,
    /// The versions whose files may have to be described or removed.
    pub(super) unsettled: BTreeSet<VersionKey>,
    /// Whether missing files can come from another machine.
    pub(super) can_fetch: bool,
    /// No files are removed or described while this has other owners.
    pub(super) pause: Arc<()>,
}

#[derive(Default)]
pub(super) struct Files {
    /// The instance that all users share. The files stay until the last one drops it.
    pub(super) loaded: Weak<ProblemPackage>,
    pub(super) damage: Option<BrokenPackage>,
}

pub(super) struct Hold {
    pub(super) since: Timestamp,
    /// Stays loaded, so that its commit takes effect without a delay.
    pub(super) package: Option<Arc<ProblemPackage>>,
}

#[derive(Default)]
pub(super) struct Fetches {
    pub(super) failures: u32,
    /// The monotonic time of the next attempt.
    pub(super) not_before: Duration,
}

impl State {
    pub(super) fn exists(&self, key: &VersionKey) -> bool {
        self.known.has_version(&key.0, key.1)
    }

    pub(super) fn loaded(&self, key: &VersionKey) -> Option<Arc<ProblemPackage>> {
        self.files.get(key)?.loaded.upgrade()
    }

    pub(super) fn is_lost(&self, key: &VersionKey) -> bool {
        let fetches = self.missing.get(key);
        fetches.is_some_and(|it| !self.can_fetch || it.failures >= MAX_FAILURES)
    }

    /// Keeps the files of a version for a commit that may follow.
    pub(super) fn hold(&mut self, key: &VersionKey, since: Timestamp) {
        let package = self.loaded(key);
        self.held.insert(key.clone(), Hold { since, package });
    }

    /// Notes the mark in a version's record. Returns the mark that counts.
    pub(super) fn recorded(
        &mut self,
        key: &VersionKey,
        mark: Option<VersionMark>,
    ) -> Option<VersionMark> {
        let unrecorded = self.unrecorded.last_operation(&key.0, key.1);
        if unrecorded <= mark {
            self.unrecorded.set(key, None);
        }
        mark.max(unrecorded)
    }

    /// Notes that the mark or the files of a version have changed.
    pub(super) fn review(&mut self, key: &VersionKey) {
        let is_usable = self.files.get(key).is_some_and(|it| it.damage.is_none());
        if is_usable || !self.exists(key) {
            self.missing.remove(key);
        } else {
            self.missing.entry(key.clone()).or_default();
        }
        self.unsettled.insert(key.clone());
    }
}
