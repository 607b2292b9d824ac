//! JSON representations of what a run leaves for each input: files and the results of unit tests.

use judging::judgements::RunReport;
use judging::outputs::{
    FILE_PREFIX, OVERSIZED_FILE_PREFIX, Output, OutputCompleteness, TEST_REPORT,
};
use judging::run_spec::RunSummary;
use judging::test_reports::{TestCounts, TestReport, TestResult};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::standalone::{Outputs, text_or_base64};
use crate::submissions::views::shapes::EvidenceView;
use crate::views::times;

/// The result for one of several inputs.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct InputResult {
    /// `OK` if the program succeeded and the input has no expected output, otherwise a verdict.
    pub outcome: String,
    /// A one-sentence description of the outcome.
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    exit_code: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    signal: Option<i32>,
    cpu_ms: f64,
    wall_ms: f64,
    /// The part of `wallMs` in which the host gave the program no CPU. No limit counts it. Absent
    /// below 100 ms.
    #[serde(skip_serializing_if = "Option::is_none")]
    withheld_ms: Option<f64>,
    memory_bytes: u64,
    #[serde(flatten)]
    pub outputs: Outputs,
    #[serde(flatten)]
    pub artifacts: RunArtifacts,
}

/// The files that a run returns, and the results of its unit tests.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RunArtifacts {
    /// The files that match `returnFiles`. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<ReturnedFile>,
    /// The result of each unit test, if the language is a test framework.
    #[serde(skip_serializing_if = "Option::is_none")]
    tests: Option<Vec<TestResult>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_counts: Option<TestCounts>,
}

/// A file that a program wrote: as text if it is valid UTF-8, otherwise in base64.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReturnedFile {
    /// The path below the working directory.
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_base64: Option<String>,
    /// Why the content is missing, if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub omitted: Option<FileOmission>,
}

/// Why a returned file has no content.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum FileOmission {
    TooLarge,
    Expired,
}

impl InputResult {
    pub(crate) fn of(run: &RunReport, mut head: RunSummary) -> Self {
        let ended = EvidenceView::from(&run.evidence);
        // Only some inputs may have an expected output.
        head.expects &= !run.details.is_unchecked;
        Self {
            outcome: head.outcome_code(run.verdict).to_owned(),
            message: run.message.clone(),
            exit_code: ended.exit_code,
            signal: ended.signal,
            cpu_ms: times::millis(run.evidence.cpu),
            wall_ms: times::millis(run.evidence.wall),
            withheld_ms: run.details.withheld.map(times::millis),
            memory_bytes: run.evidence.memory_bytes,
            outputs: run.into(),
            artifacts: run.into(),
        }
    }
}

impl RunArtifacts {
    /// Keeps only the names of the files and the numbers of tests.
    pub(crate) fn omit_contents(&mut self) {
        self.tests = None;
        for file in &mut self.files {
            (file.content, file.content_base64) = (None, None);
            file.omitted.get_or_insert(FileOmission::TooLarge);
        }
    }
}

impl From<&RunReport> for RunArtifacts {
    fn from(run: &RunReport) -> Self {
        let report = run
            .output(TEST_REPORT)
            .and_then(|it| serde_json::from_slice(it.content).ok());
        let (tests, test_counts) = report.map(|it: TestReport| (it.tests, it.counts)).unzip();
        Self {
            files: run.outputs().filter_map(returned_file).collect(),
            tests,
            test_counts,
        }
    }
}

fn returned_file((name, output): (&str, Output<'_>)) -> Option<ReturnedFile> {
    let (name, omitted) = match name.strip_prefix(FILE_PREFIX) {
        Some(name) if output.kept == OutputCompleteness::Expired => {
            (name, Some(FileOmission::Expired))
        }
        Some(name) => (name, None),
        None => (
            name.strip_prefix(OVERSIZED_FILE_PREFIX)?,
            Some(FileOmission::TooLarge),
        ),
    };
    let (content, content_base64) = match omitted {
        Some(_) => (None, None),
        None => text_or_base64(output.content),
    };
    Some(ReturnedFile {
        name: name.to_owned(),
        content,
        content_base64,
        omitted,
    })
}
