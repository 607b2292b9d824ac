//! When those who follow the log are woken: at once, but in a rush only every few milliseconds. Waking them for each commit costs more
//! than what they do.

use std::time::{Duration, Instant};

/// Requests in one commit that show a rush.
const RUSH: usize = 16;
const DELAY: Duration = Duration::from_millis(5);

#[derive(Default)]
pub(super) struct News {
    /// Until when followers may be left without what they have not been told.
    due: Option<Instant>,
}

impl News {
    /// How long the writer may sleep, if something is untold.
    pub(super) fn patience(&self) -> Option<Duration> {
        self.due
            .map(|at| at.saturating_duration_since(Instant::now()))
    }

    /// Whether to wake them after a commit of a `group` of requests.
    pub(super) fn is_due(&mut self, has_events: bool, group: usize) -> bool {
        let now = Instant::now();
        if has_events {
            self.due
                .get_or_insert(if group < RUSH { now } else { now + DELAY });
        }
        self.due.take_if(|at| *at <= now || group == 0).is_some()
    }
}
