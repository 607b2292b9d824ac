//! A client that applies a feed's messages has the rows of the scoreboard, whatever it skips.

mod compact;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::scoreboard::ScoreboardTable;
use actors::sessions::{Frame, FrameContent};
use contests::scoreboards::{Row, Scoreboard, ScoreboardEvent, View};
use contests::{Contest, Phase, Team};
use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::verdicts::Verdict;
use proptest::prelude::*;
use serde_json::Value;
use uuid::Uuid;

use super::{BoardFeed, RowSelection, ScoreboardSubscriptionOptions};
use crate::Caller;
use crate::contests::standings::ScoreboardMessage;

const TEAMS: usize = 24;
const PIECE_BYTES: usize = 16 << 10;

#[derive(Clone, Debug)]
enum Step {
    /// A team submits to a problem, and may be right.
    Submit(usize, usize, bool),
    /// One of the earlier submissions is cancelled, so a team can also fall.
    Withdraw(usize),
    /// A team is added with this number, or gets the organisation and groups of another number.
    PutTeam(usize, usize),
    Deliver,
    Reconnect,
    NewEpoch,
}

fn step() -> impl Strategy<Value = Step> {
    let submit = (0..TEAMS, 0..2usize, any::<bool>());
    prop_oneof![
        6 => submit.prop_map(|(team, problem, is_right)| Step::Submit(team, problem, is_right)),
        2 => (0..20usize).prop_map(Step::Withdraw),
        1 => (TEAMS - 3..TEAMS + 6, 0..6usize).prop_map(|(team, like)| Step::PutTeam(team, like)),
        5 => Just(Step::Deliver),
        2 => Just(Step::Reconnect),
        1 => Just(Step::NewEpoch),
    ]
}

fn options() -> impl Strategy<Value = ScoreboardSubscriptionOptions> {
    let positions = proptest::option::of((1..30u64, 0..12u64));
    let team = proptest::option::of(0..TEAMS);
    let filter = |text: &str| proptest::option::weighted(0.25, Just(text.to_owned()));
    let filters = (filter("g1"), filter("o0"), filter("T1"));
    (positions, team, filters, 0..4u8).prop_map(|(positions, team, filters, form)| {
        ScoreboardSubscriptionOptions {
            range: RowSelection {
                from: positions.map(|(from, _)| from),
                to: positions.map(|(from, more)| from + more),
                team: team.map(team_id),
                group: filters.0,
                organization: filters.1,
                search: filters.2,
            },
            cursor: None,
            piece_bytes: (form == 0).then_some(PIECE_BYTES as u64),
            compact: form > 1,
        }
    })
}

fn team_id(team: usize) -> String {
    format!("t{team}")
}

