//! A client of the compact form, and the size and sharing of its messages.

use contests::scoreboards::{CompactRow, ProblemTotals};

use super::*;
use crate::contests::scoreboards::CompactMessage;

#[derive(Default)]
pub(super) struct Client {
    pub(super) cursor: Option<String>,
    from: usize,
    team_count: usize,
    rows: Vec<CompactRow>,
    own: Option<CompactRow>,
    totals: Vec<ProblemTotals>,
}

impl Client {
    pub(super) fn apply(&mut self, text: &str) {
        let payload = serde_json::from_str::<Value>(text).unwrap()["payload"].take();
        match serde_json::from_value(payload).unwrap() {
            CompactMessage::Own { row, .. } => self.own = row,
            CompactMessage::Snapshot {
                cursor,
                from,
                team_count,
                totals,
                rows,
                ..
            } => {
                *self = Self {
                    cursor: Some(cursor),
                    from,
                    team_count,
                    rows,
                    own: None,
                    totals,
                };
            }
            CompactMessage::Delta {
                cursor,
                team_count,
                removed,
                shifts,
                rows,
                totals,
                ..
            } => {
                self.rows.retain(|row| {
                    !removed.contains(&row.team_id.0)
                        && rows.iter().all(|it| it.team_id != row.team_id)
                });
                let shifted = |rank: u32, group: Option<&String>| {
                    let own = shifts.iter().filter(|it| {
                        it.group.as_ref() == group && (it.from..=it.to).contains(&rank)
                    });
                    (i64::from(rank) + own.map(|it| it.by).sum::<i64>()) as u32
                };
                for row in &mut self.rows {
                    row.rank = shifted(row.rank, None);
                    for group in &mut row.groups {
                        group.rank = shifted(group.rank, Some(&group.name));
                    }
                }
                for row in rows {
                    self.rows.insert(row.position - self.from, row);
                }
                for one in totals {
                    self.totals[one.problem] = one;
                }
                (self.cursor, self.team_count) = (Some(cursor), team_count);
            }
        }
    }

    pub(super) fn check(&self, board: &Scoreboard, range: &RowSelection) {
        let all = board.rows(View::Public);
        let matches = matching(board, range);
        let window = matches.iter().take(range.to.unwrap_or(u64::MAX) as usize);
        let window = Vec::from_iter(window.skip(range.from.unwrap_or(1) as usize - 1));
        assert_eq!(
            (self.team_count, self.rows.len()),
            (matches.len(), window.len())
        );
        let own = all
            .iter()
            .position(|it| range.team.as_ref() == Some(&it.team_id.0));
        assert_eq!(self.own.as_ref().map(|it| it.position - 1), own);
        for (has, row) in self
            .rows
            .iter()
            .chain(&self.own)
            .zip(window.into_iter().chain(own.map(|at| &all[at])))
        {
            assert_eq!(
                (&has.team_id, has.rank, &has.groups),
                (&row.team_id, row.rank, &row.groups)
            );
            assert_eq!(
                (has.num_solved, has.total_time),
                (row.num_solved, row.total_time)
            );
            let cells = row
                .problems
                .iter()
                .enumerate()
                .filter(|(_, it)| it.num_judged > 0);
            let cells = cells.map(|(at, it)| (at, it.num_judged, it.time, it.first_to_solve));
            assert!(
                has.cells
                    .iter()
                    .map(|it| (it.problem, it.num_judged, it.time, it.first_to_solve))
                    .eq(cells)
            );
        }
        let totals = [0, 1].map(|problem: usize| {
            let cells = all.iter().map(|row| &row.problems[problem]);
            ProblemTotals {
                problem,
                solved: cells.clone().filter(|it| it.solved).count(),
                tried: cells.clone().filter(|it| it.num_judged > 0).count(),
                first_minute: cells.filter_map(|it| it.time).min(),
            }
        });
        assert_eq!(self.totals, totals);
    }
}

#[test]
fn a_verdict_among_5000_teams_gives_one_small_delta_for_each_range() {
    let mut contest = Contest::clone(&contest());
    contest.teams.retain(|_| false);
    (0..5000).for_each(|team| put_team(&mut contest, team, team));
    let mut board = Scoreboard::new(Arc::new(contest.clone()));
    let first =
        ScoreboardTable::start_epoch(&mut board, View::Public, Phase::Running, Timestamp(0));
    submit(&mut board, 0, 4997, 0, true);
    let second = first.next_version(&mut board);
    let shared = frame(&second);
    for (from, to) in [(None, None), (None, Some(50)), (Some(2001), Some(2050))] {
        let [one, other] = [1, 2].map(|team| {
            let range = RowSelection {
                from,
                to,
                team: Some(team_id(team)),
                ..RowSelection::default()
            };
            let options = ScoreboardSubscriptionOptions {
                range,
                compact: true,
                ..ScoreboardSubscriptionOptions::default()
            };
            let mut feed = BoardFeed::new(
                &options,
                &Caller::local_operator("test"),
                &contest,
                View::Public,
            )
            .unwrap();
            feed.messages(&frame(&first), &first);
            feed.messages(&shared, &second)
        });
        assert!(
            one[0].contains("shifts") && one[0].len() + one[1].len() < 1200,
            "{one:?}"
        );
        assert_eq!(one[0].as_ptr(), other[0].as_ptr());
        assert_ne!(one[1], other[1], "each has its own row");
    }
}
