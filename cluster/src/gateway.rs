//! Background tasks of a gateway. They elect a leader, queue deferred jobs, requeue lost jobs,
//! handle dead letters, repair the stream from the journal, replicate uploaded packages, and
//! announce the process.
//!
//! **Invariants**: every task is idempotent, so two simultaneous leaders do no harm. No delivery
//! stays unacknowledged for long.

mod barrier;
mod broken_files;
mod consumers;
mod copies;
mod dead_letters;
mod doubts;
mod environments;
mod gauges;
mod journal;
mod keeping_up;
mod languages;
mod leader;
mod listed;
mod live;
mod members;
mod peer_checks;

mod records;
mod releasing;
mod restarts;
pub mod roster;
mod sharing;
mod sweeping;
mod tokens;
pub(crate) mod toolchains;
mod usage;
mod waking;

use std::sync::Arc;
use std::time::Duration;

pub use barrier::{ReadBarrier, StaleReason};
pub use broken_files::{BrokenFileReporter, BrokenFilesJob};
pub use copies::VersionReplicator;
pub use languages::{ClusterLanguages, LanguageRecordsJob, LanguageTable};
pub use leader::LeaderState;
pub use listed::{ToolchainMismatch, ToolchainVersions, is_same_version};
pub use live::{
    JudgementUpdate, MemberAnnouncerDependencies, announce_and_listen, announcement_message,
    cancellation_message,
};
pub use members::{Announcement, Members};
pub use peer_checks::PeerChecks;

pub use records::StreamRecordLog;
pub use sharing::{PackageSync, ShareError};
pub use toolchains::AnnouncedToolchain;
pub use usage::report_usage;
pub use waking::announce_packages_to_prefetch;

use crate::stream_log::StreamLog;

/// The background tasks of a gateway.
#[derive(Clone)]
pub struct Housekeeping {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// Whether this gateway is the leader.
    pub leading: LeaderState,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
    /// The languages of the judgehosts.
    pub languages: Arc<ClusterLanguages>,
    /// The time after which a job without a verdict may be considered lost, or `None` for the
    /// default.
    pub sweep_after: Option<Duration>,
    /// The time after which a stream that cannot be attached to is recreated, or `None` for the
    /// default.
    pub reseed_after: Option<Duration>,
}

impl Housekeeping {
    /// Takes part in leader election. Runs forever.
    pub async fn run_leader_election(self) {
        leader::run(&self.log.shared, &self.leading).await;
    }

    /// Looks for consumers that belong to no live gateway. Runs forever.
    pub async fn detect_foreign_consumers(self) {
        consumers::run(&self.log.shared, &self.members).await;
    }

    /// Requeues lost jobs while this gateway is the leader. Runs forever.
    pub async fn resend_lost_jobs(self) {
        sweeping::run(
            &self.log.shared,
            &self.leading,
            &self.members,
            self.sweep_after,
            self.reseed_after.unwrap_or(sweeping::RESEED_AFTER),
        )
        .await;
    }

    /// Tells judgehosts about queued jobs while this gateway is the leader. Runs forever.
    pub async fn wake_judgehosts(self) {
        waking::run(&self).await;
    }

    /// Queues the jobs of deferred submissions when it is their tenant's turn. Runs forever.
    pub async fn release_deferred_jobs(self) {
        releasing::run(&self.log.shared, &self.leading, &self.members).await;
    }

    /// Requeues jobs that this gateway published but the broker never confirmed. Runs forever.
    pub async fn requeue_unconfirmed_jobs(self) {
        doubts::run(&self.log.shared).await;
    }

    /// Handles dead letters: finds another judgehost for a job that one could not start, and fails
    /// jobs that no judgehost can judge. Runs forever.
    pub async fn handle_dead_letters(self) {
        dead_letters::run(&self.log.shared, &self.members, &self.languages).await;
    }

    /// Repairs the stream from the journal, and reattaches this replica when it stops receiving the
    /// stream. Runs forever.
    pub async fn repair_stream(self) {
        let shared = &self.log.shared;
        tokio::join!(journal::run(shared), keeping_up::run(shared, &self.members));
    }
}
