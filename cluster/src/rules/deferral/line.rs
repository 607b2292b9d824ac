//! Follows the submissions of one job queue from their arrival to their verdict, beside the turns
//! that one server would give them.
//!
//! **Invariant**: as many turns were taken as jobs have started. A job that starts before its turn
//! therefore makes another one due, and is charged when its own turn comes.

use std::collections::{HashMap, VecDeque};

use actors::job_source::{TurnQueue, slots_for_trials};
use judging::ids::SubmissionId;

use super::JobOwner;
use crate::rules::window::QueueLoad;

/// The submissions of one job queue.
#[derive(Clone, Debug)]
pub(super) struct Line<N> {
    jobs: HashMap<SubmissionId, TrackedJob<N>>,
    turns: TurnQueue<SubmissionId>,
    /// The jobs that judgehosts have taken, minus the turns that were taken for them.
    unused_starts: usize,
    /// Waiting submissions whose turn has come, in that order.
    due: VecDeque<SubmissionId>,
    /// The jobs in the broker's queue, oldest first.
    queued: VecDeque<SubmissionId>,
    trials: HashMap<JobOwner, Trials>,
    /// The number of submissions that are held or waiting.
    pub(super) waiting: usize,
    /// The number of jobs that judgehosts have taken and that have no verdict.
    started: usize,
    /// Whether a job has ended since the last report of the queue's depth.
    has_progress: bool,
    arrivals: u64,
}

#[derive(Clone, Debug)]
struct TrackedJob<N> {
    owner: JobOwner,
    arrival: u64,
    stage: Stage,
    turn: TurnUse,
    /// It is present until the stream says that the job is queued.
    note: Option<N>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// A trial run that has no turn yet, because its party has enough of them.
    Held,
    Waiting,
    Queued,
    Started,
    /// It was judged before its turn, and is kept until then.
    Ended,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TurnUse {
    Upcoming,
    Taken,
    /// It was paused in its turn, which the next job got instead.
    Skipped,
}

/// The unfinished trial runs of one party.
#[derive(Clone, Debug, Default)]
struct Trials {
    admitted: usize,
    held: VecDeque<SubmissionId>,
}

impl Stage {
    fn is_deferred(self) -> bool {
        matches!(self, Self::Held | Self::Waiting)
    }
}

impl<N: Clone> Line<N> {
    pub(super) fn new() -> Self {
        Self {
            jobs: HashMap::new(),
            turns: TurnQueue::default(),
            unused_starts: 0,
            due: VecDeque::new(),
            queued: VecDeque::new(),
            trials: HashMap::new(),
            waiting: 0,
            started: 0,
            has_progress: false,
            arrivals: 0,
        }
    }

    pub(super) fn add(&mut self, id: SubmissionId, owner: JobOwner, note: Option<N>) {
        let has_job = note.is_none();
        let is_trial = owner.leaves_slot;
        if is_trial {
            let trials = self.trials.entry(owner.clone()).or_default();
            trials.held.push_back(id);
        }
        self.arrivals += 1;
        self.waiting += 1;
        let job = TrackedJob {
            owner,
            arrival: self.arrivals,
            stage: Stage::Held,
            turn: TurnUse::Upcoming,
            note,
        };
        self.jobs.insert(id, job);
        if has_job {
            self.release(id);
        } else if !is_trial {
            self.admit(id);
        }
    }

    /// See [`super::DeferredJobs::record_depth`].
    pub(super) fn record_depth(&mut self, ready: usize, slots: usize) -> QueueLoad {
        self.admit_trials(slots_for_trials(slots));
        // The queue keeps its order, so judgehosts have taken the oldest jobs.
        while self.queued.len() > ready
            && let Some(id) = self.queued.pop_front()
        {
            self.start(id);
        }
        self.take_turns();
        QueueLoad {
            slots,
            ready,
            taken: self.started,
            has_progress: std::mem::take(&mut self.has_progress),
        }
    }

    /// See [`super::DeferredJobs::take_next_batch`].
    pub(super) fn choose(
        &mut self,
        places: usize,
        is_paused: impl Fn(&N) -> bool,
    ) -> Vec<(SubmissionId, N)> {
        self.skip_paused(&is_paused);
        let in_order = self.due.iter().chain(self.turns.upcoming(0));
        let available = in_order.filter_map(|id| {
            let job = self
                .jobs
                .get(id)
                .filter(|job| job.stage == Stage::Waiting)?;
            let note = job.note.as_ref().filter(|note| !is_paused(note))?;
            Some((*id, note.clone()))
        });
        let chosen = Vec::from_iter(available.take(places));
        for (id, _) in &chosen {
            self.enqueue(*id);
        }
        chosen
    }

    /// Whether the stream has not said yet that this deferred submission has a job.
    pub(super) fn is_unreleased(&self, id: SubmissionId) -> bool {
        self.jobs.get(&id).is_some_and(|job| job.note.is_some())
    }

    pub(super) fn newest_waiting(&self, owner: &JobOwner) -> Option<SubmissionId> {
        let jobs = self.jobs.iter();
        let waiting = jobs.filter(|(_, job)| job.stage.is_deferred() && job.owner == *owner);
        let (id, _) = waiting.max_by_key(|(_, job)| job.arrival)?;
        Some(*id)
    }

