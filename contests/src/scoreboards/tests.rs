//! Tests each scoreboard rule on a small contest. `naive.rs` compares random histories with a board
//! computed from scratch.

use judging::verdicts::Verdict;
use uuid::Uuid;

use super::*;
use crate::records::{ContestAssembler, diff_writes, split_key};
use crate::{ScheduleAction, Scoring};

pub(super) const MINUTE: i64 = 60_000;

pub(super) fn contest() -> Contest {
    let text = "id: demo\nstart_time: now\nduration: 5h\nscoreboard_freeze_duration: 1h\n\
        problems: [{id: p}, {id: q, points: 40}]\n\
        teams: [{id: x, name: xenon}, {id: a, name: Argon}, {id: n, name: neon}]";
    Contest::parse(text, Timestamp(0)).unwrap()
}

pub(super) fn submitted(id: u128, team: &str, problem: &str, at_ms: i64) -> ScoreboardEvent {
    ScoreboardEvent::Submitted {
        submission: SubmissionId(Uuid::from_u128(id)),
        team: team.into(),
        problem: problem.into(),
        at: Timestamp(at_ms),
    }
}

fn judged(id: u128, generation: u32, verdict: Verdict) -> ScoreboardEvent {
    ended(id, generation, verdict.into())
}

pub(super) fn ended(id: u128, generation: u32, outcome: Outcome) -> ScoreboardEvent {
    let submission = SubmissionId(Uuid::from_u128(id));
    ScoreboardEvent::Judged {
        judgement: JudgementId {
            submission,
            generation,
        },
        outcome,
    }
}

/// An accepted result of a problem with subtasks that are worth 100 points together.
pub(super) fn scored(subtasks: &[u8]) -> Outcome {
    let named = subtasks.iter().enumerate();
    Outcome {
        verdict: Verdict::Ac,
        score: Some(subtasks.iter().map(|it| f64::from(*it)).sum()),
        max_score: Some(100.0),
        is_max_derived: false,
        is_overridden: false,
        scheme: None,
        earned: Vec::new(),
        subtasks: named
            .map(|(n, it)| (n.to_string(), f64::from(*it)))
            .collect(),
    }
}

fn changed_rows(board: &mut Scoreboard, view: View, since: &Standings) -> Vec<Row> {
    let added = StandingsDiff::between(since, &board.standings(view)).added;
    let mut rows = board.rows(view);
    rows.retain(|row| added.iter().any(|it| it.team.id == row.team_id));
    rows
}

/// Formats one line per team: rank, name, solved and total time. Each problem follows as
/// judged/penalised/pending, with `+minute` if solved and `!` if solved first.
fn print(rows: &[Row]) -> String {
    let cell = |cell: &Cell| {
        let solved = cell.time.map(|time| format!("+{time}")).unwrap_or_default();
        assert_eq!(cell.solved, cell.time.is_some());
        let first = if cell.first_to_solve { "!" } else { "" };
        format!(
            " {}{}/{}/{}{solved}{first}",
            cell.label, cell.num_judged, cell.num_penalised, cell.num_pending
        )
    };
    rows.iter()
        .map(|row| {
            let cells: String = row.problems.iter().map(cell).collect();
            format!(
                "{} {} {} {}{cells}\n",
                row.rank, row.team_name, row.num_solved, row.total_time
            )
        })
        .collect()
}

fn board(changes: &[ScoreboardEvent]) -> Scoreboard {
    let mut board = Scoreboard::new(Arc::new(contest()));
    for change in changes {
        board.apply(change);
    }
    board
}

