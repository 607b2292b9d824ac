//! Deletes expired submissions and outputs. It reads on blocking threads, and decides in small
//! batches.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use contests::scoreboards::Outcome;
use judging::amendments::OPEN_REJUDGING_KEY_PREFIX;
use judging::ids::{SubmissionId, TenantId, UserId};
use judging::records::{Aggregate, REJUDGING, REVISION};
use store::event_log::LogError;
use store::retention::policy::Policy;
use store::{
    Basis, CleanupStep, CleanupTarget, CurrentResult, Deletion, Expiry, Removal, StoreError,
    SubmissionHead,
};

use super::cleaner::{Cleaner, Cutoff, UnsentVerdicts};
use super::clock_jump::trusted_time;
use super::obsolete::DAY_MS;
use super::scan::{Chunk, Scan};
use crate::ownership::Origin;
use crate::progress;
use crate::scoreboard::OutcomeReader;
use crate::usage::ObjectUsesSnapshot;

/// Deletions per commit. That is a few hundred rows, which take milliseconds on the store thread.
const DELETE_BATCH_SIZE: usize = 10;
/// How long an expired submission is kept for a reply or a feed. A consumer that has gone for good
/// must not suspend its tenant's retention.
const MAX_PRODUCER_WAIT_DAYS: i64 = 7;

/// What happens to one chunk of submissions.
#[derive(Default)]
pub(super) struct Plan {
    /// Each removal, with the event that the scoreboards must have read before it.
    removals: Vec<(Removal, u64)>,
    basis: Option<Basis>,
    /// The users whose submissions are deleted, each with the tenant of their jury.
    authors: BTreeSet<(TenantId, UserId)>,
    /// The changes to this store's own index and cursor, which follow the removals.
    bookkeeping: Vec<CleanupStep>,
    /// What producers lack. It is reported for the submissions that are deleted all the same.
    unsent: UnsentVerdicts,
}

impl Plan {
    fn deleted_ids(&self) -> HashSet<SubmissionId> {
        let ids = self
            .removals
            .iter()
            .filter_map(|(removal, _)| match removal {
                Removal::Submission(deletion) => Some(deletion.submission.id),
                _ => None,
            });
        ids.collect()
    }
}

impl Cleaner {
    /// Deletes what has expired, unless another gateway decides or deletion is on hold. Returns
    /// the number of submissions.
    ///
    /// # Errors
    /// [`LogError`] when the store or the stream fails.
    pub async fn delete_expired(&self) -> Result<usize, LogError> {
        self.expire_until(self.cutoff()).await
    }

    pub(super) async fn expire_until(&self, cutoff: Cutoff) -> Result<usize, LogError> {
        let mut deleted = 0;
        for target in [CleanupTarget::Submissions, CleanupTarget::Outputs] {
            let mut scan = None;
            while self.may_expire(cutoff) {
                let next = self.blocking(move |this| this.plan_next(scan, target, cutoff));
                let Some((plan, rest)) = next.await? else {
                    break;
                };
                deleted += self.carry_out(plan).await?;
                scan = Some(rest);
            }
        }
        Ok(deleted)
    }

