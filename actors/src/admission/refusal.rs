//! The reason why a submission was refused, as a code and a message.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

/// The category of a refusal. Each interface maps it to its own status codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RefusalKind {
    /// This client has exceeded a rate limit or quota.
    TooManyRequests,
    /// The system cannot accept the submission now, regardless of the client.
    Unavailable,
    /// The request contradicts an earlier one.
    Conflict,
}

/// A refused request, with the reason and a retry delay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// A stable, machine-readable error code.
    pub code: &'static str,
    /// The category.
    pub kind: RefusalKind,
    /// A human-readable sentence.
    pub message: String,
    /// The estimated time until the same request would pass, or `None` if waiting does not help.
    pub retry_after: Option<Duration>,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

impl std::error::Error for Refusal {}

/// The retry delay while the broker is unavailable. It usually recovers within seconds.
const HELD_RETRY: Duration = Duration::from_secs(2);

impl Refusal {
    /// Creates the refusal for an unavailable broker.
    #[must_use]
    pub fn without_broker(reason: &str) -> Self {
        Self::unavailable(
            "broker_unavailable",
            format!("Submissions cannot be accepted at the moment: {reason}."),
            HELD_RETRY,
        )
    }

    pub(super) fn count(&self, priority: &'static str) {
        metrics::counter!("gavel_refused_total", "code" => self.code, "priority" => priority)
            .increment(1);
    }

    #[cold]
    pub(crate) fn new(
        code: &'static str,
        kind: RefusalKind,
        message: impl Into<String>,
        retry: Option<Duration>,
    ) -> Self {
        Self {
            code,
            kind,
            message: message.into(),
            retry_after: retry,
        }
    }

    pub(crate) fn unavailable(
        code: &'static str,
        message: impl Into<String>,
        retry: Duration,
    ) -> Self {
        Self::new(code, RefusalKind::Unavailable, message, Some(retry))
    }

    pub(crate) fn too_many(
        code: &'static str,
        message: impl Into<String>,
        retry: Duration,
    ) -> Self {
        Self::new(code, RefusalKind::TooManyRequests, message, Some(retry))
    }
}
