//! Computes a user's progress from their stored submissions and the tallies of deleted ones.
//!
//! Nothing is written when a submission is judged. Progress therefore follows every amendment, and
//! covers the submissions that an older version has stored.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;

use contests::kept::KeptResult;
use contests::{JURY_TEAM, Phase};
use judging::erasures::Erasure;
use judging::grading::Scale;
use judging::identities::{Holder, Incarnations};
use judging::ids::{ContestId, ProblemId, TenantId, Timestamp, UserId};
use judging::judgements::Basis;
use judging::submissions::Submission;
use judging::verdicts::Verdict;
use store::{CurrentResult, Store, StoreError, Tally};

use crate::contests::Contests;
use crate::problems::ProblemLibrary;
use crate::scoreboard::Outcomes;

/// The most stored submissions and runs of one user that are read.
pub const MAX_READS: usize = 20_000;

/// A user's progress at one problem.
#[derive(Clone, Debug, PartialEq)]
pub struct ProblemProgress {
    /// The problem.
    pub problem: ProblemId,
    /// The submissions whose verdicts count.
    pub attempts: u64,
    /// The submissions that have no verdict yet, or whose verdicts a freeze hides.
    pub pending: u64,
    /// When the first submission that solves it was received.
    pub solved_at: Option<Timestamp>,
    /// The best score of an accepted submission.
    pub best_score: Option<f64>,
    /// When the last submission was received.
    pub last_at: Timestamp,
}

/// A user's progress.
#[derive(Debug, Default)]
pub struct UserProgress {
    /// The problems that the user has tried, ordered by id.
    pub problems: Vec<ProblemProgress>,
    /// Whether the user has more than [`MAX_READS`] stored submissions.
    pub incomplete: bool,
}

fn is_attempt(submission: &Submission) -> bool {
    !submission.is_snippet()
        && !submission.extras.samples_only
        && !submission.tenant.is_for_reruns()
        && submission
            .team
            .as_ref()
            .is_none_or(|it| it.as_str() != JURY_TEAM)
}

/// Returns what a judged submission adds to its user's progress.
pub(crate) fn attempt(
    submission: &Submission,
    result: CurrentResult,
    outcomes: &mut Outcomes<'_>,
) -> Option<Tally> {
    if !is_attempt(submission) || !result.counts || result.verdict == Verdict::Je {
        return None;
    }
    let mut tally = Tally::of(submission);
    if result.verdict == Verdict::Ac {
        let (version, at) = (result.score.and(result.package), result.ended_at);
        let basis = version.map(|version| Basis { version, at });
        let scale = outcomes.rules(&submission.problem, basis).scale;
        tally.minimises = scale.minimises;
        tally.best_score = result.score;
        let solves = scale.solves(result.verdict, result.score);
        tally.solved_at = solves.then_some(submission.received_at.0);
    }
    Some(tally)
}

/// The sum of the attempts, and the number of pending submissions, by problem.
type Sums = BTreeMap<String, (Tally, u64)>;

