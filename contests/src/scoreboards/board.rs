//! One board: the attempts of each team, and the [`Standings`] that follow from them.
//!
//! The cost of a change depends on the teams that it affects, not on the number of teams. Their
//! lines are computed only when somebody reads the standings.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use judging::grading::ScoreScale;
use judging::ids::{ProblemId, SubmissionId, TeamId};
use judging::verdicts::Verdict;

use super::attempts::{Attempt, Attempts, Moment, Rule};
use super::lines::{Tried, UnrankedRow, look_alike};
use super::{Entry, ProblemValuation, Row, ScoreboardInputs, Standings, View};
use crate::{Contest, JURY_TEAM, Team};

#[derive(Clone, Debug)]
pub(super) struct Board {
    view: View,
    teams: HashMap<TeamId, Entrant>,
    problems: Vec<ProblemColumn>,
    problem_index: HashMap<String, usize>,
    standings: Standings,
    /// The teams whose lines in `standings` are out of date.
    changed: HashSet<TeamId>,
    revision: u64,
    /// Only for the public view: the last event that it shows of each submission.
    events: BTreeSet<(u64, SubmissionId)>,
}

#[derive(Clone, Debug)]
struct Entrant {
    team: Arc<Team>,
    /// The problems that the team has tried, by index. The boxes keep a map with few of them small.
    tried: BTreeMap<usize, Box<Attempts>>,
}

#[derive(Clone, Debug)]
struct ProblemColumn {
    rule: Rule,
    /// The solving and the pending attempts of ranked teams, with the team if it is a solving one.
    /// The earliest on its team's clock decides who is first to solve. The flag marks the attempt
    /// that completes a team's cell.
    open: BTreeMap<(Duration, Moment, bool), Option<Arc<Team>>>,
    first_to_solve: Option<TeamId>,
    /// The scales of the accepted attempts, in the contest's points.
    scales: BTreeMap<Moment, ScoreScale>,
}

impl Entrant {
    fn new(team: &Arc<Team>) -> Self {
        Self {
            team: Arc::clone(team),
            tried: BTreeMap::new(),
        }
    }
}

impl Board {
    pub(super) fn new(history: &ScoreboardInputs, view: View) -> Self {
        let contest = &history.contest;
        let teams = || contest.teams.iter().filter(|team| shows(view, team));
        let columns = contest.problems.iter().map(|problem| ProblemColumn {
            rule: Rule {
                scoring: contest.settings.scoring,
                valuation: ProblemValuation::of(contest, problem),
            },
            open: BTreeMap::new(),
            first_to_solve: None,
            scales: BTreeMap::new(),
        });
        let names = contest.problems.iter().map(|problem| problem.id.0.clone());
        let mut board = Self {
            view,
            teams: teams()
                .map(|it| (it.id.clone(), Entrant::new(it)))
                .collect(),
            problems: columns.collect(),
            problem_index: names.zip(0..).collect(),
            standings: Standings::new(contest.problems.len()),
            changed: teams().map(|it| it.id.clone()).collect(),
            revision: 0,
            events: BTreeSet::new(),
        };
        for (id, entry) in history.in_order() {
            board.update(id, entry, history);
        }
        board
    }

    /// Scores a team again after it was added to the contest, changed or removed.
    pub(super) fn replace_team(&mut self, team: &TeamId, history: &ScoreboardInputs) {
        let old = self.line(team, history);
        for (id, entry) in history.entries_of(team) {
            self.place(id, entry, history, false);
        }
        match history
            .contest
            .teams
            .get(team)
            .filter(|it| shows(self.view, it))
        {
            Some(new) => self.teams.insert(team.clone(), Entrant::new(new)),
            None => self.teams.remove(team),
        };
        for (id, entry) in history.entries_of(team) {
            self.place(id, entry, history, true);
        }
        (0..self.problems.len()).for_each(|it| self.mark_first(it));
        // Watchers must not notice a change that no row shows, such as the start of a clock.
        match (old, self.line(team, history)) {
            (None, None) => {}
            (Some(old), Some(new))
                if old.results == new.results && look_alike(&old.team, &new.team) => {}
            _ => self.touch(team),
        }
    }

