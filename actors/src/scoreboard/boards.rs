//! The scoreboards of all contests and their subscribers. Updates and subscriptions take the same
//! lock.
//!
//! A subscriber gets the current [`Table`] and then newer ones, from which its session derives
//! snapshots and deltas. A change without an event, such as a thaw or a rebuild, starts an epoch.
//!
//! One verdict can change the ranks of thousands of teams, and each is a row to send. Tables are
//! therefore only computed for views that somebody reads, and changes are batched briefly after a
//! large update.

use std::collections::HashMap;
use std::sync::Arc;

use judging::contests::{Contest, Phase};
use judging::events::{Event, Sequenced};
use judging::ids::{ContestId, SubmissionId, Timestamp};
use judging::scoreboards::{Change, Scoreboard, View};
use parking_lot::Mutex;

use super::table::Table;
use crate::clock::Clock;
use crate::sessions::{Content, Frame, Outbox};
use crate::store::ContestEntry;

/// The largest delta, in rows, that is not followed by a pause.
const FREE_ROWS: usize = 64;
/// The rate limit in rows per millisecond while changes keep arriving. Writing that many takes a
/// few hundredths of a millisecond.
const ROWS_PER_MS: usize = 10;

/// A whole board.
#[derive(Clone, Debug, PartialEq)]
pub struct BoardSnapshot {
    /// The sequence number of the last event that the snapshot includes.
    pub seq: u64,
    /// The rows.
    pub table: Arc<Table>,
}

struct Watcher {
    session: u64,
    outbox: Arc<Outbox>,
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

struct Board {
    scoreboard: Scoreboard,
    /// The sequence number of the last applied event.
    seq: u64,
    /// The contest's phase when subscribers were last notified.
    phase: Phase,
    jury: Side,
    public: Side,
}

#[derive(Default)]
struct State {
    boards: HashMap<ContestId, Board>,
    /// The contest of each submission, because verdict events do not name it.
    contest_of: HashMap<SubmissionId, ContestId>,
}

/// All boards.
pub struct Boards {
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

impl Boards {
    /// Creates an empty set. The actor builds the boards.
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self {
            clock,
            state: Mutex::default(),
        })
    }

    /// The board of a contest now; `None` when there is no such contest.
    #[must_use]
    pub fn snapshot(&self, contest: &ContestId, view: View) -> Option<BoardSnapshot> {
        let mut state = self.state.lock();
        let board = state.boards.get_mut(contest)?;
        Some(BoardSnapshot {
            seq: board.seq,
            table: board.table(view),
        })
    }

    /// The sentence a frozen board must show; `None` when it is not frozen.
    #[must_use]
    pub fn freeze_notice(&self, contest: &ContestId) -> Option<String> {
        self.state
            .lock()
            .boards
            .get(contest)?
            .scoreboard
            .freeze_notice(self.clock.now())
    }

    /// The contests.
    #[must_use]
    pub fn contests(&self) -> Vec<Arc<Contest>> {
        let state = self.state.lock();
        let mut contests: Vec<_> = state
            .boards
            .values()
            .map(|board| Arc::clone(board.scoreboard.contest()))
            .collect();
        contests.sort_by(|one, other| one.id.cmp(&other.id));
        contests
    }

    /// One contest.
    #[must_use]
    pub fn contest(&self, id: &ContestId) -> Option<Arc<Contest>> {
        self.state
            .lock()
            .boards
            .get(id)
            .map(|board| Arc::clone(board.scoreboard.contest()))
    }

    /// Rebuilds a board from the store's entries up to `seq`, and sends its subscribers a snapshot.
    pub(super) fn rebuild(&self, contest: &Arc<Contest>, entries: &[ContestEntry], seq: u64) {
        let mut scoreboard = Scoreboard::new(Arc::clone(contest));
        let now = self.clock.now();
        let mut state = self.state.lock();
        for entry in entries {
            scoreboard.apply(&Change::Submitted {
                submission: entry.submission,
                team: entry.team.clone(),
                problem: entry.problem.clone(),
                at: entry.received_at,
            });
            for (judgement, verdict) in &entry.judgements {
                scoreboard.apply(&Change::Judged {
                    judgement: *judgement,
                    verdict: *verdict,
                });
            }
            state
                .contest_of
                .insert(entry.submission, contest.id.clone());
        }
        if contest.thaw.is_some_and(|thaw| thaw <= now) {
            scoreboard.apply(&Change::Thawed);
        }
        if let Some(board) = state.boards.get_mut(&contest.id) {
            board.scoreboard = scoreboard;
            board.seq = board.seq.max(seq);
            return board.start_epoch();
        }
        let board = Board {
            seq,
            phase: contest.phase(now),
            jury: Side::new(Table::first(&mut scoreboard, View::Jury)),
            public: Side::new(Table::first(&mut scoreboard, View::Public)),
            scoreboard,
        };
        state.boards.insert(contest.id.clone(), board);
    }

