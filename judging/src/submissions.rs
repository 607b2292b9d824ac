//! Validated submissions.

use serde::{Deserialize, Serialize};

use crate::amendments::OriginalSubmission;
use crate::identities::Incarnations;
use crate::ids::{
    ContentHash, ContestId, LanguageId, ProblemId, SubmissionId, TeamId, TenantId, Timestamp,
    UserId,
};
use crate::one_line;

/// One source file of a submission; `name` is a bare file name without directories.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFile {
    /// The name that its author gave it; see [`is_file_name`].
    pub name: String,
    /// The content as submitted.
    #[serde(with = "crate::bytes")]
    pub content: Vec<u8>,
}

/// Whether `name` is a bare file name: 1 to 255 bytes in any script, on [`one_line`] and without
/// directories. It may not begin with a dot, because tools read their settings from such files.
#[must_use]
pub fn is_file_name(name: &str) -> bool {
    let is_refused = |letter: char| one_line::is_forbidden(letter) || matches!(letter, '/' | '\\');
    (1..=255).contains(&name.len()) && !name.starts_with('.') && !name.contains(is_refused)
}

/// The priority of a submission. High, normal and low are served in the ratio 6:3:1, so low
/// priority never starves.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    utoipa::ToSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Priority {
    /// Rejudges and background work. These are the first to be rejected under load.
    Low,
    /// The default priority.
    #[default]
    Normal,
    /// Contest submissions. These are never rejected by load shedding.
    High,
}

impl Priority {
    /// Returns the default priority, which is high for contest submissions.
    #[must_use]
    pub fn default_for(in_contest: bool) -> Self {
        if in_contest { Self::High } else { Self::Normal }
    }

    /// `low`, `normal` or `high`, as in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Low => "low",
            Self::Normal => "normal",
            Self::High => "high",
        }
    }
}

/// A program to be judged against a problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Submission {
    /// Chosen before the submission is first written anywhere, and never changed on a retry.
    pub id: SubmissionId,
    /// The problem it is for.
    pub problem: ProblemId,
    /// The language it is written in.
    pub language: LanguageId,
    /// The main file or main class, if the language needs one. If it is absent, it is detected
    /// automatically.
    pub entry_point: Option<String>,
    /// One to 64 files.
    pub files: Vec<SourceFile>,
    /// The tenant whose quota it counts against.
    pub tenant: TenantId,
    /// The user who submitted it.
    pub user: UserId,
    /// The contest it belongs to, if any; then `team` is set too.
    pub contest: Option<ContestId>,
    /// The team that submitted it.
    pub team: Option<TeamId>,
    /// The scheduling priority.
    pub priority: Priority,
    /// When it was received; orders submissions within a contest.
    pub received_at: Timestamp,
    /// A key chosen by the client so that a request can be retried safely. It is unique within
    /// `tenant`.
    #[serde(default)]
    pub idempotency_key: Option<String>,
    /// Rarely used fields.
    #[serde(default, skip_serializing_if = "Extras::is_empty")]
    pub extras: Extras,
}

/// The rarely used fields of a submission. They take a few kilobytes at most.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extras {
    /// Set for a snippet. Its problem is then empty, and its only file is a packed
    /// [`crate::run_spec::RunSpec`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snippet: Option<crate::run_spec::RunSummary>,
    /// The webhook that the request asked to notify.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook: Option<Box<crate::webhooks::Webhook>>,
    /// The language dialect that the request named, such as `c++17`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dialect: Option<String>,
    /// The team of the account that submitted it outside of a contest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_team: Option<TeamId>,
    /// Whether it is one of the trial runs of which a [`Submitter`] may not have one on every slot,
    /// because contest submissions would have to wait for them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaves_slot: bool,
    /// Whether it is a run of an API that gives the result only once, in its response.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unfetchable: bool,
    /// Whether it is judged on the samples only.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub samples_only: bool,
    /// The arguments, as JSON, on which a function runs in place of the samples.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub args: Option<Box<str>>,
    /// Whether its contest had the fork server enabled when it was submitted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fork_server: bool,
    /// The version of the problem that was in use when it was accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_with: Option<Box<ContentHash>>,
    /// Tells its problem and its user from others that have had their names.
    #[serde(
        default,
        skip_serializing_if = "Incarnations::has_no_name_reuse_or_erasure"
    )]
    pub incarnations: Incarnations,
    /// Set for the jury's copy of another submission, which is judged on all testcases with this
    /// version of the problem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rerun_with: Option<Box<ContentHash>>,
    /// Set for the copy that a rejudging judges in place of another submission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original: Option<Box<OriginalSubmission>>,
    /// In a cluster, the token that it took from a rate limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub charge: Option<Box<TokenCharge>>,
    /// The sender's own data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<crate::metadata::Metadata>,
    /// The request that created it. Only the log uses this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<Box<crate::trace::RequestTrace>>,
}

/// A token that one gateway took from a client's bucket, and that the others take too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenCharge {
    /// A random number that identifies the gateway's process.
    pub origin: u32,
    /// The name of the bucket, if it is an API key's and not the user's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<UserId>,
    /// The time in which the token is refilled.
    pub refill_micros: u32,
    /// When the token was taken.
    pub at: Timestamp,
}

/// A team or a user. The parties of a tenant take turns.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Submitter {
    /// A team, with all of its accounts.
    Team(TeamId),
    /// A user without a team.
    User(UserId),
}

impl Extras {
    /// Returns whether no field is set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the version of the problem that must be used instead of the current one.
    #[must_use]
    pub fn pinned_problem_version(&self) -> Option<ContentHash> {
        let of_rejudging = self.original.as_ref().map(|it| it.version);
        self.rerun_with.as_deref().copied().or(of_rejudging)
    }
}

impl Submission {
    /// Returns whether it is a snippet, which has its own input instead of a problem.
    #[must_use]
    pub fn is_standalone_run(&self) -> bool {
        self.extras.snippet.is_some()
    }

    /// Returns the team or user in whose turn it is judged.
    #[must_use]
    pub fn submitter(&self) -> Submitter {
        match self.team.as_ref().or(self.extras.by_team.as_ref()) {
            Some(team) => Submitter::Team(team.clone()),
            None => Submitter::User(self.user.clone()),
        }
    }

    /// Returns whether a user is waiting for the result interactively.
    #[must_use]
    pub fn is_awaited_by_user(&self) -> bool {
        self.extras.snippet.is_some_and(|head| head.awaited)
    }

    /// Returns the memory limit that the snippet or the problem package sets explicitly. It
    /// determines the pool.
    #[must_use]
    pub fn requested_memory(
        &self,
        package: Option<&crate::packages::ProblemPackage>,
    ) -> Option<u64> {
        match self.extras.snippet {
            Some(head) => head.memory_bytes,
            None => package?.declared_memory_limit(),
        }
    }
}

/// Describes the valid names of users.
pub const USER_NAME_RULE: &str = "1 to 255 printable ASCII characters without spaces or slashes";

/// Whether a name follows [`USER_NAME_RULE`]. The rule admits the subjects of identity providers,
/// such as `auth0|123`. A slash separates a tenant from its user.
#[must_use]
pub fn is_user_name(name: &str) -> bool {
    (1..=255).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_graphic() && it != b'/')
}

/// Whether a text can be the name of a producer or an API key.
#[must_use]
pub fn is_producer_or_key_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-@:".contains(&byte);
    (1..=64).contains(&name.len()) && name.bytes().all(is_allowed)
}
