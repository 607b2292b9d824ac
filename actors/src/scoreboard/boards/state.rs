//! Which boards are in memory, and the work that waits for each. The board of a finished contest
//! is built when somebody reads it, and dropped when nobody does.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use std::time::Instant;

use contests::scoreboards::View;
use contests::{Contest, Phase};
use judging::events::Sequenced;
use judging::ids::{ContestId, SubmissionId, Timestamp};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::contests::{Contests, KeepTeamsLoaded};
use crate::scoreboard::board::Board;

/// How long after its end a contest's board stays in memory.
const RECENT_FOR: Duration = Duration::from_hours(24);
/// How long the board of an older contest is kept after it was last read.
const IDLE_TIMEOUT: Duration = Duration::from_mins(10);
/// The most boards of older contests without subscribers.
const MAX_IDLE: usize = 16;

#[derive(Default)]
pub(super) struct State {
    /// The contests that the boards have to reflect.
    pub(super) contests: Arc<Contests>,
    pub(super) slots: HashMap<ContestId, Slot>,
    /// The contest of each submission, because verdict events do not name it.
    pub(super) contest_of: HashMap<SubmissionId, ContestId>,
    /// The boards that are being built. Their submissions are not in `contest_of` yet.
    pub(super) loading: HashSet<ContestId>,
    /// When each board has to be updated next.
    pub(super) due: HashMap<ContestId, Instant>,
    /// Tells the actor that `due` or `closed` has changed.
    pub(super) wake: Arc<Notify>,
    /// The boards of deleted contests, until their subscribers have been told.
    pub(super) closed: Vec<Arc<Shared>>,
    /// The sequence number of the last event that was queued.
    pub(super) seq: u64,
    /// The store's journal count up to which decisions have been queued.
    pub(super) decided: u64,
}

pub(super) struct Slot {
    pub(super) shared: Arc<Shared>,
    pub(super) work: Work,
    /// The sequence number of the first event that is being applied.
    pub(super) applying: Option<u64>,
    /// Whether a slow update is under way.
    pub(super) is_busy: bool,
    read_at: Timestamp,
    _following: KeepTeamsLoaded,
}

/// A board with its locks.
pub(super) struct Shared {
    pub(super) id: ContestId,
    /// It is `None` until it has been built.
    pub(super) board: Mutex<Option<Board>>,
    /// Held during a slow update, so that others can wait for it without a thread.
    pub(super) turn: Arc<tokio::sync::Mutex<()>>,
}

/// What a board has yet to apply, besides edits and the time.
#[derive(Default)]
pub(super) struct Work {
    pub(super) events: Vec<Arc<Sequenced>>,
    /// The sessions that have unsubscribed.
    pub(super) leavers: Vec<(View, u64)>,
    pub(super) reread: Reread,
}

/// What has to be read from the store again. Each includes the previous one.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reread {
    #[default]
    Nothing,
    Penalties,
    /// A decision, a snapshot or a repair may have brought results that have no events.
    KeptResults,
    Everything,
}

impl State {
    /// Returns the board of a contest, and keeps it in memory.
    pub(super) fn open(&mut self, id: &ContestId, now: Timestamp) -> Option<Arc<Shared>> {
        self.contests.get(id)?;
        let slot = self.slots.entry(id.clone()).or_insert_with(|| Slot {
            shared: Arc::new(Shared {
                id: id.clone(),
                board: Mutex::default(),
                turn: Arc::default(),
            }),
            work: Work::default(),
            applying: None,
            is_busy: false,
            read_at: now,
            _following: self.contests.pin_teams(id),
        });
        slot.read_at = now;
        Some(Arc::clone(&slot.shared))
    }

    /// Returns the slot and the contest of a board, unless it was dropped.
    pub(super) fn slot_of(&mut self, shared: &Arc<Shared>) -> Option<(&mut Slot, &Arc<Contest>)> {
        let slot = self.slots.get_mut(&shared.id);
        slot.filter(|it| Arc::ptr_eq(&it.shared, shared))
            .zip(self.contests.get(&shared.id))
    }

    /// Adds work for a board, if it is in memory.
    pub(super) fn queue(&mut self, id: &ContestId, add: impl FnOnce(&mut Work)) {
        if let Some(slot) = self.slots.get_mut(id) {
            add(&mut slot.work);
            self.schedule(id, Instant::now());
        }
    }

    /// Has every board updated.
    pub(super) fn queue_all(&mut self, reread: Reread) {
        for id in Vec::from_iter(self.slots.keys().cloned()) {
            self.queue(&id, |work| work.reread = work.reread.max(reread));
        }
    }

    /// Has a board updated at this time, or earlier.
    pub(super) fn schedule(&mut self, id: &ContestId, at: Instant) {
        if self.due.get(id).is_none_or(|due| at < *due) {
            self.due.insert(id.clone(), at);
            self.wake.notify_one();
        }
    }

    /// Returns the sequence number up to which every board has applied its events.
    pub(super) fn reached(&self) -> u64 {
        let first = |slot: &Slot| slot.applying.or(slot.work.events.first().map(|it| it.seq));
        let lowest = self.slots.values().filter_map(first).min();
        lowest.map_or(self.seq, |seq| seq - 1)
    }

    /// Drops the boards of old contests that are not in use.
    pub(super) fn evict(&mut self, now: Timestamp) {
        let is_old = |it: &Arc<Contest>| it.phase(now - RECENT_FOR) == Phase::Over;
        let is_idle = |(id, slot): &(&ContestId, &Slot)| {
            self.contests.get(id).is_some_and(is_old)
                && Arc::strong_count(&slot.shared) == 1
                && slot
                    .shared
                    .board
                    .try_lock()
                    .is_some_and(|it| !it.iter().any(Board::is_watched))
        };
        let idle = self.slots.iter().filter(is_idle);
        let mut idle = Vec::from_iter(idle.map(|(id, it)| (Reverse(it.read_at), id.clone())));
        idle.sort_unstable();
        let kept = idle.partition_point(|(Reverse(at), _)| now.since(*at) < IDLE_TIMEOUT);
        for (_, id) in &idle[kept.min(MAX_IDLE)..] {
            self.close(id);
        }
    }

    /// Drops a board.
    pub(super) fn close(&mut self, id: &ContestId) {
        if let Some(slot) = self.slots.remove(id) {
            self.closed.push(slot.shared);
            self.loading.remove(id);
            self.contest_of.retain(|_, contest| contest != id);
            self.contest_of.shrink_to_fit();
            self.wake.notify_one();
        }
    }
}