#[test]
fn an_empty_board_is_alphabetical() {
    insta::assert_snapshot!(print(&board(&[]).rows(View::Public)), @r"
    1 Argon 0 0 A0/0/0 B0/0/0
    1 neon 0 0 A0/0/0 B0/0/0
    1 xenon 0 0 A0/0/0 B0/0/0
    ");
}

#[test]
fn only_rejections_before_the_first_accepted_submission_add_penalty() {
    let board = board(&[
        submitted(1, "a", "p", 5 * MINUTE),
        judged(1, 1, Verdict::Wa),
        submitted(2, "a", "p", 6 * MINUTE),
        judged(2, 1, Verdict::Ce),
        submitted(3, "a", "p", 7 * MINUTE),
        judged(3, 1, Verdict::Tle),
        submitted(4, "a", "p", 9 * MINUTE + 59_999),
        judged(4, 1, Verdict::Ac),
        submitted(5, "a", "p", 11 * MINUTE),
        judged(5, 1, Verdict::Wa),
        submitted(6, "a", "p", 12 * MINUTE),
        submitted(7, "a", "q", 13 * MINUTE),
        judged(7, 1, Verdict::Rte),
        submitted(8, "n", "q", 13 * MINUTE),
        judged(8, 1, Verdict::Je),
    ]);
    insta::assert_snapshot!(print(&board.rows(View::Jury)), @r"
    1 Argon 1 49 A4/2/0+9! B1/1/0
    2 neon 0 0 A0/0/0 B0/0/1
    2 xenon 0 0 A0/0/0 B0/0/0
    ");
}

#[test]
fn equal_teams_share_a_rank() {
    let board = board(&[
        // Both 60 minutes; neon's last problem came earlier.
        submitted(1, "x", "p", 20 * MINUTE),
        judged(1, 1, Verdict::Ac),
        submitted(2, "x", "q", 40 * MINUTE),
        judged(2, 1, Verdict::Ac),
        submitted(3, "n", "p", 30 * MINUTE),
        judged(3, 1, Verdict::Ac),
        submitted(4, "n", "q", 30 * MINUTE + 5),
        judged(4, 1, Verdict::Ac),
    ]);
    insta::assert_snapshot!(print(&board.rows(View::Jury)), @r"
    1 neon 2 60 A1/0/0+30 B1/0/0+30!
    2 xenon 2 60 A1/0/0+20! B1/0/0+40
    3 Argon 0 0 A0/0/0 B0/0/0
    ");
    let mut tied = board;
    tied.apply(&submitted(5, "a", "p", 30 * MINUTE + 7));
    tied.apply(&judged(5, 1, Verdict::Ac));
    tied.apply(&submitted(6, "a", "q", 30 * MINUTE + 7));
    tied.apply(&judged(6, 1, Verdict::Ac));
    insta::assert_snapshot!(print(&tied.rows(View::Jury)), @r"
    1 Argon 2 60 A1/0/0+30 B1/0/0+30
    1 neon 2 60 A1/0/0+30 B1/0/0+30!
    3 xenon 2 60 A1/0/0+20! B1/0/0+40
    ");
}

#[test]
fn the_first_to_solve_waits_for_earlier_submissions() {
    let mut board = board(&[
        submitted(1, "x", "p", MINUTE),
        submitted(2, "n", "p", 2 * MINUTE),
        judged(2, 1, Verdict::Ac),
    ]);
    let first = |board: &Scoreboard| -> Vec<String> {
        let rows = board.rows(View::Jury);
        rows.into_iter()
            .filter(|row| row.problems[0].first_to_solve)
            .map(|row| row.team_name)
            .collect()
    };
    assert!(first(&board).is_empty());
    let before = board.standings(View::Jury);
    board.apply(&judged(1, 1, Verdict::Wa));
    assert_eq!(first(&board), ["neon"]);
    let changes = changed_rows(&mut board, View::Jury, &before);
    let names: Vec<&str> = changes.iter().map(|row| row.team_name.as_str()).collect();
    assert_eq!(names, ["neon", "xenon"]);
    board.apply(&judged(1, 2, Verdict::Ac));
    assert_eq!(first(&board), ["xenon"]);
}

/// DOMjudge issue 2883: the solve moved, but penalties of later submissions stayed.
#[test]
fn rejudge_that_accepts_an_earlier_submission_removes_later_penalties() {
    let mut board = board(&[
        submitted(1, "a", "p", 10 * MINUTE),
        judged(1, 1, Verdict::Wa),
        submitted(2, "a", "p", 20 * MINUTE),
        judged(2, 1, Verdict::Wa),
        submitted(3, "a", "p", 30 * MINUTE),
        judged(3, 1, Verdict::Ac),
    ]);
    assert_eq!(board.rows(View::Jury)[0].total_time, 70);
    let before = board.standings(View::Jury);
    board.apply(&judged(1, 2, Verdict::Ac));
    insta::assert_snapshot!(print(&changed_rows(&mut board, View::Jury, &before)), @"1 Argon 1 10 A1/0/0+10! B0/0/0");
    board.apply(&judged(1, 1, Verdict::Wa));
    board.apply(&judged(1, 2, Verdict::Ac));
    assert!(!board.has_changed_since_last_standings(View::Jury));
    // A replica of a repaired log may learn that another verdict counts.
    board.apply(&judged(1, 2, Verdict::Wa));
    assert_eq!(board.rows(View::Jury)[0].total_time, 70);
}

#[test]
fn the_freeze_hides_verdicts_until_the_thaw() {
    let mut board = board(&[
        submitted(1, "a", "p", 239 * MINUTE + 59_999),
        submitted(2, "n", "p", 240 * MINUTE),
        judged(2, 1, Verdict::Ac),
        judged(1, 1, Verdict::Ac),
        submitted(3, "x", "q", 299 * MINUTE),
        judged(3, 1, Verdict::Wa),
        submitted(4, "x", "q", 300 * MINUTE),
        judged(4, 1, Verdict::Ac),
    ]);
    let public =
        "1 Argon 1 239 A1/0/0+239! B0/0/0\n2 neon 0 0 A0/0/1 B0/0/0\n2 xenon 0 0 A0/0/0 B0/0/1\n";
    let jury = "1 Argon 1 239 A1/0/0+239! B0/0/0\n2 neon 1 240 A1/0/0+240 B0/0/0\n3 xenon 0 0 A0/0/0 B1/1/0\n";
    assert_eq!(print(&board.rows(View::Public)), public);
    assert_eq!(print(&board.rows(View::Jury)), jury);
    let schedule = contest().schedule;
    assert_eq!(schedule.freeze_notice(Timestamp(240 * MINUTE - 1)), None);
    insta::assert_snapshot!(schedule.freeze_notice(Timestamp(240 * MINUTE)).unwrap(), @"The scoreboard was frozen with 60 minutes remaining - submissions in the last 60 minutes of the contest are still shown as pending.");
    let before = board.standings(View::Public);
    board.apply(&ScoreboardEvent::Thawed);
    assert_eq!(changed_rows(&mut board, View::Public, &before).len(), 2);
    assert_eq!(print(&board.rows(View::Public)), jury);
}

#[test]
fn rows_are_serialized_in_camel_case() {
    let board = board(&[submitted(1, "a", "p", MINUTE), judged(1, 1, Verdict::Ac)]);
    insta::assert_json_snapshot!(board.rows(View::Public)[0]);
}

#[test]
fn each_set_of_rules_values_the_same_submissions_differently() {
    let changes = [
        submitted(1, "a", "p", 5 * MINUTE),
        ended(1, 1, scored(&[0, 0])),
        submitted(2, "a", "p", 10 * MINUTE),
        ended(2, 1, scored(&[30, 0])),
        submitted(3, "a", "p", 20 * MINUTE + 30_000),
        ended(3, 1, scored(&[0, 70])),
        submitted(4, "a", "p", 30 * MINUTE),
        ended(4, 1, scored(&[0, 10])),
        submitted(5, "a", "p", 40 * MINUTE),
        judged(5, 1, Verdict::Ce),
        submitted(6, "a", "q", 15 * MINUTE),
        judged(6, 1, Verdict::Ac),
    ];
    let mut board = board(&changes);
    for (scoring, expected) in [
        // A partial score is a rejected try.
        (Scoring::Icpc, (1, None, 15, None)),
        (Scoring::Ioi, (2, Some(140.0), 0, None)),
        (Scoring::IoiBest, (1, Some(110.0), 0, None)),
        (Scoring::IoiLast, (1, Some(50.0), 0, None)),
        (Scoring::Atcoder, (1, Some(110.0), 30, Some(1230 + 600))),
    ] {
        let mut contest = contest();
        contest.settings.scoring = scoring;
        board.replace_contest(Arc::new(contest), Timestamp(0));
        let row = &board.rows(View::Jury)[0];
        let found = (row.num_solved, row.score, row.total_time, row.total_seconds);
        assert_eq!(found, expected, "{scoring:?}");
    }
}

#[test]
fn pauses_do_not_count_as_contest_time_and_past_boards_can_be_rebuilt() {
    let mut board = board(&[
        submitted(1, "a", "p", 5 * MINUTE),
        judged(1, 1, Verdict::Wa),
        submitted(2, "a", "p", 50 * MINUTE),
        judged(2, 1, Verdict::Ac),
    ]);
    let mut paused = contest();
    for (action, minute) in [(ScheduleAction::Pause, 10), (ScheduleAction::Resume, 40)] {
        let now = Timestamp(minute * MINUTE);
        paused.schedule.apply_action(action, now).unwrap();
    }
    assert!(board.replace_contest(Arc::new(paused), Timestamp(0)));
    assert_eq!(board.rows(View::Jury)[0].total_time, 20 + 20);
    let past = board
        .inputs()
        .clone()
        .scoreboard_until(Timestamp(50 * MINUTE));
    assert!(print(&past.rows(View::Jury)).starts_with("1 Argon 0 0 A1/1/0 "));
}

/// A quadratic algorithm would take hours here.
#[test]
fn scoreboard_handles_30000_submissions_from_one_team() {
    const SUBMISSIONS: u128 = 30_000;
    for scoring in [Scoring::Icpc, Scoring::Ioi, Scoring::Atcoder] {
        let mut contest = contest();
        contest.settings.scoring = scoring;
        let mut board = Scoreboard::new(Arc::new(contest));
        for id in 0..SUBMISSIONS {
            board.apply(&submitted(id, "a", "p", id as i64));
        }
        for id in 0..SUBMISSIONS {
            let points = if id + 1 == SUBMISSIONS { 100 } else { 0 };
            board.apply(&ended(id, 1, scored(&[points])));
        }
        let cell = &board.rows(View::Public)[0].problems[0];
        assert_eq!((cell.num_judged, cell.solved), (SUBMISSIONS as u32, true));
    }
}

#[test]
fn subtasks_with_fractional_points_add_up_to_the_full_score() {
    for count in [3_u8, 6] {
        let mut contest = contest();
        contest.settings.scoring = Scoring::Ioi;
        let mut board = Scoreboard::new(Arc::new(contest));
        let share = 100.0 / f64::from(count);
        for id in 0..u128::from(count) {
            let outcome = Outcome {
                score: Some(share),
                subtasks: vec![(id.to_string(), share)],
                ..scored(&[])
            };
            board.apply(&submitted(id, "a", "p", MINUTE));
            board.apply(&ended(id, 1, outcome));
        }
        assert_eq!(board.rows(View::Jury)[0].score, Some(100.0));
    }
}

#[test]
fn a_submission_that_is_stored_after_finalising_counts_only_after_reopening() {
    for count in [0, 450] {
        let mut board = board(&[]);
        let mut assembly = ContestAssembler::default();
        let now = Timestamp(i64::MAX);
        let mut store = |old: Option<&Contest>, new: &Contest| {
            for write in diff_writes(old, new).concat() {
                assembly
                    .apply_record(split_key(&write.key).1, &write.value)
                    .unwrap();
            }
            // Reading them from a store is tested in `actors`.
            assembly.final_entries = new.schedule.final_entries.clone();
            Arc::new(assembly.contest(&new.id).unwrap())
        };
        for id in 0..count {
            board.apply(&submitted(id, "a", "p", 2 * MINUTE));
            board.apply(&judged(id, 1, Verdict::Wa));
        }
        let mut contest = contest();
        let rows = board.rows(View::Jury);
        contest
            .schedule
            .apply_action(ScheduleAction::Finalise, now)
            .unwrap();
        contest.schedule.final_entries = Some(board.submission_ids_to_finalize());
        // One arrives before the commit, and one after it.
        board.apply(&submitted(1000, "a", "p", MINUTE));
        let finalised = store(None, &contest);
        board.replace_contest(Arc::clone(&finalised), now);
        board.apply(&submitted(1001, "n", "p", MINUTE));
        board.apply(&judged(1001, 1, Verdict::Ac));
        assert_eq!(board.rows(View::Jury), rows);
        assert_eq!(board.submissions_excluded_from_final_results().len(), 2);

        contest
            .schedule
            .apply_action(ScheduleAction::Reopen, now)
            .unwrap();
        board.replace_contest(store(Some(&*finalised), &contest), now);
        assert_eq!(board.rows(View::Jury)[0].num_solved, 1);
        assert_eq!(
            (
                board.submissions_excluded_from_final_results().len(),
                board.unjudged_submissions().len()
            ),
            (0, 1)
        );
    }
}

#[test]
fn editing_a_team_field_that_is_not_displayed_leaves_the_board_unchanged() {
    let mut board = board(&[submitted(1, "a", "p", MINUTE), judged(1, 1, Verdict::Ac)]);
    let mut contest = contest();
    let rows = board.rows(View::Public);
    let revision = board.revision(View::Public);
    let mut team = crate::Team::clone(contest.teams.get(&"a".into()).unwrap());
    team.location = Some("Room 1".to_owned());
    contest.teams.put(team);
    assert!(!board.replace_contest(Arc::new(contest), Timestamp(0)));
    assert_eq!(
        (board.rows(View::Public), board.revision(View::Public)),
        (rows, revision)
    );
}
