//! Shows a learner the first testcase that their submission failed.
//!
//! **Invariant**: the response does not say why there is none. The reason may be a secret contest.

use judging::audiences::Audience;
use judging::ids::SubmissionId;
use judging::judgements::RunReport;
use judging::outputs::{Output, OutputCompleteness, output_attachment};
use judging::packages::ProblemPackage;
use judging::verdicts::Verdict;
use store::SubmissionState;

use super::Inspected;
use super::testcases::{
    READ_STEP, beginning, compared_output, has_expected_output, testcase, unreadable,
};
use crate::jury::views::evidence::{Excerpt, FailedTestcase, FailedTestcaseView};
use crate::{Caller, Refusal, Scope, Service};

/// How much of each text is shown. Outside of contests, little more of an output is kept.
const SHOWN_BYTES: usize = 2 << 10;

impl Service {
    /// Returns the first testcase that a submission failed, if its problem shows that now.
    pub async fn failed_testcase(
        &self,
        caller: &Caller,
        id: SubmissionId,
    ) -> Result<FailedTestcaseView, Refusal> {
        caller.require_scope(Scope::Read)?;
        let (found, visibility) = self.find(caller, id)?;
        if visibility.audience < Audience::Owner {
            return Err(caller.may_not("see the testcases of the submissions of others"));
        }
        let none = FailedTestcaseView { testcase: None };
        let SubmissionState::Judged(summary) = found.state else {
            return Ok(none);
        };
        if !self.shows_failed_testcase(caller, &found.submission)? {
            return Ok(none);
        }
        let report = self.blocking(move |store| store.judgement(summary.judgement));
        let report = report.await?.ok_or(Refusal::NoSubmission)?;
        if report.provenance.is_none() {
            return Ok(none);
        }
        let Some(run) = report.runs.iter().find(|run| has_failed(run)).cloned() else {
            return Ok(none);
        };
        let inspected = Inspected {
            submission: found.submission,
            report,
        };
        let Some(package) = self.package_of(&inspected).await? else {
            return Ok(none);
        };
        let read = supervision::blocking(move || describe(&package, &run)).await;
        let testcase = read.map_err(|error| Refusal::internal(READ_STEP, &error))??;
        Ok(FailedTestcaseView {
            testcase: Some(testcase),
        })
    }
}

fn has_failed(run: &RunReport) -> bool {
    match run.verdict {
        Verdict::Ac => run.details.is_partial,
        Verdict::Je => false,
        _ => true,
    }
}

/// Blocks.
fn describe(package: &ProblemPackage, run: &RunReport) -> Result<FailedTestcase, Refusal> {
    let files = testcase(package, run.ordinal)?;
    let read = |path| {
        let (excerpt, _) = beginning(path, SHOWN_BYTES as u64).map_err(unreadable)?;
        Ok::<_, Refusal>(excerpt)
    };
    let answer = has_expected_output(package).then(|| read(&files.answer));
    // A program could print the code that the package includes with it.
    let output = compared_output(package, Some(run)).filter(|_| package.includes.is_empty());
    Ok(FailedTestcase {
        ordinal: run.ordinal,
        name: run.testcase.clone(),
        verdict: run.verdict.to_string(),
        input: read(&files.input)?,
        answer: answer.transpose()?,
        output: output.map(shortened),
    })
}

fn shortened(output: Output<'_>) -> Excerpt {
    let Some(start) = output.content.get(..SHOWN_BYTES) else {
        return output.into();
    };
    let is_cut = output.kept == OutputCompleteness::Cut || start.len() < output.content.len();
    // This removes a character that the cut has split.
    let content = output_attachment("", start.to_vec(), is_cut).content;
    Output {
        content: &content,
        kept: if is_cut {
            OutputCompleteness::Cut
        } else {
            OutputCompleteness::Whole
        },
    }
    .into()
}
