//! Removes deleted versions from the bucket.
//!
//! **Invariant**: only a recorded deletion removes anything. A version that was stored but never
//! committed stays until all versions of its problem are deleted. Nothing is removed while another
//! cluster uses the same prefix.

use std::collections::HashSet;
use std::time::Duration;

use actors::problems::{Inventory, VersionState};
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::records::{CLUSTER, RecordType};
use store::records::Records;
use supervision::jobs::{Job, Next, PassError, Schedule};

use super::{PackageBucket, SWEEP_MARKER, directory};
use crate::transfer::TransferError;

/// The random name of this cluster in the bucket.
const BUCKET_USER: RecordType<String, 0> = RecordType::new(CLUSTER, "bucket-user");

/// How long a deleted version stays. It is far longer than an upload, or the skew between clocks.
const GRACE_PERIOD: Duration = Duration::from_hours(24);
const INTERVAL: Duration = Duration::from_hours(1);
const FIRST_RETRY: Duration = Duration::from_secs(2);

#[derive(Clone)]
struct SweepingJob {
    bucket: PackageBucket,
    records: Records,
}

impl Job for SweepingJob {
    fn schedule(&self) -> Schedule {
        // A gateway needs its broker for the first pass.
        Schedule::every(INTERVAL).with_retries(FIRST_RETRY, INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let records = &self.records;
        let key = BUCKET_USER.key([]);
        let Some(user) = records.get(&key)? else {
            records.set(&key, &uuid::Uuid::new_v4().to_string()).await?;
            return Ok(Next::After(Duration::ZERO));
        };
        let own = self.bucket.clone();
        let versions = Inventory::from_records(records)?;
        let now = records.store().clock().now();
        let sweeping = supervision::blocking(move || {
            own.bucket.register_directory_user(&own.root, &user)?;
            own.bucket
                .check_sole_directory_user(&own.root, &user, "another cluster")?;
            own.sweep(&versions, now)
        });
        let swept = sweeping.await?;
        swept.map_err(|error| PassError::in_step("remove deleted problem versions", &error))?;
        Ok(Next::Interval)
    }
}

impl PackageBucket {
    /// Returns the job that sweeps now, and then every hour. Only the leader needs to run it.
    pub fn sweeping_job(self, records: Records) -> impl Job + Clone + Send {
        SweepingJob {
            bucket: self,
            records,
        }
    }

    /// Removes the versions that were deleted more than a day before `now`, and the files that no
    /// other version has. Blocks.
    ///
    /// # Errors
    /// The first failure. It does not stop the work on other problems.
    pub fn sweep(&self, versions: &Inventory, now: Timestamp) -> Result<(), TransferError> {
        let cutoff = now - GRACE_PERIOD;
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
