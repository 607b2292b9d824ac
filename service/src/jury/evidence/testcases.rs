//! Assembles the evidence of one testcase from the stored run and the problem's files.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use judging::diffs::{TextPrefix, diff};
use judging::ids::SubmissionId;
use judging::judgements::{Attachment, RunReport};
use judging::outputs::{
    JURY_PREFIX, Output, OutputCompleteness, RETURN_VALUE, STDERR, STDOUT, VALIDATOR_PREFIX,
    output_attachment,
};
use judging::packages::{ProblemPackage, Testcase};

use super::gone;
use crate::jury::views::evidence::{Excerpt, TestcaseEvidence};
use crate::submissions::views::shapes::RunView;
use crate::{Caller, DownloadBody, FileDownload, Refusal, Scope, Service};

/// How much of an input or an answer is shown.
const EXCERPT_BYTES: u64 = 64 << 10;
const NO_TESTCASE: Refusal = Refusal::NoSuch("testcase");
pub(super) const READ_STEP: &str = "read a testcase";

/// A file of a testcase.
#[derive(Clone, Copy, Debug)]
pub enum TestcaseFile {
    Input,
    Answer,
}

impl Service {
    /// Returns the evidence of a testcase. The jury's rerun is used if `prefers_rerun` is set, or
    /// if the judgement skipped the testcase.
    pub async fn testcase_evidence(
        &self,
        caller: &Caller,
        id: SubmissionId,
        generation: Option<u32>,
        ordinal: u32,
        prefers_rerun: bool,
    ) -> Result<TestcaseEvidence, Refusal> {
        let mut inspected = self
            .judgement_for_jury(caller, id, generation, Scope::Read)
            .await?;
        let version = inspected.version()?;
        let package = self.package_of(&inspected).await?;
        let among = |runs: Vec<RunReport>| runs.into_iter().find(|it| it.ordinal == ordinal);
        let own = among(std::mem::take(&mut inspected.report.runs));
        let rerun = match own.is_none() || prefers_rerun {
            true => self
                .latest_rerun(&inspected)
                .await?
                .and_then(|it| among(it.report?.runs)),
            false => None,
        };
        let is_rerun = rerun.is_some();
        let run = rerun.or(own);
        let exists = match &package {
            Some(package) => testcase(package, ordinal).is_ok(),
            None => (1..=inspected.report.testcase_count).contains(&ordinal),
        };
        if !exists && run.is_none() {
            return Err(NO_TESTCASE);
        }
        let mut view = TestcaseEvidence {
            submission_id: id.to_string(),
            generation: inspected.report.judgement.generation,
            ordinal,
            testcase: run.as_ref().map(|it| it.testcase.clone()),
            package: version.to_string(),
            package_available: package.is_some(),
            rerun: is_rerun,
            run: run.as_ref().map(RunView::from),
            input: None,
            answer: None,
            output: output(run.as_ref(), STDOUT).map(Into::into),
            stderr: output(run.as_ref(), STDERR).map(Into::into),
            return_value: output(run.as_ref(), RETURN_VALUE).map(Into::into),
            validator: run.iter().flat_map(of_validators).collect(),
            diff: None,
            notes: Vec::from_iter(why_missing(run.as_ref(), is_rerun).map(str::to_owned)),
        };
        let Some(package) = package else {
            view.notes.push(gone(version));
            return Ok(view);
        };
        let completed = supervision::blocking(move || {
            add_files(&mut view, &package, run.as_ref()).map(|()| view)
        });
        completed
            .await
            .map_err(|error| Refusal::internal(READ_STEP, &error))?
    }

    /// Opens the input or the answer of a testcase. Also returns the testcase's name.
    pub async fn testcase_file(
        &self,
        caller: &Caller,
        id: SubmissionId,
        generation: Option<u32>,
        ordinal: u32,
        wanted: TestcaseFile,
    ) -> Result<(String, FileDownload), Refusal> {
        let inspected = self
            .judgement_for_jury(caller, id, generation, Scope::Read)
            .await?;
        let version = inspected.version()?;
        let package = self.package_of(&inspected).await?;
        let package = package.ok_or_else(|| Refusal::Conflict(gone(version)))?;
        let found = testcase(&package, ordinal)?;
        let path = match wanted {
            TestcaseFile::Input => &found.input,
            TestcaseFile::Answer => &found.answer,
        };
        let file = tokio::fs::File::open(path).await.map_err(unreadable)?;
        let bytes = file.metadata().await.map_err(unreadable)?.len();
        let file = FileDownload {
            media_type: "application/octet-stream",
            body: DownloadBody::File(file, bytes),
        };
        Ok((found.name.clone(), file))
    }
}

