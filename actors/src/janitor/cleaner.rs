//! Decides which server deletes, and sends its decisions to the store or the stream.
//!
//! A single server applies its own decisions. In a cluster the leader publishes them, and every
//! gateway applies them. Until its stream says so, each one acts like a single server.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use judging::ids::{SubmissionId, Timestamp};
use store::event_log::{EventLog, LogError};
use store::records::Records;
use store::retention::guard::{ExpiringData, RetentionGuard};
use store::retention::policy::Periods;
use store::{CleanupStep, Expiry, ExpiryStart, Store, StoreError, SubmissionHead};

use super::clock_jump::check_clock_jump;
use crate::contests::Registry;
use crate::format_error_chain;
use crate::problems::ProblemLibrary;

/// A gateway that expires by itself stays this far behind its clock, so that it deletes nothing
/// that the leader's [`ExpiryStart`] keeps.
const LOCAL_DELAY: Duration = Duration::from_secs(10);
/// How often a deletion looks whether the scoreboards have caught up.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(5);

/// For each submission, the reply queues and feeds to which its verdict has yet to be sent.
pub type UnsentVerdicts = HashMap<SubmissionId, Vec<String>>;

/// What the janitor of a gateway needs from its cluster.
pub trait ExpiryStream: Send + Sync {
    /// Returns the name of this gateway.
    fn gateway(&self) -> &str;

    /// Whether the store has caught up. Before that, it may lack a period or a rejudging.
    fn is_current(&self) -> bool;

    /// Whether this gateway works for the whole cluster.
    fn is_leader(&self) -> bool;

    /// Whether the stream has a history, which the end of local expiry must follow.
    fn can_start(&self) -> bool;

    /// Returns the verdicts of these submissions that producers still wait for. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    fn unsent_verdicts(&self, heads: &[SubmissionHead]) -> Result<UnsentVerdicts, StoreError>;

    /// Publishes the end of local expiry, and resolves when this gateway has applied it.
    fn start(&self, start: ExpiryStart) -> BoxFuture<'_, Result<(), LogError>>;

    /// Publishes a decision, and resolves when this gateway has applied it.
    fn publish(&self, expiry: Expiry) -> BoxFuture<'_, Result<(), LogError>>;
}

/// What the janitor works with. It is cheap to clone.
#[derive(Clone)]
pub struct Cleaner {
    /// The store to clean.
    pub store: Store,
    /// Its records.
    pub records: Records,
    /// The store's guard.
    pub guard: Arc<RetentionGuard>,
    /// The problems, which are needed to keep scores.
    pub problems: ProblemLibrary,
    /// The contests, whose ends start the retention periods of their submissions.
    pub contests: Arc<Registry>,
    /// Returns the sequence number that the scoreboards have reached. They would miss an event that
    /// is deleted sooner.
    pub followed: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// Whether a webhook still needs a submission, given the number of its newest event.
    pub awaits_webhook: Arc<dyn Fn(SubmissionId, u64) -> bool + Send + Sync>,
    /// `None` on a single server.
    pub stream: Option<Arc<dyn ExpiryStream>>,
}

/// The time and the default periods by which one pass deletes.
#[derive(Clone, Copy)]
pub(super) struct Cutoff {
    pub(super) now: Timestamp,
    pub(super) periods: Periods,
    /// Whether they are from the stream, so that this server's own holds do not apply.
    pub(super) is_agreed: bool,
}

impl Cleaner {
    /// Returns the stream if only it deletes.
    fn shared_stream(&self) -> Option<&dyn ExpiryStream> {
        // If the store cannot be read, it cannot delete either.
        let is_shared = self.store.expires_only_through_stream().unwrap_or(true);
        self.stream.as_deref().filter(|_| is_shared)
    }

    /// Whether this server decides about deletions now.
    pub(super) fn decides(&self) -> bool {
        self.shared_stream().is_none_or(ExpiryStream::is_leader)
    }

    /// Whether this server decides, and has all that a deletion by age depends on.
    pub(super) fn decides_by_age(&self) -> bool {
        self.decides() && self.stream.as_deref().is_none_or(ExpiryStream::is_current)
    }

    /// Whether this is a gateway that still expires data by itself.
    fn expires_locally(&self) -> bool {
        self.stream.is_some() && self.shared_stream().is_none()
    }

