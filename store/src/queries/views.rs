//! The result types of store queries.

use std::time::Duration;

use judging::ids::{
    ContentHash, ContestId, JudgementId, LanguageId, ProblemId, SubmissionId, TeamId, TenantId,
    Timestamp, UserId,
};
use judging::judgements::{Cancellation, ScoringSchemeKey};
use judging::submissions::{Priority, Submission};
use judging::verdicts::Verdict;

use crate::schema::layouts::SubmissionRecord;

/// The state of a submission.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "most submissions are judged")]
pub enum SubmissionState {
    /// It waits for a slot.
    Queued,
    /// Attempt number `attempt` was started.
    Judging {
        /// 1 for the first.
        attempt: u32,
    },
    /// It has its verdict.
    Judged(VerdictSummary),
}

impl SubmissionState {
    /// Returns the state without its details.
    #[must_use]
    pub const fn phase(&self) -> SubmissionPhase {
        match self {
            Self::Queued => SubmissionPhase::Queued,
            Self::Judging { .. } => SubmissionPhase::Judging,
            Self::Judged(_) => SubmissionPhase::Judged,
        }
    }
}

/// A [`SubmissionState`] without its details.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubmissionPhase {
    /// It waits for a slot.
    Queued,
    /// An attempt was started.
    Judging,
    /// It has its verdict.
    Judged,
}

/// A verdict without its runs.
#[derive(Clone, Debug, PartialEq)]
pub struct VerdictSummary {
    /// The judgement's id.
    pub judgement: JudgementId,
    /// The verdict.
    pub verdict: Verdict,
    /// The score for scoring problems.
    pub score: Option<f64>,
    /// One sentence for the contestant.
    pub message: String,
    /// Number of testcases that were run.
    pub run_count: u32,
    /// Number of testcases in the problem.
    pub testcase_count: u32,
    /// CPU time of the slowest run.
    pub longest_cpu: Duration,
    /// The CPU limit that applied.
    pub time_limit: Duration,
    /// The highest peak memory of any run.
    pub peak_memory_bytes: u64,
    /// When judging began.
    pub started_at: Timestamp,
    /// When the verdict was reached.
    pub ended_at: Timestamp,
    /// The cancellation, if the judgement was cancelled.
    pub cancelled: Option<Cancellation>,
    /// The judgehost that ran the submission.
    pub judgehost: Option<String>,
    /// The version of the problem that it was judged with.
    pub package: Option<ContentHash>,
    /// Whether the jury has set the verdict.
    pub overridden: bool,
    /// Whether the jury has taken the submission off the scoreboards.
    pub ignored: bool,
}

impl VerdictSummary {
    /// Returns what selects its scoring rules, unless judging failed before it had a package.
    #[must_use]
    pub fn scoring_basis(&self) -> Option<ScoringSchemeKey> {
        let version = self.package?;
        let at = self.ended_at;
        Some(ScoringSchemeKey { version, at })
    }
}

/// A submission as lists show it.
#[derive(Clone, Debug, PartialEq)]
pub struct SubmissionView {
    /// Its sequence number in the log.
    pub seq: u64,
    /// The submission; its files have no content.
    pub submission: Submission,
    /// The state of its current judgement.
    pub state: SubmissionState,
}

/// Which submissions to list; every given field must match.
#[derive(Clone, Debug, Default)]
pub struct SubmissionFilter {
    /// Of this tenant.
    pub tenant: Option<TenantId>,
    /// By this user.
    pub user: Option<UserId>,
    /// For this problem.
    pub problem: Option<ProblemId>,
    /// In this contest.
    pub contest: Option<ContestId>,
    /// Of this team.
    pub team: Option<TeamId>,
    /// In this language.
    pub language: Option<LanguageId>,
    /// With this current verdict.
    pub verdict: Option<Verdict>,
    /// In this phase.
    pub phase: Option<SubmissionPhase>,
    /// Whether they are runs without a problem.
    pub standalone_runs: Option<bool>,
    /// Whether they are judged on the samples only.
    pub samples_only: Option<bool>,
    /// Of this tenant, or of none.
    pub tenant_or_none: Option<TenantId>,
    /// By this user, or in any contest.
    pub user_or_contest: Option<UserId>,
    /// Received within these times.
    pub received: Option<std::ops::Range<Timestamp>>,
}

/// One page of a list, newest first.
#[derive(Clone, Debug, Default)]
pub struct SubmissionListPage {
    /// The submissions, up to the limit. A filter that rarely matches may return fewer even though
    /// `next` is set.
    pub items: Vec<SubmissionView>,
    /// The cursor for the next page (a sequence number), or `None` at the end.
    pub next: Option<u64>,
    /// The number of rows that were read for this page.
    pub scanned: usize,
}

/// A queued or running judgement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingJudgement {
    /// The judgement's id.
    pub judgement: JudgementId,
    /// Attempts that were started.
    pub attempts: u32,
    /// The submission's priority.
    pub priority: Priority,
    /// The submission's tenant.
    pub tenant: TenantId,
    /// The user who submitted it.
    pub user: UserId,
    /// The submission's sequence number in the log.
    pub seq: u64,
}

/// The submission that an idempotency key was used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdempotencyEntry {
    /// The submission's id.
    pub submission: SubmissionId,
    /// Its sequence number in the log.
    pub seq: u64,
    /// Hash of the request's content.
    pub content: ContentHash,
}

/// A contest's submission with its verdict, as a scoreboard needs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContestSubmissionSummary {
    /// The submission's id.
    pub submission: SubmissionId,
    /// The submitting team.
    pub team: TeamId,
    /// The problem's id.
    pub problem: ProblemId,
    /// When it was received.
    pub received_at: Timestamp,
    /// Its current judgement with the verdict, and whether that has a score or is an override.
    pub judgement: Option<(JudgementId, Verdict, bool)>,
    /// The sequence number of its acceptance.
    pub accepted_seq: u64,
    /// The sequence number of its verdict or last amendment, or 0 if it has none.
    pub judged_seq: u64,
}

impl SubmissionFilter {
    pub(crate) fn fits_record(&self, record: &SubmissionRecord) -> bool {
        fn fits(wanted: Option<&str>, found: Option<&str>) -> bool {
            wanted.is_none_or(|wanted| found == Some(wanted))
        }
        let received_at = Timestamp(record.received_at);
        self.received
            .as_ref()
            .is_none_or(|times| times.contains(&received_at))
            && self
                .standalone_runs
                .is_none_or(|wanted| wanted == record.problem.is_empty())
            && fits(
                self.tenant.as_ref().map(TenantId::as_str),
                Some(&record.tenant),
            )
            && fits(self.user.as_ref().map(UserId::as_str), Some(&record.user))
            && fits(
                self.problem.as_ref().map(ProblemId::as_str),
                Some(&record.problem),
            )
            && fits(
                self.language.as_ref().map(LanguageId::as_str),
                Some(&record.language),
            )
            && fits(
                self.contest.as_ref().map(ContestId::as_str),
                record.contest.as_deref(),
            )
            && fits(
                self.team.as_ref().map(TeamId::as_str),
                record.team.as_deref(),
            )
    }

    pub(crate) fn fits_state(&self, state: &SubmissionState) -> bool {
        self.phase.is_none_or(|wanted| state.phase() == wanted)
            && self.verdict.is_none_or(|wanted| match state {
                SubmissionState::Judged(summary) => summary.verdict == wanted,
                _ => false,
            })
    }
}
