//! Removes deleted versions from the bucket.
//!
//! **Invariant**: only a recorded deletion removes anything. A version that was stored but never
//! committed stays until all versions of its problem are deleted. Nothing is removed while another
//! cluster uses the same prefix.

use std::collections::HashSet;
use std::convert::Infallible;
use std::time::Duration;

use actors::problems::{Inventory, VersionState};
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::records::{CLUSTER, RecordType};
use store::records::{RecordError, Records};
use supervision::clock::Clock;

use super::{PackageBucket, SWEEP_MARKER, directory};
use crate::transfer::TransferError;

/// The random name of this cluster in the bucket.
const BUCKET_USER: RecordType<String, 0> = RecordType::new(CLUSTER, "bucket-user");

/// How long a deleted version stays. It is far longer than an upload, or the skew between clocks.
const GRACE_MS: i64 = 24 * 3_600_000;
const INTERVAL: Duration = Duration::from_secs(3600);
const RETRY_DELAY: Duration = Duration::from_secs(60);

impl PackageBucket {
    /// Sweeps now, and then every hour.
    ///
    /// # Errors
    /// If the records cannot be read.
    pub async fn sweep_periodically(
        &self,
        records: &Records,
        clock: &dyn Clock,
    ) -> Result<Infallible, RecordError> {
        loop {
            let key = BUCKET_USER.key([]);
            let Some(user) = records.get(&key)? else {
                records.set(&key, &uuid::Uuid::new_v4().to_string()).await?;
                continue;
            };
            let own = self.clone();
            let versions = Inventory::from_records(records)?;
            let now = clock.now();
            let swept = supervision::blocking(move || {
                own.bucket.register_directory_user(&own.root, &user)?;
                own.bucket
                    .check_sole_directory_user(&own.root, &user, "another cluster")?;
                own.sweep(&versions, now)
            })
            .await;
            let delay = match swept.unwrap_or(Err(TransferError::Ended)) {
                Ok(()) => INTERVAL,
                Err(error) => {
                    tracing::warn!(%error, "failed to remove deleted problem versions");
                    RETRY_DELAY
                }
            };
            tokio::time::sleep(delay).await;
        }
    }

    /// Removes the versions that were deleted more than a day before `now`, and the files that no
    /// other version has. Blocks.
    ///
    /// # Errors
    /// The first failure. It does not stop the work on other problems.
    pub fn sweep(&self, versions: &Inventory, now: Timestamp) -> Result<(), TransferError> {
        let cutoff = Timestamp(now.0.saturating_sub(GRACE_MS));
        let stored = HashSet::<String>::from_iter(self.bucket.directories_in(&self.root)?);
        let mut result = Ok(());
        for id in versions
            .problems()
            .filter(|id| stored.contains(&directory(id)))
        {
            let is_deleted = |hash| match versions.last_operation(id, hash) {
                Some(mark) => mark.fate == VersionState::Deleted && mark.at < cutoff,
                None => versions.versions(id).is_empty(),
            };
            let is_expired = |hash, written| written < cutoff && is_deleted(hash);
            result = result.and(self.sweep_problem(id, &is_expired));
        }
        result
    }

    fn sweep_problem(
        &self,
        id: &ProblemId,
        is_expired: &dyn Fn(ContentHash, Timestamp) -> bool,
    ) -> Result<(), TransferError> {
        let manifests = self.manifests(id);
        let needs_sweep = |(name, written): &(String, Timestamp)| {
            name == SWEEP_MARKER || name.parse().is_ok_and(|hash| is_expired(hash, *written))
        };
        if !self.bucket.objects_in(&manifests)?.iter().any(needs_sweep) {
            return Ok(());
        }
        let marker = format!("{manifests}/{SWEEP_MARKER}");
        self.bucket.put_all(vec![(marker.clone(), vec![b'\n'])])?;
        let removed = self.remove_expired(id, is_expired);
        self.bucket.delete_all(vec![marker])?;
        removed
    }

    fn remove_expired(
        &self,
        id: &ProblemId,
        is_expired: &dyn Fn(ContentHash, Timestamp) -> bool,
    ) -> Result<(), TransferError> {
        let manifests = self.manifests(id);
        let files = self.files(id);
        let mut unused = HashSet::<String>::from_iter(self.bucket.object_names_in(&files)?);
        let mut expired = Vec::new();
        for (name, written) in self.bucket.objects_in(&manifests)? {
            let Ok(hash) = name.parse() else { continue };
            if is_expired(hash, written) {
                expired.push(format!("{manifests}/{name}"));
                continue;
            }
            for file in self.manifest(id, hash)?.unwrap_or_default().files {
                unused.remove(&file.content.hash.to_string());
            }
        }
        // The manifests are removed last, so that an interrupted sweep is repeated.
        let unused = unused.iter().map(|name| format!("{files}/{name}"));
        self.bucket.delete_all(unused.collect())?;
        Ok(self.bucket.delete_all(expired)?)
    }
}
