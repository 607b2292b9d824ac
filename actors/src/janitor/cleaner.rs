//! Deletes expired and erased submissions. It reads on blocking threads, and sends the store's
//! thread only small batches of writes.

use std::sync::Arc;

use contests::scoreboards::Outcome;
use judging::erasures::Erasure;
use judging::ids::{TenantId, UserId};
use store::event_log::LogError;
use store::retention::guard::Guard;
use store::retention::policy::Policy;
use store::{Cleanup, CurrentResult, Deletion, ErasureStage, Head, Store, StoreError, Target};

use super::scan::{Chunk, Scan};
use crate::contests::Registry;
use crate::problems::ProblemLibrary;
use crate::scoreboard::Outcomes;
use crate::usage::Usage;
use crate::{in_full, progress};

/// Deletions per commit. That is a few hundred rows, which take milliseconds on the store thread.
const DELETE_BATCH_SIZE: usize = 10;

/// What the janitor works with. It is cheap to clone.
#[derive(Clone)]
pub struct Cleaner {
    /// The store to clean.
    pub store: Store,
    /// The store's guard.
    pub guard: Arc<Guard>,
    /// The problems, which are needed to keep scores.
    pub problems: ProblemLibrary,
    /// The contests, whose ends start the retention periods of their submissions.
    pub contests: Arc<Registry>,
    /// Whether the store has caught up with its cluster. Before that, it may lack a tenant's
    /// periods or a rejudging.
    pub is_current: Arc<dyn Fn() -> bool + Send + Sync>,
    /// Returns the sequence number that the scoreboards have reached. They would miss an event that
    /// is deleted sooner.
    pub followed: Arc<dyn Fn() -> u64 + Send + Sync>,
}

impl Cleaner {
    /// Deletes what has expired, unless deletion is on hold. Returns the number of submissions.
    pub(super) async fn delete_expired(&self, target: Target) -> Result<usize, LogError> {
        // The time is read before the guard checks the clock.
        let (now, mut deleted, mut scan) = (self.store.clock().now(), 0, None);
        while (self.is_current)() && self.guard.holds().is_empty() {
            let next = self.blocking(move |this| {
                // A period that is extended during a long cleanup applies to the rest of it.
                let policy = Policy::read(&this.store, this.guard.periods())?;
                let mut scan = match scan {
                    Some(scan) => scan,
                    None => Scan::new(&this.store, &policy, target, now)?,
                };
                let Some(chunk) = scan.next_chunk()? else {
                    return Ok(None);
                };
                let usage = Usage::read(&this.store, this.contests.current())?;
                let has_expired =
                    |it: &Head| usage.has_expired(&policy, target, &it.submission, now);
                Ok(Some((this.plan(target, chunk, has_expired)?, scan)))
            });
            let Some((steps, rest)) = next.await? else {
                break;
            };
            deleted += self.commit(steps).await?;
            scan = Some(rest);
        }
        Ok(deleted)
    }

    fn plan(
        &self,
        target: Target,
        chunk: Chunk,
        has_expired: impl Fn(&Head) -> bool,
    ) -> Result<Vec<Cleanup>, StoreError> {
        let (mut steps, mut outcomes) = (Vec::new(), Outcomes::new(&self.problems));
        for head in chunk.heads {
            let is_indexed = chunk.cursor.is_none();
            let result = self.settled(&head).filter(|_| has_expired(&head));
            let needs_nothing = target == Target::Outputs
                && !is_indexed
                && head.result.is_some()
                && self.store.large_outputs(head.submission.id)? == 0;
            steps.push(match (result, target) {
                _ if needs_nothing => continue,
                (None, _) if is_indexed => continue,
                (None, _) => Cleanup::Index(target, Box::new(head.submission)),
                (Some(_), Target::Outputs) => Cleanup::DropOutputs(Box::new(head.submission)),
                (Some(result), Target::Submissions) => {
                    self.deletion(head, result, &mut outcomes)?
                }
            });
        }
        steps.extend(chunk.cursor.map(|seq| Cleanup::Advance(target, seq)));
        Ok(steps)
    }

    /// Returns the result of a submission, unless it is too early to delete it.
    fn settled(&self, head: &Head) -> Option<CurrentResult> {
        head.result
            .filter(|it| head.submission.contest.is_none() || it.seq <= (self.followed)())
            // Until its rules are stored, the score that is kept depends on the package.
            .filter(|it| it.score.is_none() || !self.problems.is_fetching(&head.submission.problem))
    }

