//! Detects when judging occupies at least half of the CPUs, which is called crowded here.
//!
//! In that state an idle-priority cgroup is not enough to keep workspaces from disturbing judging.
//! The scheduler still runs the cgroup between and during short runs, which then take up to three
//! times as long. Workspaces therefore also get a CPU quota while the host is crowded.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// How often other processes are polled, and how long the load must stay low to end the crowded
/// state.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Load to ignore, as a fraction of one CPU. Spare sandboxes use less than this.
const NOISE: f64 = 0.1;

pub(crate) static OF_PROCESS: Crowding = Crowding::new();

pub(crate) struct Crowding {
    busy: AtomicUsize,
    /// The threshold: half of the CPUs.
    enough: AtomicUsize,
    filled: Notify,
}

/// A guard that is held while a CPU is judging or measuring a time limit.
pub struct BusyCpuGuard(&'static Crowding);

impl BusyCpuGuard {
    /// Marks one CPU as busy. This throttles this process's workspaces if they share CPUs with
    /// judging and the host becomes crowded.
    #[must_use]
    pub fn begin() -> Self {
        OF_PROCESS.busy()
    }
}

impl Crowding {
    const fn new() -> Self {
        Self {
            busy: AtomicUsize::new(0),
            enough: AtomicUsize::new(usize::MAX),
            filled: Notify::const_new(),
        }
    }

    fn busy(&'static self) -> BusyCpuGuard {
        if self.busy.fetch_add(1, Relaxed) + 1 >= self.enough.load(Relaxed) {
            self.filled.notify_one();
        }
        BusyCpuGuard(self)
    }

    /// Calls `tell` whenever the crowded state changes. Only one watcher is supported. `others`
    /// returns the total CPU time of the programs that other processes have judged. Never returns.
    pub(crate) async fn watch(
        &self,
        cpus: usize,
        others: impl Fn() -> Duration,
        notify: impl Fn(bool),
    ) {
        let enough = cpus.div_ceil(2);
        self.enough.store(enough, Relaxed);
        let mut was_crowded = false;
        let mut sampled_at = Instant::now();
        let mut others_before = others();
        loop {
            let max_wait = if was_crowded {
                tokio::time::sleep(POLL_INTERVAL).await;
                Duration::ZERO
            } else {
                POLL_INTERVAL
            };
            let has_filled = timeout(max_wait, self.filled.notified()).await.is_ok();
            let now = Instant::now();
            let others_now = others();
            let used = others_now.saturating_sub(others_before);
            // After an early wake-up, a shorter interval would exaggerate the load.
            let interval = POLL_INTERVAL.max(now - sampled_at);
            let elsewhere = (used.div_duration_f64(interval) - NOISE).ceil();
            let is_crowded = has_filled || self.busy.load(Relaxed) + elsewhere as usize >= enough;
            if is_crowded != was_crowded {
                notify(is_crowded);
            }
            was_crowded = is_crowded;
            sampled_at = now;
            others_before = others_now;
        }
    }
}

impl Drop for BusyCpuGuard {
    fn drop(&mut self) {
        self.0.busy.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Watches four CPUs. The returned closure waits for a given time and returns the reported
    /// changes.
    fn watched(
        crowding: &'static Crowding,
        others: impl Fn() -> Duration + Send + 'static,
    ) -> impl AsyncFn(Duration) -> Vec<bool> {
        let (notify, changes) = std::sync::mpsc::channel();
        tokio::spawn(crowding.watch(4, others, move |is_crowded| {
            notify.send(is_crowded).unwrap()
        }));
        async move |span| {
            tokio::time::sleep(span).await;
            Vec::from_iter(changes.try_iter())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn host_is_crowded_from_half_of_its_cpus_until_a_long_idle_gap() {
        static OWN: Crowding = Crowding::new();
        let after = watched(&OWN, || Duration::ZERO);
        let _first = OWN.busy();
        assert!(
            after(POLL_INTERVAL * 3 + POLL_INTERVAL / 5)
                .await
                .is_empty()
        );
        let second = OWN.busy();
        assert_eq!(after(POLL_INTERVAL / 10).await, [true]);
        assert!(after(POLL_INTERVAL * 3).await.is_empty());
        drop(second);
        for _ in 0..9 {
            drop(OWN.busy());
            assert!(after(POLL_INTERVAL / 2).await.is_empty());
        }
        assert_eq!(after(POLL_INTERVAL * 3).await, [false]);
    }

    #[tokio::test(start_paused = true)]
    async fn load_of_other_processes_counts_towards_crowding() {
        static OWN: Crowding = Crowding::new();
        let began = Instant::now();
        // Half a CPU at first, then almost none.
        let others = move || began.elapsed().min(POLL_INTERVAL * 10) / 2 + began.elapsed() / 100;
        let after = watched(&OWN, others);
        assert!(after(POLL_INTERVAL * 3).await.is_empty());
        let _own = OWN.busy();
        assert_eq!(after(POLL_INTERVAL * 6).await, [true]);
        assert_eq!(after(POLL_INTERVAL * 6).await, [false]);
    }
}
