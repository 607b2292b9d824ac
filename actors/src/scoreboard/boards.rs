//! The scoreboards of all contests and their subscribers. Updates and subscriptions take the same
//! lock.
//!
//! Sequence numbers are those of the event log. A board keeps its newest deltas, so a subscriber
//! that reconnects soon gets those, and others get a snapshot. A change without an event, such as a
//! thaw or a rebuild, sends snapshots.
//!
//! One verdict can change the ranks of thousands of teams, and each is a row to send. Deltas are
//! therefore only computed for views with subscribers, and changes are batched briefly after a
//! large delta.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use judging::contests::{Contest, Phase};
use judging::events::{Event, Sequenced};
use judging::ids::{ContestId, SubmissionId, Timestamp};
use judging::scoreboards::{Change, Row, Scoreboard, View};
use parking_lot::Mutex;
use serde::Serialize;

use crate::clock::Clock;
use crate::sessions::{Content, Frame, Outbox};
use crate::store::ContestEntry;

/// Deltas kept per board and view. A subscriber that missed more gets a snapshot.
const KEPT_DELTAS: usize = 64;
/// The largest delta, in rows, that is not followed by a pause.
const FREE_ROWS: usize = 64;
/// The rate limit in rows per millisecond while changes keep arriving. Writing that many takes a
/// few hundredths of a millisecond.
const ROWS_PER_MS: usize = 10;

/// A whole board.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BoardSnapshot {
    /// The contest.
    pub contest_id: ContestId,
    /// The view: jury or public.
    pub view: View,
    /// The sequence number of the last event that the snapshot includes.
    pub seq: u64,
    /// Whether the public board hides the end of the contest.
    pub frozen: bool,
    /// All rows, best first.
    pub rows: Vec<Row>,
}

/// Rows of a board that changed.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BoardDelta {
    /// The contest.
    pub contest_id: ContestId,
    /// The view: jury or public.
    pub view: View,
    /// The sequence number of the event that changed the rows.
    pub seq: u64,
    /// The rows that look different now, best first.
    pub rows: Vec<Row>,
}

struct Watcher {
    session: u64,
    outbox: Arc<Outbox>,
}

/// One view of one board.
#[derive(Default)]
struct Side {
    deltas: VecDeque<Arc<Frame>>,
    /// A subscriber whose last sequence number is below this gets a snapshot.
    deltas_from: u64,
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
        let state = self.state.lock();
        Some(state.boards.get(contest)?.snapshot(view, self.clock.now()))
    }

    /// Sends pending changes, and returns the sequence number up to which subscribers are up to
    /// date.
    pub(crate) fn sent(&self, contest: &ContestId, view: View) -> Option<u64> {
        let mut state = self.state.lock();
        let board = state.boards.get_mut(contest)?;
        board.send_changes(view, self.clock.now());
        Some(board.seq)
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
        let board = state
            .boards
            .entry(contest.id.clone())
            .or_insert_with(|| Board {
                scoreboard: Scoreboard::new(Arc::clone(contest)),
                seq,
                phase: contest.phase(now),
                jury: Side::default(),
                public: Side::default(),
            });
        board.scoreboard = scoreboard;
        board.seq = board.seq.max(seq);
        board.send_snapshots(now);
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
                board.send_snapshots(now);
            } else {
                board.send_changes_if_due(now);
            }
        }
    }

    pub(crate) fn subscribe(
        &self,
        contest: &ContestId,
        view: View,
        since: Option<u64>,
        session: u64,
        outbox: &Arc<Outbox>,
    ) -> bool {
        let mut state = self.state.lock();
        let Some(board) = state.boards.get_mut(contest) else {
            return false;
        };
        board.send_changes(view, self.clock.now());
        let missed: Option<Vec<_>> = since
            .filter(|since| *since >= board.side(view).deltas_from && *since <= board.seq)
            .map(|since| {
                board
                    .side(view)
                    .deltas
                    .iter()
                    .filter(|frame| frame.seq > since)
                    .cloned()
                    .collect()
            });
        match missed {
            Some(deltas) => deltas.iter().for_each(|frame| outbox.push(frame)),
            None => outbox.push(&board.snapshot_frame(view, self.clock.now())),
        }
        board.side(view).watchers.push(Watcher {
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

    fn snapshot(&self, view: View, now: Timestamp) -> BoardSnapshot {
        BoardSnapshot {
            contest_id: self.scoreboard.contest().id.clone(),
            view,
            seq: self.seq,
            frozen: self.scoreboard.freeze_notice(now).is_some(),
            rows: self.scoreboard.rows(view),
        }
    }

    fn snapshot_frame(&self, view: View, now: Timestamp) -> Arc<Frame> {
        Frame::new(
            self.seq,
            Content::BoardSnapshot(Arc::new(self.snapshot(view, now))),
        )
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

    /// Sends changes to subscribers, and keeps the delta for those that reconnect.
    fn send_changes(&mut self, view: View, now: Timestamp) {
        if !self.scoreboard.has_changed(view) {
            return;
        }
        let (rows, seq) = (self.scoreboard.changes(view), self.seq);
        if rows.len() > FREE_ROWS {
            let pause = (rows.len() / ROWS_PER_MS) as i64;
            self.side(view).gathers_until = Timestamp(now.0.saturating_add(pause));
        }
        let delta = BoardDelta {
            contest_id: self.scoreboard.contest().id.clone(),
            view,
            seq,
            rows,
        };
        let frame = Frame::new(seq, Content::BoardDelta(Arc::new(delta)));
        let teams = self.scoreboard.contest().teams.len();
        let side = self.side(view);
        side.watchers
            .iter()
            .for_each(|watcher| watcher.outbox.push(&frame));
        side.deltas.push_back(frame);
        let rows = |frame: &Arc<Frame>| match &frame.content {
            Content::BoardDelta(delta) => delta.rows.len(),
            Content::BoardSnapshot(_) | Content::Event(_) | Content::Change(_) => 0,
        };
        // More rows than the board has are no better than a snapshot.
        while (side.deltas.len() > KEPT_DELTAS
            || side.deltas.iter().map(rows).sum::<usize>() > teams.max(KEPT_DELTAS))
            && let Some(dropped) = side.deltas.pop_front()
        {
            side.deltas_from = dropped.seq;
        }
    }

    /// Sends a snapshot to all subscribers. Those that reconnect later also get one.
    fn send_snapshots(&mut self, now: Timestamp) {
        for view in [View::Jury, View::Public] {
            let frame = self.snapshot_frame(view, now);
            self.scoreboard.changes(view);
            let next = self.seq + 1;
            let side = self.side(view);
            side.deltas.clear();
            side.deltas_from = next;
            side.watchers
                .iter()
                .for_each(|watcher| watcher.outbox.push(&frame));
        }
    }
}
