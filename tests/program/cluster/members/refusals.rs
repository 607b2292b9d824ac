//! Every interface refuses an invalid submission with the same error code and message.

use std::process::Command;

use lapin::types::FieldTable;
use serde_json::{Value, json};

use super::replies::{properties, queue_name, send, wait_for_reply};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::wire::AmqpClient;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::packages::Package;
use crate::common::server::GAVEL;
use crate::common::waiting::within;

const CONTEST: &str = "
name: Refusals
duration: 1:00:00
problems: [{id: sum, label: A}]
teams: [{id: otters, name: Otters}]
";

/// Returns invalid submissions and their error codes. The problem and the language have defaults.
fn table() -> Vec<(Value, &'static str)> {
    let file = |name: &str, content: &str| json!({"name": name, "content": content});
    let entry = |contest: &str, team: &str| json!({"contest": contest, "team": team, "source": ""});
    vec![
        (
            json!({"language": "klingon", "source": ""}),
            "unknown_language",
        ),
        (json!({"problem": "no", "source": ""}), "unknown_problem"),
        (json!({}), "invalid_request"),
        (json!({"source": 7}), "invalid_request"),
        (json!({"files": {}}), "invalid_request"),
        (json!({"files": [7]}), "invalid_request"),
        (json!({"problem": null, "source": ""}), "invalid_request"),
        (json!({"language": null, "source": ""}), "invalid_request"),
        (json!({"priority": "now", "source": ""}), "invalid_request"),
        (json!({"files": [file(".a.py", "")]}), "invalid_file_name"),
        (
            json!({"language": "absent", "source": ""}),
            "language_unavailable",
        ),
        (json!({"source": "", "files": []}), "invalid_request"),
        (json!({"files": []}), "invalid_request"),
        (json!({"files": [{"name": "a.py"}]}), "invalid_request"),
        (
            json!({"files": [{"name": "a.py", "contentBase64": "%"}]}),
            "invalid_request",
        ),
        (json!({"files": [file("../a.py", "")]}), "invalid_file_name"),
        (
            json!({"files": [file("a.py", ""), file("a.py", "")]}),
            "invalid_file_name",
        ),
        (json!({"files": [file("a.py", "\u{0}")]}), "invalid_source"),
        (json!({"source": "\u{0}"}), "invalid_source"),
        (json!({"source": "x".repeat(200_000)}), "source_too_large"),
        (
            json!({"source": "", "contest": "running"}),
            "invalid_request",
        ),
        (entry("nowhere", "otters"), "unknown_contest"),
        (entry("running", "newts"), "unknown_team"),
        (entry("later", "otters"), "contest_not_started"),
        (entry("earlier", "otters"), "contest_over"),
        (
            json!({"problem": "slow", "contest": "running", "team": "otters", "source": ""}),
            "problem_not_in_contest",
        ),
    ]
}

fn whole(mut body: Value) -> Value {
    for (key, default) in [("problem", "sum"), ("language", "python3")] {
        if body.get(key).is_none() {
            body[key] = json!(default);
        }
    }
    body
}

/// Returns the error code and message that a producer receives.
fn refusal_of(wire: &AmqpClient, fixture: &Fixture, body: &Value) -> (String, String) {
    let queue = queue_name(fixture);
    wire.declare(&queue, FieldTable::default());
    // Like the route, the type says that it is no run.
    let typed = properties(fixture, &queue).with_type("submission.create.v1".into());
    send(wire, fixture, typed, body);
    let reply = wait_for_reply(wire, &queue, "rejected");
    let text = |field: &str| reply["error"][field].as_str().unwrap().to_owned();
    (text("code"), text("detail"))
}

/// A language whose interpreter is not installed.
const ABSENT: &str = r#"
id = "absent"
name = "Absent"
extensions = ["absent"]
source.default = "main.absent"
artifact = "sources"
programs.it = ["/nowhere/absent"]
version.args = ["{it}", "-V"]
entry = { kind = "file", label = "Main file" }
run.args = ["{it}", "{entry}"]
self_test.source = "nothing"
"#;

/// Returns the settings for all interfaces. An oversized source must still fit in a broker message,
/// which is limited to 256 KiB.
fn settings(fixture: &Fixture) -> Vec<(String, String)> {
    let languages = fixture.dir.join("languages").display().to_string();
    vec![
        ("GAVEL_HTTP_MAX_SOURCE".into(), "64KiB".into()),
        ("GAVEL_LANGUAGES_DIR".into(), languages),
        ("GAVEL_LANGUAGES_ONLY".into(), "absent,bash,python3".into()),
    ]
}