/// The names are long, so that a few rows fill a piece. They also imitate the list of rows.
fn contest() -> Arc<Contest> {
    let name = |team| format!(r#"'"rows":[] {team:x>3000}'"#);
    let team = |team| format!("{{id: {}, name: {}}}", team_id(team), name(team));
    let teams = Vec::from_iter((0..TEAMS).map(team)).join(", ");
    let text = format!(
        "id: c\nname: '\"rows\":[]'\nstart_time: now\nduration: 5:00:00\nteams: [{teams}]\n\
         problems: [{{id: p0, label: A}}, {{id: p1, label: B}}]\n"
    );
    let mut contest = Contest::parse(&text, Timestamp(0)).unwrap();
    (0..TEAMS).for_each(|team| put_team(&mut contest, team, team));
    Arc::new(contest)
}

fn put_team(contest: &mut Contest, team: usize, like: usize) {
    let new = Team::new(team_id(team).as_str().into(), 0);
    let known = contest.teams.get(&new.id).map(|it| Team::clone(it));
    contest.teams.put(Team {
        organization: Some(format!("o{}", like % 2)),
        groups: (0..like % 3).map(|it| format!("g{it}")).collect(),
        ..known.unwrap_or(new)
    });
}

fn frame(table: &ScoreboardTable) -> Arc<Frame> {
    Frame::new(0, FrameContent::Board(Arc::new(table.clone())))
}

fn matching(board: &Scoreboard, range: &RowSelection) -> Vec<Row> {
    let mut rows = board.rows(View::Public);
    rows.retain(|row| {
        range
            .group
            .iter()
            .all(|name| row.groups.iter().any(|it| it.name == *name))
            && (range.organization.is_none() || range.organization == row.organization)
            && (range.search.is_none() || row.team_id.0.starts_with("t1"))
    });
    rows
}

fn submission(n: usize) -> SubmissionId {
    SubmissionId(Uuid::from_u128(n as u128))
}

fn submit(board: &mut Scoreboard, n: usize, team: usize, problem: usize, is_right: bool) {
    board.apply(&ScoreboardEvent::Submitted {
        submission: submission(n),
        team: team_id(team).as_str().into(),
        problem: format!("p{problem}").as_str().into(),
        // Several submissions share a minute, so teams tie.
        at: Timestamp(n as i64 * 10_000),
    });
    let judgement = JudgementId {
        submission: submission(n),
        generation: 1,
    };
    let verdict = if is_right { Verdict::Ac } else { Verdict::Wa };
    let outcome = verdict.into();
    board.apply(&ScoreboardEvent::Judged { judgement, outcome });
}

/// Applies a message to a client's rows, and returns its cursor.
fn apply(rows: &mut BTreeMap<String, Row>, text: &str) -> Option<String> {
    let payload = serde_json::from_str::<Value>(text).unwrap()["payload"].take();
    let (changed, more, cursor) = match serde_json::from_value(payload).unwrap() {
        ScoreboardMessage::Snapshot {
            standings,
            more,
            cursor,
        } => {
            rows.clear();
            (standings.rows, more, cursor)
        }
        ScoreboardMessage::Delta {
            rows: changed,
            removed,
            more,
            cursor,
            ..
        } => {
            assert!(removed.iter().all(|id| rows.remove(id).is_some()));
            (changed, more, cursor)
        }
    };
    rows.extend(changed.into_iter().map(|row| (row.team_id.0.clone(), row)));
    assert_eq!(more, cursor.is_none());
    cursor
}

fn expected(board: &Scoreboard, range: &RowSelection) -> BTreeMap<String, Row> {
    let positions = range.from.unwrap_or(1)..=range.to.unwrap_or(u64::MAX);
    let rows = (1..).zip(matching(board, range));
    rows.filter(|(at, row)| positions.contains(at) || range.team.as_ref() == Some(&row.team_id.0))
        .map(|(_, row)| (row.team_id.0.clone(), row))
        .collect()
}

fn check(mut options: ScoreboardSubscriptionOptions, steps: Vec<Step>) {
    let contest = contest();
    let subscribe = |options: &ScoreboardSubscriptionOptions| {
        BoardFeed::new(
            options,
            &Caller::local_operator("test"),
            &contest,
            View::Public,
        )
        .unwrap()
    };
    let mut board = Scoreboard::new(Arc::clone(&contest));
    let mut table =
        ScoreboardTable::start_epoch(&mut board, View::Public, Phase::Running, Timestamp(0));
    let mut feed = subscribe(&options);
    let mut rows = BTreeMap::new();
    let mut client = compact::Client::default();
    for (n, step) in steps.into_iter().chain([Step::Deliver]).enumerate() {
        match step {
            Step::Submit(team, problem, is_right) => submit(&mut board, n, team, problem, is_right),
            Step::Withdraw(n) => board.apply(&ScoreboardEvent::Withdrawn {
                submission: submission(n),
            }),
            Step::Reconnect => feed = subscribe(&options),
            Step::NewEpoch => {
                table = ScoreboardTable::start_epoch(
                    &mut board,
                    View::Public,
                    Phase::Running,
                    Timestamp(0),
                )
            }
            Step::PutTeam(team, like) => {
                let mut edited = Contest::clone(board.contest());
                put_team(&mut edited, team, like);
                if board.replace_contest(Arc::new(edited), Timestamp(0)) {
                    table = ScoreboardTable::start_epoch(
                        &mut board,
                        View::Public,
                        Phase::Running,
                        Timestamp(0),
                    );
                }
            }
            Step::Deliver if options.compact => {
                for text in feed.messages(&frame(&table), &table) {
                    client.apply(&text);
                }
                client.check(&board, &options.range);
                options.cursor.clone_from(&client.cursor);
            }
            Step::Deliver => {
                for text in feed.messages(&frame(&table), &table) {
                    assert!(options.piece_bytes.is_none() || text.len() <= PIECE_BYTES);
                    options.cursor = apply(&mut rows, &text);
                }
                assert!(rows == expected(&board, &options.range), "after step {n}");
            }
        }
        if board.has_changed_since_last_standings(View::Public) {
            table = table.next_version(&mut board);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(160))]

    #[test]
    fn a_client_has_the_selected_rows_after_each_update(
        options in options(),
        steps in proptest::collection::vec(step(), 0..50),
    ) {
        check(options, steps);
    }
}
