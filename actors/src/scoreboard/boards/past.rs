//! The boards of past contests are built when somebody reads them, and dropped when nobody does.

use std::cmp::Reverse;

use contests::Contest;
use judging::events::Event;
use judging::ids::{ContestId, Timestamp};
use store::event_log::EventLog;

use super::{Boards, State};
use crate::scoreboard::CHUNK;

/// How long after its end a contest's board is kept ready.
const RECENT_MS: i64 = 86_400_000;
/// How long the board of a past contest is kept after it was last read.
const IDLE_MS: i64 = 600_000;
/// The most boards of past contests without subscribers.
const MAX_IDLE: usize = 16;

/// Whether a contest's board is only built on demand.
pub(super) fn is_past(contest: &Contest, now: Timestamp) -> bool {
    let schedule = &contest.schedule;
    schedule.paused_at.is_none() && now.0.saturating_sub(schedule.close().0) > RECENT_MS
}

impl Boards {
    /// Whether a board is in memory.
    pub(crate) fn is_loaded(&self, contest: &ContestId) -> bool {
        self.state.lock().boards.contains_key(contest)
    }

    /// Builds a board unless it is in memory. Blocks, but other boards stay available.
    pub(super) fn prepare(&self, id: &ContestId) {
        let missing = || {
            self.registry
                .current()
                .get(id)
                .cloned()
                .filter(|_| !self.is_loaded(id))
        };
        let _one_at_a_time = missing().map(|_| self.preparing.lock());
        let Some(contest) = missing() else {
            return;
        };
        let mut built = State {
            seq: self.reached(),
            decided: self.store.journal_count(),
            ..State::default()
        };
        self.load(&mut built, &contest);
        let mut state = self.current();
        if let Some(contest) = state.contests.get(id).cloned()
            && !state.boards.contains_key(id)
            && !self.has_missed(&built, state.seq)
        {
            self.follow_penalties(&mut built);
            for (id, mut board) in built.boards {
                board.edit(&contest, self.instant(&state));
                state.boards.insert(id, board);
            }
            state.contest_of.extend(built.contest_of);
        }
    }

    /// Whether an event that the other boards have applied since `built` began may concern it.
    fn has_missed(&self, built: &State, reached: u64) -> bool {
        let concerns = |event: &Event| match event {
            Event::SubmissionAccepted(it) => {
                it.contest.iter().any(|id| built.boards.contains_key(id))
            }
            Event::Amended(_) => true,
            _ => built.contest_of.contains_key(&event.submission()),
        };
        let mut seq = built.seq;
        while seq < reached {
            match self.store.log().read(seq, CHUNK) {
                Ok(events) if !events.iter().any(|it| concerns(&it.event)) => {
                    seq = events.last().map_or(reached, |it| it.seq);
                }
                _ => return true,
            }
        }
        false
    }
}

impl State {
    /// Drops the boards of past contests that are not in use.
    pub(super) fn evict(&mut self, now: Timestamp) {
        let all = self.boards.iter();
        let idle = all.filter(|(_, it)| is_past(it.scoreboard.contest(), now) && !it.is_watched());
        let mut idle = Vec::from_iter(idle.map(|(id, it)| (Reverse(it.read_at), id.clone())));
        idle.sort_unstable();
        let kept = idle
            .partition_point(|(Reverse(at), _)| now.0 - at.0 < IDLE_MS)
            .min(MAX_IDLE);
        if kept < idle.len() {
            idle[kept..]
                .iter()
                .for_each(|(_, id)| drop(self.boards.remove(id)));
            self.contest_of.retain(|_, id| self.boards.contains_key(id));
            self.contest_of.shrink_to_fit();
        }
    }
}