fn server(fixture: &Fixture) -> Member {
    std::fs::create_dir(fixture.dir.join("languages")).unwrap();
    std::fs::write(fixture.dir.join("languages/absent.toml"), ABSENT).unwrap();
    let contests = fixture.dir.join("contests");
    std::fs::create_dir(&contests).unwrap();
    for (id, start) in [
        ("earlier", "now-5:00:00"),
        ("running", "now-0:30:00"),
        ("later", "now+5:00:00"),
    ] {
        let text = format!("id: {id}\nstart_time: {start}{CONTEST}");
        std::fs::write(contests.join(format!("{id}.yaml")), text).unwrap();
    }
    let mut start = fixture.member("serve", "s1");
    start
        .arguments
        .extend(["--contests".to_owned(), contests.display().to_string()]);
    start.env = settings(fixture);
    let server = fixture.start(start);
    server.ready();
    within("all languages are tried out", WAIT_TIMEOUT * 5, || {
        !get(server.url(), "/piston/api/v2/runtimes")
            .text
            .contains("absent")
    });
    server
}

fn command(fixture: &Fixture, arguments: &[&str]) -> String {
    let mut command = Command::new(GAVEL);
    command
        .env_clear()
        .envs(std::env::vars().filter(|(name, _)| !name.starts_with("GAVEL_")));
    let output = command
        .args(arguments)
        .current_dir(&fixture.dir)
        .envs(settings(fixture))
        .env("XDG_CACHE_HOME", &fixture.dir)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Returns the error from `gavel judge`, if files and flags can express the submission.
fn judge(fixture: &Fixture, body: &Value) -> Option<String> {
    let is_plain = body["problem"] == "sum" && body.as_object()?.len() == 3;
    let language = body["language"].as_str().filter(|_| is_plain)?;
    let lone = body["source"].as_str().filter(|text| !text.contains('\0'));
    let lone = lone.map(|text| json!([{"name": "a.py", "content": text}]));
    let mut arguments = vec!["judge", "--language", language, "problems/sum"];
    for file in lone.as_ref().unwrap_or(&body["files"]).as_array()? {
        let name = file["name"].as_str().filter(|name| !name.contains('/'))?;
        std::fs::write(fixture.dir.join(name), file["content"].as_str()?).unwrap();
        arguments.push(name);
    }
    (arguments.len() > 4).then(|| command(fixture, &arguments))
}

/// Returns the error from `gavel verify`. Jury submissions follow the package rules instead, so
/// only the language error applies.
fn verify(fixture: &Fixture, body: &Value) -> Option<String> {
    (body["language"] == "absent").then(|| {
        Package::new(&fixture.dir, "jury", 64).testcase("secret/1", "1", "1");
        let accepted = fixture.dir.join("jury/submissions/accepted");
        std::fs::rename(accepted.join("sum.py"), accepted.join("sum.absent")).unwrap();
        command(fixture, &["verify", "--json", "jury"])
    })
}

#[test]
fn every_interface_refuses_with_the_same_code_and_message() {
    let fixture = Fixture::new();
    let server = server(&fixture);
    let wire = fixture.wire();
    let mut by_commands = 0;
    for (body, code) in table() {
        let body = whole(body);
        let shown: String = body.to_string().chars().take(200).collect();
        let response = post(server.url(), "/api/v1/submissions", &body, &[]).json();
        assert_eq!(response["code"], code, "{shown}: {response}");
        let text = response["message"].as_str().unwrap().to_owned();
        for message in judge(&fixture, &body)
            .into_iter()
            .chain(verify(&fixture, &body))
        {
            let line = format!("{text} ({code})");
            assert!(message.contains(&line), "{line:?} is not in {message}");
            by_commands += 1;
        }
        assert_eq!(
            refusal_of(&wire, &fixture, &body),
            (code.to_owned(), text),
            "{shown}"
        );
    }
    assert_eq!(by_commands, 7);

    let mut feed = Feed::connect(server.url());
    let nobodys = uuid::Uuid::now_v7().to_string();
    for (route, field, id, code) in [
        ("submissions", "submissionId", "7", "invalid_id"),
        (
            "submissions",
            "submissionId",
            &nobodys,
            "submission_not_found",
        ),
        ("contests", "contestId", "nowhere", "contest_not_found"),
    ] {
        let response = get(server.url(), &format!("/api/v1/{route}/{id}")).json();
        assert_eq!(response["code"], code);
        feed.send(&json!({"type": "subscribe", "payload": {field: id}}));
        let expected = json!({"code": code, "message": response["message"],
            "subscription": {field: id}});
        assert_eq!(feed.next().unwrap()["payload"], expected);
    }
}
