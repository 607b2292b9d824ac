//! Decides whether a message asks for a submission or for a run.
//!
//! AMQP 1.0 has no property `type`, and the broker drops `subject` when it converts a message. So
//! the body decides if there is no type.

use judging::drafts::DraftError;
use serde_json::Value;

use super::opened::{CREATE, CREATE_RUN, Opened, shortened};
use super::{Code, IncomingMessage, ProblemDetails, amqp_value};

/// Fields that only runs have.
const INPUT_FIELDS: [&str; 3] = ["stdin", "stdinBase64", "inputs"];
/// The field that every submission has. With another spelling, the message is rejected as a
/// submission. As a run, it would be judged without its problem.
const PROBLEM_FIELDS: [&str; 3] = ["problem", "problemId", "problem_id"];

/// What a message asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageType {
    Submission,
    Run,
    /// It has no type, no problem and no input, and is rejected as an incomplete submission.
    Unclear,
}

impl MessageType {
    pub(super) fn of(incoming: &IncomingMessage, opened: &Opened) -> Result<Self, ProblemDetails> {
        match opened.kind.as_deref() {
            Some(CREATE) => Ok(Self::Submission),
            Some(CREATE_RUN) => Ok(Self::Run),
            None => Ok(Self::of_body(incoming, opened)),
            Some(kind) => {
                let message = format!(
                    "type is {:?}, not {CREATE} or {CREATE_RUN}",
                    shortened(kind)
                );
                Err(ProblemDetails::new(Code::UnknownType, message))
            }
        }
    }

    fn of_body(incoming: &IncomingMessage, opened: &Opened) -> Self {
        let is_given = |field: &str| !matches!(opened.body.get(field), None | Some(Value::Null));
        let has_input = INPUT_FIELDS.into_iter().any(is_given);
        let has_problem = PROBLEM_FIELDS.into_iter().any(is_given);
        // A run may name a problem too. It then needs a type, unless it is a value, which has none.
        match (has_input, has_problem) {
            (true, false) => Self::Run,
            (true, true) if amqp_value::is_encoded(incoming) => Self::Run,
            (_, true) => Self::Submission,
            (false, false) => Self::Unclear,
        }
    }

    /// Adds to the error about a missing problem how to ask for a run.
    pub(super) fn explain(self, mut error: DraftError) -> DraftError {
        if self == Self::Unclear && error.at.as_deref() == Some("/problem") {
            error.message += "; for a run, add the field stdin, which may be empty";
        }
        error
    }
}
