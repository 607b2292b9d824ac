//! Participation, the ids of removed teams, and the ids that an import keeps.

use serde_json::{Value, json};

use super::{ContestFixture, WRONG};
use crate::common::http::post_bytes;
use crate::common::packages::zipped;
use crate::common::people::{Caller, admin, assert_disconnected};
use crate::common::rejudging::expect;

fn upload(fixture: &ContestFixture, path: &str, file: impl AsRef<[u8]>) -> Value {
    let path = format!("/api/v1/{path}");
    let headers = fixture.organiser.headers();
    expect(
        200,
        post_bytes(
            fixture.url(),
            &path,
            file.as_ref(),
            "application/octet-stream",
            &headers,
        ),
    )
}

#[test]
fn an_account_plays_for_its_team_in_one_contest() {
    let mut fixture = ContestFixture::open();
    fixture.create(&json!({"teams": []}));
    fixture.create(
        &json!({"id": "other", "problems": [], "teams": [{"id": "owls"}, {"id": "otters"}]}),
    );
    let path = "contests/final/import-teams?columns=team,login";
    let report = upload(&fixture, path, "Wer,Kennung\nOwls,ada\nOwls,otter\n```");
    assert_eq!(report["teams"].as_array().unwrap().len(), 1);
    let ada = Caller::of(&report["accounts"][0]);
    let copy = json!({"id": "copy", "name": "Copy", "startTime": "2999-01-01T00:00:00Z",
        "problems": [], "public": true});
    fixture.ok(
        &fixture.operator,
        "POST contests/final/clone?teams=true",
        &copy,
    );
    fixture.restart();
    let change = |line: &str, body: Value| fixture.ok(&fixture.organiser, line, &body);
    let teams = |who: &Caller| {
        let own = |id: &str| fixture.get(who, &format!("contests/{id}"))["ownTeam"].take();
        json!(["final", "other", "copy"].map(own))
    };
    let user = change("PATCH admin/users/a/ada", json!({"role": "user"}));
    let memberships = ["final", "copy"].map(|id| json!({"contest": id, "team": "owls"}));
    for view in [user, fixture.get(&ada, "whoami")] {
        assert_eq!(json!([view["role"], view["team"]]), json!(["user", null]));
        assert_eq!(view["participations"], json!(memberships));
    }
    assert_eq!(teams(&ada), json!(["owls", null, "owls"]));
    assert_eq!(teams(&fixture.otters), json!(["owls", "otters", "owls"]));

    let source = format!(
        "submissions/{}/source",
        fixture.judged(&fixture.otters, "owls", WRONG)
    );
    assert_eq!(ada.get(fixture.url(), &source).status, 200);
    let mut feed = ada.feed(fixture.url()).unwrap();
    feed.follow_contest("final", 0);
    feed.next().unwrap();
    change("DELETE contests/final/teams/owls/members/ada", Value::Null);
    assert_disconnected(feed);
    assert_ne!(ada.get(fixture.url(), &source).status, 200);
    fixture.offer(&ada, "owls", WRONG).refused(403, "forbidden");
    change("DELETE admin/users/a/ada", Value::Null);
    let namesake = Caller::of(&admin(&fixture.server.data(), "user add a/ada"));
    change("POST contests/other/teams/owls/members/ada", Value::Null);
    assert_eq!(teams(&namesake), json!([null, "owls", null]));
    change("PATCH admin/users/a/ada", json!({"team": "otters"}));
    assert_eq!(teams(&namesake), json!([null, "owls", null]));

    change("DELETE contests/final/teams/owls", Value::Null);
    change("POST contests/final/teams", json!({"id": "owls"}));
    assert_eq!(
        change("GET contests/final/teams/owls/members", Value::Null),
        json!({"members": []})
    );
}

