//! Why something was not taken, shown or done: the sentence and the code that every edge passes on.

use std::time::Duration;

use actors::event_log::LogError;
use actors::records::RecordError;
use actors::sessions::MAX_TOPICS;
use actors::store::StoreError;
use actors::{admission, in_full};
use judging::drafts;

/// A refusal.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    /// It is wrong as it is.
    #[error(transparent)]
    Never(#[from] drafts::Refusal),
    /// Who sends it, or everybody, has to wait; or it contradicts what came before.
    #[error(transparent)]
    NotNow(#[from] admission::Refusal),
    #[error("{0}")]
    Forbidden(String),
    #[error("{0}")]
    Unauthorized(&'static str),
    #[error("too many wrong passwords; wait before the next try")]
    TooManyLogins(Duration),
    /// Of a tenant, an account or a key.
    #[error("there is no such {0}")]
    NoSuch(&'static str),
    #[error("{0}")]
    Conflict(String),
    #[error("this is no submission's id: expected a UUID")]
    InvalidId,
    #[error("there is no submission with this id")]
    NoSubmission,
    #[error("there is no contest with this id")]
    NoContest,
    #[error("there is no problem with this id")]
    NoProblem,
    #[error("this submission has its verdict already")]
    AlreadyJudged,
    #[error("a session listens to at most {MAX_TOPICS} topics")]
    TooManyTopics,
    #[error("this gateway has not read that far; ask again, or another one")]
    Behind,
    #[error("the store is restarting")]
    StoreAway,
    #[error("the log did not confirm the change, which may count all the same; ask again")]
    Unconfirmed,
    #[error("{0}")]
    UpgradeUnfinished(String),
    /// Our own failure, whose cause is in the log.
    #[error("the server failed; the request id helps to find out why")]
    Failed,
}

impl Refusal {
    /// Stable, for programs.
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Self::Never(refusal) => refusal.code.name(),
            Self::NotNow(refusal) => refusal.code,
            Self::Forbidden(_) => "forbidden",
            Self::Unauthorized(_) => "unauthorized",
            Self::TooManyLogins(_) => "too_many_logins",
            Self::NoSuch(_) => "not_found",
            Self::Conflict(_) => "conflict",
            Self::InvalidId => "invalid_id",
            Self::NoSubmission => "submission_not_found",
            Self::NoProblem => "problem_not_found",
            Self::NoContest => "contest_not_found",
            Self::AlreadyJudged => "already_judged",
            Self::TooManyTopics => "too_many_topics",
            Self::Behind => "replica_behind",
            Self::StoreAway => "store_unavailable",
            Self::Unconfirmed => "store_failed",
            Self::UpgradeUnfinished(_) => "upgrade_unfinished",
            Self::Failed => "internal",
        }
    }

    /// When asking again makes sense.
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::NotNow(refusal) => refusal.retry_after,
            Self::TooManyLogins(wait) => Some(*wait),
            Self::Behind | Self::StoreAway | Self::Unconfirmed => Some(Duration::from_secs(1)),
            // So long a member that was stopped is remembered.
            Self::UpgradeUnfinished(_) => Some(Duration::from_secs(15)),
            _ => None,
        }
    }

    /// Sentence and code, as the command line says them.
    pub(crate) fn in_a_line(&self) -> String {
        format!("{self} ({})", self.code())
    }

    pub(super) fn invalid(sentence: impl Into<String>) -> Self {
        drafts::Refusal::new(drafts::Code::InvalidRequest, sentence).into()
    }

    pub(super) fn failed(step: &'static str, cause: &(dyn std::error::Error + 'static)) -> Self {
        tracing::error!(step, cause = in_full(cause), "request failed");
        Self::Failed
    }
}

impl From<StoreError> for Refusal {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::NotOpen => Self::StoreAway,
            error => Self::failed("read the store", &error),
        }
    }
}

impl From<LogError> for Refusal {
    fn from(error: LogError) -> Self {
        tracing::warn!(%error, "a change was not confirmed");
        Self::Unconfirmed
    }
}

impl From<RecordError> for Refusal {
    fn from(error: RecordError) -> Self {
        match error {
            RecordError::UpgradeUnfinished { .. } => Self::UpgradeUnfinished(error.to_string()),
            RecordError::TooLarge => Self::invalid(error.to_string()),
            RecordError::Write(error) => error.into(),
            RecordError::Read(error) => error.into(),
            RecordError::Value(_) => Self::failed("read a record", &error),
        }
    }
}
