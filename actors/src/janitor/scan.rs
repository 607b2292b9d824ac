//! Selects what has expired. A cleanup and a dry run use the same scan, which only reads.

use std::collections::BTreeMap;
use std::time::Duration;

use judging::ids::Timestamp;
use judging::submissions::Submission;
use store::retention::policy::{Period, Policy};
use store::{CleanupTarget, ExpiryIndexRange, Store, StoreError, SubmissionHead};

use crate::contests::{LoadedContestFiles, Registry};
use crate::ownership::{Origin, sender_tenant};
use crate::usage::ObjectUsesSnapshot;

/// A submission that is further in the future was received with a wrong clock. It must not stop
/// the cursor.
const MAX_AHEAD: Duration = Duration::from_hours(1);
/// The most submissions that a dry run reads for each target.
const MAX_DRY_RUN_READS: usize = 200_000;

/// Reads the expired part of the expiry index, and then the submissions beyond the cursor.
pub(super) struct Scan {
    store: Store,
    now: Timestamp,
    shortest: Period,
    ranges: Vec<ExpiryIndexRange>,
    cursor: u64,
}

/// Some submissions that have expired or have to be indexed.
pub(super) struct Chunk {
    pub(super) heads: Vec<SubmissionHead>,
    /// The cursor after them, or `None` if they are from the index.
    pub(super) cursor: Option<u64>,
}

impl Scan {
    pub(super) fn new(
        store: &Store,
        policy: &Policy,
        target: CleanupTarget,
        now: Timestamp,
    ) -> Result<Self, StoreError> {
        let mut ranges = Vec::new();
        for &kind in target.retention_categories() {
            for owner in store.tenants_in_expiry_index(kind)? {
                let times = policy.expired_time_ranges(&owner, kind, now).into_iter();
                ranges.extend(times.map(|times| ExpiryIndexRange::new(kind, &owner, times)));
            }
        }
        Ok(Self {
            store: store.clone(),
            now,
            shortest: policy.shortest_period(target),
            ranges,
            cursor: store.expiry_cursor(target)?,
        })
    }

    /// Returns the next chunk, or `None` at the end. Blocks.
    pub(super) fn next_chunk(&mut self) -> Result<Option<Chunk>, StoreError> {
        while let Some(range) = self.ranges.last_mut() {
            let heads = self.store.next_submissions_in_expiry_index(range)?;
            if !heads.is_empty() {
                return Ok(Some(Chunk {
                    heads,
                    cursor: None,
                }));
            }
            self.ranges.pop();
        }
        let young = self.shortest.cutoff(self.now)..self.now + MAX_AHEAD;
        let mut heads = self.store.submission_heads_after(self.cursor)?;
        while heads
            .pop_if(|it| young.contains(&it.submission.received_at))
            .is_some()
        {}
        let cursor = heads.last().map(|it| it.seq);
        self.cursor = cursor.unwrap_or(self.cursor);
        Ok(cursor.map(|_| Chunk { heads, cursor }))
    }
}

/// What a cleanup would delete.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct CleanupPreview {
    /// The numbers of practice submissions, contest submissions and further large outputs, by
    /// tenant. Data without a tenant has the empty name. The jury's copies are not counted as
    /// submissions, and the server's own runs not at all.
    pub tenants: BTreeMap<String, [usize; 3]>,
    /// Whether counting stopped early.
    pub incomplete: bool,
}

/// Counts what a cleanup with this policy would delete now. Blocks.
///
/// # Errors
/// [`StoreError`] when the store cannot be read.
pub fn dry_run(store: &Store, policy: &Policy) -> Result<CleanupPreview, StoreError> {
    let mut found = CleanupPreview::default();
    let now = store.clock().now();
    // This also works without a running server, so it reads the stored contests.
    let usage = ObjectUsesSnapshot::read(
        store,
        Registry::open(store, LoadedContestFiles::default())?.current(),
    )?;
    for target in [CleanupTarget::Submissions, CleanupTarget::Outputs] {
        let mut scan = Scan::new(store, policy, target, now)?;
        let mut read = 0;
        while let Some(chunk) = scan.next_chunk()? {
            if read >= MAX_DRY_RUN_READS {
                found.incomplete = true;
                break;
            }
            read += chunk.heads.len();
            for SubmissionHead {
                submission, result, ..
            } in &chunk.heads
            {
                let has_expired =
                    |target, it: &Submission| usage.has_expired(policy, target, it, now);
                let stays = || {
                    stays(store, submission, |it| {
                        has_expired(CleanupTarget::Submissions, it)
                    })
                };
                let count = match target {
                    _ if result.is_none() || !has_expired(target, submission) => 0,
                    CleanupTarget::Submissions => usize::from(sender_tenant(submission).is_some()),
                    CleanupTarget::Outputs if stays()? => {
                        store.large_output_count(submission.id)?
                    }
                    CleanupTarget::Outputs => 0,
                };
                if count > 0 {
                    let counts = found.tenants.entry(policy.tenant_of(submission).to_owned());
                    let index = target.retention_category_of(submission).period_index();
                    counts.or_default()[index] += count;
                }
            }
        }
    }
    Ok(found)
}

/// Whether a cleanup leaves a submission of a user, or a copy of one. Blocks.
fn stays(
    store: &Store,
    submission: &Submission,
    has_expired: impl Fn(&Submission) -> bool,
) -> Result<bool, StoreError> {
    let original = match Origin::of(submission) {
        Origin::Server => return Ok(false),
        Origin::CopyOf(id) => store.submission_head(id)?,
        Origin::Sent | Origin::Held(_) => None,
    };
    Ok(match original {
        Some(original) if has_expired(&original.submission) => false,
        // The original may need the verdict of a rejudging's copy.
        Some(_) if submission.extras.original.is_some() => true,
        _ => !has_expired(submission),
    })
}
