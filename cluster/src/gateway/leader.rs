//! Leader election without a consensus protocol of its own. All gateways publish ticks to a queue
//! with a single active consumer, and the gateway that receives them is the leader.
//!
//! **Invariant**: only a gateway that has caught up with the stream and can write takes part.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection};
use parking_lot::Mutex;

use crate::broker::{ConnectionPurpose, start_consumer};
use crate::rules::Millis;
use crate::rules::leadership::{Leadership, TICK_INTERVAL};
use crate::stream_log::Shared;

/// Delay before reconnecting.
const PAUSE: Duration = Duration::from_millis(300);

/// A gateway that is further behind the stream does not lead.
const MAX_LAG: Duration = Duration::from_secs(5);
/// Interval between checks whether this gateway can lead.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Tracks whether this gateway is the leader. Cheap to clone.
#[derive(Clone, Default)]
pub struct LeaderState {
    core: Arc<Mutex<Leadership>>,
}

impl LeaderState {
    /// Returns whether this gateway is the leader at `now`.
    #[must_use]
    pub fn is_leader(&self, now: Millis) -> bool {
        self.core.lock().is_leader(now)
    }
}

/// Resigns when it is dropped. The task is cancelled while the replica lacks its history, and
/// another gateway then leads at once.
struct Candidacy<'a>(&'a LeaderState);

impl Drop for Candidacy<'_> {
    fn drop(&mut self) {
        self.0.core.lock().resign();
    }
}

/// Whether this gateway may work for the whole cluster.
pub(super) fn can_lead(shared: &Shared) -> bool {
    shared.lag().is_some_and(|lag| lag <= MAX_LAG)
        && !shared.store.is_out_of_space()
        && shared.store.shortage().is_none()
}

/// Waits until [`can_lead`] has this value.
pub(super) async fn await_can_lead(shared: &Shared, wanted: bool) {
    while can_lead(shared) != wanted {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

pub(super) async fn run(shared: &Arc<Shared>, leading: &LeaderState) {
    loop {
        await_can_lead(shared, true).await;
        let connection = shared.broker.connect(ConnectionPurpose::Leader).await;
        if let Err(error) = ticking(shared, leading, &connection).await {
            tracing::debug!(%error, "lost the connection to the leader queue");
        }
        let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
        tokio::time::sleep(PAUSE).await;
    }
}

async fn ticking(
    shared: &Shared,
    leading: &LeaderState,
    connection: &Connection,
) -> Result<(), lapin::Error> {
    let _candidacy = Candidacy(leading);
    let queue = shared.topology.leader_queue();
    let out = connection.create_channel().await?;
    let listening = connection.create_channel().await?;
    listening.basic_qos(4, BasicQosOptions::default()).await?;
    let options = BasicConsumeOptions::default();
    let none = FieldTable::default();
    let mut ticks = start_consumer(&listening, &queue, options, none).await?;
    let mut every = tokio::time::interval(Duration::from_millis(TICK_INTERVAL));
    loop {
        tokio::select! {
            biased;
            () = await_can_lead(shared, false) => {
                if leading.is_leader(shared.now()) {
                    tracing::warn!("this gateway stops leading: it is behind or cannot write");
                }
                return Ok(());
            }
            _ = every.tick() => {
                let transient = BasicProperties::default().with_delivery_mode(1);
                let options = BasicPublishOptions::default();
                // No confirm is needed, because the next tick follows soon.
                drop(out.basic_publish("".into(), queue.as_str().into(), options, b"tick", transient).await?);
            }
            tick = ticks.next() => {
                let Some(tick) = tick else { return Ok(()) };
                let tick = tick?;
                let now = shared.now();
                let was = leading.is_leader(now);
                leading.core.lock().record_tick(now);
                if !was {
                    tracing::info!(gateway = shared.name, "this gateway now leads");
                }
                tick.acker.ack(BasicAckOptions::default()).await?;
            }
        }
    }
}
