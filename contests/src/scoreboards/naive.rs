//! Compares the incremental scoreboard with a naive one, for random histories of submissions,
//! rejudges, cancellations, personal clocks and edits under each set of rules.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use judging::verdicts::Verdict;
use proptest::prelude::*;
use uuid::Uuid;

use super::tests::{MINUTE, contest, ended, scored, submitted};
use super::*;
use crate::{Medals, ScheduleAction, Scoring, Team, TeamStatus};

const TEAMS: [&str; 4] = ["x", "a", "n", "late"];
const PROBLEMS: [&str; 2] = ["p", "q"];
pub(super) const RULES: [Scoring; 5] = [
    Scoring::Icpc,
    Scoring::Ioi,
    Scoring::IoiBest,
    Scoring::IoiLast,
    Scoring::Atcoder,
];
const STATUSES: [TeamStatus; 3] = [TeamStatus::Ranked, TeamStatus::Unranked, TeamStatus::Hidden];

#[derive(Clone, Debug)]
enum Step {
    /// A team, a problem and a time in units of 20 seconds.
    Submit(usize, usize, i64),
    Judge(prop::sample::Index, Outcome),
    Withdraw(prop::sample::Index),
    /// Pauses for this many minutes, 30 minutes after the previous pause.
    Pause(i64),
    Extend(u64),
    /// Adds a team or sets its status. `None` removes it.
    Team(usize, Option<usize>),
    /// Gives a team a start and extra time in minutes, and may make it virtual.
    Clock(usize, i64, u64, bool),
    /// Sets the window in minutes.
    Window(Option<u64>),
    RemoveProblem,
    Penalise(usize, u64),
    Thaw,
}

#[derive(Clone, Debug)]
struct Try {
    team: &'static str,
    problem: &'static str,
    at: i64,
    outcome: Option<Outcome>,
}

/// What the naive computation knows.
struct World {
    contest: Contest,
    tries: BTreeMap<u128, Try>,
    penalties: HashMap<&'static str, u64>,
    is_thawed: bool,
    clock: i64,
}

fn step() -> impl Strategy<Value = Step> {
    use Verdict::{Ac, Ce, Je, Wa};
    let subtasks = (prop::sample::select(&[0, 10, 30][..]), any::<bool>());
    let outcome = prop_oneof![
        prop::sample::select(&[Ac, Wa, Wa, Ce, Je][..]).prop_map(Outcome::from),
        subtasks.prop_map(|(first, second)| scored(&[first, 70 * u8::from(second)])),
    ];
    prop_oneof![
        10 => (0..4usize, 0..2usize, -3..1000i64).prop_map(|(t, p, at)| Step::Submit(t, p, at)),
        14 => (any::<prop::sample::Index>(), outcome).prop_map(|(n, it)| Step::Judge(n, it)),
        1 => any::<prop::sample::Index>().prop_map(Step::Withdraw),
        1 => (1..20i64).prop_map(Step::Pause),
        4 => (0..4usize, 0..280i64, 0..40u64, prop::bool::weighted(0.2))
            .prop_map(|(team, start, extra, it)| Step::Clock(team, start, extra, it)),
        1 => prop::option::of(100..250u64).prop_map(Step::Window),
        1 => (1..20u64).prop_map(Step::Extend),
        2 => (0..4usize, prop::option::of(0..3usize)).prop_map(|(t, it)| Step::Team(t, it)),
        1 => (0..4usize, 0..50u64).prop_map(|(team, minutes)| Step::Penalise(team, minutes)),
        1 => prop_oneof![1 => Just(Step::RemoveProblem), 3 => Just(Step::Thaw)],
    ]
}

impl World {
    /// Applies a step to both computations. Returns whether the rows were recomputed.
    fn play(&mut self, number: u128, step: Step, board: &mut Scoreboard) -> bool {
        let ids = Vec::from_iter(self.tries.keys().copied());
        let change = match step {
            Step::Submit(team, problem, at) => {
                let team = TEAMS[team];
                let problem = PROBLEMS[problem];
                let at = at * 20_000;
                let new = Try {
                    team,
                    problem,
                    at,
                    outcome: None,
                };
                self.tries.insert(number, new);
                submitted(number, team, problem, at)
            }
            Step::Judge(..) | Step::Withdraw(_) if ids.is_empty() => return false,
            Step::Judge(which, outcome) => {
                self.tries.get_mut(which.get(&ids)).unwrap().outcome = Some(outcome.clone());
                ended(*which.get(&ids), number as u32, outcome)
            }
            Step::Withdraw(which) => {
                self.tries.remove(which.get(&ids));
                let submission = SubmissionId(Uuid::from_u128(*which.get(&ids)));
                ScoreboardEvent::Withdrawn { submission }
            }
            Step::Penalise(team, minutes) => {
                self.penalties.insert(TEAMS[team], minutes);
                let team = TEAMS[team].into();
                ScoreboardEvent::Penalised { team, minutes }
            }
            Step::Thaw => {
                self.is_thawed = true;
                ScoreboardEvent::Thawed
            }
            edit => {
                self.edit(edit);
                self.contest.update_longest_extra_time();
                self.is_thawed &= self.contest.has_same_setup(board.contest());
                return board.replace_contest(Arc::new(self.contest.clone()), Timestamp(0));
            }
        };
        board.apply(&change);
        false
    }

