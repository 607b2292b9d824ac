//! One board: its submissions, one cell per team and problem, and the order of the teams.
//!
//! The cost of a change depends on the rows that it affects, not on the number of teams. Ranks are
//! computed only when rows are requested.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use uuid::Uuid;

use super::{Cell, Row};
use crate::contests::Contest;
use crate::ids::{JudgementId, ProblemId, SubmissionId, TeamId, Timestamp};
use crate::verdicts::Verdict;

/// Orders submissions: by time received, then by id.
type Moment = (Timestamp, SubmissionId);
/// Sorts teams best first. Teams with equal scores share a rank.
type Score = (Reverse<u32>, u64, u64);

#[derive(Clone, Debug)]
pub(super) struct Board {
    /// Submissions received at or after this time are shown as pending.
    hide_from: Option<Timestamp>,
    penalty_minutes: u64,
    start: Timestamp,
    teams: Vec<TeamLine>,
    team_index: HashMap<TeamId, usize>,
    problems: Vec<ProblemColumn>,
    problem_index: HashMap<ProblemId, usize>,
    place: HashMap<SubmissionId, (usize, Timestamp)>,
    /// Indices of teams, best first.
    order: Vec<usize>,
    /// Teams whose rows changed since the last call to [`Board::changes`], ignoring ranks.
    changed: BTreeSet<usize>,
}

#[derive(Clone, Debug)]
struct TeamLine {
    /// The row, with the rank that [`Board::changes`] last returned.
    row: Row,
    /// The minute in which the team last solved a problem.
    last_solved: u64,
    /// The team's position when all teams are sorted by name.
    alphabetical: usize,
    /// The team's submissions, by problem.
    attempts: Vec<BTreeSet<Moment>>,
}

impl TeamLine {
    fn score(&self) -> Score {
        (
            Reverse(self.row.num_solved),
            self.row.total_time,
            self.last_solved,
        )
    }

    /// Returns the sort key, which is unique for each team.
    fn place(&self) -> (Score, usize) {
        (self.score(), self.alphabetical)
    }
}

#[derive(Clone, Debug, Default)]
struct ProblemColumn {
    attempts: BTreeMap<Moment, Attempt>,
    /// The accepted and pending attempts. The earliest one decides who is first to solve.
    open: BTreeSet<Moment>,
    first_to_solve: Option<usize>,
}

impl ProblemColumn {
    /// Updates `open` after an attempt has changed.
    fn settle(&mut self, moment: Moment, hide_from: Option<Timestamp>) {
        let attempt = self.attempts.get(&moment);
        let verdict = attempt.map(|attempt| attempt.verdict(moment.0, hide_from));
        if matches!(verdict, Some(None | Some(Verdict::Ac))) {
            self.open.insert(moment);
        } else {
            self.open.remove(&moment);
        }
    }

    /// The team of the earliest accepted submission, unless an earlier one is pending.
    fn first(&self, hide_from: Option<Timestamp>) -> Option<usize> {
        let moment = self.open.first()?;
        let attempt = self.attempts.get(moment)?;
        attempt.verdict(moment.0, hide_from).map(|_| attempt.team)
    }
}

#[derive(Clone, Copy, Debug)]
struct Attempt {
    team: usize,
    /// Generation and verdict of the newest judgement.
    judged: Option<(u32, Verdict)>,
}

impl Attempt {
    /// Returns the effective verdict, or `None` if the attempt is pending, hidden or a judge error.
    fn verdict(&self, at: Timestamp, hide_from: Option<Timestamp>) -> Option<Verdict> {
        let hidden = hide_from.is_some_and(|from| at >= from);
        self.judged
            .map(|(_, verdict)| verdict)
            .filter(|verdict| !hidden && *verdict != Verdict::Je)
    }
}

