//! Tells whether this replica has the event of a journal entry.

use judging::ids::ContentHash;

use super::Shared;
use crate::messages::{Amendments, Envelope, StreamMessage};

impl Shared {
    /// Returns whether an event is on disk here, or was read and ignored. Returns `false` if the
    /// store fails.
    pub(crate) fn has(&self, message: &StreamMessage) -> bool {
        match message {
            StreamMessage::Accepted(envelope) if self.is_erased(envelope) => Ok(true),
            StreamMessage::Judged(judged) if self.is_erased(&judged.of) => Ok(true),
            // A submission that only repeated an idempotency key is never stored.
            StreamMessage::Accepted(envelope) => self
                .store
                .has_submission(envelope.id())
                .and_then(|has| Ok(has || self.store.is_duplicate_or_deleted(envelope.id())?)),
            StreamMessage::Judged(judged) => self
                .store
                .has_verdict(judged.report.judgement)
                .and_then(|has| Ok(has || self.is_superseded(&judged.of)?)),
            StreamMessage::Artifact(content) => {
                let found = self.store.artifact(ContentHash::of(content));
                found.map(|content| content.is_some())
            }
            StreamMessage::Released(submissions) => {
                Ok(!submissions.iter().any(|id| self.turns.holds(*id)))
            }
            StreamMessage::Record(set) => {
                let known = self.store.record(&set.kind, &set.key);
                known.map(|known| !set.replaces(known.as_ref()))
            }
            StreamMessage::Amended(Amendments { amendments, .. }) => {
                let first = amendments.first();
                first.map_or(Ok(true), |amendment| {
                    Ok(self.store.was_amendment_applied(&amendment.id)?.is_some())
                })
            }
            // These never enter the journal.
            StreamMessage::Commit(_)
            | StreamMessage::CommitPart(_)
            | StreamMessage::Progress(_)
            | StreamMessage::Start(_)
            | StreamMessage::Skip(_)
            | StreamMessage::ExpiryStart(_)
            | StreamMessage::Expiry(_)
            | StreamMessage::Results(_) => Ok(true),
        }
        .unwrap_or(false)
    }

    /// Whether an erasure has deleted a submission, or would keep it from being stored.
    fn is_erased(&self, envelope: &Envelope) -> bool {
        let head = envelope.without_files();
        self.store.is_erased(head).unwrap_or(false)
            && matches!(self.store.has_submission(head.id), Ok(false))
    }

    /// Returns whether a verdict is ignored, because another submission was accepted first with the
    /// same id or idempotency key.
    fn is_superseded(&self, envelope: &Envelope) -> Result<bool, store::StoreError> {
        if let Some(first) = Envelope::from_stored(&self.store, envelope.id())? {
            return Ok(!first.has_same_content(envelope));
        }
        self.store.is_duplicate_or_deleted(envelope.id())
    }
}
