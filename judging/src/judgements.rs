//! The reports of a judgement: one per run, one for the compilation and one for the overall result.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::evidence::Evidence;
use crate::ids::{ContentHash, JudgementId, Timestamp, UserId};
use crate::verdicts::Verdict;

/// The result of a compilation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CompileReport {
    /// Whether there is a program to run.
    pub success: bool,
    /// The compiler's output, truncated to 64 KiB.
    pub message: String,
    /// CPU time of the compiler.
    pub cpu: Duration,
    /// Wall-clock time of the compiler.
    pub wall: Duration,
    /// Whether the program came from the cache.
    pub cached: bool,
}

/// One testcase of a judgement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunReport {
    /// 1 for the first testcase in judging order.
    pub ordinal: u32,
    /// Path of the testcase below `data/` without extension: `secret/group1/03`.
    pub testcase: String,
    /// The verdict of this run.
    pub verdict: Verdict,
    /// One sentence a contestant may see: `exited with code 3`, `killed by SIGSEGV`, ...
    pub message: String,
    /// The validator's message to judges; never shown to contestants.
    pub judge_message: Option<String>,
    /// Score of this testcase for scoring problems.
    pub score: Option<f64>,
    /// The measurements that the verdict is based on. With several passes, this has the exit status
    /// of the last pass and the maximum of each counter.
    pub evidence: Evidence,
    /// What the verdict and the evidence leave open.
    #[serde(default, skip_serializing_if = "RunDetails::is_empty")]
    pub details: RunDetails,
    /// Additional data for staff only, such as the interaction log, the measurements of each pass,
    /// and images.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
}

/// The facts that only some runs have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunDetails {
    /// Whether the run was accepted with only a part of its testcase's score.
    pub is_partial: bool,
    /// Whether a standalone run was accepted because its input has no expected output.
    pub is_unchecked: bool,
    /// The times of a first run that did not count, if the testcase was run again.
    pub first_measurement: Option<Measurement>,
    /// The part of the wall time that the host withheld, if that is unusually much.
    pub withheld: Option<Duration>,
}

impl RunDetails {
    /// Less withheld time than this is normal, and is not recorded.
    const MIN_WITHHELD: Duration = Duration::from_millis(100);

    /// Records the part of the wall time that the host withheld, in whole milliseconds.
    pub fn record_withheld(&mut self, withheld: Duration) {
        let rounded = Duration::new(withheld.as_secs(), withheld.subsec_millis() * 1_000_000);
        self.withheld = (withheld >= Self::MIN_WITHHELD).then_some(rounded);
    }

    /// Removes the measurements.
    #[must_use]
    pub fn without_measurements(self) -> Self {
        Self {
            first_measurement: None,
            withheld: None,
            ..self
        }
    }

    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The times of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurement {
    /// CPU time.
    pub cpu: Duration,
    /// Wall-clock time.
    pub wall: Duration,
}

impl From<Evidence> for Measurement {
    fn from(Evidence { cpu, wall, .. }: Evidence) -> Self {
        Self { cpu, wall }
    }
}

/// A size-limited file attached to a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Attachment {
    /// The file name, such as `interaction.txt` or `judgeimage.png`.
    pub name: String,
    /// The bytes.
    #[serde(with = "crate::bytes")]
    pub content: Vec<u8>,
}

/// Where a verdict came from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Provenance {
    /// Name of the judgehost.
    pub judgehost: String,
    /// The pool that ran it: `container`, `microvm` or `trusted`. Empty in verdicts from versions
    /// without pools.
    pub pool: String,
    /// The name of the sandbox backend, such as `native` or `trusted`.
    #[serde(rename = "wall")]
    pub backend: String,
    /// The reason why the submission did not run in its intended pool.
    pub fallback: Option<String>,
    /// The slowdown of programs in this sandbox. The time limit was multiplied by it.
    pub time_factor: f64,
    /// The output of the language's version command.
    pub language_version: String,
    /// Hash of the problem package.
    pub package: ContentHash,
    /// Hash of the output validator; `None` for the default one.
    pub validator: Option<ContentHash>,
    /// 1 for the first attempt, and higher after internal failures.
    pub attempt: u32,
}

