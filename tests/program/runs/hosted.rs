//! Applications that were written for the hosted Judge0 and Piston, on a server with accounts.

use serde_json::{Value, json};

use super::{RunsFixture, has};
use crate::common::http::Response;
use crate::common::people::{Caller, admin};
use crate::common::waiting::until;

const PAGE: &str = "https://editor.example";
const IDLE: &str = "pools.judging=false";
const CREATE: &str = "POST /judge0/submissions";
const REFUSAL: &str = "a compatible API refused a request";

fn with_header(name: &'static str, value: &str) -> Caller {
    Caller::default().with(name, value)
}

fn create(open: &RunsFixture, caller: &Caller, query: &str) -> Response {
    let body = json!({"language_id": 46, "source_code": "echo 42"});
    caller.send(open.server.url(), &format!("{CREATE}?{query}"), &body)
}

fn preflight(open: &RunsFixture) -> Response {
    with_header("origin", PAGE)
        .with("access-control-request-method", "POST")
        .with(
            "access-control-request-headers",
            "content-type,x-rapidapi-host,x-rapidapi-key",
        )
        .send(
            open.server.url(),
            "OPTIONS /judge0/submissions",
            &Value::Null,
        )
}

fn execute(open: &RunsFixture, language: &str, version: &str, source: &str) -> Value {
    let body = json!({"language": language, "version": version, "files": [{"content": source}]});
    open.post("/piston/api/v2/piston/execute", &body).json()
}

/// Waits for a refusal with this text in the log, and returns the number of such lines.
fn logged(open: &RunsFixture, text: &str) -> usize {
    let count = || {
        let log = open.server.log();
        let refusals = log.lines().filter(|line| line.contains(REFUSAL));
        refusals.filter(|line| line.contains(text)).count()
    };
    until(text, || count() > 0);
    count()
}

#[test]
fn marketplace_keys_work_from_a_web_page() {
    let open = RunsFixture::with(&[]);
    let key = open.add_key("--tenant site");
    let allowed = preflight(&open);
    assert_eq!(allowed.header("access-control-allow-origin"), Some(PAGE));
    let headers = allowed.header("access-control-allow-headers").unwrap();
    assert!(headers.contains("x-rapidapi-key"), "{headers}");

    let page = with_header("origin", PAGE);
    for header in ["x-rapidapi-key", "x-apihub-key"] {
        let site = page.with(header, &key);
        let ran = create(&open, &site, "wait=true");
        assert_eq!(ran.header("access-control-allow-origin"), Some(PAGE));
        has(&ran.json(), &json!({"stdout": "42\n"}));
        let token = ran.json()["token"].take();
        let line = format!("GET /judge0/submissions/{}", token.as_str().unwrap());
        let read = |caller: &Caller| caller.send(open.server.url(), &line, &Value::Null).status;
        assert_eq!([&site, &page].map(read), [200, 401]);
        assert_eq!(create(&open, &page.with(header, "wrong"), "").status, 401);
    }
    let in_query = format!("rapidapi-key={key}");
    assert_eq!(create(&open, &page, &in_query).status, 201);
}

#[test]
fn valid_key_counts_beside_placeholders_in_other_headers() {
    let open = RunsFixture::with(&[IDLE]);
    let key = open.add_key("--tenant site");
    let headers = ["x-auth-token", "authorization", "x-rapidapi-key"];
    for valid in headers {
        let values = headers.map(|name| {
            let value = if name == valid { &key } else { "undefined" };
            (name, value.to_owned())
        });
        let status = create(&open, &Caller(values.to_vec()), "").status;
        assert_eq!(status, 201, "{valid}");
    }
}

