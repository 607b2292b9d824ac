//! Questions, answers and announcements, over HTTP and live.

use serde_json::{Value, json};

use super::ContestFixture;
use crate::common::feed::Feed;
use crate::common::people::Caller;

const ASK: &str = "POST contests/final/clarifications";

fn subscribe(fixture: &ContestFixture, who: &Caller) -> Feed {
    let mut feed = who.feed(fixture.url()).unwrap();
    feed.send(&json!({"type": "subscribe", "payload": {"contestId": "final", "updates": true}}));
    feed.send(&json!({"type": "ping"}));
    feed.until("pong");
    feed
}

fn next(feed: &mut Feed) -> Value {
    feed.until("clarification").pop().unwrap()["payload"].take()
}

#[test]
fn each_audience_gets_its_clarifications_as_they_happen() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let [mut jury, mut asker, mut other_team] =
        [&fixture.judge, &fixture.otters, &fixture.newts].map(|who| subscribe(&fixture, who));
    let asked = fixture.ok(
        &fixture.otters,
        ASK,
        &json!({"text": "<b>Is n > 0?</b>", "problem": "A"}),
    );
    assert_eq!(
        [next(&mut jury), next(&mut asker)],
        [asked.clone(), asked.clone()]
    );
    assert_eq!([&asked["team"], &asked["problem"]], ["otters", "sum"]);

    let one = format!(
        "contests/final/clarifications/{}",
        asked["id"].as_str().unwrap()
    );
    let answer = |body| fixture.ok(&fixture.judge, &format!("POST {one}/answer"), &body);
    answer(json!({"text": "No comment."}));
    assert_eq!(next(&mut asker)["answer"], "No comment.");
    let listed = |who| fixture.get(who, "contests/final/clarifications")["clarifications"].take();
    assert_eq!(listed(&fixture.newts), json!([]));
    answer(json!({"text": "Yes.", "public": true}));
    let seen = next(&mut other_team);
    assert!(seen["answer"] == "Yes." && seen["team"].is_null(), "{seen}");
    let public = Caller::default();
    assert_eq!(listed(&public), json!([seen]));

    let announce = |body| fixture.ok(&fixture.judge, "POST contests/final/announcements", &body);
    announce(json!({"text": "Only otters", "team": "otters"}));
    announce(json!({"text": "Lunch"}));
    assert_eq!(next(&mut other_team)["answer"], "Lunch");
    fixture.edit(&json!({"name": "Renamed"}));
    assert_eq!(
        other_team.next().unwrap()["payload"]["parts"],
        json!(["contest"])
    );
    fixture.ok(&fixture.judge, &format!("DELETE {one}"), &Value::Null);
    assert_eq!(
        other_team.next().unwrap()["payload"]["parts"],
        json!(["clarifications"])
    );
}

#[test]
fn questions_are_limited_and_must_be_answered_before_the_results_are_final() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let ask = |who, body| fixture.send(who, ASK, &body);
    ask(&fixture.guest, json!({"text": "?"})).refused(403, "forbidden");
    ask(&fixture.otters, json!({"text": "?", "team": "newts"})).refused(403, "forbidden");
    ask(&fixture.otters, json!({"text": "?".repeat(4001)})).refused(400, "invalid_request");
    for _ in 0..10 {
        assert_eq!(
            ask(&fixture.otters, json!({"text": "ü".repeat(4000)})).status,
            201
        );
    }
    ask(&fixture.otters, json!({"text": "?"})).refused(409, "conflict");
    fixture.act("end");
    let refused = fixture.send(
        &fixture.organiser,
        "POST contests/final/finalise",
        &Value::Null,
    );
    assert!(
        refused.text.contains("unanswered questions: 10"),
        "{refused:?}"
    );
}

#[test]
fn a_second_answer_gives_a_conflict_or_warning_and_keeps_the_first() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let asked = fixture.ok(&fixture.otters, ASK, &json!({"text": "Is n > 0?"}));
    let line = format!("{ASK}/{}/answer", asked["id"].as_str().unwrap());
    let first = json!({"text": "Yes.", "public": true, "knownAnswers": 0});
    let answered = fixture.ok(&fixture.judge, &line, &first);
    assert_eq!(fixture.ok(&fixture.judge, &line, &first), answered);
    let listed =
        |who| fixture.get(who, "contests/final/clarifications")["clarifications"][0].take();
    let in_api = || {
        fixture
            .newts
            .send(
                fixture.url(),
                "GET /api/contests/final/clarifications",
                &Value::Null,
            )
            .json()
    };
    let before = (listed(&fixture.newts), in_api());
    assert_eq!(before.1.as_array().unwrap().len(), 1);

    let second = |body| fixture.send(&fixture.organiser, &line, &body);
    second(json!({"text": "No.", "knownAnswers": 0})).refused(409, "conflict");
    let warned = second(json!({"text": "No."})).json();
    assert!(
        warned["warnings"][0]
            .as_str()
            .unwrap()
            .starts_with("judge has answered")
    );
    assert_eq!((listed(&fixture.newts), in_api()), before);

    let third = second(json!({"text": "Sure.", "public": true, "knownAnswers": 2})).json();
    assert!(third["answer"] == "Sure." && third["warnings"].is_null());
    let earlier = json!({"answer": "Yes.", "answeredAt": answered["answeredAt"], "public": true});
    assert_eq!(listed(&fixture.newts)["earlierAnswers"], json!([earlier]));
    assert_eq!(
        listed(&fixture.otters)["earlierAnswers"][1]["answer"],
        "No."
    );
}

#[test]
fn a_correction_is_announced_to_those_who_see_the_problem() {
    let fixture = ContestFixture::open();
    let problem = json!({"id": "own", "timeLimitMs": 1000, "name": "Own", "testcases": [{"input": "", "output": ""}]});
    fixture.ok(&fixture.organiser, "POST problems", &problem);
    fixture.create(&json!({"startTime": super::in_minutes(60), "problems": [{"id": "own"}]}));
    let [mut jury, mut team] =
        [&fixture.judge, &fixture.otters].map(|who| subscribe(&fixture, who));
    let correct = |body| fixture.ok(&fixture.organiser, "PATCH problems/own", &body);
    let parts = |feed: &mut Feed| feed.next().unwrap()["payload"]["parts"].take();
    correct(json!({"timeLimitMs": 2000}));
    assert_eq!(parts(&mut jury), json!(["problems"]));
    fixture.ok(
        &fixture.judge,
        "POST contests/final/announcements",
        &json!({"text": "Soon"}),
    );
    assert_eq!(team.next().unwrap()["type"], "clarification");
    fixture.act("start");
    correct(json!({"timeLimitMs": 3000}));
    while parts(&mut team) != json!(["problems"]) {}
    assert_eq!(
        fixture.get(&fixture.otters, "problems/own")["timeLimitMs"],
        3000.0
    );
}
