//! One board: a cell per team and problem, and the order of the teams.
//!
//! The cost of a change depends on the rows that it affects, not on the number of teams. Ranks are
//! computed only when rows are requested.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use judging::grading::Scale;
use judging::ids::{ProblemId, SubmissionId, TeamId};
use judging::verdicts::Verdict;

use super::attempts::{Attempt, Attempts, Moment, Rule, Worth, to_score};
use super::ranking::{Ranking, Score, Standing};
use super::{Cell, Entry, GroupRank, History, Row, Valuation, View};
use crate::{Contest, JURY_TEAM, Scoring, Team};

#[derive(Clone, Debug)]
pub(super) struct Board {
    view: View,
    teams: Vec<TeamLine>,
    team_index: HashMap<TeamId, usize>,
    problems: Vec<ProblemColumn>,
    problem_index: HashMap<String, usize>,
    /// The submissions of teams that are not in the contest. A team may be added after them.
    strays: HashMap<TeamId, BTreeSet<SubmissionId>>,
    /// Indices of teams, best first.
    order: Vec<usize>,
    /// Teams whose rows changed since the last call to [`Board::changes`], ignoring ranks.
    changed: BTreeSet<usize>,
    revision: u64,
}

#[derive(Clone, Debug)]
struct TeamLine {
    team: Arc<Team>,
    lowercase_name: String,
    /// The row, with the ranks that [`Board::changes`] last returned.
    row: Row,
    score: Score,
    /// The problems that the team has tried, by index.
    tried: BTreeMap<usize, (Attempts, Worth)>,
}

#[derive(Clone, Debug)]
struct ProblemColumn {
    rule: Rule,
    /// The solving and the pending attempts of ranked teams, with the team if it is a solving one.
    /// The earliest on its team's clock decides who is first to solve.
    open: BTreeMap<(Duration, Moment), Option<usize>>,
    first_to_solve: Option<usize>,
    /// The scales of the accepted attempts, in the contest's points.
    scales: BTreeMap<Moment, Scale>,
}

impl TeamLine {
    fn new(team: &Arc<Team>, history: &History) -> Self {
        let cells = history.contest.problems.iter().map(|problem| Cell {
            problem_id: problem.id.clone(),
            label: problem.label.clone(),
            num_judged: 0,
            num_penalised: 0,
            num_pending: 0,
            solved: false,
            time: None,
            score: None,
            first_to_solve: false,
        });
        let groups = team.groups.iter().cloned();
        let row = Row {
            rank: 0,
            team_id: team.id.clone(),
            team_name: team.name.clone(),
            organization: team.organization.clone(),
            logo: team.logo.clone(),
            status: team.status,
            is_virtual: team.is_virtual,
            groups: groups.map(|name| GroupRank { name, rank: 0 }).collect(),
            medal: None,
            num_solved: 0,
            total_time: 0,
            total_seconds: None,
            score: None,
            problems: cells.collect(),
        };
        let mut line = Self {
            team: Arc::clone(team),
            lowercase_name: team.name.to_lowercase(),
            row,
            score: Score::default(),
            tried: BTreeMap::new(),
        };
        line.total(history);
        line
    }

    /// Returns the sort key that the team has with this score. It is unique for each team.
    fn key(&self, score: Score) -> (Score, &str, &str, &TeamId) {
        (score, &self.lowercase_name, &self.team.name, &self.team.id)
    }

    /// Adds, replaces or removes a submission. Returns whether the problem's cell has changed.
    fn set_attempt(
        &mut self,
        problem: usize,
        rule: Rule,
        moment: Moment,
        attempt: Option<Attempt>,
        contest: &Contest,
    ) -> bool {
        let (attempts, known) = self.tried.entry(problem).or_default();
        attempts.set(rule, moment, attempt);
        let worth = attempts.worth(rule);
        if std::mem::replace(known, worth) == worth {
            return false;
        }
        let cell = &mut self.row.problems[problem];
        (cell.num_judged, cell.num_penalised) = (worth.judged, worth.penalised);
        (cell.num_pending, cell.solved) = (worth.pending, worth.solved);
        cell.time = worth
            .at
            .map(|at| contest.schedule.clock_of(&self.team).elapsed(at).as_secs() / 60);
        let has_score = rule.scoring != Scoring::Icpc && worth.judged > 0;
        cell.score = has_score.then(|| to_score(worth.points));
        true
    }