    /// Starts or ends the hold for submissions. The clock of a gateway that decides nothing puts
    /// none at risk.
    pub(super) async fn check_clock(&self) -> Result<(), LogError> {
        if !self.decides_by_age() {
            self.store
                .report_data_at_risk(ExpiringData::Submissions, false);
            return Ok(());
        }
        self.blocking(|this| check_clock_jump(&this.store, this.guard.periods()))
            .await
    }

    /// Returns this server's own cutoff.
    pub(super) fn cutoff(&self) -> Cutoff {
        let delay = if self.expires_locally() {
            LOCAL_DELAY
        } else {
            Duration::ZERO
        };
        Cutoff {
            now: self.store.clock().now() - delay,
            periods: self.guard.periods(),
            is_agreed: false,
        }
    }

    /// Whether a pass may go on. Its time was read before the guard checks the clock here.
    pub(super) fn may_expire(&self, cutoff: Cutoff) -> bool {
        // After a jump, the other gateways would not delete the same when local expiry ends.
        let would_diverge = || self.expires_locally() && self.store.expected_time().is_some();
        cutoff.is_agreed
            || (self.decides_by_age() && !self.store.is_retention_held() && !would_diverge())
    }

    /// Carries out a decision in this store, or in those of all gateways.
    pub(super) async fn apply(&self, expiry: Expiry) -> Result<(), LogError> {
        if expiry.removals.is_empty() {
            return Ok(());
        }
        if let Some(stream) = self.shared_stream() {
            return stream.publish(expiry).await;
        }
        let step = CleanupStep::Expire(expiry);
        self.store.apply_cleanup(vec![step]).await.map(drop)
    }

    /// Shares the guard's state, and has the leader end local expiry.
    ///
    /// # Errors
    /// [`LogError`] when the store or the stream fails.
    pub async fn coordinate_expiry(&self) -> Result<(), LogError> {
        let stream = self.stream.as_deref();
        if stream.is_some_and(|it| !it.is_current() || !it.is_leader()) {
            return Ok(());
        }
        let gateway = stream.map(ExpiryStream::gateway);
        let shared = self
            .guard
            .publish_state_as_leader(&self.records, gateway)
            .await;
        shared.map_err(|error| LogError::Failed(format_error_chain(&error)))?;
        let Some(stream) = stream else {
            return Ok(());
        };
        if self.shared_stream().is_some() || !stream.can_start() {
            return Ok(());
        }
        // Requests wait while a gateway applies the start, so little must be left for it.
        self.delete_expired().await?;
        if !stream.is_leader() {
            return Ok(());
        }
        let at = self.store.clock().now();
        let is_trusted = self.store.expected_time().is_none() && !self.store.is_retention_held();
        let periods = is_trusted.then(|| self.guard.periods());
        stream.start(ExpiryStart { at, periods }).await
    }

    /// Deletes what another gateway may have deleted by itself before it read `start`.
    ///
    /// # Errors
    /// [`LogError`] when the store fails.
    pub async fn finish_local_expiry(&self, start: ExpiryStart) -> Result<(), LogError> {
        if self.store.expires_only_through_stream().unwrap_or(false) {
            return Ok(());
        }
        self.await_scoreboards(u64::MAX).await;
        self.advance_erasures().await?;
        let Some(periods) = start.periods else {
            return Ok(());
        };
        // A leader without its configuration must not shorten this gateway's periods.
        let own = self.guard.periods();
        let cutoff = Cutoff {
            now: start.at,
            periods: std::array::from_fn(|index| periods[index].max(own[index])),
            is_agreed: true,
        };
        // A copy is deleted only after its original, and a rejudging's parts after its head.
        while self.expire_until(cutoff).await? > 0 {}
        while self.purge_records(cutoff).await? > 0 {}
        Ok(())
    }

    /// Waits until the scoreboards have read the log up to an event, or to its end.
    pub async fn await_scoreboards(&self, seq: u64) {
        while (self.followed)() < seq.min(self.store.event_log().last_seq()) {
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
    }

    /// Reads on a thread that may block.
    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Self) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, LogError> {
        let this = self.clone();
        let done = supervision::blocking(move || read(&this)).await;
        done.map_err(|error| LogError::Failed(error.to_string()))?
            .map_err(|error| LogError::Failed(format_error_chain(&error)))
    }
}
