//! Republishes the records that another gateway lacks. Records outlive the stream's retention, and
//! a gateway may have received no snapshot, or one from a version without records.
//!
//! Gateways whose digests stay different announce a checksum for each of 128 buckets, and publish
//! only the buckets that differ. A record's kind and the hour of its write select its bucket,
//! because a gateway usually lacks the writes of one period.

use std::collections::BTreeSet;
use std::time::Duration;

use actors::janitor::RecordScan;
use judging::records::RecordSet;
use store::{Store, StoreError};

use super::members::Members;
use crate::stream_log::{Shared, publish_records};

/// The entry of [`super::Announcement::reads`] by which a gateway says that it compares buckets.
pub const RECORD_BUCKETS: &str = "record-buckets";

/// If the records of two gateways differ and do not change for this long, reading further will not
/// make them agree.
const SETTLED: Duration = Duration::from_secs(5);
const BUCKETS: usize = 128;
const HOUR_MS: u64 = 3_600_000;

/// Runs forever.
pub(super) async fn reconcile(shared: &Shared, members: &Members) {
    let (mut before, mut offered) = (BTreeSet::new(), BTreeSet::new());
    loop {
        tokio::time::sleep(SETTLED).await;
        // The records of a commit that a repair may undo must not spread.
        if shared.attachment.borrow().is_none() {
            continue;
        }
        let Ok(own) = shared.store.records_digest() else {
            continue;
        };
        let mut digests = BTreeSet::from([own.clone()]);
        members.each(|member| digests.extend(member.state.records.clone()));
        if digests.len() == 1 {
            offered.clear();
            *members.record_buckets.lock() = None;
        } else if digests == before && (digests != offered || members.buckets_of(&own).is_none()) {
            match offer(shared, members, own).await {
                Ok(true) => offered.clone_from(&digests),
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "failed to republish records; will retry"),
            }
        }
        before = digests;
    }
}

/// Returns false if the checksums of another gateway have yet to arrive.
async fn offer(
    shared: &Shared,
    members: &Members,
    digest: String,
) -> Result<bool, Box<dyn std::error::Error>> {
    let own = match members.buckets_of(&digest) {
        Some(known) => known,
        None => checksums(&shared.store).await?,
    };
    *members.record_buckets.lock() = Some((digest.clone(), own.clone()));
    let (mut wanted, mut is_complete) = (BTreeSet::new(), true);
    members.each(|member| {
        let other = &member.state;
        if other.records.as_ref().is_some_and(|it| *it != digest) {
            let compares = other.reads.iter().any(|it| it == RECORD_BUCKETS);
            is_complete &= !compares || !other.record_buckets.is_empty();
            wanted.extend((0..BUCKETS).filter(|at| other.record_buckets.get(*at) != own.get(*at)));
        }
    });
    if !is_complete || wanted.is_empty() {
        return Ok(is_complete);
    }
    let mut scan = RecordScan::new(&shared.store, None);
    while let Some((mut chunk, rest)) = scan.advance().await? {
        if shared.attachment.borrow().is_none() {
            return Ok(false);
        }
        scan = rest;
        chunk.needed.retain(|set| wanted.contains(&bucket(set)));
        metrics::counter!("gavel_records_republished_total").increment(chunk.needed.len() as u64);
        publish_records(shared, chunk.needed).await?;
    }
    Ok(true)
}

async fn checksums(store: &Store) -> Result<Vec<u32>, StoreError> {
    let (mut sums, mut scan) = (vec![0; BUCKETS], RecordScan::new(store, None));
    while let Some((chunk, rest)) = scan.advance().await? {
        scan = rest;
        for set in &chunk.needed {
            let [a, b, c, d, ..] = set.hash().0;
            // The API describes them as signed numbers of 32 bits.
            sums[bucket(set)] ^= u32::from_le_bytes([a, b, c, d]) >> 1;
        }
    }
    Ok(sums)
}

fn bucket(set: &RecordSet) -> usize {
    let kind: u64 = set.kind.bytes().map(u64::from).sum();
    ((kind + set.revision / HOUR_MS) % BUCKETS as u64) as usize
}

impl Members {
    /// Returns this gateway's checksums if they were computed for the records with this digest.
    pub(super) fn buckets_of(&self, digest: &str) -> Option<Vec<u32>> {
        let known = self.record_buckets.lock().clone();
        known.filter(|it| it.0 == digest).map(|it| it.1)
    }
}
