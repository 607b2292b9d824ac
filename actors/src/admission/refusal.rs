//! The reason why a submission was refused, as a code and a message.

use std::fmt;
use std::time::Duration;

use judging::codes::Code;

/// A refused request, with the reason and a retry delay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionError {
    /// A stable, machine-readable error code.
    pub code: Code,
    /// A human-readable sentence.
    pub message: String,
    /// The estimated time until the same request would pass, or `None` if waiting does not help.
    pub retry_after: Option<Duration>,
}

impl fmt::Display for AdmissionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

impl std::error::Error for AdmissionError {}

/// The retry delay while the broker is unavailable. It usually recovers within seconds.
const HELD_RETRY: Duration = Duration::from_secs(2);

impl AdmissionError {
    /// Creates the refusal for an unavailable broker.
    #[must_use]
    pub fn broker_unavailable(reason: &str) -> Self {
        Self::temporary(
            Code::BrokerUnavailable,
            format!("Submissions cannot be accepted at the moment: {reason}."),
            HELD_RETRY,
        )
    }

    pub(super) fn count(&self, priority: &'static str) {
        metrics::counter!("gavel_refused_total", "code" => self.code.name(), "priority" => priority)
            .increment(1);
    }

    /// Creates an error for a request that may pass after `retry`.
    #[cold]
    pub(crate) fn temporary(code: Code, message: impl Into<String>, retry: Duration) -> Self {
        Self {
            code,
            message: message.into(),
            retry_after: Some(retry),
        }
    }
}
