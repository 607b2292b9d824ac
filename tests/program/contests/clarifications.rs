//! Questions, answers and announcements, over HTTP and live.

use serde_json::{Value, json};

use super::Arena;
use crate::common::feed::Feed;
use crate::common::people::Caller;

const ASK: &str = "POST contests/final/clarifications";

fn subscribe(arena: &Arena, who: &Caller) -> Feed {
    let mut feed = who.feed(arena.url()).unwrap();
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
    let arena = Arena::open();
    arena.create(&json!({}));
    let [mut jury, mut asker, mut rival] =
        [&arena.judge, &arena.otters, &arena.newts].map(|who| subscribe(&arena, who));
    let asked = arena.ok(
        &arena.otters,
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
    let answer = |body| arena.ok(&arena.judge, &format!("POST {one}/answer"), &body);
    answer(json!({"text": "No comment."}));
    assert_eq!(next(&mut asker)["answer"], "No comment.");
    let listed = |who| arena.get(who, "contests/final/clarifications")["clarifications"].take();
    assert_eq!(listed(&arena.newts), json!([]));
    answer(json!({"text": "Yes.", "public": true}));
    let seen = next(&mut rival);
    assert!(seen["answer"] == "Yes." && seen["team"].is_null(), "{seen}");
    let public = Caller::default();
    assert_eq!(listed(&public), json!([seen]));

    let announce = |body| arena.ok(&arena.judge, "POST contests/final/announcements", &body);
    announce(json!({"text": "Only otters", "team": "otters"}));
    announce(json!({"text": "Lunch"}));
    assert_eq!(next(&mut rival)["answer"], "Lunch");
    arena.edit(&json!({"name": "Renamed"}));
    assert_eq!(
        rival.next().unwrap()["payload"]["parts"],
        json!(["contest"])
    );
    arena.ok(&arena.judge, &format!("DELETE {one}"), &Value::Null);
    assert_eq!(
        rival.next().unwrap()["payload"]["parts"],
        json!(["clarifications"])
    );
}

#[test]
fn questions_are_limited_and_must_be_answered_before_the_results_are_final() {
    let arena = Arena::open();
    arena.create(&json!({}));
    let ask = |who, body| arena.send(who, ASK, &body);
    ask(&arena.guest, json!({"text": "?"})).refused(403, "forbidden");
    ask(&arena.otters, json!({"text": "?", "team": "newts"})).refused(403, "forbidden");
    ask(&arena.otters, json!({"text": "?".repeat(4001)})).refused(400, "invalid_request");
    for _ in 0..10 {
        assert_eq!(
            ask(&arena.otters, json!({"text": "ü".repeat(4000)})).status,
            201
        );
    }
    ask(&arena.otters, json!({"text": "?"})).refused(409, "conflict");
    arena.act("end");
    let refused = arena.send(
        &arena.organiser,
        "POST contests/final/finalise",
        &Value::Null,
    );
    assert!(
        refused.text.contains("unanswered questions: 10"),
        "{refused:?}"
    );
}

#[test]
fn a_second_answer_is_noticed_and_takes_nothing_away() {
    let arena = Arena::open();
    arena.create(&json!({}));
    let asked = arena.ok(&arena.otters, ASK, &json!({"text": "Is n > 0?"}));
    let line = format!("{ASK}/{}/answer", asked["id"].as_str().unwrap());
    let first = json!({"text": "Yes.", "public": true, "knownAnswers": 0});
    let answered = arena.ok(&arena.judge, &line, &first);
    assert_eq!(arena.ok(&arena.judge, &line, &first), answered);
    let listed = |who| arena.get(who, "contests/final/clarifications")["clarifications"][0].take();
    let in_api = || {
        arena
            .newts
            .send(
                arena.url(),
                "GET /api/contests/final/clarifications",
                &Value::Null,
            )
            .json()
    };
    let before = (listed(&arena.newts), in_api());
    assert_eq!(before.1.as_array().unwrap().len(), 1);

    let second = |body| arena.send(&arena.organiser, &line, &body);
    second(json!({"text": "No.", "knownAnswers": 0})).refused(409, "conflict");
    let warned = second(json!({"text": "No."})).json();
    assert!(
        warned["warnings"][0]
            .as_str()
            .unwrap()
            .starts_with("judge has answered")
    );
    assert_eq!((listed(&arena.newts), in_api()), before);

    let third = second(json!({"text": "Sure.", "public": true, "knownAnswers": 2})).json();
    assert!(third["answer"] == "Sure." && third["warnings"].is_null());
    let earlier = json!({"answer": "Yes.", "answeredAt": answered["answeredAt"], "public": true});
    assert_eq!(listed(&arena.newts)["earlierAnswers"], json!([earlier]));
    assert_eq!(listed(&arena.otters)["earlierAnswers"][1]["answer"], "No.");
}

#[test]
fn a_correction_is_announced_to_those_who_see_the_problem() {
    let arena = Arena::open();
    let problem = json!({"id": "own", "timeLimitMs": 1000, "name": "Own", "testcases": [{"input": "", "output": ""}]});
    arena.ok(&arena.organiser, "POST problems", &problem);
    arena.create(&json!({"startTime": super::in_minutes(60), "problems": [{"id": "own"}]}));
    let [mut jury, mut team] = [&arena.judge, &arena.otters].map(|who| subscribe(&arena, who));
    let correct = |body| arena.ok(&arena.organiser, "PATCH problems/own", &body);
    let parts = |feed: &mut Feed| feed.next().unwrap()["payload"]["parts"].take();
    correct(json!({"timeLimitMs": 2000}));
    assert_eq!(parts(&mut jury), json!(["problems"]));
    arena.ok(
        &arena.judge,
        "POST contests/final/announcements",
        &json!({"text": "Soon"}),
    );
    assert_eq!(team.next().unwrap()["type"], "clarification");
    arena.act("start");
    correct(json!({"timeLimitMs": 3000}));
    while parts(&mut team) != json!(["problems"]) {}
    assert_eq!(
        arena.get(&arena.otters, "problems/own")["timeLimitMs"],
        3000.0
    );
}
