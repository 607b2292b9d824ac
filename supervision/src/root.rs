//! The root watchdog. It has its own thread, so that it can detect a blocked arbiter.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustix::process::Pid;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use super::{Escalation, Ping, Registry, Supervision};
use crate::activity::Activity;

/// The disk has stalled when a silent thread has waited for it in this many rounds.
const STALL_ROUNDS: u32 = 2;
/// The rounds in each period for which the longest turns are kept.
const ROUNDS_PER_PERIOD: u64 = 30;

/// The watchdog's interval and tolerance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchdogConfig {
    /// The interval between pings, which is also their timeout.
    pub every: Duration,
    /// The number of unexplained missed responses after which an actor counts as dead.
    pub misses: u32,
    /// The same for an actor that computes or waits for a CPU. Waiting for a disk has no limit,
    /// because a restart would wait too.
    pub busy_misses: u32,
    /// How long the shutdown after an escalation may take. It may need the thread that hangs.
    pub shutdown_timeout: Duration,
}

impl Default for WatchdogConfig {
    fn default() -> Self {
        Self {
            every: Duration::from_secs(2),
            misses: 10,
            busy_misses: 150,
            shutdown_timeout: Duration::from_secs(10),
        }
    }
}

/// A thread's heartbeat. The thread ticks it, and the watchdog reads it.
#[derive(Clone, Debug, Default)]
pub struct Heartbeat {
    ticks: Arc<AtomicU64>,
    over: Arc<AtomicBool>,
    read: Arc<Notify>,
    /// The rounds since the last tick in which the watchdog found the thread waiting for a disk.
    disk_rounds: watch::Sender<u32>,
    /// Set by fault injection.
    must_panic: Arc<AtomicBool>,
}

impl Heartbeat {
    /// Signals that the thread is alive.
    pub fn tick(&self) {
        self.ticks.fetch_add(1, Ordering::Relaxed);
        self.disk_rounds
            .send_if_modified(|it| std::mem::take(it) > 0);
        assert!(
            !self.must_panic.swap(false, Ordering::Relaxed),
            "injected panic in a thread"
        );
    }

    /// Ticks once after each read by the watchdog, and never returns. An idle thread therefore
    /// needs no timer.
    pub async fn respond_to_watchdog(&self) {
        loop {
            self.tick();
            self.read.notified().await;
        }
    }

    /// Whether the thread has been waiting for a disk for several seconds.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        *self.disk_rounds.borrow() >= STALL_ROUNDS
    }

    /// Whether the thread has missed a round because of a disk. A stall begins like this.
    #[must_use]
    pub fn waits_for_disk(&self) -> bool {
        *self.disk_rounds.borrow() > 0
    }

    /// Resolves when [`Heartbeat::is_stalled`] is true.
    pub async fn stalled(&self) {
        // This cannot fail, because `self` has the sender.
        let _ = self
            .disk_rounds
            .subscribe()
            .wait_for(|it| *it >= STALL_ROUNDS)
            .await;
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
const MAX_PAUSE: Duration = Duration::from_mins(10);

impl Supervision {
    /// Tells the watchdog that actors may not respond until the result is dropped.
    pub fn pause_watchdog_until_dropped(&self) -> Arc<std::time::Instant> {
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

    fn set_disk_rounds(&self, name: &str, rounds: u32) {
        for (_, beat) in self.all.lock().iter().filter(|it| it.0 == name) {
            beat.disk_rounds.send_replace(rounds);
        }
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
    config: WatchdogConfig,
    mut watch: Watch,
    lives: impl Fn() + Send + 'static,
    exit: impl FnOnce() + Send + 'static,
) -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()?;
    let weak = Arc::downgrade(&supervision.inner);
    std::thread::Builder::new()
        .name("root".to_owned())
        .spawn(move || {
            runtime.block_on(async {
                let mut is_watching = true;
                let mut escalated_at = None;
                loop {
                    tokio::time::sleep(config.every).await;
                    let Some(inner) = weak.upgrade() else { return };
                    let tree = Supervision { inner };
                    is_watching = is_watching && watch.round(&tree, config).await;
                    if is_watching {
                        lives();
                    }
                    if tree.has_escalated()
                        && escalated_at.get_or_insert_with(Instant::now).elapsed()
                            >= config.shutdown_timeout
                    {
                        return exit();
                    }
                }
            });
        })?;
    Ok(())
}

/// What the root remembers between two rounds.
pub(crate) struct Watch {
    activity_of: fn(Option<Pid>) -> Activity,
    rounds: u64,
    missed: HashMap<String, Misses>,
    beats: HashMap<String, u64>,
}

/// The rounds since an actor's last response, by what its thread was doing.
#[derive(Clone, Copy, Default)]
struct Misses {
    asleep: u32,
    busy: u32,
    waiting_for_disk: u32,
}

impl Watch {
    pub(crate) fn new(activity_of: fn(Option<Pid>) -> Activity) -> Self {
        Self {
            activity_of,
            rounds: 0,
            missed: HashMap::new(),
            beats: HashMap::new(),
        }
    }

    /// Checks all actors and threads once. Returns false if it escalated.
    pub(crate) async fn round(
        &mut self,
        supervision: &Supervision,
        config: WatchdogConfig,
    ) -> bool {
        let registry = supervision.registry();
        let beats = &supervision.inner.beats;
        self.rounds += 1;
        if self.rounds.is_multiple_of(ROUNDS_PER_PERIOD) {
            registry.begin_period();
        }
        let silent = ask(registry, config.every).await;
        let pause = beats.pause.lock().upgrade();
        let is_paused = pause.is_some_and(|began| began.elapsed() < MAX_PAUSE);
        let before = std::mem::take(&mut self.missed);
        for name in silent.into_iter().chain(self.silent_threads(supervision)) {
            let mut misses = before.get(&name).copied().unwrap_or_default();
            let activity = (self.activity_of)(registry.thread_of(&name));
            match activity {
                Activity::WaitingForDisk => misses.waiting_for_disk += 1,
                _ if is_paused => continue,
                Activity::Busy => misses.busy += 1,
                Activity::Asleep => misses.asleep += 1,
            }
            let count = misses.asleep + misses.busy + misses.waiting_for_disk;
            if count.is_power_of_two() {
                tracing::warn!(actor = %name, count, ?activity, "no sign of life");
            }
            beats.set_disk_rounds(&name, misses.waiting_for_disk);
            if misses.asleep >= config.misses || misses.busy >= config.busy_misses {
                let reason = format!("gave no sign of life {count} times in a row");
                supervision.escalate(Escalation {
                    actor: name,
                    reason,
                });
                return false;
            }
            self.missed.insert(name, misses);
        }
        true
    }

    fn silent_threads(&mut self, supervision: &Supervision) -> Vec<String> {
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
