//! Separates the events that the stream's retention has dropped from those that it may have lost.
//!
//! Retention drops the beginning of the stream, and a power cut loses its end. The *horizon* is the
//! first verdict in the stream that the replica already had before the repair. Earlier events need
//! no repair, because a gateway that lacks them sees the gap and fetches a snapshot.

use std::sync::Arc;

use judging::events::{Event, Sequenced};
use judging::ids::{JudgementId, Timestamp};
use store::{Store, StoreError};

use super::reader::Received;
use crate::messages::StreamMessage;

/// The search for the horizon while the stream is read from its start.
#[derive(Default)]
pub(super) enum Horizon {
    /// No message has been read yet.
    #[default]
    Unread,
    /// Retention has dropped nothing, so every missing event was lost.
    Untrimmed,
    /// Retention has dropped messages, and no verdict so far was known.
    Searching,
    At(Arc<Sequenced>),
}

impl Horizon {
    /// Processes the next message of the stream.
    pub(super) fn read(&mut self, store: &Store, received: &Received) -> Result<(), StoreError> {
        if matches!(self, Self::Unread) {
            *self = match received.position.offset {
                0 => Self::Untrimmed,
                _ => Self::Searching,
            };
        }
        if let (Self::Searching, Some(StreamMessage::Judged(judged))) = (&self, &received.message)
            && let Some(known) = verdict_event(store, judged.report.judgement)?
            && known.seq <= store.seq_before_repair()?
        {
            *self = Self::At(known);
        }
        Ok(())
    }

    /// Returns the sequence number after which events may have been lost.
    pub(super) fn seq(&self) -> u64 {
        match self {
            Self::At(event) => event.seq,
            _ => 0,
        }
    }

    /// Returns the time from which records may have been lost. If a wrong clock hides a record
    /// here, the gateways find it when they compare their records.
    pub(super) fn time(&self) -> Timestamp {
        match self {
            Self::At(event) => event.at,
            _ => Timestamp(0),
        }
    }
}

/// Returns the event with a judgement's verdict.
pub(super) fn verdict_event(
    store: &Store,
    judgement: JudgementId,
) -> Result<Option<Arc<Sequenced>>, StoreError> {
    let mut events = store
        .events_of(judgement.submission, 0, usize::MAX)?
        .into_iter();
    Ok(events
        .find(|it| matches!(&it.event, Event::Judged(report) if report.judgement == judgement)))
}
