//! Records decide which version is in use, and a submission keeps the one that accepted it.

use std::fs::{self, File};
use std::time::SystemTime;

use serde_json::{Value, json};

use crate::common::http::{Response, ask, get, post};
use crate::common::server::{Options, Server};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

const PROBLEMS: &str = "/api/v1/problems";

fn problem(id: &str, answer: &str) -> Value {
    let testcases = json!([{"input": "20 22\n", "output": format!("{answer}\n")}]);
    json!({"id": id, "name": id, "timeLimitMs": 5000, "testcases": testcases})
}

/// Creates a version whose only testcase expects `answer` for 20 + 22.
pub(crate) fn create(url: &str, id: &str, answer: &str) -> Value {
    let made = post(url, PROBLEMS, &problem(id, answer), &[]);
    assert_eq!(made.status, 201, "{made:?}");
    made.json()
}

pub(crate) fn read(url: &str, path: &str) -> Response {
    get(url, &format!("{PROBLEMS}{path}"))
}

/// Sends a request such as `DELETE sum` with `If-Match`.
pub(crate) fn change(url: &str, line: &str, tag: &str, body: &Value) -> Response {
    ask(
        url,
        &line.replace(' ', &format!(" {PROBLEMS}/")),
        &[("if-match", tag)],
        body,
    )
}

/// Returns the version in use, from the `ETag` of the definition.
pub(crate) fn in_use(url: &str, id: &str) -> String {
    let response = read(url, &format!("/{id}/definition"));
    assert_eq!(response.status, 200, "{response:?}");
    response
        .header("etag")
        .unwrap()
        .trim_matches('"')
        .to_owned()
}

/// Submits a program that prints 42, and returns its id.
pub(crate) fn submit(url: &str, id: &str) -> String {
    let body = json!({"problem": id, "language": "python3", "source": "print(42)"});
    let response = post(url, "/api/v1/submissions", &body, &[]);
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

#[test]
fn a_queued_submission_keeps_its_version_unless_that_is_deleted() {
    let mut idle = Server::start(Options::default().with("pools.judging=false"));
    let [kept, deleted, newest] = ["41", "43", "42"].map(|answer| {
        create(idle.url(), "sum", answer);
        (in_use(idle.url(), "sum"), submit(idle.url(), "sum"))
    });
    let line = format!("DELETE sum/versions/{}", deleted.0);
    for line in [&line, "DELETE sum?force=true"] {
        change(idle.url(), line, &kept.0, &Value::Null).refused(412, "problem_changed");
    }
    for (id, tag) in [("sum", kept.0.as_str()), ("sum", "invalid"), ("new", "*")] {
        post(
            idle.url(),
            PROBLEMS,
            &problem(id, "0"),
            &[("if-match", tag)],
        )
        .refused(412, "problem_changed");
    }
    assert_eq!(
        change(idle.url(), &line, &newest.0, &Value::Null).status,
        204
    );
    assert!(idle.terminate().success());

    let server = Server::start(Options {
        data: Some(idle.data()),
        ..Options::default()
    });
    for (id, version) in [
        (&kept.1, &kept.0),
        (&deleted.1, &newest.0),
        (&newest.1, &newest.0),
    ] {
        let view = || get(server.url(), &format!("/api/v1/submissions/{id}")).json();
        until("it is judged", || view()["verdict"].is_string());
        assert_eq!(view()["provenance"]["package"], *version);
    }
}

#[test]
fn a_store_without_records_adopts_only_committed_versions() {
    let mut old = Server::start(Options::default());
    let versions = ["41", "42", "43"].map(|answer| create(old.url(), "sum", answer));
    assert!(old.terminate().success());
    let data = tempfile::tempdir().unwrap();
    let root = data.path().join("packages");
    fs::rename(old.data().join("packages"), &root).unwrap();
    let dir = |index: usize| {
        root.join("sum")
            .join(versions[index]["hash"].as_str().unwrap())
    };
    // This is how a kill leaves a version, both just before and just after its commit.
    let interrupt = |index| {
        for name in ["version.json", "version.json.checksum"] {
            fs::remove_file(dir(index).join(name)).unwrap();
        }
        File::open(dir(index))
            .unwrap()
            .set_modified(SystemTime::UNIX_EPOCH)
            .unwrap();
    };
    interrupt(2);
    panic_after_start("problem-versions");
    let mut server = Server::start(Options {
        data: Some(data.path().to_owned()),
        ..Options::default()
    });
    assert_eq!(in_use(server.url(), "sum"), versions[1]["hash"]);
    until("the uncommitted files are removed", || !dir(2).exists());
    until("the others have records", || {
        get(server.url(), "/api/v1/system").json()["store"]["records"] != "0".repeat(16)
    });

    assert!(server.terminate().success());
    interrupt(1);
    server.start_again();
    assert_eq!(in_use(server.url(), "sum"), versions[1]["hash"]);
    until("it is described again", || {
        dir(1).join("version.json").exists()
    });
}
