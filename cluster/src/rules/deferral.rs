//! Decides which deferred submissions get a job next. While the job queues are full, submissions
//! are accepted but wait here without a job.
//!
//! Each job queue has a `TurnQueue`, as on one server. Every submission enters it on arrival, and
//! one turn is taken whenever a judgehost takes a job. It therefore follows the order in which one
//! server would start the jobs. The broker's queue cannot be reordered, so it gets only the few
//! jobs that are next. Every gateway keeps this state, and the leader queues the jobs.
//!
//! **Invariants**: a job starts at most as many places later than on one server as the broker's
//! queue is long. A gateway never chooses a submission twice. A waiting submission is removed only
//! when it has a job or a verdict.

mod line;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::hash::Hash;

use actors::job_source::TurnOwner;
use judging::ids::SubmissionId;
use judging::submissions::Submission;

use self::line::Line;
use super::window::QueueLoad;

/// For whom a submission counts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JobOwner {
    /// Whose turns it uses.
    pub turns: TurnOwner,
    /// Whether it is a trial run, of which a party may not have one on every slot.
    pub leaves_slot: bool,
}

impl JobOwner {
    /// Returns the owner of a submission.
    #[must_use]
    pub fn of(submission: &Submission) -> Self {
        Self {
            turns: TurnOwner::of(submission),
            leaves_slot: submission.extras.leaves_slot,
        }
    }
}

/// The unfinished submissions. `Q` identifies a job queue, and `N` is the metadata that a job needs
/// in addition to its submission.
#[derive(Clone, Debug)]
pub struct DeferredJobs<Q, N> {
    lines: HashMap<Q, Line<N>>,
    queues: HashMap<SubmissionId, Q>,
}

impl<Q, N> Default for DeferredJobs<Q, N> {
    fn default() -> Self {
        Self {
            lines: HashMap::new(),
            queues: HashMap::new(),
        }
    }
}

impl<Q: Copy + Eq + Hash, N: Clone> DeferredJobs<Q, N> {
    /// Records a submission. It is deferred if it has a note, and otherwise has a job already.
    pub fn record_accepted(
        &mut self,
        id: SubmissionId,
        owner: JobOwner,
        queue: Q,
        note: Option<N>,
    ) {
        if self.queues.contains_key(&id) {
            return;
        }
        self.queues.insert(id, queue);
        let line = self.lines.entry(queue).or_insert_with(Line::new);
        line.add(id, owner, note);
    }

    /// Records that some gateway has queued a submission's job.
    pub fn record_released(&mut self, id: SubmissionId) {
        if let Some(line) = self.line_of(id) {
            line.release(id);
        }
    }

    /// Records that a submission has a verdict.
    pub fn record_judged(&mut self, id: SubmissionId) {
        if let Some(line) = self.line_of(id) {
            line.end(id);
        }
        self.queues.remove(&id);
    }

    /// Records that a job queue has `ready` jobs, and `slots` slots that serve it.
    pub fn record_depth(&mut self, queue: Q, ready: usize, slots: usize) -> QueueLoad {
        let line = self.lines.entry(queue).or_insert_with(Line::new);
        line.record_depth(ready, slots)
    }

    /// Chooses up to `places` submissions for a job queue, among those that are not paused. They
    /// count as having a job from now on.
    pub fn take_next_batch(
        &mut self,
        queue: Q,
        places: usize,
        is_paused: impl Fn(&N) -> bool,
    ) -> Vec<(SubmissionId, N)> {
        let line = self.lines.get_mut(&queue);
        line.map_or_default(|line| line.choose(places, is_paused))
    }

    /// Returns a chosen submission to its old position, because its job could not be published.
    pub fn put_back(&mut self, id: SubmissionId) {
        if let Some(line) = self.line_of(id) {
            line.put_back(id);
        }
    }

    /// Returns whether a submission is waiting or its job is being published.
    #[must_use]
    pub fn contains(&self, id: SubmissionId) -> bool {
        let line = self.queues.get(&id).and_then(|queue| self.lines.get(queue));
        line.is_some_and(|line| line.is_unreleased(id))
    }

    /// Returns the newest submission of a party that waits for a job queue.
    #[must_use]
    pub fn newest_waiting(&self, queue: Q, owner: &JobOwner) -> Option<SubmissionId> {
        self.lines.get(&queue)?.newest_waiting(owner)
    }

    /// Counts the waiting submissions of each job queue that has some.
    #[must_use]
    pub fn waiting_counts(&self) -> Vec<(Q, usize)> {
        let lines = self.lines.iter().filter(|(_, line)| line.waiting > 0);
        lines.map(|(queue, line)| (*queue, line.waiting)).collect()
    }

    fn line_of(&mut self, id: SubmissionId) -> Option<&mut Line<N>> {
        self.lines.get_mut(self.queues.get(&id)?)
    }
}
