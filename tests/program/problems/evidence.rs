//! A submission is called a solution only if a working checker gave it all points.

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::owners::{judged, uploader};
use crate::common::receiver::{OK, Receiver};

#[test]
fn a_checker_is_tried_at_upload() {
    const PRINTS: &str = "cmp -s $2 $3 && echo ok || echo wrong answer";
    let site = Site::open(&[]).closed();
    let url = site.url();
    let key = uploader(&site.server.data(), "a");
    for (convention, source, status, expected) in [
        (None, "cmp -s $2 $3 && echo ok >&2", 201, "\"warnings\":[]"),
        (
            Some("cms"),
            "cmp -s $2 $3 && echo 1 || echo 0",
            201,
            "\"warnings\":[]",
        ),
        (
            Some("kattis"),
            "exit 42",
            422,
            "accepts an empty output and nonsense",
        ),
        (
            Some("testlib"),
            "! grep -qv '^7$' $2",
            422,
            "accepts an empty output,",
        ),
        (Some("cms"), "echo 0", 422, "rejects the jury's answer"),
        (None, "true", 422, "fails for the jury's answer"),
        (None, PRINTS, 201, "fails for an empty output"),
    ] {
        let body = json!({"id": "own", "testcases": [{"input": "", "output": "7\n"}],
            "checker": {"language": "bash", "source": source, "convention": convention}});
        let made = key.send(url, "POST /api/v1/problems", &body);
        assert_eq!(made.status, status, "{source}: {made:?}");
        assert!(made.text.contains(expected), "{source}: {made:?}");
    }
    let (view, _) = judged(&key, url, &json!({"problem": "own", "source": "echo 8"}));
    assert_eq!(view["verdict"], "JE");
    let edit = |body: Value| key.send(url, "PATCH /api/v1/problems/own", &body);
    assert_eq!(edit(json!({"tolerance": 0.1})).status, 400);
    assert!(
        edit(json!({"comparison": "lines"}))
            .text
            .contains("replaces the checker")
    );
}

#[test]
fn every_api_distinguishes_a_partial_score_from_a_solved_problem() {
    let site = Site::open(&["webhooks.allow=127.0.0.1"]).closed();
    let url = site.url();
    let key = uploader(&site.server.data(), "a");
    let case = |group: &str| json!({"group": group, "input": group, "output": group});
    let body = json!({"id": "own", "timeLimitMs": 5000,
        "groups": [{"name": "a", "points": 30}, {"name": "b", "points": 70}],
        "testcases": [case("a"), case("b"), {"input": "a", "output": "a", "sample": true}]});
    assert_eq!(key.send(url, "POST /api/v1/problems", &body).status, 201);
    for (source, samples_only, expected, message) in [
        ("cat", false, json!([true, 100.0]), "accepted"),
        (
            "echo a",
            false,
            json!([false, 100.0]),
            "partial score: 30 / 100",
        ),
        ("echo a", true, json!([false, null]), "the samples passed"),
    ] {
        let receiver = Receiver::with(OK);
        let more = json!({"problem": "own", "source": source, "samplesOnly": samples_only,
            "webhook": {"url": receiver.url()}});
        let id = key.submit(url, &more);
        let event = key.follow(url, &id).pop().unwrap()["payload"].take();
        let view = key.get(url, &format!("submissions/{id}")).json();
        if view["score"] == 30.0 {
            assert_eq!(view["subtasks"][0]["message"], Value::Null);
            assert_eq!(
                view["subtasks"][1]["message"],
                "secret/02-b/0001: the output is wrong"
            );
        }
        let mut all = vec![
            view,
            event,
            receiver.wait_for_requests(OK, 1)[0].body["data"].clone(),
        ];
        assert!(all.iter().all(|it| it["message"] == message), "{all:?}");
        if !samples_only {
            all.push(key.get(url, "submissions").json()["submissions"][0].take());
            all.push(
                key.get(url, &format!("submissions/{id}/judgements")).json()["judgements"][0]
                    .take(),
            );
        }
        for one in all {
            assert_eq!(json!([one["solved"], one["maxScore"]]), expected, "{one}");
        }
    }
    let hook = json!({"url": Receiver::down().url(), "fields": ["solved", "stdout", "solve"]});
    let admin = site.who("key add --tenant a --role admin");
    let made = admin.send(url, "POST /api/v1/webhooks", &hook).json();
    assert_eq!(made["warnings"], json!(["fields: no event has solve"]));
}
