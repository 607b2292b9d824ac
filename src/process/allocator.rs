//! The global allocator and its release of memory to the kernel. Cargo.toml explains the choice of
//! jemalloc.

use tikv_jemalloc_ctl::{background_thread, max_background_threads};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Starts a thread that releases memory that has been free for ten seconds. Without it, jemalloc
/// releases memory only during allocations, so an idle server would keep its peak memory.
pub(crate) fn return_memory_at_rest() {
    let started = max_background_threads::write(1).and_then(|()| background_thread::write(true));
    if let Err(error) = started {
        tracing::warn!(%error, "failed to start jemalloc's background thread; an idle server will not release memory");
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn anonymous_mib() -> u64 {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let (_, rest) = status.split_once("RssAnon:").unwrap();
        let kib = rest.split_whitespace().next().unwrap();
        kib.parse::<u64>().unwrap() >> 10
    }

    #[test]
    fn memory_freed_by_an_idle_thread_returns_to_the_system() {
        return_memory_at_rest();
        let before = anonymous_mib();
        let blocks: Vec<_> = (0..1024).map(|_| vec![1_u8; 64 << 10]).collect();
        assert!(anonymous_mib() >= before + 48);
        // Keep every eighth block, because jemalloc immediately releases free ranges that coalesce
        // to several megabytes.
        let kept: Vec<_> = blocks.into_iter().step_by(8).collect();
        let is_returned = |_| {
            std::thread::sleep(Duration::from_secs(2));
            anonymous_mib() < before + 32
        };
        assert!((0..15).any(is_returned), "{} MiB", anonymous_mib());
        drop(kept);
    }
}
