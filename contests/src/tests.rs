//! Tests the parsing of contests, which submissions they accept, and how they change.

use std::time::Duration;

use judging::ids::Timestamp;
use serde_json::{Value, json};

use super::records::{ContestAssembler, diff_writes, split_key};
use super::*;
use crate::contest::default_label;

const NOW: Timestamp = Timestamp(1_795_164_720_000);

fn demo(start: &str) -> String {
    format!(
        "id: demo\nname: Demo Contest\nstart_time: {start}\nduration: 5:00:00\nscoreboard_freeze_duration: 1:00:00\n\
         problems:\n  - {{id: hello, label: A, rgb: '#ff0000', color: red}}\n  - {{id: sums}}\n\
         teams:\n  - {{id: 1, name: First Team, organization: First University}}\n  - {{id: t2}}\n"
    )
}

#[test]
fn a_contest_is_read() {
    let text = demo("2026-11-20 09:00") + "time_zone: Europe/Berlin\nscoreboard_type: score\n";
    let [early, late] = diff_writes(None, &Contest::parse(&text, NOW).unwrap());
    let lines = early.into_iter().chain(late);
    let lines = Vec::from_iter(lines.map(|it| format!("{} {}", it.key, it.value)));
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn the_start_may_be_relative_to_now() {
    for (start, shift) in [
        ("now", 0),
        ("now+0:05:00", 300_000),
        ("now-1:00:00", -3_600_000),
    ] {
        let contest = Contest::parse(&demo(start), NOW).unwrap();
        assert_eq!(contest.schedule.start, Timestamp(NOW.0 + shift), "{start}");
    }
}

#[test]
fn all_errors_are_reported_at_once() {
    let text = "id: a b\nstart_time: tomorrow\nduration: 5:00\npenalty_time: -1\nlength: 1\nscoreboard_freeze_duration: 9:00:00\n\
                problems:\n  - {id: hello, label: A, rgb: red}\n  - {id: hello, label: A, colour: x}\n  - 3\n\
                teams: []\n";
    insta::assert_snapshot!(Contest::parse(text, NOW).unwrap_err().0.join("\n"), @r##"
    id must be 1 to 36 characters from A-Z a-z 0-9 _ . -, found "a b"
    start_time must be like 2026-11-20T09:00:00+01:00 or 2026-11-20 09:00 Europe/Berlin, found "tomorrow"
    duration must be like 5:00:00 or 5h, found "5:00"
    penalty_time must be whole minutes, found -1
    problems[0].rgb must be like "#ff0000", found "red"
    problems[1].colour is not a known key
    problems[2] must be a map, found 3
    problems: id "hello" is used more than once
    problems: label "A" is used more than once
    teams must be a non-empty list
    length is not a known key
    "##);
    let errors = Contest::parse(&demo("now").replace("1:00:00", "9h"), NOW).unwrap_err();
    insta::assert_snapshot!(errors, @"scoreboard_freeze_duration is longer than the contest");
    insta::assert_snapshot!(Contest::parse("", NOW).unwrap_err(), @"id is missing; start_time is missing; duration is missing; problems must be a non-empty list; teams must be a non-empty list");
    assert!(
        Contest::parse("a: b: c", NOW)
            .unwrap_err()
            .to_string()
            .contains("not valid YAML")
    );
}

#[test]
fn submission_is_admitted_from_the_start_until_before_the_end() {
    let contest = Contest::parse(&demo("now"), NOW).unwrap();
    let check =
        |team: &str, problem: &str, after_ms: i64, expected: Result<(), SubmissionRejection>| {
            let at = Timestamp(NOW.0 + after_ms);
            assert_eq!(
                contest.check_submission(&team.into(), &problem.into(), at),
                expected,
                "{team} {problem} {after_ms}"
            );
        };
    let hour = 3_600_000;
    check("1", "hello", 0, Ok(()));
    check("1", "hello", 5 * hour - 1, Ok(()));
    check("1", "hello", -1, Err(SubmissionRejection::NotStarted));
    check("1", "hello", 5 * hour, Err(SubmissionRejection::Over));
    check("1", "other", -1, Err(SubmissionRejection::NotStarted));
    check("2", "hello", 0, Err(SubmissionRejection::UnknownTeam));
    check("1", "other", 0, Err(SubmissionRejection::UnknownProblem));
    for (after_ms, phase) in [
        (-1, Phase::Before),
        (0, Phase::Running),
        (4 * hour, Phase::Frozen),
        (5 * hour, Phase::Over),
    ] {
        assert_eq!(contest.phase(Timestamp(NOW.0 + after_ms)), phase);
    }
}

#[test]
fn labels_continue_with_aa_after_z() {
    assert_eq!(
        [0, 25, 26, 27, 52, 702].map(default_label),
        ["A", "Z", "AA", "AB", "BA", "AAA"]
    );
}

fn minute(minute: i64) -> Timestamp {
    Timestamp(NOW.0 + minute * 60_000)
}

/// Returns the start, freeze and end in minutes from `NOW`.
fn minutes(contest: &Contest) -> [i64; 3] {
    let Schedule {
        start, freeze, end, ..
    } = contest.schedule;
    [start, freeze.unwrap(), end].map(|time| (time.0 - NOW.0) / 60_000)
}

fn edit(contest: &Contest, body: &Value, now: i64) -> Result<Contest, String> {
    let mut contest = contest.clone();
    let body = parse_json::<ContestBody>(body.to_string().as_bytes());
    let applied = body.and_then(|body| body.apply(&mut contest, minute(now)));
    applied.map(|()| contest).map_err(|it| it.to_string())
}

#[test]
fn pause_postpones_all_future_schedule_times() {
    let mut contest = Contest::parse(&demo("now+10m"), NOW).unwrap();
    let mut check = |action, now, expected, phase| {
        contest.schedule.apply_action(action, minute(now)).unwrap();
        assert_eq!(minutes(&contest), expected, "{action:?} at {now}");
        assert_eq!(contest.phase(minute(now + 1000)), phase, "{action:?}");
    };
    check(ScheduleAction::Pause, 5, [10, 250, 310], Phase::Before);
    check(ScheduleAction::Resume, 25, [30, 270, 330], Phase::Over);
    check(ScheduleAction::Start, 26, [26, 266, 326], Phase::Over);
    check(ScheduleAction::Pause, 100, [26, 266, 326], Phase::Running);
    check(ScheduleAction::Resume, 400, [26, 566, 626], Phase::Over);
    let extend = ScheduleAction::Extend(Duration::from_mins(10));
    check(extend, 500, [26, 576, 636], Phase::Over);
    check(extend, 576, [26, 576, 646], Phase::Over);
    check(ScheduleAction::Pause, 580, [26, 576, 646], Phase::Frozen);
    check(ScheduleAction::End, 590, [26, 576, 590], Phase::Over);
    let elapsed = contest.schedule.elapsed(minute(590));
    assert_eq!(elapsed.as_secs() / 60, 590 - 26 - 300 - 10);
    let admitted = contest.check_submission(&"1".into(), &"hello".into(), minute(200));
    assert_eq!(admitted, Err(SubmissionRejection::Paused));
}

#[test]
fn a_held_countdown_stays_held_when_the_start_moves() {
    let mut contest = Contest::parse(&demo("now+10m"), NOW).unwrap();
    contest
        .schedule
        .apply_action(ScheduleAction::Pause, NOW)
        .unwrap();
    for start in [15, 30] {
        let body = json!({"startTime": judging::times::format_time(minute(start))});
        let moved = edit(&contest, &body, 20).unwrap();
        assert_eq!(moved.phase(minute(100)), Phase::Before);
    }
}

#[test]
fn a_freeze_that_has_begun_never_moves() {
    let contest = Contest::parse(&demo("now"), NOW).unwrap();
    let longer = json!({"duration": "6h"});
    assert_eq!(
        minutes(&edit(&contest, &longer, 239).unwrap()),
        [0, 300, 360]
    );
    assert_eq!(
        minutes(&edit(&contest, &longer, 240).unwrap()),
        [0, 240, 360]
    );
    for body in [
        json!({"freezeTime": null}),
        json!({"freezeDuration": "10m"}),
    ] {
        assert!(edit(&contest, &body, 239).is_ok());
        let error = edit(&contest, &body, 240).unwrap_err();
        assert_eq!(error, "the freeze has begun, so it cannot be moved");
    }
    let mut thawed = contest;
    assert!(
        thawed
            .schedule
            .apply_action(ScheduleAction::Thaw, minute(299))
            .is_err()
    );
    thawed
        .schedule
        .apply_action(ScheduleAction::Thaw, minute(300))
        .unwrap();
    assert!(!thawed.schedule.hides_verdict(minute(250), minute(301)));
    let reopened = edit(&thawed, &longer, 301).unwrap();
    assert!(reopened.schedule.hides_verdict(minute(310), minute(999)));
}

#[test]
fn an_invalid_request_names_its_field() {
    let contest = Contest::parse(&demo("now"), NOW).unwrap();
    for (body, expected) in [
        (json!({"title": "x"}), "title: unknown field"),
        (json!({"name": " "}), "name must not be empty"),
        (json!({"name": "a\u{1b}[2J"}), "name must be one line"),
        (json!({"name": "a\u{202e}b"}), "name must be one line"),
        (
            json!({"endTime": "2020-01-01T00:00Z"}),
            "endTime must be after",
        ),
        (
            json!({"startTime": "2030-01-01 09:00"}),
            "startTime needs an offset",
        ),
        (json!({"duration": "5:00"}), "duration must be like"),
        (
            json!({"thawTime": "2020-01-01T00:00Z"}),
            "thawTime must not be",
        ),
        (json!({"scoring": "acm"}), "scoring: unknown variant"),
        (
            json!({"teams": [{"id": "a"}, {"id": "a"}]}),
            "teams[1].id is used twice",
        ),
        (
            json!({"teams": [{"id": "@jury"}]}),
            "teams[0].id must be 1 to 36",
        ),
        (
            json!({"problems": [{"id": "a", "rgb": "red"}]}),
            "problems[0].rgb",
        ),
    ] {
        let error = edit(&contest, &body, 0).unwrap_err();
        assert!(error.starts_with(expected), "{body}: {error}");
    }
}

#[test]
fn contest_round_trips_through_records_and_edits_write_only_changes() {
    let old = Contest::parse(&demo("now"), NOW).unwrap();
    let mut assembly = ContestAssembler::default();
    let body = json!({"duration": "6h", "teams": [{"id": "t2"}, {"id": "new"}]});
    let new = edit(&old, &body, 0).unwrap();
    for (from, to) in [(None, &old), (Some(&old), &new)] {
        for records::Write { key, value, .. } in diff_writes(from, to).concat() {
            assembly.apply_record(split_key(&key).1, &value).unwrap();
        }
        assert_eq!(assembly.contest(&to.id).as_ref(), Some(to));
    }
    let keys = diff_writes(Some(&old), &new)
        .concat()
        .into_iter()
        .map(|it| it.key);
    assert_eq!(
        Vec::from_iter(keys),
        ["demo/schedule", "demo/team/1", "demo/team/new"]
    );
}

#[test]
fn changed_contest_file_overrides_edits_only_in_the_changed_fields() {
    let file = |text: &str| ContestFile::parse(text.to_owned(), NOW).unwrap();
    let first = file(&demo("now"));
    let body = json!({
        "name": "Edited", "feedback": "full", "problems": [{"id": "hello"}, {"id": "added"}],
        "teams": [{"id": "1", "status": "hidden"}, {"id": "late"}],
    });
    let edited = edit(&first.merge(None, None, NOW), &body, 0).unwrap();
    assert!(!first.needs_applying(edited.file.as_ref(), true));

    let text = demo("now").replace("Demo Contest", "Renamed");
    let text = text.replace("duration: 5:00:00", "duration: 5:15:00");
    let second = file(&(text.replace("First Team", "Other") + "  - {id: t3}\n"));
    assert!(second.needs_applying(edited.file.as_ref(), true));
    let merged = second.merge(Some(&edited), Some(&first), minute(250));
    let settings = &merged.settings;
    assert_eq!(
        (&*settings.name, settings.feedback),
        ("Renamed", Feedback::Full)
    );
    assert_eq!(
        (minutes(&merged), &merged.problems),
        ([0, 240, 315], &edited.problems)
    );
    let teams = merged.teams.in_insertion_order().into_iter();
    let teams = Vec::from_iter(teams.map(|it| format!("{} {:?}", it.name, it.status)));
    assert_eq!(teams, ["Other Hidden", "late Ranked", "t3 Ranked"]);

    // Another gateway still has the first version. Only going back to it is a change.
    let mut first = first;
    for (sighting, is_due) in [
        (FileChangeSinceLastStart::Unchanged, false),
        (FileChangeSinceLastStart::Changed, true),
    ] {
        first.sighting = sighting;
        assert_eq!(first.needs_applying(merged.file.as_ref(), true), is_due);
    }
}

#[test]
fn an_invalid_file_still_names_its_problems() {
    let text = demo("now");
    assert!(!guess_problem_and_tenant_ids(&text.replace("5:00:00", "5:00")).contains("t2"));
    for (right, wrong) in [
        ("5:00:00", "5:00"),
        ("problems", "problem"),
        ("{id: sums}", "{id: sums"),
    ] {
        let words = guess_problem_and_tenant_ids(&text.replace(right, wrong));
        assert!(words.contains("hello") && words.contains("sums"), "{wrong}");
    }
}

#[test]
fn invalid_flags_and_lists_are_quoted_like_other_values() {
    let errors = Contest::parse("public: 7\nlanguages: 8", Timestamp(0)).unwrap_err();
    for expected in [
        "public must be true or false, found 7",
        "languages must be a list of names, found 8",
    ] {
        assert!(errors.0.iter().any(|it| it == expected), "{errors}");
    }
}

#[test]
fn parsing_and_importing_a_contest_file_give_the_same_contest() {
    let imported = |text: &str| {
        let overrides = imports::Overrides {
            now: NOW,
            ..Default::default()
        };
        let import = imports::Import::of_contest_file(text.as_bytes(), &overrides);
        import.notes.check().unwrap();
        let body = ContestBody {
            problems: Some(import.problems.into_iter().map(|it| it.entry).collect()),
            teams: Some(import.teams.into_iter().map(|it| it.body).collect()),
            ..import.contest
        };
        let mut contest = Contest::blank("");
        body.apply(&mut contest, NOW).map(|()| contest)
    };
    let text = demo("now") + "max_tries: '3'\nwindow: 1h\nrules: ' Be fair. '\nlanguages: [c, c]\n";
    let [file, import] = [
        Contest::parse(&text, NOW).unwrap(),
        imported(&text).unwrap(),
    ];
    assert_eq!(
        (file.settings, file.schedule, file.teams),
        (import.settings, import.schedule, import.teams)
    );
    assert!(Contest::diagnostics(&text).is_empty());
    for (valid, invalid) in [
        ("label: A", "label: ABCDEFGHIJKLMNO"),
        ("Demo Contest", &"n".repeat(201)),
        ("id: t2", "id: t2, groups: [1, 2, 3, 4, 5, 6, 7, 8, 9]"),
    ] {
        let text = text.replace(valid, invalid);
        assert!(Contest::parse(&text, NOW).is_ok());
        assert!(
            Contest::diagnostics(&text)[0].starts_with(&imported(&text).unwrap_err().to_string())
        );
    }
}
