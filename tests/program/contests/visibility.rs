//! Who sees a contest's problems, and what a team learns about secret testcases.

use serde_json::{Value, json};

use super::{ALMOST, ContestFixture, RIGHT, in_minutes};
use crate::common::feed::{seqs, types};
use crate::common::people::{Caller, admin};

#[test]
fn nothing_about_a_problem_is_visible_before_the_start() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"id": "rehearsal", "startTime": in_minutes(-600)}));
    assert!(fixture.reads(&fixture.otters, "sum"));
    fixture.create(&json!({"startTime": in_minutes(60)}));
    let id = fixture.judged(&fixture.judge, "@jury", RIGHT);
    let about = json!({"text": "sum is easy", "problem": "A"});
    fixture.ok(&fixture.judge, "POST contests/final/announcements", &about);
    for who in [&Caller::default(), &fixture.otters, &fixture.guest] {
        assert!(!fixture.reads(who, "sum"));
        for path in ["", "/scoreboard", "/problems", "/clarifications"] {
            let seen = fixture
                .get(who, &format!("contests/final{path}"))
                .to_string();
            assert!(!seen.contains("sum"), "{path}: {seen}");
        }
        assert_eq!(
            fixture.get(who, "submissions?contest=final")["submissions"],
            json!([])
        );
        assert_eq!(
            who.get(fixture.url(), &format!("submissions/{id}")).status,
            404
        );
    }
    // Guessing ids must tell neither what exists nor what is listed.
    for problem in ["sum", "spare", "missing"] {
        let guess = json!({"problem": problem, "contest": "final", "team": "otters"});
        let guess = fixture.otters.offer(fixture.url(), &guess);
        guess.refused(403, "contest_not_started");
    }
    let board = fixture.get(&fixture.judge, "contests/final/scoreboard");
    assert_eq!(board["rows"][0]["problems"][0]["problemId"], "sum");

    fixture.act("start");
    assert!(fixture.reads(&fixture.otters, "sum"));
    for who in [&fixture.otters, &fixture.guest] {
        who.offer(fixture.url(), &json!({}))
            .refused(403, "forbidden");
    }
    for who in [&fixture.judge, &fixture.organiser] {
        who.submit(fixture.url(), &json!({}));
    }
}