    /// Computes the score and the totals of the row from the cells.
    fn total(&mut self, history: &History) {
        let Contest {
            settings, schedule, ..
        } = &*history.contest;
        let clock = schedule.clock_of(&self.team);
        let worths = || self.tried.values().map(|(_, worth)| worth);
        let times = || worths().filter_map(|it| Some(clock.elapsed(it.at?).as_secs()));
        let rejected = worths().filter(|it| it.at.is_some());
        let rejected: u64 = rejected.map(|it| u64::from(it.penalised)).sum();
        let added = history.penalties.get(&self.team.id).copied().unwrap_or(0);
        let penalty = rejected * u64::from(settings.penalty()) + added;
        let (points, last) = (
            worths().map(|it| it.points).sum(),
            times().max().unwrap_or(0),
        );
        let (seconds, last_solved) = match settings.scoring {
            Scoring::Icpc => (
                (times().map(|it| it / 60).sum::<u64>() + penalty) * 60,
                last / 60,
            ),
            Scoring::Atcoder => (last + penalty * 60, 0),
            Scoring::Ioi | Scoring::IoiBest | Scoring::IoiLast => (0, 0),
        };
        self.row.num_solved = worths().filter(|it| it.solved).count() as u32;
        self.row.total_time = seconds / 60;
        self.row.total_seconds = (settings.scoring == Scoring::Atcoder).then_some(seconds);
        self.row.score = (settings.scoring != Scoring::Icpc).then(|| to_score(points));
        self.score = Score {
            tier: self.team.tier(),
            points: Reverse(points),
            seconds,
            last_solved,
        };
    }
}

impl Board {
    pub(super) fn new(history: &History, view: View) -> Self {
        let contest = &history.contest;
        let teams = contest.teams.iter().filter(|team| shows(view, team));
        let teams: Vec<_> = teams.map(|team| TeamLine::new(team, history)).collect();
        let mut order = Vec::from_iter(0..teams.len());
        order.sort_unstable_by_key(|team| teams[*team].key(teams[*team].score));
        let columns = contest.problems.iter().map(|problem| ProblemColumn {
            rule: Rule {
                scoring: contest.settings.scoring,
                valuation: Valuation::of(contest, problem),
            },
            open: BTreeMap::new(),
            first_to_solve: None,
            scales: BTreeMap::new(),
        });
        let names = contest.problems.iter().map(|problem| problem.id.0.clone());
        let mut board = Self {
            view,
            team_index: teams.iter().map(|it| it.team.id.clone()).zip(0..).collect(),
            changed: (0..teams.len()).collect(),
            teams,
            problems: columns.collect(),
            problem_index: names.zip(0..).collect(),
            strays: HashMap::new(),
            order,
            revision: 0,
        };
        for (id, entry) in history.in_order() {
            board.update(id, entry, history);
        }
        board
    }

    pub(super) fn add_team(&mut self, team: &Arc<Team>, history: &History) {
        if !shows(self.view, team) {
            return;
        }
        let index = self.teams.len();
        self.teams.push(TeamLine::new(team, history));
        self.team_index.insert(team.id.clone(), index);
        self.insert_in_order(index);
        for id in self.strays.remove(&team.id).unwrap_or_default() {
            if let Some(entry) = history.entries.get(&id) {
                self.update(id, entry, history);
            }
        }
    }

