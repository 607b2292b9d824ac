//! Notices a queue with more consumers than the live gateways can have. The broker gives such a
//! consumer its share of the messages, which then reach no gateway.

use std::collections::BTreeMap;
use std::time::Duration;

use lapin::Connection;
use lapin::options::QueueDeclareOptions;
use lapin::types::FieldTable;

use super::Members;
use crate::stream_log::Shared;

/// The interval between two counts.
const INTERVAL: Duration = Duration::from_secs(5);
/// A surplus is reported once this many counts in a row have found it. A gateway that starts or
/// reconnects causes a short one.
const COUNTS: u32 = 3;

/// Runs forever.
pub(super) async fn run(shared: &Shared, members: &Members) {
    let topology = &shared.topology;
    // The broker counts only the active consumer of the queue `leader`, so that is left out.
    let queues = [
        topology.intake_queue(),
        topology.journal_queue(),
        topology.dead_letter_queue(),
    ];
    let mut counts_with_surplus = queues.map(|queue| (queue, 0_u32));
    loop {
        tokio::time::sleep(INTERVAL).await;
        let connection = shared.broker.shared_connection().await;
        let mut reported = BTreeMap::new();
        for (queue, counts) in &mut counts_with_surplus {
            // A missing queue has no consumers.
            let consumers = count(&connection, queue).await.unwrap_or(0);
            // Each gateway has at most one consumer of a queue.
            let surplus = consumers.saturating_sub(members.gateway_count());
            if surplus == 0 || !members.is_discovery_complete() {
                *counts = 0;
                continue;
            }
            *counts = counts.saturating_add(1);
            if *counts >= COUNTS {
                reported.insert(queue.clone(), surplus);
            }
        }
        *members.surplus_consumers.lock() = reported;
    }
}

/// A failed request closes its channel, so each has its own.
async fn count(connection: &Connection, queue: &str) -> Result<usize, lapin::Error> {
    let channel = connection.create_channel().await?;
    let passive = QueueDeclareOptions {
        passive: true,
        ..QueueDeclareOptions::default()
    };
    let declared = channel.queue_declare(queue.into(), passive, FieldTable::default());
    Ok(declared.await?.consumer_count() as usize)
}
