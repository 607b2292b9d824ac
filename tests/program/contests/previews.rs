//! Previews, checks and warnings describe the results that people see. The model test compares
//! previews with their corrections.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT, in_minutes};
use crate::common::people::{Caller, admin};

fn preview(fixture: &ContestFixture, correction: &Value) -> Value {
    fixture.ok(
        &fixture.organiser,
        "POST contests/final/preview",
        correction,
    )
}

fn teams(list: &Value) -> Vec<&str> {
    let all = list.as_array().unwrap().iter();
    all.map(|one| one["team"].as_str().unwrap()).collect()
}

#[test]
fn a_team_that_is_hidden_or_disqualified_leaves_the_results() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"teams": [{"id": "otters", "name": "Wet Otters"}, {"id": "newts"}]}));
    fixture.judged(&fixture.otters, "otters", RIGHT);
    let with_status =
        |team, status| preview(&fixture, &json!({"team": {"id": team, "status": status}}));
    for status in ["hidden", "disqualified"] {
        let winner = with_status("otters", status);
        assert_eq!(teams(&winner["removed"]), ["otters"]);
        assert_eq!(teams(&winner["ranks"]), ["newts"]);
        let warning = winner["warnings"][1].as_str().unwrap();
        assert!(
            warning.starts_with("teams leave the scoreboard: Wet Otters (otters) with 1 solved")
        );
        let last = with_status("newts", status);
        assert_eq!(
            last["warnings"],
            json!(["teams leave the scoreboard: newts with 0 solved"])
        );
    }
    let guest = with_status("otters", "unranked");
    assert!(
        guest["warnings"]
            .to_string()
            .contains("(otters) from 1 to unranked")
    );

    let hide = json!({"status": "hidden"});
    fixture.ok(
        &fixture.organiser,
        "PATCH contests/final/teams/otters",
        &hide,
    );
    assert_eq!(teams(&with_status("otters", "ranked")["added"]), ["otters"]);
    assert_eq!(with_status("otters", "disqualified")["warnings"], json!([]));
}

#[test]
fn a_key_without_the_scope_read_gets_no_results_from_a_preview_or_a_warning() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    fixture.act("freeze");
    let id = fixture.judged(&fixture.otters, "otters", RIGHT);
    let line = "key add --tenant a --role service --scopes upload,judge";
    let key = Caller::of(&admin(&fixture.server.data(), line));
    let decision = json!({"type": "ignore", "submission": id, "reason": "Copied"});
    for correction in [
        json!({"removeTeam": "otters"}),
        json!({"decision": decision}),
    ] {
        let response = fixture.send(&key, "POST contests/final/preview", &correction);
        response.refused(403, "forbidden");
    }
    for (line, body) in [
        (
            "PATCH contests/final",
            json!({"penaltyMinutes": 1, "scoring": "ioi"}),
        ),
        ("POST decisions", decision),
        ("DELETE contests/final/teams/otters", Value::Null),
    ] {
        let warnings = fixture.ok(&key, line, &body)["warnings"].to_string();
        assert!(!warnings.contains("otters"), "{line}: {warnings}");
    }
}

#[test]
fn late_submissions_are_reported_until_they_are_admitted() {
    let fixture = ContestFixture::open();
    let teams = json!([{"id": "otters", "startedAt": in_minutes(-50)}, {"id": "newts"}]);
    fixture.create(&json!({"teams": teams, "window": "20m"}));
    let late = fixture.offer(&fixture.otters, "otters", RIGHT);
    late.refused(403, "contest_over");
    fixture.act("end");
    let list = fixture.get(&fixture.judge, "contests/final/late-submissions");
    let id = list["submissions"][0]["id"].as_str().unwrap();
    let named = format!("{id} by otters to problem A");
    let reports = || {
        let check = fixture.get(&fixture.organiser, "contests/final/check");
        let planned = preview(&fixture, &json!({"action": "finalise"}));
        let finalised = fixture.act("finalise");
        fixture.act("reopen");
        [check, planned, finalised].map(|report| report.to_string().contains(&named))
    };
    assert_eq!(reports(), [true; 3]);
    let line = format!("POST contests/final/late-submissions/{id}/admit");
    let admitted = fixture.ok(&fixture.judge, &line, &json!({"reason": "Power cut"}));
    fixture.await_verdict(admitted["admittedAs"].as_str().unwrap());
    assert_eq!(reports(), [false; 3]);
}
