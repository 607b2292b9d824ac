//! What ICPC Tools, live-v3 and `check-api.sh` need. Each need has a function, and they share one
//! contest that is over and still frozen.

use std::io::{Cursor, Read};

use judging::times::{parse_reltime, parse_time};
use serde_json::{Value, json};

use super::{COLLECTIONS, Client, contest, feed_path, submission};
use crate::common::http::post_bytes;
use crate::common::people::Caller;
use crate::contests::{ContestFixture, RIGHT, WRONG, merged};

#[test]
fn feed_has_the_properties_that_icpc_tools_and_live_v3_require() {
    let fixture = contest(&json!({}));
    let admin = Client::new(&fixture, &fixture.organiser);
    let public = Client::public(&fixture);
    fixture.judged(&fixture.otters, "otters", "if");
    fixture.judged(&fixture.otters, "otters", WRONG);
    fixture.act("freeze");
    the_data_server_posts_a_submission(&fixture, &admin);
    fixture.act("end");
    presentations_get_the_logos_of_organisations(&admin);
    the_resolver_gets_the_frozen_judgements(&admin, &public);
    compile_and_judge_errors_cost_no_penalty(&admin);
    the_feed_takes_basic_authentication(&fixture, &admin);
    a_token_resumes_at_the_next_line(&admin);
    an_unusable_token_gets_400(&admin, &public);
    for (admin, version) in [(admin.newest(), "2026-01"), (admin, "2023-06")] {
        the_version_is_two_levels_above_the_contest(&admin, version);
        the_feed_has_the_properties_that_icpc_tools_validate(&admin);
        the_feed_has_the_properties_that_live_v3_requires(&admin);
        access_lists_every_property_and_elements_have_addresses(&admin);
        collections_are_filtered_and_unknown_names_refused(&admin);
    }
}

fn the_data_server_posts_a_submission(fixture: &ContestFixture, admin: &Client) {
    let body = merged(
        submission(&[("a.sh", RIGHT)]),
        &json!({"team_id": "otters"}),
    );
    let response = admin.send("POST submissions", &body);
    assert_eq!(response.status, 201, "{response:?}");
    let made = response.json();
    let location = response.header("location").unwrap();
    assert_eq!(
        admin.get(location.strip_prefix("/api/contests/final/").unwrap()),
        made
    );
    assert_eq!(made.get("entry_point"), Some(&Value::Null));
    let mut archive =
        zip::ZipArchive::new(Cursor::new(download(admin, &made["files"][0]))).unwrap();
    assert_eq!(
        std::io::read_to_string(archive.by_name("a.sh").unwrap()).unwrap(),
        RIGHT
    );
    fixture.await_verdict(made["id"].as_str().unwrap());
}

fn presentations_get_the_logos_of_organisations(admin: &Client) {
    let image = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x40\0\0\0\x20";
    let path = "/api/v1/contests/final/teams/newts/logo";
    let (name, value) = &admin.who.0[0];
    let stored = post_bytes(
        &admin.url,
        path,
        image,
        "application/octet-stream",
        &[(name, value)],
    );
    assert_eq!(stored.status, 200, "{stored:?}");
    let logo = &admin.get("organizations/MIT")["logo"][0];
    assert_eq!(json!([logo["width"], logo["height"]]), json!([64, 32]));
    assert_eq!(download(admin, logo), image);
}

fn the_resolver_gets_the_frozen_judgements(admin: &Client, public: &Client) {
    requires(admin, "state", "started frozen ended");
    requires(admin, "contest", "scoreboard_freeze_duration");
    assert_eq!(admin.get("state")["thawed"], Value::Null);
    let verdicts = |client| {
        Vec::from_iter(
            objects(client, "judgements")
                .iter()
                .map(|it| it["judgement_type_id"].clone()),
        )
    };
    assert_eq!(verdicts(admin), ["CE", "WA", "AC"]);
    assert_eq!(verdicts(public), ["CE", "WA"]);
    let cell = json!({"problem_id": "sum", "num_judged": 2, "num_pending": 1, "solved": false});
    assert_eq!(
        public.get("scoreboard?group_id=north")["rows"][0]["problems"],
        json!([cell])
    );
    for id in [
        "winner",
        "gold-medal",
        "first-to-solve-sum",
        "group-winner-north",
    ] {
        let teams = [admin, public].map(|it| it.get(&format!("awards/{id}"))["team_ids"].take());
        assert_eq!(teams, [json!(["otters"]), json!([])], "{id}");
    }
}

fn compile_and_judge_errors_cost_no_penalty(admin: &Client) {
    for kind in objects(admin, "judgement-types") {
        let id = kind["id"].as_str().unwrap();
        assert_eq!(kind["penalty"], !["AC", "CE", "JE"].contains(&id));
        assert_eq!(kind["solved"], id == "AC");
    }
    let [old, new] = [admin, &admin.newest()].map(|it| it.get("scoreboard")["rows"].take());
    let minute = old[0]["problems"][0]["time"].as_u64().unwrap();
    assert_eq!(
        old[0]["score"],
        json!({"num_solved": 1, "total_time": minute + 20, "time": minute})
    );
    assert_eq!(
        new[0]["score"]["total_time"],
        format!("1:{}:00.000", minute - 40)
    );
    assert_eq!(
        new[1]["score"],
        json!({"num_solved": 0, "total_time": "0:00:00.000", "time": null})
    );
    assert_eq!(old[2], Value::Null, "a hidden team has no row");
    assert_eq!(admin.get("")["penalty_time"], 20);
    assert_eq!(admin.newest().get("")["penalty_time"], "0:20:00.000");
}

