//! The scoreboards of all contests. Updates and subscriptions take the same lock.
//!
//! **Invariant**: a reader gets a board that reflects the current time, and every edit and event
//! that the store had when the read began. Otherwise it gets none.

mod catching_up;
mod past;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use contests::Contest;
use contests::scoreboards::{Change, Row, Scoreboard, View};
use judging::amendments::Amendment;
use judging::events::{Event, Sequenced};
use judging::ids::{ContestId, SubmissionId};
use judging::records::{DECIDED_RESULT, DECISION};
use parking_lot::{Mutex, MutexGuard};
use store::event_log::EventLog;
use store::{Fetch, RecordKey, Store, StoreError};
use supervision::clock::Clock;

use self::past::is_past;
use super::amending;
use super::board::{Board, Instant};
use super::outcomes::Outcomes;
use super::table::Table;
use crate::contests::{Contests, Registry};
use crate::problems::{ProblemLibrary, VersionKey};
use crate::sessions::Outbox;

/// A whole board.
#[derive(Clone, Debug, PartialEq)]
pub struct BoardSnapshot {
    /// The sequence number of the last event that the snapshot includes.
    pub seq: u64,
    /// The rows.
    pub table: Arc<Table>,
}

#[derive(Default)]
struct State {
    /// The contests that the boards reflect.
    contests: Arc<Contests>,
    boards: HashMap<ContestId, Board>,
    /// The contest of each submission, because verdict events do not name it.
    contest_of: HashMap<SubmissionId, ContestId>,
    /// The sequence number of the last applied event.
    seq: u64,
    /// The store's journal count up to which penalties have been applied.
    decided: u64,
}

