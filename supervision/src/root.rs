//! The root watchdog. It has its own thread, so that it can detect a blocked arbiter.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::{Escalation, Ping, Registry, Supervision};

/// The watchdog's interval and tolerance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RootConfig {
    /// The interval between pings, which is also their timeout.
    pub every: Duration,
    /// The number of consecutive missed responses after which an actor counts as dead.
    pub misses: u32,
}

impl Default for RootConfig {
    fn default() -> Self {
        Self {
            every: Duration::from_secs(2),
            misses: 3,
        }
    }
}

/// A thread's heartbeat. The thread ticks it, and the watchdog reads it.
#[derive(Clone, Debug, Default)]
pub struct Heartbeat {
    ticks: Arc<AtomicU64>,
    over: Arc<AtomicBool>,
    read: Arc<Notify>,
    /// Set by fault injection.
    must_panic: Arc<AtomicBool>,
}

impl Heartbeat {
    /// Signals that the thread is alive.
    pub fn tick(&self) {
        self.ticks.fetch_add(1, Ordering::Relaxed);
        assert!(
            !self.must_panic.swap(false, Ordering::Relaxed),
            "injected panic in a thread"
        );
    }

    /// Ticks once after each read by the watchdog, and never returns. An idle thread therefore
    /// needs no timer.
    pub async fn answer(&self) {
        loop {
            self.tick();
            self.read.notified().await;
        }
    }

    /// The number of ticks so far.
    #[must_use]
    pub fn ticks(&self) -> u64 {
        self.ticks.load(Ordering::Relaxed)
    }

    pub(crate) fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }
}

/// The beats of a tree.
#[derive(Clone, Default)]
pub(crate) struct Beats {
    all: Arc<Mutex<Vec<(String, Heartbeat)>>>,
    /// When an announced pause began, while it lasts.
    pause: Arc<Mutex<std::sync::Weak<std::time::Instant>>>,
}

/// An announced pause that takes longer counts as a hang.
const MAX_PAUSE: Duration = Duration::from_secs(600);

impl Supervision {
    /// Tells the watchdog that actors may not respond until the result is dropped.
    pub fn announce_pause(&self) -> Arc<std::time::Instant> {
        let began = Arc::new(std::time::Instant::now());
        *self.inner.beats.pause.lock() = Arc::downgrade(&began);
        began
    }
}

impl Beats {
    pub(crate) fn add(&self, name: &str) -> Heartbeat {
        let beat = Heartbeat::default();
        self.all.lock().push((name.to_owned(), beat.clone()));
        beat
    }

    /// Makes the named thread panic at its next tick. Returns whether it is running.
    pub(crate) fn inject(&self, name: &str) -> bool {
        let all = self.all.lock();
        let mut running = all
            .iter()
            .filter(|(_, beat)| !beat.over.load(Ordering::Relaxed));
        let Some((_, beat)) = running.find(|(own, _)| own == name) else {
            return false;
        };
        beat.must_panic.store(true, Ordering::Relaxed);
        beat.read.notify_one();
        true
    }

    fn read(&self) -> Vec<(String, u64)> {
        let mut all = self.all.lock();
        all.retain(|(_, beat)| !beat.over.load(Ordering::Relaxed));
        let read = |(name, beat): &(String, Heartbeat)| {
            // Read before notifying, or the next tick could count for this round and be missing in
            // the next.
            let ticks = beat.ticks();
            beat.read.notify_one();
            (name.clone(), ticks)
        };
        all.iter().map(read).collect()
    }
}

pub(crate) fn start(
    supervision: &Supervision,
    config: RootConfig,
    lives: impl Fn() + Send + 'static,
) -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()?;
    let weak = Arc::downgrade(&supervision.inner);
    std::thread::Builder::new()
        .name("root".to_owned())
        .spawn(move || {
            let mut watch = Watch::default();
            runtime.block_on(async {
                loop {
                    tokio::time::sleep(config.every).await;
                    let Some(inner) = weak.upgrade() else { return };
                    let pause = inner.beats.pause.lock().upgrade();
                    let is_paused = pause.is_some_and(|began| began.elapsed() < MAX_PAUSE);
                    if !is_paused && !watch.round(&Supervision { inner }, config).await {
                        return;
                    }
                    lives();
                }
            });
        })?;
    Ok(())
}

/// What the root remembers between two rounds.
#[derive(Default)]
pub(crate) struct Watch {
    missed: HashMap<String, u32>,
    beats: HashMap<String, u64>,
}

impl Watch {
    /// Checks all actors and threads once. Returns false if it escalated.
    pub(crate) async fn round(&mut self, supervision: &Supervision, config: RootConfig) -> bool {
        let silent = ask(supervision.registry(), config.every).await;
        let mut missed = HashMap::new();
        for name in silent.into_iter().chain(self.stalled(supervision)) {
            let count = self.missed.get(&name).copied().unwrap_or(0) + 1;
            tracing::warn!(actor = %name, count, "no sign of life");
            if count >= config.misses {
                let reason = format!("gave no sign of life {count} times in a row");
                supervision.escalate(Escalation {
                    actor: name,
                    reason,
                });
                return false;
            }
            missed.insert(name, count);
        }
        self.missed = missed;
        true
    }

    fn stalled(&mut self, supervision: &Supervision) -> Vec<String> {
        let now = supervision.inner.beats.read();
        let stalled = now
            .iter()
            .filter(|(name, ticks)| self.beats.get(name) == Some(ticks));
        let stalled = stalled.map(|(name, _)| name.clone()).collect();
        self.beats = now.into_iter().collect();
        stalled
    }
}

/// Pings all long-lived actors concurrently, and returns those that did not respond in time.
async fn ask(registry: &Registry, max_wait: Duration) -> Vec<String> {
    let asked = registry
        .to_ping()
        .into_iter()
        .map(|(name, weak)| async move {
            // An actor that has ended does not count as unresponsive.
            let recipient = weak.upgrade()?;
            let asked_at = Instant::now();
            match timeout(max_wait, recipient.send(Ping)).await {
                Ok(Ok(())) => registry.answered(&name, asked_at.elapsed()),
                // The mailbox closed meanwhile: it ended.
                Ok(Err(_)) => {}
                Err(_) => return Some(name),
            }
            None
        });
    join_all(asked).await.into_iter().flatten().collect()
}
