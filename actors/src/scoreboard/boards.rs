//! The scoreboards of all contests. Each has its own lock and its own queue of work, so that a
//! large one does not delay the others. The lock of the [`State`] is only held to fill or to empty
//! a queue, and whoever holds it never waits for a board.
//!
//! **Invariant**: a reader gets a board that reflects the current time, and every edit and event
//! that the store had when the read began. Otherwise it gets none.

mod routing;
mod scheduling;
mod state;
mod updating;

use std::sync::Arc;

use contests::scoreboards::{Scoreboard, ScoreboardEvent, View};
use judging::amendments::Amendment;
use judging::ids::ContestId;
use parking_lot::Mutex;
use store::{Store, StoreError};
use supervision::clock::Clock;
use tokio::sync::Semaphore;

use self::state::State;
use super::amending;
use super::board::{Board, Instant};
use super::outcomes::OutcomeReader;
use super::table::ScoreboardTable;
use super::watchers::UpdateCost;
use crate::contests::Registry;
use crate::problems::ProblemLibrary;
use crate::sessions::Outbox;

/// The most boards that are built at once without a reader who waits for them.
const BACKGROUND_THREADS: usize = 4;

/// A whole board.
#[derive(Clone, Debug, PartialEq)]
pub struct BoardSnapshot {
    /// The sequence number of the last event that the snapshot includes.
    pub seq: u64,
    /// The rows.
    pub table: Arc<ScoreboardTable>,
}

/// All boards.
pub struct Boards {
    clock: Arc<dyn Clock>,
    registry: Arc<Registry>,
    store: Store,
    problems: ProblemLibrary,
    state: Mutex<State>,
    background: Arc<Semaphore>,
}

impl Boards {
    /// Creates an empty set. The actor builds the boards.
    pub fn new(
        clock: Arc<dyn Clock>,
        registry: Arc<Registry>,
        store: &Store,
        problems: ProblemLibrary,
    ) -> Arc<Self> {
        Arc::new(Self {
            clock,
            registry,
            store: store.clone(),
            problems,
            state: Mutex::default(),
            background: Arc::new(Semaphore::new(BACKGROUND_THREADS)),
        })
    }

    /// The board of a contest now; `None` if there is no such contest, or the boards are behind.
    #[must_use]
    pub fn snapshot(&self, contest: &ContestId, view: View) -> Option<BoardSnapshot> {
        self.with(contest, |board, at| {
            self.forget_deleted_events(board);
            BoardSnapshot {
                seq: at.seq,
                table: board.table(view),
            }
        })
    }

    /// Reads the scoreboard of a contest. That board is locked meanwhile. Returns `None` if there
    /// is no such contest, or if its board is behind or incomplete.
    pub fn with_scoreboard<T>(
        &self,
        contest: &ContestId,
        read: impl FnOnce(&Scoreboard) -> T,
    ) -> Option<T> {
        self.with(contest, |board, _| {
            (!board.is_stale).then(|| read(&board.scoreboard))
        })?
    }

    /// Returns the sequence number up to which the boards have followed the log.
    #[must_use]
    pub fn applied_seq(&self) -> u64 {
        self.state.lock().reached()
    }

    /// Returns the changes that a board would get from `amendments`. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn changes_from_amendments(
        &self,
        amendments: &[Amendment],
    ) -> Result<Vec<ScoreboardEvent>, StoreError> {
        let mut all = Vec::new();
        let mut outcomes = OutcomeReader::new(&self.problems);
        for one in amendments {
            let found = amending::changes(&self.store, &mut outcomes, one.submission, Some(one))?;
            all.extend(found.into_iter().flat_map(|(_, changes)| changes));
        }
        Ok(all)
    }

    pub(crate) fn problems(&self) -> &ProblemLibrary {
        &self.problems
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.registry
    }

    pub(super) fn store(&self) -> &Store {
        &self.store
    }

    /// Whether a board is kept in memory.
    #[cfg(test)]
    pub(super) fn is_loaded(&self, contest: &ContestId) -> bool {
        self.state.lock().slots.contains_key(contest)
    }

    /// Sends the current table, and later ones. Returns false if there is no such table.
    pub(crate) fn subscribe(
        &self,
        contest: &ContestId,
        sort: (View, UpdateCost),
        session: u64,
        outbox: &Arc<Outbox>,
    ) -> bool {
        let subscribe = |board: &mut Board, at: Instant| {
            self.forget_deleted_events(board);
            board.subscribe(sort, session, outbox, at.seq);
        };
        self.with(contest, subscribe).is_some()
    }

    pub(crate) fn unsubscribe(&self, contest: &ContestId, view: View, session: u64) {
        if let Some(slot) = self.state.lock().slots.get_mut(contest) {
            slot.work.leavers.push((view, session));
        }
    }

    /// A deletion has no event, so each reader asks the store. That usually reads one row.
    fn forget_deleted_events(&self, board: &mut Board) {
        let is_deleted = |id| matches!(self.store.has_submission(id), Ok(false));
        board.scoreboard.forget_deleted_events(is_deleted);
    }

    /// Brings a board up to date and reads it. Blocks unless [`Boards::ensure_ready`] came first.
    fn with<T>(
        &self,
        contest: &ContestId,
        read: impl FnOnce(&mut Board, Instant) -> T,
    ) -> Option<T> {
        if !self.catch_up() {
            return None;
        }
        let shared = self.current().open(contest, self.clock.now())?;
        let mut board = shared.board.lock();
        let at = self.update(&shared, &mut board)?;
        Some(read(board.as_mut()?, at))
    }
}
