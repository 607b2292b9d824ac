//! The reasons for rejecting a message: problem documents (RFC 9457) with stable codes.

use judging::codes::Code;
use judging::drafts::DraftError;
use serde::Serialize;

/// A problem document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProblemDetails {
    /// A URN that identifies the problem type.
    #[serde(rename = "type")]
    pub kind: String,
    /// A human-readable summary of the problem type.
    pub title: &'static str,
    /// The equivalent HTTP status.
    pub status: u16,
    /// An explanation specific to this message.
    pub detail: String,
    /// The stable code.
    pub code: &'static str,
    /// The location in the body, as a JSON pointer in a URI fragment: `#/files/0/name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pointer: Option<String>,
}

impl ProblemDetails {
    /// Creates a problem with an explanation.
    #[must_use]
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        Self {
            kind: format!("urn:gavel:problem:{code}"),
            title: code.description(),
            status: code.status(),
            detail: detail.into(),
            code: code.name(),
            pointer: None,
        }
    }

    /// Converts a validation error of a draft. `root` points to the draft's fields in the message.
    #[must_use]
    pub fn from_draft_error(refusal: DraftError, root: &str) -> Self {
        let problem = Self::new(refusal.code, refusal.message);
        match refusal.at {
            Some(at) => problem.with_pointer(format!("{root}{at}")),
            None => problem,
        }
    }

    /// Sets the location in the body.
    #[must_use]
    pub fn with_pointer(mut self, pointer: impl AsRef<str>) -> Self {
        self.pointer = Some(format!("#{}", pointer.as_ref()));
        self
    }

    /// The document as JSON.
    #[must_use]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a struct of texts is always JSON")
    }
}
