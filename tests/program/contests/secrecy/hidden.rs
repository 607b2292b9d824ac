//! Two contests that differ in their other teams look the same to a team that has not started, and
//! to everybody but staff while the scoreboard is hidden.

use serde_json::json;

use super::{Transcript, ask_contest_api, ask_everything, normalise, subscribe};
use crate::common::people::Caller;
use crate::contests::{ContestFixture, RIGHT, WRONG};

/// Lets the rival submit and adds `more` teams. Returns all that `who` then receives.
fn observe(fixture: &ContestFixture, who: &Caller, source: &str, more: usize) -> Transcript {
    let mut feed = who.feed(fixture.url()).unwrap();
    for topic in ["updates", "submissions"] {
        subscribe(&mut feed, &json!({"contestId": "final", topic: true}));
    }
    let mut messages = Vec::new();
    for compact in [false, true] {
        subscribe(
            &mut feed,
            &json!({"contestId": "final", "compact": compact}),
        );
        messages.extend(feed.until("error"));
    }
    let id = fixture.judged(&fixture.otters, "otters", source);
    for _ in 0..more {
        let team = json!({"id": uuid::Uuid::now_v7(), "name": "Rival", "groups": ["north"]});
        fixture.ok(&fixture.organiser, "POST contests/final/teams", &team);
    }
    subscribe(&mut feed, &json!({"submissionId": id}));
    messages.extend(feed.until("error"));
    let mut transcript = Transcript::new();
    ask_contest_api(fixture, who, &id, &mut transcript);
    subscribe(&mut feed, &json!({"contestId": "final"}));
    messages.extend(feed.until("error"));
    transcript.insert("messages".to_owned(), messages);
    ask_everything(fixture, who, &[id], &mut transcript);
    transcript
        .values_mut()
        .flatten()
        .for_each(|it| normalise("", it));
    transcript
}

/// Returns what a waiting team, a started team and the public receive.
fn play(source: &str, more: usize) -> [Transcript; 3] {
    let fixture = ContestFixture::open();
    let teams = json!([
        {"id": "otters", "name": "Rival", "organization": "Rival School", "groups": ["Rivals"],
            "extraTime": format!("{more}m")},
        {"id": "newts", "groups": ["north"]},
    ]);
    fixture.create(&json!({
        "teams": teams, "window": "1h", "maxTries": 9, "languages": ["bash"], "medals": {"gold": 1},
        "problems": [{"id": "sum", "label": "Spoiler"}],
    }));
    fixture.ok(&fixture.otters, "POST contests/final/clock", &json!({}));
    fixture.ok(
        &fixture.judge,
        "POST contests/final/announcements",
        &json!({"text": "Spoiler"}),
    );
    let waiting = observe(&fixture, &fixture.newts, source, more);
    fixture.edit(&json!({"scoreboardVisibility": "staff"}));
    fixture.ok(&fixture.newts, "POST contests/final/clock", &json!({}));
    let started = observe(&fixture, &fixture.newts, source, more);
    [
        waiting,
        started,
        observe(&fixture, &Caller::default(), source, more),
    ]
}

#[test]
fn a_team_never_sees_other_teams_and_sees_problems_only_after_its_start() {
    let both = play(RIGHT, 0).into_iter().zip(play(WRONG, 1));
    for ((one, other), has_started) in both.zip([false, true, false]) {
        assert_eq!(json!(one).to_string().contains("Spoiler"), has_started);
        for (request, seen) in one {
            assert_eq!(seen, other[&request], "{request}");
            let text = json!(seen).to_string();
            let is_schema = request.contains("api.json");
            assert!(
                is_schema || !text.contains("Rival") && !text.contains("\"otters\""),
                "{request}: {text}"
            );
            assert!(
                is_schema || has_started || !text.contains("\"sum\""),
                "{request}: {text}"
            );
        }
    }
}
