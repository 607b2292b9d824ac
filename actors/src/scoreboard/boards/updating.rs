//! Applies the waiting work to one board, or builds it from the store. The caller holds only the
//! lock of that board.

use std::sync::Arc;

use contests::Contest;
use contests::scoreboards::{Scoreboard, ScoreboardEvent};
use judging::events::{Event, Sequenced};
use store::{OutputDownloadScope, StoreError};

use super::Boards;
use super::state::{Reread, Shared, Work};
use crate::problems::VersionKey;
use crate::scoreboard::board::{Board, Instant};
use crate::scoreboard::outcomes::OutcomeReader;
use crate::scoreboard::{CHUNK, amending};

/// A board with at most this many teams and submissions is computed within a few milliseconds.
const SMALL: usize = 500;

impl Boards {
    /// Whether [`Boards::update`] would take little time.
    pub(super) fn is_quick(&self, board: &Board, work: &Work, contest: &Contest) -> bool {
        let scoreboard = &board.scoreboard;
        let is_local = || {
            let thaws = !scoreboard.is_thawed() && contest.schedule.is_thawed(self.clock.now());
            !thaws && work.reread < Reread::KeptResults && scoreboard.is_incremental_edit(contest)
        };
        let is_small = contest.teams.len() + scoreboard.submissions().len() <= SMALL;
        !self.needs_loading(board, work) && work.events.len() <= CHUNK && (is_small || is_local())
    }

    /// Brings a board up to date. Returns `None` if its contest is gone.
    pub(super) fn update(
        &self,
        shared: &Arc<Shared>,
        board: &mut Option<Board>,
    ) -> Option<Instant> {
        let mut state = self.state.lock();
        let at = Instant {
            now: self.clock.now(),
            seq: state.seq,
        };
        let (slot, contest) = state.slot_of(shared)?;
        let work = std::mem::take(&mut slot.work);
        let contest = Arc::clone(contest);
        slot.applying = work.events.first().map(|it| it.seq);
        slot.is_busy = !board
            .as_ref()
            .is_some_and(|it| self.is_quick(it, &work, &contest));
        let loads = board
            .as_ref()
            .is_none_or(|it| self.needs_loading(it, &work));
        if loads {
            state.loading.insert(shared.id.clone());
        }
        drop(state);

        if let Some(board) = board {
            // This stays after an error or a panic.
            board.is_stale = true;
            for (view, session) in &work.leavers {
                board.unsubscribe(*view, *session);
            }
        }
        let is_loaded = loads && self.load(board, &contest, at);
        let due = board.as_mut().and_then(|board| {
            // A board that cannot be built again still follows the log.
            board.is_stale = !is_loaded && (!self.apply(board, &work, &contest, at) || loads);
            board.keep_time(at);
            board.send_changes_if_due(at)
        });

        let mut state = self.state.lock();
        let (slot, _) = state.slot_of(shared)?;
        (slot.applying, slot.is_busy) = (None, false);
        state.loading.remove(&shared.id);
        if let Some(due) = due {
            state.schedule(&shared.id, due);
        }
        Some(at)
    }

    fn needs_loading(&self, board: &Board, work: &Work) -> bool {
        let has_arrived = |it: &VersionKey| self.problems.has_scoring_rules(&it.0, it.1);
        board.is_stale || work.reread == Reread::Everything || board.missing.iter().any(has_arrived)
    }

    /// Returns whether all changes could be read.
    fn apply(&self, board: &mut Board, work: &Work, contest: &Arc<Contest>, at: Instant) -> bool {
        let seq = work.events.first().map_or(at.seq, |it| it.seq - 1);
        let mut at = Instant { seq, ..at };
        let mut outcomes = OutcomeReader::new(&self.problems);
        if !Arc::ptr_eq(board.scoreboard.contest(), contest) {
            board.edit(contest, at);
        }
        let decided = self.apply_decisions(board, work.reread).inspect_err(
            |error| tracing::error!(contest = %contest.id, %error, "failed to read decisions"),
        );
        let mut is_whole = decided.is_ok();
        let amends = |it: &Sequenced| matches!(it.event, Event::Amended(_));
        for together in work
            .events
            .chunk_by(|one, next| amends(one) && amends(next))
        {
            for one in together {
                at.seq = one.seq;
                if let Err(error) = self.apply_event(&mut board.scoreboard, one, &mut outcomes) {
                    let submission = one.event.submission();
                    tracing::error!(%submission, %error, "failed to amend a scoreboard");
                    is_whole &= error.affects_only_one_record();
                }
            }
            board.send_changes_if_due(at);
        }
        board.missing.extend(outcomes.missing);
        is_whole
    }

