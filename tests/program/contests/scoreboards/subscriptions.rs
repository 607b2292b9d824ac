//! Subscriptions on the WebSocket: resuming, pieces, and the responses to wrong parameters.

use serde_json::{Value, json};

use super::http::solve;
use super::start;
use crate::common::feed::{Feed, types};
use crate::common::http::get;
use crate::common::people::Caller;

const BOARD: &str = "/api/v1/contests/big/scoreboard";

fn subscribe(url: &str, payload: &Value) -> Feed {
    let mut feed = Feed::connect(url);
    feed.send(&json!({"type": "subscribe", "payload": payload}));
    feed
}

#[test]
fn a_scoreboard_resumed_with_the_number_of_a_verdict_is_not_stale() {
    let (_dir, server) = start(5, 1, &Value::Null);
    let url = server.url();
    let anyone = Caller::default();
    let id = solve(&anyone, url, "t3");
    let since = anyone.follow(url, &id).pop().unwrap()["seq"].take();
    let mut feed = subscribe(url, &json!({"contestId": "big", "since": since}));
    let standings = feed.next().unwrap()["payload"]["standings"].take();
    assert_eq!(standings, get(url, BOARD).json());
}

#[test]
fn a_cursor_from_http_gives_only_later_changes_until_the_server_restarts() {
    let (_dir, mut server) = start(5, 1, &Value::Null);
    let anyone = Caller::default();
    solve(&anyone, server.url(), "t3");
    let board = get(server.url(), BOARD);
    let topic = json!({"contestId": "big", "cursor": board.header("x-gavel-cursor")});
    let first = |url: &str| subscribe(url, &topic).next().unwrap()["payload"].take();
    assert_eq!(first(server.url())["rows"], json!([]));
    let body = json!({"contest": "big", "team": "t1", "problem": "p0"});
    let mut feed = subscribe(server.url(), &topic);
    feed.next();
    anyone.submit(server.url(), &body);
    feed.next();
    let rows = first(server.url())["rows"].take();
    assert_eq!((&rows[0]["teamId"], &rows[1]), (&json!("t1"), &Value::Null));
    server.kill();
    server.start_again();
    assert_eq!(first(server.url())["kind"], "snapshot");
}

#[test]
fn snapshots_and_deltas_of_2000_teams_come_in_pieces_of_the_requested_size() {
    const MAX_MESSAGE_BYTES: usize = 1 << 20;
    let (_dir, server) = start(2000, 12, &Value::Null);
    let mut feed = subscribe(
        server.url(),
        &json!({"contestId": "big", "pieceBytes": MAX_MESSAGE_BYTES}),
    );
    let mut update = || {
        let mut rows = Vec::new();
        loop {
            let message = feed.next().unwrap();
            assert!(message.to_string().len() <= MAX_MESSAGE_BYTES);
            let payload = &message["payload"];
            let board = payload.get("standings").unwrap_or(payload);
            rows.extend(board["rows"].as_array().unwrap().iter().cloned());
            if payload["more"] != true {
                return json!(rows);
            }
        }
    };
    assert!(update() == get(server.url(), BOARD).json()["rows"]);
    let body = json!({"contest": "big", "team": "t7", "problem": "p0", "source": "echo 1"});
    Caller::default().submit(server.url(), &body);
    // The first accepted submission changes the rank of every other team.
    let rows = std::iter::repeat_with(update).find(|rows| rows[0]["numSolved"] == 1);
    assert!(rows.unwrap() == get(server.url(), BOARD).json()["rows"]);
}

#[test]
fn errors_name_their_subscription() {
    let (_dir, server) = start(2, 1, &Value::Null);
    let check = |name: Value, options: Value, code: &str| {
        let mut payload = name.clone();
        let options = options.as_object().unwrap().clone();
        payload.as_object_mut().unwrap().extend(options);
        let error = subscribe(server.url(), &payload).next().unwrap()["payload"].take();
        assert_eq!(
            (&error["code"], &error["subscription"]),
            (&json!(code), &name)
        );
    };
    let nobody = "019a9f5e-0000-7000-8000-000000000001";
    check(json!({"runId": nobody}), json!({}), "submission_not_found");
    check(json!({"workspaceId": nobody}), json!({}), "not_found");
    let lists = json!({"contestId": "none", "submissions": true});
    check(lists, json!({}), "contest_not_found");
    for (options, code) in [
        (json!({"since": -1}), "malformed_json"),
        (json!({"from": 0}), "invalid_request"),
        (json!({"pieceBytes": 16383}), "invalid_request"),
        (json!({"cursor": "7"}), "invalid_request"),
        (json!({"team": "nobody"}), "unknown_team"),
    ] {
        check(json!({"contestId": "big", "view": "jury"}), options, code);
    }
}

#[test]
fn ignored_parameters_are_reported_and_the_subscription_works() {
    let (_dir, server) = start(2, 1, &Value::Null);
    let topic = json!({"contestId": "big", "submissions": true, "since": 3, "viewer": "jury"});
    let mut feed = subscribe(server.url(), &topic);
    let warning = feed.next().unwrap();
    assert_eq!(warning["type"], "warning");
    assert_eq!(warning["payload"]["parameters"], json!(["since", "viewer"]));
    let name = json!({"contestId": "big", "submissions": true});
    assert_eq!(warning["payload"]["subscription"], name);
    let body = json!({"contest": "big", "team": "t1", "problem": "p0"});
    Caller::default().submit(server.url(), &body);
    assert_eq!(types(&[feed.next().unwrap()]), ["submission_changed"]);
}