    /// Whether nothing is left of any submission.
    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        let has_turns = self.turns.upcoming(0).next().is_some();
        let counts = [self.unused_starts, self.waiting, self.started];
        let lengths = [
            self.jobs.len(),
            self.due.len(),
            self.queued.len(),
            self.trials.len(),
        ];
        !has_turns && counts == [0; 3] && lengths == [0; 4]
    }

    /// Gives a held submission its turn.
    fn admit(&mut self, id: SubmissionId) {
        let Some(job) = self
            .jobs
            .get_mut(&id)
            .filter(|job| job.stage == Stage::Held)
        else {
            return;
        };
        job.stage = Stage::Waiting;
        self.turns.push(0, &job.owner.turns, id);
        if let Some(trials) = self.trials.get_mut(&job.owner) {
            remove(&mut trials.held, id);
            trials.admitted += 1;
        }
    }

    /// Admits trial runs until each party has `limit` of them.
    fn admit_trials(&mut self, limit: usize) {
        let admissible = self.trials.values().flat_map(|trials| {
            let free = limit.saturating_sub(trials.admitted);
            trials.held.iter().take(free).copied()
        });
        let mut admissible = Vec::from_iter(admissible);
        admissible.sort_by_key(|id| self.jobs.get(id).map(|job| job.arrival));
        for id in admissible {
            self.admit(id);
        }
    }

    pub(super) fn release(&mut self, id: SubmissionId) {
        self.admit(id);
        self.enqueue(id);
        if let Some(job) = self.jobs.get_mut(&id) {
            job.note = None;
        }
    }

    /// Notes that a waiting submission has a job in the broker's queue.
    fn enqueue(&mut self, id: SubmissionId) {
        let job = self.jobs.get_mut(&id);
        let Some(job) = job.filter(|job| job.stage == Stage::Waiting) else {
            return;
        };
        job.stage = Stage::Queued;
        if job.turn != TurnUse::Upcoming {
            remove(&mut self.due, id);
        }
        self.waiting -= 1;
        self.queued.push_back(id);
    }

    pub(super) fn put_back(&mut self, id: SubmissionId) {
        let is_chosen = |job: &&mut TrackedJob<N>| job.stage == Stage::Queued && job.note.is_some();
        let Some(job) = self.jobs.get_mut(&id).filter(is_chosen) else {
            return;
        };
        job.stage = Stage::Waiting;
        if job.turn != TurnUse::Upcoming {
            self.due.push_front(id);
        }
        self.waiting += 1;
        remove(&mut self.queued, id);
    }

    /// Notes that a judgehost has taken a job, which is no longer in `queued`.
    fn start(&mut self, id: SubmissionId) {
        if let Some(job) = self.jobs.get_mut(&id) {
            job.stage = Stage::Started;
            self.started += 1;
            self.unused_starts += usize::from(job.turn != TurnUse::Skipped);
        }
    }

    pub(super) fn end(&mut self, id: SubmissionId) {
        if remove(&mut self.queued, id) {
            self.start(id);
        }
        let Some(mut job) = self.jobs.remove(&id) else {
            return;
        };
        self.end_trial(id, &job);
        if job.stage.is_deferred() {
            // It was cancelled, so the next job gets its turn.
            self.waiting -= 1;
            self.unused_starts += usize::from(job.turn == TurnUse::Taken);
            remove(&mut self.due, id);
        } else {
            self.started -= 1;
            self.has_progress = true;
            if job.turn == TurnUse::Upcoming {
                job.stage = Stage::Ended;
                job.note = None;
                self.jobs.insert(id, job);
            }
        }
        self.take_turns();
    }

    fn end_trial(&mut self, id: SubmissionId, job: &TrackedJob<N>) {
        let Some(trials) = self.trials.get_mut(&job.owner) else {
            return;
        };
        if !remove(&mut trials.held, id) {
            trials.admitted -= 1;
        }
        if trials.admitted == 0 && trials.held.is_empty() {
            self.trials.remove(&job.owner);
        }
    }

    /// Takes a turn for each job that has started, as one server would have.
    fn take_turns(&mut self) {
        // Without any job, this drops the turns of cancelled submissions.
        while (self.unused_starts > 0 || self.jobs.is_empty())
            && let Some(id) = self.turns.pop(&[0], |id| self.jobs.contains_key(id))
            && let Some(job) = self.jobs.get_mut(&id)
        {
            self.unused_starts -= 1;
            job.turn = TurnUse::Taken;
            match job.stage {
                Stage::Waiting => self.due.push_back(id),
                Stage::Ended => drop(self.jobs.remove(&id)),
                Stage::Held | Stage::Queued | Stage::Started => {}
            }
        }
    }

    /// Gives the turns of paused submissions to the next ones. They stay due, and go first later.
    fn skip_paused(&mut self, is_paused: impl Fn(&N) -> bool) {
        let mut place = 0;
        while let Some(id) = self.due.get(place) {
            place += 1;
            if let Some(job) = self.jobs.get_mut(id)
                && job.turn == TurnUse::Taken
                && job.note.as_ref().is_some_and(&is_paused)
            {
                job.turn = TurnUse::Skipped;
                self.unused_starts += 1;
                self.take_turns();
            }
        }
    }
}

/// Removes an id, which is usually near the front. Returns whether it was there.
fn remove(ids: &mut VecDeque<SubmissionId>, id: SubmissionId) -> bool {
    let place = ids.iter().position(|other| *other == id);
    place.and_then(|place| ids.remove(place)).is_some()
}
