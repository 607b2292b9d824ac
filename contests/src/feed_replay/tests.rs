//! Feeds with the peculiarities of DOMjudge, PC², Kattis and the CDS.

use std::io::Write;

use serde_json::{Value, json};

use super::{Feed, FeedError, Standings};

const OLD: &str = include_str!("../../../fuzz/corpus/event_feed/2020-03.ndjson");
const SCORES: &str = include_str!("../../../fuzz/corpus/event_feed/scores.ndjson");
const EXPECTED_BOARD: &str = "Ötters 1 17, Newts 1 270";

fn score(feed: impl AsRef<[u8]>, at: &str) -> Result<Standings, FeedError> {
    Feed::read(feed.as_ref(), false)?.standings(at.parse().ok())
}

fn summary(standings: &Standings) -> String {
    let rows = standings.rows.iter();
    Vec::from_iter(rows.map(|it| format!("{} {} {}", it.team_name, it.num_solved, it.total_time)))
        .join(", ")
}

#[track_caller]
fn check(more: &[Value], expected: &str) -> Standings {
    let more = String::from_iter(more.iter().map(|it| format!("{it}\n")));
    let standings = score(format!("{OLD}{more}"), "").unwrap();
    assert_eq!(summary(&standings), expected);
    standings
}

fn event(kind: &str, data: Value) -> Value {
    json!({"type": kind, "id": data["id"], "data": data})
}

/// Returns a judgement of the first try of the otters.
fn judged(id: &str, result: Option<&str>) -> Value {
    event(
        "judgements",
        json!({"id": id, "submission_id": "s1", "judgement_type_id": result}),
    )
}

#[test]
fn standings_use_the_feeds_penalty_and_hidden_teams_and_ignore_the_freeze() {
    let standings = check(&[], EXPECTED_BOARD);
    assert!(standings.warnings.is_empty());
    let object = standings.to_json();
    assert_eq!(object["time"], "2027-01-09T21:10:00.000Z");
    assert_eq!(object["contest_time"], "5:00:00.000");
    let cell =
        json!({"problem_id": "sum", "num_judged": 3, "num_pending": 0, "solved": true, "time": 7});
    assert_eq!(object["rows"][0]["problems"][0], cell);
    let contest = json!({"duration": "5:00:01", "penalty_time": "0:30:00.000"});
    check(&[event("contest", contest)], "Newts 2 570, Ötters 1 37");
    check(
        &[event("teams", json!({"id": 1, "hidden": "true"}))],
        "Newts 1 270",
    );
}

#[test]
fn only_the_group_of_the_main_scoreboard_is_ranked() {
    let contest = json!({"duration": "5:00:00", "main_scoreboard_group_id": "late"});
    check(&[event("contest", contest)], "Ötters 1 27");
}

#[test]
fn the_newest_finished_and_valid_judgement_counts() {
    let new = judged("new", Some("YES"));
    let better = "Ötters 1 5, Newts 1 270";
    check(&[new.clone(), judged("j1", Some("WA"))], better);
    check(&[judged("j1", Some("YES"))], better);
    check(&[judged("new", None)], EXPECTED_BOARD);
    for key in ["valid", "current"] {
        let mut withdrawn = new.clone();
        withdrawn["data"][key] = false.into();
        check(&[new.clone(), withdrawn], EXPECTED_BOARD);
    }
    check(
        &[
            new,
            json!({"type": "judgements", "id": "new", "data": null}),
        ],
        EXPECTED_BOARD,
    );
    let standings = check(&[judged("new", Some("JE"))], "Ötters 1 7, Newts 1 270");
    assert_eq!(standings.rows[0].problems[0].num_pending, 1);
    assert_eq!(standings.warnings.len(), 1);
}

#[test]
fn objects_can_be_repeated_deleted_and_replaced() {
    assert_eq!(summary(&score(OLD.repeat(2), "").unwrap()), EXPECTED_BOARD);
    let deletion = json!({"type": "submissions", "id": "s4", "op": "delete", "data": {"id": "s3"}});
    check(&[deletion], "Newts 1 270, Ötters 0 0");
    let standings = check(&[event("teams", json!([{"id": "2"}]))], "2 1 270");
    assert_eq!(
        standings.warnings,
        ["skipped a submission of an unknown team (s1, and 2 more)"]
    );
}

#[test]
fn a_cutoff_is_a_contest_time_or_an_absolute_one() {
    for at in ["4:30:00", "8m", "2027-01-09T20:40Z"] {
        let standings = score(OLD, at).unwrap();
        assert_eq!(summary(&standings), "Ötters 1 17, Newts 0 0");
        assert_eq!(standings.to_json()["state"]["ended"], Value::Null);
    }
    assert_eq!(summary(&score(OLD, "4:30:01").unwrap()), EXPECTED_BOARD);
}

#[test]
fn the_best_score_counts_unless_the_feed_names_other_rules() {
    let standard = SCORES.replace("gavel-scoring", "unknown");
    assert_eq!(score(standard, "").unwrap().rows[0].score, Some(60.5));
    assert_eq!(score(SCORES, "").unwrap().rows[0].score, Some(90.5));
}

#[test]
fn malformed_line_is_an_error_unless_it_is_last_or_irrelevant() {
    for end in OLD.find('\n').unwrap()..OLD.len() {
        score(&OLD.as_bytes()[..end], "").unwrap();
    }
    let damaged = format!("{{\"type\":\"teams\",\"id\n{OLD}");
    assert!(matches!(
        score(&damaged, ""),
        Err(FeedError::Line { line: 1, .. })
    ));
    let skipped = Feed::read(damaged.as_bytes(), true)
        .unwrap()
        .standings(None);
    for standings in [skipped, score(damaged.replacen("teams", "runs", 1), "")] {
        let standings = standings.unwrap();
        assert_eq!(
            (&*summary(&standings), standings.warnings.len()),
            (EXPECTED_BOARD, 1)
        );
    }
    for other in ["", "<html>", &"[".repeat(100_000)] {
        assert!(matches!(score(other, ""), Err(FeedError::NoContest)));
    }
}

#[test]
fn feed_with_crlf_utf16_or_gzip_gives_the_same_standings() {
    let windows = format!("\u{feff}! saved\n{OLD}").replace('\n', "\r\n");
    let utf16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(OLD.as_bytes()).unwrap();
    for bytes in [windows.into_bytes(), utf16, gzip.finish().unwrap()] {
        assert_eq!(summary(&score(bytes, "").unwrap()), EXPECTED_BOARD);
    }
}

#[test]
fn feed_in_a_code_page_is_refused_with_its_line() {
    let line = 1 + OLD.lines().position(|it| it.contains('Ö')).unwrap();
    let bytes = Vec::from_iter(OLD.chars().filter_map(|it| u8::try_from(it).ok()));
    let refused = score(bytes, "").err().unwrap().to_string();
    assert!(refused.contains(&format!("line {line}")), "{refused}");
    assert!(refused.contains("save the feed as UTF-8"), "{refused}");
}
