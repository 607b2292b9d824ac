//! What a client hands in, after validation.

use serde::{Deserialize, Serialize};

use crate::ids::{
    ContestId, LanguageId, ProblemId, SubmissionId, TeamId, TenantId, Timestamp, UserId,
};

/// One source file of a submission; `name` is a bare file name without directories.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFile {
    /// The name that its author gave it; see [`is_file_name`].
    pub name: String,
    /// The bytes as handed in.
    #[serde(with = "crate::bytes")]
    pub content: Vec<u8>,
}

/// Whether `name` is a bare file name: 1 to 255 bytes in any script, without directories and control
/// characters. It may not begin with a dot, because tools read their settings from such files.
#[must_use]
pub fn is_file_name(name: &str) -> bool {
    let is_refused = |letter: char| letter.is_control() || matches!(letter, '/' | '\\');
    (1..=255).contains(&name.len()) && !name.starts_with('.') && !name.contains(is_refused)
}

/// How urgent a submission is: served 6:3:1, so that low never starves.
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
    /// Rejudges and background work; the first to be shed.
    Low,
    /// Everything unless said otherwise.
    #[default]
    Normal,
    /// Contest submissions; never shed.
    High,
}

impl Priority {
    /// That of a submission that names none: contests come first.
    #[must_use]
    pub fn usual(in_contest: bool) -> Self {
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
    /// Main file or main class where the language needs one named; else found by rule.
    pub entry_point: Option<String>,
    /// One to 64 files.
    pub files: Vec<SourceFile>,
    /// Whose quota it counts against.
    pub tenant: TenantId,
    /// Who submitted it.
    pub user: UserId,
    /// The contest it belongs to, if any; then `team` is set too.
    pub contest: Option<ContestId>,
    /// The team that submitted it.
    pub team: Option<TeamId>,
    /// How urgent it is.
    pub priority: Priority,
    /// When it was received; orders submissions within a contest.
    pub received_at: Timestamp,
    /// What the client chose to make a repeated request harmless; unique within `tenant`.
    #[serde(default)]
    pub idempotency_key: Option<String>,
    /// What few submissions have.
    #[serde(default, skip_serializing_if = "Extras::is_empty")]
    pub extras: Extras,
}

/// What few submissions have; some kilobytes at most.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extras {
    /// Set for a run: its problem is empty then, and its one file is a packed [`crate::snippets::Snippet`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snippet: Option<crate::snippets::Head>,
    /// Whom its request wants to be told.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook: Option<Box<crate::webhooks::Webhook>>,
    /// The dialect of its language that was asked for by name, such as `c++17`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dialect: Option<String>,
}

impl Extras {
    /// Whether there is nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.snippet.is_none() && self.webhook.is_none() && self.dialect.is_none()
    }
}

impl Submission {
    /// Whether it is a run, which has its own input instead of a problem.
    #[must_use]
    pub fn is_snippet(&self) -> bool {
        self.extras.snippet.is_some()
    }

    /// Whether somebody waits for it in front of a screen.
    #[must_use]
    pub fn is_awaited(&self) -> bool {
        self.extras.snippet.is_some_and(|head| head.awaited)
    }

    /// The memory that it asks for in particular, by itself or by its problem's package; this chooses its pool.
    #[must_use]
    pub fn memory_asked(&self, package: Option<&crate::packages::ProblemPackage>) -> Option<u64> {
        match self.extras.snippet {
            Some(head) => head.memory_bytes,
            None => package?.memory_given(),
        }
    }
}

/// How names of users and tenants are spelled.
pub const NAME_RULE: &str = "1 to 64 letters, digits, '.', '_', '-', '@' or ':'";

/// Whether a name follows [`NAME_RULE`].
#[must_use]
pub fn is_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-@:".contains(&byte);
    (1..=64).contains(&name.len()) && name.bytes().all(is_allowed)
}