#[test]
fn a_different_team_cannot_take_an_id_that_has_a_history() {
    let mut fixture = ContestFixture::open();
    let file = |teams: &str| {
        format!(
            "id: final\ntenant: a\nstart_time: now-1:00:00\nduration: 5h\nproblems: [{{id: sum}}]\nteams: [{teams}]"
        )
    };
    fixture.restart_with(&file("{id: otters, name: Otters}, {id: newts}, {id: idle}"));
    fixture.judged(&fixture.otters, "otters", WRONG);
    fixture.ok(
        &fixture.newts,
        "POST contests/final/clarifications",
        &json!({"text": "Why?"}),
    );
    fixture.restart_with(&file("{id: newts}, {id: idle}"));
    fixture.restart_with(&file("{id: otters, name: Larks}, {id: newts}, {id: idle}"));
    let warnings = fixture.get(&fixture.operator, "contests")["warnings"].to_string();
    assert!(warnings.contains("the removed team Otters"), "{warnings}");
    let check = fixture.get(&fixture.organiser, "contests/final/check");
    let mut findings = check["findings"].as_array().unwrap().iter();
    let left_out = findings.find(|it| it["code"] == "team_id_reused");
    assert_eq!(left_out.unwrap()["severity"], "error", "{check}");
    fixture.edit(&json!({"teams": []}));
    for (id, statuses) in [
        ("otters", [409; 2]),
        ("newts", [409; 2]),
        ("idle", [201, 200]),
    ] {
        let who = &fixture.organiser;
        let team = json!({"id": id, "name": "Larks"});
        let added = fixture.send(who, "POST contests/final/teams", &team);
        let listed = fixture.send(who, "PATCH contests/final", &json!({"teams": [team]}));
        assert_eq!([added.status, listed.status], statuses, "{id}");
    }
    let report = upload(
        &fixture,
        "contests/final/import-teams",
        "Team,School\nOtters,South",
    );
    assert_ne!(report["teams"][0]["id"], "otters");
    let restored = fixture.edit(&json!({"teams": [{"id": "otters"}]}));
    assert_eq!(restored["teams"][0]["name"], "Otters");
}

#[test]
fn imported_ids_come_out_of_the_contest_api_and_the_results() {
    let fixture = ContestFixture::open();
    let dir = tempfile::tempdir().unwrap();
    let team = |id: &str, name: &str| {
        json!({"id": id, "icpc_id": format!("87{id}"), "label": format!("L{id}"), "name": "Otters",
            "display_name": name, "organization_id": format!("I-{id}"), "group_ids": [id], "hidden": false})
    };
    let organization = |id| json!({"id": id, "icpc_id": "5", "name": "KU", "formal_name": "Kessel", "country": "NLD"});
    let group = |id| json!({"id": id, "icpc_id": id, "name": "South West", "type": "site"});
    let lists = [
        ("teams", json!([team("1", "zero"), team("2", "Ärger")])),
        (
            "organizations",
            json!([organization("I-1"), organization("I-2")]),
        ),
        ("groups", json!([group("1"), group("2")])),
        (
            "contest",
            json!({"name": "C", "start_time": "2020-01-01T09:00:00Z", "duration": "5h"}),
        ),
    ];
    for (name, data) in &lists {
        std::fs::write(dir.path().join(format!("{name}.json")), data.to_string()).unwrap();
    }
    let report = upload(&fixture, "contest-imports", zipped(dir.path(), ""));
    assert_eq!(report["warnings"], json!([]));
    let id = report["contest"].as_str().unwrap();
    let get = |path: &str| {
        let line = format!("GET /api/contests/{id}/{path}");
        expect(
            200,
            fixture.organiser.send(fixture.url(), &line, &Value::Null),
        )
    };
    for (name, data) in &lists[..3] {
        assert_eq!(get(name), *data);
    }
    assert_eq!(
        get("scoreboard?group_id=2")["rows"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    get("awards/group-winner-2");
    let tsv = fixture
        .organiser
        .get(fixture.url(), &format!("contests/{id}/exports/results.tsv"))
        .text;
    let ids = Vec::from_iter(tsv.lines().filter_map(|it| it.split('\t').next()));
    assert_eq!(ids, ["results", "872", "871"]);
}

#[test]
fn only_the_results_for_staff_have_logins_and_student_numbers_until_an_erasure() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"teams": []}));
    let sheet =
        "Team,Login,Student ID,Class\nOwls,ada,2027/17,7b\nOwls,otter,20270002,7b\nRooks,bob,,7c";
    upload(&fixture, "contests/final/import-teams", sheet);
    let people = |query: &str| {
        let path = format!("contests/final/exports/results.csv{query}");
        let text = fixture.judge.get(fixture.url(), &path).text;
        let rows = csv::Reader::from_reader(text.as_bytes()).into_records();
        let tails = rows.map(|row| {
            let row = row.unwrap();
            [&row[4]]
                .into_iter()
                .chain(row.iter().skip(12))
                .collect::<Vec<_>>()
                .join("|")
        });
        Vec::from_iter(tails)
    };
    assert_eq!(people(""), ["7b|ada, otter|'2027/17, 20270002", "7c|bob|"]);
    assert_eq!(people("?frozen=true"), ["7b", "7c"]);
    for path in ["", "/scoreboard", "/teams", "/audit"] {
        let view = fixture.get(&fixture.judge, &format!("contests/final{path}"));
        assert!(!view.to_string().contains("20270002"), "{path}");
    }
    let own = fixture.otters.get(fixture.url(), "users/otter/export").text;
    assert!(own.contains("20270002"));
    fixture.ok(&fixture.organiser, "POST users/otter/erase", &Value::Null);
    assert_eq!(people(""), ["7b|ada|'2027/17", "7c|bob|"]);
}
