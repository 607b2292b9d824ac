//! What replies and feeds share.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use actors::problems::ProblemLibrary;
use judging::amendments::Amendment;
use judging::ids::JudgementId;
use judging::judgements::VerdictReport;
use store::records::Records;
use store::{Fetch, Store, StoreError, SubmissionView};
use supervision::Faults;
use supervision::clock::Clock;

use super::Sender;
use crate::duty::Duty;
use crate::intake::Outcome;
use crate::topology::Topology;

/// Whether the result of a run includes what the program wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outputs {
    /// With standard output and standard error.
    Included,
    /// Without them.
    Omitted,
}

/// Builds the message about a finished submission or run.
pub type Describe = fn(&ProblemLibrary, SubmissionView, VerdictReport, Outputs) -> Outcome;

/// Sends replies and feeds. Cheap to clone.
#[derive(Clone)]
pub struct Outbound {
    /// Publishes the messages.
    pub sender: Sender,
    /// The names of the queues.
    pub topology: Topology,
    /// The store that holds the verdicts.
    pub store: Store,
    /// The records that hold cursors, feeds and additional reply addresses.
    pub records: Records,
    /// Whether this gateway is the one that sends.
    pub duty: Duty,
    /// Builds the messages.
    pub describe: Describe,
    /// The problems, whose rules say what a score means.
    pub problems: ProblemLibrary,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The name of this gateway.
    pub name: String,
    /// Set while there are replies that the stored cursor does not reflect. A shutdown waits for
    /// it, so that they are not sent again.
    pub is_replying: Arc<AtomicBool>,
    /// Injected faults.
    pub faults: Faults,
}

impl Outbound {
    /// Like [`Outbound::outcome`], for the judgement that an amendment began.
    pub(super) fn amendment(&self, amendment: &Amendment) -> Result<Option<Outcome>, StoreError> {
        let amended = match self.store.amended(amendment) {
            Ok(Some(amended)) => amended,
            Err(error) if !error.is_of_a_record() => return Err(error),
            Ok(None) | Err(_) => return Ok(None),
        };
        let outcome = self.outcome(amended.summary.judgement, Outputs::Omitted)?;
        Ok(outcome.map(|outcome| outcome.amended(&amendment.action, &amended)))
    }

    /// Like [`Outbound::outcome`] with outputs, which may be in the object store.
    pub(super) async fn outcome_with_outputs(
        &self,
        judgement: JudgementId,
    ) -> Result<Option<Outcome>, StoreError> {
        let own = self.clone();
        let read = move |_: &Store| own.outcome(judgement, Outputs::Included);
        self.store.fetching(read).await
    }

    /// Builds the message about a judgement. Returns `None` if it is no longer stored, or if its
    /// record is unreadable, which must not block later verdicts.
    pub(super) fn outcome(
        &self,
        judgement: JudgementId,
        outputs: Outputs,
    ) -> Result<Option<Outcome>, StoreError> {
        let read = || {
            let found = self.store.view(judgement.submission)?;
            let is_run = found
                .as_ref()
                .is_some_and(|found| found.submission.is_snippet());
            let fetch = match outputs {
                Outputs::Included if is_run => Fetch::WithoutEvidence,
                _ => Fetch::Nothing,
            };
            Ok::<_, StoreError>(found.zip(self.store.judgement_with(judgement, fetch)?))
        };
        match read() {
            Ok(found) => Ok(found
                .map(|(found, report)| (self.describe)(&self.problems, found, report, outputs))),
            Err(error) if error.is_of_a_record() => {
                tracing::error!(%judgement, %error, "a verdict cannot be read and is not sent");
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}
