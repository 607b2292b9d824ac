//! The scoreboard of one contest and its subscribers.
//!
//! A subscriber gets the current [`Table`] and then newer ones, from which its session derives
//! snapshots and deltas. A change without an event, such as a thaw or an edit, starts an epoch.
//!
//! One verdict can change the ranks of thousands of teams, and each is a row to send. Tables are
//! therefore only computed for views that somebody reads, and changes are batched briefly after a
//! large update.

use std::collections::BTreeSet;
use std::sync::Arc;

use contests::scoreboards::{Change, Scoreboard, View};
use contests::{Contest, Phase};
use judging::ids::Timestamp;

use super::table::Table;
use crate::problems::VersionKey;
use crate::sessions::{Content, Frame, Notice, Outbox};

/// The largest delta, in rows, that is not followed by a pause.
const FREE_ROWS: usize = 64;
/// The rate limit in rows per millisecond while changes keep arriving. Writing that many takes a
/// few hundredths of a millisecond.
const ROWS_PER_MS: usize = 10;
const VIEWS: [View; 2] = [View::Jury, View::Public];

pub(super) struct Board {
    pub(super) scoreboard: Scoreboard,
    /// The versions whose scores were read without their rules.
    pub(super) missing: BTreeSet<VersionKey>,
    /// Whether it lacks a change that could not be read, and has to be built again.
    pub(super) is_stale: bool,
    /// When it was last read.
    pub(super) read_at: Timestamp,
    /// The sequence number of the last event that changed the public board.
    public_seq: u64,
    /// The contest's phase when subscribers were last notified.
    phase: Phase,
    jury: Side,
    public: Side,
}

/// One view of one board.
struct Side {
    table: Arc<Table>,
    /// The version of the table that was last sent to all subscribers.
    sent: u64,
    /// Changes are batched until this time.
    gathers_until: Timestamp,
    watchers: Vec<Watcher>,
}

struct Watcher {
    session: u64,
    outbox: Arc<Outbox>,
}

/// The current time, and the sequence number up to which the boards have followed the log.
#[derive(Clone, Copy)]
pub(super) struct Instant {
    pub(super) now: Timestamp,
    pub(super) seq: u64,
}

impl Board {
    pub(super) fn new(mut scoreboard: Scoreboard, at: Instant) -> Self {
        let phase = scoreboard.contest().phase(at.now);
        let mut side = |view| Side {
            table: Arc::new(Table::first(&mut scoreboard, view, phase, at.seq)),
            sent: 0,
            gathers_until: Timestamp::default(),
            watchers: Vec::new(),
        };
        Self {
            jury: side(View::Jury),
            public: side(View::Public),
            missing: BTreeSet::new(),
            is_stale: false,
            read_at: at.now,
            public_seq: at.seq,
            phase,
            scoreboard,
        }
    }

    /// Replaces the scoreboard by one that was built from the store.
    pub(super) fn replace(&mut self, scoreboard: Scoreboard, at: Instant) {
        self.scoreboard = scoreboard;
        self.start_epoch(at);
    }

    /// Applies the change that the event with the number `at.seq` causes.
    pub(super) fn apply(&mut self, change: &Change, at: Instant) {
        self.apply_silently(change, at);
        self.send_changes_if_due(at);
    }

    /// Like [`Board::apply`], for a change that subscribers must get together with the next ones.
    pub(super) fn apply_silently(&mut self, change: &Change, at: Instant) {
        let before = self.scoreboard.revision(View::Public);
        self.scoreboard.apply(change);
        if self.scoreboard.revision(View::Public) != before {
            self.public_seq = self.public_seq.max(at.seq);
        }
    }

    pub(super) fn edit(&mut self, contest: &Arc<Contest>, at: Instant) {
        if self.scoreboard.edit(Arc::clone(contest), at.now) {
            self.start_epoch(at);
        } else {
            self.send_changes_if_due(at);
        }
    }

    /// Applies the changes caused by time alone: the start, freeze, end and thaw.
    pub(super) fn keep_time(&mut self, at: Instant) {
        let schedule = &self.scoreboard.contest().schedule;
        let has_moved = schedule.phase(at.now) != self.phase;
        let thaws = !self.scoreboard.is_thawed() && schedule.is_thawed(at.now);
        if thaws {
            self.scoreboard.apply(&Change::Thawed);
        }
        if thaws || has_moved {
            self.start_epoch(at);
        }
    }

    /// Returns the table with all changes so far.
    pub(super) fn table(&mut self, view: View) -> Arc<Table> {
        let mut table = Arc::clone(&self.side(view).table);
        if self.scoreboard.has_changed(view) {
            table = Arc::new(table.next(&mut self.scoreboard, self.public_seq));
            self.side(view).table = Arc::clone(&table);
        }
        table
    }

    /// Sends the current table, and later ones.
    pub(super) fn subscribe(&mut self, view: View, session: u64, outbox: &Arc<Outbox>, seq: u64) {
        let table = self.table(view);
        let after = table.version;
        outbox.push(&Frame::new(seq, Content::Board { table, after }));
        let side = self.side(view);
        if side.watchers.is_empty() {
            side.sent = after;
        }
        let outbox = Arc::clone(outbox);
        side.watchers.push(Watcher { session, outbox });
    }

    pub(super) fn unsubscribe(&mut self, view: View, session: u64) {
        let watchers = &mut self.side(view).watchers;
        watchers.retain(|watcher| watcher.session != session);
    }

    pub(super) fn is_watched(&self) -> bool {
        !self.jury.watchers.is_empty() || !self.public.watchers.is_empty()
    }

    /// Tells the subscribers that the contest is gone.
    pub(super) fn close(&self, seq: u64) {
        let id = self.scoreboard.contest().id.clone();
        let frame = Frame::new(seq, Content::Contest(id, Notice::Edited));
        for watcher in self.jury.watchers.iter().chain(&self.public.watchers) {
            watcher.outbox.push(&frame);
        }
    }

    /// Sends changes unless the view has no subscribers or is batching.
    pub(super) fn send_changes_if_due(&mut self, at: Instant) {
        for view in VIEWS {
            let side = self.side(view);
            if !side.watchers.is_empty() && at.now >= side.gathers_until {
                self.send_changes(view, at);
            }
        }
    }

    fn side(&mut self, view: View) -> &mut Side {
        match view {
            View::Jury => &mut self.jury,
            View::Public => &mut self.public,
        }
    }

    fn send_changes(&mut self, view: View, at: Instant) {
        let table = self.table(view);
        let side = self.side(view);
        if table.version == side.sent {
            return;
        }
        let changed = table.lines.iter().filter(|line| line.version > side.sent);
        let rows = changed.count();
        if rows > FREE_ROWS {
            side.gathers_until = Timestamp(at.now.0.saturating_add((rows / ROWS_PER_MS) as i64));
        }
        side.send(at.seq);
    }

    /// Starts a new epoch, so that all subscribers get a snapshot, including those that reconnect.
    fn start_epoch(&mut self, at: Instant) {
        self.phase = self.scoreboard.contest().phase(at.now);
        for view in VIEWS {
            let table = Table::first(&mut self.scoreboard, view, self.phase, self.public_seq);
            let side = self.side(view);
            (side.table, side.sent) = (Arc::new(table), 0);
            side.send(at.seq);
        }
    }
}

impl Side {
    fn send(&mut self, seq: u64) {
        let table = Arc::clone(&self.table);
        let after = std::mem::replace(&mut self.sent, table.version);
        let frame = Frame::new(seq, Content::Board { table, after });
        for watcher in &self.watchers {
            watcher.outbox.push(&frame);
        }
    }
}