impl Board {
    pub(super) fn new(contest: &Contest, hide_from: Option<Timestamp>) -> Self {
        let cells: Vec<Cell> = contest
            .problems
            .iter()
            .map(|problem| Cell {
                problem_id: problem.id.clone(),
                label: problem.label.clone(),
                num_judged: 0,
                num_penalised: 0,
                num_pending: 0,
                solved: false,
                time: None,
                first_to_solve: false,
            })
            .collect();
        let mut names: Vec<usize> = (0..contest.teams.len()).collect();
        names.sort_by_cached_key(|&team| {
            let team = &contest.teams[team];
            (team.name.to_lowercase(), team.name.clone(), team.id.clone())
        });
        let mut alphabetical = vec![0; names.len()];
        for (place, &team) in names.iter().enumerate() {
            alphabetical[team] = place;
        }
        let teams = contest
            .teams
            .iter()
            .zip(alphabetical)
            .map(|(team, alphabetical)| TeamLine {
                row: Row {
                    rank: 1,
                    team_id: team.id.clone(),
                    team_name: team.name.clone(),
                    organization: team.organization.clone(),
                    num_solved: 0,
                    total_time: 0,
                    problems: cells.clone(),
                },
                last_solved: 0,
                alphabetical,
                attempts: vec![BTreeSet::new(); contest.problems.len()],
            });
        Self {
            hide_from,
            penalty_minutes: u64::from(contest.penalty_minutes),
            start: contest.start,
            teams: teams.collect(),
            team_index: contest
                .teams
                .iter()
                .enumerate()
                .map(|(index, team)| (team.id.clone(), index))
                .collect(),
            problems: vec![ProblemColumn::default(); contest.problems.len()],
            problem_index: contest
                .problems
                .iter()
                .enumerate()
                .map(|(index, problem)| (problem.id.clone(), index))
                .collect(),
            place: HashMap::new(),
            order: names,
            changed: BTreeSet::new(),
        }
    }

    pub(super) fn submitted(
        &mut self,
        id: SubmissionId,
        team: &TeamId,
        problem: &ProblemId,
        at: Timestamp,
    ) {
        let (Some(&team), Some(&problem)) =
            (self.team_index.get(team), self.problem_index.get(problem))
        else {
            return;
        };
        if self.place.contains_key(&id) {
            return;
        }
        self.place.insert(id, (problem, at));
        let attempt = Attempt { team, judged: None };
        self.problems[problem].attempts.insert((at, id), attempt);
        self.teams[team].attempts[problem].insert((at, id));
        self.refresh(problem, team, (at, id));
    }

    pub(super) fn judged(&mut self, judgement: JudgementId, verdict: Verdict) {
        let id = judgement.submission;
        let Some(&(problem, at)) = self.place.get(&id) else {
            return;
        };
        let Some(attempt) = self.problems[problem].attempts.get_mut(&(at, id)) else {
            return;
        };
        let newest = attempt.judged.map_or(0, |(generation, _)| generation);
        if newest > judgement.generation {
            return;
        }
        attempt.judged = Some((judgement.generation, verdict));
        let team = attempt.team;
        self.refresh(problem, team, (at, id));
    }

    pub(super) fn withdrawn(&mut self, id: SubmissionId) {
        let Some((problem, at)) = self.place.remove(&id) else {
            return;
        };
        if let Some(attempt) = self.problems[problem].attempts.remove(&(at, id)) {
            self.teams[attempt.team].attempts[problem].remove(&(at, id));
            self.refresh(problem, attempt.team, (at, id));
        }
    }

    /// Shows everything from now on.
    pub(super) fn thaw(&mut self) {
        let Some(from) = self.hide_from.take() else {
            return;
        };
        let hidden = (from, SubmissionId(Uuid::nil()));
        for problem in 0..self.problems.len() {
            let attempts = self.problems[problem].attempts.range(hidden..);
            let attempts: Vec<(Moment, usize)> = attempts
                .map(|(moment, attempt)| (*moment, attempt.team))
                .collect();
            // Update all attempts first, because being first to solve depends on every earlier
            // attempt.
            for (moment, _) in &attempts {
                self.problems[problem].settle(*moment, None);
            }
            for (moment, team) in attempts {
                self.refresh(problem, team, moment);
            }
        }
    }

    /// All rows, best first.
    pub(super) fn rows(&self) -> Vec<Row> {
        let rows = self.ranked().map(|(team, rank)| Row {
            rank,
            ..self.teams[team].row.clone()
        });
        rows.collect()
    }

