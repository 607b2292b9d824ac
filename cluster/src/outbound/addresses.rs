//! The reply addresses of a submission, which every gateway has on disk. The address of the first
//! request is stored with the submission. A repeated request may name another, which is a record.

use judging::ids::{JudgementId, SubmissionId};
use judging::records::{DELIVERY, RecordType};
use serde::{Deserialize, Serialize};
use store::OutputDownloadScope;
use store::records::{RecordError, Records};

use super::OutboundSender;
use crate::cursor::hashed_receiver_name;
use crate::intake::ResultPayload;
use crate::messages::{JobMetadata, ReplyTo};

/// The additional addresses of a submission.
pub(super) const REPLY_ADDRESSES: RecordType<ReplyAddress, 2> =
    RecordType::new(DELIVERY, "reply {submission} {name}");

/// The maximum number of additional addresses. A producer may have a new one after each restart.
const ADDITIONAL: usize = 4;

/// Where to send a verdict.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplyAddress {
    /// The queue and the format.
    pub to: ReplyTo,
    /// The W3C trace context of the request.
    pub traceparent: Option<String>,
}

fn name(to: &ReplyTo) -> String {
    hashed_receiver_name(&format!("{:?}", (&to.queue, &to.correlation_id, to.form)))
}

impl OutboundSender {
    /// Handles a repeated request. Returns the verdict if there is one, and otherwise makes sure
    /// that it will be sent to `address`.
    ///
    /// # Errors
    /// Fails if the store cannot be read or the address cannot be stored.
    pub async fn handle_repeated_request(
        &self,
        submission: SubmissionId,
        address: ReplyAddress,
    ) -> Result<Option<ResultPayload>, RecordError> {
        if let Some(outcome) = self.first_outcome(submission).await? {
            return Ok(Some(outcome));
        }
        let known = reply_addresses(&self.records, submission)?;
        let name = name(&address.to);
        if known
            .iter()
            .any(|(_, address)| self::name(&address.to) == name)
        {
            return Ok(None);
        }
        let additional = known.iter().filter_map(|(key, _)| key.as_ref());
        for key in additional.skip(ADDITIONAL - 1) {
            self.records
                .delete(&REPLY_ADDRESSES.key_from_stored(key))
                .await?;
        }
        let key = REPLY_ADDRESSES.key([&submission, &name]);
        self.records.set(&key, &address).await?;
        // A verdict that reached the stream before the address did not find it.
        let outcome = self.first_outcome(submission).await?;
        if outcome.is_some() {
            self.records.delete(&key).await?;
        }
        Ok(outcome)
    }

    /// Later generations have a message type of their own.
    async fn first_outcome(
        &self,
        submission: SubmissionId,
    ) -> Result<Option<ResultPayload>, RecordError> {
        let judgement = JudgementId::first(submission);
        let report = self
            .store
            .judgement_with_outputs(judgement, OutputDownloadScope::Nothing);
        if report.map_err(RecordError::Read)?.is_none() {
            return Ok(None);
        }
        let outcome = self.outcome_with_outputs(judgement).await;
        outcome.map_err(RecordError::Read)
    }
}

/// Returns all addresses of a submission. An additional one comes with the key of its record.
pub(super) fn reply_addresses(
    records: &Records,
    submission: SubmissionId,
) -> Result<Vec<(Option<String>, ReplyAddress)>, RecordError> {
    let note = records
        .store()
        .submission_note(submission)
        .map_err(RecordError::Read)?;
    let note = note
        .and_then(|note| JobMetadata::read(&note))
        .unwrap_or_default();
    let traceparent = note.traceparent;
    let first = note
        .reply
        .map(|to| (None, ReplyAddress { to, traceparent }));
    let additional = records.all_with_prefix(&REPLY_ADDRESSES.with_prefix([&submission]))?;
    let additional = additional
        .into_iter()
        .map(|(key, address)| (Some(key), address));
    Ok(first.into_iter().chain(additional).collect())
}
