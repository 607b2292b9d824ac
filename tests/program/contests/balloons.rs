//! The role of balloon runners, and searches for balloons and accounts.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT};
use crate::common::people::{Caller, admin, try_admin};

#[test]
fn a_runner_delivers_balloons_and_otherwise_sees_what_a_spectator_does() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let data = fixture.server.data();
    let [runner, stranger] = ["a/runner", "stranger"]
        .map(|name| Caller::of(&admin(&data, &format!("user add {name} --role balloon"))));
    let with_team = try_admin(&data, "user add a/both --role balloon --team otters");
    assert!(!with_team.status.success());
    let id = fixture.judged(&fixture.otters, "otters", RIGHT);
    let question = json!({"text": "Why?"});
    fixture.ok(
        &fixture.otters,
        "POST contests/final/clarifications",
        &question,
    );
    fixture.act("freeze");
    fixture.judged(&fixture.newts, "newts", RIGHT);

    let deliver = "POST contests/final/balloons/otters/sum";
    fixture.ok(&runner, deliver, &Value::Null);
    assert_eq!(fixture.send(&stranger, deliver, &Value::Null).status, 403);
    let all = fixture.get(&runner, "contests/final/balloons")["balloons"].take();
    assert!(
        all[0]["deliveredBy"] == "runner" && all[1].is_null(),
        "{all}"
    );
    let page = fixture.get(&runner, "contests/final/balloons?limit=1");
    assert_eq!(page, json!({"balloons": all}));
    assert_eq!(fixture.get(&runner, "contests/final")["role"], "balloon");

    for path in [
        &format!("submissions/{id}"),
        "submissions",
        "submissions?contest=final",
        "contests/final/clarifications",
        "problems/sum",
    ] {
        assert_eq!(
            fixture.get(&runner, path),
            fixture.get(&fixture.guest, path)
        );
    }
    for line in [
        &format!("GET submissions/{id}/runs/1/input"),
        "GET contests/final/scoreboard?view=jury",
        "GET contests/final/audit",
        "POST contests/final/announcements",
        "POST contests/final/thaw",
        "POST rejudgings",
        "POST decisions",
        "POST submissions",
    ] {
        let body = if line.starts_with("GET") {
            &Value::Null
        } else {
            &question
        };
        assert_eq!(fixture.send(&runner, line, body).status, 403, "{line}");
    }
}

#[test]
fn balloons_and_accounts_are_filtered_before_they_are_paged() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"teams": [{"id": "otters", "location": "Café"}, {"id": "newts"}]}));
    let walk = |path: &str, list: &str, field: &str| {
        let mut found = Vec::new();
        let mut cursor = String::new();
        loop {
            let page = fixture.get(&fixture.organiser, &format!("{path}&limit=1{cursor}"));
            found.extend(page[list][0][field].as_str().map(str::to_owned));
            let Some(next) = page["nextCursor"].as_str() else {
                return found.join(" ");
            };
            assert!(page[list][0].is_object(), "{page}");
            cursor = format!("&cursor={next}");
        }
    };
    let post = |path: &str| fixture.ok(&fixture.organiser, &format!("POST {path}"), &Value::Null);
    let teams = |query: &str| {
        walk(
            &format!("contests/final/balloons?{query}"),
            "balloons",
            "team",
        )
    };
    fixture.judged(&fixture.newts, "newts", RIGHT);
    fixture.judged(&fixture.otters, "otters", RIGHT);
    post("contests/final/balloons/newts/sum");
    assert_eq!(teams("delivered=false"), "otters");
    assert_eq!(teams("search=CAFE"), "otters");
    assert_eq!(teams("search=newt"), "newts");
    assert_eq!(teams("search=cafe&delivered=true"), "");
    post("contests/final/balloons/otters/sum");
    assert_eq!(teams("delivered=true"), "otters newts");

    let names = |search: &str| walk(&format!("admin/users?search={search}"), "users", "name");
    post("contests/final/teams/otters/members/guest");
    post("admin/users/a/newt/disable");
    assert_eq!(names("a/BOS"), "boss");
    assert_eq!(names("otters"), "guest otter");
    assert_eq!(names("team"), "newt otter");
    assert_eq!(names("disabled"), "newt");
    assert_eq!(names("operator"), "");
}
