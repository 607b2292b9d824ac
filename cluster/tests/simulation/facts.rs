//! What travels in the simulated cluster: jobs and facts, reduced to what decides.

use std::rc::Rc;

use crate::model::Fact as FactOf;
use cluster::rules::passing::Passed;
use judging::ids::{JudgementId, SubmissionId};
use judging::records::RecordSet;
use judging::submissions::Priority;
use uuid::Uuid;

use crate::core::Core;
use crate::mutation::Mutation;

/// A verdict names the content it is about, so that one about other content is noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) code: u64,
    pub(crate) payload: u64,
}

/// "Internal error": what poison ends with and nothing else.
pub(crate) const INTERNAL_ERROR: u64 = 0;

pub(crate) type Fact = FactOf<Verdict>;

/// Names a fact, the same for every publish of it: its kind, submission and generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct FactId(pub(crate) u8, pub(crate) JudgementId);

impl FactId {
    pub(crate) fn of(fact: &Fact) -> Self {
        match fact {
            FactOf::Accepted { submission, .. } => Self::accepted(*submission),
            FactOf::Judged { judgement, .. } => Self(1, *judgement),
            FactOf::Rejudge { judgement, .. } => Self(2, *judgement),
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

/// The work of one judgement. It carries the whole submission, so it is a fact of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Job {
    pub(crate) judgement: JudgementId,
    pub(crate) payload: u64,
}

/// What a publish carries.
#[derive(Clone, Debug)]
pub(crate) enum Body {
    Job(Job),
    Fact(Fact),
    Record(RecordSet),
}

/// One publish.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    /// Unique per publish.
    pub(crate) nonce: u64,
    pub(crate) body: Body,
    /// Of a job that was passed on.
    pub(crate) history: Option<Passed>,
}

pub(crate) type Shared = Rc<Message>;

impl Message {
    /// How the stream reads it: a job is the acceptance of its submission.
    pub(crate) fn fact(&self) -> Option<Fact> {
        Some(match &self.body {
            Body::Job(job) => FactOf::Accepted {
                submission: job.judgement.submission,
                payload: job.payload,
            },
            Body::Fact(fact) => fact.clone(),
            Body::Record(_) => return None,
        })
    }

    /// What a replica recognises it by.
    pub(crate) fn anchor(&self, core: &Core) -> String {
        match self.fact() {
            Some(fact) if core.broken(Mutation::AnchorNamesFact) => FactId::of(&fact).name(),
            _ => self.nonce.to_string(),
        }
    }
}

/// The acceptance that a fact implies.
pub(crate) fn acceptance(fact: &Fact) -> Fact {
    let (Fact::Accepted { payload, .. }
    | Fact::Judged { payload, .. }
    | Fact::Rejudge { payload, .. }) = fact;
    Fact::Accepted {
        submission: fact.submission(),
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

/// The verdict of whoever gives a judgement up.
pub(crate) fn internal_error(judgement: JudgementId, payload: u64) -> Fact {
    Fact::Judged {
        judgement,
        payload,
        verdict: Verdict {
            code: INTERNAL_ERROR,
            payload,
        },
    }
}

/// A content is hostile (takes its host down with it) when its lowest bit is set.
pub(crate) fn is_poison(payload: u64) -> bool {
    payload & 1 == 1
}

/// Languages: most contents are in one that all hosts have, some in one that only the first host has, a few in nobody's.
pub(crate) const RARE: u64 = 1 << 4;
pub(crate) const NOBODYS: u64 = 2 << 4;

pub(crate) fn can_judge(host: usize, payload: u64) -> bool {
    match payload & 3 << 4 {
        0 => true,
        RARE => host == 0,
        _ => false,
    }
}

/// Whether a content ends as an internal error: nothing else does.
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
