//! Two tenants with problems of the same name, on one server or on several gateways.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::http::Response;
use super::people::{Caller, admin};

/// Passes the sample of [`marked_problem`] and fails its secret testcase.
const HALF_RIGHT: &str = "echo 3";

/// Creates a service key that may upload.
pub(crate) fn uploader(data: &Path, tenant: &str) -> Caller {
    let line = format!("key add --tenant {tenant} --scopes read,submit,upload");
    Caller::of(&admin(data, &line))
}

/// Returns the problem `twin`. Its public parts have `OPEN-mark`, and its secrets `SECRET-mark`.
fn marked_problem(mark: &str) -> Value {
    json!({"id": "twin", "name": format!("OPEN-{mark}"),
        "statement": format!("OPEN-{mark}\n\n<!-- SECRET-{mark} -->\n"),
        "testcases": [{"input": "1 2\n", "output": "3\n", "sample": true},
            {"input": format!("SECRET-{mark}\n"), "output": format!("SECRET-{mark}\n")}],
        "solutions": [{"language": "bash", "source": format!("read -r a b # SECRET-{mark}\necho ${{b:+3}}${{a#1}}")}]})
}

/// Sends a request until its response has this status, because gateways learn of changes later.
pub(crate) fn once(status: u16, send: impl Fn() -> Response) -> Response {
    let began = Instant::now();
    loop {
        let response = send();
        if response.status == status {
            return response;
        }
        assert!(began.elapsed() < Duration::from_secs(30), "{response:?}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Submits, and returns the finished submission and all of its events as one text.
pub(crate) fn judged(caller: &Caller, url: &str, more: &Value) -> (Value, String) {
    let id = caller.submit(url, more);
    let events = json!(caller.follow(url, &id));
    let view = caller.get(url, &format!("submissions/{id}")).json();
    let text = format!("{view} {events}");
    (view, text)
}

/// Returns the status and the body of every request about a problem, without the request ids.
fn probe(caller: &Caller, url: &str, problem: &str) -> Vec<(u16, Value)> {
    let requests = [
        "GET ",
        "GET /statement",
        "GET /uses",
        "GET /versions",
        "GET /definition",
        "GET /testcases/2",
        "GET /package",
        "POST /verify",
        "PATCH ",
        "POST /testcases",
        "PATCH /testcases/1",
        "DELETE /testcases/1",
        "DELETE ",
    ];
    let responses = requests.map(|request| {
        let (method, rest) = request.split_once(' ').unwrap();
        let body = if method.starts_with('P') {
            json!({})
        } else {
            Value::Null
        };
        caller.send(
            url,
            &format!("{method} /api/v1/problems/{problem}{rest}"),
            &body,
        )
    });
    let submission = caller.offer(
        url,
        &json!({"problem": problem, "contest": "x", "team": "y"}),
    );
    let list = caller.get(url, &format!("submissions?problem={problem}"));
    let all = responses.into_iter().chain([submission, list]);
    all.map(|response| {
        let mut body = response.json();
        body.as_object_mut().unwrap().remove("requestId");
        (response.status, body)
    })
    .collect()
}

/// Checks that the tenants `a` and `b` learn nothing of each other's problems. They upload to
/// different ones of `urls`, and use the other one afterwards.
pub(crate) fn check_isolation(data: &Path, urls: [&str; 2]) {
    let [a, b] = ["a", "b"].map(|tenant| uploader(data, tenant));
    for (key, mark, url) in [(&a, "A", urls[0]), (&b, "B", urls[1])] {
        once(200, || key.get(url, "whoami"));
        let created = key.send(url, "POST /api/v1/problems", &marked_problem(mark));
        assert_eq!(created.status, 201, "{created:?}");
        let created = created.json();
        assert_eq!(
            [&created["id"], &created["visibility"]],
            ["twin", "private"]
        );
    }
    for (key, mark, other, url) in [(&a, "A", "B", urls[1]), (&b, "B", "A", urls[0])] {
        let problem = once(200, || key.get(url, "problems/twin"));
        let (view, text) = judged(key, url, &json!({"problem": "twin", "source": HALF_RIGHT}));
        assert_eq!([&view["problem"], &view["verdict"]], ["twin", "WA"]);
        assert!(text.contains(&format!("SECRET-{mark}")), "{text}");
        let (view, _) = judged(
            key,
            url,
            &json!({"problem": "twin", "language": "c", "source": "int main() {}"}),
        );
        assert_eq!(
            view["compile"]["cached"], false,
            "another tenant compiled it"
        );
        let verified = key.send(url, "POST /api/v1/problems/twin/verify", &Value::Null);
        let summary: Value = serde_json::from_str(verified.text.lines().last().unwrap()).unwrap();
        assert!(
            summary["ok"] == true && summary["problem"] == "twin",
            "{verified:?}"
        );
        let lists =
            ["problems", "problems?search=open", "submissions"].map(|it| key.get(url, it).text);
        let all = format!(
            "{} {text} {} {}",
            problem.text,
            verified.text,
            lists.join(" ")
        );
        assert!(
            !all.contains(&format!("N-{other}")) && !all.contains(&format!("T-{other}")),
            "{all}"
        );
    }
    for url in urls {
        assert_eq!(probe(&b, url, "a~twin"), probe(&b, url, "a~absent"));
        let mut foreign = marked_problem("B");
        foreign["id"] = json!("a~twin");
        b.send(url, "POST /api/v1/problems", &foreign)
            .refused(403, "forbidden");
    }
    check_public_problem_keeps_its_secrets([&a, &b], urls);
}

fn check_public_problem_keeps_its_secrets([a, b]: [&Caller; 2], urls: [&str; 2]) {
    let published = a.send(
        urls[0],
        "PATCH /api/v1/problems/twin",
        &json!({"visibility": "public"}),
    );
    assert_eq!(published.json()["visibility"], "public", "{published:?}");
    once(200, || b.get(urls[1], "problems/a~twin"));
    let (view, text) = judged(
        b,
        urls[1],
        &json!({"problem": "a~twin", "source": HALF_RIGHT}),
    );
    assert_eq!([&view["problem"], &view["verdict"]], ["a~twin", "WA"]);
    let responses = probe(b, urls[1], "a~twin");
    assert!(
        responses[2..12].iter().all(|(status, _)| *status == 403),
        "{responses:?}"
    );
    let all = format!("{text} {responses:?}");
    assert!(all.contains("OPEN-A") && !all.contains("SECRET-A"), "{all}");
    let (view, _) = judged(b, urls[1], &json!({"problem": "a~twin"}));
    assert!(
        view["runs"][0]["judgeMessage"].is_string(),
        "a sample is not secret: {view}"
    );
}