    fn deletion(
        &self,
        head: Head,
        result: CurrentResult,
        outcomes: &mut Outcomes<'_>,
    ) -> Result<Cleanup, StoreError> {
        let submission = head.submission;
        let mut outcome = (result.counts && submission.contest.is_some()).then(|| Outcome {
            score: result.score,
            ..result.verdict.into()
        });
        if outcome.is_some() {
            let report = self.store.scores_of(result.judgement)?;
            outcome = report
                .map(|it| outcomes.of_stored(&self.store, &submission.problem, &it))
                .transpose()?
                .or(outcome);
        }
        Ok(Cleanup::Delete(Box::new(Deletion {
            attempt: progress::attempt(&submission, result, outcomes),
            generation: result.judgement.generation,
            outcome,
            submission,
        })))
    }

    /// Deletes the submissions of unfinished erasures. They do not depend on periods or the clock,
    /// so a hold does not stop them.
    pub(super) async fn erase(&self) -> Result<(), LogError> {
        for key in self
            .blocking(|this| this.store.erasures_at(ErasureStage::Submissions))
            .await?
        {
            let Some((owner, user)) = key.split_once('/') else {
                continue;
            };
            let (owner, user, record) = (owner.to_owned(), UserId::from(user), key.clone());
            let name = user.clone();
            let (erasure, tenants) = self
                .blocking(move |this| {
                    let mut tenants = match owner.as_str() {
                        "" => this.store.unnamed_tenants()?,
                        name => vec![TenantId::named(name)],
                    };
                    // Copies come last, because they stay as long as their originals.
                    tenants.push(TenantId::named(&owner).for_reruns());
                    Ok((
                        this.store.erasure(&record)?,
                        this.store.tenants_with(&name, tenants)?,
                    ))
                })
                .await?;
            let Some(erasure) = erasure else { continue };
            let mut left = 0;
            for tenant in tenants {
                left += self.erase_list(tenant, &user, erasure).await?;
            }
            if left == 0 {
                self.commit(vec![Cleanup::NoteErased(key, erasure)]).await?;
            }
        }
        Ok(())
    }

    /// Returns how many submissions are left, for example because they have no verdict yet.
    async fn erase_list(
        &self,
        tenant: TenantId,
        user: &UserId,
        erasure: Erasure,
    ) -> Result<usize, LogError> {
        self.commit(vec![Cleanup::EraseTallies(tenant.clone(), user.clone())])
            .await?;
        let (mut next, mut left) = (Some(0), 0);
        while let Some(after) = next {
            let (tenant, user) = (tenant.clone(), user.clone());
            let (steps, found, last) = self
                .blocking(move |this| {
                    let (mut heads, mut last) = (Vec::new(), None);
                    for head in this.store.heads_of(&tenant, &user, after)? {
                        last = Some(head.seq);
                        let original = head.submission.extras.original.as_ref();
                        let is_needed = original
                            .map_or(Ok(false), |it| this.store.has_submission(it.submission))?;
                        if !is_needed && erasure.covers(&tenant, head.submission.received_at) {
                            heads.push(head);
                        }
                    }
                    let (found, chunk) = (
                        heads.len(),
                        Chunk {
                            heads,
                            cursor: None,
                        },
                    );
                    Ok((
                        this.plan(Target::Submissions, chunk, |_| true)?,
                        found,
                        last,
                    ))
                })
                .await?;
            left += found - self.commit(steps).await?;
            next = last;
        }
        Ok(left)
    }

    /// Applies the steps in order. Returns the number of deleted submissions.
    async fn commit(&self, mut steps: Vec<Cleanup>) -> Result<usize, LogError> {
        let mut deleted = 0;
        while !steps.is_empty() {
            let mut deletions =
                (0..steps.len()).filter(|at| !matches!(steps[*at], Cleanup::Index(..)));
            let end = deletions.nth(DELETE_BATCH_SIZE).unwrap_or(steps.len());
            deleted += self.store.clean(steps.drain(..end).collect()).await?;
        }
        Ok(deleted)
    }

    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Self) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, LogError> {
        let this = self.clone();
        let done = supervision::blocking(move || read(&this)).await;
        done.map_err(|error| LogError::Failed(error.to_string()))?
            .map_err(|error| LogError::Failed(in_full(&error)))
    }
}
