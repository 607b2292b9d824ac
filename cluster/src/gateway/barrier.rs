//! The read barrier, which makes a request wait until this gateway has every acknowledged change.
//!
//! One task runs rounds. A round sends a marker through the stream or, without the broker, asks the
//! peers. All waiting requests share the next round.
//!
//! **Invariant**: a request passes only with a round that began after it arrived.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::PeerChecks;
use crate::broker::BrokerState;
use crate::stream_log::Attachment;

/// How long a request waits. A gateway that has been behind for this long closes its WebSockets.
const MAX_WAIT: Duration = Duration::from_secs(5);
/// How long a request waits at a gateway that is cut off, and how long a probe waits.
const SHORT_WAIT: Duration = Duration::from_secs(1);
/// A round that takes this long starts a check for an outage of the stream.
const SLOW_ROUND: Duration = Duration::from_millis(400);
/// The delay after a failed round.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The interval at which a gateway without requests looks for signs of trouble.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

/// Why a gateway may lack an acknowledged change.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StaleReason {
    /// It has the broker, but its marker did not come back in time.
    #[error("this gateway is behind the others: it has not read the stream to its end")]
    Behind,
    /// It has no broker, and its peers did not confirm that it is current.
    #[error("the broker is unavailable, and {0}")]
    CutOff(String),
}

/// The read barrier of a gateway.
pub struct ReadBarrier {
    peers: PeerChecks,
    /// The number of the last round that began.
    begun: AtomicU64,
    /// The number of the last round that a request needs.
    wanted: AtomicU64,
    /// The number of the last round for which a request or a probe has waited in vain.
    overdue: AtomicU64,
    /// When the last successful round began.
    confirmed_at: Mutex<Instant>,
    wake: Notify,
    /// The number and the result of the last round that ended.
    ended: watch::Sender<(u64, Result<(), StaleReason>)>,
    /// Whether rounds have failed for [`MAX_WAIT`].
    is_lost: watch::Sender<bool>,
    /// The last attachment for which no peer had anything left to repair.
    repaired: Mutex<Option<Attachment>>,
    /// See [`ReadBarrier::is_joining`].
    is_joining: AtomicBool,
}

impl ReadBarrier {
    /// Creates a barrier. Also start [`ReadBarrier::run`], or no request ever passes.
    #[must_use]
    pub fn new(peers: PeerChecks) -> Arc<Self> {
        let stored = peers.log.shared.store.replica_state();
        let has_history = stored.is_ok_and(|state| state.history.is_some());
        Arc::new(Self {
            peers,
            is_joining: AtomicBool::new(!has_history),
            begun: AtomicU64::new(0),
            wanted: AtomicU64::new(0),
            overdue: AtomicU64::new(0),
            confirmed_at: Mutex::new(Instant::now()),
            wake: Notify::new(),
            ended: watch::Sender::new((0, Err(StaleReason::Behind))),
            is_lost: watch::Sender::new(false),
            repaired: Mutex::default(),
        })
    }

    /// Whether this gateway has started without the cluster's data, and has not been up to date
    /// since. Its store then says nothing about the cluster.
    #[must_use]
    pub fn is_joining(&self) -> bool {
        self.is_joining.load(Ordering::SeqCst)
    }

    /// Waits until this gateway has every change that was acknowledged before the call.
    ///
    /// # Errors
    /// [`StaleReason`] if that takes too long.
    pub async fn wait_until_current(&self) -> Result<(), StaleReason> {
        self.pass_within(MAX_WAIT).await
    }

    async fn pass_within(&self, max_wait: Duration) -> Result<(), StaleReason> {
        let arrived = Instant::now();
        let mut ended = self.ended.subscribe();
        let needed = self.begun.load(Ordering::SeqCst) + 1;
        if self.wanted.fetch_max(needed, Ordering::SeqCst) < needed {
            self.wake.notify_one();
        }
        let shared = &self.peers.log.shared;
        let decided = ended.wait_for(|(round, result)| match result {
            Ok(()) => *round >= needed,
            // While the connection is open, the stream may only be electing a leader.
            Err(StaleReason::CutOff(_)) => {
                arrived.elapsed() >= SHORT_WAIT && !shared.is_connected()
            }
            Err(StaleReason::Behind) => false,
        });
        if let Ok(Ok(ended)) = timeout(max_wait, decided).await {
            return ended.1.clone();
        }
        self.overdue.fetch_max(needed, Ordering::SeqCst);
        if !shared.has_broker() {
            self.check_freshness()?;
        }
        Err(StaleReason::Behind)
    }

    /// Brings the gateway up to date if that is quick. This is for diagnoses, which must also be
    /// answered by a gateway that is behind.
    pub async fn try_catch_up(&self) {
        if self.check_freshness().is_ok() {
            // The round's result becomes the state.
            let _ = self.pass_within(SHORT_WAIT).await;
        }
    }

