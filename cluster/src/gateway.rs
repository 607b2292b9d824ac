//! What gateways do beside answering clients. One of them leads. Deferred jobs get into their queues, lost jobs again, and dead letters come to
//! an end; the journal repairs the stream; uploaded packages reach every gateway; and each process announces itself.
//!
//! **Invariants**: everything here is idempotent, so two leaders at once do no harm; nothing is held unacknowledged for long.

mod dead_letters;
mod doubts;
mod gauges;
mod journal;
mod keeping_up;
mod leader;
mod live;
mod members;
mod package_records;
mod records;
mod releasing;
mod sharing;
mod sweeping;

use std::sync::Arc;
use std::time::Duration;

pub use leader::Leading;
pub use live::{LiveParts, News, announce_and_listen, cancellation};
pub use members::{Announcement, Members, Peer};
pub use records::StreamRecords;
pub use sharing::Sharing;

use crate::stream_log::StreamLog;

/// Everything a gateway does beside answering.
#[derive(Clone)]
pub struct Housekeeping {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// Whether this gateway leads.
    pub leading: Leading,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
    /// After how long a job without a verdict may be lost; `None` for the usual.
    pub sweep_after: Option<Duration>,
    /// After how long a stream that nobody can attach to is made anew; `None` for the usual.
    pub reseed_after: Option<Duration>,
}

impl Housekeeping {
    /// Takes part in choosing a leader, for ever.
    pub async fn lead(self) {
        leader::run(&self.log.shared, &self.leading).await;
    }

    /// Queues lost jobs again, while leading, for ever.
    pub async fn sweep(self) {
        sweeping::run(
            &self.log.shared,
            &self.leading,
            &self.members,
            self.sweep_after,
            self.reseed_after.unwrap_or(sweeping::USELESS),
        )
        .await;
    }

    /// Queues the jobs of deferred submissions when their tenant's turn has come, for ever.
    pub async fn release(self) {
        releasing::run(&self.log.shared, &self.leading, &self.members).await;
    }

    /// Queues again the jobs that this gateway published and the broker never confirmed, for ever.
    pub async fn settle(self) {
        doubts::run(&self.log.shared).await;
    }

    /// Handles dead letters, for ever: finds another judgehost for jobs that one could not begin, and ends those that nobody can judge.
    pub async fn handle_dead_letters(self) {
        dead_letters::run(&self.log.shared, &self.members).await;
    }

    /// Repairs the stream from the journal, gives other gateways the records that they lack, and attaches this replica anew when it has lost the stream, for ever.
    pub async fn heal(self) {
        let shared = &self.log.shared;
        tokio::join!(
            journal::run(shared),
            keeping_up::run(shared, &self.members),
            records::even_out(shared, &self.members)
        );
    }
}
