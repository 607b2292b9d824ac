//! What teams may try during a contest, and that it keeps nobody waiting.

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::people::gavel;
use crate::common::waiting::until;
use crate::jury::evidence::judged;

#[test]
fn a_team_tries_the_samples_during_a_contest_and_it_never_counts() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    let team = site.who("user add a/ada --team otters");
    assert_eq!(team.offer(url, &json!({})).status, 403);
    let id = judged(
        &site,
        &team,
        &json!({"source": "echo 3", "samplesOnly": true}),
    );
    let view = team.get(url, &format!("submissions/{id}")).json();
    let fields = ["verdict", "samplesOnly", "testcaseCount", "contest"].map(|it| &view[it]);
    assert_eq!(json!(fields), json!(["AC", true, 1, null]));
    assert_eq!(view["runs"].as_array().unwrap().len(), 1);
    assert_eq!(view["runs"][0]["stdout"], "3\n");
    for (query, expected) in [
        ("", json!(true)),
        ("?verdict=AC", Value::Null),
        ("?samplesOnly=false", Value::Null),
        ("?samplesOnly=true&verdict=AC", json!(true)),
    ] {
        let line = team.get(url, &format!("submissions{query}")).json()["submissions"][0].clone();
        assert_eq!(
            (line.is_null(), &line["samplesOnly"]),
            (expected.is_null(), &expected),
            "{query}"
        );
    }
    for (body, message) in [
        (
            json!({"samplesOnly": true, "contest": "open", "team": "otters"}),
            "never counts",
        ),
        (json!({"samplesOnly": "yes"}), "true or false"),
        (
            json!({"samplesOnly": true, "problem": "exam"}),
            "has no samples",
        ),
    ] {
        let refused = team.offer(url, &body);
        refused.refused(400, "invalid_request");
        assert!(refused.text.contains(message), "{refused:?}");
    }
    team.offer(url, &json!({"samplesOnly": true, "problem": "unseen"}))
        .refused(422, "unknown_problem");
    let once = team.with("idempotency-key", "one");
    once.submit(url, &json!({"samplesOnly": true}));
    once.offer(url, &json!({}))
        .refused(409, "idempotency_conflict");
}

#[test]
fn all_samples_are_judged_and_the_first_failure_decides() {
    let site = Site::open(&[]);
    let testcase = |input: &str, sample| json!({"input": input, "output": "1\n", "sample": sample});
    let testcases = [
        testcase("0\n", true),
        testcase("1\n", true),
        testcase("2\n", false),
    ];
    let problem =
        json!({"id": "echo", "name": "Echo", "timeLimitMs": 1000, "testcases": testcases});
    let anybody = crate::common::people::Caller::default();
    assert_eq!(
        anybody
            .send(site.url(), "POST /api/v1/problems", &problem)
            .status,
        201
    );
    let mut command = gavel(&format!(
        "submit -p echo -l bash --samples-only --url {}",
        site.url()
    ));
    let printed = command.arg(site.file("main.sh", "cat")).output().unwrap();
    let id = String::from_utf8(printed.stdout).unwrap();
    anybody.follow(site.url(), id.trim());
    let line = anybody.get(site.url(), "submissions").json()["submissions"][0].take();
    assert_eq!([&line["verdict"], &line["testcaseVerdicts"]], ["WA", "WA"]);
}

#[test]
fn the_runs_of_a_team_leave_a_slot_to_the_contest() {
    let site = Site::open(&["pools.container.max_concurrent=2"]).closed();
    let url = site.url();
    let operator = site.who("key add --role operator");
    let members = ["ada", "bob"].map(|it| site.who(&format!("user add a/{it} --team otters")));
    let other_team = site.who("user add a/cyd --team newts");
    let run = json!({"language": "bash", "source": "sleep 14", "wallTimeLimitMs": 15_000});
    let ids = members.each_ref().map(|who| {
        let response = who.send(url, "POST /api/v1/runs", &run);
        assert_eq!(
            (response.status, &response.json()["warnings"]),
            (202, &Value::Null),
            "{response:?}"
        );
        response.json()["id"].as_str().unwrap().to_owned()
    });
    let status = |id: &String| operator.get(url, &format!("runs/{id}")).json()["status"].take();
    until("the first run starts", || status(&ids[0]) == "judging");
    judged(
        &site,
        &other_team,
        &json!({"contest": "open", "team": "newts"}),
    );
    assert_eq!(ids.each_ref().map(status), ["judging", "queued"]);
}
