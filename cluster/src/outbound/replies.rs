//! Follows the event log and sends each verdict to the producers that wait for it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::in_full;
use futures_util::StreamExt;
use judging::events::{Event, Sequenced};
use judging::ids::JudgementId;
use judging::records::DELIVERY;
use store::event_log::{EventLog, follow};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::duty::CHECK_INTERVAL;
use super::parts::FollowError;
use super::sender::MAX_WAITING;
use super::{Address, Outbound};
use crate::cursor::{Cursor, MARGIN, QUIET, receiver_name};
use crate::intake::amqp::{message, traced};

/// The key of the cursor's record.
const CURSOR: &str = "replies";
/// The interval between writes of the cursor, and the delay after an error.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// The number of events per read. Each can have several megabytes.
const BATCH: usize = 32;
/// Where the cursor is only a guess, verdicts older than this many milliseconds count as sent.
const MAX_AGE_MS: i64 = 3_600_000;

/// One term of this gateway as the sender of replies.
struct Following<'a> {
    outbound: &'a Outbound,
    resumed: Cursor,
    /// Up to this event the cursor is a guess, because it was missing or had to be rewound.
    guessed_through: u64,
    read: u64,
    /// The verdicts that are on their way, by receiver and sequence number. A verdict can go to one
    /// queue with several correlation ids, so each entry has a number as well.
    unsettled: HashMap<String, BTreeSet<(u64, usize)>>,
    deliveries: JoinSet<(String, (u64, usize))>,
    /// Whether the stored cursor is outdated.
    has_moved: bool,
    /// Whether a producer has ever asked for a reply. Until then no cursor is stored.
    is_in_use: bool,
}

impl Outbound {
    /// Sends verdicts to producers whenever this gateway is on duty. Runs forever.
    pub async fn send_replies(self) {
        loop {
            self.duty.begins().await;
            let ended = async { Following::resume(&self)?.run().await }.await;
            self.is_replying.store(false, Ordering::Relaxed);
            if let Err(error) = ended {
                let error = in_full(&error);
                tracing::warn!(
                    error,
                    "failed to send replies; resuming from the stored cursor"
                );
                tokio::time::sleep(WRITE_INTERVAL).await;
            }
        }
    }

    async fn reply(&self, judgement: JudgementId, address: &Address) {
        let build = || async {
            let outcome = self.outcome_with_outputs(judgement).await?;
            let reply = outcome.map(|outcome| message(outcome.reply(&address.to)));
            Ok(reply.map(|reply| traced(reply, address.traceparent.as_deref())))
        };
        self.faults.deadly("reply-due");
        let (queue, id) = (&address.to.queue, judgement.to_string());
        self.sender.deliver(queue, &id, build).await;
    }
}

impl<'a> Following<'a> {
    fn resume(outbound: &'a Outbound) -> Result<Self, FollowError> {
        let log = outbound.store.log();
        let stored: Option<Cursor> = outbound.records.get(DELIVERY, CURSOR)?;
        let is_in_use = stored.is_some();
        let of_older_version = outbound
            .store
            .cursor(&format!("replies/{}", outbound.name))?;
        let (resumed, guessed_through) = match stored.or(of_older_version.map(Cursor::at)) {
            Some(cursor) => {
                let reached = cursor.least();
                (cursor.fit_to(&log)?, reached)
            }
            None => {
                let newest = log.last_seq();
                (Cursor::at(newest.saturating_sub(MARGIN)), newest)
            }
        };
        Ok(Self {
            outbound,
            read: resumed.least(),
            resumed,
            guessed_through,
            unsettled: HashMap::new(),
            deliveries: JoinSet::new(),
            has_moved: false,
            is_in_use,
        })
    }

    async fn run(mut self) -> Result<(), FollowError> {
        let outbound = self.outbound;
        let log = Arc::new(outbound.store.log());
        let mut batches = std::pin::pin!(follow(log, self.read, BATCH));
        let mut checks = tokio::time::interval(CHECK_INTERVAL);
        // The cursor is written by a task, so that a slow write delays no reply.
        let mut writing = JoinSet::<bool>::new();
        let (mut written, mut next_write) = (self.read, Instant::now());
        loop {
            let is_replying = self.has_moved || !writing.is_empty();
            outbound.is_replying.store(is_replying, Ordering::Relaxed);
            tokio::select! {
                Some(batch) = batches.next(), if self.deliveries.len() < 2 * MAX_WAITING => {
                    batch.events.iter().try_for_each(|event| self.handle(event))?;
                }
                Some(ended) = self.deliveries.join_next() => self.settle(ended?),
                Some(is_written) = writing.join_next() => self.has_moved |= !is_written?,
                now = checks.tick() => {
                    if !outbound.duty.is_on() {
                        return Ok(());
                    }
                    let is_due = self.has_moved || (self.is_in_use && self.read >= written + QUIET);
                    if is_due && now >= next_write && writing.is_empty() {
                        let (records, cursor) = (outbound.records.clone(), self.cursor());
                        writing.spawn(async move { records.set(DELIVERY, CURSOR, &cursor).await.is_ok() });
                        (written, self.has_moved) = (self.read, false);
                        next_write = Instant::now() + WRITE_INTERVAL;
                    }
                }
            }
        }
    }

    fn handle(&mut self, event: &Sequenced) -> Result<(), FollowError> {
        let is_old = self.outbound.clock.now().0.saturating_sub(event.at.0) > MAX_AGE_MS;
        if let Event::Judged(report) = &event.event
            && !(is_old && event.seq <= self.guessed_through)
        {
            let addresses = self.outbound.addresses(report.judgement.submission)?;
            for (number, (record, address)) in addresses.into_iter().enumerate() {
                self.begin((event.seq, number), report.judgement, record, address);
            }
        }
        if let Event::SubmissionAccepted(submission) = &event.event
            && !self.is_in_use
            && self.outbound.store.note(submission.id)?.is_some()
        {
            (self.is_in_use, self.has_moved) = (true, true);
        }
        self.read = event.seq;
        self.resumed.note_read(event);
        Ok(())
    }

    /// Starts a delivery. `record` is the key of the address if it is an additional one.
    fn begin(
        &mut self,
        entry: (u64, usize),
        judgement: JudgementId,
        record: Option<String>,
        address: Address,
    ) {
        let receiver = receiver_name(&address.to.queue);
        if entry.0 <= self.resumed.of(&receiver) {
            return;
        }
        let unsettled = self.unsettled.entry(receiver.clone()).or_default();
        unsettled.insert(entry);
        (self.is_in_use, self.has_moved) = (true, true);
        let outbound = self.outbound.clone();
        self.deliveries.spawn(async move {
            outbound.reply(judgement, &address).await;
            if let Some(key) = record
                && let Err(error) = outbound.records.delete(DELIVERY, &key).await
            {
                tracing::debug!(%error, "failed to delete a reply address that is no longer needed");
            }
            (receiver, entry)
        });
    }

    fn settle(&mut self, (receiver, entry): (String, (u64, usize))) {
        self.has_moved = true;
        if let Some(unsettled) = self.unsettled.get_mut(&receiver) {
            unsettled.remove(&entry);
            if unsettled.is_empty() {
                self.unsettled.remove(&receiver);
            }
        }
    }

    fn cursor(&self) -> Cursor {
        let receivers = self.unsettled.iter();
        let unsettled = receivers.filter_map(|(name, all)| Some((name.clone(), all.first()?.0)));
        self.resumed.advanced(self.read, unsettled)
    }
}