    /// Updates the board after a submission was added to `history`, changed there or removed.
    pub(super) fn update(&mut self, id: SubmissionId, entry: &Entry, history: &ScoreboardInputs) {
        let is_present = history.entries.contains_key(&id);
        if let Some((problem, has_changed)) = self.place(id, entry, history, is_present) {
            if has_changed {
                self.touch(&entry.team);
            }
            self.mark_first(problem);
        }
    }

    /// Updates the board after the penalty time of a team has changed.
    pub(super) fn penalise(&mut self, team: &TeamId) {
        if self.teams.contains_key(team) {
            self.touch(team);
        }
    }

    pub(super) fn tries(
        &self,
        team: &TeamId,
        problem: &ProblemId,
        contest: &Contest,
    ) -> Option<u32> {
        let tried = &self.teams.get(team)?.tried;
        Some(tried.get(&self.column(problem, contest)?)?.tries())
    }

    pub(super) fn contributing(
        &self,
        team: &TeamId,
        column: usize,
    ) -> Option<Vec<(SubmissionId, Option<f64>)>> {
        let attempts = self.teams.get(team)?.tried.get(&column)?;
        Some(Attempts::clone(attempts).contributing(self.problems[column].rule))
    }

    pub(super) fn has_submissions(&self) -> bool {
        self.attempts().any(|it| !it.is_empty())
    }