/// The final report of a judgement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VerdictReport {
    /// The id of the judgement.
    pub judgement: JudgementId,
    /// The verdict.
    pub verdict: Verdict,
    /// What has decided the verdict.
    #[serde(default)]
    pub decided_by: Decider,
    /// The score for scoring problems.
    pub score: Option<f64>,
    /// The result of the compilation, or `None` if it never started.
    pub compile: Option<CompileReport>,
    /// The completed runs, in judging order.
    pub runs: Vec<RunReport>,
    /// The number of testcases of the problem, including those that were not run.
    pub testcase_count: u32,
    /// The CPU limit that applied.
    pub time_limit: Duration,
    /// The memory limit that applied.
    pub memory_limit_bytes: u64,
    /// One sentence for the contestant.
    pub message: String,
    /// A message for staff only, such as the reason for a judge error.
    pub staff_message: Option<String>,
    /// Where the verdict came from; `None` when no attempt got that far.
    pub provenance: Option<Provenance>,
    /// When judging began.
    pub started_at: Timestamp,
    /// When the verdict was reached.
    pub ended_at: Timestamp,
}

/// What has decided the verdict of a judgement.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Decider {
    /// The judging as a whole, as for a compile error or an accepted submission.
    #[default]
    Judge,
    /// The run with this ordinal. The message of the verdict quotes its testcase and its message.
    Run(u32),
    /// This user has cancelled the judgement, which makes it a judge error.
    Cancellation(UserId),
    /// An override by the jury.
    Jury,
}

/// Selects the scoring rules of a judgement among those of its problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScoringSchemeKey {
    /// The version that it was judged with.
    pub version: ContentHash,
    /// When the verdict was reached.
    pub at: Timestamp,
}

/// The user who cancelled a judgement before it had a verdict, and the time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cancellation {
    /// The user who cancelled the judgement.
    pub by: UserId,
    /// The time of the cancellation.
    pub at: Timestamp,
}

impl Cancellation {
    /// Returns the judge error that records this cancellation.
    #[must_use]
    pub fn to_verdict_report(&self, judgement: JudgementId) -> VerdictReport {
        let reason = format!("cancelled by {}", self.by);
        VerdictReport {
            decided_by: Decider::Cancellation(self.by.clone()),
            message: "cancelled".to_owned(),
            ..VerdictReport::judge_error(judgement, reason, self.at)
        }
    }
}

impl VerdictReport {
    /// Returns what selects its scoring rules, unless judging failed before it had a package.
    #[must_use]
    pub fn scoring_scheme_key(&self) -> Option<ScoringSchemeKey> {
        let version = self.provenance.as_ref()?.package;
        let at = self.ended_at;
        Some(ScoringSchemeKey { version, at })
    }

    /// Returns the cancellation, if the judgement was cancelled.
    #[must_use]
    pub fn cancellation(&self) -> Option<Cancellation> {
        let Decider::Cancellation(by) = &self.decided_by else {
            return None;
        };
        Some(Cancellation {
            by: by.clone(),
            at: self.ended_at,
        })
    }

    /// Creates a judge error for a judgement that no attempt finished. `reason` is for staff.
    #[must_use]
    pub fn judge_error(judgement: JudgementId, reason: String, now: Timestamp) -> Self {
        Self {
            judgement,
            verdict: Verdict::Je,
            decided_by: Decider::Judge,
            score: None,
            compile: None,
            runs: Vec::new(),
            testcase_count: 0,
            time_limit: Duration::ZERO,
            memory_limit_bytes: 0,
            message: "the judge failed; the jury has been notified".to_owned(),
            staff_message: Some(reason),
            provenance: None,
            started_at: now,
            ended_at: now,
        }
    }
}
