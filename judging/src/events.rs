//! The events in the life of a submission. They are totally ordered, and replaying them rebuilds
//! the whole state.

use serde::{Deserialize, Serialize};

use crate::amendments::Amendment;
use crate::ids::{JudgementId, SubmissionId, Timestamp};
use crate::judgements::{CompileReport, RunReport, VerdictReport};
use crate::submissions::Submission;

/// One event in the life of a submission.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", content = "data", rename_all = "snake_case")]
pub enum Event {
    /// A submission passed admission and is durable.
    SubmissionAccepted(Box<Submission>),
    /// A judgehost started judging the submission.
    JudgingStarted {
        /// The judgement.
        judgement: JudgementId,
        /// Name of the judgehost.
        judgehost: String,
        /// 1 for the first attempt.
        attempt: u32,
        /// The maximum number of testcases to run.
        testcase_count: u32,
    },
    /// Compilation finished.
    Compiled {
        /// The judgement.
        judgement: JudgementId,
        /// The result of the compilation.
        compile: CompileReport,
    },
    /// One testcase was judged.
    RunJudged {
        /// The judgement.
        judgement: JudgementId,
        /// The run without its attachments, which are sent with the verdict.
        run: Box<RunReport>,
    },
    /// The judgement finished. This is the last event of its generation. If there are several, the
    /// first in log order wins.
    Judged(Box<VerdictReport>),
    /// A rejudging was applied, or the jury made a decision. This begins a new generation.
    Amended(Box<Amendment>),
}

impl Event {
    /// The submission this event is about.
    #[must_use]
    pub fn submission(&self) -> SubmissionId {
        match self {
            Self::SubmissionAccepted(submission) => submission.id,
            Self::JudgingStarted { judgement, .. }
            | Self::Compiled { judgement, .. }
            | Self::RunJudged { judgement, .. } => judgement.submission,
            Self::Judged(report) => report.judgement.submission,
            Self::Amended(amendment) => amendment.submission,
        }
    }
}

/// An event with its position in the log.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Sequenced {
    /// The sequence number. It is strictly increasing, but may have gaps.
    pub seq: u64,
    /// When it was appended.
    pub at: Timestamp,
    /// The event.
    pub event: Event,
}
