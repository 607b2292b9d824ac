//! Learners see the testcase that they failed, unless a contest needs it secret. The model test
//! combines this with tenants, deletions and restarts.

use serde_json::{Value, json};

use super::{ContestFixture, in_minutes};
use crate::common::http::post_bytes;
use crate::common::packages::zipped;
use crate::common::people::{Caller, admin, gavel};

const WRONG: &str = "read n; echo $((n == 1 ? 1 : 7))";

fn with_problem() -> ContestFixture {
    let fixture = ContestFixture::open();
    let testcases = [1, 2].map(|n| json!({"input": format!("{n}\n"), "output": format!("{n}\n")}));
    let problem =
        json!({"id": "own", "visibility": "tenant", "timeLimitMs": 5000, "testcases": testcases});
    fixture.ok(&fixture.organiser, "POST problems", &problem);
    fixture
}

fn set(fixture: &ContestFixture, is_on: bool) -> Value {
    let body = json!({"showFailedTestcase": is_on});
    fixture.ok(&fixture.organiser, "PATCH problems/own", &body)
}

fn judged(fixture: &ContestFixture, who: &Caller, mut body: Value) -> String {
    body["problem"] = json!("own");
    let id = who.submit(fixture.url(), &body);
    who.follow(fixture.url(), &id);
    id
}

fn failed(fixture: &ContestFixture, who: &Caller, id: &str) -> Value {
    fixture.get(who, &format!("submissions/{id}/failed-testcase"))["testcase"].take()
}

/// Uploads `own` with three testcases that are all judged, and these settings of each.
fn upload(fixture: &ContestFixture, settings: [&str; 3]) {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
    std::fs::create_dir_all(dir.path().join("data/secret")).unwrap();
    write(
        "problem.yaml",
        "problem_format_version: 2025-09\nname: Own\ntype: scoring\nlimits: {time_limit: 5}\n",
    );
    for (n, settings) in (1..).zip(settings) {
        write(&format!("data/secret/{n}.in"), &format!("{n}\n"));
        write(&format!("data/secret/{n}.ans"), &format!("{n}\n"));
        write(&format!("data/secret/{n}.yaml"), settings);
    }
    let response = post_bytes(
        fixture.url(),
        "/api/v1/problems?id=own&visibility=tenant",
        &zipped(dir.path(), ""),
        "application/zip",
        &fixture.organiser.headers(),
    );
    assert_eq!(response.status, 201, "{response:?}");
}

#[test]
fn full_feedback_and_hints_need_no_setting_and_have_the_same_secrecy() {
    let fixture = ContestFixture::open();
    let full = "full_feedback: true";
    upload(&fixture, ["hint: Passed.", "hint: Try 2.", full]);
    let id = judged(&fixture, &fixture.guest, json!({"source": WRONG}));
    let shown = || {
        let view = fixture.get(&fixture.guest, &format!("submissions/{id}/failed-testcase"));
        json!([view["testcase"]["input"]["text"], view["hint"]["text"]])
    };
    assert_eq!(shown(), json!(["3\n", "Try 2."]));
    set(&fixture, true);
    assert_eq!(shown(), json!(["2\n", "Try 2."]));
    set(&fixture, false);

    // A new version withdraws feedback, but reveals nothing of the version that judged.
    upload(&fixture, ["{}", "{hint: Two., full_feedback: true}", "{}"]);
    assert_eq!(shown(), json!([null, "Two."]));
    upload(&fixture, ["{}", "{}", full]);
    assert_eq!(shown(), json!(["3\n", null]));

    upload(&fixture, ["{}", "hint: Again.", full]);
    assert_eq!(shown(), json!(["3\n", "Again."]));
    fixture.create(&json!({"startTime": in_minutes(-60), "problems": [{"id": "own"}]}));
    assert_eq!(shown(), json!([null, null]));
    let entry = json!({"source": WRONG, "contest": "final", "team": "otters"});
    let in_contest = judged(&fixture, &fixture.otters, entry);
    fixture.act("end");
    let path = format!("submissions/{in_contest}/failed-testcase");
    assert_eq!(
        fixture.get(&fixture.otters, &path),
        json!({"testcase": null})
    );
}