    fn apply_event(
        &self,
        scoreboard: &mut Scoreboard,
        one: &Sequenced,
        outcomes: &mut OutcomeReader<'_>,
    ) -> Result<(), StoreError> {
        for change in self.changes(scoreboard, &one.event, outcomes)? {
            let seq = match (&change, &one.event) {
                // A submission that was ignored returns with the number of its acceptance.
                (ScoreboardEvent::Submitted { submission, .. }, Event::Amended(_))
                    if scoreboard.problem_of(*submission).is_none() =>
                {
                    let stored = self.store.submission_view(*submission)?;
                    stored.map_or(0, |it| it.seq)
                }
                _ => one.seq,
            };
            scoreboard.apply_logged(&change, seq);
        }
        Ok(())
    }

    fn apply_decisions(&self, board: &mut Board, reread: Reread) -> Result<(), StoreError> {
        let id = &board.scoreboard.contest().id;
        let mut changes = Vec::new();
        if reread >= Reread::KeptResults {
            changes.extend(self.store.scoreboard_changes_of_deleted_submissions(id)?);
        }
        if reread >= Reread::Penalties {
            changes.extend(amending::penalties(&self.store, id)?);
        }
        changes.iter().for_each(|it| board.scoreboard.apply(it));
        Ok(())
    }

    /// Returns the effect of an event.
    fn changes(
        &self,
        scoreboard: &Scoreboard,
        event: &Event,
        outcomes: &mut OutcomeReader<'_>,
    ) -> Result<Vec<ScoreboardEvent>, StoreError> {
        let submission = event.submission();
        Ok(Vec::from_iter(match event {
            _ if amending::is_superseded(&self.store, event) => None,
            Event::SubmissionAccepted(it) => {
                it.team.clone().map(|team| ScoreboardEvent::Submitted {
                    submission,
                    team,
                    problem: it.problem.clone(),
                    at: it.received_at,
                })
            }
            Event::Judged(report) if report.cancellation().is_some() => {
                Some(ScoreboardEvent::Withdrawn { submission })
            }
            Event::Judged(report) => {
                scoreboard
                    .problem_of(submission)
                    .map(|it| ScoreboardEvent::Judged {
                        judgement: report.judgement,
                        outcome: outcomes.outcome_of(it, report),
                    })
            }
            Event::Amended(_) => {
                let found = amending::changes(&self.store, outcomes, submission, None)?;
                return Ok(found.map(|it| it.1).unwrap_or_default());
            }
            Event::JudgingStarted { .. } | Event::Compiled { .. } | Event::RunJudged { .. } => None,
        }))
    }

    /// Builds a board from the store, which has all queued events. Returns whether it could.
    fn load(&self, board: &mut Option<Board>, contest: &Arc<Contest>, at: Instant) -> bool {
        let mut outcomes = OutcomeReader::new(&self.problems);
        let mut scoreboard = Scoreboard::new(Arc::clone(contest));
        if contest.schedule.is_thawed(at.now) {
            scoreboard.apply(&ScoreboardEvent::Thawed);
        }
        if let Err(error) = self.read_entries(&mut scoreboard, &mut outcomes) {
            tracing::error!(contest = %contest.id, %error, "failed to build a scoreboard");
            return false;
        }
        for ids in Vec::from_iter(scoreboard.submissions()).chunks(CHUNK) {
            let entries = ids.iter().map(|id| (*id, contest.id.clone()));
            self.state.lock().contest_of.extend(entries);
        }
        match board {
            Some(board) => board.replace(scoreboard, at),
            None => *board = Some(Board::new(scoreboard, at)),
        }
        if let Some(board) = board {
            board.missing = outcomes.missing.into_iter().collect();
        }
        true
    }

    fn read_entries(
        &self,
        scoreboard: &mut Scoreboard,
        outcomes: &mut OutcomeReader<'_>,
    ) -> Result<(), StoreError> {
        let id = scoreboard.contest().id.clone();
        for change in amending::penalties(&self.store, &id)? {
            scoreboard.apply(&change);
        }
        for entry in self.store.contest_submission_summaries(&id)? {
            let submitted = ScoreboardEvent::Submitted {
                submission: entry.submission,
                team: entry.team,
                problem: entry.problem.clone(),
                at: entry.received_at,
            };
            scoreboard.apply_logged(&submitted, entry.accepted_seq);
            if let Some((judgement, verdict, has_score)) = entry.judgement {
                let report = has_score.then(|| {
                    self.store
                        .judgement_with_outputs(judgement, OutputDownloadScope::Nothing)
                });
                let outcome = match report.transpose()? {
                    // It has just been deleted, and its kept result follows below.
                    Some(None) => continue,
                    Some(Some(report)) => {
                        outcomes.outcome_of_stored(&self.store, &entry.problem, &report)?
                    }
                    None => verdict.into(),
                };
                let judged = ScoreboardEvent::Judged { judgement, outcome };
                scoreboard.apply_logged(&judged, entry.judged_seq);
            }
        }
        for change in self.store.scoreboard_changes_of_deleted_submissions(&id)? {
            scoreboard.apply(&change);
        }
        Ok(())
    }
}
