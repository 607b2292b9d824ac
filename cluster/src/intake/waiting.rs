//! Accounts for held messages. A deferred request occupies a prefetch slot of its consumer, and
//! every message occupies memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

/// Counts the deferred requests of one consumer.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    requests: AtomicUsize,
    grown: Notify,
}

/// A guard that counts one deferred request until it is dropped.
#[derive(Debug)]
pub(super) struct Waits(Arc<Waiting>);

impl Waiting {
    /// Registers a deferred request.
    pub(super) fn begin(self: &Arc<Self>) -> Waits {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.grown.notify_one();
        Waits(Arc::clone(self))
    }

    /// Returns the number of deferred requests.
    pub(super) fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    /// Waits until a request is deferred. Returns immediately if one was since the last call.
    pub(super) async fn grown(&self) {
        self.grown.notified().await;
    }
}

impl Drop for Waits {
    fn drop(&mut self) {
        self.0.requests.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A guard that counts a message's memory until it is dropped.
#[derive(Debug)]
pub(super) struct Weight {
    bytes: usize,
    total: Arc<AtomicUsize>,
}

impl Weight {
    /// Adds `bytes` to the total `all`.
    pub(super) fn of(bytes: usize, all: &Arc<AtomicUsize>) -> Self {
        all.fetch_add(bytes, Ordering::Relaxed);
        Self {
            bytes,
            total: Arc::clone(all),
        }
    }
}

impl Drop for Weight {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
