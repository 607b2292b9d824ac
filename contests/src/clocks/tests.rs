//! Tests of the clocks of teams.

use serde_json::{Value, json};

use super::*;
use crate::records::{ContestAssembler, diff_writes, split_key};
use crate::{ContestBody, ContestFile, EditError, ScheduleAction, SubmissionRejection};

const FILE: &str = "{id: c, start_time: now, duration: 100m, scoreboard_freeze_duration: 10m, \
    problems: [{id: p}], teams: [{id: a}, {id: b, extra_time: 30m}]}";

fn minute(number: i64) -> Timestamp {
    Timestamp(number * 60_000)
}

fn edited(body: Value) -> Result<Contest, EditError> {
    let mut contest = Contest::parse(FILE, minute(0)).unwrap();
    serde_json::from_value::<ContestBody>(body)
        .unwrap()
        .apply(&mut contest, minute(0))?;
    Ok(contest)
}

fn ends_after(contest: &mut Contest, actions: &[(ScheduleAction, i64)]) -> [i64; 2] {
    for (action, at) in actions {
        contest.schedule.apply_action(*action, minute(*at)).unwrap();
    }
    ["a", "b"].map(|team| contest.clock(&team.into()).span.unwrap().1.0 / 60_000)
}

#[test]
fn a_pause_in_extra_time_moves_only_the_running_clocks() {
    let mut contest = edited(json!({"thawTime": "1970-01-01T01:40:00Z"})).unwrap();
    let pause = [(ScheduleAction::Pause, 110), (ScheduleAction::Resume, 150)];
    assert_eq!(ends_after(&mut contest, &pause), [100, 170]);
    let admits = |team: &str, at| contest.check_submission(&team.into(), &"p".into(), minute(at));
    assert_eq!(admits("a", 100), Err(SubmissionRejection::Over));
    assert_eq!(admits("b", 120), Err(SubmissionRejection::Paused));
    assert_eq!(
        [admits("b", 169), admits("b", 170)],
        [Ok(()), Err(SubmissionRejection::Over)]
    );
    assert_eq!(
        [169, 170].map(|at| contest.schedule.is_thawed(minute(at))),
        [false, true]
    );
    assert!(
        contest
            .schedule
            .apply_action(ScheduleAction::Finalise, minute(169))
            .is_err()
    );
}

#[test]
fn ending_a_contest_keeps_extra_time_running_and_a_second_end_stops_it() {
    let mut contest = edited(json!({})).unwrap();
    assert_eq!(
        ends_after(&mut contest, &[(ScheduleAction::End, 50)]),
        [50, 80]
    );
    assert_eq!(
        ends_after(&mut contest, &[(ScheduleAction::End, 60)]),
        [50, 60]
    );
    assert_eq!(contest.phase(minute(60)), Phase::Over);
    let extend = ScheduleAction::Extend(Duration::from_mins(20));
    assert_eq!(ends_after(&mut contest, &[(extend, 61)]), [70, 100]);
}

#[test]
fn team_window_is_capped_by_the_contest_end_and_round_trips_through_records() {
    let team = |id, at| json!({"id": id, "startedAt": format!("1970-01-01T{at}:00.123Z")});
    let teams = [team("a", "00:10"), team("b", "01:30")];
    let mut contest = edited(json!({"window": "20m", "teams": teams})).unwrap();
    assert_eq!(
        ends_after(
            &mut contest,
            &[(ScheduleAction::Pause, 20), (ScheduleAction::Resume, 25)]
        ),
        [35, 135]
    );
    let mut assembly = ContestAssembler::default();
    for write in diff_writes(None, &contest).concat() {
        assembly
            .apply_record(split_key(&write.key).1, &write.value)
            .unwrap();
    }
    assert_eq!(assembly.contest(&contest.id), Some(contest));
}

#[test]
fn extra_time_that_nobody_can_use_keeps_no_contest_open() {
    for team in [
        json!({"id": "a"}),
        json!({"id": "b", "extraTime": ""}),
        json!({"id": "b", "extraTime": null}),
        json!({"id": "b", "status": "disqualified"}),
    ] {
        assert_eq!(
            edited(json!({"teams": [team]}))
                .unwrap()
                .schedule
                .latest_deadline(),
            minute(100)
        );
    }
}

#[test]
fn a_file_adds_a_window_only_before_the_start() {
    let [old, new] = [FILE.to_owned(), FILE.replace("id: c", "id: c, window: 1h")]
        .map(|text| ContestFile::parse(text, minute(0)).unwrap());
    let merged = [-1, 1].map(|at| new.merge(Some(&old.contest), Some(&old), minute(at)));
    let warns = |it: &Contest| it.ignored_change_warning().is_some();
    assert_eq!(merged.each_ref().map(warns), [false, true]);
    assert!(warns(&new.merge(Some(&merged[1]), Some(&new), minute(2))));
    let undone = merged
        .each_ref()
        .map(|it| old.merge(Some(it), Some(&new), minute(2)));
    assert_eq!(undone.each_ref().map(warns), [true, false]);
    assert_eq!(merged.map(|it| it.schedule.window.is_some()), [true, false]);
}

#[test]
fn invalid_fields_are_named() {
    for (body, field) in [
        (json!({"window": "367d"}), "window"),
        (json!({"maxTries": 1001}), "maxTries"),
        (
            json!({"teams": [{"id": "a", "extraTime": "-5m"}]}),
            "teams[0].extraTime",
        ),
        (
            json!({"teams": [{"id": "a", "startedAt": "soon"}]}),
            "teams[0].startedAt",
        ),
        (
            json!({"teams": [{"id": "a", "virtual": true}]}),
            "teams[0].virtual",
        ),
    ] {
        assert!(edited(body).unwrap_err().to_string().starts_with(field));
    }
}
