//! One pass over a testcase: a run whose output is judged afterwards, or an interaction. Both take
//! a [`Turn`] and give a [`Pass`]; `slot_runs/passes.rs` decides whether there is another.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use judging::evidence::Evidence;
use judging::judgements::Attachment;
use judging::packages::Testcase;
use judging::rules::RunVerdict;
use judging::validators::Decision;
use sandboxes::sandbox::PlacedFile;

use super::feedback::Feedback;
use super::traces::Trace;
use crate::problems::OpenTestcase;

/// The input of a pass.
#[derive(Clone)]
pub(super) struct Turn<'a> {
    pub(super) testcase: &'a Testcase,
    pub(super) files: &'a Arc<OpenTestcase>,
    /// 1 for the first pass; most problems have no other.
    pub(super) number: u32,
    /// The input of the submission and of its validators: the testcase's in the first pass, then
    /// what the validator wrote into `nextpass.in`.
    pub(super) input: Arc<File>,
    /// The files that the submission has written in this pass, if its validators get them.
    pub(super) written: Option<Arc<[PlacedFile]>>,
}

impl<'a> Turn<'a> {
    /// The first pass over a testcase.
    pub(super) fn first(testcase: &'a Testcase, files: &'a Arc<OpenTestcase>) -> Self {
        Self {
            testcase,
            files,
            number: 1,
            input: Arc::clone(&files.input),
            written: None,
        }
    }
}

/// The result of one pass.
pub(super) struct Pass {
    /// How the submission ran.
    pub(super) evidence: Evidence,
    /// The part of its wall time that the host withheld.
    pub(super) withheld: Duration,
    /// How the pass ended.
    pub(super) ending: PassEnding,
    /// Files for staff.
    pub(super) attachments: Vec<Attachment>,
    /// What the submission wrote, and what validators wrote whose feedback is not in `ending`.
    pub(super) traces: Vec<Trace>,
    /// The measurements of a first run, if the run was repeated.
    pub(super) first_measurement: Option<Evidence>,
}

impl Pass {
    /// Creates a pass that left nothing for staff.
    pub(super) fn new(evidence: Evidence, ending: PassEnding) -> Self {
        Self {
            evidence,
            ending,
            attachments: Vec::new(),
            traces: Vec::new(),
            first_measurement: None,
            withheld: Duration::ZERO,
        }
    }
}

/// How a pass ended.
pub(super) enum PassEnding {
    /// The submission's run failed, so its output was not validated.
    Failed(RunVerdict),
    /// The decision and the feedback of the validators.
    Judged(Decision, Feedback),
}
