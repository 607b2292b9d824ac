//! Versions that exist and whose files are not here: how requests wait for them, and which one to
//! fetch next.
//!
//! **Invariant**: a version that cannot be fetched never delays another one.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;

use super::state::{State, VersionKey};
use super::{BrokenPackage, ProblemLibrary};

/// The retry delay after the first failure. It doubles with each failure.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The maximum retry delay. An attempt may read a large package that turns out to be unusable here.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Why the files of a version that exists cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackageUnavailable {
    /// They are being fetched or loaded.
    Arriving,
    /// They are missing or damaged here, and nobody has supplied them.
    Lost(BrokenPackage),
}

impl ProblemLibrary {
    /// Returns the package in use, or `None` if there is no such problem.
    ///
    /// # Errors
    /// [`PackageUnavailable`] if the problem exists and its files cannot be used.
    pub fn active_package(
        &self,
        id: &ProblemId,
    ) -> Result<Option<Arc<ProblemPackage>>, PackageUnavailable> {
        let contents = self.contents();
        let Some(hash) = contents.awaited.get(id).copied() else {
            return Ok(contents.by_id.get(id).cloned());
        };
        drop(contents);
        Err(reason(&self.state(), &(id.clone(), hash)))
    }

    /// Checks that the files of a version are not missing.
    ///
    /// # Errors
    /// [`PackageUnavailable`] if the version exists and its files cannot be used.
    pub fn check_files(&self, id: &ProblemId, hash: ContentHash) -> Result<(), PackageUnavailable> {
        let state = self.state();
        let key = (id.clone(), hash);
        state
            .missing
            .get(&key)
            .map_or(Ok(()), |_| Err(reason(&state, &key)))
    }

    /// Returns the packages in use, and the other problems with the reason why they have none.
    #[must_use]
    pub fn list_with_unavailable(
        &self,
    ) -> (
        Vec<Arc<ProblemPackage>>,
        Vec<(ProblemId, PackageUnavailable)>,
    ) {
        let state = self.state();
        let contents = self.shared.packages.read();
        let others = contents.awaited.clone().into_iter();
        let others = others.map(|key| (key.0.clone(), reason(&state, &key)));
        (contents.by_id.values().cloned().collect(), others.collect())
    }

    /// Whether any version of a problem is on its way from another machine.
    #[must_use]
    pub fn is_fetching(&self, id: &ProblemId) -> bool {
        let state = self.state();
        let [first, last] = [0, u8::MAX].map(|it| (id.clone(), ContentHash([it; 32])));
        state
            .missing
            .range(first..=last)
            .any(|(key, _)| !state.is_lost(key))
    }

    /// Returns the number of problems that are arriving, until that has been zero once. A later
    /// upload therefore does not make a gateway unready.
    #[must_use]
    pub fn pending_at_startup_count(&self) -> usize {
        if self.shared.was_complete.load(Ordering::Relaxed) {
            return 0;
        }
        let others = self.list_with_unavailable().1.into_iter();
        let count = others
            .filter(|(_, why)| *why == PackageUnavailable::Arriving)
            .count();
        self.shared
            .was_complete
            .fetch_or(count == 0, Ordering::Relaxed);
        count
    }

    /// Returns a future that resolves when versions or their files change after this call.
    pub fn wait_for_version_change(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut own = self.shared.changed.subscribe();
        let mut records = self.shared.records.get().map(|it| it.watch());
        let library = self.clone();
        async move {
            loop {
                tokio::select! {
                    _ = own.changed() => return,
                    Some(()) = async { records.as_mut()?.changed().await.ok() } => library.refresh(),
                }
            }
        }
    }

    /// Returns the missing versions that may be fetched at the monotonic time `now`. Those in use
    /// come first, and recent uploads come before older ones.
    #[must_use]
    pub fn versions_to_fetch(&self, now: Duration) -> Vec<VersionKey> {
        let state = self.state();
        let contents = self.shared.packages.read();
        let due = state.missing.iter().filter(|(_, it)| it.not_before <= now);
        let mut due = Vec::from_iter(due.map(|(key, _)| key.clone()));
        due.sort_by_cached_key(|(id, hash)| {
            Reverse((
                contents.awaited.get(id) == Some(hash),
                state.known.last_operation(id, *hash),
            ))
        });
        due
    }

    /// Schedules the next attempt to fetch a version.
    pub fn fetch_failed(&self, key: &VersionKey, now: Duration) {
        if let Some(fetches) = self.state().missing.get_mut(key) {
            let delay = RETRY_DELAY.saturating_mul(1 << fetches.failures.min(16));
            fetches.failures = fetches.failures.saturating_add(1);
            fetches.not_before = now + delay.min(MAX_RETRY_DELAY);
        }
        self.shared.changed.send_replace(());
    }

    /// Makes all missing versions due, because a gateway that has them may have returned.
    pub fn retry_fetches(&self) {
        for fetches in self.state().missing.values_mut() {
            fetches.not_before = Duration::ZERO;
        }
    }
}

fn reason(state: &State, key: &VersionKey) -> PackageUnavailable {
    if !state.is_lost(key) {
        return PackageUnavailable::Arriving;
    }
    let (id, hash) = key;
    let damage = state.files.get(key).and_then(|it| it.damage.clone());
    PackageUnavailable::Lost(damage.unwrap_or_else(|| BrokenPackage {
        root: id.as_str().into(),
        code: "package_version_missing",
        message: format!(
            "{id}: the files of version {hash} are missing; upload it again, or delete this version"
        ),
    }))
}