    fn edit(&mut self, step: Step) {
        let schedule = &mut self.contest.schedule;
        match step {
            Step::Pause(minutes) if self.clock < 200 => {
                for (action, wait) in [
                    (ScheduleAction::Pause, 30),
                    (ScheduleAction::Resume, minutes),
                ] {
                    self.clock += wait;
                    let now = Timestamp(self.clock * MINUTE);
                    schedule.apply_action(action, now).unwrap();
                }
            }
            Step::Extend(minutes) => {
                let by = ScheduleAction::Extend(Duration::from_secs(minutes * 60));
                schedule
                    .apply_action(by, Timestamp(self.clock * MINUTE))
                    .unwrap();
            }
            Step::Team(team, None) => drop(self.contest.teams.remove(&TEAMS[team].into())),
            Step::Team(team, Some(status)) => self.contest.teams.put(Team {
                status: STATUSES[status],
                groups: vec![format!("g{}", team % 2)],
                ..Team::new(TEAMS[team].into(), 0)
            }),
            Step::Clock(team, start, extra, is_virtual) => self.contest.teams.put(Team {
                started_at: Some(Timestamp(start * MINUTE)),
                extra_time: Some(Duration::from_secs(extra * 60)),
                status: STATUSES[usize::from(is_virtual)],
                is_virtual,
                ..Team::new(TEAMS[team].into(), 0)
            }),
            Step::Window(minutes) => {
                schedule.window = minutes.map(|it| Duration::from_secs(it * 60))
            }
            Step::RemoveProblem => self.contest.problems.truncate(1),
            _ => {}
        }
    }

    /// Counts the seconds between two times that are in no pause. Pauses last whole minutes.
    fn seconds(&self, from: i64, until: i64) -> u64 {
        let pauses = self.contest.schedule.pauses.iter();
        let ticks = pauses.flat_map(|it| (it.from.0..it.until.0).step_by(20_000));
        let paused = ticks.filter(|at| (from..until).contains(at)).count();
        (until - from) as u64 / 1000 - paused as u64 * 20
    }

    /// Returns the second that a team's clock shows, or `None` if it does not run.
    fn own_second(&self, team: &str, at: i64) -> Option<u64> {
        let team = self.contest.teams.get(&team.into())?;
        let schedule = &self.contest.schedule;
        let start = if team.is_virtual || schedule.window.is_some() {
            team.started_at?.0
        } else {
            0
        };
        let whole = self.seconds(0, schedule.end.0);
        let extra = team.extra_time.unwrap_or_default().as_secs();
        let second = match team.is_virtual {
            _ if at < start => return None,
            true => (at - start) as u64 / 1000,
            false if self.seconds(0, at) >= whole + extra => return None,
            false => self.seconds(start, at),
        };
        (second < schedule.window.map_or(whole, |it| it.as_secs()) + extra).then_some(second)
    }

    /// Returns the tries that count, oldest first, with the outcomes that a view shows.
    fn visible(&self, view: View, problem: &str) -> Vec<Try> {
        let schedule = &self.contest.schedule;
        let counts = |it: &&Try| it.problem == problem && self.own_second(it.team, it.at).is_some();
        let mut tries: Vec<_> = self.tries.values().filter(counts).cloned().collect();
        tries.sort_by_cached_key(|it| (self.own_second(it.team, it.at), it.at));
        for it in &mut tries {
            let is_late = schedule.freeze.is_some_and(|freeze| it.at >= freeze.0);
            let is_hidden = view == View::Public && is_late && !self.is_thawed;
            it.outcome
                .take_if(|it| is_hidden || it.verdict == Verdict::Je);
        }
        tries
    }

    /// Converts a score out of 100 into the points of the contest.
    fn scaled(problem: &str, score: f64) -> f64 {
        if problem == "q" {
            score * 40.0 / 100.0
        } else {
            score
        }
    }