    /// Says whether this gateway is up to date, as far as it knows without a new round.
    ///
    /// # Errors
    /// [`StaleReason`] if the last round failed, the next one is overdue, or the replica is not
    /// near the end of the stream.
    pub fn check_freshness(&self) -> Result<(), StaleReason> {
        let (last_round, result) = self.ended.borrow().clone();
        result?;
        // A dead connection looks like a quiet stream, so the lag does not show it. A recent round
        // keeps all gateways from failing their probes together while the stream elects a leader.
        let is_overdue = self.overdue.load(Ordering::SeqCst) > last_round;
        if is_overdue && self.confirmed_at.lock().elapsed() >= MAX_WAIT {
            return Err(StaleReason::Behind);
        }
        let shared = &self.peers.log.shared;
        match shared.lag() {
            Some(lag) if lag <= MAX_WAIT || !shared.has_broker() => Ok(()),
            _ => Err(StaleReason::Behind),
        }
    }

    /// Waits until this gateway has been stale for so long that its clients should move.
    pub fn wait_until_too_stale(&self) -> impl Future<Output = ()> + use<> {
        let mut is_lost = self.is_lost.subscribe();
        // A snapshot changes the store without events, however short the interruption is.
        let history_lost = self.peers.log.history_lost();
        async move {
            tokio::select! {
                // If the barrier is gone, so is the gateway.
                _ = is_lost.wait_for(|is_lost| *is_lost) => {}
                () = history_lost => {}
            }
        }
    }

    /// Runs the rounds, forever.
    pub async fn run(self: Arc<Self>) {
        tokio::join!(self.run_rounds(), self.peers.log.shared.watch_for_outages());
    }

    async fn run_rounds(&self) {
        let mut failing_since = None;
        let mut has_reported = false;
        loop {
            let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
            let began = Instant::now();
            let result = self.round().await;
            if result.is_ok() {
                *self.confirmed_at.lock() = began;
                self.is_joining.store(false, Ordering::SeqCst);
            }
            // The known gateways are up to date now, and no change has been accepted yet.
            if result.is_ok() && !has_reported && self.peers.log.shared.has_broker() {
                has_reported = true;
                self.peers.report_start().await;
            }
            failing_since = result.is_err().then(|| failing_since.unwrap_or(began));
            let is_lost = failing_since.is_some_and(|since| since.elapsed() >= MAX_WAIT);
            let is_news = self
                .is_lost
                .send_if_modified(|current| std::mem::replace(current, is_lost) != is_lost);
            if let (true, Err(reason)) = (is_news, &result) {
                tracing::warn!(%reason, "requests are refused until this gateway is up to date");
            }
            self.ended.send_modify(|ended| *ended = (number, result));
            match failing_since {
                Some(_) => sleep(RETRY_DELAY).await,
                None => self.await_demand(number).await,
            }
        }
    }

    /// Waits until the replica reads a stream that the reachable gateways have repaired.
    pub(super) async fn repaired_stream(&self) -> Attachment {
        loop {
            let attachment = *self.peers.log.shared.attachment.borrow();
            let is_known = attachment == *self.repaired.lock();
            if let Some(attachment) = attachment
                && (is_known || !self.peers.awaits_repair(attachment).await)
            {
                *self.repaired.lock() = Some(attachment);
                return attachment;
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Waits until a request needs a round after `last`, or the gateway may have fallen behind. An
    /// idle gateway thus adds nothing to the stream.
    async fn await_demand(&self, last: u64) {
        let shared = &self.peers.log.shared;
        let looks_current = || {
            shared.has_broker()
                && shared.attachment.borrow().is_some()
                && shared.lag().is_some_and(|lag| lag < IDLE_INTERVAL)
        };
        while self.wanted.load(Ordering::SeqCst) <= last {
            if timeout(IDLE_INTERVAL, self.wake.notified()).await.is_err() && !looks_current() {
                return;
            }
        }
    }

    async fn round(&self) -> Result<(), StaleReason> {
        if self.peers.log.lacks_history() {
            return Err(StaleReason::Behind);
        }
        let mut broker = self.peers.log.shared.broker.state();
        tokio::select! {
            biased;
            _ = broker.wait_for(|state| *state != BrokerState::Up) => {}
            () = self.stream_outage() => {}
            result = self.through_stream() => return result,
        }
        self.peers.check_without_broker().await
    }

    /// Waits until the broker is known to store nothing in the stream.
    async fn stream_outage(&self) {
        let mut is_active = self.peers.log.shared.outage.is_active.subscribe();
        while timeout(SLOW_ROUND, is_active.wait_for(|is_active| *is_active))
            .await
            .is_err()
        {
            self.peers.log.check_for_outage();
        }
    }

    async fn through_stream(&self) -> Result<(), StaleReason> {
        let shared = &self.peers.log.shared;
        let mut current = shared.attachment.subscribe();
        loop {
            let attachment = timeout(MAX_WAIT, self.repaired_stream()).await;
            let attachment = attachment.map_err(|_| StaleReason::Behind)?;
            tokio::select! {
                biased;
                // The marker may now come from a stream that has lost its end.
                _ = current.wait_for(|attached| *attached != Some(attachment)) => {}
                passed = shared.pass_marker() => return passed.ok_or(StaleReason::Behind),
            }
        }
    }
}
