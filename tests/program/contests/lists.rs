//! Summaries, pages and filters of contests, teams, scoreboards and clarifications.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT};
use crate::common::people::Caller;

/// Reads a list in pages of two, and returns one field of its items.
fn listed(fixture: &ContestFixture, who: &Caller, path: &str, field: &str) -> String {
    let name = path.split('?').next().unwrap().rsplit('/').next().unwrap();
    let mut all = Vec::new();
    let mut cursor = String::new();
    loop {
        let page = who
            .get(fixture.url(), &format!("{path}&limit=2&cursor={cursor}"))
            .json();
        let items = page[name]
            .as_array()
            .unwrap_or_else(|| panic!("{path}: {page}"));
        assert!(items.len() <= 2);
        all.extend(
            items
                .iter()
                .map(|it| it[field].as_str().unwrap_or("-").to_owned()),
        );
        let Some(next) = page["nextCursor"].as_str() else {
            return all.join(" ");
        };
        cursor = next.to_owned();
    }
}

#[test]
fn lists_have_pages_and_filters_and_keep_hidden_teams_hidden() {
    let fixture = ContestFixture::open();
    let teams = json!([
        {"id": "otters", "name": "Ölfarbe", "organization": "Delft", "groups": ["north"]},
        {"id": "newts", "organization": "Delft"},
        {"id": "guests", "organization": "Bonn", "status": "unranked"},
        {"id": "testers", "organization": "Secret", "status": "hidden"},
    ]);
    fixture.create(&json!({"teams": teams}));
    let public = &Caller::default();
    let judge = &fixture.judge;
    for (who, path, field, expected) in [
        (public, "/final/teams?", "id", "guests newts otters"),
        (judge, "/final/teams?", "id", "guests newts otters testers"),
        (public, "/final/teams?search=OLF", "id", "otters"),
        (public, "/final/teams?search=secret", "id", ""),
        (public, "/final/teams?ids=testers,newts,x", "id", "newts"),
        (judge, "/final/teams?status=hidden", "id", "testers"),
        (public, "/final/affiliations?", "name", "Bonn Delft"),
        (
            judge,
            "/final/affiliations?view=jury",
            "name",
            "Bonn Delft Secret",
        ),
        (public, "/final/affiliations?kind=group", "name", "north"),
        (public, "?search=final&phase=running,frozen", "id", "final"),
        (public, "?search=final&phase=over&order=start", "id", ""),
        (public, "?mine=true", "id", ""),
    ] {
        assert_eq!(
            listed(&fixture, who, &format!("contests{path}"), field),
            expected,
            "{path}"
        );
    }
    let board = public
        .get(
            fixture.url(),
            "contests/final/scoreboard?organization=Delft&from=2",
        )
        .json();
    assert_eq!(
        json!([board["range"]["teamCount"], board["rows"][0]["teamId"]]),
        json!([2, "otters"])
    );
    check_summaries(&fixture);
    check_clarifications(&fixture);
    check_own_submissions(&fixture);
}

fn check_summaries(fixture: &ContestFixture) {
    let path = "contests/final?summary=true";
    let counts = |it: Value| {
        let listed = it["teams"].as_array().unwrap().len();
        json!([
            listed,
            it["teamCount"],
            it["rankedTeamCount"],
            it["hiddenTeamCount"]
        ])
    };
    assert_eq!(
        counts(fixture.newts.get(fixture.url(), path).json()),
        json!([1, 3, 2, 0])
    );
    let summary = fixture.organiser.get(fixture.url(), path);
    assert_eq!(counts(summary.json()), json!([0, 4, 2, 1]));
    let careful = fixture
        .organiser
        .with("If-Match", summary.header("etag").unwrap());
    for (body, status) in [
        (json!({"teams": [{"id": "only"}]}), 412),
        (json!({"name": "Renamed"}), 200),
        (json!({"name": "Late"}), 412),
    ] {
        assert_eq!(
            careful
                .send(fixture.url(), &format!("PATCH /api/v1/{path}"), &body)
                .status,
            status,
            "{body}"
        );
    }
    let added = fixture.ok(
        &fixture.organiser,
        "POST contests/final/teams?summary=true",
        &json!({"id": "new"}),
    );
    assert_eq!(counts(added), json!([1, 5, 3, 1]));
}

fn check_clarifications(fixture: &ContestFixture) {
    let path = "contests/final/clarifications";
    let otters = &fixture.otters;
    let newts = &fixture.newts;
    let judge = &fixture.judge;
    let ids = [(otters, "a"), (newts, "b"), (otters, "c"), (newts, "d")].map(|(who, text)| {
        let asked = fixture.ok(who, &format!("POST {path}"), &json!({"text": text}));
        asked["id"].as_str().unwrap().to_owned()
    });
    fixture.ok(
        judge,
        &format!("POST {path}/{}/answer", ids[0]),
        &json!({"text": "Yes", "public": true}),
    );
    let check = |who: &Caller, query: &str, expected: &str| {
        assert_eq!(
            listed(fixture, who, &format!("{path}?{query}"), "question"),
            expected,
            "{query}"
        );
    };
    check(newts, "", "d b a");
    check(newts, "team=otters", "");
    check(newts, "search=yes", "a");
    check(judge, "team=otters", "c a");
    check(judge, "unanswered=true", "d c b");
    judge.send(
        fixture.url(),
        &format!("DELETE /api/v1/{path}/{}", ids[1]),
        &Value::Null,
    );
    check(newts, "", "d a");
    let counts = [judge, newts, &Caller::default()]
        .map(|who| who.get(fixture.url(), path).json()["unansweredCount"].take());
    assert_eq!(counts, [2, 1, 0]);
}

/// A contestant is told of its team's submissions, whoever sends them.
fn check_own_submissions(fixture: &ContestFixture) {
    let mut feed = fixture.newts.feed(fixture.url()).unwrap();
    let topic = json!({"contestId": "final", "submissions": true});
    feed.send(&json!({"type": "subscribe", "payload": topic}));
    feed.send(&json!({"type": "ping"}));
    feed.until("pong");
    for team in ["otters", "newts"] {
        assert_eq!(fixture.offer(&fixture.organiser, team, RIGHT).status, 202);
    }
    assert_eq!(feed.next().unwrap()["payload"]["team"], "newts");
}
