//! Reports the progress of a long start.
//!
//! sled says nothing while it opens a database, so progress is measured as the bytes that the
//! process has read. That also covers the inspection, a full check and the indexing.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// The time between two reports.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);
/// Less than this is no progress. The measuring itself reads a little.
const MIN_BYTES: u64 = 64 << 10;

/// Runs `work`, and logs a line after each `interval`. Also calls `on_progress` then, unless the
/// work is stuck.
pub(super) fn reporting<T>(
    interval: Duration,
    bytes_read: impl Fn() -> Option<u64> + Send,
    on_progress: impl Fn() + Send,
    work: impl FnOnce() -> T,
) -> T {
    let (running, ended) = mpsc::channel::<()>();
    let began = Instant::now();
    let at_start = bytes_read();
    let report = move || {
        let mut reported = 0;
        while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
            let seconds = began.elapsed().as_secs();
            let read = Option::zip(bytes_read(), at_start).map(|(now, first)| now - first);
            let amount = read.map(|bytes| format!(", {} MB read", bytes / 1_000_000));
            let amount = amount.unwrap_or_default();
            tracing::info!("still opening the store after {seconds} s{amount}");
            if read.is_none_or(|bytes| bytes >= reported + MIN_BYTES) {
                reported = read.unwrap_or_default();
                on_progress();
            }
        }
    };
    std::thread::scope(move |scope| {
        let _running = running;
        let reporter = std::thread::Builder::new().name("store-progress".to_owned());
        if let Err(error) = reporter.spawn_scoped(scope, report) {
            tracing::warn!(%error, "failed to report the progress of opening the store");
        }
        work()
    })
}

/// The bytes that this process has read, or `None` if the kernel does not count them.
pub(super) fn bytes_read() -> Option<u64> {
    let counters = std::fs::read_to_string("/proc/self/io").ok()?;
    let mut lines = counters.lines();
    let value = lines.find_map(|line| line.strip_prefix("rchar: "))?;
    value.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// Counts the reports of progress in a start during which the counter has these values.
    fn reports(counts: &[Option<u64>]) -> usize {
        let (counter, measured) = mpsc::sync_channel(0);
        let reports = AtomicUsize::new(0);
        let last = counts[counts.len() - 1];
        std::thread::scope(|scope| {
            let feeder = scope.spawn(move || {
                for count in counts {
                    counter.send(*count).unwrap();
                }
            });
            reporting(
                Duration::from_millis(1),
                move || measured.recv().unwrap_or(last),
                || {
                    reports.fetch_add(1, Ordering::Relaxed);
                },
                || feeder.join().unwrap(),
            );
        });
        reports.into_inner()
    }

    #[test]
    fn progress_is_reported_only_for_intervals_that_read_enough_bytes() {
        let counts = [1_000_000, 3_000_000, 3_000_100, 3_000_200, 9_000_000];
        assert_eq!(reports(&counts.map(Some)), 2);
    }

    #[test]
    fn without_a_byte_counter_every_interval_reports_progress() {
        assert!(reports(&[None; 4]) >= 3);
    }

    #[test]
    fn the_counter_follows_what_is_read() {
        let before = bytes_read().unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, vec![0; 1 << 20]).unwrap();
        std::fs::read(&file).unwrap();
        assert!(bytes_read().unwrap() >= before + (1 << 20));
    }
}
