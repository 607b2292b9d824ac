//! Uses marked secrets in every valid and invalid way, then searches for them wherever they must
//! not appear.

use std::process::{Command, Stdio};

use lapin::types::FieldTable;
use serde_json::{Value, json};

use super::tls::ask_listener;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::{Caller, admin, gavel};
use crate::common::waiting::within;

const MARK: &str = "MARKED-secret";
const SECRET: &str = "MARKED-secret-0123456789-0123456789";
/// A program that prints how often it finds the marker, as its first word.
const SNOOPS: &str =
    "echo found$(cat /proc/*/environ /proc/*/cmdline ./* 2>/dev/null | grep -ac 'MARKED[-]secret')";

fn output(line: &str) -> String {
    let output = Command::new("sh").args(["-c", line]).output().unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns the responses to requests that have a wrong or misplaced secret.
fn errors(url: &str, operator: &Caller) -> String {
    let wrong = format!("{MARK}-that-is-a-wrong-one");
    let nobody = Caller::default();
    let callers = [
        Caller::bearer(&wrong),
        Caller::bearer(&format!("a.b.{wrong}")),
        Caller::basic("admin", &wrong),
        Caller::basic(&wrong, "admin"),
        nobody.with("authorization", &wrong),
        nobody.with("cookie", &format!("gavel_session={wrong}")),
    ];
    let answers = callers.map(|who| who.get(url, "submissions"));
    let bodies = [
        ("session", json!({"name": "admin", "password": wrong})),
        ("session", json!(wrong)),
        ("admin/keys", json!({"token": MARK})),
        ("admin/users", json!({"name": "admin", "password": wrong})),
    ];
    let more =
        bodies.map(|(path, body)| operator.send(url, &format!("POST /api/v1/{path}"), &body));
    assert!(answers.iter().chain(&more).all(|it| it.status >= 400));
    format!("{answers:?}{more:?}")
}

/// Returns the response to a request for a snapshot with the credentials of a judgehost.
fn snapshot(fixture: &Fixture, server: &Member, operator: &Caller) -> String {
    let secret = std::fs::read_to_string(fixture.dir.join("secret")).unwrap();
    ask_listener(server, operator, &secret, "snapshot").1
}

/// Returns the process list while a client command uses the API key.
fn processes(url: &str, operator: &Caller) -> String {
    let id = operator.submit(url, &json!({"problem": "slow", "source": "sleep 17"}));
    let mut watching = gavel(&format!("watch {id} --url {url}"));
    let mut watching = watching
        .env("GAVEL_KEY", SECRET)
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    within("it watches", WAIT_TIMEOUT, || {
        operator.get(url, "system").json()["sessions"] == 1
    });
    let processes = output("cat /proc/[0-9]*/cmdline");
    watching.kill().unwrap();
    watching.wait().unwrap();
    processes
}

/// Starts a server with the most verbose logging and the key in its environment.
fn server(fixture: &Fixture) -> Member {
    let mut start = fixture.member("serve", "s1").set("log.filter=debug");
    start.env.push(("GAVEL_KEY".to_owned(), SECRET.to_owned()));
    let server = fixture.start(start);
    server.ready();
    server
}

#[test]
fn secrets_appear_in_no_log_response_or_stored_file() {
    let fixture = Fixture::new();

    let server = server(&fixture);
    let file = fixture.dir.join("marked");
    std::fs::write(&file, SECRET).unwrap();
    let url = server.url();
    let data = &server.start.data;
    let file = file.display();
    let wire = fixture.wire();
    let copies = format!("{}.copies", fixture.topology.prefix());
    wire.declare(&copies, FieldTable::default());
    wire.bind(&copies, &fixture.topology.exchange(), "#");
    wire.bind(&copies, &fixture.topology.stream_repair_exchange(), "");

    let given = [
        format!("init --password-file {file}"),
        format!("key add --role operator --token-file {file}"),
    ];
    let printed = json!(given.map(|line| admin(data, &line))).to_string();
    let user = admin(data, "user add ada");
    let key = admin(data, "key add");
    let (session, cookie) = Caller::signed_in(url, &user);
    let operator = Caller::bearer(SECRET);
    let basic = Caller::basic("admin", SECRET);
    for who in [&session, &Caller::of(&key), &basic, &operator] {
        let id = who.submit(url, &json!({"source": SNOOPS}));
        let events = json!(operator.follow(url, &id)).to_string();
        assert!(events.contains("found0"), "{events}");
    }

    let messages = std::iter::from_fn(|| wire.take(&copies))
        .flat_map(|(_, body)| body)
        .collect();
    let lists = ["admin/users", "admin/keys", "system", "whoami"].map(|it| basic.get(url, it).text);
    let metrics = || operator.send(url, "GET /metrics", &Value::Null).text;
    let store = output(&format!(
        "find {}/store -type f | xargs cat",
        data.display()
    ));
    // Each place comes with a text that must occur in it, which shows that it was really read.
    let places = [
        ("errors", "unauthorized", errors(url, &operator)),
        ("answers", "ada", lists.concat() + &printed),
        ("metrics", "gavel_logins", metrics()),
        (
            "the refusal of a snapshot",
            "only a gateway",
            snapshot(&fixture, &server, &operator),
        ),
        ("messages", "argon2", String::from_utf8(messages).unwrap()),
        ("the store", "argon2", store),
        ("processes", "watch", processes(url, &operator)),
        ("the log", "request answered", server.log()),
    ];
    let cookie = cookie
        .split(';')
        .next()
        .unwrap()
        .rsplit('/')
        .next()
        .unwrap();
    let secrets = [
        MARK,
        user["password"].as_str().unwrap(),
        &key["token"].as_str().unwrap()[13..],
        cookie,
        &basic.0[0].1[6..],
    ];
    for (place, expected, text) in places {
        assert!(text.contains(expected), "{place} without {expected}");
        assert_eq!(
            secrets.iter().find(|it| text.contains(**it)),
            None,
            "in {place}"
        );
    }
    wire.delete_queue(&copies);
}