    /// Applies events of the log in order.
    pub(super) fn apply(&self, events: &[Arc<Sequenced>], through: u64) {
        let now = self.clock.now();
        let mut state = self.state.lock();
        for event in events {
            state.apply_one(event, now);
        }
        for board in state.boards.values_mut() {
            board.seq = board.seq.max(through);
        }
    }

    /// Sends batched changes, and those caused by time alone: a contest's start, freeze, end and
    /// thaw.
    pub(super) fn keep_time(&self) {
        let now = self.clock.now();
        for board in self.state.lock().boards.values_mut() {
            let contest = Arc::clone(board.scoreboard.contest());
            let thaws =
                !board.scoreboard.is_thawed() && contest.thaw.is_some_and(|thaw| thaw <= now);
            if thaws {
                board.scoreboard.apply(&Change::Thawed);
            }
            let phase = contest.phase(now);
            if thaws || phase != board.phase {
                board.phase = phase;
                board.start_epoch();
            } else {
                board.send_changes_if_due(now);
            }
        }
    }

    /// Sends the current table, and later ones. Returns false if there is no such contest.
    pub(crate) fn subscribe(
        &self,
        contest: &ContestId,
        view: View,
        session: u64,
        outbox: &Arc<Outbox>,
    ) -> bool {
        let mut state = self.state.lock();
        let Some(board) = state.boards.get_mut(contest) else {
            return false;
        };
        let table = board.table(view);
        let after = table.version;
        outbox.push(&Frame::new(board.seq, Content::Board { table, after }));
        let side = board.side(view);
        if side.watchers.is_empty() {
            side.sent = after;
        }
        side.watchers.push(Watcher {
            session,
            outbox: Arc::clone(outbox),
        });
        true
    }

    pub(crate) fn unsubscribe(&self, contest: &ContestId, view: View, session: u64) {
        if let Some(board) = self.state.lock().boards.get_mut(contest) {
            board
                .side(view)
                .watchers
                .retain(|watcher| watcher.session != session);
        }
    }
}

impl State {
    fn apply_one(&mut self, event: &Sequenced, now: Timestamp) {
        let contest = match &event.event {
            Event::SubmissionAccepted(submission) => {
                let Some(contest) = submission
                    .contest
                    .as_ref()
                    .filter(|id| self.boards.contains_key(*id))
                else {
                    return;
                };
                self.contest_of.insert(submission.id, contest.clone());
                contest.clone()
            }
            Event::Judged(report) => match self.contest_of.get(&report.judgement.submission) {
                Some(contest) => contest.clone(),
                None => return,
            },
            Event::JudgingStarted { .. } | Event::Compiled { .. } | Event::RunJudged { .. } => {
                return;
            }
        };
        let Some(board) = self.boards.get_mut(&contest) else {
            return;
        };
        board.scoreboard.apply_event(&event.event);
        board.seq = board.seq.max(event.seq);
        board.send_changes_if_due(now);
    }
}

impl Board {
    fn side(&mut self, view: View) -> &mut Side {
        match view {
            View::Jury => &mut self.jury,
            View::Public => &mut self.public,
        }
    }

    /// Returns the table with all changes so far.
    fn table(&mut self, view: View) -> Arc<Table> {
        let mut table = Arc::clone(&self.side(view).table);
        if self.scoreboard.has_changed(view) {
            table = Arc::new(table.next(&mut self.scoreboard));
            self.side(view).table = Arc::clone(&table);
        }
        table
    }

    /// Sends changes unless the view has no subscribers or is batching.
    fn send_changes_if_due(&mut self, now: Timestamp) {
        for view in [View::Jury, View::Public] {
            let side = self.side(view);
            if !side.watchers.is_empty() && now >= side.gathers_until {
                self.send_changes(view, now);
            }
        }
    }

    fn send_changes(&mut self, view: View, now: Timestamp) {
        let (table, seq) = (self.table(view), self.seq);
        let side = self.side(view);
        if table.version == side.sent {
            return;
        }
        let changed = table.lines.iter().filter(|line| line.version > side.sent);
        let rows = changed.count();
        if rows > FREE_ROWS {
            side.gathers_until = Timestamp(now.0.saturating_add((rows / ROWS_PER_MS) as i64));
        }
        side.send(seq);
    }

    /// Starts a new epoch, so that all subscribers get a snapshot, including those that reconnect.
    fn start_epoch(&mut self) {
        for view in [View::Jury, View::Public] {
            let (table, seq) = (Table::first(&mut self.scoreboard, view), self.seq);
            let side = self.side(view);
            (side.table, side.sent) = (Arc::new(table), 0);
            side.send(seq);
        }
    }
}

impl Side {
    fn new(table: Table) -> Self {
        Self {
            table: Arc::new(table),
            sent: 0,
            gathers_until: Timestamp::default(),
            watchers: Vec::new(),
        }
    }

    fn send(&mut self, seq: u64) {
        let table = Arc::clone(&self.table);
        let after = std::mem::replace(&mut self.sent, table.version);
        let frame = Frame::new(seq, Content::Board { table, after });
        for watcher in &self.watchers {
            watcher.outbox.push(&frame);
        }
    }
}