    /// Updates the board after a submission was added to `history`, changed there or removed.
    pub(super) fn update(&mut self, id: SubmissionId, entry: &Entry, history: &History) {
        let contest = &history.contest;
        if contest.excludes(id, &entry.team) {
            return;
        }
        let Some(&team) = self.team_index.get(&entry.team) else {
            self.strays
                .entry(entry.team.clone())
                .or_default()
                .insert(id);
            return;
        };
        let problem = self.column(&entry.problem, contest);
        let clock = contest.schedule.clock_of(&self.teams[team].team);
        let Some(problem) = problem.filter(|_| clock.counts(entry.at)) else {
            return;
        };
        let (moment, rule) = ((entry.at, id), self.problems[problem].rule);
        let is_present = history.entries.contains_key(&id);
        let attempt = is_present.then(|| self.attempt(rule, entry, history));
        let scales = &mut self.problems[problem].scales;
        match attempt.iter().flatten().find_map(|it| it.scale()) {
            Some(scale) if !self.teams[team].team.is_virtual => scales.insert(moment, scale),
            _ => scales.remove(&moment),
        };
        if self.teams[team].team.status.is_ranked() {
            let moment = (clock.elapsed(entry.at), moment);
            let open = &mut self.problems[problem].open;
            match &attempt {
                Some(None) => open.insert(moment, None),
                Some(Some(outcome)) if rule.solves(outcome) => open.insert(moment, Some(team)),
                _ => open.remove(&moment),
            };
        }
        let line = &mut self.teams[team];
        if line.set_attempt(problem, rule, moment, attempt, contest) {
            self.rescore(team, history);
        }
        self.mark_first(problem);
    }

    /// Updates the board after the penalty time of a team changed in `history`.
    pub(super) fn penalise(&mut self, team: &TeamId, history: &History) {
        if let Some(&team) = self.team_index.get(team) {
            self.rescore(team, history);
        }
    }

    pub(super) fn tries(
        &self,
        team: &TeamId,
        problem: &ProblemId,
        contest: &Contest,
    ) -> Option<u32> {
        let line = &self.teams[*self.team_index.get(team)?];
        Some(line.tried.get(&self.column(problem, contest)?)?.0.tries())
    }

    pub(super) fn has_submissions(&self) -> bool {
        self.attempts().any(|it| !it.is_empty())
    }

