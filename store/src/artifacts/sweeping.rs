//! Removes local files that no row refers to. Most are removed with their last reference, so this
//! only handles postponed removals and what a crash has left.

use super::{Found, Listing};
use crate::event_log::LogError;
use crate::{Store, StoreError};

/// Files per request to the store thread.
const BATCH_SIZE: usize = 256;
/// Batches that one pass takes from the listing of the directory.
const BATCHES_PER_PASS: usize = 16;

fn failed(error: StoreError) -> LogError {
    LogError::Failed(error.to_string())
}

impl Store {
    /// Does the postponed removals and checks a bounded number of other files. Returns how many
    /// files it removed.
    pub async fn sweep_artifacts(&self) -> Result<usize, LogError> {
        let artifacts = &self.shared.artifacts;
        artifacts.protect_for_other_databases();
        if !artifacts.may_remove() {
            return Ok(0);
        }
        let mut removed = self.sweep_postponed().await?;
        let unfinished = artifacts.listing.lock().take();
        let mut listing: Listing = match unfinished {
            Some(listing) => listing,
            None => Box::new(artifacts.names().map_err(failed)?),
        };
        for _ in 0..BATCHES_PER_PASS {
            let names = Vec::from_iter(listing.by_ref().take(BATCH_SIZE));
            if names.is_empty() {
                return Ok(removed);
            }
            removed += self.sweep(names).await?;
        }
        *artifacts.listing.lock() = Some(listing);
        Ok(removed)
    }

    async fn sweep_postponed(&self) -> Result<usize, LogError> {
        let artifacts = &self.shared.artifacts;
        let mut postponed = artifacts.postponed.hashes();
        let mut removed = 0;
        loop {
            let hashes = Vec::from_iter(postponed.by_ref().take(BATCH_SIZE));
            if hashes.is_empty() {
                return Ok(removed);
            }
            let names = hashes.iter().copied().map(Found::Artifact).collect();
            removed += self.sweep(names).await?;
            for hash in &hashes {
                if !artifacts.files.has(hash) || self.shared.refers_to(hash).map_err(failed)? {
                    artifacts.postponed.remove(hash);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use judging::ids::ContentHash;

    use super::*;
    use crate::StoreConfig;
    use supervision::clock::SystemClock;
    use supervision::{Faults, Supervision};

    #[tokio::test]
    async fn a_pass_checks_a_bounded_number_of_files_and_all_postponed_ones() {
        let dir = tempfile::tempdir().unwrap();
        let tree = Supervision::new(Faults::off(), |_| {});
        let store =
            Store::open(StoreConfig::new(dir.path()), &tree, SystemClock::shared()).unwrap();
        let artifacts = &store.shared.artifacts;
        let bound = BATCH_SIZE * BATCHES_PER_PASS;
        let pause = artifacts.pause_removals();
        for n in 0..bound + 30 {
            let hash = ContentHash::of(&n.to_le_bytes());
            std::fs::write(artifacts.directory().join(hash.to_string()), "").unwrap();
            if n < 10 {
                artifacts.release(&hash, false).unwrap();
            }
        }
        assert_eq!(store.sweep_artifacts().await, Ok(0));
        drop(pause);
        for expected in [bound + 10, 20, 0] {
            assert_eq!(store.sweep_artifacts().await, Ok(expected));
        }
        assert_eq!(artifacts.postponed.hashes().count(), 0);
    }
}
