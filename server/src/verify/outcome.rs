//! Verification results, as printed by `gavel verify --json` and returned over HTTP.

use judging::packages::report::ProblemReport;
use serde::Serialize;
use utoipa::ToSchema;

use super::inputs::Inputs;
use super::ledger::Cost;
use super::limits::Margins;

/// The value reported instead of a verdict for a submission that cannot run here.
pub(crate) const SKIPPED: &str = "skipped";

/// The result of one jury submission.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    /// The problem's id.
    pub problem: String,
    /// Path below `submissions/`: `accepted/joe.cpp`.
    pub submission: String,
    /// The language, or null if it is unknown.
    pub language: Option<String>,
    /// The expected final verdicts. Empty if the submission has no expectation.
    pub expected: Vec<&'static str>,
    /// Its verdict, or `skipped`.
    pub verdict: &'static str,
    /// Its score, for scoring problems.
    pub score: Option<f64>,
    /// Whether the result is as expected. Without an expectation, only a judge error makes it
    /// false. It is always false if the submission was skipped.
    pub ok: bool,
    /// CPU time of its slowest run.
    pub slowest_cpu_ms: Option<f64>,
    /// CPU limit of its runs.
    pub time_limit_ms: Option<f64>,
    /// Why the result is unexpected, why the submission was skipped, or what determined the
    /// verdict.
    pub reason: Option<String>,
    /// Whether the submission was skipped because it cannot be judged here. `reason` says what is
    /// missing.
    pub skipped: bool,
    /// Number of runs.
    pub runs: usize,
    /// Number of testcases in the problem.
    pub testcases: usize,
    /// CPU time of all its runs.
    pub cpu_ms: f64,
    /// Peak memory of any run.
    pub memory_bytes: u64,
}

/// Submission counts by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Counts {
    /// Total number of submissions.
    pub submissions: usize,
    /// Submissions with the expected result.
    pub as_promised: usize,
    /// Submissions with an unexpected result.
    pub violated: usize,
    /// Submissions that cannot be judged here.
    pub skipped: usize,
    /// Submissions that were judged but have no expected verdict.
    pub unpromised: usize,
}

impl Counts {
    /// Counts one submission.
    pub fn add(&mut self, line: &Line) {
        self.submissions += 1;
        let counter = match line {
            line if line.skipped => &mut self.skipped,
            line if !line.ok => &mut self.violated,
            line if line.expected.is_empty() => &mut self.unpromised,
            _ => &mut self.as_promised,
        };
        *counter += 1;
    }

    /// Adds the counts of another package.
    pub fn add_all(&mut self, other: &Self) {
        self.submissions += other.submissions;
        self.as_promised += other.as_promised;
        self.violated += other.violated;
        self.skipped += other.skipped;
        self.unpromised += other.unpromised;
    }
}

/// The result of verifying one package.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Verified {
    /// The problem's id.
    pub problem: String,
    /// Submission counts by result.
    #[serde(flatten)]
    pub counts: Counts,
    /// The margins around the time limit.
    #[serde(flatten)]
    pub margins: Margins,
    /// The results of the input validators.
    #[serde(flatten)]
    pub inputs: Inputs,
    /// Warnings, such as a tight time limit or a warning from loading the package.
    pub warnings: Vec<String>,
    /// What the import found. Only `gavel verify` has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub report: Option<ProblemReport>,
}

impl Verified {
    /// Whether no submission was judged, so that nothing is known about the package.
    pub fn is_untested(&self) -> bool {
        self.counts.submissions == self.counts.skipped
    }

    /// Whether every submission had the expected result and every input is valid.
    pub fn is_ok(&self) -> bool {
        self.counts.violated == 0 && self.inputs.invalid_inputs.is_empty()
    }
}

/// A package that cannot be used for judging.
#[derive(Clone, Debug, Serialize)]
pub struct BrokenPackageResult {
    /// The problem, as the user specified it.
    pub problem: String,
    /// A stable, machine-readable error code.
    pub code: String,
    /// The affected file and the rule that it violates.
    pub message: String,
}

/// The last line of `gavel verify --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary<'a> {
    /// Always true. Distinguishes this line from the others.
    pub summary: bool,
    /// Whether all results were as expected, all inputs are valid and no package was broken.
    /// Skipped submissions are ignored.
    pub ok: bool,
    /// Packages that were verified.
    pub problems: usize,
    #[serde(flatten)]
    pub counts: Counts,
    #[serde(flatten)]
    pub cost: Cost,
    /// Peak memory of this process, without the programs it ran.
    pub peak_rss_bytes: Option<u64>,
    /// One entry per package.
    pub margins: &'a [Verified],
    /// Packages that could not be read or judged.
    pub broken: &'a [BrokenPackageResult],
}
