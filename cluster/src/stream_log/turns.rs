//! Tracks deferred submissions, which wait for their turn. They are loaded from the store
//! at startup and then updated from the stream.

use std::collections::HashMap;

use judging::ids::SubmissionId;
use judging::submissions::Submission;
use parking_lot::Mutex;
use store::{Store, StoreError};

use super::JobAssigner;
use crate::messages::{JobMetadata, StreamMessage};
use crate::rules::deferral::{DeferredJobs, JobOwner};
use crate::rules::window::QueueLoad;
use crate::topology::JobQueue;

/// The deferred submissions.
#[derive(Default)]
pub(crate) struct Turns {
    core: Mutex<DeferredJobs<JobQueue, JobMetadata>>,
    /// Submissions whose jobs were queued since the sweeper's last call.
    gone_out: Mutex<Vec<SubmissionId>>,
}

impl Turns {
    /// Replaces the state with the deferred submissions in the store.
    pub(super) fn load(&self, store: &Store, route: &JobAssigner) -> Result<(), StoreError> {
        let mut notes: HashMap<_, _> = store.deferred_submissions()?.into_iter().collect();
        let mut core = DeferredJobs::default();
        for one in store.pending_judgements()? {
            let id = one.judgement.submission;
            let note = notes.remove(&id).and_then(|note| JobMetadata::read(&note));
            let Some(submission) = store.submission(id)? else {
                continue;
            };
            let queue = queue_of(&submission, route);
            core.record_accepted(id, JobOwner::of(&submission), queue, note);
        }
        *self.core.lock() = core;
        Ok(())
    }

    /// Records a message that has changed the store.
    pub(super) fn folded(&self, message: &StreamMessage, route: &JobAssigner) {
        match message {
            StreamMessage::Accepted(envelope) => {
                let id = envelope.id();
                let head = envelope.without_files();
                let queue = queue_of(head, route);
                let note = envelope.deferred.then(|| envelope.job_metadata());
                self.core
                    .lock()
                    .record_accepted(id, JobOwner::of(head), queue, note);
            }
            StreamMessage::Judged(judged) => self.forget(judged.report.judgement.submission),
            StreamMessage::Released(_)
            | StreamMessage::Results(_)
            | StreamMessage::Start(_)
            | StreamMessage::Skip(_)
            | StreamMessage::ExpiryStart(_)
            | StreamMessage::Expiry(_)
            | StreamMessage::Commit(_)
            | StreamMessage::CommitPart(_)
            | StreamMessage::Artifact(_)
            | StreamMessage::Amended(_)
            | StreamMessage::Record(_)
            | StreamMessage::Progress(_) => {}
        }
    }

    /// Removes a submission that needs no job any more.
    pub(crate) fn forget(&self, id: SubmissionId) {
        self.core.lock().record_judged(id);
    }

    /// Records that the jobs of these submissions are queued.
    pub(super) fn released(&self, submissions: &[SubmissionId]) {
        let mut core = self.core.lock();
        submissions.iter().for_each(|id| core.record_released(*id));
        drop(core);
        self.gone_out.lock().extend_from_slice(submissions);
    }

    /// Returns the submissions whose jobs were queued since the last call.
    pub(crate) fn gone_out(&self) -> Vec<SubmissionId> {
        std::mem::take(&mut self.gone_out.lock())
    }

    /// Returns whether a submission is still deferred.
    pub(crate) fn holds(&self, id: SubmissionId) -> bool {
        self.core.lock().contains(id)
    }

    /// Returns the newest submission of a party that waits for a job queue.
    pub(crate) fn newest_waiting(&self, queue: JobQueue, party: &JobOwner) -> Option<SubmissionId> {
        self.core.lock().newest_waiting(queue, party)
    }

    /// Counts the waiting submissions for each job queue.
    pub(crate) fn waiting(&self) -> Vec<(JobQueue, usize)> {
        self.core.lock().waiting_counts()
    }

    /// See [`DeferredJobs::record_depth`].
    pub(crate) fn record_depth(&self, queue: JobQueue, ready: usize, slots: usize) -> QueueLoad {
        self.core.lock().record_depth(queue, ready, slots)
    }

    /// Chooses the submissions to release; see [`DeferredJobs::take_next_batch`].
    pub(crate) fn choose(
        &self,
        queue: JobQueue,
        places: usize,
        is_paused: impl Fn(&JobMetadata) -> bool,
    ) -> Vec<(SubmissionId, JobMetadata)> {
        self.core.lock().take_next_batch(queue, places, is_paused)
    }

    /// Puts back a chosen submission whose job could not be published.
    pub(crate) fn put_back(&self, id: SubmissionId) {
        self.core.lock().put_back(id);
    }
}

fn queue_of(submission: &Submission, route: &JobAssigner) -> JobQueue {
    JobQueue::of(route(submission).pool, submission)
}
