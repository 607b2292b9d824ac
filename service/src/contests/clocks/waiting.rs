//! The requests that wait for their turn to start a clock. Many teams start at the same moment, so
//! the request whose turn it is commits the starts of the others too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use judging::ids::ContestId;
use parking_lot::Mutex;

use super::ClockBody;
use crate::Caller;

/// Keeps a commit small, and lets the scoreboard apply it at once.
const PER_COMMIT: usize = 100;

type Key = (ContestId, u64);

/// The open requests, by contest and in the order of their arrival.
#[derive(Default)]
pub(crate) struct WaitingStarts {
    arrivals: AtomicU64,
    all: Mutex<BTreeMap<Key, Arc<Request>>>,
}

pub(super) struct Request {
    pub(super) caller: Caller,
    pub(super) body: ClockBody,
}

/// Keeps a request in the list until it is dropped.
pub(super) struct Place<'a>(&'a WaitingStarts, Key);

impl WaitingStarts {
    pub(super) fn join(&self, id: &ContestId, caller: &Caller, body: &ClockBody) -> Place<'_> {
        let key = (id.clone(), self.arrivals.fetch_add(1, Ordering::Relaxed));
        let request = Request {
            caller: caller.clone(),
            body: body.clone(),
        };
        self.all.lock().insert(key.clone(), Arc::new(request));
        Place(self, key)
    }

    pub(super) fn oldest(&self, id: &ContestId) -> Vec<Arc<Request>> {
        let all = self.all.lock();
        let own = all.range((id.clone(), 0)..=(id.clone(), u64::MAX));
        own.take(PER_COMMIT).map(|(_, it)| Arc::clone(it)).collect()
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.0.all.lock().remove(&self.1);
    }
}