/// Reads the progress of users. Its methods block.
pub struct Reader<'a> {
    store: &'a Store,
    problems: &'a ProblemLibrary,
    outcomes: Outcomes<'a>,
    contests: Arc<Contests>,
    /// The deleted submissions about which the jury has decided, for the contests read so far.
    decided: HashMap<String, Vec<KeptResult>>,
    /// The times within which data without a tenant counts.
    unnamed: Range<Timestamp>,
    /// The number of submissions and tallies read so far.
    pub reads: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader. Data without a tenant counts if its time is within `unnamed`.
    #[must_use]
    pub fn new(
        store: &'a Store,
        problems: &'a ProblemLibrary,
        contests: Arc<Contests>,
        unnamed: Range<Timestamp>,
    ) -> Self {
        Self {
            store,
            problems,
            outcomes: Outcomes::new(problems),
            contests,
            decided: HashMap::new(),
            unnamed,
            reads: 0,
        }
    }

    /// Returns the sum of a user's progress in `tenants`.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn read(
        &mut self,
        (user, holder): (&UserId, Holder),
        tenants: &[TenantId],
    ) -> Result<UserProgress, StoreError> {
        let (mut sums, mut incomplete) = (Sums::new(), false);
        for tenant in tenants {
            incomplete |= self.add_tenant(&mut sums, tenant, (user, holder))?;
        }
        let problems = sums
            .into_iter()
            .map(|(problem, (sum, pending))| ProblemProgress {
                problem: ProblemId(problem),
                attempts: sum.attempts,
                pending,
                solved_at: sum.solved_at.map(Timestamp),
                best_score: sum.best_score,
                last_at: Timestamp(sum.last_at),
            });
        Ok(UserProgress {
            problems: problems.collect(),
            incomplete,
        })
    }

    /// Returns whether submissions were left out.
    fn add_tenant(
        &mut self,
        sums: &mut Sums,
        tenant: &TenantId,
        (user, holder): (&UserId, Holder),
    ) -> Result<bool, StoreError> {
        let ids = self.store.newest_of(tenant, user, MAX_READS + 1)?;
        // Each entry is a tally, and whether it is pending.
        let mut all = Vec::new();
        for id in ids.iter().take(MAX_READS) {
            let head = self.store.head(*id)?;
            let Some(head) = head.filter(|it| is_attempt(&it.submission)) else {
                continue;
            };
            let blank = Tally::of(&head.submission);
            if !self.counts(&blank, head.submission.extras.incarnations, holder) {
                continue;
            }
            all.extend(match head.result.filter(|_| !self.is_frozen(&blank)) {
                Some(it) => attempt(&head.submission, it, &mut self.outcomes).map(|it| (it, false)),
                None => Some((blank, true)),
            });
        }
        // The tallies are read last, so that a submission that is being deleted is not missed.
        let mut kept = HashMap::<String, Vec<Tally>>::new();
        for (incarnations, tally) in self.store.tallies(tenant, user)? {
            if self.counts(&tally, incarnations, holder) {
                kept.entry(tally.problem.clone()).or_default().push(tally);
            }
        }
        all.retain(|(one, _)| {
            !kept
                .get(&one.problem)
                .into_iter()
                .flatten()
                .any(|it| it.includes(one))
        });
        for tally in kept.into_values().flatten() {
            all.extend(self.with_decisions(tally)?.map(|it| (it, false)));
        }
        self.reads += ids.len().max(all.len());
        let erasure = self.store.erasure(&Erasure::key(tenant, user))?;
        for (tally, is_pending) in all {
            let at = Timestamp(tally.last_at);
            if erasure.is_some_and(|it| it.covers(tenant, at))
                || (tenant.name().is_none() && !self.unnamed.contains(&at))
                || self.is_secret(&tally)
            {
                continue;
            }
            let (sum, pending) = sums.entry(tally.problem.clone()).or_default();
            if is_pending || self.is_frozen(&tally) {
                *pending += 1;
                sum.last_at = sum.last_at.max(tally.last_at);
            } else {
                sum.add(&tally);
            }
        }
        Ok(ids.len() > MAX_READS)
    }

    /// Applies what the jury has decided since a contest submission was deleted. Returns `None` if
    /// it is ignored.
    fn with_decisions(&mut self, mut tally: Tally) -> Result<Option<Tally>, StoreError> {
        let Some(contest) = &tally.contest else {
            return Ok(Some(tally));
        };
        if !self.decided.contains_key(contest) {
            let results = self.store.decided_results(&contest.as_str().into(), None)?;
            self.decided.insert(contest.clone(), results);
        }
        let mut results = self.decided[contest].iter();
        let result = results.find(|it| tally.is_of(it.judgement.submission));
        match result.map(KeptResult::current) {
            Some(None) => return Ok(None),
            Some(Some(outcome)) if outcome.is_overridden => {
                let scale = Scale {
                    minimises: tally.minimises,
                    max_score: outcome.max_score,
                    ..Scale::default()
                };
                let solves = scale.solves(outcome.verdict, outcome.score);
                tally.solved_at = solves.then_some(tally.last_at);
                tally.best_score = outcome.score.filter(|_| outcome.verdict == Verdict::Ac);
            }
            _ => {}
        }
        Ok(Some(tally))
    }

    /// Whether attempts are by this user, and no new problem has the id of theirs.
    fn counts(&self, tally: &Tally, of: Incarnations, user: Holder) -> bool {
        let (id, at) = (ProblemId(tally.problem.clone()), Timestamp(tally.last_at));
        user.is_meant(of.user, at)
            && (self.problems.in_use(&id).is_none()
                || self.problems.holder(&id).is_meant(of.problem, at))
    }

    fn is_frozen(&self, tally: &Tally) -> bool {
        let contest = tally
            .contest
            .as_deref()
            .and_then(|id| self.contests.get(&id.into()));
        let now = self.store.clock().now();
        contest.is_some_and(|it| it.schedule.hides(Timestamp(tally.last_at), now))
    }

    /// Whether even the problem is a secret: its contest has not started, or has a broken file.
    fn is_secret(&self, tally: &Tally) -> bool {
        let now = self.store.clock().now();
        tally
            .contest
            .as_deref()
            .map(ContestId::from)
            .is_some_and(|id| {
                self.contests.withheld.contains_key(&id)
                    || self
                        .contests
                        .get(&id)
                        .is_some_and(|it| it.phase(now) == Phase::Before)
            })
    }
}
