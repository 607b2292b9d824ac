//! What is here and waits: requests that were told to come later hold a place among those that a consumer may have here at once, and every
//! message holds memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

/// Those that one consumer brought.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    requests: AtomicUsize,
    grown: Notify,
}

/// One of them, until it is dropped.
#[derive(Debug)]
pub(super) struct Waits(Arc<Waiting>);

impl Waiting {
    /// One more waits.
    pub(super) fn begin(self: &Arc<Self>) -> Waits {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.grown.notify_one();
        Waits(Arc::clone(self))
    }

    /// How many wait.
    pub(super) fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    /// Returns when one more waits, or did since this was asked last.
    pub(super) async fn grown(&self) {
        self.grown.notified().await;
    }
}

impl Drop for Waits {
    fn drop(&mut self) {
        self.0.requests.fetch_sub(1, Ordering::Relaxed);
    }
}

/// What a message holds of the memory, until it is dropped.
#[derive(Debug)]
pub(super) struct Weight(usize, Arc<AtomicUsize>);

impl Weight {
    /// Adds it to the bytes of all that are here.
    pub(super) fn of(bytes: usize, all: &Arc<AtomicUsize>) -> Self {
        all.fetch_add(bytes, Ordering::Relaxed);
        Self(bytes, Arc::clone(all))
    }
}

impl Drop for Weight {
    fn drop(&mut self) {
        self.1.fetch_sub(self.0, Ordering::Relaxed);
    }
}
