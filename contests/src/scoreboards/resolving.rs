//! The order in which a resolver reveals the frozen results.
//!
//! Each step takes the lowest team with a frozen cell, and reveals the leftmost one.
//!
//! **Invariant**: after the last step, the order and the totals are those of the thawed public
//! board.

use std::collections::{BTreeMap, HashMap};

use judging::ids::TeamId;
use serde::Serialize;
use utoipa::ToSchema;

use super::board::Board;
use super::{Row, ScoreboardInputs, View};

/// The way from the frozen public scoreboard to the thawed one.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Resolution {
    /// The frozen scoreboard.
    pub frozen_rows: Vec<Row>,
    /// A number for each of the frozen rows. Rows with the same number share a rank.
    pub tie_keys: Vec<usize>,
    /// The steps, in order.
    pub steps: Vec<ResolverStep>,
    /// The thawed scoreboard. It has the cells that the steps reveal.
    pub final_rows: Vec<Row>,
    /// The number of submissions on it that are not judged or have a judge error.
    pub num_pending: u32,
}

/// Reveals one cell, and gives its row new totals.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResolverStep {
    /// The index of the row before the step.
    pub from: usize,
    /// Its index after the step.
    pub to: usize,
    /// The index of the cell.
    pub problem: usize,
    /// Replaces the row's number in `tieKeys`.
    pub tie_key: usize,
    /// The number of problems solved.
    pub num_solved: u32,
    /// The total penalty time in minutes.
    pub total_time: u64,
    /// The same in seconds, under AtCoder rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_seconds: Option<u64>,
    /// The sum of the points. Absent under ICPC rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub score: Option<f64>,
}

impl ScoreboardInputs {
    /// Returns the rows of the public board, as they are before or after the thaw.
    #[must_use]
    pub fn public_rows(mut self, is_thawed: bool) -> Vec<Row> {
        self.is_thawed = is_thawed;
        Board::new(&self, View::Public).rows(&self)
    }