/// All boards.
pub struct Boards {
    clock: Arc<dyn Clock>,
    registry: Arc<Registry>,
    store: Store,
    problems: ProblemLibrary,
    state: Mutex<State>,
    /// Held while the board of a past contest is built.
    preparing: Mutex<()>,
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
            preparing: Mutex::default(),
        })
    }

    /// The board of a contest now; `None` if there is no such contest, or the boards are behind.
    #[must_use]
    pub fn snapshot(&self, contest: &ContestId, view: View) -> Option<BoardSnapshot> {
        self.with(contest, |board, at| BoardSnapshot {
            seq: at.seq,
            table: board.table(view),
        })
    }

    /// Reads the scoreboard of a contest. All boards are locked meanwhile. Returns `None` if there
    /// is no such contest, or if its board is behind or incomplete.
    pub fn inspect<T>(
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
    pub fn reached(&self) -> u64 {
        self.state.lock().seq
    }

    /// Returns the rows of the jury's board as they are, and as they would be with `amendments`.
    /// Returns `None` when [`Boards::inspect`] does. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn preview(
        &self,
        contest: &ContestId,
        amendments: &[Amendment],
    ) -> Result<Option<[Vec<Row>; 2]>, StoreError> {
        let Some(history) = self.inspect(contest, |it| it.history().clone()) else {
            return Ok(None);
        };
        let (mut board, mut outcomes) = (Scoreboard::of(history), Outcomes::new(&self.problems));
        let before = board.rows(View::Jury);
        for one in amendments {
            let found = amending::changes(&self.store, &mut outcomes, one.submission, Some(one))?;
            for change in found.iter().flat_map(|(_, changes)| changes) {
                board.apply(change);
            }
        }
        Ok(Some([before, board.rows(View::Jury)]))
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

    pub(super) fn reload_all(&self) {
        let (mut state, contests) = (self.state.lock(), self.registry.current());
        state.seq = state.seq.max(self.store.log().last_seq());
        for contest in contests.by_id.values() {
            if state.boards.contains_key(&contest.id) || !is_past(contest, self.clock.now()) {
                self.load(&mut state, contest);
            }
        }
    }

    /// Applies the edits of contests.
    pub(super) fn follow_edits(&self) {
        drop(self.current());
    }

    /// Applies events of the log in order, except those that the boards have already.
    pub(super) fn apply(&self, events: &[Arc<Sequenced>], through: u64) {
        let (now, mut state) = (self.clock.now(), self.current());
        let mut outcomes = Outcomes::new(&self.problems);
        for event in events {
            let seq = event.seq;
            if seq <= state.seq {
                continue;
            }
            if matches!(event.event, Event::Amended(_)) {
                self.amend(&mut state, event, &mut outcomes);
            } else if !amending::is_superseded(&self.store, &event.event)
                && let Some((board, change)) = state.change(&event.event, &mut outcomes)
            {
                board.missing.extend(outcomes.missing.drain(..));
                board.apply(&change, Instant { now, seq });
            }
            // This comes last, so that an event at which a reader panics is not skipped.
            state.seq = state.seq.max(seq);
        }
        state.seq = state.seq.max(through);
    }

    /// Applies an amendment and all that directly follow it in the log, even beyond the current
    /// batch. Subscribers then never see a part of a rejudging.
    fn amend(&self, state: &mut State, first: &Arc<Sequenced>, outcomes: &mut Outcomes<'_>) {
        let (mut next, mut changed) = (vec![Arc::clone(first)], HashSet::new());
        while !next.is_empty() {
            for event in &next {
                changed.extend(self.amend_one(state, event, outcomes));
                state.seq = event.seq;
            }
            let later = self.store.log().read(state.seq, super::CHUNK);
            next = (later.unwrap_or_default().into_iter())
                .take_while(|it| matches!(it.event, Event::Amended(_)))
                .collect();
        }
        let at = self.instant(state);
        for contest in changed {
            if let Some(board) = state.boards.get_mut(&contest) {
                board.send_changes_if_due(at);
            }
        }
    }

    /// Returns the contest whose board has changed.
    fn amend_one(
        &self,
        state: &mut State,
        event: &Sequenced,
        outcomes: &mut Outcomes<'_>,
    ) -> Option<ContestId> {
        let submission = event.event.submission();
        let found = amending::changes(&self.store, outcomes, submission, None).inspect_err(
            |error| tracing::error!(%submission, %error, "failed to amend a scoreboard"),
        );
        if found.as_ref().is_err_and(|error| !error.is_of_a_record()) {
            // The submission's contest is unknown.
            state.boards.values_mut().for_each(|it| it.is_stale = true);
        }
        let (contest, changes) = found.ok()??;
        let at = Instant {
            now: self.clock.now(),
            seq: event.seq,
        };
        let board = state.boards.get_mut(&contest)?;
        board.missing.extend(outcomes.missing.drain(..));
        for change in &changes {
            board.apply_silently(change, at);
        }
        state.contest_of.insert(submission, contest.clone());
        Some(contest)
    }

    /// Applies the penalties and the decisions on kept results since the last call.
    fn follow_penalties(&self, state: &mut State) {
        if self.store.journal_count() == state.decided {
            return;
        }
        let (count, keys) = self.store.journal_since(state.decided);
        let at = self.instant(state);
        state.decided = count;
        for (id, board) in &mut state.boards {
            let is_own = |(kind, key): &RecordKey| {
                [DECISION, DECIDED_RESULT].contains(kind)
                    && key.split('/').nth(1) == Some(id.as_str())
            };
            if keys.as_ref().is_some_and(|keys| !keys.iter().any(is_own)) {
                continue;
            }
            if keys
                .as_ref()
                .is_none_or(|keys| keys.iter().any(|it| it.0 == DECIDED_RESULT))
            {
                // A decision, a snapshot or a repair may have brought results that have no events.
                match self.store.kept_results(id) {
                    Ok(changes) => changes.iter().for_each(|it| board.apply_silently(it, at)),
                    Err(error) => {
                        tracing::error!(contest = %id, %error, "failed to read results");
                        board.is_stale = true;
                    }
                }
            }
            match amending::penalties(&self.store, id) {
                Ok(changes) => changes.iter().for_each(|it| board.apply_silently(it, at)),
                Err(error) => {
                    tracing::error!(contest = %id, %error, "failed to read penalties");
                    board.is_stale = true;
                }
            }
            board.send_changes_if_due(at);
        }
    }

    /// Sends batched changes, and those caused by time alone.
    pub(super) fn keep_time(&self) {
        let mut state = self.current();
        let (at, contests) = (self.instant(&state), Arc::clone(&state.contests));
        state.evict(at.now);
        for (id, contest) in &contests.by_id {
            if state.boards.get(id).is_some_and(|it| it.is_stale) {
                self.load(&mut state, contest);
            }
            let has_arrived = |it: &VersionKey| self.problems.has_rules(&it.0, it.1);
            match state.boards.get_mut(id) {
                Some(board) if !board.missing.iter().any(has_arrived) => {
                    board.keep_time(at);
                    board.send_changes_if_due(at);
                }
                None if is_past(contest, at.now) => {}
                _ => self.load(&mut state, contest),
            }
        }
    }

    /// Sends the current table, and later ones. Returns false if there is no such table.
    pub(crate) fn subscribe(
        &self,
        contest: &ContestId,
        view: View,
        session: u64,
        outbox: &Arc<Outbox>,
    ) -> bool {
        let subscribe =
            |board: &mut Board, at: Instant| board.subscribe(view, session, outbox, at.seq);
        self.with(contest, subscribe).is_some()
    }

    pub(crate) fn unsubscribe(&self, contest: &ContestId, view: View, session: u64) {
        if let Some(board) = self.state.lock().boards.get_mut(contest) {
            board.unsubscribe(view, session);
        }
    }

    fn with<T>(
        &self,
        contest: &ContestId,
        work: impl FnOnce(&mut Board, Instant) -> T,
    ) -> Option<T> {
        if !self.catch_up() {
            return None;
        }
        self.prepare(contest);
        let mut state = self.current();
        if !state.boards.contains_key(contest) {
            // It has changed while it was prepared.
            let contest = Arc::clone(state.contests.get(contest)?);
            self.load(&mut state, &contest);
        }
        let at = self.instant(&state);
        let board = state.boards.get_mut(contest)?;
        board.read_at = at.now;
        board.keep_time(at);
        Some(work(board, at))
    }

    fn instant(&self, state: &State) -> Instant {
        Instant {
            now: self.clock.now(),
            seq: state.seq,
        }
    }

    /// Locks the boards, and brings them up to date with the contests.
    fn current(&self) -> MutexGuard<'_, State> {
        let (mut state, contests) = (self.state.lock(), self.registry.current());
        self.follow_penalties(&mut state);
        if Arc::ptr_eq(&state.contests, &contests) {
            return state;
        }
        let at = self.instant(&state);
        let is_gone = |id: &ContestId, _: &mut Board| contests.get(id).is_none();
        let gone: Vec<_> = state.boards.extract_if(is_gone).collect();
        for (id, board) in gone {
            board.close(at.seq);
            state.contest_of.retain(|_, contest| *contest != id);
        }
        for (id, contest) in &contests.by_id {
            match state.boards.get_mut(id) {
                Some(board) if Arc::ptr_eq(board.scoreboard.contest(), contest) => {}
                Some(board) => board.edit(contest, at),
                None if is_past(contest, at.now) => {}
                None => self.load(&mut state, contest),
            }
        }
        state.contests = contests;
        state
    }

    fn load(&self, state: &mut State, contest: &Arc<Contest>) {
        let (at, mut outcomes) = (self.instant(state), Outcomes::new(&self.problems));
        let mut scoreboard = Scoreboard::new(Arc::clone(contest));
        if contest.schedule.is_thawed(at.now) {
            scoreboard.apply(&Change::Thawed);
        }
        if let Err(error) = self.read_entries(state, &mut scoreboard, &mut outcomes) {
            if let Some(board) = state.boards.get_mut(&contest.id) {
                board.is_stale = true;
            }
            return tracing::error!(contest = %contest.id, %error, "failed to build a scoreboard");
        }
        let board = match state.boards.remove(&contest.id) {
            Some(mut board) => {
                board.replace(scoreboard, at);
                board
            }
            None => Board::new(scoreboard, at),
        };
        let board = state.boards.entry(contest.id.clone()).or_insert(board);
        board.missing = outcomes.missing.into_iter().collect();
        board.is_stale = false;
    }

    fn read_entries(
        &self,
        state: &mut State,
        scoreboard: &mut Scoreboard,
        outcomes: &mut Outcomes<'_>,
    ) -> Result<(), StoreError> {
        let id = scoreboard.contest().id.clone();
        for change in amending::penalties(&self.store, &id)? {
            scoreboard.apply(&change);
        }
        for entry in self.store.contest_entries(&id)? {
            state.contest_of.insert(entry.submission, id.clone());
            scoreboard.apply(&Change::Submitted {
                submission: entry.submission,
                team: entry.team,
                problem: entry.problem.clone(),
                at: entry.received_at,
            });
            if let Some((judgement, verdict, has_score)) = entry.judgement {
                let report =
                    has_score.then(|| self.store.judgement_with(judgement, Fetch::Nothing));
                let outcome = match report.transpose()?.flatten() {
                    Some(report) => outcomes.of(&entry.problem, &report),
                    None => verdict.into(),
                };
                scoreboard.apply(&Change::Judged { judgement, outcome });
            }
        }
        for change in self.store.kept_results(&id)? {
            scoreboard.apply(&change);
        }
        Ok(())
    }
}

impl State {
    /// Returns the board that an event concerns, and its effect.
    fn change(
        &mut self,
        event: &Event,
        outcomes: &mut Outcomes<'_>,
    ) -> Option<(&mut Board, Change)> {
        let submission = event.submission();
        match event {
            Event::SubmissionAccepted(accepted) => {
                let (contest, team) = (accepted.contest.as_ref()?, accepted.team.clone()?);
                let board = self.boards.get_mut(contest)?;
                self.contest_of.insert(submission, contest.clone());
                let change = Change::Submitted {
                    submission,
                    team,
                    problem: accepted.problem.clone(),
                    at: accepted.received_at,
                };
                Some((board, change))
            }
            Event::Judged(report) => {
                let board = self.boards.get_mut(self.contest_of.get(&submission)?)?;
                if report.cancellation().is_some() {
                    return Some((board, Change::Withdrawn { submission }));
                }
                let outcome = outcomes.of(board.scoreboard.problem_of(submission)?, report);
                let judgement = report.judgement;
                Some((board, Change::Judged { judgement, outcome }))
            }
            Event::JudgingStarted { .. }
            | Event::Compiled { .. }
            | Event::RunJudged { .. }
            | Event::Amended(_) => None,
        }
    }
}