#[test]
fn an_unknown_marketplace_key_falls_back_to_the_configured_account() {
    let open = RunsFixture::with(&[IDLE, "judge0.account=site/guest"]);
    admin(&open.server.data(), "user add site/guest");
    let site = with_header("x-rapidapi-key", "of-the-hosted-service");
    assert_eq!(create(&open, &site, "").status, 201);
    let mistaken = with_header("x-auth-token", "wrong");
    assert_eq!(create(&open, &mistaken, "").status, 401);

    let page = site.with("origin", PAGE);
    let listed = page.send(open.server.url(), "GET /judge0/languages", &Value::Null);
    assert_eq!(listed.status, 200);
    assert_eq!(create(&open, &page, "").status, 403);
    assert_eq!(logged(&open, "http.allowed_origins"), 1);
    assert_eq!(logged(&open, PAGE), 1);
}

#[test]
fn each_refusal_reason_is_logged_once_without_the_api_key() {
    let open = RunsFixture::with(&[IDLE]);
    let unknown = with_header("x-rapidapi-key", "secret-in-a-header");
    for _ in 0..20 {
        assert_eq!(create(&open, &Caller::default(), "").status, 401);
        assert_eq!(create(&open, &unknown, "").status, 401);
    }
    create(&open, &Caller::default(), "X-Auth-Token=secret-in-a-query");
    let service = Caller::bearer(&open.add_key("--tenant site"));
    service.send(open.server.url(), "GET /judge0/submissions", &Value::Null);
    open.post("/judge0/submissions", &json!({"language_id": 83}));
    let slow = json!({"language": "bash", "version": "*", "files": [{"content": ""}],
        "run_timeout": 30_000});
    open.post("/piston/execute", &slow);
    execute(&open, "bash", "99.0.0", "");
    for reason in [
        "bash-99.0.0 runtime is unknown",
        "an API key is required in X-Auth-Token",
        "unknown, revoked or expired (the request has X-RapidAPI-Key)",
        "(the request has X-Auth-Token)",
        "X-Auth-User needs an admin's API key",
        "language with id 83 is archived",
        "raise piston.run_timeout",
    ] {
        assert_eq!(logged(&open, reason), 1, "{reason}");
    }
    assert!(!open.server.log().contains("secret-in-a"));
}

#[test]
fn refused_preflight_of_a_server_without_accounts_is_logged() {
    let open = RunsFixture::without_accounts(&[IDLE]);
    assert_eq!(preflight(&open).header("access-control-allow-origin"), None);
    assert_eq!(logged(&open, "http.allowed_origins"), 1);
}

#[test]
fn hosted_ids_versions_and_aliases_use_the_installed_toolchain() {
    let open = RunsFixture::with(&["languages.only=bash,csharp,java,javascript,pascal,python3"]);
    let csharp = "class A { static void Main() { System.Console.WriteLine(42); } }";
    for (name, version, source, language) in [
        ("javascript", "1.32.3", "console.log(42)", "javascript"),
        ("deno-js", "*", "console.log(42)", "javascript"),
        ("python3.10", "3.10.0", "print(42)", "python"),
        ("python", "3.12", "print(42)", "python"),
        ("pp", "3.2.0", "begin writeln(42) end.", "pascal"),
        ("mono-csharp", "6.12.0", csharp, "csharp"),
        ("csharp", "5.0.201", csharp, "csharp"),
        ("csharp.net", "5.0.201", csharp, "csharp"),
        ("dash", "0.5.11", "echo 42", "bash"),
    ] {
        has(
            &execute(&open, name, version, source),
            &json!({"language": language, "run": {"stdout": "42\n"}}),
        );
    }
    // Python 2 is another language, and Dart is not installed.
    for (name, version) in [("python", "2.7.18"), ("dart", "2.19.6")] {
        let unknown = json!({"message": "~runtime is unknown"});
        has(&execute(&open, name, version, ""), &unknown);
    }
    let java = "class Main { public static void main(String[] a) { System.out.print(42); } }";
    let body = json!({"language_id": 96, "source_code": java});
    has(
        &open.post("/judge0/submissions?wait=true", &body).json(),
        &json!({"stdout": "42"}),
    );
}
