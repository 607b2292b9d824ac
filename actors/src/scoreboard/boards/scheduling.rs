//! Decides which thread updates a board. The actor and the readers do quick updates themselves,
//! and leave slow ones to a thread that may block.

use std::sync::Arc;
use std::time::{Duration, Instant};

use judging::ids::ContestId;
use parking_lot::MutexGuard;

use super::Boards;
use super::state::{Reread, Shared};
use crate::scoreboard::TICK;
use crate::scoreboard::board::Board;

/// How long a thread that serves others waits for a board.
const LOCK_TIMEOUT: Duration = Duration::from_millis(5);
/// When the actor tries a busy board again.
const RETRY: Duration = Duration::from_millis(20);

impl Boards {
    /// Whether a board is in memory and has little to apply, so that reading it does not block.
    #[must_use]
    pub fn is_ready(&self, contest: &ContestId) -> bool {
        self.catch_up_within(Duration::ZERO)
            && self
                .find(contest)
                .is_some_and(|it| self.lock_if_quick(&it).is_some())
    }

    /// Waits until reading a board does not block.
    pub async fn ensure_ready(self: &Arc<Self>, contest: &ContestId) {
        if self.is_ready(contest) {
            return;
        }
        let Some(shared) = self.current().open(contest, self.clock.now()) else {
            return;
        };
        let turn = Arc::clone(&shared.turn).lock_owned().await;
        if !self.is_ready(contest) {
            let boards = Arc::clone(self);
            // The read that follows reports a failure.
            let _ = supervision::blocking(move || boards.with(&shared.id, |_, _| drop(turn))).await;
        }
    }

    /// Updates each board when it is due. It never returns.
    pub(in crate::scoreboard) async fn keep_updating(self: Arc<Self>) {
        let wake = Arc::clone(&self.state.lock().wake);
        loop {
            self.update_due();
            tokio::task::yield_now().await;
            let next = self.state.lock().due.values().min().copied();
            let wait = next.map_or(TICK, |it| it.saturating_duration_since(Instant::now()));
            let _ = tokio::time::timeout(wait, wake.notified()).await;
        }
    }

    /// Applies the changes that time alone causes, and drops unused boards and teams.
    pub(in crate::scoreboard) fn keep_time(self: &Arc<Self>) {
        self.current().queue_all(Reread::Nothing);
        self.update_due();
        self.state.lock().evict(self.clock.now());
        self.registry.evict_idle_teams(self.clock.now());
    }

    fn update_due(self: &Arc<Self>) {
        let mut state = self.state.lock();
        let now = Instant::now();
        let due = Vec::from_iter(state.due.extract_if(|_, at| *at <= now));
        let closed = std::mem::take(&mut state.closed);
        let seq = state.seq;
        drop(state);
        for shared in closed {
            // The board may be busy, and freeing a large one takes long.
            drop(supervision::blocking(move || {
                let board = shared.board.lock().take();
                board.iter().for_each(|it| it.close(seq));
            }));
        }
        for shared in due.iter().filter_map(|(id, _)| self.find(id)) {
            let quick = self.lock_if_quick(&shared);
            if let Some(mut board) = quick {
                self.update(&shared, &mut board);
            } else {
                self.update_in_background(Arc::clone(&shared));
            }
        }
    }

    fn update_in_background(self: &Arc<Self>, shared: Arc<Shared>) {
        let turn = Arc::clone(&shared.turn).try_lock_owned().ok();
        let Some(held) = turn.zip(Arc::clone(&self.background).try_acquire_owned().ok()) else {
            return self
                .state
                .lock()
                .schedule(&shared.id, Instant::now() + RETRY);
        };
        let boards = Arc::clone(self);
        drop(supervision::blocking(move || {
            boards.update(&shared, &mut shared.board.lock());
            drop(held);
        }));
    }

    fn find(&self, contest: &ContestId) -> Option<Arc<Shared>> {
        Some(Arc::clone(&self.current().slots.get(contest)?.shared))
    }

    /// Locks a board, unless waiting for it or updating it would take long.
    fn lock_if_quick<'a>(&self, shared: &'a Arc<Shared>) -> Option<MutexGuard<'a, Option<Board>>> {
        if self.state.lock().slot_of(shared)?.0.is_busy {
            return None;
        }
        let board = shared.board.try_lock_for(LOCK_TIMEOUT)?;
        let mut state = self.state.lock();
        let (slot, contest) = state.slot_of(shared)?;
        self.is_quick(board.as_ref()?, &slot.work, contest)
            .then_some(board)
    }
}
