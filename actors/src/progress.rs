//! Computes a user's progress from their stored submissions and the tallies of deleted ones.
//!
//! Nothing is written when a submission is judged. Progress therefore follows every amendment, and
//! covers the submissions that an older version has stored. What several submissions to a contest
//! are worth together is decided by [`contests::scoreboards::History::subtask_total`].

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use contests::kept::KeptResult;
use contests::{JURY_TEAM, Phase};
use judging::erasures::Erasure;
use judging::grading::Scale;
use judging::identities::{Holder, Incarnations};
use judging::ids::{ContestId, ProblemId, TeamId, TenantId, Timestamp, UserId};
use judging::judgements::Basis;
use judging::submissions::Submission;
use judging::verdicts::Verdict;
use store::{CurrentResult, Store, StoreError, Tally};

use crate::contests::Contests;
use crate::problems::ProblemLibrary;
use crate::scoreboard::{Boards, Outcomes};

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
    /// When the submission that reached the full score was received.
    pub solved_at: Option<Timestamp>,
    /// The best score of an accepted submission, or of subtasks that a contest adds.
    pub best_score: Option<f64>,
    /// When the last submission was received.
    pub last_at: Timestamp,
}

/// A user's progress.
#[derive(Debug, Default)]
pub struct UserProgress {
    /// The problems that the user has tried, ordered by id.
    pub problems: Vec<ProblemProgress>,
    /// Whether the user has more than [`MAX_READS`] stored submissions, or the scoreboard of a
    /// contest that adds subtasks was unavailable.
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

/// The attempts of a user at one problem.
#[derive(Default)]
struct Sum {
    tally: Tally,
    pending: u64,
    /// The contests that add subtasks, each with a team for which the user has earned points.
    teams: BTreeSet<(ContestId, TeamId)>,
}

/// The sums by the id of their problem.
type Sums = BTreeMap<String, Sum>;

/// A stored submission, or the tally of deleted ones.
struct Found {
    tally: Tally,
    is_pending: bool,
    incarnations: Incarnations,
    /// A tally does not record its team.
    team: Option<TeamId>,
}

/// Reads the progress of users. Its methods block.
pub struct Reader<'a> {
    store: &'a Store,
    problems: &'a ProblemLibrary,
    outcomes: Outcomes<'a>,
    boards: &'a Boards,
    contests: Arc<Contests>,
    /// The deleted submissions about which the jury has decided, for the contests read so far.
    decided: HashMap<String, Vec<KeptResult>>,
    /// All deleted submissions, oldest first, for the contests in which a team was looked up.
    kept: HashMap<ContestId, Vec<KeptResult>>,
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
        boards: &'a Boards,
        contests: Arc<Contests>,
        unnamed: Range<Timestamp>,
    ) -> Self {
        Self {
            store,
            problems,
            outcomes: Outcomes::new(problems),
            boards,
            contests,
            decided: HashMap::new(),
            kept: HashMap::new(),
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
        for (problem, sum) in &mut sums {
            incomplete |= self.add_team_totals(&problem.as_str().into(), sum);
        }
        let problems = sums.into_iter().map(|(problem, sum)| ProblemProgress {
            problem: ProblemId(problem),
            attempts: sum.tally.attempts,
            pending: sum.pending,
            solved_at: sum.tally.solved_at.map(Timestamp),
            best_score: sum.tally.best_score,
            last_at: Timestamp(sum.tally.last_at),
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
            let result = head.result.filter(|_| !self.is_frozen(&blank));
            let is_pending = result.is_none();
            let tally = match result {
                Some(result) => attempt(&head.submission, result, &mut self.outcomes),
                None => Some(blank),
            };
            all.extend(tally.map(|tally| Found {
                tally,
                is_pending,
                incarnations: head.submission.extras.incarnations,
                team: head.submission.team,
            }));
        }
        // The tallies are read last, so that a submission that is being deleted is not missed.
        let mut kept = HashMap::<String, Vec<(Incarnations, Tally)>>::new();
        for (incarnations, tally) in self.store.tallies(tenant, user)? {
            if self.counts(&tally, incarnations, holder) {
                kept.entry(tally.problem.clone())
                    .or_default()
                    .push((incarnations, tally));
            }
        }
        all.retain(|one| {
            !kept
                .get(&one.tally.problem)
                .into_iter()
                .flatten()
                .any(|(of, tally)| {
                    of.erasure == one.incarnations.erasure && tally.includes(&one.tally)
                })
        });
        for (incarnations, tally) in kept.into_values().flatten() {
            all.extend(self.with_decisions(tally)?.map(|tally| Found {
                tally,
                is_pending: false,
                incarnations,
                team: None,
            }));
        }
        self.reads += ids.len().max(all.len());
        let erasure = self.store.erasure(&Erasure::key(tenant, user))?;
        for found in all {
            let tally = &found.tally;
            let at = Timestamp(tally.last_at);
            if erasure.is_some_and(|it| it.covers(tenant, at, found.incarnations))
                || (tenant.name().is_none() && !self.unnamed.contains(&at))
                || self.is_secret(tally)
            {
                continue;
            }
            let sum = sums.entry(tally.problem.clone()).or_default();
            if found.is_pending || self.is_frozen(tally) {
                sum.pending += 1;
                sum.tally.last_at = sum.tally.last_at.max(tally.last_at);
            } else {
                sum.tally.add(tally);
                sum.teams.extend(self.team_with_subtasks(found)?);
            }
        }
        Ok(ids.len() > MAX_READS)
    }

    /// Returns the contest and the team of a partial score, if that contest adds subtasks.
    fn team_with_subtasks(
        &mut self,
        Found { tally, team, .. }: Found,
    ) -> Result<Option<(ContestId, TeamId)>, StoreError> {
        let is_partial = tally.solved_at.is_none() && tally.best_score > Some(0.0);
        let contest = tally.contest.as_deref().map(ContestId::from).filter(|id| {
            let contest = self.contests.get(id);
            is_partial && contest.is_some_and(|it| it.settings.scoring.adds_subtasks())
        });
        let Some(contest) = contest else {
            return Ok(None);
        };
        let team = match team {
            Some(team) => Some(team),
            None => self.team_of_deleted(&contest, &tally)?,
        };
        Ok(team.map(|team| (contest, team)))
    }

    fn team_of_deleted(
        &mut self,
        contest: &ContestId,
        tally: &Tally,
    ) -> Result<Option<TeamId>, StoreError> {
        if !self.kept.contains_key(contest) {
            let results = self.store.results_without_source(contest, None)?;
            self.kept.insert(contest.clone(), results);
        }
        let results = &self.kept[contest];
        let first = results.partition_point(|it| it.received_at.0 < tally.last_at);
        let result = results[first..]
            .iter()
            .take_while(|it| it.received_at.0 == tally.last_at)
            .find(|it| tally.is_of(it.judgement.submission));
        Ok(result.map(|it| it.team.clone()))
    }

    /// Adds what the user's teams have reached with several submissions. Returns whether a
    /// scoreboard was unavailable.
    fn add_team_totals(&self, problem: &ProblemId, sum: &mut Sum) -> bool {
        let now = self.store.clock().now();
        let mut is_incomplete = false;
        for (contest, team) in &sum.teams {
            let total = self.boards.inspect(contest, |board| {
                board.history().subtask_total(team, problem, now)
            });
            is_incomplete |= total.is_none();
            if let Some(total) = total.flatten() {
                let mut reached = Tally::default();
                reached.solved_at = total.solved_at.map(|at| at.0);
                reached.best_score = Some(total.score);
                sum.tally.add(&reached);
            }
        }
        is_incomplete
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
