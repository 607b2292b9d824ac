//! Versions of problems behave as on one server, without any pause between requests, and survive
//! the loss of a gateway.

use serde_json::{Value, json};

use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::{Response, ask};
use crate::common::waiting::within;
use crate::problems::versions::{change, create, in_use, read, submit};

/// Sends a request to each gateway at the same time.
fn at_once(gateways: [&Member; 2], send: impl Fn(&str) -> Response + Sync) -> [u16; 2] {
    std::thread::scope(|scope| {
        let threads = gateways.map(|it| scope.spawn(|| send(it.url()).status));
        threads.map(|it| it.join().unwrap())
    })
}

#[test]
fn every_gateway_uses_an_acknowledged_version_and_no_edit_is_lost() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    create(first.url(), "adding", "43");
    let queued = submit(second.url(), "adding");
    let fix = json!({"output": "42"});
    let fixed = change(second.url(), "PATCH adding/testcases/1", "*", &fix).json();
    assert_eq!(in_use(first.url(), "adding"), fixed["hash"]);
    let later = submit(first.url(), "adding");
    let _host = fixture.judgehost("j1");
    assert_eq!(verdict(&first, &queued, WAIT_TIMEOUT), "WA");
    assert_eq!(verdict(&first, &later, WAIT_TIMEOUT), "AC");

    create(second.url(), "adding", "44");
    let body = json!({"problem": "adding"});
    let started = ask(first.url(), "POST /api/v1/rejudgings", &[], &body).json();
    let path = format!("/api/v1/rejudgings/{}", started["id"].as_str().unwrap());
    within("the rejudging is ready", WAIT_TIMEOUT, || {
        ask(first.url(), &format!("GET {path}"), &[], &Value::Null).json()["status"] == "ready"
    });
    let applied = ask(first.url(), &format!("POST {path}/apply"), &[], &json!({}));
    assert_eq!(applied.status, 200, "{applied:?}");
    assert_eq!(verdict(&second, &later, WAIT_TIMEOUT), "WA");

    let add = |url: &str, tag: &str| {
        change(
            url,
            "POST adding/testcases",
            tag,
            &json!({"input": url, "output": "1"}),
        )
    };
    for round in 1..=3 {
        assert_eq!(at_once([&first, &second], |url| add(url, "*")), [200, 200]);
        let tag = in_use(first.url(), "adding");
        let mut statuses = at_once([&first, &second], |url| add(url, &tag));
        statuses.sort_unstable();
        assert_eq!(statuses, [200, 412]);
        assert_eq!(
            read(second.url(), "/adding").json()["testcaseCount"],
            1 + 3 * round
        );
    }
}

#[test]
fn a_version_survives_its_gateway_and_a_lost_one_is_reported() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let names = ["replaced", "reverted", "deleted", "copied"];
    let old = names.map(|name| create(first.url(), name, name));
    assert_eq!(old[0]["warnings"], json!([]), "no other gateway is known");
    let mut second = fixture.gateway("g2");
    for (name, version) in names.iter().zip(&old) {
        let files = format!("packages/{name}/{}", version["hash"].as_str().unwrap());
        assert!(
            second.start.data.join(files).exists(),
            "ready without {name}"
        );
    }
    let copied = create(first.url(), "copied", "42");
    first.kill();
    assert_eq!(copied["warnings"], json!([]));
    assert_eq!(in_use(second.url(), "copied"), copied["hash"]);

    let lost = [0, 1, 2].map(|it| create(second.url(), names[it], "lost"));
    assert!(lost[0]["warnings"].to_string().contains("one gateway only"));
    second.kill();
    first.start_again();
    first.ready();
    let url = first.url();
    let listed = read(url, "").json();
    let codes = Vec::from_iter(
        listed["broken"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| &it["code"]),
    );
    assert_eq!(codes, ["package_version_missing"; 3]);
    read(url, "/replaced").refused(503, "problem_unavailable");
    submit(url, "copied");

    let again = create(url, "replaced", "42");
    assert_eq!(in_use(url, "replaced"), again["hash"]);
    let line = format!(
        "DELETE reverted/versions/{}",
        lost[1]["hash"].as_str().unwrap()
    );
    assert_eq!(change(url, &line, "*", &Value::Null).status, 204);
    assert_eq!(in_use(url, "reverted"), old[1]["hash"]);
    assert_eq!(change(url, "DELETE deleted", "*", &Value::Null).status, 204);
    assert_eq!(read(url, "").json()["broken"], json!([]));
}
