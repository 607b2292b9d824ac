//! The scoreboard of one contest and its subscribers.
//!
//! A subscriber gets the current [`ScoreboardTable`] and then newer ones, from which its session
//! derives snapshots and deltas. A change without an event, such as a thaw or an edit, starts an
//! epoch.
//!
//! Tables are only computed for views that somebody reads.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time;

use contests::scoreboards::{Scoreboard, ScoreboardEvent, View};
use contests::{Contest, Phase};
use judging::ids::Timestamp;

use super::table::ScoreboardTable;
use super::watchers::{UpdateCost, Watchers};
use crate::problems::VersionKey;
use crate::sessions::{ContestNotice, Frame, FrameContent, Outbox};

const VIEWS: [View; 2] = [View::Jury, View::Public];

pub(super) struct Board {
    pub(super) scoreboard: Scoreboard,
    /// The versions whose scores were read without their rules.
    pub(super) missing: BTreeSet<VersionKey>,
    /// Whether it lacks a change that could not be read, and has to be built again.
    pub(super) is_stale: bool,
    /// The contest's phase when subscribers were last notified.
    phase: Phase,
    jury: Side,
    public: Side,
}

/// One view of one board.
struct Side {
    table: Arc<ScoreboardTable>,
    /// By their [`UpdateCost`].
    watchers: [Watchers; 2],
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
            table: Arc::new(ScoreboardTable::start_epoch(
                &mut scoreboard,
                view,
                phase,
                at.now,
            )),
            watchers: [UpdateCost::Light, UpdateCost::Heavy].map(Watchers::new),
        };
        Self {
            jury: side(View::Jury),
            public: side(View::Public),
            missing: BTreeSet::new(),
            is_stale: false,
            phase,
            scoreboard,
        }
    }

    /// Replaces the scoreboard by one that was built from the store.
    pub(super) fn replace(&mut self, scoreboard: Scoreboard, at: Instant) {
        self.scoreboard = scoreboard;
        self.start_epoch(at);
    }

    pub(super) fn edit(&mut self, contest: &Arc<Contest>, at: Instant) {
        if self.scoreboard.replace_contest(Arc::clone(contest), at.now) {
            self.start_epoch(at);
        } else {
            for view in VIEWS {
                Arc::make_mut(&mut self.side(view).table).contest = Arc::clone(contest);
            }
            self.send_changes_if_due(at);
        }
    }

    /// Applies the changes caused by time alone: the start, freeze, end and thaw.
    pub(super) fn keep_time(&mut self, at: Instant) {
        let schedule = &self.scoreboard.contest().schedule;
        let has_moved = schedule.phase(at.now) != self.phase;
        let thaws = !self.scoreboard.is_thawed() && schedule.is_thawed(at.now);
        if thaws {
            self.scoreboard.apply(&ScoreboardEvent::Thawed);
        }
        if thaws || has_moved {
            self.start_epoch(at);
        }
    }

    /// Returns the table with all changes so far.
    pub(super) fn table(&mut self, view: View) -> Arc<ScoreboardTable> {
        if self.scoreboard.has_changed_since_last_standings(view) {
            let old = Arc::clone(&self.side(view).table);
            self.side(view).table = Arc::new(old.next_version(&mut self.scoreboard));
        }
        // An event may change no row, such as a submission to a solved problem.
        let public_seq = self.scoreboard.public_seq();
        let table = &mut self.side(view).table;
        if table.public_seq != public_seq {
            Arc::make_mut(table).public_seq = public_seq;
        }
        Arc::clone(table)
    }

    /// Sends the current table, and later ones.
    pub(super) fn subscribe(
        &mut self,
        (view, traffic): (View, UpdateCost),
        session: u64,
        outbox: &Arc<Outbox>,
        seq: u64,
    ) {
        let table = self.table(view);
        outbox.push(&Frame::new(seq, FrameContent::Board(Arc::clone(&table))));
        self.side(view).watchers[traffic as usize].add(session, outbox, table);
    }

    pub(super) fn unsubscribe(&mut self, view: View, session: u64) {
        for watchers in &mut self.side(view).watchers {
            watchers.remove(session);
        }
    }

    pub(super) fn is_watched(&self) -> bool {
        !self.watchers().all(Watchers::is_empty)
    }

    /// Tells the subscribers that the contest is gone.
    pub(super) fn close(&self, seq: u64) {
        let id = self.scoreboard.contest().id.clone();
        let frame = Frame::new(seq, FrameContent::Contest(id, ContestNotice::Edited));
        self.watchers().for_each(|it| it.push(&frame));
    }

    /// Sends changes to the subscribers whose pause has ended. Returns when the next one ends.
    pub(super) fn send_changes_if_due(&mut self, at: Instant) -> Option<time::Instant> {
        let mut next = None;
        for view in VIEWS {
            let version = u64::from(self.scoreboard.has_changed_since_last_standings(view))
                + self.side(view).table.version;
            for traffic in [UpdateCost::Light, UpdateCost::Heavy] {
                match self.side(view).watchers[traffic as usize].due(version) {
                    Some(due) if due <= time::Instant::now() => {
                        let table = self.table(view);
                        self.side(view).watchers[traffic as usize].send(&table, at.seq);
                    }
                    due => next = due.into_iter().chain(next).min(),
                }
            }
        }
        next
    }

    fn watchers(&self) -> impl Iterator<Item = &Watchers> {
        self.jury.watchers.iter().chain(&self.public.watchers)
    }

    fn side(&mut self, view: View) -> &mut Side {
        match view {
            View::Jury => &mut self.jury,
            View::Public => &mut self.public,
        }
    }

    /// Starts a new epoch, so that all subscribers get a snapshot, including those that reconnect.
    fn start_epoch(&mut self, at: Instant) {
        self.phase = self.scoreboard.contest().phase(at.now);
        for view in VIEWS {
            let table =
                ScoreboardTable::start_epoch(&mut self.scoreboard, view, self.phase, at.now);
            let side = self.side(view);
            side.table = Arc::new(table);
            for watchers in &mut side.watchers {
                watchers.send(&side.table, at.seq);
            }
        }
    }
}
