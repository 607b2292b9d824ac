//! A reader that finds the boards behind the log applies the missing events itself. It so gets
//! every verdict and decision that the store had when the read began.

use std::time::{Duration, Instant};

use judging::ids::ContestId;
use store::event_log::EventLog;

use super::Boards;
use crate::scoreboard::CHUNK;

/// How long a reader applies events before it gives up.
const TIMEOUT: Duration = Duration::from_secs(2);

impl Boards {
    /// Whether a board is in memory and lacks few events, so that reading it does not block.
    #[must_use]
    pub fn is_ready(&self, contest: &ContestId) -> bool {
        let (newest, state) = (self.store.log().last_seq(), self.state.lock());
        state.boards.contains_key(contest) && newest.saturating_sub(state.seq) <= CHUNK as u64
    }

    /// Applies the events that the log has now. Returns false after a timeout or a failed read.
    pub(super) fn catch_up(&self) -> bool {
        let log = self.store.log();
        let (newest, mut reached) = (log.last_seq(), self.reached());
        let began = Instant::now();
        while reached < newest && began.elapsed() < TIMEOUT {
            // The actor reads the same events, and logs the error.
            let Ok(events) = log.read(reached, CHUNK) else {
                return false;
            };
            // An empty result means that the unread events have been deleted.
            self.apply(&events, events.last().map_or(newest, |it| it.seq));
            reached = self.reached();
        }
        reached >= newest
    }
}