#[test]
fn the_setting_shows_the_first_failed_testcase_of_earlier_submissions_too() {
    let fixture = with_problem();
    let id = judged(&fixture, &fixture.guest, json!({"source": WRONG}));
    assert_eq!(failed(&fixture, &fixture.guest, &id), Value::Null);
    assert_eq!(set(&fixture, true)["created"], false);
    let expected = json!({
        "ordinal": 2, "name": "secret/0002", "verdict": "WA",
        "input": {"text": "2\n", "bytes": 2, "truncated": false},
        "answer": {"text": "2\n", "bytes": 2, "truncated": false},
        "output": {"text": "7\n", "truncated": false},
    });
    assert_eq!(failed(&fixture, &fixture.guest, &id), expected);
    let path = format!("submissions/{id}/failed-testcase");
    assert_eq!(fixture.otters.get(fixture.url(), &path).status, 404);
    let setting = |who| fixture.get(who, "problems/own")["showFailedTestcase"].take();
    assert_eq!(
        [&fixture.organiser, &fixture.guest].map(setting),
        [json!(true), Value::Null]
    );
    let right = judged(&fixture, &fixture.guest, json!({"source": "cat"}));
    assert_eq!(failed(&fixture, &fixture.guest, &right), Value::Null);

    let key = admin(&fixture.server.data(), "key add --tenant a --role admin");
    let printed = |line: &str| {
        let mut command = gavel(&format!("{line} --url {}", fixture.url()));
        let output = command
            .env("GAVEL_KEY", key["token"].as_str().unwrap())
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    assert!(printed(&format!("watch {id}")).contains("--- answer\n2\n--- output\n7\n"));
    printed("problem failed-testcase own hide");
    assert_eq!(failed(&fixture, &fixture.guest, &id), Value::Null);
}

#[test]
fn long_texts_are_cut_between_characters() {
    let fixture = with_problem();
    let long = format!("x{}\n", "ä".repeat(5000));
    let body = json!({"showFailedTestcase": true, "testcases": [{"input": long, "output": long}]});
    fixture.ok(&fixture.organiser, "PATCH problems/own", &body);
    let id = judged(
        &fixture,
        &fixture.guest,
        json!({"source": "cat; echo more"}),
    );
    let testcase = failed(&fixture, &fixture.guest, &id);
    for part in ["input", "answer", "output"] {
        assert_eq!(testcase[part]["text"], long[..2047], "{part}");
        assert_eq!(testcase[part]["truncated"], true);
    }
}

#[test]
fn contests_and_virtual_clocks_keep_the_testcase_secret() {
    let fixture = with_problem();
    set(&fixture, true);
    let of_guest = judged(&fixture, &fixture.guest, json!({"source": WRONG}));
    let of_otter = judged(&fixture, &fixture.otters, json!({"source": WRONG}));
    let shown = || {
        let reads = [
            (&fixture.guest, &of_guest),
            (&fixture.organiser, &of_guest),
            (&fixture.otters, &of_otter),
        ];
        reads.map(|(who, id)| !failed(&fixture, who, id).is_null())
    };
    assert_eq!(shown(), [true; 3]);
    fixture.create(&json!({
        "startTime": in_minutes(60), "problems": [{"id": "own"}], "feedback": "full",
        "virtualParticipation": true,
    }));
    assert_eq!(shown(), [false; 3]);
    fixture.edit(&json!({"startTime": in_minutes(-60)}));
    let entry = json!({"source": WRONG, "contest": "final", "team": "otters"});
    let in_contest = judged(&fixture, &fixture.otters, entry);
    assert_eq!(shown(), [false; 3]);
    for action in ["freeze", "end"] {
        fixture.act(action);
        assert_eq!(shown(), [false; 3], "{action}");
    }
    fixture.act("thaw");
    assert_eq!(shown(), [true; 3]);
    assert_eq!(failed(&fixture, &fixture.otters, &in_contest), Value::Null);
    fixture.ok(
        &fixture.guest,
        "POST contests/final/clock",
        &json!({"name": "Ghost"}),
    );
    assert_eq!(shown(), [false, false, true]);
}
