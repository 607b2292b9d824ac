//! The invariants that must hold during and after a run. The first violation ends the run.

use std::collections::{BTreeMap, BTreeSet};

use judging::amendments::Amendment;
use judging::ids::{JudgementId, SubmissionId};

use crate::simulation::broker::Queue;
use crate::simulation::stream_events::{
    Body, EventId, INTERNAL_ERROR, Message, StreamEvent, Verdict, is_hopeless, is_poison,
};

/// Records the ground truth of a run and detects violations.
#[derive(Debug, Default)]
pub(crate) struct Check {
    /// The first violation.
    pub(crate) breach: Option<String>,
    /// Submissions that got a 202 response, with the acknowledged content.
    pub(crate) accepted: BTreeMap<SubmissionId, u64>,
    /// The amendments of rejudgings whose application was acknowledged.
    pub(crate) amendments: Vec<Amendment>,
    /// The first verdict any client could see.
    pub(crate) visible: BTreeMap<JudgementId, Verdict>,
    /// Events that some replica has had on disk at some point.
    pub(crate) ever_durable: BTreeSet<EventId>,
    /// Judgements whose verdict was stored in a queue or the stream, with the judged content.
    judged: BTreeSet<(JudgementId, u64)>,
    /// Jobs that were stored in a job queue, by submission and content.
    queued: BTreeSet<(SubmissionId, u64)>,
    /// The number of copies of each job in queues, including unacknowledged ones.
    copies: BTreeMap<(JudgementId, u64), u64>,
    /// For each key, the latest write that some replica has had on disk.
    pub(crate) records: crate::simulation::records::Records,
    pub(crate) counts: Counts,
}

/// Statistics of a run, for the summary.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    pub(crate) accepted: u64,
    pub(crate) faults: u64,
    pub(crate) redelivered: u64,
    pub(crate) passed: u64,
    pub(crate) dead: u64,
    pub(crate) resends: u64,
    pub(crate) histories: u64,
    pub(crate) snapshots: u64,
    pub(crate) duplicates: u64,
    pub(crate) records: u64,
}

impl Check {
    pub(crate) fn fail(&mut self, breach: impl FnOnce() -> String) {
        if self.breach.is_none() {
            self.breach = Some(breach());
        }
    }

    /// The broker stored a message in a queue or in the stream.
    pub(crate) fn stored(&mut self, message: &Message) {
        match &message.body {
            Body::StreamEvent(StreamEvent::Judged {
                judgement, payload, ..
            }) => {
                self.judged.insert((*judgement, *payload));
            }
            Body::StreamEvent(_) | Body::Job(_) | Body::Record(_) => {}
        }
    }

    /// A queue stored a message.
    pub(crate) fn queued(&mut self, message: &Message) {
        self.stored(message);
        if let Body::Job(job) = &message.body {
            self.queued.insert((job.judgement.submission, job.payload));
            *self.copies.entry((job.judgement, job.payload)).or_default() += 1;
        }
    }

    /// A job may be acknowledged only once its verdict is stored, or while a queue has another copy
    /// of it.
    pub(crate) fn acknowledged(&mut self, queue: Queue, message: &Message) {
        let Body::Job(job) = &message.body else {
            return;
        };
        let name = (job.judgement, job.payload);
        let left = self.copies.entry(name).or_default();
        *left = left.saturating_sub(1);
        if *left == 0 && !self.judged.contains(&name) {
            self.fail(|| {
                format!("a job of {queue:?} was acknowledged without a stored verdict: {job:?}")
            });
        }
    }

    pub(crate) fn dead_lettered(&mut self, message: &Message) {
        self.counts.dead += 1;
        if let Body::Job(job) = &message.body
            && !is_poison(job.payload)
        {
            self.fail(|| format!("an innocent was dead-lettered: {job:?}"));
        }
    }

    /// Checks a 202 response. The gateway must have this content on disk (`durable`), and no other
    /// content may have got a 202 with the same id. If the gateway published the submission itself
    /// (`own`), the job must have been queued. Otherwise the sweeper ensures that.
    pub(crate) fn answered(
        &mut self,
        submission: SubmissionId,
        payload: u64,
        durable: Option<u64>,
        own: bool,
    ) {
        if durable != Some(payload) {
            self.fail(|| {
                format!("202 for {submission} with {payload}, but durable is {durable:?}")
            });
        }
        if own && !self.queued.contains(&(submission, payload)) {
            self.fail(|| format!("202 for {submission}, but no queue ever took its job"));
        }
        let before = *self.accepted.entry(submission).or_insert_with(|| {
            self.counts.accepted += 1;
            payload
        });
        if before != payload {
            self.fail(|| format!("202 for two contents of {submission}: {before} and {payload}"));
        }
    }

    /// Checks a verdict that a client can see at some gateway. It must equal the verdict that any
    /// client saw before, and may be an internal error only if the submission cannot be judged.
    pub(crate) fn visible(&mut self, judgement: JudgementId, verdict: Verdict) {
        let first = *self.visible.entry(judgement).or_insert(verdict);
        if first != verdict {
            self.fail(|| format!("the verdict of {judgement} was {first:?} and is {verdict:?}"));
        }
        if (verdict.code == INTERNAL_ERROR) != is_hopeless(verdict.payload) {
            self.fail(|| {
                format!(
                    "only what nobody can judge ends as an internal error, but {judgement}: {verdict:?}"
                )
            });
        }
    }
}

impl Counts {
    pub(crate) fn add(&mut self, other: Self) {
        self.accepted += other.accepted;
        self.faults += other.faults;
        self.redelivered += other.redelivered;
        self.passed += other.passed;
        self.dead += other.dead;
        self.resends += other.resends;
        self.histories += other.histories;
        self.snapshots += other.snapshots;
        self.duplicates += other.duplicates;
        self.records += other.records;
    }
}
