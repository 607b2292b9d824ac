//! What a contestant expects of any scoring rules, for random results and corrections. Unlike
//! `naive.rs`, these tests do not repeat the rules.

mod fractions;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use judging::amendments::{Action as Decision, Amendment, SubtaskScores};
use judging::verdicts::Verdict;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use uuid::Uuid;

use super::naive::RULES;
use super::tests::{MINUTE, contest, scored};
use super::*;
use crate::kept::KeptResult;
use crate::{ScheduleAction, Scoring, Team};

const TEAMS: [&str; 2] = ["x", "a"];
/// The points of the subtasks in two versions of each problem.
const VERSIONS: [[u8; 3]; 2] = [[20, 30, 50], [50, 30, 20]];

#[derive(Clone, Debug)]
enum Correction {
    Decide(Index, Decision),
    Clock(&'static str, Option<i64>),
    ExtraTime(&'static str, u64),
    Extend(u64),
    Points(u32),
    Rules(Scoring),
    RemoveTeam(&'static str),
    RemoveProblem,
}

#[derive(Clone, Debug)]
struct Game {
    contest: Contest,
    results: Vec<KeptResult>,
}

fn outcome() -> impl Strategy<Value = Outcome> {
    (prop::bool::weighted(0.3), any::<[bool; 3]>()).prop_map(|(is_new, passed)| Outcome {
        scheme: Some(is_new.into()),
        ..scored(&[0, 1, 2].map(|it| VERSIONS[usize::from(is_new)][it] * u8::from(passed[it])))
    })
}

fn set(verdict: Verdict, score: Option<f64>) -> Decision {
    Decision::Override {
        verdict,
        score,
        subtasks: None,
    }
}

fn more_time() -> impl Strategy<Value = Correction> {
    let extra =
        (select(&TEAMS[..]), 1..90u64).prop_map(|(team, by)| Correction::ExtraTime(team, by));
    prop_oneof![extra, (1..90u64).prop_map(Correction::Extend)]
}

fn correction() -> impl Strategy<Value = Correction> {
    let named = outcome().prop_map(|it| Decision::Override {
        verdict: Verdict::Ac,
        score: it.score,
        subtasks: Some(Box::new(SubtaskScores {
            scheme: it.scheme.unwrap(),
            scores: it.subtasks,
        })),
    });
    let score = (0..=100u8).prop_map(|it| set(Verdict::Ac, Some(it.into())));
    let plain = select(vec![
        Decision::Ignore,
        set(Verdict::Wa, None),
        set(Verdict::Ac, None),
    ]);
    let decision = (any::<Index>(), prop_oneof![named, score, plain]);
    let clock = (select(&TEAMS[..]), prop::option::of(0..100i64));
    prop_oneof![
        12 => decision.prop_map(|(which, it)| Correction::Decide(which, it)),
        2 => clock.prop_map(|(team, at)| Correction::Clock(team, at)),
        2 => more_time(),
        2 => (1..300u32).prop_map(Correction::Points),
        1 => select(&RULES[..]).prop_map(Correction::Rules),
        1 => select(&TEAMS[..]).prop_map(Correction::RemoveTeam),
        1 => Just(Correction::RemoveProblem),
    ]
}

fn game() -> impl Strategy<Value = Game> {
    let one = (
        select(&TEAMS[..]),
        select(&["p", "p", "q"][..]),
        0..330i64,
        outcome(),
    );
    let tries = prop::collection::vec(one, 1..14);
    let corrections = prop::collection::vec(correction(), 0..6);
    let rules = prop_oneof![Just(Scoring::Ioi), select(&RULES[..])];
    (rules, any::<bool>(), tries, corrections).prop_map(
        |(rules, has_window, tries, corrections)| {
            let results = (0..)
                .zip(tries)
                .map(|(id, (team, problem, minute, outcome))| KeptResult {
                    judgement: JudgementId::first(SubmissionId(Uuid::from_u128(id))),
                    team: team.into(),
                    problem: problem.into(),
                    received_at: Timestamp(minute * MINUTE),
                    outcome,
                    amendments: Vec::new(),
                });
            let mut game = Game {
                contest: contest(),
                results: results.collect(),
            };
            game.contest.settings.scoring = rules;
            game.contest.schedule.window = has_window.then_some(minutes(240));
            let starts = TEAMS.map(|it| Correction::Clock(it, Some(10)));
            starts
                .into_iter()
                .chain(corrections)
                .fold(game, |game, it| game.with(it))
        },
    )
}

fn minutes(count: u64) -> Duration {
    Duration::from_secs(count * 60)
}

impl Game {
    fn with(&self, correction: Correction) -> Self {
        let Self {
            mut contest,
            mut results,
        } = self.clone();
        let mut edit_team = |id: &str, edit: &dyn Fn(&mut Team)| {
            if let Some(mut team) = contest.teams.get(&id.into()).map(|it| Team::clone(it)) {
                edit(&mut team);
                contest.teams.put(team);
            }
        };
        match correction {
            Correction::Decide(which, action) => {
                let result = which.get_mut(&mut results);
                let count = result.amendments.len();
                result.amendments.push(Amendment {
                    id: count.to_string(),
                    submission: result.judgement.submission,
                    action,
                    at: Timestamp(count as i64),
                    by: "jury".into(),
                    reason: None,
                });
            }
            Correction::Clock(id, at) => edit_team(id, &|it| {
                it.started_at = at.map(|at| Timestamp(at * MINUTE))
            }),
            Correction::ExtraTime(id, by) => edit_team(id, &|it| {
                *it.extra_time.get_or_insert_default() += minutes(by)
            }),
            Correction::Extend(by) => contest
                .schedule
                .apply_action(ScheduleAction::Extend(minutes(by)), Timestamp(0))
                .unwrap(),
            Correction::Points(points) => contest.problems[0].points = Some(points),
            Correction::Rules(rules) => contest.settings.scoring = rules,
            Correction::RemoveTeam(id) => drop(contest.teams.remove(&id.into())),
            Correction::RemoveProblem => contest.problems.truncate(1),
        }
        contest.update_longest_extra_time();
        Self { contest, results }
    }

    fn changes(&self) -> Vec<ScoreboardEvent> {
        self.results
            .iter()
            .flat_map(KeptResult::scoreboard_changes)
            .collect()
    }

    /// Brings a running board to this state.
    fn update(&self, board: &mut Scoreboard) -> Vec<Row> {
        board.replace_contest(Arc::new(self.contest.clone()), Timestamp(0));
        self.changes().iter().for_each(|it| board.apply(it));
        board.rows(View::Jury)
    }

    fn rows(&self) -> Vec<Row> {
        self.update(&mut Scoreboard::new(Arc::new(self.contest.clone())))
    }

    /// Returns the accepted outcomes that count for a cell.
    fn outcomes(&self, row: &Row, cell: &Cell) -> Vec<Outcome> {
        let own = self.results.iter().filter(|it| {
            it.team == row.team_id
                && it.problem == cell.problem_id
                && self.contest.clock(&it.team).includes(it.received_at)
        });
        own.filter_map(KeptResult::current_outcome)
            .filter(|it| it.verdict == Verdict::Ac)
            .collect()
    }

    fn check_cells(&self) {
        for row in self.rows() {
            row.problems
                .iter()
                .for_each(|cell| self.check_cell(&row, cell));
        }
    }

    /// Returns the total that progress gets for each cell.
    fn totals_at(&self, now: Timestamp) -> Vec<Option<SubtaskTotal>> {
        let mut board = Scoreboard::new(Arc::new(self.contest.clone()));
        self.update(&mut board);
        let cells = TEAMS
            .iter()
            .flat_map(|team| ["p", "q"].map(|problem| (*team, problem)));
        let history = board.inputs();
        cells
            .map(|(team, problem)| history.subtask_total(&team.into(), &problem.into(), now))
            .collect()
    }

    fn check_progress(&self) {
        let mut thawed = self.clone();
        thawed.contest.schedule.freeze = None;
        let mut board = Scoreboard::new(Arc::new(thawed.contest.clone()));
        for row in thawed.update(&mut board) {
            for cell in &row.problems {
                let solves = |outcome: &Outcome| {
                    let scale = ScoreScale {
                        is_scored: outcome.lacks_full_score(),
                        max_score: outcome.max_score,
                        ..ScoreScale::default()
                    };
                    scale.counts_as_solved(outcome.verdict, outcome.score)
                };
                let history = board.inputs();
                let total = history.subtask_total(&row.team_id, &cell.problem_id, Timestamp(0));
                let is_solved = self.outcomes(&row, cell).iter().any(solves)
                    || total.is_some_and(|total| total.solved_at.is_some());
                // Progress keeps a solution that a later submission takes off the scoreboard.
                let is_revocable = self.contest.settings.scoring == Scoring::IoiLast;
                assert!(is_solved == cell.solved || is_solved && is_revocable);
                if let Some(total) = total {
                    let points = self
                        .contest
                        .problem_entry(&cell.problem_id)
                        .unwrap()
                        .full_points();
                    let scaled = total.score * f64::from(points) / 100.0;
                    assert!((scaled - cell.score.unwrap()).abs() < 1e-5);
                }
            }
        }
    }

    fn check_raising(&self, which: Index, more: u8) {
        let old = which
            .get(&self.results)
            .current_outcome()
            .filter(|it| it.verdict == Verdict::Ac);
        let score = old.map_or(0.0, |it| it.score.unwrap_or(100.0)) + f64::from(more);
        let decision = set(Verdict::Ac, Some(score.min(100.0)));
        self.check_nobody_loses(&self.with(Correction::Decide(which, decision)));
    }

    fn check_cell(&self, row: &Row, cell: &Cell) {
        let full = f64::from(
            self.contest
                .problem_entry(&cell.problem_id)
                .unwrap()
                .full_points(),
        );
        assert!(cell.score <= Some(full));
        let all = self.outcomes(row, cell);
        let has_solution = all.iter().any(|it| it.score.is_none_or(|it| it >= 100.0));
        let has_all_subtasks = [0, 1].into_iter().any(|version| {
            let own = || all.iter().filter(|it| it.scheme == Some(version));
            (0..3).all(|number| own().any(|it| it.base_subtasks_for_override()[number].1 > 0.0))
        });
        assert!(!cell.solved || has_solution || has_all_subtasks);
        assert_eq!(
            cell.solved,
            cell.score.map_or(has_solution, |it| it == full)
        );
        assert!(cell.solved || !cell.first_to_solve);
    }

    fn check_nobody_loses(&self, better: &Self) {
        let after = better.rows();
        for old in self.rows() {
            let new = after.iter().find(|it| it.team_id == old.team_id).unwrap();
            assert!(new.score >= old.score && new.num_solved >= old.num_solved);
        }
    }
}

/// Shows that the laws can fail.
#[test]
fn property_checks_detect_the_faults_of_scoring_version_1() {
    for (scoring, is_raised) in [
        (Scoring::Icpc, false),
        (Scoring::Ioi, false),
        (Scoring::Ioi, true),
    ] {
        let cases = (game(), any::<Index>());
        let mut runner = TestRunner::deterministic();
        let is_found = (0..256).any(|_| {
            let (mut game, which) = cases.new_tree(&mut runner).unwrap().current();
            (
                game.contest.settings.scoring,
                game.contest.settings.scoring_version,
            ) = (scoring, 1);
            let check = || match is_raised {
                true => game.check_raising(which, 1),
                false => game.check_cells(),
            };
            catch_unwind(AssertUnwindSafe(check)).is_err()
        });
        assert!(is_found, "{scoring:?} {is_raised}");
    }
}

proptest! {
    #[test]
    fn cell_score_is_at_most_the_full_score_and_solved_only_at_full_score(game in game()) {
        game.check_cells();
    }

    #[test]
    fn progress_agrees_with_the_scoreboard(game in game()) {
        game.check_progress();
    }

    #[test]
    fn progress_reveals_no_frozen_result(game in game()) {
        let freeze = game.contest.schedule.freeze.unwrap();
        let mut earlier = game.clone();
        earlier.results.retain(|result| result.received_at < freeze);
        prop_assert_eq!(game.totals_at(freeze), earlier.totals_at(freeze));
    }

    #[test]
    fn a_higher_score_lowers_no_total(game in game(), which: Index, more in 0..40u8) {
        game.check_raising(which, more);
    }

    #[test]
    fn more_time_or_another_submission_lowers_no_total(game in game(), more in more_time()) {
        prop_assume!(game.contest.settings.scoring != Scoring::IoiLast);
        game.check_nobody_loses(&game.with(more));
        let mut earlier = game.clone();
        earlier.results.pop();
        earlier.check_nobody_loses(&game);
    }

    #[test]
    fn a_correction_equals_its_preview_and_can_be_undone(game in game(), one in correction()) {
        let mut board = Scoreboard::new(Arc::new(game.contest.clone()));
        let before = game.update(&mut board);
        let next = game.with(one.clone());
        let history = board.inputs().clone();
        let is_affected = history.is_affected_by_edit(&game.contest, &next.contest);
        let preview = history.rows_after_changes(Arc::new(next.contest.clone()), &next.changes());
        prop_assert_eq!(&next.update(&mut board), &preview);
        let undone = if let Correction::Decide(which, _) = one {
            let of = which.get(&game.results).amendments.len().to_string();
            next.with(Correction::Decide(which, Decision::Undo { of }))
        } else {
            // Rows have no score under ICPC rules, and a score of 0 under the others.
            let score = |it: &Row| it.score.unwrap_or_default();
            let totals = |it: &Row| (it.team_id.clone(), score(it), it.num_solved, it.total_time);
            let is_known = |new| before.iter().any(|old| totals(old) == totals(new));
            prop_assert!(is_affected || preview.iter().all(is_known));
            game
        };
        prop_assert_eq!(undone.update(&mut board), before);
    }
}