    pub(super) fn unsettled(&self) -> Vec<SubmissionId> {
        let pending: BTreeSet<_> = self.attempts().flat_map(Attempts::pending).collect();
        pending.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns the scale of the last accepted attempt at each problem.
    pub(super) fn scales(&self) -> impl Iterator<Item = Option<ScoreScale>> {
        self.problems
            .iter()
            .map(|it| it.scales.values().next_back().copied())
    }

    /// Returns the current standings.
    pub(super) fn standings(&mut self, history: &ScoreboardInputs) -> &Standings {
        for team in std::mem::take(&mut self.changed) {
            let line = self.line(&team, history);
            self.standings.set(&team, line);
        }
        &self.standings
    }

    /// All rows, best first.
    pub(super) fn rows(&self, history: &ScoreboardInputs) -> Vec<Row> {
        let mut standings = self.standings.clone();
        for team in &self.changed {
            standings.set(team, self.line(team, history));
        }
        standings.rows(&history.contest).collect()
    }

    /// Returns the row of a team, whose ranks may be out of date. A team that is not on the board
    /// is scored on demand. The jury's submissions count whenever they were made.
    pub(super) fn row_of(&self, team: &TeamId, history: &ScoreboardInputs) -> Row {
        let contest = &history.contest;
        let line = self.line(team, history).unwrap_or_else(|| {
            let mut entrant = Entrant::new(&Arc::new(Team::new(team.clone(), 0)));
            for (id, entry) in history.entries_of(team) {
                if let Some(problem) = self.column(&entry.problem, contest)
                    && (team.as_str() == JURY_TEAM || contest.schedule.includes(entry.at))
                    && !contest.is_excluded_from_final_results(id, team)
                {
                    let rule = self.problems[problem].rule;
                    let attempts = entrant.tried.entry(problem).or_default();
                    attempts.set(
                        rule,
                        (entry.at, id),
                        Some(self.attempt(rule, entry, history)),
                    );
                }
            }
            self.line_of(&entrant, history)
        });
        self.standings.row(&line, contest)
    }

    pub(super) fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the sequence number of the newest event that the board shows, with its submission.
    pub(super) fn newest_event(&self) -> Option<(u64, SubmissionId)> {
        self.events.last().copied()
    }

    pub(super) fn forget_events(&mut self, id: SubmissionId, entry: &Entry) {
        self.events.remove(&(entry.seqs.accepted, id));
        self.events.remove(&(entry.seqs.judged, id));
    }

    pub(super) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    pub(super) fn column(&self, problem: &ProblemId, contest: &Contest) -> Option<usize> {
        let name = problem.name_seen_by_tenant(&contest.tenant);
        self.problem_index.get(name).copied()
    }

    fn attempt(&self, rule: Rule, entry: &Entry, history: &ScoreboardInputs) -> Attempt {
        let is_late = history
            .contest
            .schedule
            .freeze
            .is_some_and(|it| entry.at >= it);
        let is_hidden = self.view == View::Public && is_late && !history.is_thawed;
        let (_, outcome) = entry.judged.as_ref()?;
        (!is_hidden && outcome.verdict != Verdict::Je).then(|| {
            match rule.valuation.convert_to_contest_points(outcome) {
                Cow::Borrowed(_) => Arc::clone(outcome),
                Cow::Owned(valued) => Arc::new(valued),
            }
        })
    }

    /// Adds, replaces or removes a submission. If it is within its team's time, returns the index
    /// of its problem and whether the cell has changed.
    fn place(
        &mut self,
        id: SubmissionId,
        entry: &Entry,
        history: &ScoreboardInputs,
        is_present: bool,
    ) -> Option<(usize, bool)> {
        self.forget_events(id, entry);
        let contest = &history.contest;
        let problem = self.column(&entry.problem, contest)?;
        let moment = (entry.at, id);
        let rule = self.problems[problem].rule;
        let counts = is_present && !contest.is_excluded_from_final_results(id, &entry.team);
        let attempt = counts.then(|| self.attempt(rule, entry, history));
        let Entrant { team, tried } = self.teams.get_mut(&entry.team)?;
        let column = &mut self.problems[problem];
        let clock = Some(contest.schedule.clock_of(team)).filter(|it| it.includes(entry.at))?;
        let shown_seq = match &attempt {
            Some(Some(_)) => entry.seqs.judged,
            Some(None) => entry.seqs.accepted,
            None => 0,
        };
        if self.view == View::Public && shown_seq > 0 {
            self.events.insert((shown_seq, id));
        }
        match attempt.iter().flatten().find_map(|it| it.scale()) {
            Some(scale) if !team.is_virtual => column.scales.insert(moment, scale),
            _ => column.scales.remove(&moment),
        };
        if team.status.is_ranked() {
            let moment = (clock.elapsed(entry.at), moment, false);
            match &attempt {
                Some(None) => column.open.insert(moment, None),
                Some(Some(it)) if rule.solves(it) && !rule.is_revocable() => {
                    column.open.insert(moment, Some(Arc::clone(team)))
                }
                _ => column.open.remove(&moment),
            };
        }
        let attempts = tried.entry(problem).or_default();
        let before = attempts.worth(rule);
        attempts.set(rule, moment, attempt);
        let after = attempts.worth(rule);
        let key = |it: Moment| (clock.elapsed(it.0), it, true);
        if let Some(old) = before.completed {
            column.open.remove(&key(old));
        }
        if let Some(new) = after.completed.filter(|_| team.status.is_ranked()) {
            column.open.insert(key(new), Some(Arc::clone(team)));
        }
        Some((problem, after != before))
    }

    fn line(&self, team: &TeamId, history: &ScoreboardInputs) -> Option<UnrankedRow> {
        Some(self.line_of(self.teams.get(team)?, history))
    }

    fn line_of(
        &self,
        Entrant { team, tried }: &Entrant,
        history: &ScoreboardInputs,
    ) -> UnrankedRow {
        let tried = tried.iter().filter(|(_, attempts)| !attempts.is_empty());
        let tried = tried.map(|(&problem, attempts)| Tried {
            problem,
            worth: attempts.worth(self.problems[problem].rule),
            is_first: self.problems[problem].first_to_solve.as_ref() == Some(&team.id),
        });
        UnrankedRow::new(team, &Vec::from_iter(tried), history, self.revision)
    }

    /// Returns the attempts of the official teams.
    fn attempts(&self) -> impl Iterator<Item = &Attempts> {
        let official = self.teams.values().filter(|it| !it.team.is_virtual);
        official.flat_map(|it| it.tried.values()).map(|it| &**it)
    }

    /// Marks the team of the earliest solving submission, unless an earlier one is pending.
    fn mark_first(&mut self, problem: usize) {
        let column = &mut self.problems[problem];
        let first = column
            .open
            .values()
            .next()
            .and_then(|it| Some(&it.as_ref()?.id));
        if first != column.first_to_solve.as_ref() {
            let before = std::mem::replace(&mut column.first_to_solve, first.cloned());
            for team in [before, first.cloned()].into_iter().flatten() {
                self.touch(&team);
            }
        }
    }

    fn touch(&mut self, team: &TeamId) {
        self.changed.insert(team.clone());
        self.revision += 1;
    }
}

fn shows(view: View, team: &Team) -> bool {
    view == View::Jury || team.status.is_public()
}
