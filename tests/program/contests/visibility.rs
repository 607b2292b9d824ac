//! Who sees a contest's problems, and what a team learns about secret testcases.

use serde_json::{Value, json};

use super::{ALMOST, Arena, RIGHT, in_minutes};
use crate::common::feed::{seqs, types};
use crate::common::people::{Caller, admin};

#[test]
fn nothing_about_a_problem_is_visible_before_the_start() {
    let arena = Arena::open();
    arena.create(&json!({"id": "rehearsal", "startTime": in_minutes(-600)}));
    assert!(arena.reads(&arena.otters, "sum"));
    arena.create(&json!({"startTime": in_minutes(60)}));
    let id = arena.judged(&arena.judge, "@jury", RIGHT);
    let about = json!({"text": "sum is easy", "problem": "A"});
    arena.ok(&arena.judge, "POST contests/final/announcements", &about);
    for who in [&Caller::default(), &arena.otters, &arena.guest] {
        assert!(!arena.reads(who, "sum"));
        for path in ["", "/scoreboard", "/problems", "/clarifications"] {
            let seen = arena.get(who, &format!("contests/final{path}")).to_string();
            assert!(!seen.contains("sum"), "{path}: {seen}");
        }
        assert_eq!(
            arena.get(who, "submissions?contest=final")["submissions"],
            json!([])
        );
        assert_eq!(
            who.get(arena.url(), &format!("submissions/{id}")).status,
            404
        );
    }
    // Guessing ids must tell neither what exists nor what is listed.
    for problem in ["sum", "spare", "missing"] {
        let guess = json!({"problem": problem, "contest": "final", "team": "otters"});
        let guess = arena.otters.offer(arena.url(), &guess);
        guess.refused(403, "contest_not_started");
    }
    let board = arena.get(&arena.judge, "contests/final/scoreboard");
    assert_eq!(board["rows"][0]["problems"][0]["problemId"], "sum");

    arena.act("start");
    assert!(arena.reads(&arena.otters, "sum"));
    for who in [&arena.otters, &arena.guest] {
        who.offer(arena.url(), &json!({})).refused(403, "forbidden");
    }
    for who in [&arena.judge, &arena.organiser] {
        who.submit(arena.url(), &json!({}));
    }
}

#[test]
fn listing_a_problem_of_another_owner_neither_locks_nor_reveals_it() {
    let arena = Arena::open();
    admin(&arena.server.data(), "tenant add b");
    let other = Caller::of(&admin(
        &arena.server.data(),
        "key add --tenant b --role admin",
    ));
    let testcases = json!([{"input": "1", "output": "1"}]);
    let problem = json!({"id": "own", "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
    arena.ok(&arena.organiser, "POST problems", &problem);
    let contest = |problem: &str, start| json!({"name": "B", "startTime": in_minutes(start), "duration": "5h", "problems": [{"id": problem}]});
    for secret in ["a~own", "a~missing"] {
        let refused = arena.send(&other, "POST contests", &contest(secret, 60));
        refused.refused(422, "unknown_problem");
    }
    for start in [-60, 60] {
        arena.ok(&other, "POST contests", &contest("sum", start));
        arena.guest.submit(arena.url(), &json!({}));
    }
    assert_eq!(
        other.get(arena.url(), "problems/sum/testcases/2").status,
        403
    );

    let testers =
        json!({"public": false, "problems": [{"id": "own"}], "teams": [{"id": "otters"}]});
    arena.create(&testers);
    let readers = [&arena.otters, &arena.newts].map(|who| arena.reads(who, "own"));
    assert_eq!(readers, [true, false]);
}

#[test]
fn a_problem_with_the_same_name_cannot_take_the_place_of_the_listed_one() {
    let arena = Arena::open();
    let upload = |id| {
        let testcases = json!([{"input": "1", "output": "1"}]);
        let problem = json!({"id": id, "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
        arena.send(&arena.organiser, "POST problems", &problem)
    };
    assert_eq!(upload("spare").status, 201);
    arena.create(&json!({"problems": [{"id": "sum"}, {"id": "spare"}]}));
    let easier = json!({"problem": "operator~spare", "contest": "final", "team": "otters"});
    let easier = arena.otters.offer(arena.url(), &easier);
    easier.refused(422, "problem_not_in_contest");
    arena.judged(&arena.otters, "otters", RIGHT);
    assert!(
        upload("sum").json()["warnings"]
            .to_string()
            .contains("does not get this one")
    );
    arena.judged(&arena.newts, "newts", RIGHT);
    assert_eq!(
        arena
            .standings(&arena.judge, "")
            .iter()
            .filter(|it| it.ends_with(" 1"))
            .count(),
        2
    );
    let swap = json!({"problems": [{"id": "a~sum"}]});
    arena
        .send(&arena.organiser, "PATCH contests/final", &swap)
        .refused(409, "conflict");
}

#[test]
fn an_upcoming_contest_hides_its_problem_from_all_but_running_contests() {
    let arena = Arena::open();
    arena.create(&json!({}));
    let next = arena
        .create(&json!({"id": "next", "startTime": in_minutes(60), "teams": [{"id": "otters"}]}));
    assert!(
        next["warnings"]
            .to_string()
            .contains("earlier contest final")
    );
    assert!(!arena.reads(&arena.guest, "sum"));
    let offer = |who, team| arena.offer(who, team, RIGHT).status;
    assert_eq!(
        [offer(&arena.otters, "otters"), offer(&arena.newts, "newts")],
        [202, 202]
    );
    assert!(arena.reads(&arena.judge, "sum"));
    arena.act("end");
    assert!(!arena.reads(&arena.judge, "sum"));
}

#[test]
fn the_feedback_level_limits_views_lists_and_events() {
    let arena = Arena::open();
    arena.create(&json!({}));
    let id = arena.judged(&arena.otters, "otters", ALMOST);
    let path = format!("submissions/{id}");
    for (level, runs, message) in [
        ("verdict", 1, "run-time error"),
        ("testcase", 2, "testcase 2: run-time error"),
        ("full", 2, "secret/01: "),
    ] {
        arena.edit(&json!({"feedback": level}));
        let view = arena.get(&arena.otters, &path);
        assert!(
            view["message"].as_str().unwrap().starts_with(message),
            "{view}"
        );
        assert_eq!(view["runs"].as_array().unwrap().len(), runs);
        let events = arena.otters.follow(arena.url(), &id);
        let judged = types(&events).into_iter().filter(|it| *it == "run_judged");
        assert_eq!(judged.count(), runs);
        assert_eq!(events.last().unwrap()["payload"]["runCount"], runs);
        let all = json!([view, events]).to_string();
        for secret in ["secret/01", r#""exitCode":20"#] {
            assert_eq!(all.contains(secret), level == "full", "{level}: {all}");
        }
        let list = arena.get(&arena.otters, "submissions?contest=final");
        assert_eq!(
            list["submissions"][0]["memoryBytes"].is_null(),
            level != "full"
        );
        assert_eq!(
            arena.get(&arena.judge, &path)["runs"][1]["testcase"],
            "secret/01"
        );
        check_resuming(&arena, &id, &events);
    }
}

/// Checks that a team can resume after each of its events.
fn check_resuming(arena: &Arena, id: &str, events: &[Value]) {
    let numbers = seqs(events);
    assert!(numbers.is_sorted_by(|one, next| one < next), "{numbers:?}");
    for (seen, since) in (1..events.len()).zip(numbers) {
        let mut feed = arena.otters.feed(arena.url()).unwrap();
        feed.follow_submission(id, since);
        assert_eq!(feed.until("verdict"), events[seen..]);
    }
}
