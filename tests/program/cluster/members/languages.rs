//! Gateways list the languages of judgehosts with their environments, and remember those that are
//! away.

use std::time::Duration;

use serde_json::{Value, json};

use super::looks::{get, judged_by, view};
use super::replies::{order, wait_for_reply};
use super::runs::stdout;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::environments::{env, module_folder};
use crate::common::http::post;
use crate::common::people::Caller;
use crate::common::tasks::{panic_after_start, run_pass};
use crate::common::waiting::within;

const PRINT: &str = "import answer; print(answer.VALUE)";
/// Longer than a job waits for a judgehost that is not known to be away.
const ABSENCE: Duration = Duration::from_secs(63);

/// Returns an entry of `/api/v1/languages` without its pools, or null.
pub(super) fn listed(member: &Member, id: &str) -> Value {
    let all = get(member, "/api/v1/languages").json();
    let mut all = all["languages"].as_array().unwrap().iter();
    let mut found = all.find(|it| it["id"] == id).cloned().unwrap_or_default();
    found.get_mut("pools").map(Value::take);
    found
}

/// Returns how each API describes Python and its environment.
fn descriptions(member: &Member) -> Vec<Value> {
    let paths = [
        "/piston/api/v2/runtimes",
        "/judge0/languages",
        "/jobe/index.php/restapi/languages",
        "/api/contests/open/languages",
    ];
    let mut all = vec![listed(member, "python3"), listed(member, "lib")];
    for path in paths {
        let list = get(member, path).json();
        let entries = list.as_array().unwrap().iter();
        all.extend(
            entries
                .filter(|it| it.to_string().contains("ython"))
                .cloned(),
        );
    }
    all
}

#[test]
fn gateways_learn_languages_and_wait_for_a_judgehost_that_is_away() {
    let fixture = Fixture::new();
    let dir = module_folder(7);
    let contest = "{id: open, name: Open, start_time: 2020-01-01T00:00:00Z, duration: '1:00:00', \
        problems: [{id: sum, label: A}], teams: [{id: otters, name: Otters}]}";
    std::fs::write(fixture.dir.join("none/open.yaml"), contest).unwrap();
    panic_after_start("language-records limit-reports");
    let mut first = fixture.gateway("g1");
    let host = fixture.member("serve", "python");
    let mut host = fixture.start(host.set("languages.only=bash,python3"));
    let line = "add lib -l python3 --path modules --judge0-id 10";
    env(dir.path(), &host.start.data, line).unwrap();
    within("the languages are announced", WAIT_TIMEOUT, || {
        ["python3", "lib"]
            .iter()
            .all(|id| listed(&first, id)["state"] == "on")
    });
    let expected = get(&host, "/jobe/index.php/restapi/languages").json();
    let version = expected[0][1].as_str().unwrap();
    within("all APIs show the real version", WAIT_TIMEOUT, || {
        let all = descriptions(&first);
        all == descriptions(&host) && all.iter().all(|it| it.to_string().contains(version))
    });
    let expected = descriptions(&host);
    let body = json!({"language": "python", "version": format!("{version}+lib"),
        "files": [{"content": PRINT}]});
    let ran = post(first.url(), "/piston/api/v2/execute", &body, &[]);
    assert_eq!(ran.json()["run"]["stdout"], "7\n", "{ran:?}");
    let other = fixture.member("judgehost", "other");
    let other = fixture.start(other.set("languages.only=bash"));
    other.ready();

    host.kill();
    run_pass(first.url(), "language-records");
    first.kill();
    first.start_again();
    first.ready();
    let second = fixture.gateway("g2");
    assert_eq!(descriptions(&second), expected);
    let (submissions, run) = submit_everywhere(&fixture, [&first, &second]);
    within("they are passed on", WAIT_TIMEOUT, || {
        other.metric("gavel_jobs_passed_on_total") >= 4.0
    });
    std::thread::sleep(ABSENCE);
    assert!(view(&first, &submissions[0])["verdict"].is_null());
    host.start_again();
    for id in &submissions {
        assert_eq!(verdict(&second, id, WAIT_TIMEOUT), "AC");
        assert_eq!(judged_by(&second, id), "python");
    }
    assert_eq!(stdout(&second, &run), "7\n");
}

/// Submits over HTTP and RabbitMQ and starts a run, while the only judgehost has no Python.
fn submit_everywhere(fixture: &Fixture, gateways: [&Member; 2]) -> (Vec<String>, String) {
    let anyone = Caller::default();
    let wire = fixture.wire();
    let source = "print(sum(map(int, input().split())))";
    let body = json!({"problem": "sum", "language": "python3", "source": source});
    let mut ids = Vec::from(gateways.map(|gateway| {
        within("the other judgehost is known", WAIT_TIMEOUT, || {
            !get(gateway, "/piston/api/v2/runtimes").text.contains("c++")
        });
        let never_had = anyone.offer(gateway.url(), &json!({"language": "cpp"}));
        never_had.refused(422, "language_unavailable");
        anyone.submit(gateway.url(), &body)
    }));
    let reply = wait_for_reply(&wire, &order(&wire, fixture, &body), "queued");
    ids.push(reply["id"].as_str().unwrap().to_owned());
    let body = json!({"language_id": 10, "source_code": PRINT});
    let run = post(gateways[1].url(), "/judge0/submissions", &body, &[]).json();
    let token = run["token"].as_str().unwrap();
    let polled = get(gateways[0], &format!("/judge0/submissions/{token}"));
    assert_eq!(polled.json()["status"]["id"], 1, "{polled:?}");
    (ids, token.to_owned())
}
