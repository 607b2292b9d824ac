//! JSON representations of the jury's evidence. `gavel evidence` also parses them.

use judging::diffs::Diff;
use judging::outputs::{Output, OutputCompleteness};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::runs::views::standalone::text_or_base64;
use crate::submissions::views::shapes::{RunView, Status};

/// Everything that is known about one testcase of a judgement.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TestcaseEvidence {
    pub submission_id: String,
    pub generation: u32,
    pub ordinal: u32,
    /// The testcase name. Null if it was not run and the problem version is gone.
    pub testcase: Option<String>,
    /// The hash of the problem version with which the submission was judged.
    pub package: String,
    /// Whether the server still has that version.
    pub package_available: bool,
    /// Whether the run is from `run-remaining`.
    pub rerun: bool,
    /// Null if the testcase was not run.
    pub run: Option<RunView>,
    pub input: Option<Excerpt>,
    pub answer: Option<Excerpt>,
    /// The program's output. Null if it was not kept.
    pub output: Option<Excerpt>,
    pub stderr: Option<Excerpt>,
    /// The value that the function of a function problem returned.
    pub return_value: Option<Excerpt>,
    /// What the validators wrote.
    pub validator: Vec<Excerpt>,
    pub diff: Option<Diff>,
    /// Sentences that say why something is missing.
    pub notes: Vec<String>,
}

/// What a learner may see of the secret testcases of a submission.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FailedTestcaseView {
    /// Null if no testcase has failed, or if the problem does not show it now.
    pub testcase: Option<FailedTestcase>,
    /// The hint of the first failed testcase that has one, if the problem shows it now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<TestcaseHint>,
}

/// The author's advice for those who fail a testcase.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct TestcaseHint {
    /// 1 for the first testcase in judging order.
    pub ordinal: u32,
    /// The testcase name, such as `secret/group1/03`.
    pub name: String,
    /// Plain text, cut to 2 KiB.
    pub text: String,
}

/// The first failed testcase that the problem shows. Each text has at most 2 KiB.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FailedTestcase {
    /// 1 for the first testcase in judging order.
    pub ordinal: u32,
    /// The testcase name, such as `secret/group1/03`.
    pub name: String,
    /// It is `AC` if the output earned only a part of its points.
    pub verdict: String,
    pub input: Excerpt,
    /// The expected output. Null for an interactive or multi-pass problem.
    pub answer: Option<Excerpt>,
    /// What the program printed, or its function returned. Null if it was not kept, or if the
    /// package includes secret code with the program.
    pub output: Option<Excerpt>,
}

/// The beginning of a file or an output.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Excerpt {
    /// For a validator: `stdout`, `stderr` or `feedback/NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The content, if it is UTF-8 text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The content in base64, if it is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// For an input or an answer: the size of the whole file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    pub truncated: bool,
}

impl From<Output<'_>> for Excerpt {
    fn from(output: Output<'_>) -> Self {
        let (text, base64) = text_or_base64(output.content);
        Self {
            name: None,
            text,
            base64,
            bytes: None,
            truncated: output.kept != OutputCompleteness::Whole,
        }
    }
}

/// The jury's run of a submission on all testcases.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RerunView {
    /// The id of the original submission.
    pub submission_id: String,
    /// The judgement whose problem version is used.
    pub generation: u32,
    pub status: Status,
    /// The verdict of this run, which does not replace that of the submission.
    pub verdict: Option<String>,
    /// The reason for a judge error.
    pub staff_message: Option<String>,
    pub testcase_count: Option<u32>,
    pub time_limit_ms: Option<f64>,
    /// Empty until `status` is `done`.
    pub runs: Vec<RunView>,
}

/// The run times of a contest's submissions to one problem.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RunTimes {
    pub problem: String,
    /// The problem's current limit. Null while it is being measured.
    pub time_limit_ms: Option<f64>,
    /// Newest first.
    pub submissions: Vec<RunTime>,
    /// Whether there are more than 10,000.
    pub truncated: bool,
}

/// The slowest run of a submission.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RunTime {
    pub id: String,
    pub team: Option<String>,
    pub language: String,
    pub verdict: &'static str,
    pub cpu_ms: f64,
    /// The limit that applied to this submission.
    pub time_limit_ms: f64,
    pub received_at: String,
}
