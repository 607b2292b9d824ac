//! The commits that a request makes before it claims its idempotency key, such as one for each
//! problem of an archive. A retry skips the steps that are done, and completes the others.
//!
//! **Invariant**: a step is recorded by the commit that has its effect.

use judging::codes::Code;
use judging::ids::Timestamp;
use judging::records::{REQUEST, RecordType};
use serde::{Deserialize, Serialize};
use store::records::{Records, Transaction};

use super::KEY_LIFETIME;
use super::keys::{aggregate_of, refusal};
use crate::Refusal;

const STEPS: RecordType<Done, 1> = RecordType::new(REQUEST, "step/{hash of key and name}");

tokio::task_local! {
    /// The id of the current request's idempotency key.
    pub(super) static KEY_ID: Option<String>;
}

#[derive(Serialize, Deserialize)]
struct Done {
    at: Timestamp,
    input: String,
    result: String,
}

/// A step of the current request. The default, as for a request without a key, is never recorded.
#[derive(Default)]
pub(crate) struct RequestStep {
    id: Option<String>,
    earlier: Option<Done>,
}

impl RequestStep {
    /// Looks a step up. The transaction then conflicts with any other that makes this step.
    pub(crate) fn begin(
        records: &Records,
        tx: &mut Transaction,
        name: &str,
    ) -> Result<Self, Refusal> {
        let Ok(Some(key)) = KEY_ID.try_with(Clone::clone) else {
            return Ok(Self::default());
        };
        let id = blake3::hash(format!("{key} {name}").as_bytes()).to_string();
        tx.add_write_dependency(aggregate_of(&id))?;
        let earlier = records.get(&STEPS.key([&id]))?;
        Ok(Self {
            id: Some(id),
            earlier: earlier.filter(|it| tx.now().since(it.at) < KEY_LIFETIME),
        })
    }

    /// Returns the result, if an earlier request with this key has made the step.
    pub(crate) fn earlier_result(&self) -> Option<&str> {
        self.earlier.as_ref().map(|it| it.result.as_str())
    }

    /// Fails if the step was made with another input.
    pub(crate) fn check_input(&self, input: &str) -> Result<(), Refusal> {
        if self.earlier.as_ref().is_none_or(|it| it.input == input) {
            return Ok(());
        }
        let message = "this Idempotency-Key was used for a request with another body";
        Err(refusal(Code::IdempotencyConflict, message, None))
    }

    /// Records the step. Its input and result are stored in clear.
    pub(crate) fn finish(self, tx: &mut Transaction, input: &str, result: &str) {
        if let Some(id) = self.id {
            let done = Done {
                at: tx.now(),
                input: input.to_owned(),
                result: result.to_owned(),
            };
            tx.set(&STEPS.key([&id]), &done);
        }
    }
}
