//! The subscribers of one view of a scoreboard, and how often they get a table.
//!
//! An expensive update is followed by a pause, during which changes are merged. The cost of
//! sending therefore has a bound, however fast verdicts arrive.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use contests::scoreboards::StandingsDiff;

use super::table::ScoreboardTable;
use crate::sessions::{Frame, FrameContent, Outbox};

/// The most messages or rows that are not followed by a pause.
const FREE_ITEMS: usize = 64;
/// The pause for each subscriber. A message takes about a tenth of it, mostly in the socket.
const MESSAGE_PAUSE: Duration = Duration::from_micros(400);
/// The pause for each row of a heavy update.
const ROW_PAUSE: Duration = Duration::from_micros(100);

/// What an update costs a subscriber. The two sorts have their own pauses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateCost {
    /// It gets a compact delta, or a few rows.
    Light,
    /// It gets every row whose rank has moved.
    Heavy,
}

pub(super) struct Watchers {
    traffic: UpdateCost,
    /// The table that was last sent to all of them. It is `None` while there are none.
    sent: Option<Arc<ScoreboardTable>>,
    paused_until: Instant,
    sessions: HashMap<u64, Arc<Outbox>>,
}

impl Watchers {
    pub(super) fn new(traffic: UpdateCost) -> Self {
        Self {
            traffic,
            sent: None,
            paused_until: Instant::now(),
            sessions: HashMap::new(),
        }
    }

    /// Adds a session that has `table`.
    pub(super) fn add(&mut self, session: u64, outbox: &Arc<Outbox>, table: Arc<ScoreboardTable>) {
        self.sent.get_or_insert(table);
        self.sessions.insert(session, Arc::clone(outbox));
    }

    pub(super) fn remove(&mut self, session: u64) {
        self.sessions.remove(&session);
        if self.is_empty() {
            self.sent = None;
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    /// Returns when they should get this version, or `None` if nobody lacks it.
    pub(super) fn due(&self, version: u64) -> Option<Instant> {
        (self.sent.as_ref()?.version != version).then_some(self.paused_until)
    }

    pub(super) fn send(&mut self, table: &Arc<ScoreboardTable>, seq: u64) {
        let Some(sent) = &mut self.sent else { return };
        let old = std::mem::replace(sent, Arc::clone(table));
        let messages = self.sessions.len();
        let mut rows = 0;
        if self.traffic == UpdateCost::Heavy && old.epoch == table.epoch {
            rows =
                StandingsDiff::between(&old.standings, &table.standings).estimated_changed_rows();
        }
        if messages.max(rows) > FREE_ITEMS {
            let pause = (MESSAGE_PAUSE * messages as u32).max(ROW_PAUSE * rows as u32);
            // After a quiet time, a submission and its verdict are both sent at once.
            self.paused_until = (self.paused_until + pause).max(Instant::now());
        }
        self.push(&Frame::new(seq, FrameContent::Board(Arc::clone(table))));
    }

    pub(super) fn push(&self, frame: &Arc<Frame>) {
        self.sessions.values().for_each(|it| it.push(frame));
    }
}
