//! Follows the event log and sends each verdict to the producers that wait for it.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::JudgementId;
use judging::records::{DELIVERY, RecordType};
use store::event_log::EventLog;

use super::addresses::{REPLY_ADDRESSES, reply_addresses};
use super::sender::MAX_WAITING;
use super::{OutboundSender, OutputInclusion, ReplyAddress};
use crate::consumer::{ConsumerStep, FollowError, LogConsumer};
use crate::cursor::{Cursor, MAX_SEQ_DRIFT, hashed_receiver_name};
use crate::intake::amqp::{message_from_reply, with_traceparent};

/// The position of the replies in the log.
pub const REPLY_CURSOR: RecordType<Cursor, 0> = RecordType::new(DELIVERY, "replies");

/// The number of events per read. Each can have several megabytes.
const BATCH: usize = 32;
/// Where the cursor is only a guess, verdicts older than this many milliseconds count as sent.
const MAX_AGE: Duration = Duration::from_hours(1);

/// Clears [`OutboundSender::is_replying`] when this gateway stops sending.
struct Replying<'a>(&'a AtomicBool);

impl Drop for Replying<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

impl OutboundSender {
    /// Sends verdicts to producers.
    ///
    /// # Errors
    /// Fails if the store cannot be read. The next call resumes from the stored cursor.
    pub async fn send_replies(&self) -> Result<Infallible, FollowError> {
        let (mut consumer, guessed_through) = self.resume_replies()?;
        let replying = Replying(&self.is_replying);
        loop {
            replying.0.store(!consumer.is_saved(), Ordering::Relaxed);
            let ConsumerStep::Events(events) = consumer.next().await? else {
                continue;
            };
            for event in &events {
                let is_old = self.clock.now().since(event.at) > MAX_AGE;
                match &event.event {
                    Event::Judged(report) if !(is_old && event.seq <= guessed_through) => {
                        self.start_replies(&mut consumer, event, report.judgement)?;
                    }
                    Event::SubmissionAccepted(submission)
                        if !consumer.is_in_use
                            && self.store.submission_note(submission.id)?.is_some() =>
                    {
                        consumer.schedule_cursor_save()
                    }
                    // Retention waits until the stored cursor has passed a submission's last event.
                    Event::Amended(_) if consumer.is_in_use => consumer.schedule_cursor_save(),
                    _ => {}
                }
            }
        }
    }

    /// Also returns the event up to which the cursor is a guess, because it was missing or had to
    /// be rewound.
    fn resume_replies(&self) -> Result<(LogConsumer, u64), FollowError> {
        let stored: Option<Cursor> = self.records.get(&REPLY_CURSOR.key([]))?;
        // No cursor is stored until a producer has asked for a reply.
        let is_in_use = stored.is_some();
        let newest = self.store.event_log().last_seq();
        let (guessed_through, cursor) = match stored {
            Some(cursor) => (cursor.lowest_position(), cursor),
            None => (
                newest,
                Cursor::starting_after(newest.saturating_sub(MAX_SEQ_DRIFT)),
            ),
        };
        let mut consumer = LogConsumer::resume(&self.records, REPLY_CURSOR.key([]), cursor, BATCH)?;
        (consumer.is_in_use, consumer.max_deliveries) = (is_in_use, 2 * MAX_WAITING);
        Ok((consumer, guessed_through))
    }

    fn start_replies(
        &self,
        consumer: &mut LogConsumer,
        event: &Sequenced,
        judgement: JudgementId,
    ) -> Result<(), FollowError> {
        // `record` is the key of an address if it is an additional one.
        for (record, address) in reply_addresses(&self.records, judgement.submission)? {
            let receiver = hashed_receiver_name(&address.to.queue);
            if !consumer.is_new_for_receiver(&receiver, event.seq) {
                continue;
            }
            let outbound = self.clone();
            consumer.deliver(receiver, event.seq, async move {
                outbound.reply(judgement, &address).await;
                if let Some(key) = record
                    && let Err(error) = outbound
                        .records
                        .delete(&REPLY_ADDRESSES.key_from_stored(key))
                        .await
                {
                    tracing::debug!(%error, "failed to delete an unused reply address");
                }
            });
        }
        Ok(())
    }

    async fn reply(&self, judgement: JudgementId, address: &ReplyAddress) {
        let build = |outputs| async move {
            let outcome = match outputs {
                OutputInclusion::Included => self.outcome_with_outputs(judgement).await?,
                OutputInclusion::Omitted => self.outcome(judgement, outputs)?,
            };
            let reply = outcome.map(|outcome| message_from_reply(outcome.into_reply(&address.to)));
            Ok(reply.map(|reply| with_traceparent(reply, address.traceparent.as_deref())))
        };
        self.faults.crash_point("reply-due");
        let queue = &address.to.queue;
        let id = judgement.to_string();
        self.sender.deliver(queue, &id, build).await;
    }
}
