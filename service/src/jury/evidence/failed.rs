//! Shows a learner the first testcase that their submission failed, and the first hint.
//!
//! **Invariants**: The response does not say why there is none. The reason may be a secret contest.
//! `full_feedback` and a hint apply only if both the version that judged and the current one have
//! them, so that an author can withdraw them.

use std::collections::HashMap;

use judging::audiences::Audience;
use judging::ids::SubmissionId;
use judging::judgements::RunReport;
use judging::outputs::{Output, OutputCompleteness, output_attachment};
use judging::packages::{ProblemPackage, Testcase};
use judging::verdicts::Verdict;
use store::SubmissionState;

use super::Inspected;
use super::testcases::{
    READ_STEP, beginning, compared_output, has_expected_output, testcase, unreadable,
};
use crate::jury::views::evidence::{Excerpt, FailedTestcase, FailedTestcaseView, TestcaseHint};
use crate::{Caller, Refusal, Scope, Service};

/// How much of each text is shown. Outside of contests, little more of an output is kept.
const SHOWN_BYTES: usize = 2 << 10;

impl Service {
    /// Returns what the problem shows now of the testcases that a submission failed.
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
        let none = FailedTestcaseView {
            testcase: None,
            hint: None,
        };
        let SubmissionState::Judged(summary) = found.state else {
            return Ok(none);
        };
        if !self.allows_failure_feedback(caller, &found.submission)? {
            return Ok(none);
        }
        let problem = &found.submission.problem;
        let shows_all = self.has_failed_testcase_setting(problem)?;
        let current = match self.version_in_use(caller, problem) {
            Some(hash) => self.package_with_hash(&found.submission, hash).await?,
            None => None,
        };
        let offered = current.as_deref().map(with_feedback).unwrap_or_default();
        if !shows_all && offered.is_empty() {
            return Ok(none);
        }
        let report = self.blocking(move |store| store.judgement(summary.judgement));
        let report = report.await?.ok_or(Refusal::NoSubmission)?;
        if report.provenance.is_none() || !report.runs.iter().any(has_failed) {
            return Ok(none);
        }
        let inspected = Inspected {
            submission: found.submission,
            report,
        };
        let Some(package) = self.package_of(&inspected).await? else {
            return Ok(none);
        };
        let failed = || inspected.report.runs.iter().filter(|run| has_failed(run));
        let in_both_versions = |run: &RunReport| {
            let judged = testcase(&package, run.ordinal).ok()?;
            Some((judged, *offered.get(run.testcase.as_str())?))
        };
        let hint = failed().find_map(|run| {
            let (judged, current) = in_both_versions(run)?;
            let text = hint_of(judged).and(hint_of(current))?;
            Some(TestcaseHint {
                ordinal: run.ordinal,
                name: run.testcase.clone(),
                text: text[..text.floor_char_boundary(SHOWN_BYTES)].to_owned(),
            })
        });
        let is_shown = |run: &&RunReport| match in_both_versions(run) {
            _ if shows_all => true,
            Some((judged, current)) => has_full_feedback(judged) && has_full_feedback(current),
            None => false,
        };
        let Some(run) = failed().find(is_shown).cloned() else {
            return Ok(FailedTestcaseView { hint, ..none });
        };
        let read = supervision::blocking(move || describe(&package, &run)).await;
        let testcase = read.map_err(|error| Refusal::internal(READ_STEP, &error))??;
        Ok(FailedTestcaseView {
            testcase: Some(testcase),
            hint,
        })
    }
}

/// Returns the testcases with `full_feedback` or a hint, by name.
fn with_feedback(package: &ProblemPackage) -> HashMap<&str, &Testcase> {
    let all = package.testcases.iter();
    all.filter(|it| has_full_feedback(it) || hint_of(it).is_some())
        .map(|it| (it.name.as_str(), it))
        .collect()
}

/// Samples have the flag by default. The statement shows them, perhaps in place of secret files.
fn has_full_feedback(testcase: &Testcase) -> bool {
    testcase.full_feedback && !testcase.is_sample
}

fn hint_of(testcase: &Testcase) -> Option<&str> {
    let text = testcase.hint.as_deref()?.trim();
    (!text.is_empty()).then_some(text)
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