pub(super) fn testcase(package: &ProblemPackage, ordinal: u32) -> Result<&Testcase, Refusal> {
    let index = (ordinal as usize).wrapping_sub(1);
    package.testcases.get(index).ok_or(NO_TESTCASE)
}

pub(super) fn unreadable(error: io::Error) -> Refusal {
    match error.kind() {
        // Files in a configured directory can be removed while the server runs.
        io::ErrorKind::NotFound => {
            Refusal::Conflict("the files of this testcase were removed".to_owned())
        }
        _ => Refusal::internal(READ_STEP, &error),
    }
}

/// Returns an output of the program. For a sample, it is the one that its owner may see too.
fn output<'a>(run: Option<&'a RunReport>, name: &str) -> Option<Output<'a>> {
    let found = run?
        .output(&[JURY_PREFIX, name].concat())
        .or(run?.output(name));
    found.filter(|it| it.kept != OutputCompleteness::Expired)
}

fn of_validators(run: &RunReport) -> impl Iterator<Item = Excerpt> {
    run.outputs().filter_map(|(name, output)| {
        let name = name
            .strip_prefix(JURY_PREFIX)?
            .strip_prefix(VALIDATOR_PREFIX)?;
        (output.kept != OutputCompleteness::Expired).then(|| Excerpt {
            name: Some(name.to_owned()),
            ..output.into()
        })
    })
}

/// Says why outputs are missing, and how to get them.
fn why_missing(run: Option<&RunReport>, is_rerun: bool) -> Option<&'static str> {
    let Some(run) = run else {
        return Some("this testcase was not run; run the remaining testcases to see its output");
    };
    if run
        .outputs()
        .any(|(_, it)| it.kept == OutputCompleteness::Expired)
    {
        return Some("large outputs have expired; run the remaining testcases to get them again");
    }
    (!is_rerun && run.outputs().next().is_none())
        .then_some("no output was kept; run the remaining testcases to get it")
}

/// Adds the input, the answer and the diff.
fn add_files(
    view: &mut TestcaseEvidence,
    package: &ProblemPackage,
    run: Option<&RunReport>,
) -> Result<(), Refusal> {
    if run.is_some_and(|it| it.testcase == judging::functions::CUSTOM_TESTCASE) {
        return Ok(());
    }
    let found = testcase(package, view.ordinal)?;
    let (input, _) = beginning(&found.input, EXCERPT_BYTES).map_err(unreadable)?;
    let (answer, content) = beginning(&found.answer, EXCERPT_BYTES).map_err(unreadable)?;
    let compared = compared_output(package, run).filter(|_| has_expected_output(package));
    view.diff = compared.map(|it| {
        diff(
            TextPrefix {
                content: &content,
                is_cut: answer.truncated,
            },
            TextPrefix {
                content: it.content,
                is_cut: it.kept == OutputCompleteness::Cut,
            },
        )
    });
    view.testcase = Some(found.name.clone());
    (view.input, view.answer) = (Some(input), Some(answer));
    Ok(())
}

/// Returns what is compared with the answer: the output, or the value that a function returned.
pub(super) fn compared_output<'a>(
    package: &ProblemPackage,
    run: Option<&'a RunReport>,
) -> Option<Output<'a>> {
    match package.function {
        Some(_) => output(run, RETURN_VALUE),
        None => output(run, STDOUT),
    }
}

/// In an interactive or multi-pass problem, the answer file is the validator's data instead.
pub(super) fn has_expected_output(package: &ProblemPackage) -> bool {
    !package.kind.interactive && !package.kind.multi_pass
}

/// Reads the beginning of a file, and also returns it as bytes.
pub(super) fn beginning(path: &Path, max_bytes: u64) -> io::Result<(Excerpt, Vec<u8>)> {
    let file = File::open(path)?;
    let bytes = file.metadata()?.len();
    let mut content = Vec::new();
    file.take(max_bytes).read_to_end(&mut content)?;
    let kept = if bytes > max_bytes {
        OutputCompleteness::Cut
    } else {
        OutputCompleteness::Whole
    };
    // This removes a character that the cut has split.
    let Attachment { content, .. } =
        output_attachment("", content, kept == OutputCompleteness::Cut);
    let excerpt = Excerpt {
        bytes: Some(bytes),
        ..Output {
            content: &content,
            kept,
        }
        .into()
    };
    Ok((excerpt, content))
}