    fn points(&self, it: &Try) -> f64 {
        let accepted = it.outcome.as_ref().filter(|it| it.verdict == Verdict::Ac);
        let points = accepted.map_or(0.0, |it| it.score.unwrap_or(100.0));
        match self.contest.settings.scoring {
            Scoring::Icpc => (points / 100.0).floor(),
            _ => Self::scaled(it.problem, points),
        }
    }

    fn is_full(&self, points: f64, it: &Try) -> bool {
        let has_scores = it.outcome.as_ref().is_some_and(|it| it.score.is_some());
        let is_icpc = self.contest.settings.scoring == Scoring::Icpc;
        points > 0.0 && (is_icpc || !has_scores || points >= Self::scaled(it.problem, 100.0))
    }

    /// Whether only the last of a team's tries counts, and this is an earlier one.
    fn is_replaced(&self, all: &[Try], one: &Try) -> bool {
        let compiles = |it: &Try| it.outcome.iter().any(|it| it.verdict != Verdict::Ce);
        let last = all.iter().rfind(|it| it.team == one.team && compiles(it));
        self.contest.settings.scoring == Scoring::IoiLast
            && last.is_some_and(|it| !std::ptr::eq(it, one))
    }

    /// Whether a team has both subtasks with this one of `all` tries.
    fn completes(&self, all: &[Try], last: &Try) -> bool {
        let earlier = all.iter().take_while(|it| !std::ptr::eq(*it, last));
        let own = earlier.chain([last]).filter(|it| it.team == last.team);
        let parts = Vec::from_iter(
            own.flat_map(|it| &it.outcome)
                .flat_map(|it| &it.subtasks)
                .map(|it| it.1),
        );
        self.contest.settings.scoring == Scoring::Ioi
            && parts.contains(&30.0)
            && parts.contains(&70.0)
    }

    /// Returns a cell, its points and the second in which they were reached.
    fn cell(&self, view: View, team: &str, shown: &Cell) -> (Cell, f64, Option<u64>) {
        let scoring = self.contest.settings.scoring;
        let all = self.visible(view, shown.problem_id.as_str());
        let own: Vec<_> = all.iter().filter(|it| it.team == team).collect();
        let compiles = |it: &Try| {
            it.outcome
                .as_ref()
                .is_some_and(|it| it.verdict != Verdict::Ce)
        };
        let max = own.iter().map(|it| self.points(it)).fold(0.0, f64::max);
        let best = own
            .iter()
            .position(|it| max > 0.0 && self.points(it) == max);
        let counted = match scoring {
            Scoring::IoiLast => own.iter().rposition(|it| compiles(it)),
            _ => best,
        };
        let mut points = counted.map_or(0.0, |it| self.points(own[it]));
        let mut at = counted.map(|it| own[it].at);
        let of_subtask = |number: usize| {
            let score = |it: &&Try| Some((it.outcome.as_ref()?.subtasks.get(number)?.1, it.at));
            let scores = own.iter().filter_map(score).filter(|it| it.0 > 0.0);
            scores.reduce(|best, next| if next.0 > best.0 { next } else { best })
        };
        let parts: Vec<_> = (0..2).filter_map(of_subtask).collect();
        let sum = Self::scaled(shown.problem_id.as_str(), parts.iter().map(|it| it.0).sum());
        if scoring == Scoring::Ioi && sum > points {
            (points, at) = (sum, parts.iter().map(|it| it.1).max());
        }
        let seconds = at
            .filter(|_| points > 0.0)
            .and_then(|at| self.own_second(team, at));
        let listed = match best.filter(|_| scoring == Scoring::Icpc) {
            Some(best) => &own[..=best],
            None => &own[..],
        };
        let judged = listed.iter().filter(|it| it.outcome.is_some()).count();
        let before = own[..best.unwrap_or(own.len())].iter();
        let has_penalty = matches!(scoring, Scoring::Icpc | Scoring::Atcoder);
        let first = all.iter().find(|it| {
            let team = self.contest.teams.get(&it.team.into());
            team.is_some_and(|team| team.status.is_ranked())
                && (it.outcome.is_none()
                    || self.is_full(self.points(it), it) && !self.is_replaced(&all, it)
                    || self.completes(&all, it))
        });
        let cell = Cell {
            num_judged: judged as u32,
            num_penalised: before.filter(|it| has_penalty && compiles(it)).count() as u32,
            num_pending: (listed.len() - judged) as u32,
            solved: counted.is_some_and(|it| self.is_full(points, own[it])),
            time: seconds.map(|it| it / 60),
            score: (scoring != Scoring::Icpc && judged > 0).then_some(points),
            first_to_solve: first.is_some_and(|it| it.team == team && it.outcome.is_some()),
            ..shown.clone()
        };
        (cell, points, seconds)
    }