    pub(super) fn unsettled(&self) -> Vec<SubmissionId> {
        let pending: BTreeSet<_> = self.attempts().flat_map(Attempts::pending).collect();
        pending.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns the scale of the last accepted attempt at each problem.
    pub(super) fn scales(&self) -> impl Iterator<Item = Option<Scale>> {
        self.problems
            .iter()
            .map(|it| it.scales.values().next_back().copied())
    }

    /// All rows, best first.
    pub(super) fn rows(&self, contest: &Contest) -> Vec<Row> {
        let rows = self.standings(contest).map(|(team, standing)| {
            let mut row = self.teams[team].row.clone();
            standing.write_to(&mut row);
            row
        });
        rows.collect()
    }

    /// Returns the row of a team, whose ranks may be out of date. A team that is not on the board
    /// is scored on demand. The jury's submissions count whenever they were made.
    pub(super) fn row_of(&self, team: &TeamId, history: &History) -> Row {
        if let Some(&index) = self.team_index.get(team) {
            return self.teams[index].row.clone();
        }
        let contest = &history.contest;
        let mut line = TeamLine::new(&Arc::new(Team::new(team.clone(), 0)), history);
        for id in self.strays.get(team).into_iter().flatten() {
            if let Some(entry) = history.entries.get(id)
                && let Some(problem) = self.column(&entry.problem, contest)
                && (team.as_str() == JURY_TEAM || contest.schedule.counts(entry.at))
            {
                let rule = self.problems[problem].rule;
                let attempt = self.attempt(rule, entry, history);
                line.set_attempt(problem, rule, (entry.at, *id), Some(attempt), contest);
            }
        }
        line.total(history);
        line.row
    }

    pub(super) fn order(&self) -> &[usize] {
        &self.order
    }

    /// Returns the index in [`Board::order`] at which a team belongs.
    pub(super) fn position(&self, team: usize) -> usize {
        let key = |team: usize| self.teams[team].key(self.teams[team].score);
        self.order.partition_point(|&other| key(other) < key(team))
    }

    /// Returns the row of a team, whose ranks may be out of date, and its score.
    pub(super) fn line(&self, team: usize) -> (&Row, Score) {
        (&self.teams[team].row, self.teams[team].score)
    }

    /// Returns the indices of a submission's team and problem.
    pub(super) fn cell_of(&self, entry: &Entry, contest: &Contest) -> Option<(usize, usize)> {
        let team = self.team_index.get(&entry.team).copied();
        team.zip(self.column(&entry.problem, contest))
    }

    pub(super) fn revision(&self) -> u64 {
        self.revision
    }

    pub(super) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Returns the rows whose content or rank changed since the last call, best first.
    pub(super) fn changes(&mut self, contest: &Contest) -> Vec<(usize, Row)> {
        let changed = std::mem::take(&mut self.changed);
        if changed.is_empty() {
            return Vec::new();
        }
        let differs = |(team, standing): &(usize, Standing)| {
            !standing.is_in(&self.teams[*team].row) || changed.contains(team)
        };
        let standings: Vec<_> = self.standings(contest).filter(differs).collect();
        let rows = standings.into_iter().map(|(team, standing)| {
            standing.write_to(&mut self.teams[team].row);
            (team, self.teams[team].row.clone())
        });
        rows.collect()
    }

    fn standings(&self, contest: &Contest) -> impl Iterator<Item = (usize, Standing)> {
        let mut ranking = Ranking::new(contest.settings.medals);
        self.order.iter().map(move |&team| {
            let line = &self.teams[team];
            (team, ranking.place(&line.team, line.score))
        })
    }

    /// Returns the attempts of the official teams.
    fn attempts(&self) -> impl Iterator<Item = &Attempts> {
        let cells = self
            .teams
            .iter()
            .filter(|line| !line.team.is_virtual)
            .flat_map(|line| line.tried.values());
        cells.map(|(attempts, _)| attempts)
    }

    fn column(&self, problem: &ProblemId, contest: &Contest) -> Option<usize> {
        let name = problem.name_for(&contest.tenant);
        self.problem_index.get(name).copied()
    }

    fn attempt(&self, rule: Rule, entry: &Entry, history: &History) -> Attempt {
        let is_late = history
            .contest
            .schedule
            .freeze
            .is_some_and(|it| entry.at >= it);
        let is_hidden = self.view == View::Public && is_late && !history.is_thawed;
        let (_, outcome) = entry.judged.as_ref()?;
        (!is_hidden && outcome.verdict != Verdict::Je).then(|| {
            match rule.valuation.apply(outcome) {
                Cow::Borrowed(_) => Arc::clone(outcome),
                Cow::Owned(valued) => Arc::new(valued),
            }
        })
    }

    /// Computes a team's totals again, and moves it to its new position.
    fn rescore(&mut self, team: usize, history: &History) {
        let before = self.teams[team].score;
        self.teams[team].total(history);
        if self.teams[team].score == before {
            return self.touch(team);
        }
        let (teams, key) = (&self.teams, self.teams[team].key(before));
        let is_better =
            |&other: &usize| other != team && teams[other].key(teams[other].score) < key;
        let from = self.order.partition_point(is_better);
        self.order.remove(from);
        self.insert_in_order(team);
    }

    fn insert_in_order(&mut self, team: usize) {
        self.order.insert(self.position(team), team);
        self.touch(team);
    }

    /// Marks the team of the earliest solving submission, unless an earlier one is pending.
    fn mark_first(&mut self, problem: usize) {
        let column = &mut self.problems[problem];
        let first = column.open.first_key_value().and_then(|(_, team)| *team);
        let before = std::mem::replace(&mut column.first_to_solve, first);
        if first != before {
            for team in [before, first].into_iter().flatten() {
                self.teams[team].row.problems[problem].first_to_solve = Some(team) == first;
                self.touch(team);
            }
        }
    }

    fn touch(&mut self, team: usize) {
        self.changed.insert(team);
        self.revision += 1;
    }
}

fn shows(view: View, team: &Team) -> bool {
    view == View::Jury || team.status.is_public()
}