#[test]
fn listing_a_problem_of_another_owner_neither_locks_nor_reveals_it() {
    let fixture = ContestFixture::open();
    admin(&fixture.server.data(), "tenant add b");
    let other = Caller::of(&admin(
        &fixture.server.data(),
        "key add --tenant b --role admin",
    ));
    let testcases = json!([{"input": "1", "output": "1"}]);
    let problem = json!({"id": "own", "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
    fixture.ok(&fixture.organiser, "POST problems", &problem);
    let contest = |problem: &str, start| json!({"name": "B", "startTime": in_minutes(start), "duration": "5h", "problems": [{"id": problem}]});
    for secret in ["a~own", "a~missing"] {
        let refused = fixture.send(&other, "POST contests", &contest(secret, 60));
        refused.refused(422, "unknown_problem");
    }
    for start in [-60, 60] {
        fixture.ok(&other, "POST contests", &contest("sum", start));
        fixture.guest.submit(fixture.url(), &json!({}));
    }
    assert_eq!(
        other.get(fixture.url(), "problems/sum/testcases/2").status,
        403
    );

    let testers =
        json!({"public": false, "problems": [{"id": "own"}], "teams": [{"id": "otters"}]});
    fixture.create(&testers);
    let readers = [&fixture.otters, &fixture.newts].map(|who| fixture.reads(who, "own"));
    assert_eq!(readers, [true, false]);
}

#[test]
fn a_problem_with_the_same_name_cannot_take_the_place_of_the_listed_one() {
    let fixture = ContestFixture::open();
    let upload = |id| {
        let testcases = json!([{"input": "1", "output": "1"}]);
        let problem = json!({"id": id, "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
        fixture.send(&fixture.organiser, "POST problems", &problem)
    };
    assert_eq!(upload("spare").status, 201);
    fixture.create(&json!({"problems": [{"id": "sum"}, {"id": "spare"}]}));
    let easier = json!({"problem": "operator~spare", "contest": "final", "team": "otters"});
    let easier = fixture.otters.offer(fixture.url(), &easier);
    easier.refused(422, "problem_not_in_contest");
    fixture.judged(&fixture.otters, "otters", RIGHT);
    assert!(
        upload("sum").json()["warnings"]
            .to_string()
            .contains("does not get this one")
    );
    fixture.judged(&fixture.newts, "newts", RIGHT);
    assert_eq!(
        fixture
            .standings(&fixture.judge, "")
            .iter()
            .filter(|it| it.ends_with(" 1"))
            .count(),
        2
    );
    let swap = json!({"problems": [{"id": "a~sum"}]});
    fixture
        .send(&fixture.organiser, "PATCH contests/final", &swap)
        .refused(409, "conflict");
}

#[test]
fn an_upcoming_contest_hides_its_problem_from_all_but_running_contests() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let next = fixture
        .create(&json!({"id": "next", "startTime": in_minutes(60), "teams": [{"id": "otters"}]}));
    assert!(
        next["warnings"]
            .to_string()
            .contains("earlier contest final")
    );
    assert!(!fixture.reads(&fixture.guest, "sum"));
    let offer = |who, team| fixture.offer(who, team, RIGHT).status;
    assert_eq!(
        [
            offer(&fixture.otters, "otters"),
            offer(&fixture.newts, "newts")
        ],
        [202, 202]
    );
    assert!(fixture.reads(&fixture.judge, "sum"));
    fixture.act("end");
    assert!(!fixture.reads(&fixture.judge, "sum"));
}

#[test]
fn the_feedback_level_limits_views_lists_and_events() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({}));
    let id = fixture.judged(&fixture.otters, "otters", ALMOST);
    let path = format!("submissions/{id}");
    for (level, runs, message) in [
        ("verdict", 1, "run-time error"),
        ("testcase", 2, "testcase 2: run-time error"),
        ("full", 2, "secret/01: "),
    ] {
        fixture.edit(&json!({"feedback": level}));
        let view = fixture.get(&fixture.otters, &path);
        assert!(
            view["message"].as_str().unwrap().starts_with(message),
            "{view}"
        );
        assert_eq!(view["runs"].as_array().unwrap().len(), runs);
        let events = fixture.otters.follow(fixture.url(), &id);
        let judged = types(&events).into_iter().filter(|it| *it == "run_judged");
        assert_eq!(judged.count(), runs);
        assert_eq!(events.last().unwrap()["payload"]["runCount"], runs);
        let all = json!([view, events]).to_string();
        for secret in ["secret/01", r#""exitCode":20"#] {
            assert_eq!(all.contains(secret), level == "full", "{level}: {all}");
        }
        let list = fixture.get(&fixture.otters, "submissions?contest=final");
        assert_eq!(
            list["submissions"][0]["memoryBytes"].is_null(),
            level != "full"
        );
        assert_eq!(
            fixture.get(&fixture.judge, &path)["runs"][1]["testcase"],
            "secret/01"
        );
        check_resuming(&fixture, &id, &events);
    }
}

/// Checks that a team can resume after each of its events.
fn check_resuming(fixture: &ContestFixture, id: &str, events: &[Value]) {
    let numbers = seqs(events);
    assert!(numbers.is_sorted_by(|one, next| one < next), "{numbers:?}");
    for (seen, since) in (1..events.len()).zip(numbers) {
        let mut feed = fixture.otters.feed(fixture.url()).unwrap();
        feed.follow_submission(id, since);
        assert_eq!(feed.until("verdict"), events[seen..]);
    }
}