    /// Checks the cells and totals of a row, and returns its sort key.
    fn check_row(&self, view: View, row: &Row) -> ([bool; 2], i64, u64, u64) {
        let team = row.team_id.as_str();
        let settings = &self.contest.settings;
        let cells: Vec<_> = row
            .problems
            .iter()
            .map(|it| self.cell(view, team, it))
            .collect();
        assert!(
            row.problems.iter().eq(cells.iter().map(|it| &it.0)),
            "{row:#?} {cells:#?}"
        );
        assert_eq!(cells.len(), self.contest.problems.len());
        let points: f64 = cells.iter().map(|it| it.1).sum();
        let times: Vec<u64> = cells.iter().filter_map(|it| it.2).collect();
        let rejected = cells.iter().filter(|it| it.2.is_some());
        let rejected: u32 = rejected.map(|it| it.0.num_penalised).sum();
        let penalty = u64::from(rejected * settings.penalty());
        let penalty = penalty + self.penalties.get(team).unwrap_or(&0);
        let last = times.iter().copied().max().unwrap_or(0);
        let minutes: u64 = times.iter().map(|it| it / 60).sum();
        let (seconds, tiebreak) = match settings.scoring {
            Scoring::Icpc => ((minutes + penalty) * 60, last / 60),
            Scoring::Atcoder => (last + penalty * 60, 0),
            _ => (0, 0),
        };
        let solved = cells.iter().filter(|it| it.0.solved).count() as u32;
        assert_eq!((row.num_solved, row.total_time), (solved, seconds / 60));
        assert_eq!(
            row.score,
            (settings.scoring != Scoring::Icpc).then_some(points)
        );
        (
            [!row.status.is_ranked(), row.is_virtual],
            -points as i64,
            seconds,
            tiebreak,
        )
    }

    fn check(&self, view: View, rows: &[Row]) {
        let teams = self.contest.teams.iter();
        let shown = teams.filter(|it| view == View::Jury || it.status != TeamStatus::Hidden);
        assert_eq!(rows.len(), shown.count());
        let keys: Vec<_> = rows.iter().map(|row| self.check_row(view, row)).collect();
        assert!(keys.is_sorted());
        for (row, key) in rows.iter().zip(&keys) {
            let better = || rows.iter().zip(&keys).filter(|(_, other)| *other < key);
            assert_eq!(row.rank as usize, better().count() + 1);
            for group in &row.groups {
                let is_member = |row: &Row| row.groups.iter().any(|it| it.name == group.name);
                let better = better().filter(|(other, _)| is_member(other));
                assert_eq!(group.rank as usize, better.count() + 1);
            }
            let medal = [Medal::Gold, Medal::Bronze].get(row.rank as usize - 1);
            assert_eq!(row.medal.as_ref(), medal.filter(|_| !key.0[0] && key.1 < 0));
        }
    }
}

fn check(scoring: Scoring, steps: Vec<Step>) {
    let mut contest = contest();
    contest.settings.scoring = scoring;
    contest.settings.medals = Medals {
        gold: 1,
        silver: 0,
        bronze: 1,
    };
    let mut board = Scoreboard::new(Arc::new(contest.clone()));
    let mut world = World {
        contest,
        tries: BTreeMap::new(),
        penalties: HashMap::new(),
        is_thawed: false,
        clock: 0,
    };
    // A client that applies the reported changes must have all rows.
    let mut mirrors = [View::Jury, View::Public].map(|view| (view, Standings::default()));
    for (number, step) in (1..).zip(steps) {
        let is_new = world.play(number, step, &mut board);
        for (view, mirror) in &mut mirrors {
            if is_new {
                *mirror = Standings::default();
            }
            let rows = board.rows(*view);
            let now = board.standings(*view);
            let difference = StandingsDiff::between(mirror, &now);
            difference
                .removed
                .iter()
                .for_each(|it| mirror.all.insert_or_remove(it, false));
            difference
                .added
                .iter()
                .for_each(|it| mirror.all.insert_or_remove(it, true));
            mirror.groups = now.groups;
            assert_eq!(Vec::from_iter(mirror.rows(board.contest())), rows);
            if number % 8 == 0 {
                world.check(*view, &rows);
            }
        }
    }
    for view in [View::Jury, View::Public] {
        world.check(view, &board.rows(view));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn scoreboard_matches_the_naive_model_for_any_history(steps in prop::collection::vec(step(), 0..70)) {
        for scoring in RULES {
            check(scoring, steps.clone());
        }
    }
}
