//! Tracks deferred submissions, which wait for their turn. They are loaded from the store
//! at startup and then updated from the stream.

use std::collections::HashMap;

use judging::ids::SubmissionId;
use judging::submissions::Submission;
use parking_lot::Mutex;
use store::{Store, StoreError};

use super::Route;
use crate::messages::{JobNote, StreamMessage};
use crate::rules::deferral::{Claim, Deferral, Room};
use crate::topology::JobQueue;

/// The deferred submissions.
#[derive(Default)]
pub(crate) struct Turns {
    core: Mutex<Deferral<JobQueue, JobNote>>,
    /// Submissions whose jobs were queued since the sweeper's last call.
    gone_out: Mutex<Vec<SubmissionId>>,
}

impl Turns {
    /// Replaces the state with the deferred submissions in the store.
    pub(super) fn load(&self, store: &Store, route: &Route) -> Result<(), StoreError> {
        let mut notes: HashMap<_, _> = store.deferred()?.into_iter().collect();
        let mut core = Deferral::default();
        for one in store.pending()? {
            let id = one.judgement.submission;
            let note = notes.remove(&id).and_then(|note| JobNote::read(&note));
            let Some(submission) = store.submission(id)? else {
                continue;
            };
            let claim = Claim::of(&submission);
            match note {
                Some(note) => core.deferred(id, &claim, queue_of(&submission, route), note),
                None => core.direct(id, &claim),
            }
        }
        *self.core.lock() = core;
        Ok(())
    }

    /// Records a message that has changed the store.
    pub(super) fn folded(&self, message: &StreamMessage, route: &Route) {
        match message {
            StreamMessage::Accepted(envelope) => {
                let id = envelope.id();
                let head = envelope.head();
                if envelope.deferred {
                    let queue = queue_of(head, route);
                    let note = envelope.job_note();
                    self.core.lock().deferred(id, &Claim::of(head), queue, note);
                } else {
                    self.core.lock().direct(id, &Claim::of(head));
                }
            }
            StreamMessage::Judged(judged) => {
                self.core.lock().judged(judged.report.judgement.submission);
            }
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

    /// Records that the jobs of these submissions are queued.
    pub(super) fn released(&self, submissions: &[SubmissionId]) {
        let mut core = self.core.lock();
        submissions.iter().for_each(|id| core.released(*id));
        drop(core);
        self.gone_out.lock().extend_from_slice(submissions);
    }

    /// Returns the submissions whose jobs were queued since the last call.
    pub(crate) fn gone_out(&self) -> Vec<SubmissionId> {
        std::mem::take(&mut self.gone_out.lock())
    }

    /// Returns whether a submission is still deferred.
    pub(crate) fn holds(&self, id: SubmissionId) -> bool {
        self.core.lock().holds(id)
    }

    /// Counts the waiting submissions for each job queue.
    pub(crate) fn waiting(&self) -> Vec<(JobQueue, usize)> {
        self.core.lock().waiting()
    }

    /// Chooses the submissions to release; see [`Deferral::choose`].
    pub(crate) fn choose(
        &self,
        queue: JobQueue,
        room: Room,
        may: impl Fn(&JobNote) -> bool,
    ) -> Vec<(SubmissionId, JobNote)> {
        self.core.lock().choose(queue, room, may)
    }

    /// Puts back a chosen submission whose job could not be published.
    pub(crate) fn put_back(&self, id: SubmissionId) {
        self.core.lock().put_back(id);
    }
}

fn queue_of(submission: &Submission, route: &Route) -> JobQueue {
    JobQueue::of(route(submission).pool, submission)
}
