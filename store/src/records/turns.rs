//! Makes the transactions of one process take turns on an aggregate, so that they do not conflict.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use judging::records::Aggregate;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// A lock for each aggregate that is in use.
#[derive(Default)]
pub(super) struct Turns(parking_lot::Mutex<HashMap<Aggregate, Weak<Mutex<()>>>>);

impl Turns {
    pub(super) async fn take(&self, aggregate: &Aggregate) -> OwnedMutexGuard<()> {
        self.lock_of(aggregate).lock_owned().await
    }

    fn lock_of(&self, aggregate: &Aggregate) -> Arc<Mutex<()>> {
        let mut locks = self.0.lock();
        if locks.len() == locks.capacity() {
            locks.retain(|_, lock| lock.strong_count() > 0);
        }
        let known = locks.entry(aggregate.clone()).or_default();
        let lock = known.upgrade().unwrap_or_default();
        *known = Arc::downgrade(&lock);
        lock
    }
}