    pub(super) fn order(&self) -> &[usize] {
        &self.order
    }

    pub(super) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Returns the rows whose content or rank changed since the last call, best first.
    pub(super) fn changes(&mut self) -> Vec<Row> {
        let changed = std::mem::take(&mut self.changed);
        if changed.is_empty() {
            return Vec::new();
        }
        let ranked: Vec<(usize, u32)> = self.ranked().collect();
        let mut rows = Vec::new();
        for (team, rank) in ranked {
            let row = &mut self.teams[team].row;
            if row.rank != rank || changed.contains(&team) {
                row.rank = rank;
                rows.push(row.clone());
            }
        }
        rows
    }

    /// Teams with their ranks, best first.
    fn ranked(&self) -> impl Iterator<Item = (usize, u32)> {
        let mut last = None;
        (1u32..).zip(&self.order).map(move |(place, &team)| {
            let score = self.teams[team].score();
            let rank = match last {
                Some((equal, rank)) if equal == score => rank,
                _ => place,
            };
            last = Some((score, rank));
            (team, rank)
        })
    }

    /// Updates the cell and position of `team`, and the first to solve `problem`, after an attempt
    /// has changed.
    fn refresh(&mut self, problem: usize, team: usize, attempt: Moment) {
        self.problems[problem].settle(attempt, self.hide_from);
        let cell = self.cell(problem, team);
        if self.teams[team].row.problems[problem] != cell {
            let before = self.teams[team].place();
            self.teams[team].row.problems[problem] = cell;
            self.total(team);
            self.move_from(before, team);
            self.changed.insert(team);
        }
        let first = self.problems[problem].first(self.hide_from);
        let before = std::mem::replace(&mut self.problems[problem].first_to_solve, first);
        if first != before {
            for team in [before, first].into_iter().flatten() {
                self.teams[team].row.problems[problem].first_to_solve = Some(team) == first;
                self.changed.insert(team);
            }
        }
    }

    /// Moves a team whose previous sort key was `before` to its new position.
    fn move_from(&mut self, before: (Score, usize), team: usize) {
        let after = self.teams[team].place();
        if after == before {
            return;
        }
        let teams = &self.teams;
        let is_better = |&other: &usize| other != team && teams[other].place() < before;
        let from = self.order.partition_point(is_better);
        self.order.remove(from);
        let is_better = |&other: &usize| teams[other].place() < after;
        let to = self.order.partition_point(is_better);
        self.order.insert(to, team);
    }

    fn cell(&self, problem: usize, team: usize) -> Cell {
        let mut cell = self.teams[team].row.problems[problem].clone();
        (cell.num_judged, cell.num_penalised, cell.num_pending) = (0, 0, 0);
        (cell.solved, cell.time) = (false, None);
        let attempts = &self.problems[problem].attempts;
        for moment in &self.teams[team].attempts[problem] {
            let at = moment.0;
            match attempts
                .get(moment)
                .and_then(|attempt| attempt.verdict(at, self.hide_from))
            {
                None => cell.num_pending += 1,
                Some(Verdict::Ac) => {
                    cell.num_judged += 1;
                    cell.solved = true;
                    cell.time = Some(minutes(self.start, at));
                    break;
                }
                Some(verdict) => {
                    cell.num_judged += 1;
                    cell.num_penalised += u32::from(verdict.is_penalised());
                }
            }
        }
        cell
    }

    fn total(&mut self, team: usize) {
        let line = &mut self.teams[team];
        let solved = || {
            line.row
                .problems
                .iter()
                .filter_map(|cell| Some((cell.time?, cell.num_penalised)))
        };
        let total = solved()
            .map(|(time, penalised)| time + self.penalty_minutes * u64::from(penalised))
            .sum();
        let last = solved().map(|(time, _)| time).max().unwrap_or(0);
        line.row.num_solved = solved().count() as u32;
        line.row.total_time = total;
        line.last_solved = last;
    }
}

fn minutes(start: Timestamp, at: Timestamp) -> u64 {
    u64::try_from(at.0 - start.0).unwrap_or(0) / 60_000
}
