//! Decides when to wake the followers of the log: normally immediately, but under heavy load only
//! every few milliseconds. Waking them for every commit would cost more than the work they do.

use std::time::{Duration, Instant};

use crate::{RecordKey, Shared};

/// A commit with at least this many requests indicates heavy load.
const RUSH: usize = 16;
const DELAY: Duration = Duration::from_millis(5);

#[derive(Default)]
pub(crate) struct WakeSchedule {
    /// The deadline for notifying followers of new events.
    due: Option<Instant>,
}

impl WakeSchedule {
    /// Returns how long the writer may sleep, if a notification is pending.
    pub(crate) fn max_wait(&self) -> Option<Duration> {
        self.due
            .map(|at| at.saturating_duration_since(Instant::now()))
    }

    /// Whether to wake the followers after a commit of `group` requests.
    pub(crate) fn is_due(&mut self, has_events: bool, group: usize) -> bool {
        let now = Instant::now();
        if has_events {
            self.due
                .get_or_insert(if group < RUSH { now } else { now + DELAY });
        }
        self.due.take_if(|at| *at <= now || group == 0).is_some()
    }
}

/// Notifies readers that cache data from records. Without `journaled`, any record may have changed.
pub(crate) fn records_changed(shared: &Shared, journaled: Option<Vec<RecordKey>>) {
    match journaled {
        Some(keys) => shared.journal.add(keys),
        None => {
            shared.journal.reset();
            shared.workspace_journal.reset();
            shared.list_journal.reset();
        }
    }
    shared.records.send_modify(|changes| *changes += 1);
}

/// Makes events up to `newest` visible. Waiting followers are notified separately by [`wake`].
pub(crate) fn reach(shared: &Shared, newest: u64) {
    shared.durable.send_if_modified(|reached| {
        *reached = newest;
        false
    });
}

/// Notifies the followers that are waiting for new events.
pub(crate) fn wake(shared: &Shared) {
    shared.durable.send_modify(|_| {});
    for wake in shared.wakes.lock().iter() {
        // Wake the current waiters, and store a permit for the next one.
        wake.notify_waiters();
        wake.notify_one();
    }
}
