//! Measures how long workspaces have been throttled in favour of judging.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The total of all finished periods, and the start of the current one.
#[derive(Default)]
pub(super) struct Throttling(Mutex<(Duration, Option<Instant>)>);

impl Throttling {
    pub(super) fn set(&self, is_on: bool) {
        let (total, since) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *total += since.map(|since| since.elapsed()).unwrap_or_default();
        *since = is_on.then(Instant::now);
    }

    pub(super) fn total(&self) -> Duration {
        let (total, since) = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        total + since.map(|since| since.elapsed()).unwrap_or_default()
    }
}