    /// Plans a resolver. The result is the same before and after the thaw.
    #[must_use]
    pub fn plan_resolver_steps(mut self) -> Resolution {
        self.is_thawed = false;
        let mut board = Board::new(&self, View::Public);
        let start = board.standings(&self).clone();
        let frozen_rows = board.rows(&self);
        let mut keys = BTreeMap::new();
        let mut key_of = |score| {
            let next = keys.len();
            *keys.entry(score).or_insert(next)
        };
        let tie_keys = start.all.rows().map(|it| key_of(it.score)).collect();

        // The board keeps a submission hidden until it is updated.
        self.is_thawed = true;
        let freeze = self.contest.schedule.freeze;
        let mut frozen = HashMap::<&TeamId, BTreeMap<usize, Vec<_>>>::new();
        for (id, entry) in self.in_order() {
            if freeze.is_some_and(|freeze| entry.at >= freeze)
                && let Some(problem) = board.column(&entry.problem, &self.contest)
                && let Some(line) = start.row_of_team(&entry.team)
                && line
                    .results
                    .cells
                    .iter()
                    .any(|it| it.problem == problem && it.num_pending > 0)
            {
                let cells = frozen.entry(&entry.team).or_default();
                cells.entry(problem).or_default().push((id, entry));
            }
        }
        let mut steps = Vec::new();
        let mut unresolved = frozen_rows.len();
        while let Some(from) = unresolved.checked_sub(1) {
            let lowest = board.standings(&self).all.slice(from..unresolved).next();
            let team = lowest.and_then(|(_, it)| start.row_of_team(&it.team.id));
            let team = &team.expect("the board keeps its teams").team.id;
            let Some((problem, entries)) = frozen.get_mut(&team).and_then(BTreeMap::pop_first)
            else {
                unresolved = from;
                continue;
            };
            for (id, entry) in entries {
                board.update(id, entry, &self);
            }
            let standings = board.standings(&self);
            let line = standings
                .row_of_team(team)
                .expect("the board keeps its teams");
            let to = standings.all.position(line);
            let row = &line.results;
            // A team can also fall, if its last submission counts.
            unresolved = unresolved.max(to + 1);
            steps.push(ResolverStep {
                from,
                to,
                problem,
                tie_key: key_of(line.score),
                num_solved: row.num_solved,
                total_time: row.total_time,
                total_seconds: row.total_seconds,
                score: row.score,
            });
        }
        let final_rows = board.rows(&self);
        let cells = final_rows.iter().flat_map(|row| &row.problems);
        Resolution {
            num_pending: cells.map(|cell| cell.num_pending).sum(),
            frozen_rows,
            tie_keys,
            steps,
            final_rows,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use uuid::Uuid;

    use super::*;
    use crate::Contest;
    use crate::scoreboards::{Outcome, Scoreboard, ScoreboardEvent};
    use judging::ids::{JudgementId, SubmissionId, Timestamp};
    use judging::verdicts::Verdict::{Ac, Ce, Je, Wa};

    const RULES: [&str; 5] = ["icpc", "ioi", "ioi-best", "ioi-last", "atcoder"];

    /// Each try has a team, a problem, a minute, a verdict and a score.
    fn played(rules: &str, tries: Vec<(u8, u8, i64, usize, u8)>) -> Scoreboard {
        let file = format!(
            "{{id: c, start_time: now, duration: 10m, scoreboard_freeze_duration: 5m, \
             scoring: {rules}, medals: {{gold: 1}}, problems: [{{id: p0}}, {{id: p1}}, {{id: p2}}], \
             teams: [{{id: t0}}, {{id: t1}}, {{id: t2}}, {{id: t3}}, {{id: t4, status: hidden}}, \
             {{id: t5, status: unranked}}]}}"
        );
        let mut board = Scoreboard::new(Contest::parse(&file, Timestamp(0)).unwrap().into());
        for (number, (team, problem, minute, verdict, score)) in (0..).zip(tries) {
            let submission = SubmissionId(Uuid::from_u128(number));
            board.apply(&ScoreboardEvent::Submitted {
                submission,
                team: format!("t{team}").as_str().into(),
                problem: format!("p{problem}").as_str().into(),
                at: Timestamp(minute * 60_000),
            });
            board.apply(&ScoreboardEvent::Judged {
                judgement: JudgementId::first(submission),
                outcome: Outcome {
                    score: Some(score.into()),
                    ..[Ac, Ac, Wa, Ce, Je][verdict].into()
                },
            });
        }
        board
    }

    proptest! {
        #[test]
        fn the_steps_lead_from_the_frozen_to_the_thawed_board(
            rules in prop::sample::select(&RULES[..]),
            tries in prop::collection::vec((0..6u8, 0..3u8, 0..11i64, 0..5usize, 0..4u8), 0..50),
        ) {
            let mut board = played(rules, tries);
            let plan = board.inputs().clone().plan_resolver_steps();
            prop_assert_eq!(&plan.frozen_rows, &board.rows(View::Public));
            board.apply(&ScoreboardEvent::Thawed);
            prop_assert_eq!(&plan.final_rows, &board.rows(View::Public));

            let mut rows = Vec::from_iter(plan.frozen_rows.into_iter().zip(plan.tie_keys));
            let mut lowest = rows.len();
            for step in plan.steps {
                prop_assert!(step.from <= lowest);
                lowest = step.from.max(step.to);
                let (mut row, _) = rows.remove(step.from);
                let last = plan.final_rows.iter().find(|it| it.team_id == row.team_id).unwrap();
                row.problems[step.problem] = last.problems[step.problem].clone();
                (row.num_solved, row.total_time) = (step.num_solved, step.total_time);
                (row.score, row.total_seconds) = (step.score, step.total_seconds);
                rows.insert(step.to, (row, step.tie_key));
            }
            for ((row, key), last) in rows.iter().zip(plan.final_rows) {
                let rank = 1 + rows.iter().position(|it| it.1 == *key).unwrap() as u32;
                let mut row = Row { rank, medal: last.medal, ..row.clone() };
                // A first solve that is undone passes to a cell that no step reveals.
                if rules == "ioi-last" {
                    for (cell, thawed) in row.problems.iter_mut().zip(&last.problems) {
                        cell.first_to_solve |= thawed.first_to_solve;
                    }
                }
                prop_assert_eq!(row, last);
            }
        }
    }
}
