//! The laws for scores that are fractions. The expected totals are computed with whole numbers.

use std::sync::Arc;

use judging::ids::Timestamp;
use judging::verdicts::Verdict;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use crate::scoreboards::tests::{MINUTE, ended, submitted};
use crate::scoreboards::{Outcome, Row, Scoreboard, View};
use crate::{Contest, Scoring};

const RULES: [Scoring; 4] = [
    Scoring::Ioi,
    Scoring::IoiBest,
    Scoring::IoiLast,
    Scoring::Atcoder,
];
const TEAMS: usize = 8;
const PROBLEMS: [&str; 3] = ["p", "q", "r"];
/// The subtasks of a problem share its 100 points equally.
const SUBTASKS: usize = 2;

/// A contest in which every testcase is worth the same.
#[derive(Clone, Debug)]
struct Exam {
    scoring: Scoring,
    /// The points for each problem, if the contest scales them.
    points: Option<u32>,
    testcases_per_subtask: u32,
    /// The number of passed testcases, by team, problem and subtask.
    passed: [[[u32; SUBTASKS]; PROBLEMS.len()]; TEAMS],
}

fn exam() -> impl Strategy<Value = Exam> {
    let passed = prop::array::uniform(prop::array::uniform(prop::array::uniform(0..=3u32)));
    let testcases = prop_oneof![select(&[3, 6, 7, 12, 64, 192, 384][..]), 3..1000u32];
    let points = prop::option::of(prop_oneof![Just(1), 1..5000u32]);
    (select(&RULES[..]), points, testcases, passed).prop_map(
        |(scoring, points, testcases_per_subtask, passed)| Exam {
            scoring,
            points,
            testcases_per_subtask,
            passed,
        },
    )
}

impl Exam {
    fn outcome(&self, passed: [u32; SUBTASKS]) -> Outcome {
        let testcases = f64::from(self.testcases_per_subtask) * SUBTASKS as f64;
        let score = |passed: u32| f64::from(passed) * 100.0 / testcases;
        let subtasks = passed.iter().enumerate();
        Outcome {
            score: Some(score(passed.iter().sum())),
            max_score: Some(100.0),
            subtasks: subtasks
                .map(|(number, passed)| (number.to_string(), score(*passed)))
                .collect(),
            ..Verdict::Ac.into()
        }
    }

    /// All teams submit at the same time, so that no rule has another tie-break.
    fn rows(&self, scoring_version: u32) -> Vec<Row> {
        let teams = Vec::from_iter((0..TEAMS).map(|team| format!("{{id: t{team}}}")));
        let text = format!(
            "id: exam\nstart_time: now\nduration: 5h\npenalty_time: 0\n\
             problems: [{{id: p}}, {{id: q}}, {{id: r}}]\nteams: [{}]",
            teams.join(", ")
        );
        let mut contest = Contest::parse(&text, Timestamp(0)).unwrap();
        contest.settings.scoring = self.scoring;
        contest.settings.scoring_version = scoring_version;
        for problem in &mut contest.problems {
            problem.points = self.points;
        }
        let mut board = Scoreboard::new(Arc::new(contest));
        let mut id = 0;
        for (team, problems) in self.passed.iter().enumerate() {
            for (problem, &[first, second]) in PROBLEMS.iter().zip(problems) {
                // Where subtasks are added, every other team earns them separately.
                let tries =
                    match self.scoring.combines_subtasks_across_submissions() && team % 2 == 1 {
                        true => vec![[first, 0], [0, second]],
                        false => vec![[first, second]],
                    };
                for passed in tries {
                    id += 1;
                    board.apply(&submitted(id, &format!("t{team}"), problem, MINUTE));
                    board.apply(&ended(id, 1, self.outcome(passed)));
                }
            }
        }
        board.rows(View::Jury)
    }

    fn passed_by(&self, row: &Row) -> u32 {
        let team: usize = row.team_id.as_str()[1..].parse().unwrap();
        self.passed[team].iter().flatten().sum()
    }

    /// Whether the ranks follow the exact totals, and each shown total is the rounded exact one.
    fn is_ranked_exactly(&self, scoring_version: u32) -> bool {
        let rows = self.rows(scoring_version);
        let testcases = u64::from(self.testcases_per_subtask) * SUBTASKS as u64;
        let points = u64::from(self.points.unwrap_or(100));
        rows.iter().all(|row| {
            let passed = self.passed_by(row);
            let better = rows.iter().filter(|other| self.passed_by(other) > passed);
            let millionths = (u64::from(passed) * points * 2_000_000 + testcases) / (2 * testcases);
            let shown = (row.score.unwrap() * 1e6).round() as u64;
            // A total within a billionth below the middle of two millionths is rounded up too.
            row.rank as usize == better.count() + 1
                && (millionths..=millionths + 1).contains(&shown)
        })
    }
}

/// Shows that the law can fail, and that older contests keep their results.
#[test]
fn scoring_version_2_can_give_equal_totals_different_ranks() {
    let mut runner = TestRunner::deterministic();
    for scoring in RULES {
        let is_found = (0..256).any(|_| {
            let exam = exam().new_tree(&mut runner).unwrap().current();
            !Exam { scoring, ..exam }.is_ranked_exactly(2)
        });
        assert!(is_found, "{scoring:?}");
    }
}

proptest! {
    #[test]
    fn equal_exact_totals_share_a_rank(exam in exam()) {
        prop_assert!(exam.is_ranked_exactly(crate::Settings::SCORING_VERSION));
    }
}
