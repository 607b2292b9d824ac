//! The ids by which a submission is followed through logs.

use serde::{Deserialize, Serialize};

/// The request that created a submission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestTrace {
    /// The id of the HTTP request, or of the producer's message.
    pub id: String,
    /// Its W3C trace context; see [`is_traceparent`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traceparent: Option<String>,
}

impl RequestTrace {
    /// Returns the part of the trace context that all steps of a trace share.
    #[must_use]
    pub fn trace_id(&self) -> Option<&str> {
        self.traceparent.as_ref()?.split('-').nth(1)
    }
}

/// Whether a text is a valid `traceparent` (W3C Trace Context, section 3.2). An invalid one is
/// ignored.
#[must_use]
pub fn is_traceparent(text: &str) -> bool {
    let hex = |part: &str, digits: usize| {
        part.len() == digits
            && part
                .bytes()
                .all(|byte| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte))
    };
    let zero = |part: &str| part.bytes().all(|byte| byte == b'0');
    let mut parts = text.splitn(5, '-');
    let (Some(version), Some(trace), Some(parent), Some(flags)) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
        return false;
    };
    hex(version, 2)
        && version != "ff"
        && hex(trace, 32)
        && !zero(trace)
        && hex(parent, 16)
        && !zero(parent)
        && hex(flags, 2)
        // Later versions may append fields, but version 00 may not.
        && (version != "00" || parts.next().is_none())
        && text.len() <= 128
}