    /// Returns the plan for the next chunk, and the rest of the scan.
    fn plan_next(
        &self,
        scan: Option<Scan>,
        target: CleanupTarget,
        cutoff: Cutoff,
    ) -> Result<Option<(Plan, Scan)>, StoreError> {
        let read_policy = || Policy::read(&self.store, cutoff.periods);
        let mut scan = match scan {
            Some(scan) => scan,
            None => Scan::new(&self.store, &read_policy()?, target, cutoff.now)?,
        };
        let Some(chunk) = scan.next_chunk()? else {
            return Ok(None);
        };
        // The basis comes first. A change after it, such as a longer period, voids the decision.
        let basis = Some(self.basis_of(&chunk.heads)?);
        let policy = read_policy()?;
        let usage = ObjectUsesSnapshot::read(&self.store, self.contests.current())?;
        // An agreed cutoff must delete the same on every gateway.
        let may_wait = !cutoff.is_agreed;
        let unsent = match self.stream.as_deref().filter(|_| may_wait) {
            Some(stream) => stream.unsent_verdicts(&chunk.heads)?,
            None => UnsentVerdicts::new(),
        };
        // A period may have been set since the pass checked the clock.
        let expected = self.store.expected_time().filter(|_| !cutoff.is_agreed);
        let has_expired = |head: &SubmissionHead| {
            let now = trusted_time(target, &head.submission, cutoff.now, expected);
            let id = head.submission.id;
            let newest_event = head.result.map_or(head.seq, |result| result.seq);
            let awaits_webhook = || may_wait && (self.awaits_webhook)(id, newest_event);
            let expired_by = match unsent.contains_key(&id) {
                true => now.plus_millis(-MAX_PRODUCER_WAIT_DAYS * DAY_MS),
                false => now,
            };
            usage.has_expired(&policy, target, &head.submission, expired_by) && !awaits_webhook()
        };
        let mut plan = self.plan(target, chunk, has_expired)?;
        self.add_copies(&mut plan)?;
        let plan = Plan {
            basis,
            unsent,
            ..plan
        };
        Ok(Some((plan, scan)))
    }

    /// Returns the state of the tenants' periods, of the open rejudgings and of these submissions'
    /// contests.
    fn basis_of(&self, heads: &[SubmissionHead]) -> Result<Basis, StoreError> {
        let contests = heads
            .iter()
            .filter_map(|head| match Origin::of(&head.submission) {
                Origin::Held(held) => Some(held.contest),
                _ => head.submission.contest.clone(),
            });
        let mut aggregates = BTreeSet::from_iter(contests.map(|id| Aggregate::contest(&id)));
        aggregates.insert(Aggregate::shared_by_all_tenants());
        let mut prefixes = vec![(REJUDGING.to_owned(), OPEN_REJUDGING_KEY_PREFIX.to_owned())];
        for aggregate in aggregates {
            prefixes.push((REVISION.to_owned(), aggregate.to_string()));
        }
        self.store.records_fingerprint(prefixes)
    }

    pub(super) fn plan(
        &self,
        target: CleanupTarget,
        chunk: Chunk,
        has_expired: impl Fn(&SubmissionHead) -> bool,
    ) -> Result<Plan, StoreError> {
        let mut plan = Plan::default();
        let mut outcomes = OutcomeReader::new(&self.problems);
        let is_indexed = chunk.cursor.is_none();
        for head in chunk.heads {
            let needs_nothing = target == CleanupTarget::Outputs
                && !is_indexed
                && head.result.is_some()
                && self.store.large_output_count(head.submission.id)? == 0;
            let result = self.settled(&head).filter(|_| has_expired(&head));
            match (result, target) {
                _ if needs_nothing => {}
                (None, _) if is_indexed => {}
                (None, _) => {
                    let step = CleanupStep::Index(target, Box::new(head.submission));
                    plan.bookkeeping.push(step);
                }
                (Some(_), CleanupTarget::Outputs) => {
                    let removal = Removal::Outputs((&head.submission).into());
                    plan.removals.push((removal, 0));
                }
                (Some(result), CleanupTarget::Submissions) => {
                    let followed = head.submission.contest.as_ref().map_or(0, |_| result.seq);
                    let deletion = self.deletion(&head, result, &mut outcomes)?;
                    plan.removals
                        .push((Removal::Submission(deletion), followed));
                    let submission = head.submission;
                    if Origin::of(&submission) == Origin::Sent {
                        plan.authors
                            .insert((submission.tenant.for_reruns(), submission.user));
                    }
                }
            }
        }
        let advance = chunk.cursor.map(|seq| CleanupStep::Advance(target, seq));
        plan.bookkeeping.extend(advance);
        Ok(plan)
    }