fn the_feed_takes_basic_authentication(fixture: &ContestFixture, admin: &Client) {
    assert!(admin.who.0[0].1.starts_with("Basic "));
    assert_eq!(
        admin.get("account"),
        json!({"id": "boss", "username": "boss", "type": "admin"})
    );
    Client::new(fixture, &Caller::basic("a/guest", "wrong")).refuses(401, &feed_path(None));
}

fn a_token_resumes_at_the_next_line(admin: &Client) {
    let lines = admin.events(None);
    for (index, line) in lines.iter().enumerate() {
        assert_eq!(admin.events(Some(line)), lines[index + 1..]);
    }
}

fn an_unusable_token_gets_400(admin: &Client, public: &Client) {
    let path = feed_path(admin.events(None).last());
    public.refuses(400, &path);
    admin.newest().refuses(400, &path);
    admin.refuses(400, &path.replacen("AAAA", "ABAA", 1));
    for query in [
        "since_token=",
        "since_token=999999",
        "since_id=999999",
        "since_id=xY-99_",
    ] {
        admin.refuses(400, &format!("event-feed?{query}"));
    }
}

fn the_version_is_two_levels_above_the_contest(client: &Client, version: &str) {
    let page = Caller::default().with("origin", "https://overlay.example");
    let get = |path| {
        page.send(
            &client.url,
            &format!("GET {}{path}", client.base),
            &Value::Null,
        )
    };
    for response in ["", "/"].map(get) {
        assert_eq!(response.json()["version"], version);
        assert_eq!(response.header("access-control-allow-origin"), Some("*"));
    }
    assert_eq!(get("/contests").json(), json!([client.get("")]));
}

fn the_feed_has_the_properties_that_icpc_tools_validate(admin: &Client) {
    requires(
        admin,
        "contest",
        "id name start_time duration scoreboard_type",
    );
    requires(
        admin,
        "languages",
        "id name entry_point_required extensions",
    );
    requires(
        admin,
        "problems",
        "id name label ordinal rgb test_data_count",
    );
    requires(admin, "groups", "id name");
    requires(admin, "organizations", "id name");
    requires(admin, "teams", "id name label organization_id group_ids");
    requires(
        admin,
        "submissions",
        "id team_id problem_id language_id time contest_time files",
    );
    assert_eq!(admin.column("problems", "test_data_count"), [3]);
}

fn the_feed_has_the_properties_that_live_v3_requires(admin: &Client) {
    requires(
        admin,
        "judgements",
        "id submission_id start_time start_contest_time",
    );
    requires(admin, "runs", "id judgement_id ordinal time contest_time");
}

fn access_lists_every_property_and_elements_have_addresses(admin: &Client) {
    let endpoints = admin.get("access")["endpoints"].take();
    for line in admin.events(None) {
        let kind = line["type"].as_str().unwrap();
        let listed = endpoints
            .as_array()
            .unwrap()
            .iter()
            .find(|it| it["type"] == kind);
        let listed = listed.unwrap()["properties"].as_array().unwrap();
        let mut names = line["data"].as_object().unwrap().keys();
        assert!(names.all(|it| listed.contains(&json!(it))), "{line}");
        if let Some(id) = line["id"].as_str() {
            assert_eq!(admin.get(&format!("{kind}/{id}")), line["data"]);
        }
    }
}

fn collections_are_filtered_and_unknown_names_refused(admin: &Client) {
    assert_eq!(
        admin.column("teams?organization_id=MIT&strict=1", "id"),
        ["newts"]
    );
    assert_eq!(
        admin
            .column("submissions?team_id=otters&problem_id=sum", "id")
            .len(),
        3
    );
    for query in ["team_id=newts&problem_id=sum", "team_id=otter", "team_id="] {
        assert_eq!(admin.get(&format!("submissions?{query}")), json!([]));
    }
    assert_eq!(admin.get("scoreboard?group_id=south")["rows"][0]["rank"], 1);
    admin.refuses(400, "scoreboard?group_id=west");
    admin.refuses(400, "teams?problem_id=sum");
    admin.refuses(404, "nothing");
    for kind in COLLECTIONS.iter().chain(&["nothing", "a/b/c"]) {
        admin.refuses(404, &format!("{kind}/XYZ_999"));
    }
}

fn objects(client: &Client, kind: &str) -> Vec<Value> {
    let lines = client
        .events(None)
        .into_iter()
        .filter(|it| it["type"] == kind && it["data"].is_object());
    let objects = Vec::from_iter(lines.map(|mut it| it["data"].take()));
    assert!(!objects.is_empty(), "the feed has no {kind}");
    objects
}

/// Asserts that each object of a type in the feed has these properties.
fn requires(client: &Client, kind: &str, names: &str) {
    for object in objects(client, kind) {
        for name in names.split(' ') {
            let is_valid = match object[name].as_str() {
                Some(text) if name.ends_with("contest_time") => parse_reltime(text).is_some(),
                Some(text) if name.ends_with("time") => parse_time(text).is_some(),
                _ => !object[name].is_null(),
            };
            assert!(is_valid, "{name}: {object}");
        }
    }
}

fn download(client: &Client, file: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    client
        .open(file["href"].as_str().unwrap())
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}
