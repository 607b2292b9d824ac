//! Measures the turns of actors. A turn is one poll, during which nothing else runs on the thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The longest turn of an actor in the current period and in the one before, in microseconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Turns(Arc<[AtomicU64; 2]>);

impl Turns {
    /// Runs one turn.
    pub(crate) fn measure<T>(&self, turn: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let result = turn();
        let micros = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.0[0].fetch_max(micros, Ordering::Relaxed);
        result
    }

    pub(crate) fn longest(&self) -> Duration {
        let [current, before] = self.0.each_ref().map(|it| it.load(Ordering::Relaxed));
        Duration::from_micros(current.max(before))
    }

    pub(crate) fn begin_period(&self) {
        let [current, before] = &*self.0;
        before.store(current.swap(0, Ordering::Relaxed), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_turn_is_remembered_for_two_periods() {
        let turns = Turns::default();
        let long = Duration::from_millis(5);
        turns.measure(|| std::thread::sleep(long));
        turns.measure(|| ());
        turns.begin_period();
        assert!(turns.longest() >= long);
        turns.begin_period();
        assert_eq!(turns.longest(), Duration::ZERO);
    }
}
