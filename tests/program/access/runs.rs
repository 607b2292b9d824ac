//! Access control for the compatible APIs, webhooks and run outputs.

use serde_json::{Value, json};

use super::Site;
use crate::common::people::{Caller, gavel};
use crate::common::receiver::{OK, Receiver};

const PAGE: &str = "https://elsewhere.test";
const PUBLIC_LISTS: [&str; 5] = [
    "GET /judge0/languages",
    "GET /judge0/languages/all",
    "GET /judge0/languages/71",
    "GET /judge0/statuses",
    "GET /piston/runtimes",
];

/// Returns a request body that has the fields of every compatible API.
fn program() -> Value {
    json!({"language_id": 71, "source_code": "1", "language": "python", "version": "*", "files": [{"content": ""}]})
}

#[test]
fn compatibility_routes_require_a_key_except_for_public_lists() {
    let site = Site::open(&["pools.judging=false"]);
    let source = include_str!("../../../api/src/compat/judge0.rs")
        .split("all.add(")
        .skip(1);
    let judge0 = source.map(|it| {
        it.split('"')
            .nth(1)
            .unwrap()
            .replace(" /", " /judge0/")
            .replace("{id}", "71")
            .replace(['{', '}'], "")
    });
    let others = [
        "POST /piston/execute",
        "GET /piston/runtimes",
        "POST /sandboxfusion/run_code",
        "POST /dify/v1/sandbox/run",
    ];
    let routes: Vec<_> = judge0.chain(others.map(str::to_owned)).collect();
    let page = Caller::default().with("origin", PAGE);
    for route in &routes {
        assert_eq!(
            page.send(site.url(), route, &Value::Null).status,
            403,
            "{route}"
        );
    }
    let site = site.closed();
    let (cookie, _) = Caller::signed_in(site.url(), &site.admin("user add a/ada"));
    for route in &routes {
        let is_list = PUBLIC_LISTS.contains(&route.as_str());
        for who in [&page, &cookie] {
            let status = who.send(site.url(), route, &Value::Null).status;
            assert_eq!(status == 200, is_list, "{route}");
        }
        let wrong = Caller::bearer("wrong");
        let refused = if is_list {
            vec![&wrong]
        } else {
            vec![&page, &cookie, &wrong]
        };
        for who in refused {
            let response = who.send(site.url(), route, &Value::Null);
            assert_eq!(
                (response.status, response.text.is_empty()),
                (401, route.contains("judge0")),
                "{route}"
            );
        }
    }
}

#[test]
fn judge0_accepts_a_key_from_any_origin_but_only_for_its_own_tenant() {
    let site = Site::open(&["pools.judging=false"]).closed();
    let page = Caller::default().with("origin", PAGE);
    let [own, other, admin] = ["a", "b", "a --role admin"].map(|it| {
        site.admin(&format!("key add --tenant {it}"))["token"]
            .as_str()
            .unwrap()
            .to_owned()
    });
    let asking = page
        .with("access-control-request-method", "POST")
        .with("access-control-request-headers", "x-auth-token");
    let allowed = |line| {
        asking
            .send(site.url(), line, &Value::Null)
            .header("access-control-allow-origin")
            == Some(PAGE)
    };
    assert_eq!(
        (
            allowed("OPTIONS /judge0/submissions"),
            allowed("OPTIONS /api/v1/runs")
        ),
        (true, false)
    );
    let made =
        page.with("x-auth-token", &own)
            .send(site.url(), "POST /judge0/submissions", &program());
    assert_eq!(
        (made.status, made.header("access-control-allow-origin")),
        (201, Some(PAGE))
    );
    let one = format!("/{}?", made.json()["token"].as_str().unwrap());
    for (path, key, status) in [
        (&*one, &own, 200),
        (&one, &other, 404),
        ("?", &own, 403),
        (&format!("?X-Auth-User={admin}&"), &own, 200),
    ] {
        assert_eq!(
            page.send(
                site.url(),
                &format!("GET /judge0/submissions{path}X-Auth-Token={key}"),
                &Value::Null
            )
            .status,
            status
        );
    }
}

#[test]
fn dedicated_port_serves_only_its_api_and_can_use_a_default_account() {
    let site = Site::open(&[
        "judge0.listen=127.0.0.1:0",
        "judge0.account=admin",
        "piston.account=admin",
    ])
    .closed();
    let line: Value = serde_json::from_str(
        site.server
            .log()
            .lines()
            .find(|it| it.contains("Judge0"))
            .unwrap(),
    )
    .unwrap();
    let apart = format!(
        "http://{}",
        line.get("fields").unwrap_or(&line)["address"]
            .as_str()
            .unwrap()
    );
    let nobody = Caller::default();
    // Send more requests than a user's token bucket holds.
    for _ in 0..15 {
        assert_eq!(
            nobody.send(&apart, "POST /submissions", &program()).status,
            201
        );
    }
    assert_eq!(
        ["GET /submissions", "GET /healthz"].map(|it| nobody.send(&apart, it, &Value::Null).status),
        [403, 404]
    );
    let page = Caller::bearer("of-another-server").with("origin", PAGE);
    assert_eq!(
        page.send(site.url(), "POST /piston/execute", &program())
            .json()["run"]["code"],
        0
    );
    let dir = tempfile::tempdir().unwrap();
    let exposed = gavel("serve --listen 127.0.0.1:0 --set piston.listen=0.0.0.0:0")
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&exposed.stderr)
            .contains("piston.listen: 0.0.0.0:0 is not a loopback address")
    );
}

#[test]
fn outputs_of_samples_and_webhooks_show_what_their_audience_may_see() {
    let site = Site::open(&["webhooks.allow=127.0.0.1"]).closed();
    let [own, staff, stranger] = [OK; 3].map(Receiver::with);
    for (tenant, receiver) in [("a", &staff), ("b", &stranger)] {
        let admin = site.who(&format!("key add --tenant {tenant} --role admin"));
        assert_eq!(
            admin
                .send(
                    site.url(),
                    "POST /api/v1/webhooks",
                    &json!({"url": receiver.url()})
                )
                .status,
            201
        );
    }
    let team = site.who("user add a/team --team otters");
    for (at, contest, shown) in [(0, "open", json!("1 2\n")), (1, "private", Value::Null)] {
        let id = team.submit(site.url(), &json!({"contest": contest, "team": "otters", "source": "cat >&2; echo 3", "webhook": {"url": own.url()}}));
        let [received, to_staff] = [&own, &staff]
            .map(|it| it.wait_for_requests(OK, at + 1).remove(at).body["data"].take());
        assert_eq!(
            received,
            team.get(site.url(), &format!("submissions/{id}")).json()
        );
        assert_eq!(
            (
                &received["runs"][0]["stderr"],
                &to_staff["runs"][0]["stdout"]
            ),
            (&shown, &json!("3\n"))
        );
        assert_eq!(received["runs"].get(1), None, "it is a secret testcase");
        assert_eq!(to_staff["runs"][1]["verdict"], "WA");
    }
    assert!(stranger.wait_for_requests(OK, 0).is_empty());
}
