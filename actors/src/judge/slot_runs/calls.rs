//! Judges a finished run of a function problem by the value that the function returned.

use judging::functions::CUSTOM_TESTCASE;
use judging::judgements::{Attachment, RunReport};
use judging::rules::RunVerdict;
use judging::validators::Decision;
use judging::verdicts::Verdict;
use sandboxes::outcome::Outcome;

use super::SlotRuns;
use crate::judge::errors::{AttemptError, RunError};
use crate::judge::feedback::Feedback;
use crate::judge::function::{Call, unless_invalid};
use crate::judge::pass::{PassEnding, Turn};
use crate::judge::traces::Trace;

/// How much of the returned values is kept for display: for one sample, and for all together.
const SAMPLE_BYTES: u64 = 8 << 10;
const SAMPLES_BYTES: u64 = 256 << 10;

impl SlotRuns<'_> {
    /// Returns how the pass ended and, for a sample, the returned value. `failed` is the verdict of
    /// a run that failed. Afterwards, `outcome` has only what the submission itself printed. The
    /// value for a secret testcase is added to `traces`.
    pub(super) async fn judge_call(
        &mut self,
        call: &Call,
        turn: &Turn<'_>,
        outcome: &mut Outcome,
        failed: Option<RunVerdict>,
        traces: &mut Vec<Trace>,
    ) -> Result<(PassEnding, Option<Attachment>), RunError> {
        let unreadable = |error| RunError::Attempt(AttemptError::Output(error));
        let returned = call
            .take_result(outcome, turn.files)
            .await
            .map_err(unreadable)?;
        let ending = match (failed, returned.value(), &mut self.validators) {
            (Some(failed), ..) => PassEnding::Failed(failed),
            (None, Err(rejected), _) => *rejected,
            (None, Ok(_), _) if call.custom.is_some() => {
                PassEnding::Judged(Decision::Accept, Feedback::default())
            }
            (None, Ok(value), Some(validators)) => {
                let (decision, feedback) = validators.judge(turn, value).await?;
                PassEnding::Judged(decision, feedback)
            }
            (None, Ok(value), None) => {
                let compared = call.compare(value, turn.testcase, turn.files).await;
                compared.map_err(unreadable)?
            }
        };
        let ending = self.prepared.explain_rejection(ending, outcome);
        let ending = unless_invalid(self.prepared.package, turn.testcase, ending).await;
        let kept = match turn.testcase.is_sample {
            true => returned.kept(self.kept_bytes()).map_err(unreadable)?,
            false => {
                traces.extend(returned.shown().cloned().map(Trace::return_value));
                None
            }
        };
        Ok((ending.map_err(unreadable)?, kept))
    }

    fn kept_bytes(&self) -> u64 {
        let samples = self.prepared.package.sample_indexes().count() as u64;
        SAMPLE_BYTES.min(SAMPLES_BYTES / samples.max(1))
    }
}

/// Marks a run on the user's own arguments, for which there is no expected value.
pub(super) fn mark_custom(report: &mut RunReport) {
    CUSTOM_TESTCASE.clone_into(&mut report.testcase);
    report.score = None;
    if report.verdict == Verdict::Ac {
        "the function returned; its result was not compared".clone_into(&mut report.message);
    }
}
