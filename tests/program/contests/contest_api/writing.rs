//! Starting, submitting, clarifying and thawing through the Contest API.

use serde_json::{Value, json};

use super::{Client, contest, submission};
use crate::contests::{ContestFixture, RIGHT, in_minutes, merged};

#[test]
fn each_caller_changes_only_what_its_capabilities_allow() {
    let fixture = contest(&json!({"startTime": in_minutes(60), "freezeDuration": "5h"}));
    let [admin, judge, team, other_team] = [
        &fixture.organiser,
        &fixture.judge,
        &fixture.otters,
        &fixture.newts,
    ]
    .map(|who| Client::new(&fixture, who));
    let public = Client::public(&fixture);
    for (client, expected) in [
        (&public, json!([])),
        (&team, json!(["team_submit", "team_clar"])),
        (&team.newest(), json!(["team_submit", "post_clar"])),
        (&judge, json!(["admin_clar"])),
    ] {
        assert_eq!(client.get("access")["capabilities"], expected);
    }
    for line in ["PATCH ", "POST submissions", "POST clarifications"] {
        public.expect(401, line, &json!({}));
    }
    admin.expect(405, "POST teams", &json!({}));
    patch(&judge, 403, &json!({"start_time": null}));
    set_the_start(&admin);
    fixture.act("start");
    patch(&admin, 403, &json!({"start_time": in_minutes(5)}));
    submit(&fixture, &team, &other_team);
    clarify(&judge, &team, &other_team);
    thaw(&fixture, &admin, &public);
    hide_a_problem(&fixture, &admin, &public);
}

fn patch(client: &Client, status: u16, body: &Value) -> Value {
    client.expect(status, "PATCH ", &merged(json!({"id": "final"}), body))
}

fn set_the_start(admin: &Client) {
    let start = in_minutes(5);
    for body in [
        json!({}),
        json!({"id": "other", "start_time": start}),
        json!({"start_time": "soon"}),
        json!({"start_time": start, "name": "New"}),
        json!({"start_time": start, "countdown_pause_time": "0:01:00"}),
    ] {
        patch(admin, 400, &body);
    }
    patch(admin, 403, &json!({"start_time": in_minutes(0)}));
    let before = admin.get("");
    let held = json!({"start_time": null, "countdown_pause_time": "0:00:10.000"});
    for change in [held, json!({"start_time": start})] {
        let expected = merged(before.clone(), &change);
        assert_eq!(patch(admin, 200, &change), expected);
        assert_eq!(admin.get(""), expected);
    }
}

fn submit(fixture: &ContestFixture, team: &Client, other_team: &Client) {
    let body = submission(&[("src/a.sh", RIGHT), ("__MACOSX/src/._a.sh", "\0")]);
    let data = &body["files"][0]["data"];
    for (status, change) in [
        (400, json!({"id": "7"})),
        (400, json!({"files": []})),
        (400, json!({"files": [{"data": "ZWNobw=="}]})),
        (
            400,
            json!({"files": [{"data": data, "mime": "text/plain"}]}),
        ),
        (400, json!({"language_id": null})),
        (403, json!({"team_id": "newts"})),
        (403, json!({"time": in_minutes(0)})),
        (413, submission(&[("a.sh", &" ".repeat(20 << 20))])),
        (
            422,
            json!({"files": [{"data": data.as_str().unwrap()[..40]}]}),
        ),
        (422, json!({"problem_id": "spare"})),
        (422, json!({"language_id": "none"})),
    ] {
        team.expect(status, "POST submissions", &merged(body.clone(), &change));
    }
    let named = merged(body.clone(), &json!({"entry_point": "a.sh"}));
    let made = team.expect(201, "POST submissions", &named);
    assert_eq!(made["entry_point"], "a.sh");
    let id = made["id"].as_str().unwrap();
    fixture.await_verdict(id);
    other_team.refuses(403, &format!("submissions/{id}/files"));
    let neutral = merged(made.clone(), &json!({"entry_point": null, "files": []}));
    assert_eq!(other_team.get("submissions"), json!([neutral]));

    let past = merged(body, &json!({"team_id": "newts", "time": made["time"]}));
    let past = Client::new(fixture, &fixture.operator).expect(201, "POST submissions", &past);
    assert_eq!(past["contest_time"], made["contest_time"]);
    fixture.await_verdict(past["id"].as_str().unwrap());
}

fn clarify(judge: &Client, team: &Client, other_team: &Client) {
    let post = |client: &Client, status, more: Value| {
        client.expect(
            status,
            "POST clarifications",
            &merged(json!({"text": "Yes"}), &more),
        )
    };
    let asked = post(
        team,
        201,
        json!({"text": "Is 0\nallowed?", "problem_id": "sum"}),
    );
    let id = &asked["id"];
    post(team, 403, json!({"from_team_id": "newts"}));
    post(team, 400, json!({"to_team_id": "newts"}));
    post(other_team, 400, json!({"reply_to_id": id}));
    post(
        judge,
        400,
        json!({"reply_to_id": id, "to_team_id": "newts"}),
    );
    post(judge, 400, json!({"to_team": "newts"}));
    post(judge, 400, json!({"to_group_ids": ["north"]}));
    let answer = post(
        &judge.newest(),
        201,
        json!({"reply_to_id": id, "to_team_ids": ["otters"]}),
    );
    assert_eq!(team.newest().get("clarifications"), json!([asked, answer]));
    assert_eq!(
        team.column("clarifications?from_team_id=", "to_team_id"),
        ["otters"]
    );
    assert_eq!(other_team.get("clarifications"), json!([]));
    post(judge, 201, json!({"reply_to_id": id}));
    assert_eq!(
        other_team.column("clarifications", "text"),
        ["> Is 0\n> allowed?\n\nYes"]
    );
    assert!(
        !other_team
            .get("clarifications")
            .to_string()
            .contains("otters")
    );
}

fn thaw(fixture: &ContestFixture, admin: &Client, public: &Client) {
    let thaw = |status, minutes| {
        patch(
            admin,
            status,
            &json!({"scoreboard_thaw_time": in_minutes(minutes)}),
        )
    };
    thaw(403, 0);
    fixture.act("end");
    fixture.act("finalise");
    thaw(204, 60);
    assert_eq!(public.get("judgements"), json!([]));
    assert_eq!(
        thaw(200, 0)["scoreboard_thaw_time"],
        public.get("state")["thawed"]
    );
    assert_eq!(
        public.column("judgements", "judgement_type_id"),
        ["AC", "AC"]
    );
    thaw(403, 60);
}

/// A public contest describes a problem only to those who may read it. An upcoming contest hides it
/// from them too.
fn hide_a_problem(fixture: &ContestFixture, admin: &Client, public: &Client) {
    let team = Client::new(fixture, &fixture.otters);
    assert_eq!(public.column("problems", "time_limit"), [Value::Null]);
    assert_eq!(team.column("problems", "time_limit"), [1.0]);
    fixture.create(&json!({"id": "next", "startTime": in_minutes(60)}));
    assert_eq!(team.column("problems", "time_limit"), [Value::Null]);
    assert_eq!(admin.column("problems", "time_limit"), [1.0]);
}