    /// Deletes the jury's copies after their originals. They have the same source, and their own
    /// period may be longer.
    fn add_copies(&self, plan: &mut Plan) -> Result<(), StoreError> {
        let originals = plan.deleted_ids();
        let mut outcomes = OutcomeReader::new(&self.problems);
        for (tenant, user) in &plan.authors {
            let mut next = Some(0);
            while let Some(after) = next {
                let heads = self.store.submission_heads(tenant, user, after)?;
                next = heads.last().map(|head| head.seq);
                for head in heads {
                    if let Origin::CopyOf(original) = Origin::of(&head.submission)
                        && originals.contains(&original)
                        && let Some(result) = head.result
                    {
                        let deletion = self.deletion(&head, result, &mut outcomes)?;
                        plan.removals.push((Removal::Submission(deletion), 0));
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the result of a submission, unless it is too early to delete it.
    fn settled(&self, head: &SubmissionHead) -> Option<CurrentResult> {
        let submission = &head.submission;
        let result = head.result?;
        let is_followed = submission.contest.is_none() || result.seq <= (self.followed)();
        // Until its rules are stored, the score that is kept depends on the package.
        let has_rules = result.score.is_none() || !self.problems.is_fetching(&submission.problem);
        (is_followed && has_rules).then_some(result)
    }

    fn deletion(
        &self,
        head: &SubmissionHead,
        result: CurrentResult,
        outcomes: &mut OutcomeReader<'_>,
    ) -> Result<Deletion, StoreError> {
        let submission = &head.submission;
        let mut outcome = (result.counts && submission.contest.is_some()).then(|| Outcome {
            score: result.score,
            ..result.verdict.into()
        });
        if outcome.is_some() {
            let report = self.store.judgement_without_messages(result.judgement)?;
            outcome = report
                .map(|report| outcomes.outcome_of_stored(&self.store, &submission.problem, &report))
                .transpose()?
                .or(outcome);
        }
        let attempt = progress::attempt(submission, result, outcomes);
        Deletion::new(submission, result.judgement.generation, outcome, attempt)
    }

    /// Returns the number of deleted submissions.
    pub(super) async fn carry_out(&self, plan: Plan) -> Result<usize, LogError> {
        let ids = plan.deleted_ids();
        for batch in plan.removals.chunks(DELETE_BATCH_SIZE) {
            let mut expiry = Expiry {
                basis: plan.basis.clone(),
                ..Expiry::default()
            };
            for (removal, followed) in batch {
                expiry.removals.push(removal.clone());
                expiry.followed = expiry.followed.max(*followed);
            }
            self.apply(expiry).await?;
        }
        if !plan.bookkeeping.is_empty() {
            self.store.apply_cleanup(plan.bookkeeping).await?;
        }
        let deleted = self.blocking(move |this| {
            let mut deleted = Vec::new();
            for id in ids {
                if !this.store.has_submission(id)? {
                    deleted.push(id);
                }
            }
            Ok(deleted)
        });
        let deleted = deleted.await?;
        report_unsent_verdicts(&deleted, &plan.unsent);
        Ok(deleted.len())
    }
}

/// Logs and counts the verdicts that queues will never get. A stored cursor lags, so a queue may
/// have the first few of them.
fn report_unsent_verdicts(deleted: &[SubmissionId], unsent: &UnsentVerdicts) {
    let mut by_queue = BTreeMap::<&str, Vec<String>>::new();
    for id in deleted {
        for queue in unsent.get(id).into_iter().flatten() {
            by_queue.entry(queue).or_default().push(id.to_string());
        }
    }
    for (queue, ids) in by_queue {
        metrics::counter!("gavel_feed_gaps_total").increment(ids.len() as u64);
        tracing::error!(
            queue,
            submissions = ids.join(" "),
            "retention has waited {MAX_PRODUCER_WAIT_DAYS} days for this queue, and has deleted \
             verdicts that it may lack"
        );
    }
}
