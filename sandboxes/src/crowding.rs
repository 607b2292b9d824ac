//! Whether judged programs have all CPUs. An idle control group still fills the gaps between their runs, and that costs judging a sixth of
//! its rate; so workspaces also get a quota for as long as it is crowded.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::sync::Notify;

/// For so long a CPU must have been free.
const CALM: Duration = Duration::from_millis(50);

pub(crate) static OF_PROCESS: Crowding = Crowding::new();

pub(crate) struct Crowding {
    busy: AtomicUsize,
    cpus: AtomicUsize,
    filled: Notify,
}

/// Held while the end of a run is waited for.
pub(crate) struct Busy<'a>(&'a Crowding);

impl Crowding {
    const fn new() -> Self {
        Self {
            busy: AtomicUsize::new(0),
            cpus: AtomicUsize::new(usize::MAX),
            filled: Notify::const_new(),
        }
    }

    pub(crate) fn busy(&self) -> Busy<'_> {
        if self.busy.fetch_add(1, Relaxed) + 1 >= self.cpus.load(Relaxed) {
            self.filled.notify_one();
        }
        Busy(self)
    }

    /// Tells each change to its one watcher. Never returns.
    pub(crate) async fn watch(&self, cpus: usize, is_crowded: impl Fn(bool)) {
        self.cpus.store(cpus, Relaxed);
        loop {
            self.filled.notified().await;
            is_crowded(true);
            tokio::time::sleep(CALM).await;
            while self.filled.notified().now_or_never().is_some() || self.busy.load(Relaxed) >= cpus
            {
                tokio::time::sleep(CALM).await;
            }
            is_crowded(false);
        }
    }
}

impl Drop for Busy<'_> {
    fn drop(&mut self) {
        self.0.busy.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn it_is_crowded_while_all_cpus_are_busy_and_over_short_gaps() {
        static OWN: Crowding = Crowding::new();
        let (tell, told) = std::sync::mpsc::channel();
        tokio::spawn(OWN.watch(2, move |it| tell.send(it).unwrap()));
        let after = async |span| {
            tokio::time::sleep(span).await;
            Vec::from_iter(told.try_iter())
        };
        let _first = OWN.busy();
        assert!(after(CALM * 3).await.is_empty());
        let second = OWN.busy();
        assert_eq!(after(CALM * 3).await, [true]);
        drop(second);
        for _ in 0..9 {
            drop(OWN.busy());
            assert!(after(CALM / 2).await.is_empty());
        }
        assert_eq!(after(CALM * 3).await, [false]);
    }
}
