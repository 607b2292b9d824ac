//! Consumes the journal, a queue of events that survives a power cut. An event stays in it until
//! this replica has the event on disk. An event that does not appear in the stream within seconds
//! is republished to the stream. A gateway that could not lead leaves the journal to the others,
//! because every event would seem to be missing.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection};
use tokio::time::{Instant, sleep_until};

use super::leader::await_can_lead;
use crate::broker::start_consumer;
use crate::messages::StreamMessage;
use crate::rules::journal::UnackedJournalEntries;
use crate::stream_log::Shared;

/// Maximum number of unacknowledged entries.
const PREFETCH: u16 = 256;
/// This many new entries are settled without waiting for more.
const BATCH: usize = PREFETCH as usize / 4;
/// Interval between checks for overdue events.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long entries are collected, so that one acknowledgement covers many. The broker writes each
/// acknowledgement to disk.
const BATCH_DELAY: Duration = Duration::from_millis(50);
/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);

struct Entry {
    delivery: Delivery,
    message: StreamMessage,
}

pub(super) async fn run(shared: &Arc<Shared>) {
    loop {
        await_can_lead(shared, true).await;
        let connection = shared.broker.shared_connection().await;
        if let Err(error) = read_entries(shared, &connection).await {
            tracing::debug!(%error, "lost the connection to the journal");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn read_entries(shared: &Arc<Shared>, connection: &Connection) -> Result<(), lapin::Error> {
    let channel: Channel = connection.create_channel().await?;
    channel
        .basic_qos(PREFETCH, BasicQosOptions::default())
        .await?;
    let queue = shared.topology.journal_queue();
    let options = BasicConsumeOptions::default();
    let none = FieldTable::default();
    let mut journal = start_consumer(&channel, &queue, options, none).await?;
    let mut core = UnackedJournalEntries::default();
    let mut entries: HashMap<u64, Entry> = HashMap::new();
    let mut looking = tokio::time::interval(POLL_INTERVAL);
    let mut unable = std::pin::pin!(await_can_lead(shared, false));
    let mut grown = shared.store_grown();
    let mut arrived = 0;
    let mut due = None;
    loop {
        tokio::select! {
            () = &mut unable => return channel.close(200, "".into()).await,
            delivery = journal.next() => {
                let Some(delivery) = delivery else { return Ok(()) };
                let delivery = delivery?;
                let Some(message) = read(&delivery) else {
                    // The message is also in the stream, whose reader logs the error.
                    delivery.acker.ack(BasicAckOptions::default()).await?;
                    continue;
                };
                let tag = delivery.delivery_tag;
                // The next batch finds out whether the event is on disk.
                let _ = core.record_delivery(tag, &message.id(), false, shared.now());
                entries.insert(tag, Entry { delivery, message });
                arrived += 1;
                due = match arrived >= BATCH {
                    true => Some(Instant::now()),
                    false => due.or(Some(Instant::now() + BATCH_DELAY)),
                };
            }
            _ = grown.changed(), if due.is_none() && !entries.is_empty() => {
                due = Some(Instant::now() + BATCH_DELAY);
            }
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                (arrived, due) = (0, None);
                settle(shared, &mut core, &mut entries).await?;
            }
            _ = looking.tick() => {
                settle(shared, &mut core, &mut entries).await?;
                let due = core.due_for_republish(shared.now());
                if !due.is_empty() {
                    // Either the stream lost these events and republishing restores them, or this
                    // replica has stopped receiving the stream.
                    shared.mark_message_missed();
                }
                for tag in due {
                    if let Some(entry) = entries.get(&tag) {
                        republish(shared, &entry.message).await;
                    }
                }
            }
        }
    }
}

/// Parses an entry, and returns `None` if its sender may not send it. This must be checked here,
/// because the repair exchange drops the routing key that replicas use for the same check.
fn read(delivery: &Delivery) -> Option<StreamMessage> {
    let kind = delivery.properties.kind().as_ref();
    let message = StreamMessage::read(kind.map_or("", |kind| kind.as_str()), &delivery.data);
    message
        .ok()
        .filter(|message| message.allows_routing_key(delivery.routing_key.as_str()))
}

/// Acknowledges the entries that are on disk.
async fn settle(
    shared: &Shared,
    core: &mut UnackedJournalEntries,
    entries: &mut HashMap<u64, Entry>,
) -> Result<(), lapin::Error> {
    let here = entries.values().filter(|entry| shared.has(&entry.message));
    let here: Vec<String> = here.map(|entry| entry.message.id()).collect();
    let tags = here.iter().flat_map(|event| core.record_applied(event));
    let mut done = BTreeMap::from_iter(tags.filter_map(|tag| entries.remove_entry(&tag)));
    // One acknowledgement covers everything before the first entry that must stay.
    let later = done.split_off(entries.keys().min().unwrap_or(&u64::MAX));
    if let Some((_, last)) = done.pop_last() {
        last.delivery
            .acker
            .ack(BasicAckOptions { multiple: true })
            .await?;
    }
    for entry in later.into_values() {
        entry.delivery.acker.ack(BasicAckOptions::default()).await?;
    }
    Ok(())
}

async fn republish(shared: &Shared, message: &StreamMessage) {
    tracing::warn!(
        event = message.id(),
        "an event from the journal is missing from the stream; republishing it"
    );
    metrics::counter!("gavel_journal_repaired_total").increment(1);
    let message = shared.stream_only(message, shared.clock.now());
    if let Err(error) =
        crate::messages::publish_fitting(&shared.publisher, message, PUBLISH_TIMEOUT).await
    {
        tracing::warn!(%error, "failed to repair the stream; will retry");
    }
}
