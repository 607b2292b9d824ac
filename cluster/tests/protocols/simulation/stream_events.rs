//! The jobs and events of the simulated cluster, reduced to the fields that affect decisions.

use std::rc::Rc;

use crate::model::StreamEvent as StreamEventOf;
use cluster::rules::passing::PassingHistory;
use judging::ids::{JudgementId, SubmissionId};
use judging::records::RecordSet;
use judging::submissions::Priority;
use uuid::Uuid;

/// A verdict includes the judged content, so that a verdict about other content is detected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) code: u64,
    pub(crate) payload: u64,
}

/// The code of an internal error, which only submissions that cannot be judged may get.
pub(crate) const INTERNAL_ERROR: u64 = 0;

pub(crate) type StreamEvent = StreamEventOf<Verdict>;

/// Identifies an event by its kind, submission and generation. It is the same for every publish of
/// that event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct EventId(pub(crate) u8, pub(crate) JudgementId);

impl EventId {
    pub(crate) fn of(stream_event: &StreamEvent) -> Self {
        match stream_event {
            StreamEventOf::Accepted { submission, .. } => Self::accepted(*submission),
            StreamEventOf::Judged { judgement, .. } => Self(1, *judgement),
            StreamEventOf::Amended(amendment) => Self(
                2,
                JudgementId {
                    submission: amendment.submission,
                    generation: amendment.at.0 as u32,
                },
            ),
        }
    }

    pub(crate) fn accepted(submission: SubmissionId) -> Self {
        Self(0, first(submission))
    }

    pub(crate) fn is_verdict(self) -> bool {
        self.0 == 1
    }

    pub(crate) fn name(self) -> String {
        format!("{}.{}", self.0, self.1)
    }
}

/// The job for one judgement. It carries the whole submission, so it also serves as an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Job {
    pub(crate) judgement: JudgementId,
    pub(crate) payload: u64,
}

/// The body of a message.
#[derive(Clone, Debug)]
pub(crate) enum Body {
    Job(Job),
    StreamEvent(StreamEvent),
    Record(RecordSet),
}

/// One publish.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    /// Unique per publish.
    pub(crate) nonce: u64,
    pub(crate) body: Body,
    /// The history of a job that was passed on.
    pub(crate) history: Option<PassingHistory>,
}

pub(crate) type Shared = Rc<Message>;

impl Message {
    /// Returns the message as a stream event. A job counts as the acceptance of its submission.
    pub(crate) fn stream_event(&self) -> Option<StreamEvent> {
        Some(match &self.body {
            Body::Job(job) => StreamEventOf::Accepted {
                submission: job.judgement.submission,
                payload: job.payload,
            },
            Body::StreamEvent(stream_event) => stream_event.clone(),
            Body::Record(_) => return None,
        })
    }

    /// Returns the anchor by which a replica recognises the message.
    pub(crate) fn anchor(&self) -> String {
        self.nonce.to_string()
    }
}

/// Returns the acceptance that a verdict implies, and any other event unchanged.
pub(crate) fn acceptance(stream_event: &StreamEvent) -> StreamEvent {
    let (StreamEvent::Accepted { payload, .. } | StreamEvent::Judged { payload, .. }) =
        stream_event
    else {
        return stream_event.clone();
    };
    StreamEvent::Accepted {
        submission: stream_event.submission(),
        payload: *payload,
    }
}

pub(crate) fn submission(number: u64) -> SubmissionId {
    SubmissionId(Uuid::from_u128(u128::from(number) + 1))
}

pub(crate) fn first(submission: SubmissionId) -> JudgementId {
    JudgementId {
        submission,
        generation: 1,
    }
}

/// Builds the verdict for a judgement that is given up.
pub(crate) fn internal_error(judgement: JudgementId, payload: u64) -> StreamEvent {
    StreamEvent::Judged {
        judgement,
        payload,
        verdict: Verdict {
            code: INTERNAL_ERROR,
            payload,
        },
    }
}

/// A payload whose lowest bit is set crashes its host.
pub(crate) fn is_poison(payload: u64) -> bool {
    payload & 1 == 1
}

/// Language bits. Most payloads use a language that all hosts have, some use one that only the
/// first host has, and a few use one that no host has.
pub(crate) const RARE: u64 = 1 << 4;
pub(crate) const NOBODYS: u64 = 2 << 4;

pub(crate) fn can_judge(host: usize, payload: u64) -> bool {
    match payload & 3 << 4 {
        0 => true,
        RARE => host == 0,
        _ => false,
    }
}

/// Returns whether a payload must end as an internal error. No other payload may.
pub(crate) fn is_hopeless(payload: u64) -> bool {
    is_poison(payload) || payload & NOBODYS != 0
}

pub(crate) fn priority(payload: u64) -> Priority {
    match payload >> 8 & 3 {
        0 => Priority::High,
        1 => Priority::Low,
        _ => Priority::Normal,
    }
}
